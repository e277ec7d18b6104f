"""Select what `status` says about the nodes to which a plan sends guests, for its card."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace

from bot.cluster.certs.facts import Certificates
from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.corosync.service import CorosyncPackage
from bot.cluster.ha.log import FenceLog
from bot.cluster.ha.status import Lrms
from bot.cluster.health import failed_tasks, overview, registry
from bot.cluster.health.causes import group_by_cause
from bot.cluster.health.changes import Dependencies, check_failures
from bot.cluster.health.coverage import check_names
from bot.cluster.health.declaration import with_reads
from bot.cluster.health.evidence import symptom_codes, without_evidence
from bot.cluster.health.facts import Facts, quick_followups
from bot.cluster.health.ha.fencing import FENCED
from bot.cluster.health.host.mtus import MTU_DIFFERS, migration_nodes_of
from bot.cluster.health.host.multipath import MultipathMaps
from bot.cluster.health.pinned_host_keys import PinnedHostKeys
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.health.task_reads import tasks_of
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.ssh_keys import HostKeys
from bot.cluster.host.versions import PveVersion
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.node_dirs import NodeFolders
from bot.cluster.pve.run_record import RunRecords
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pveceph.health import CephStatus
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, PerNode, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate

# Every other check of `status` counts, so a new one reaches the cards by default.
_LEFT_OUT = registry.select(
    *("membership", "quorum", "drained", "recovery", "ceph", "osds"),  # a plan judges these itself, or ends them
    # These are about guests, not their node.
    *("guests", "down-guests", "frozen-guests", "guest-copies", "container-volumes", "replication"),
    "abandoned-guests",
    "certificates",  # guests migrate and run without them
)
_CHECKS = tuple(check for check in overview.CHECKS if check not in _LEFT_OUT)
_MAX_FINDINGS = 5

FROM_ALL_MEMBERS = (Addresses, FenceLog, MultipathMaps, TaskHistory)
"""Any member may have fenced a node or run a guest's task, and a missing path or an odd MTU shows only by comparison."""


@dataclass(frozen=True)
@with_reads(_CHECKS)
class ReceiverFacts(Facts):
    """The facts of `status`, without those of the checks that are left out."""

    lrm: PerNode[Lrms] = NO_ANSWERS
    log: PerNode[CorosyncLog] = NOT_QUERIED
    folders: PerNode[NodeFolders] = NOT_QUERIED
    packages: PerNode[CorosyncPackage] = NOT_QUERIED
    versions: PerNode[PveVersion] = NOT_QUERIED
    host_keys: PerNode[HostKeys] = NOT_QUERIED
    pinned_keys: PerNode[PinnedHostKeys] = NOT_QUERIED
    certificates: PerNode[Certificates] = NOT_QUERIED
    ceph: PerNode[CephStatus] = NOT_QUERIED
    processes: PerNode[GuestProcesses] = field(default=NOT_QUERIED, kw_only=True)
    records: PerNode[RunRecords] = field(default=NOT_QUERIED, kw_only=True)


@dataclass(frozen=True)
@with_reads([failed_tasks.CHECK])
class FactsWithTasks(ReceiverFacts):
    """For a change whose own checks do not report failed tasks."""


def followup_facts(facts: ReceiverFacts) -> FollowupReads:
    """Request nothing while the nodes are healthy."""
    return {**quick_followups(facts), "balancer": {}}


def check_receivers(facts: ReceiverFacts, nodes: Collection[NodeName], shown: Sequence[Finding]) -> tuple[Finding, ...]:
    """Return the faults of `nodes` that the findings already `shown` do not state, worst first."""
    in_status = filter(overview.concerns_plans, registry.run(_CHECKS, facts))
    faults = [finding for finding in in_status if _concerns(finding, nodes, facts)]
    return group_by_cause(fault for fault in faults if not any(_states(other, fault) for other in shown))


def check_tasks(
    facts: FactsWithTasks, nodes: Collection[NodeName], guests: tuple[int, ...], shown: Sequence[Finding]
) -> list[Finding]:
    unresolved = failed_tasks.find_persistent(facts, tasks_of(facts))
    return check_failures(facts, unresolved, Dependencies(min(nodes), guests=guests, targets=tuple(nodes)), shown)


def as_warnings(findings: Sequence[Finding]) -> Iterator[Finding]:
    """Drop the notes, and count the faults for which a card has no room."""
    faults = [finding for finding in findings if finding.level is not Severity.NOTE]
    for fault in faults[:_MAX_FINDINGS]:
        yield replace(fault, level=Severity.WARNING, blocks=False)
    if further := faults[_MAX_FINDINGS:]:
        nodes = sorted({node for fault in further for node in fault.subject.nodes})
        yield Finding(Severity.WARNING, _FURTHER.format(n=len(further), nodes=abbreviate(nodes)), _SEE_ALL)


def note_unread(facts: ReceiverFacts, nodes: Collection[NodeName]) -> Iterator[Finding]:
    responding = facts.members.by_node.keys() - facts.health.unavailable
    unread = []
    for topic, reads in registry.reads_of((*_CHECKS, failed_tasks.CHECK), facts).items():
        needed = responding if topic == "fencing" else responding.intersection(nodes)
        if any(needed.intersection(read.errors) for read in reads):
            unread.append(topic)
    if unread:
        yield Finding(Severity.NOTE, _NOT_CHECKED.format(topics=check_names(unread)))


def _concerns(finding: Finding, nodes: Collection[NodeName], facts: ReceiverFacts) -> bool:
    named = set(finding.subject.nodes)
    if finding.code == MTU_DIFFERS.code:  # the odd one may be the node that the guests leave
        named.update(migration_nodes_of(finding))
    if named.isdisjoint(nodes) or finding.has(FindingTrait.ABOUT_HA_RESOURCE):
        return False
    # The plan knows which nodes are missing. Of one that it boots, only the past is news.
    return finding.code == FENCED.code or named.isdisjoint(facts.views.missing())


def _states(shown: Finding, fault: Finding) -> bool:
    if fault.code in (shown.code, *symptom_codes(shown)):
        has_nodes = set(fault.subject.nodes) <= set(shown.subject.nodes or fault.subject.nodes)
        return has_nodes and shown.subject.storage in {fault.subject.storage, None, ""}
    # Placement quotes a target's kernel faults in its own words.
    kernel_fault = without_evidence(fault.text).values.get("fault")
    if not isinstance(kernel_fault, Text):
        return False
    about_node = (part for part in shown.text.parts() if part.values.get("target") in fault.subject.nodes)
    return any(kernel_fault in part.parts() for part in about_node)


_FURTHER = Text("{n} more {n:finding concerns|findings concern} {nodes}", code="health.more-on-targets")
_SEE_ALL = Text("See them all: {suggestion}").suggest("status --all")
_NOT_CHECKED = Text(
    "Not checked on the nodes that receive guests: {topics}",
    code="health.targets-not-checked",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.SHOWN_TO_DELEGATES,
)
