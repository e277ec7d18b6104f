"""The nodes on which a guest has just failed to start or to arrive. Plans avoid them, and quote the error."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from bot.cluster.pve.tasks.operations import MIGRATE, START
from bot.cluster.task_failures.findings import describe_failures
from bot.cluster.task_failures.tasks import FailureFacts, TaskFailure
from bot.core.action import Finding
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text
from bot.core.units import DAY_S

FAILED_BEFORE = "guest.migration-failed-before"
declare_traits(FAILED_BEFORE, FindingTrait.SHOWN_TO_DELEGATES)
_MAX_FINDINGS = 5

FailedTargets = Mapping[tuple[int, str], TaskFailure]
"""The latest failure, by VMID and node."""


def find_failed_targets(tasks: FailureFacts) -> FailedTargets:
    """One failure in the last day is enough, and a repeated one counts for as long as it is reported.

    A success on another node says nothing about this one.
    """
    repeated = {failure.task.upid for failure in tasks.unresolved if failure.earlier}
    latest: dict[tuple[int, str], TaskFailure] = {}
    for failure in tasks.failures:
        node = failure.node if failure.operation == START else failure.target
        if failure.vmid and node and (failure.age_s <= DAY_S or failure.task.upid in repeated):
            latest.setdefault((failure.vmid, node), failure)
    return {(vmid, node): failure for (vmid, node), failure in latest.items() if not tasks.has_arrived(failure, node)}


def check_earlier_moves(
    tasks: FailureFacts, failed_targets: FailedTargets, targets: Mapping[int, Collection[str]]
) -> Iterator[Finding]:
    """Quote each guest's unresolved migration, and its failures on the `targets` that it may go to."""
    failures = {}
    for failure in tasks.unresolved:
        if failure.operation == MIGRATE and failure.vmid in targets and failure.age_s <= DAY_S:
            failures[failure.task.upid] = failure
    for (vmid, node), failure in failed_targets.items():
        if node in targets.get(vmid, ()):
            failures.setdefault(failure.task.upid, failure)
    avoided = [failure for failure in failures.values() if failure.target not in {"", *targets[failure.vmid or 0]}]
    repeated = [failure for failure in failures.values() if failure not in avoided]
    for group, fix in ((repeated, _MAY_FAIL_AGAIN), (avoided, _OTHER_TARGET)):
        for finding in [*describe_failures(group)][:_MAX_FINDINGS]:
            yield replace(finding, text=finding.text.with_code(FAILED_BEFORE), fix=fix)


_MAY_FAIL_AGAIN = Text("This move may fail in the same way. Fix that error first, or choose another target")
_OTHER_TARGET = Text("This plan uses another target. It may fail too if the cause lies with the guest or its storage")
