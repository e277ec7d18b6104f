"""Select the health findings that belong on the card of a change, by what its plan depends on."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.cluster.certs.facts import Certificates
from bot.cluster.ha.log import FenceLog
from bot.cluster.ha.watchdog import armed_nodes
from bot.cluster.health import failed_tasks, overview, registry
from bot.cluster.health.causes import group_by_cause
from bot.cluster.health.coverage import check_names
from bot.cluster.health.declaration import InRollout, with_reads
from bot.cluster.health.dpkg_status import DpkgStatus
from bot.cluster.health.evidence import symptom_codes, without_evidence
from bot.cluster.health.facts import Facts, quick_followups
from bot.cluster.health.task_reads import tasks_of
from bot.cluster.pve.node_dirs import NodeFolders
from bot.cluster.pve.run_record import RunRecords
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.tasks.operations import CERTIFICATE, DOWNLOAD, REFRESH
from bot.cluster.task_failures.findings import describe_failures
from bot.cluster.task_failures.tasks import TaskFailure
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, PerNode, Severity, as_context
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

_CHECKS = tuple(check for check in registry.CHECKS if check.is_on_cards)
# Failed tasks are selected for a plan before they are grouped into findings.
_STATE_CHECKS = tuple(check for check in _CHECKS if check is not failed_tasks.CHECK)
_MAX_FAILURES = 5
_IN_SOAK = tuple(check for check in overview.CHECKS if check.rollout is not InRollout.IGNORE or check.rollout_for)
_UNSTABLE = frozenset({"link.congested", "link.token-timeouts"})


@dataclass(frozen=True)
@with_reads(_CHECKS)
class CardFacts(Facts):
    """The health facts, without those that no plan depends on or that it checks itself."""

    certificates: PerNode[Certificates] = NOT_QUERIED
    folders: PerNode[NodeFolders] = NOT_QUERIED
    fence_logs: PerNode[FenceLog] = NOT_QUERIED
    dpkg_status: PerNode[DpkgStatus] = NOT_QUERIED
    records: PerNode[RunRecords] = field(default=NOT_QUERIED, kw_only=True)

    @cached_property
    def _judged(self) -> dict[tuple[str, ...], tuple[CardFacts, list[Finding]]]:
        """These facts reduced to some storages, and their findings. The nodes of a rollout share them."""
        return {}

    @cached_property
    def _failures(self) -> list[TaskFailure]:
        return failed_tasks.find_persistent(self, tasks_of(self))


@dataclass(frozen=True)
@with_reads(_IN_SOAK)
class SoakFacts(CardFacts):
    """With the reads of the checks that a rollout compares before and after a node's run."""


@dataclass(frozen=True)
class Dependencies:
    """What a plan for `node` relies on.

    Attributes:
        goes_down: Whether the node leaves the membership, so that quorum rests on the other nodes.
        guests: The VMIDs that are moved, shut down or started.
        storages: The storages of their disks.
        targets: The nodes that receive guests; empty if any may.
    """

    node: NodeName
    goes_down: bool = False
    guests: tuple[int, ...] = ()
    storages: tuple[str, ...] = ()
    targets: tuple[NodeName, ...] = ()


def followup_facts(facts: CardFacts) -> FollowupReads:
    return quick_followups(facts)


def check_dependencies(facts: CardFacts, needs: Dependencies, said: Iterable[Finding] = ()) -> list[Finding]:
    """Return the findings about `needs` that the change's own, `said`, lack. Only an unstable network blocks."""
    own_findings = tuple(said)
    failures = check_failures(facts, facts._failures, needs, own_findings)
    if needs.storages not in facts._judged:
        reduced = _with_storages(facts, needs.storages)
        facts._judged[needs.storages] = reduced, registry.run(_STATE_CHECKS, reduced)
    facts, health = facts._judged[needs.storages]
    may_fence = needs.goes_down and bool(armed_nodes(facts.ha, facts.lrm, facts.clocks))
    findings = []
    related = (finding for finding in health if not _is_elsewhere(finding, facts, needs.node))
    for finding in group_by_cause(_for_card(finding) for finding in related if _concerns(finding, needs)):
        if may_fence and _endangers_quorum(finding, needs.node):
            fix = join_texts(filter(None, (MAY_FENCE, finding.fix)), ". ")
            findings.append(replace(finding, level=Severity.BAD, fix=fix, blocks=True))
        elif _is_serious(finding) and not _is_said(finding, own_findings):
            findings.append(replace(finding, level=Severity.WARNING, text=without_evidence(finding.text), blocks=False))
    return as_context([*findings, *failures, *_not_checked(facts, needs)])


def check_failures(
    facts: Facts, unresolved: Iterable[TaskFailure], needs: Dependencies, own: Iterable[Finding]
) -> list[Finding]:
    """Report the failed tasks that concern `needs`, unless the change's `own` findings quote them."""
    quoted = {(finding.text.values.get("operation"), vmid) for finding in own for vmid in finding.subject.guests}
    failures = [
        failure
        for failure in unresolved
        if (failure.operation, failure.vmid) not in quoted and _relies_on(needs, failure)
    ]
    # The plan's own guests come first and by themselves, so that another's failure neither hides nor alters theirs.
    of_own_guests = [failure for failure in failures if failure.vmid in needs.guests]
    of_others = [failure for failure in failures if failure.vmid not in needs.guests]
    described = (*describe_failures(of_own_guests), *describe_failures(of_others))
    findings = [finding for finding in described if not _is_elsewhere(finding, facts, needs.node)]
    return findings[:_MAX_FAILURES]


def _relies_on(needs: Dependencies, failure: TaskFailure) -> bool:
    if failure.vmid in needs.guests or failure.target in needs.targets:
        return True
    may_receive = failure.node in needs.targets if needs.targets else bool(needs.guests)
    uses_node = failure.node == needs.node or may_receive
    if failure.storage:
        return failure.storage in needs.storages and (uses_node or failure.is_storage_shared)
    if failure.operation == REFRESH:  # no guest depends on it
        return failure.node == needs.node and needs.goes_down
    return uses_node and failure.vmid is None and failure.operation not in {CERTIFICATE, DOWNLOAD}


def _for_card(finding: Finding) -> Finding:
    """Leave an offline node to the change's own checks, unless it has serious consequences."""
    return replace(finding, level=Severity.WARNING) if finding.code == "node.offline" else finding


def _with_storages(facts: CardFacts, ids: tuple[str, ...]) -> CardFacts:
    used = {
        node: Storages({id_: storage for id_, storage in config.by_id.items() if id_ in ids})
        for node, config in facts.storages.by_node.items()
    }
    return replace(facts, storages=PerNode(used, facts.storages.errors))


def _is_elsewhere(finding: Finding, facts: Facts, node: NodeName) -> bool:
    """Return whether the finding is only about hosts that share no cluster with `node`."""
    nodes, standalone = {*finding.subject.nodes}, {*facts.standalone_hosts}
    return bool(nodes) and node not in nodes and (node in standalone or nodes <= standalone)


def _concerns(finding: Finding, needs: Dependencies) -> bool:
    subject = finding.subject
    if finding.has(FindingTrait.ONLY_FOR_ITS_GUESTS):
        return not {*subject.guests}.isdisjoint(needs.guests)
    if finding.has(FindingTrait.ONLY_FOR_ITS_NODES) and needs.targets:
        return not {*subject.nodes}.isdisjoint((needs.node, *needs.targets))
    return True  # every change writes to /etc/pve, which depends on all members and their links


def _endangers_quorum(finding: Finding, node: NodeName) -> bool:
    """Return whether the network is unstable now, other than on the connections of `node` alone."""
    ends = finding.subject.nodes
    leaves_with_node = node in ends and len(ends) <= (1 if finding.subject.link is None else 2)
    return finding.code in _UNSTABLE and not leaves_with_node


def _is_serious(finding: Finding) -> bool:
    is_listed = any(has_trait(code, FindingTrait.CAN_FAIL_CHANGE) for code in (finding.code, *symptom_codes(finding)))
    return finding.level is Severity.BAD or (finding.level is Severity.WARNING and is_listed)


def _is_said(finding: Finding, own_findings: tuple[Finding, ...]) -> bool:
    if finding.has(FindingTrait.ABOUT_CEPH):
        return any(other.has(FindingTrait.ABOUT_CEPH) and other.level is not Severity.NOTE for other in own_findings)
    if any(other.code == finding.code for other in own_findings):
        return True
    # A refusal for a missing node or lost quorum needs no second finding about the membership.
    causes = (FindingTrait.ABOUT_MEMBERSHIP, FindingTrait.NO_QUORUM, FindingTrait.NODE_ABSENT)
    is_refused = any(other.blocks and has_trait(other.code, *causes) for other in own_findings)
    return is_refused and finding.has(FindingTrait.ABOUT_MEMBERSHIP)


def _not_checked(facts: CardFacts, needs: Dependencies) -> list[Finding]:
    """Name the topics that could not be read in one note, to keep the card short."""
    topics = ["links", failed_tasks.TOPIC, *(("storage", "pools", "replication") if needs.guests else ())]
    reads, skipped = registry.reads_of(_CHECKS, facts), facts.health.unavailable
    unread = [topic for topic in topics if any(fact.errors.keys() - skipped for fact in reads[topic])]
    return [Finding(Severity.NOTE, NOT_CHECKED.format(topics=check_names(unread)))] if unread else []


MAY_FENCE = Text("HA is armed, so no node can be taken down until the network is stable")
NOT_CHECKED = Text(
    "Not checked on every node: {topics}. See {suggestion}",
    code="health.not-checked",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.SHOWN_TO_DELEGATES,
).suggest("diagnose")
