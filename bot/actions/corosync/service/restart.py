"""`corosync restart [--node NODE]`: restart corosync one node at a time.

Each step starts only when all nodes are online, and ends when its node has rejoined.
"""

from collections.abc import Iterator

from bot.actions.corosync.service import scripts, start
from bot.actions.corosync.service.table import node_table, report_data
from bot.cluster.ha.watchdog import check_left_disarmed
from bot.cluster.host import repair_advice
from bot.cluster.operations.corosync_service import checks, messages
from bot.cluster.operations.corosync_service.facts import Facts, RestartArgs
from bot.cluster.operations.corosync_service.guards import before_restart
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.rival_check import require_no_rivals
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.wording.counts import all_nodes
from bot.core.wording.suggestion import Suggestion

SETTLE_S = 60  # rearming HA and reconnecting pmxcfs each take a little over 10 s


def targets(args: RestartArgs, facts: Facts) -> tuple[NodeName, ...]:
    return (args.node,) if args.node else tuple(facts.ids)


def summarize(args: RestartArgs, facts: Facts) -> Text:
    nodes = targets(args, facts)
    text = SUMMARY_ALL if len(nodes) > 1 else SUMMARY_ONE
    return text.format(nodes=", ".join(nodes), cluster=facts.views.name)


def plan(args: RestartArgs, facts: Facts) -> tuple[Step, ...]:
    return tuple(_step(node, facts) for node in targets(args, facts))


def _step(node: NodeName, facts: Facts) -> Step:
    view = facts.views.by_node[node]
    argv = scripts.restart(node, members=len(view.members), votes=view.total, disarms=facts.watchdogs.will_disarm)
    lines = before_restart(node, facts, view)
    return Step(
        node,
        RESTART.format(node=node),
        argv,
        lines,
        timeout_s=scripts.RESTART_S,
        marker=scripts.RESTARTED_MARKER,
        key_commands=(scripts.RESTART_COMMAND,),
    )


def preconditions(args: RestartArgs, facts: Facts) -> dict[str, Json]:
    best = facts.views.best
    return {
        "cluster": facts.views.name,
        "config_version": facts.views.file.version if facts.views.file else None,
        "nodes": [*targets(args, facts)],
        "ring": [*sorted(best.member_ids)] if best else None,
        "votes": best.total if best else None,
        "counted": facts.votes_by_node,
        "expected": best.expected if best else None,
        "quorate": best.quorate if best else None,
        "armed": [*facts.watchdogs.armed],
    }


def predict_votes(_args: RestartArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return unchanged votes. A finding shows the margin during the restart."""
    best = facts.views.best
    now = as_votes(best) if best else None
    return now, now


def describe_undo(_args: RestartArgs, _facts: Facts) -> Text:
    return UNDO


def attestation(_args: RestartArgs, facts: Facts) -> Text | None:
    return facts.watchdogs.attestation


def check(args: RestartArgs, facts: Facts) -> list[Finding]:
    best = facts.views.best
    if best is None:
        return [blocker(messages.NO_VIEW, messages.STATUS)]
    if unknown := list(checks.check_member(args.node, facts)) if args.node else []:
        return unknown
    nodes = targets(args, facts)
    return [
        *_check_membership(best, facts),
        *(finding for node in nodes for finding in _check_node(node, best, facts)),
        *checks.check_conf(facts),
        *checks.check_loaded_conf(facts.ids, facts),
        *checks.check_no_pending_change(facts),
        *facts.watchdogs.findings(),
        *_notes(nodes, best, facts),
    ]


def _check_membership(best: QuorumView, facts: Facts) -> Iterator[Finding]:
    """Require quorum and full membership, so that only one node is missing at a time."""
    stopped = [node for node in facts.ids if facts.runs(node) is False]
    yield from (blocker(NOT_RUNNING.format(node=node), start.suggest_start(node, facts)) for node in stopped)
    if missing := [node for node in facts.ids if not facts.in_ring(node) and node not in stopped]:
        yield blocker(NODES_OFFLINE.format(nodes=", ".join(missing)), FIND_CAUSE)
    if not best.quorate:
        yield blocker(messages.NO_QUORUM.format(present=best.total, needed=best.needed), messages.STATUS)


def _check_node(node: NodeName, best: QuorumView, facts: Facts) -> Iterator[Finding]:
    if node in facts.identity.errors or node not in facts.identity.by_node:
        yield from checks.check_host(node, facts)
        return
    yield from checks.check_host(node, facts)
    yield from checks.check_can_start(node, facts)
    yield from checks.require_fact(node, facts.quorum, messages.FACT_RING)
    yield from checks.require_fact(node, facts.writable, messages.FACT_WRITES)
    yield from checks.require_conf_facts(node, facts.shared, facts.local, facts.conf, facts.change)
    left = facts.remaining_votes(node)
    if contested := require_no_rivals(facts.views, node):
        yield from contested
    elif best.quorate and facts.in_ring(node) and left < best.needed:
        # While a node is missing, the fix is to bring it back, which its own finding says.
        fix = None if facts.views.missing() else MANUAL_FIX.format(node=node)
        yield blocker(LOSES_QUORUM.format(node=node, left=left, needed=best.needed), fix)
    view = facts.view(node)
    if view is not None and view.quorate and node in facts.writable.by_node and not facts.is_writable(node):
        yield blocker(messages.PMXCFS_READ_ONLY.format(node=node), repair_advice.RESTART_IF_READ_ONLY.format(node=node))


def _notes(nodes: tuple[NodeName, ...], best: QuorumView, facts: Facts) -> Iterator[Finding]:
    least = min((facts.remaining_votes(node) for node in nodes), default=best.total)
    yield Finding(Severity.NOTE, MARGIN.format(present=best.total, least=least, needed=best.needed))
    if len(nodes) > 1:
        yield Finding(Severity.NOTE, ONE_BY_ONE.format(nodes=", ".join(nodes)))
    yield from checks.pending_setting_notes(nodes, facts)
    yield Finding(Severity.NOTE, GUESTS_KEEP_RUNNING)


def report(args: RestartArgs, before: Facts, after: Facts) -> Report:
    nodes = targets(args, before)
    level, text = _outcome(nodes, before, after)
    return _build_report(level, text, after, tuple(_warn_ha_disarmed(before, after)), (messages.STATUS,))


def _outcome(nodes: tuple[NodeName, ...], before: Facts, after: Facts) -> tuple[Severity, Text]:
    best = after.views.best
    if best is None:
        return Severity.UNKNOWN, messages.STATE_UNKNOWN
    if not best.quorate:
        return Severity.BAD, messages.LOST_QUORUM.format(present=best.total, needed=best.needed)
    if missing := [node for node in after.ids if not _has_rejoined(node, after)]:
        return Severity.BAD, NOT_REJOINED.format(nodes=", ".join(missing))
    if before is after:  # the bot restarted during the run, so the earlier facts are lost
        return Severity.WARNING, ALL_ONLINE.format(
            nodes=", ".join(nodes), count=len(best.members), all=all_nodes(len(best.members))
        )
    if unchanged := [node for node in nodes if not _was_restarted(node, before, after)]:
        return Severity.BAD, NOT_RESTARTED.format(nodes=", ".join(unchanged))
    level = Severity.WARNING if any(_warn_ha_disarmed(before, after)) else Severity.GOOD
    return level, DONE.format(nodes=", ".join(nodes), count=len(best.members), all=all_nodes(len(best.members)))


def _has_rejoined(node: NodeName, facts: Facts) -> bool:
    """Return whether the node sees all members and can write /etc/pve. If it is unreachable, trust its peers."""
    view = facts.view(node)
    if node in facts.quorum.errors or node not in facts.quorum.by_node:
        return facts.in_ring(node)
    return view is not None and view.member_ids >= {*facts.ids.values()} and facts.is_writable(node)


def _was_restarted(node: NodeName, before: Facts, after: Facts) -> bool:
    """Return whether the systemd invocation ID changed, assuming so if it is unknown."""
    was, now = before.unit.by_node.get(node), after.unit.by_node.get(node)
    return was is None or now is None or now.invocation != was.invocation


def failure_report(args: RestartArgs, before: Facts, after: Facts, number: int) -> Report:
    """Report which nodes restarted before step `number` failed, and which were not touched."""
    nodes = targets(args, before)
    if after.views.best is None or number >= len(nodes):
        return _build_report(Severity.UNKNOWN, messages.STATE_UNKNOWN, after, (), (messages.STATUS,))
    done, node, rest = nodes[:number], nodes[number], nodes[number + 1 :]
    text, level, remedies = _failed_node_outcome(node, before, after)
    findings = (
        *([Finding(Severity.GOOD, RESTARTED.format(nodes=", ".join(done)))] if done else ()),
        *([Finding(Severity.NOTE, UNTOUCHED.format(nodes=", ".join(rest)), CONTINUE_LATER)] if rest else ()),
        *_warn_ha_disarmed(before, after),
    )
    again = tuple(messages.restart_command(pending) for pending in rest)
    return _build_report(level, text.format(node=node), after, findings, (*remedies, *again, messages.STATUS))


def _failed_node_outcome(node: NodeName, before: Facts, after: Facts) -> tuple[Text, Severity, tuple[Text, ...]]:
    """Classify the state of the node whose step failed and suggest safe next commands."""
    log = messages.log_command(node)
    runs = after.runs(node)
    if runs is None:
        return NODE_STATE_UNKNOWN, Severity.UNKNOWN, ()
    if not runs:
        return STOPPED, Severity.BAD, (log, messages.start_command(node))
    if not after.in_ring(node):
        return ISOLATED, Severity.BAD, (log, messages.LINKS)
    if not after.is_writable(node):
        return STILL_READ_ONLY, Severity.BAD, (log,)
    return _member_outcome(node, before, after)


def _member_outcome(node: NodeName, before: Facts, after: Facts) -> tuple[Text, Severity, tuple[Text, ...]]:
    again = (messages.restart_command(node),)
    if before is after:
        return RESTART_UNVERIFIED, Severity.WARNING, again
    if not _was_restarted(node, before, after):
        return STOPPED_BEFORE_NODE, Severity.WARNING, again
    return DONE_DESPITE_ERROR, Severity.WARNING, ()


def _build_report(
    level: Severity, text: Text, after: Facts, findings: tuple[Finding, ...], next_: tuple[Text, ...]
) -> Report:
    quorum = tuple(_quorum_finding(after))
    return Report(
        level, text, findings=(*quorum, *findings), tables=(node_table(after),), next=next_, data=report_data(after)
    )


def _warn_ha_disarmed(before: Facts, after: Facts) -> Iterator[Finding]:
    return check_left_disarmed(None if before is after else before.ha, after.ha)


def _quorum_finding(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is not None:
        text = QUORATE if best.quorate else messages.LOST_QUORUM
        yield Finding(
            Severity.GOOD if best.quorate else Severity.BAD, text.format(present=best.total, needed=best.needed)
        )


NOT_RUNNING = Text("corosync is not running on {node}", code="corosync.restart-not-running")
NODES_OFFLINE = Text(
    "A restart requires all nodes to be online. Offline: {nodes}",
    code="corosync.restart-node-offline",
    traits=FindingTrait.NODE_ABSENT,
)
LOSES_QUORUM = Text(
    "Restarting corosync on {node} would lose quorum: {left} {left:vote|votes} left, {needed} needed",
    code="corosync.restart-loses-quorum",
)

SUMMARY_ALL = Text("Restart corosync on every node of {cluster}, one at a time")
SUMMARY_ONE = Text("Restart corosync on {nodes} in {cluster}")
RESTART = Text("Restart corosync on {node} and wait for it to rejoin")
UNDO = Text("Nothing to undo: corosync restarts with the node's existing config")

FIND_CAUSE = (
    Text(
        "Find the cause with {suggestion} and {links_command}. On an isolated node, stop corosync and then start it: "
        "/pve-cluster corosync stop --node NODE"
    )
    .suggest("status")
    .format(links_command=Suggestion("links status", has_button=False))
)
MANUAL_FIX = Text(
    "A QDevice would preserve quorum: {suggestion}. Otherwise disarm HA, make sure that nothing is writing to "
    "/etc/pve, then run on {node}: systemctl restart corosync"
).suggest("help qdevice")
MARGIN = Text(
    "During each restart, at least {least} of {present} votes {least:remains|remain}, {needed} needed",
    code="corosync.restart-quorum-margin",
    traits=FindingTrait.CAUTION,
)
ONE_BY_ONE = Text(
    "Order: {nodes}. Each node must rejoin with a writable /etc/pve, or the remaining restarts are skipped.",
    code="corosync.restart-order",
)
GUESTS_KEEP_RUNNING = Text(
    "Guests keep running; /etc/pve is read-only for a few seconds on the restarting node",
    code="corosync.restart-guest-impact",
    traits=FindingTrait.CAUTION,
)

QUORATE = Text(
    "The cluster is quorate: {present} {present:vote|votes} present, {needed} needed",
    code="corosync.restart-quorum-kept",
)
DONE = Text("corosync was restarted on {nodes}: {all} {count:is|are} online and /etc/pve is writable")
ALL_ONLINE = Text(
    "/etc/pve is writable and {all} {count:is|are} online; check the step output to confirm the restart on {nodes}"
)
NOT_REJOINED = Text("{nodes} did not fully rejoin the cluster")
NOT_RESTARTED = Text("corosync did not restart on {nodes}")
RESTARTED = Text("Restarted and rejoined: {nodes}", code="corosync.restart-completed-nodes")
UNTOUCHED = Text("Not restarted: {nodes}", code="corosync.restart-skipped-nodes", traits=FindingTrait.CAUTION)
CONTINUE_LATER = Text("Once all nodes are online, restart these one at a time")
STOPPED = Text("The restart stopped at {node}: corosync is not running; check the log, then start it")
ISOLATED = Text("The restart stopped at {node}: corosync is running but has not rejoined the cluster")
STILL_READ_ONLY = Text(
    "The restart stopped at {node}: the node rejoined, but /etc/pve is still read-only. If this persists, run "
    "`{suggestion}` (in a shell: systemctl restart pve-cluster)"
).suggest("daemon restart pve-cluster --node {node}", has_button=False)
STOPPED_BEFORE_NODE = Text("The restart stopped before {node}, which is still online and was not restarted")
RESTART_UNVERIFIED = Text("The restart stopped at {node}: the node is online, but its restart could not be confirmed")
DONE_DESPITE_ERROR = Text("The step on {node} failed, but corosync restarted and rejoined, and /etc/pve is writable")
NODE_STATE_UNKNOWN = Text("The restart stopped at {node}, where the state of corosync is unknown")
