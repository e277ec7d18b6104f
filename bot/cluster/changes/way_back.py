"""Which node comes back next after an outage, and with which command."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from bot.cluster.changes.boot_harm import check_boot
from bot.cluster.quorum.checks import check_forced_quorum
from bot.cluster.quorum.forced import can_gain_quorum
from bot.cluster.quorum.outdated import find_own_recovery
from bot.cluster.quorum.qdevice_votes import advise_device_first
from bot.cluster.quorum.views import ClusterViews
from bot.core import overrides
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def can_return(node: NodeName, views: ClusterViews) -> bool:
    """Return whether the node is off after an emergency, and an approver of `return` can answer for its boot.

    `views` must include what the BMCs of all silent nodes report.
    """
    if not (views.best and views.best.quorate and node in views.ids and views.verdict(node).is_off):
        return False
    if views.measures.is_off_with_cluster(node) or not _has_pmxcfs(views):
        return False
    if not (views.measures.awaits_return(node) or _has_missed_forcing(node, views)):
        return False
    if any(risk.blocks for risk in views.fitness.check_membership_change(node)):
        return False
    refusals = [finding for finding in check_boot(node, views) if finding.blocks]
    return all(_is_left_to_return(refusal, node) for refusal in refusals)


def _has_pmxcfs(views: ClusterViews) -> bool:
    """Return whether a member serves /etc/pve."""
    return any(members.mounted for node, members in views.members.by_node.items() if node in views.ring)


def _is_left_to_return(refusal: Finding, node: NodeName) -> bool:
    """`return` disables the jobs that endanger the node's own disks, and puts the other questions to its approver."""
    return node in refusal.subject.nodes if refusal.override == overrides.REPLICATION else bool(refusal.question)


def _has_missed_forcing(node: NodeName, views: ClusterViews) -> bool:
    return any(not change.source and views.ids[node] not in change.informed_ids for change in views.measures.missed)


def next_to_return(views: ClusterViews) -> NodeName | None:
    """Prefer a node with sound hardware and no data at stake. One that had to be fenced again goes after the others."""
    measures = views.measures

    def rank(node: NodeName) -> tuple[int, bool, bool, NodeName]:
        fence = measures.fence_of(node)
        return fence.origin.at_us if fence else 0, bool(measures.fault_of(node)), bool(measures.disks_on(node)), node

    return next((node for node in sorted(views.missing(), key=rank) if can_return(node, views)), None)


def offer_next_node(views: ClusterViews) -> list[Finding]:
    """Return the note with which a result leads on to the next missing node, if any."""
    if waiting := [*_offer_corosync_start(views)]:
        return waiting[:1]
    node = next_to_return(views)
    if node is None:
        return [finding for finding in describe_forced_quorum(views) if finding.command]
    text = _STILL_OFF.format(node=node)
    return [Finding(Severity.NOTE, text, _RETURN.format(node=node), command=f"return {node}", subject=Subject((node,)))]


def _offer_corosync_start(views: ClusterViews) -> Iterator[Finding]:
    """Offer it for a recovered node whose corosync was kept stopped, once a member serves the current /etc/pve."""
    if views.best is None or views.measures.missed_by(views.best.member_ids):
        return
    if not _has_pmxcfs(views):
        return
    for node in views.missing():
        is_stopped = node in views.quorum.by_node and node not in views.by_node
        if is_stopped and find_own_recovery(node, views):
            text = _MAY_REJOIN.format(node=node)
            command = f"corosync start --node {node}"
            yield Finding(Severity.NOTE, text, _START.format(node=node), command=command, subject=Subject((node,)))


def describe_forced_quorum(views: ClusterViews) -> list[Finding]:
    """Report lowered expected votes, with the next step towards the configured ones."""
    findings = check_forced_quorum(views, views.best) if views.best else []
    if not findings:
        return []
    if node := next_to_return(views):
        return [replace(findings[0], fix=_ONE_AT_A_TIME.format(node=node), command=f"return {node}")]
    if fix := advise_device_first(views):
        return [replace(findings[0], fix=fix)]
    off = [node for node in views.missing() if views.verdict(node).is_off]
    if views.forced and (nodes := _quorate_alone(off, views)):
        return [replace(findings[0], fix=_PREPARE_BOOT.format(node=nodes[0]), command=f"power status {nodes[0]}")]
    return findings


def warn_of_manual_boot(nodes: Iterable[NodeName], views: ClusterViews) -> Iterator[Finding]:
    """Name the nodes that the boot check will not let back on, if quorum is forced or will have to be."""
    is_at_risk = bool(views.forced) or (views.best is not None and not views.best.quorate)
    if is_at_risk and (by_hand := _quorate_alone(nodes, views)):
        yield Finding(Severity.WARNING, _BY_HAND.format(nodes=", ".join(by_hand)))


def _quorate_alone(nodes: Iterable[NodeName], views: ClusterViews) -> list[NodeName]:
    return [node for node in nodes if views.file and can_gain_quorum([node], views.file)]


_RETURN = Text("Once {node} is repaired: {suggestion}").suggest("return {node}")
_STILL_OFF = Text(
    "{node} is still off, and can come back next",
    code="quorum.next-node",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
_MAY_REJOIN = Text(
    "The current /etc/pve is back, so {node} can rejoin",
    code="quorum.may-rejoin",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
_START = Text("Start corosync there: {suggestion}").suggest("corosync start --node {node}")
_ONE_AT_A_TIME = Text(
    "Do not reload corosync.conf, which can lose quorum. Bring the nodes back one at a time: {suggestion}"
).suggest("return {node}")
_PREPARE_BOOT = Text("{node} has to be powered on by hand. For what to do first: {suggestion}").suggest(
    "power status {node}"
)
_BY_HAND = Text(
    "While quorum is forced, you will have to power on {nodes} by hand: the bot cannot rule out a second quorum",
    code="power.manual-boot",
)
