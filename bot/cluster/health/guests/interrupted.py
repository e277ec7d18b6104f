"""Check for guests that something keeps stopping or restarting."""

from collections.abc import Iterator

from bot.cluster.health.declaration import InRollout, InStatus, Read, declare
from bot.cluster.health.facts import Facts
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.task_records import interruptions
from bot.cluster.task_records.evidence import TaskMarkers, TaskUnits
from bot.cluster.task_records.facts import TaskFacts
from bot.core.action import Finding, PerNode
from bot.core.finding_traits import FindingTrait
from bot.core.names import NodeName


def _histories(facts: Facts) -> Iterator[PerNode[TaskHistory]]:
    """Yield those of the cluster, then of each standalone host, whose VMIDs are unrelated."""
    histories = facts.read(TaskHistory)
    yield select_nodes(histories, histories.by_node.keys() - facts.standalone_hosts)
    for host in facts.standalone_hosts:
        yield select_nodes(histories, [host])


def _unit_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    reads: dict[NodeName, tuple[str, ...]] = {}
    for histories in _histories(facts):
        reads |= interruptions.unit_reads(histories)
    return reads


def _marker_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    reads: dict[NodeName, tuple[str, ...]] = {}
    for histories in _histories(facts):
        reads |= interruptions.marker_reads(histories)
    return reads


def _check(facts: Facts) -> Iterator[Finding]:
    for histories in _histories(facts):
        yield from interruptions.find_interruptions(
            TaskFacts(histories, facts.read(TaskUnits), facts.read(TaskMarkers))
        )


# It has no topic of its own: "failed tasks" already says whether the task lists were read.
CHECK = declare(
    "interrupted-guests",
    _check,
    reads=(Read(TaskHistory), Read(TaskUnits, _unit_reads), Read(TaskMarkers, _marker_reads)),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    traits=FindingTrait.ABOUT_GUEST | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    without_alert=(interruptions.INTERRUPTED.code, interruptions.NOT_CHECKED.code),
)
