"""Check for tasks that keep failing, and attribute each to its guest, node, storage or certificate."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.cluster.backups.failed_tasks import without_judged
from bot.cluster.health.declaration import InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.backups import FactsWithBackups
from bot.cluster.health.ha.migrations import last_attempts
from bot.cluster.health.nodes.renewals import REPAIR_FIRST, is_replaced
from bot.cluster.health.task_reads import recent_tasks, tasks_of
from bot.cluster.host.repositories import Repositories
from bot.cluster.pve.migration_targets import MigrationTargets
from bot.cluster.pve.tasks.history import BACKUP, TaskHistory, TaskLogs
from bot.cluster.pve.tasks.operations import CERTIFICATE, CLONE, CREATE, MIGRATE, SERVICE, START
from bot.cluster.pve.vzdump_jobs import VzdumpJobs
from bot.cluster.task_failures.findings import UNRESOLVED, describe_failures, select_persistent
from bot.cluster.task_failures.storages import find_named_storage
from bot.cluster.task_failures.tasks import FailureFacts, TaskFailure
from bot.core.action import Finding
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.output.failure_cause import without_details

TOPIC = "failed-tasks"
# The findings that quote a guest's failed task themselves, by operation.
_QUOTED_BY = {
    START: ("guest.start-failed", "guest.meant-to-be-off"),
    MIGRATE: ("ha.migration-loop", "migration.login-fails"),
}


def find_persistent(facts: Facts, tasks: FailureFacts) -> list[TaskFailure]:
    """Return the failures to report, newest first. A report or card selects those of its subject."""
    members = tasks.history.by_node.keys() - facts.standalone_hosts
    failures = []
    for nodes in (members, *({host} for host in facts.standalone_hosts)):
        failures += select_persistent(find_current(facts, tasks.on(nodes)))
    return failures


def find_current(facts: Facts, cluster: FailureFacts) -> list[TaskFailure]:
    """Return the unresolved failures of one cluster or standalone host, also those that happened only once."""
    current = (failure for failure in cluster.unresolved if not is_obsolete(failure, facts, cluster))
    return [_with_storage(failure, facts) for failure in current]


def is_obsolete(failure: TaskFailure, facts: Facts, tasks: FailureFacts) -> bool:
    """Return whether the subject is gone or repaired, or has moved to a node whose tasks are unknown."""
    if failure.operation == CERTIFICATE:
        return is_replaced(failure, facts.certificates.by_node.get(failure.node), tasks)
    if failure.operation == SERVICE:  # systemctl leaves no task
        return _is_running(failure.task.id, failure.node, facts)
    usage = facts.usage_by_node.get(failure.node)
    if failure.vmid is None or usage is None or not usage.asked_at_s:
        return False
    if guest := usage.guests.get(failure.vmid):
        return guest.node not in tasks.history.by_node
    if failure.operation in {CREATE, CLONE}:  # the next attempt may have another VMID
        later = (task for task in tasks.finished if task.started_s > failure.task.started_s)
        return any(
            task.type == failure.task.type and task.node == failure.node and not task.has_failed for task in later
        )
    return failure.task.vmid is not None or failure.task.type == BACKUP


def _is_running(unit: str, node: NodeName, facts: Facts) -> bool:
    for units in (facts.services.by_node.get(node), facts.daemons.by_node.get(node)):
        if units and unit in units.by_name:
            return units.by_name[unit].is_running
    return False


def _with_storage(failure: TaskFailure, facts: Facts) -> TaskFailure:
    storages = facts.enabled_storages(failure.node)
    in_error = find_named_storage(failure.task, without_details(failure.error), storages)
    id_ = in_error or find_named_storage(failure.task, failure.error, storages) or failure.storage
    return replace(failure, storage=id_, is_storage_shared=id_ in storages and storages[id_].is_shared)


def without_restated(findings: Sequence[Finding]) -> list[Finding]:
    """Drop the failures that a more specific finding quotes."""
    return [finding for finding in findings if finding.code != UNRESOLVED.code or not _is_restated(finding, findings)]


def _is_restated(failure: Finding, findings: Sequence[Finding]) -> bool:
    operation = str(failure.text.values["operation"])
    if operation == CERTIFICATE:
        nodes = {node for finding in findings if finding.fix is REPAIR_FIRST for node in finding.subject.nodes}
        return nodes.issuperset(failure.subject.nodes)
    codes = _QUOTED_BY.get(operation, ())
    guests = {vmid for finding in findings if finding.code in codes for vmid in finding.subject.guests}
    return bool(guests) and guests.issuperset(failure.subject.guests)


def _check(facts: Facts) -> Iterator[Finding]:
    failures = find_persistent(facts, tasks_of(facts))
    if failures and isinstance(facts, FactsWithBackups):
        return describe_failures(without_judged(failures, facts.backups))
    return describe_failures(failures)


def _log_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    """Include the logs for HA's migration loops, because both checks share one read."""
    wanted = tasks_of(facts).wanted_logs()
    for node, attempts in last_attempts(recent_tasks(facts), facts.from_member(facts.resources)).items():
        wanted[node] = [*dict.fromkeys((*wanted.get(node, ()), *attempts))]
    return {node: TaskLogs.argv(tasks) for node, tasks in wanted.items() if tasks}


CHECK = declare(
    TOPIC,
    _check,
    Topic(TOPIC, Text("failed tasks"), lambda facts: (facts.read(TaskHistory), facts.read(TaskLogs))),
    reads=(
        Read(TaskHistory),
        Read(TaskLogs, _log_reads),
        Read(MigrationTargets, lambda facts: tasks_of(facts).target_reads()),
        Read(VzdumpJobs, lambda facts: tasks_of(facts).job_reads()),
        Read(Repositories, lambda facts: tasks_of(facts).repository_reads()),
    ),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    is_on_cards=True,
    command="tasks",
    without_alert=(UNRESOLVED.code,),
)
