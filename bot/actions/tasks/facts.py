"""The arguments and facts of `tasks`, and the tasks that they select."""

from dataclasses import dataclass, field, replace
from typing import Self

from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.certs.facts import Certificates
from bot.cluster.health.guests import stuck_tasks
from bot.cluster.host.logs.upgrade_log import UpgradeLog
from bot.cluster.host.repositories import Repositories
from bot.cluster.host.services import Daemons, Services
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.snapshots import UnfinishedSnapshots
from bot.cluster.pve.members import Members
from bot.cluster.pve.migration_targets import MigrationTargets
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.tasks.activity import RunningBackups, TaskLogTimes
from bot.cluster.pve.tasks.history import BACKUP, CONSOLE_TYPES, TaskEntry, TaskErrors, TaskHistory, TaskLogs
from bot.cluster.pve.tasks.operations import CERTIFICATE, SERVICE
from bot.cluster.pve.vzdump_jobs import VzdumpJobs
from bot.cluster.task_failures.tasks import FailuresInPeriod
from bot.cluster.work import Work
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.guest_selector import GuestSelector, resolve_guest
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, Number
from bot.core.times.parsing import count_of
from bot.core.units import DAY_S

DEFAULT_DAYS = 7


class Days(Number):
    """A number of days, or a duration such as `2 weeks`."""

    def __new__(cls, word: str) -> Self:
        return super().__new__(cls, count_of(word, DAY_S))


@dataclass(frozen=True)
class Args:
    guest: GuestSelector | None = None
    node: NodeName | None = field(default=None, kw_only=True)
    days: Days | None = field(default=None, kw_only=True)
    all: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class Facts:
    history: PerNode[TaskHistory]
    members: PerNode[Members]
    logs: PerNode[TaskLogs] = NOT_QUERIED
    guests: PerNode[GuestIndex] = NOT_QUERIED
    snapshots: PerNode[UnfinishedSnapshots] = NOT_QUERIED
    change_times: PerNode[ChangeTimes] = NOT_QUERIED
    log_times: PerNode[TaskLogTimes] = NOT_QUERIED
    running_backups: PerNode[RunningBackups] = NOT_QUERIED
    metrics: PerNode[NodeMetrics] = NOT_QUERIED
    peer_history: PerNode[TaskHistory] = field(default=NOT_QUERIED, kw_only=True)
    targets: PerNode[MigrationTargets] = field(default=NOT_QUERIED, kw_only=True)
    job_files: PerNode[VzdumpJobs] = field(default=NOT_QUERIED, kw_only=True)
    repositories: PerNode[Repositories] = field(default=NOT_QUERIED, kw_only=True)
    certificates: PerNode[Certificates] = field(default=NOT_QUERIED, kw_only=True)
    services: PerNode[Services] = field(default=NOT_QUERIED, kw_only=True)
    daemons: PerNode[Daemons] = field(default=NOT_QUERIED, kw_only=True)
    upgrades: PerNode[UpgradeLog] = field(default=NOT_QUERIED, kw_only=True)
    work: Work = field(kw_only=True)

    @property
    def now_s(self) -> int:
        return max(history.asked_at_s for history in self.history.by_node.values())

    def errors_of(self, node: NodeName, task: TaskEntry) -> TaskErrors | None:
        """Return the errors in the task's log, or None if they were not read."""
        logs = self.logs.by_node.get(node)
        return logs.by_upid.get(task.upid) if logs else None


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    mounted = {node: members for node, members in facts.members.by_node.items() if members.mounted}
    readers = sorted(mounted, key=lambda node: not mounted[node].quorate)[:1]
    backups = stuck_tasks.backup_reads(facts.history.by_node)
    tasks = failures_in_period(args, facts)
    of_guests = {failure.node for failure in tasks.all_failures if failure.vmid or failure.task.type == BACKUP}
    of_services = {failure.node for failure in tasks.unresolved if failure.operation == SERVICE}
    of_certificates = {failure.node for failure in tasks.unresolved if failure.operation == CERTIFICATE}
    # A guest's task may have succeeded on a node that `--node` leaves out.
    online = {NodeName(name) for members in mounted.values() for name, entry in members.nodes.items() if entry.online}
    peers = online - {*facts.history.by_node, *facts.history.errors} if of_guests else set()
    return {
        "logs": tasks.log_reads(),
        "targets": tasks.target_reads(),
        "job_files": tasks.job_reads(),
        "repositories": tasks.repository_reads(),
        "upgrades": tasks.upgrade_reads(),
        "peer_history": dict.fromkeys(sorted(peers), TaskHistory.ARGV),
        "certificates": dict.fromkeys(sorted(of_certificates), Certificates.ARGV),
        "services": dict.fromkeys(sorted(of_services), Services.ARGV),
        "daemons": dict.fromkeys(sorted(of_services), Daemons.ARGV),
        "guests": dict.fromkeys(readers, GuestIndex.ARGV),
        "snapshots": dict.fromkeys(readers, UnfinishedSnapshots.ARGV),
        "change_times": dict.fromkeys(readers, ChangeTimes.ARGV),
        "log_times": stuck_tasks.time_reads(facts.history.by_node),
        "running_backups": backups,
        "metrics": dict.fromkeys(sorted({*backups, *of_guests}), NodeMetrics.ARGV),
    }


def failures_in_period(args: Args, facts: Facts) -> FailuresInPeriod:
    return FailuresInPeriod(
        PerNode({**facts.peer_history.by_node, **facts.history.by_node}, {}),
        facts.logs,
        facts.targets,
        facts.job_files,
        facts.repositories,
        upgrades=facts.upgrades,
        period_s=(args.days or DEFAULT_DAYS) * DAY_S,
        has_consoles=args.all,
    )


def since_s(args: Args, facts: Facts) -> int:
    return max(0, facts.now_s - (args.days or DEFAULT_DAYS) * DAY_S)


def recent_tasks(args: Args, facts: Facts, node: NodeName) -> list[TaskEntry]:
    """Return the node's tasks that run or ended in the period, newest first."""
    start_s = since_s(args, facts)
    return [
        task
        for task in facts.history.by_node[node].tasks
        if (task.ended_s is None or task.ended_s >= start_s) and (args.all or task.type not in CONSOLE_TYPES)
    ]


def is_backup_job(task: TaskEntry) -> bool:
    """Return whether the task backs up several guests, which only its log names."""
    return task.type == BACKUP and not task.id


def read_as_node(args: Args, facts: Facts) -> tuple[Args, Facts]:
    """Read `tasks pve02` as `tasks --node pve02`, unless a guest has that name."""
    word = (args.guest or "").lower()
    node = next((node for node in (*facts.history.by_node, *facts.history.errors) if node.lower() == word), None)
    guests = facts.guests.any.by_id.values() if facts.guests.any else ()
    if node is None or word.isdecimal() or any(guest.name.lower() == word for guest in guests):
        return args, facts
    history = select_nodes(facts.history, [node])
    return replace(args, guest=None, node=node), replace(facts, history=history, peer_history=facts.history)


def selected_vmid(args: Args, facts: Facts) -> int | None:
    """Return the VMID to show tasks for. It may be that of a deleted guest. Raise `UserError` for a bad name."""
    if args.guest is None or args.guest.id is not None:
        return args.guest.id if args.guest else None
    if facts.guests.any is None:
        raise UserError(NAMES_UNKNOWN)
    return resolve_guest(args.guest, facts.guests.any.by_id.values()).id


NAMES_UNKNOWN = Text("Cannot read the names of the guests. Use the VMID")
