"""Check for migrations that have failed because their source cannot log in to their target, also those of HA."""

from collections.abc import Iterator

from bot.cluster.health.declaration import EVERYWHERE, OFF, Alert, InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.evidence import extend_text
from bot.cluster.health.facts import Facts
from bot.cluster.health.node_logins import NodeLogin, find_login, judge_login, judge_network, login_reads
from bot.cluster.health.task_reads import recent_tasks, without_tasks
from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory, TaskLogs
from bot.cluster.pve.tasks.operations import MIGRATE
from bot.cluster.task_failures.tasks import FailureFacts, TaskFailure
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate
from bot.core.reads import LaterReads
from bot.core.times.ages import format_age
from bot.core.units import DAY_S

_MAX_LOGS = 40  # per node


def _check(facts: Facts) -> Iterator[Finding]:
    """Yield one finding per source and target. A failure is not reported once the login works again."""
    for login, failures in _find_suspects(facts).items():
        last = failures[0]
        test = judge_network(login, last.error, facts.addresses)
        if test is None:
            test = judge_login(login, facts.read(SshTrust), facts.views, last.error)
        if test is None or not test.has_failed:
            continue
        guests = tuple(sorted({failure.vmid for failure in failures if failure.vmid}))
        text = LOGIN_FAILS.format(
            n=len(guests),
            vmids=abbreviate([str(vmid) for vmid in guests]),
            source=login.source,
            target=login.target,
            age=format_age(last.age_s),
            error=last.error,
        )
        subject = Subject((login.source, login.target), guests)
        yield Finding(Severity.WARNING, extend_text(text, test.text), test.fix, subject=subject)


def _find_suspects(facts: Facts) -> dict[NodeLogin, list[TaskFailure]]:
    """Return the failures that SSH may have caused, newest first, by the login that they needed."""
    failures = _recent_failures(facts)
    members = facts.from_member(facts.members)
    suspects: dict[NodeLogin, list[TaskFailure]] = {}
    for failure in failures:
        if login := find_login(failure.node, failure.target, failure.error, members):
            suspects.setdefault(login, []).append(failure)
    return suspects


def _recent_failures(facts: Facts) -> list[TaskFailure]:
    """Return the last day's unresolved migrations whose guest has stayed on their source."""
    histories = recent_tasks(facts)
    if not any(task.has_failed for history in histories.values() for task in history.tasks):
        return []
    # Only the whole history is sure to have the success that resolves a failure. The health watch does not read it.
    histories |= {node: history for node, history in facts.read(TaskHistory).by_node.items() if node in histories}
    tasks = FailureFacts(PerNode(histories, {}), facts.read(TaskLogs))
    failures = []
    for failure in tasks.unresolved:
        guest = facts.cluster_usage.guests.get(failure.vmid or 0)
        if failure.operation == MIGRATE and failure.age_s < DAY_S and guest and guest.node == failure.node:
            failures.append(failure)
    return failures


def _log_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    tasks: dict[NodeName, list[TaskEntry]] = {}
    for failure in _recent_failures(facts):
        tasks.setdefault(failure.node, []).append(failure.task)
    return {node: TaskLogs.argv(failed[:_MAX_LOGS]) for node, failed in tasks.items()}


def _login_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    return login_reads([*_find_suspects(facts)])


def _unknown(facts: Facts) -> Iterator[str]:
    yield from without_tasks(facts)
    yield from facts.read(TaskLogs).errors
    yield from facts.read(SshTrust).errors
    if not facts.cluster_usage.asked_at_s:
        yield EVERYWHERE


LOGIN_FAILS = Text(
    "The migration of {n:guest|guests} {vmids} from {source} to {target} failed {age}: “{error}”",
    code="migration.login-fails",
    traits=FindingTrait.SHOWN_TO_DELEGATES | FindingTrait.IMPACT_PART_OF_NODE,
)

CHECK = declare(
    "migration-logins",
    _check,
    Topic(
        "migration-logins",
        Text("SSH logins of failed migrations"),
        lambda facts: (facts.read(RecentTasks), facts.read(SshTrust)),
        unknown=_unknown,
    ),
    # Only the task's log names the target.
    reads=(Read(RecentTasks), Read(TaskLogs, _log_reads), Read(SshTrust, lambda _facts: LaterReads(_login_reads))),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    alerts=(
        Alert(
            "migration-login",
            {("source", "target"): (LOGIN_FAILS,)},
            explained_by=lambda parts: (f"{OFF} {parts[1]}",),
            updates_advice=True,
            resolved=Text("No migration of the last day waits for the SSH login from {source} to {target}"),
        ),
    ),
)
