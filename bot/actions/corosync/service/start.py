"""`corosync start --node NODE`: start corosync and wait until the node joins the running members."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.corosync.service import replication, scripts, second_quorum
from bot.actions.corosync.service.table import node_table, report_data
from bot.cluster.changes.return_offers import offer_return
from bot.cluster.conf.files import config_version
from bot.cluster.conf.lint.engine import lint
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.host.crash_advice import CrashFacts
from bot.cluster.host.network.reachability import Paths, PortState
from bot.cluster.host.services import COROSYNC, Services
from bot.cluster.operations.boot_check import with_split
from bot.cluster.operations.corosync_service import checks, messages
from bot.cluster.operations.corosync_service.checks import LINT_ERROR
from bot.cluster.operations.corosync_service.facts import Args, Facts
from bot.cluster.operations.corosync_service.guards import before_start
from bot.cluster.quorum import qdevice_votes
from bot.cluster.quorum.fingerprints import Fingerprints
from bot.cluster.quorum.qnetd_choice import rivals_with
from bot.cluster.quorum.qnetd_evidence import qnetd_port
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.restore_offer import RESTORE, restore_command, with_restore_offer
from bot.cluster.quorum.rival_check import advise_on_rivals
from bot.cluster.quorum.votes import (
    as_votes,
    count_tolerated_failures,
    initial_expected_votes,
    min_expected_votes,
    node_votes,
    voters,
    votes_needed,
    votes_with_qdevice,
)
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, Json, Report, Severity, Step, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

SETTLE_S = 30


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    reads = {**second_quorum.followup_reads(args, facts), **replication.followup_reads(args, facts)}
    if facts.views.measures.missed:  # a silent node that has power may be waiting for this vote
        reads["rival_power"] = facts.views.bmc_reads()
    port = qnetd_port(facts.views.file)
    if port and facts.runs(args.node) is False and votes_with_qdevice(facts.views, args.node):
        reads["start_qnetd"] = {args.node: Paths.argv((), (port,))}
    if not facts.in_ring(args.node) and args.node in facts.identity.by_node and restore_command(args.node, facts.views):
        reads["start_files"] = dict.fromkeys((args.node, facts.views.lowest_node), Fingerprints.ARGV)
    unit = facts.unit.by_node.get(args.node)
    if unit and unit.active == "failed":
        reads |= {"start_services": {args.node: Services.ARGV}, **CrashFacts.followup_reads(args.node)}
    return reads


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    # qnetd may be voting for a partition that the bot cannot see, so the step does not wait for a new vote.
    after = _assured_votes(args, facts)
    argv = scripts.start(members=_member_count(facts) + 1, quorate=after.quorate)
    title = (START if after.quorate else START_WITHOUT_QUORUM).format(node=args.node)
    if _needs_new_vote(args, facts):
        title = _START_AND_JOIN.format(node=args.node)
    lines = before_start(args.node, facts)
    return (
        Step(
            args.node,
            title,
            argv,
            lines,
            timeout_s=scripts.START_S,
            marker=scripts.STARTED_MARKER,
            key_commands=(scripts.START_COMMAND,),
        ),
    )


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    best = facts.views.best
    return {
        "cluster": facts.views.name,
        "config_version": facts.views.file.version if facts.views.file else None,
        "node": args.node,
        "ring": [*sorted(best.member_ids)] if best else None,
        "votes": best.total if best else None,
        "quorate": best.quorate if best else None,
        "runs": facts.runs(args.node),
    }


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    best = facts.views.best
    return (as_votes(best) if best else None), _votes_after_join(args, facts)


def _member_count(facts: Facts) -> int:
    return len(facts.views.best.members) if facts.views.best else 0


def _votes_after_join(args: Args, facts: Facts) -> Votes:
    """Predict the votes once the node has joined, with the QDevice's if the join can win them."""
    probe = facts.start_qnetd.by_node.get(args.node)
    if probe and PortState.OPEN not in probe.ports.values():
        return _assured_votes(args, facts)
    return votes_with_qdevice(facts.views, args.node) or _assured_votes(args, facts)


def _needs_new_vote(args: Args, facts: Facts) -> bool:
    """Return whether the predicted quorum rests on a vote that the QDevice has yet to cast."""
    return _votes_after_join(args, facts).quorate and not _assured_votes(args, facts).quorate


def _assured_votes(args: Args, facts: Facts) -> Votes:
    """Predict the votes after the join if the QDevice casts no new vote. A join never lowers the expected votes."""
    best, own_votes = facts.views.best, node_votes(facts.views, args.node)
    file = facts.views.file
    if best and file and qdevice_votes.is_suspended(facts.views, best):
        # The node brings the QDevice's votes back, and corosync expects them whether or not they are cast.
        restored = qdevice_votes.restored(best, file)
        best = replace(restored, expected=max(best.expected, min_expected_votes(restored) + own_votes))
    if best and rivals_with(facts.views, args.node):
        best = qdevice_votes.suspended(best)
    others = voters(best) if best else ()
    present = (best.total if best else 0) + own_votes
    expected = max(_expected_votes(best, file), present)
    needed = votes_needed(expected)
    return Votes(present, expected, needed, present >= needed, count_tolerated_failures((*others, own_votes), needed))


def _expected_votes(best: QuorumView | None, file: CorosyncConf | None) -> int:
    if best is not None:
        return best.expected
    return initial_expected_votes(file) if file else 0


def describe_undo(args: Args, _facts: Facts) -> Text:
    return UNDO.format(node=args.node)


def check(args: Args, facts: Facts) -> list[Finding]:
    node = args.node
    if bad := [*checks.check_member(node, facts)] or [*checks.check_host(node, facts)]:
        return bad
    if facts.identity.by_node[node].conf is None:
        text = _LOST_CONF if node in facts.conf.by_node else NO_CONF
        return [with_restore_offer(blocker(text.format(node=node), JOIN.format(node=node)), node, facts.views)]
    if facts.runs(node):
        return [*_check_key(node, facts)] or [blocker(ALREADY_RUNNING.format(node=node), RESTART.format(node=node))]
    findings = [
        *checks.check_can_start(node, facts),
        *checks.require_fact(node, facts.local, messages.FACT_FILE),
        *_check_conf_matches(args, facts),
        *_check_key(node, facts),
        *(finding for peer in _possibly_running_peers(args, facts) for finding in _require_peer_facts(peer, facts)),
        *checks.check_loaded_conf([peer for peer in facts.ids if peer != node], facts),
        *checks.require_conf_facts(node, facts.change),
        *checks.check_no_pending_change(facts),
        *second_quorum.check(args, facts),
        *replication.check(args, facts),
        *_check_crashes(node, facts),
        *_notes(args, facts),
    ]
    if isinstance(args, replication.StartArgs):
        return overrides.with_offer(findings, "corosync start", args)
    return findings


def suggest_start(node: NodeName, facts: Facts) -> Text:
    """Suggest `corosync start` only if it would be accepted."""
    refusals = [finding for finding in check(Args(node=node), facts) if finding.blocks]
    if any(finding.command == f"corosync restore --node {node}" for finding in refusals):
        return RESTORE.format(node=node)
    return CANNOT_START if refusals else messages.TO_START.format(node=node)


def _possibly_running_peers(args: Args, facts: Facts) -> Iterator[NodeName]:
    """Yield the reachable peers where corosync may be running.

    Unreachable peers only cause a warning: they may be powered off, as in a cold start of the cluster.
    """
    for node in facts.ids:
        if node != args.node and node not in facts.identity.errors and facts.runs(node) is not False:
            yield node


def _require_peer_facts(node: NodeName, facts: Facts) -> Iterator[Finding]:
    yield from checks.require_fact(node, facts.quorum, messages.FACT_RING)
    yield from checks.require_conf_facts(node, facts.local)


def _check_conf_matches(args: Args, facts: Facts) -> Iterator[Finding]:
    """Check that the node's corosync.conf matches that of the running members."""
    node, identity = args.node, facts.identity.by_node[args.node]
    running = {other for other in facts.views.by_node if other != node}
    rest = {facts.identity.by_node[other].cluster for other in running if other in facts.identity.by_node} - {""}
    local = facts.local.by_node[node].text if node in facts.local.by_node else None
    if rest and identity.cluster not in rest:
        text = OTHER_CLUSTER.format(node=node, own=identity.cluster or checks.NONE, rest=", ".join(sorted(rest)))
        refusal = blocker(text, messages.CHECK_CONFIG)
        shared = facts.conf.by_node.get(node)
        is_local_damage = not identity.cluster or (shared is not None and shared.name in rest)
        yield with_restore_offer(refusal, node, facts.views) if is_local_damage else refusal
    elif other := next((text for text in _local_confs(running, facts) if local is not None and text != local), None):
        text = OTHER_FILE.format(node=node, own=config_version(local), rest=config_version(other))
        yield with_restore_offer(blocker(text, COPY_CONF), node, facts.views)
    yield from checks.lint_findings(lint(local, node) if local else (), LINT_ERROR)


def _check_crashes(node: NodeName, facts: Facts) -> Iterator[Finding]:
    if services := facts.start_services.by_node.get(node):
        yield from facts.crashes.warn(node, {COROSYNC: services.by_name[COROSYNC]})


def _check_key(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Refuse a key that differs from one that a member is known to use. `corosync -t` reports a missing key."""
    files = facts.start_files.by_node
    if node not in files or not files[node].authkey:
        return
    for member, reference in files.items():
        if reference.is_key_loaded and reference.authkey != files[node].authkey:
            yield with_restore_offer(blocker(_OTHER_KEY.format(node=node, member=member)), node, facts.views)


def _local_confs(nodes: set[NodeName], facts: Facts) -> Iterator[str]:
    """Yield the local corosync.conf of each given node."""
    for node, file in facts.local.by_node.items():
        if node in nodes and file.text is not None:
            yield file.text


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    before, after = predict_votes(args, facts)
    if after is not None and after.quorate and before and before.quorate:
        yield Finding(Severity.NOTE, KEEPS_QUORUM.format(**_vote_values(after)))
    elif after is not None and _needs_new_vote(args, facts):
        yield Finding(Severity.WARNING, _MAY_GAIN_QUORUM.format(**_vote_values(after)))
    elif after is not None and after.quorate:
        yield Finding(Severity.WARNING, GAINS_QUORUM.format(**_vote_values(after)))
    elif after is not None and before and before.quorate:
        yield _quorum_loss(args.node, after, facts)
    elif after is not None:
        yield Finding(Severity.WARNING, STILL_NO_QUORUM.format(**_vote_values(after)), messages.STATUS)


def _quorum_loss(node: NodeName, after: Votes, facts: Facts) -> Finding:
    """Refuse if a rival is the cause or a member would reset itself. Otherwise this is the way back without qnetd."""
    if rivals := rivals_with(facts.views, node):
        text = _LOSES_VOTE.format(node=node, rivals=", ".join(rivals))
        return blocker(text, advise_on_rivals(facts.views, rivals), command="diagnose")
    text = _LOSES_QUORUM.format(node=node, **_vote_values(after))
    armed = [name for name in facts.watchdogs.armed if facts.in_ring(NodeName(name))]
    if armed:
        return blocker(_SELF_FENCES.format(loss=text, nodes=", ".join(armed)), _QDEVICE_OR_DISARM)
    return Finding(Severity.WARNING, text, _QDEVICE_OR_FORCE.format(votes=after.present))


def _vote_values(after: Votes) -> dict[str, int]:
    return {"present": after.present, "needed": after.needed}


def report(args: Args, _before: Facts, after: Facts) -> Report:
    return _build_report(args, *_outcome(args, after), after)


def _outcome(args: Args, after: Facts) -> tuple[Severity, Text]:
    best, runs = after.views.best, after.runs(args.node)
    if runs is None:
        return Severity.UNKNOWN, NODE_STATE_UNKNOWN
    if not runs:
        return Severity.BAD, NOT_RUNNING
    if best is None or not after.in_ring(args.node):
        return Severity.BAD, ISOLATED
    if not best.quorate:
        return Severity.WARNING, WITHOUT_QUORUM
    if not after.is_writable(args.node):
        return Severity.WARNING, READ_ONLY
    return (Severity.GOOD, JOINED) if _has_qdevice_vote(args, after) else (Severity.WARNING, WITHOUT_QDEVICE)


def _has_qdevice_vote(args: Args, after: Facts) -> bool:
    """Return whether the node gets the QDevice vote, if one is configured. `corosync stop` also stops that daemon."""
    file = after.views.file
    return not (file and file.device) or (after.views.qdevice_flags(args.node) or "").startswith("A,V")


def failure_report(args: Args, _before: Facts, after: Facts, _number: int) -> Report:
    level, text = _outcome(args, after)
    return _build_report(args, level if level is not Severity.GOOD else Severity.WARNING, text, after)


def _build_report(args: Args, level: Severity, text: Text, after: Facts) -> Report:
    best = after.views.best
    counts = {"count": len(best.members), "present": best.total, "needed": best.needed} if best else {}
    log = () if level is Severity.GOOD else (messages.log_command(args.node),)
    again = (messages.start_command(args.node),) if after.runs(args.node) is False else ()
    result = Report(
        level,
        text.format(node=args.node, **counts),
        findings=tuple(offer_return(args.node, after.views, after.failback.scheduler(after.views))),
        tables=(node_table(after),),
        next=(*log, *again, messages.STATUS),
        data=report_data(after),
    )
    return with_split(result, after.views)


ALREADY_RUNNING = Text("corosync is already running on {node}", code="corosync.start-already-running")
NO_CONF = Text(
    "{node} is not in a cluster: corosync cannot start without /etc/corosync/corosync.conf",
    code="corosync.start-conf-missing",
    traits=FindingTrait.WRONG_IF_REINSTALLED,
)
_LOST_CONF = Text("{node} has no /etc/corosync/corosync.conf: corosync cannot start there").with_code(NO_CONF.code)
OTHER_CLUSTER = Text(
    "{node} is configured for cluster {own}, but the other nodes are in {rest}", code="corosync.start-cluster-mismatch"
)
_OTHER_KEY = Text("{node} cannot join: its authkey differs from that of {member}", code="corosync.start-key-mismatch")
OTHER_FILE = Text(
    "corosync.conf on {node} (version {own}) differs from the cluster's (version {rest}). corosync would "
    "exit, or could hang /etc/pve on all nodes.",
    code="corosync.start-conf-mismatch",
)

SUMMARY = Text("Start corosync on {node} in {cluster}")
START = Text("Start corosync on {node} and wait for quorum and a writable /etc/pve")
START_WITHOUT_QUORUM = Text("Start corosync on {node} and wait for it to join (no quorum yet)")
_START_AND_JOIN = Text("Start corosync on {node} and wait for it to join")
UNDO = Text("Stop it again: {suggestion}").suggest("corosync stop --node {node}")

CANNOT_START = Text("corosync cannot be started there yet. Find the cause: {suggestion}").suggest("diagnose")
JOIN = Text("To add the node to a cluster: {suggestion}").suggest("help join")
RESTART = Text("To restart it, use `corosync restart --node {node}`, which requires all nodes to be online")
COPY_CONF = Text(
    "First copy the cluster's file to /etc/corosync/corosync.conf on this node. If the node was removed from the "
    "cluster: {suggestion}"
).suggest("help reset")
KEEPS_QUORUM = Text(
    "The cluster will have {present} {present:vote|votes}, {needed} needed",
    code="corosync.start-keeps-quorum",
    traits=FindingTrait.INFORMATIONAL,
)
GAINS_QUORUM = Text(
    "The cluster will regain quorum: {present} {present:vote|votes}, {needed} needed. Guests set to start at "
    "boot and tasks waiting for /etc/pve may then start.",
    code="corosync.start-gains-quorum",
)
_MAY_GAIN_QUORUM = Text(
    "The cluster will regain quorum if the QDevice votes for it: {present} {present:vote|votes}, {needed} needed. "
    "Guests set to start at boot and tasks waiting for /etc/pve may then start.",
    code="corosync.start-gains-qdevice-vote",
)
_LOSES_VOTE = Text(
    "Once {node} joins, the QDevice chooses again and may prefer the partition of {rivals}. The cluster would lose "
    "quorum",
    code="qdevice.vote-contested-on-join",
)
STILL_NO_QUORUM = Text(
    "The cluster will still have no quorum: {present} {present:vote|votes}, {needed} needed",
    code="corosync.start-no-quorum",
)
_LOSES_QUORUM = Text(
    "The cluster will lose quorum: once {node} joins, corosync expects the votes of the QDevice again, which is not "
    "voting ({needed} needed, {present} present)",
    code="corosync.start-loses-quorum",
)
_SELF_FENCES = Text("{loss}. HA would then reset {nodes}", code="corosync.start-self-fences")
_QDEVICE_OR_DISARM = Text("Bring the QDevice back first, or run `ha disarm`")
_QDEVICE_OR_FORCE = Text("Bring the QDevice back first, or run `expected {votes}` afterwards")

JOINED = Text(
    "corosync is running on {node}: the cluster is quorate with {count} {count:node|nodes} and /etc/pve is writable"
)
READ_ONLY = Text(
    "corosync is running on {node} with quorum, but /etc/pve is still read-only. If this persists: systemctl "
    "restart pve-cluster"
)
WITHOUT_QDEVICE = Text(
    "corosync is running on {node} and is quorate with {count} {count:node|nodes}, but without the QDevice's "
    "vote: {suggestion}"
).suggest("qdevice status")
WITHOUT_QUORUM = Text(
    "corosync is running on {node} without quorum: {present} {present:vote|votes} present, {needed} needed"
)
ISOLATED = Text("corosync is running on {node} but has not joined the cluster")
NOT_RUNNING = Text("corosync is not running on {node}")
NODE_STATE_UNKNOWN = Text("The state of corosync on {node} is unknown")
