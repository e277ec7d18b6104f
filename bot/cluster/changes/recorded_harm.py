"""The part of the boot check that rests on the record of open measures. A start of corosync is a boot in this sense.

The record may have missed a repair, so each refusal names its entry's origin and can be accepted.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace

from bot.cluster.measures import NewerDisk
from bot.cluster.overwrites import find_disk, with_loss
from bot.cluster.quorum.forced import can_gain_quorum
from bot.cluster.quorum.outdated import check_record_read, refuse_outdated
from bot.cluster.quorum.views import ClusterViews
from bot.core import overrides
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, truncate

MAX_JOBS = 100  # a button holds 2,000 characters. The remaining jobs are offered afterwards


def check_unseen_quorum(node: NodeName, views: ClusterViews) -> Iterator[Finding]:
    """Refuse a boot beside a forced quorum whose members the bot no longer sees."""
    others = [other for other in views.unseen_forced if other != node]
    if others:
        origin = views.unseen_forced[others[0]].origin.describe()
        text = _UNSEEN_QUORUM.format(node=node, others=", ".join(others), origin=origin)
        yield blocker(text, _CHECK_CONSOLE.format(others=", ".join(others)), override=overrides.QUORUM)


def check_outdated_quorum(node: NodeName, views: ClusterViews, partners: Collection[NodeName]) -> Iterator[Finding]:
    """Refuse if the node could gain quorum with the QDevice or the `partners`, without any node that is up to date."""
    if views.file is None or node not in views.ids:
        return
    # A quorate partition leaves the others no majority, and keeps the QDevice's vote. A forced one has its own check.
    if views.best and views.best.quorate:
        return
    for change in reversed(views.measures.missed):
        informed = set(change.informed_ids)
        for view in views.by_node.values():
            if view.member_ids & informed:
                informed |= view.member_ids
        if views.ids[node] in informed:
            continue
        outdated = {node, *(other for other in partners if views.ids[other] not in informed)}
        if can_gain_quorum(outdated, views.file):
            yield refuse_outdated(outdated, change, views)
            return
    if can_gain_quorum({node, *partners}, views.file):
        yield from check_record_read(views)


def check_newer_disks(node: NodeName, views: ClusterViews, reported_jobs: Collection[str]) -> Iterator[Finding]:
    """Refuse to bring back either end of a job that would overwrite newer disks, unless another finding names it."""
    by_holder: dict[NodeName, list[NewerDisk]] = {}
    for disk in views.measures.newer_disks:
        holder = views.verdict(disk.node)
        meets_holder = node == disk.home and (holder.is_running or holder.is_on_but_silent)
        if (node == disk.node or meets_holder) and set(disk.due_jobs).difference(reported_jobs):
            by_holder.setdefault(disk.node, []).append(disk)
    for disks in by_holder.values():
        yield _refuse_overwrite(node, disks, views)


def _refuse_overwrite(node: NodeName, disks: list[NewerDisk], views: ClusterViews) -> Finding:
    holder = disks[0].node
    jobs = [job for disk in disks for job in disk.due_jobs][:MAX_JOBS]
    without_quorum = QUORUM_FIRST if node == holder else _SHUT_DOWN_FIRST
    fix = KEEP_DATA if views.best and views.best.quorate else without_quorum
    refusal = Finding(
        Severity.BAD,
        RECORDED_OVERWRITE.format(node=node, holder=holder, jobs=", ".join(jobs), origin=disks[-1].origin.describe()),
        fix.format(node=node, holder=holder, jobs=",".join(jobs)),
        subject=Subject((holder,), tuple(disk.guest for disk in disks)),
        blocks=True,
        override=overrides.REPLICATION,
    )
    return with_loss(refusal, disks)


def refuse_loss(finding: Finding, holder: NodeName, vmids: Collection[int], views: ClusterViews) -> Finding:
    """Make the finding a refusal that says what these guests lose on `holder`."""
    refusal = replace(finding, level=Severity.BAD, blocks=True, override=overrides.REPLICATION)
    return with_loss(refusal, (find_disk(views.measures.newer_disks, vmid, holder) for vmid in vmids))


def describe_fence(node: NodeName, views: ClusterViews) -> Iterator[Finding]:
    """Say why the bot cut the node's power, since the cause may still be there."""
    fence = views.measures.fence_of(node)
    if fence is None:
        return
    parts = [_FENCED.format(node=node, command=fence.command, origin=fence.origin.describe())]
    if fence.reason:
        parts.append(_REASON.format(reason=truncate(fence.reason, 200)))
    if fault := views.measures.fault_of(node):
        parts.append(_BMC_REPORTED.format(messages=", ".join(f"“{message}”" for message in fault.messages)))
    yield Finding(Severity.WARNING, join_texts(parts, ". ").with_code(_FENCED.code), _REPAIR_FIRST)


KEEP_DATA = Text("To keep that data, run this before {node} returns: {suggestion}").suggest(
    "replication disable {jobs}"
)
QUORUM_FIRST = Text("To keep that data, restore quorum without {node}, then run `replication disable {jobs}`")
_SHUT_DOWN_FIRST = Text(
    "To keep that data, shut {holder} down from its console, restore quorum without it, then run "
    "`replication disable {jobs}`"
)
RECORDED_OVERWRITE = Text(
    "{holder} holds writes that its recovered guests lack ({origin}). After the return of {node}, these replication "
    "jobs overwrite them: {jobs}",
    code="replication.overwrites-on-return",
    traits=FindingTrait.LOSES_DATA,
)
_UNSEEN_QUORUM = Text(
    "Quorum was forced on {others} ({origin}), where guests may still run out of the bot's reach. {node} could help to "
    "form a second quorum, and start them twice",
    code="power.quorum-forced-unseen",
)
_CHECK_CONSOLE = Text("Check {others} at the console. Reconnect that side, or power it off, first")
_FENCED = Text("The bot cut the power of {node} for `{command}` ({origin})", code="power.was-fenced")
_REASON = Text("Reason: “{reason}”")
_BMC_REPORTED = Text("Its BMC reported {messages}")
_REPAIR_FIRST = Text("Make sure that the cause is repaired")
