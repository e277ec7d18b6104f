"""`corosync stop --node NODE`: stop corosync on one node.

The node loses its vote and its /etc/pve becomes read-only. Its guests keep running.

That is enough to give up one side of a split brain: pmxcfs drops its quorum as soon as it loses corosync (pve-cluster,
quorum.c), and then rejects every write (dcdb.c). Stopping pve-cluster too would unmount /etc/pve, which holds root's
authorized_keys, and so end key logins, including the bot's.
"""

from collections.abc import Iterator

from bot.actions.corosync.service import start
from bot.actions.corosync.service.table import node_table, report_data
from bot.cluster.ha.status import Ha
from bot.cluster.operations.corosync_service import checks, messages
from bot.cluster.operations.corosync_service.facts import Args, Facts
from bot.cluster.operations.corosync_service.guards import before_stop
from bot.cluster.operations.replication_jobs import CHECK_BOOT
from bot.cluster.quorum.outdated import advise_way_back, find_own_recovery
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.rival_check import require_no_rivals
from bot.cluster.quorum.votes import as_votes, votes_without
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

TIMEOUT_S = 120  # systemd kills a hanging unit after 90 s

SETTLE_S = 30  # a clean shutdown is announced, so the peers notice at once


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    lines = before_stop(args.node, facts, facts.views.by_node[args.node])
    argv = ("systemctl", "stop", "corosync")
    return (Step(args.node, STOP.format(node=args.node), argv, lines, timeout_s=TIMEOUT_S),)


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    view = facts.view(args.node)
    best, rival = facts.views.best, _rival(facts)
    return {
        **({"other_partition": [*sorted(rival.member_ids)]} if rival else {}),
        "cluster": facts.views.name,
        "config_version": facts.views.file.version if facts.views.file else None,
        "node": args.node,
        "ring": [*sorted(view.member_ids)] if view else None,
        "votes": view.total if view else None,
        "counted": facts.votes_by_node,
        "best": [*sorted(best.member_ids)] if best else None,
        "quorate": best.quorate if best else None,
        "services": [*ha_services(args, facts)],
    }


def _rival(facts: Facts) -> QuorumView | None:
    """Return a second quorate partition of the cluster's members. In a split brain, either side may be given up."""
    best, removed = facts.views.best, facts.views.removed_nodes
    views = (view for node, view in facts.views.by_node.items() if node in facts.ids and node not in removed)
    return next((view for view in views if best and view.quorate and view.node_id not in best.member_ids), None)


def ha_services(args: Args, facts: Facts) -> tuple[str, ...]:
    """Return the active HA services on the node. They count while HA is disarmed, as it may be armed again."""
    return tuple(sorted({sid for ha in facts.ha.by_node.values() for sid in ha.active_on(args.node)}))


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Predict the votes of the main partition."""
    best = facts.views.best
    if best is None:
        return None, None
    return as_votes(best), votes_without(facts.views, args.node) if facts.in_ring(args.node) else as_votes(best)


def describe_undo(args: Args, _facts: Facts) -> Text:
    return UNDO.format(node=args.node)


def check(args: Args, facts: Facts) -> list[Finding]:
    node = args.node
    if bad := [*checks.check_member(node, facts)] or [*checks.check_host(node, facts)]:
        return bad
    return [
        *checks.require_fact(node, facts.quorum, messages.FACT_RING),
        *_check_running(args, facts),
        *_check_quorum(args, facts),
        *_check_ha(args, facts),
        *checks.require_conf_facts(node, facts.change),
        *checks.check_no_pending_change(facts),
        *_notes(args, facts),
    ]


def _check_running(args: Args, facts: Facts) -> Iterator[Finding]:
    if args.node in facts.quorum.by_node and facts.view(args.node) is None:
        yield blocker(ALREADY_STOPPED.format(node=args.node), start.suggest_start(args.node, facts))


def _check_quorum(args: Args, facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is None or not facts.in_ring(args.node):
        return
    left = facts.remaining_votes(args.node)
    if rival := _rival(facts):
        others = ", ".join(node for node, id_ in facts.ids.items() if id_ in rival.member_ids)
        yield Finding(Severity.WARNING, _SPLIT_BRAIN.format(node=args.node, others=others))
    elif contested := require_no_rivals(facts.views, args.node):
        yield from contested
    elif best.quorate and left < best.needed:
        yield blocker(LOSES_QUORUM.format(node=args.node, left=left, needed=best.needed), BRING_BACK)
    elif best.quorate:
        yield Finding(Severity.NOTE, KEEPS_QUORUM.format(left=left, needed=best.needed))
    else:
        yield Finding(Severity.WARNING, ALREADY_NO_QUORUM.format(present=best.total, needed=best.needed))


def _check_ha(args: Args, facts: Facts) -> Iterator[Finding]:
    if find_own_recovery(args.node, facts.views):
        return  # its HA files predate its boot, and without quorum it cannot have armed a watchdog since
    yield from checks.require_fact(args.node, facts.ha, messages.FACT_SERVICES)
    yield from checks.require_fact(args.node, facts.lrm, messages.FACT_WATCHDOG)
    if services := ha_services(args, facts):
        text = SERVICES.format(node=args.node, services=", ".join(services), seconds=Ha.WATCHDOG_S)
        yield blocker(text, MOVE_AWAY.format(node=args.node), f"maintenance enter {args.node}")
    elif args.node in facts.watchdogs.armed:
        text = WATCHDOG.format(node=args.node, seconds=Ha.WATCHDOG_S)
        yield blocker(text, RELEASE_WATCHDOG.format(node=args.node), f"maintenance enter {args.node}")


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    node, known = args.node, facts.guests.by_node
    count = known[node].on(node) if node in known else None
    if count is None:
        guests = GUEST_COUNT_UNKNOWN
    elif count.running:
        guests = GUESTS_KEEP_RUNNING.format(running=count.running)
    else:
        guests = _NO_GUEST_RUNS
    yield Finding(Severity.WARNING, guests.format(node=node))
    yield Finding(Severity.WARNING, STAYS_STOPPED.format(node=node))


def report(args: Args, _before: Facts, after: Facts) -> Report:
    level, text = _outcome(args, after)
    findings = (Finding(Severity.NOTE, READ_ONLY_UNTIL_START.format(node=args.node)),) if level is Severity.GOOD else ()
    return _build_report(args, level, text, after, findings)


def _outcome(args: Args, after: Facts) -> tuple[Severity, Text]:
    best, runs = after.views.best, after.runs(args.node)
    if runs is None:
        return Severity.UNKNOWN, NODE_STATE_UNKNOWN
    if runs:
        return Severity.BAD, STILL_RUNS
    if best is None:
        return Severity.WARNING if find_own_recovery(args.node, after.views) else Severity.BAD, NO_RING
    if after.in_ring(args.node):
        return Severity.WARNING, STILL_MEMBER
    return (Severity.GOOD, STOPPED) if best.quorate else (Severity.WARNING, WITHOUT_QUORUM)


def failure_report(args: Args, _before: Facts, after: Facts, _number: int) -> Report:
    level, text = _outcome(args, after)
    return _build_report(args, level if level is not Severity.GOOD else Severity.WARNING, text, after, ())


def _build_report(args: Args, level: Severity, text: Text, after: Facts, findings: tuple[Finding, ...]) -> Report:
    best = after.views.best
    counts = {"present": best.total, "needed": best.needed} if best else {"present": 0, "needed": 0}
    next_: tuple[Text, ...] = (
        (messages.start_command(args.node),) if after.runs(args.node) is False else (messages.log_command(args.node),)
    )
    if best is None and (recovery := find_own_recovery(args.node, after.views)):
        advice, command = advise_way_back(recovery, after.views)
        informed = after.views.names_of(recovery.informed_ids)
        silent = [] if command else [node for node in informed if after.views.verdict(node).is_silent]
        next_ = (advice, *(CHECK_BOOT.format(node=node) for node in silent[:1]))
    return Report(
        level,
        text.format(node=args.node, **counts),
        findings=findings,
        tables=(node_table(after),),
        next=(*next_, messages.STATUS),
        data=report_data(after),
    )


ALREADY_STOPPED = Text("corosync is already stopped on {node}", code="corosync.stop-already-stopped")
LOSES_QUORUM = Text(
    "Without {node} the cluster would lose quorum: {left} {left:vote|votes} left, {needed} needed",
    code="corosync.stop-loses-quorum",
)
SERVICES = Text(
    "{node} has HA resources ({services}). Without corosync it would be fenced after {seconds} s, stopping "
    "all its guests.",
    code="corosync.stop-ha-services",
)
WATCHDOG = Text(
    "The HA watchdog on {node} is still armed, although no HA resource runs there. Without corosync the node "
    "would be fenced after {seconds} s, stopping all its guests.",
    code="corosync.stop-watchdog-active",
)

SUMMARY = Text("Stop corosync on {node} in {cluster}")
STOP = Text("Stop corosync on {node}")
UNDO = Text("Start it again: {suggestion}").suggest("corosync start --node {node}")

BRING_BACK = Text("Bring the offline nodes back first: {suggestion}").suggest("status")
MOVE_AWAY = Text("Migrate them first by entering maintenance mode: {suggestion}").suggest("maintenance enter {node}")
RELEASE_WATCHDOG = Text(
    "HA releases the watchdog ten minutes after the last resource (running or stopped) leaves the node, or "
    "immediately in maintenance mode: {suggestion}"
).suggest("maintenance enter {node}")
KEEPS_QUORUM = Text(
    "The other nodes keep quorum: {left} {left:vote|votes} left, {needed} needed",
    code="corosync.stop-keeps-quorum",
    traits=FindingTrait.INFORMATIONAL,
)
_SPLIT_BRAIN = Text(
    "Split brain: the partition of {others} is quorate too. Continue only to give up the side of {node}",
    code="corosync.stop-split-brain",
)
ALREADY_NO_QUORUM = Text(
    "The cluster already has no quorum: {present} {present:vote|votes} present, {needed} needed",
    code="corosync.stop-no-quorum",
)
GUESTS_KEEP_RUNNING = Text(
    "{running} {running:guest keeps|guests keep} running on {node}, but /etc/pve becomes read-only: no guest "
    "can be started, changed or migrated there",
    code="corosync.stop-running-guests",
)
_NO_GUEST_RUNS = Text(
    "No guest runs on {node}. Its /etc/pve becomes read-only, so none can be started there",
    code=GUESTS_KEEP_RUNNING.code,
)
GUEST_COUNT_UNKNOWN = Text(
    "Guests keep running on {node}, but /etc/pve becomes read-only: no guest can be started, changed or migrated there",
    code="corosync.stop-guest-impact",
)
STAYS_STOPPED = Text(
    "corosync stays stopped until you start it or {node} reboots. The node misses any change to corosync.conf "
    "in the meantime.",
    code="corosync.stop-duration",
)

STOPPED = Text(
    "corosync is stopped on {node}; the other nodes are quorate: {present} {present:vote|votes} present, "
    "{needed} needed"
)
WITHOUT_QUORUM = Text(
    "corosync is stopped on {node}; the other nodes have no quorum: {present} {present:vote|votes} present, "
    "{needed} needed"
)
STILL_RUNS = Text("corosync is still running on {node}")
STILL_MEMBER = Text("corosync is stopped on {node}, but the other nodes still list it as a member")
NO_RING = Text("corosync is stopped on {node}, and no other node reports its membership")
NODE_STATE_UNKNOWN = Text("The state of corosync on {node} is unknown")
READ_ONLY_UNTIL_START = Text(
    "The node's guests keep running; its /etc/pve is read-only until corosync starts",
    code="corosync.stop-pmxcfs-read-only",
)
