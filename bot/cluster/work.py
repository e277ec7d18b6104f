"""Who is working on a guest or a node: one of the bot's runs, a task in Proxmox VE, or nobody.

`bot.services.own_work` describes the runs. The collector loads them after its reads, so that they include the owner of
every lock that it has seen. Each `Membership` has them as `work`, and so has a facts field of the type `Work`.

A run owns only the locks and tasks that its operation causes. Any other is somebody else's, even on the same guest.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from itertools import takewhile

from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.tasks.history import BACKUP, CONSOLE_TYPES, TaskEntry, TaskHistory
from bot.core.action import Step
from bot.core.claims import Claims
from bot.core.i18n import Text
from bot.core.parsed_command import GuestEffect
from bot.core.units import SECOND_US

LAG_S = 30  # pvestatd publishes the guests' states and the cluster's task list only every 10 s
_SETTLE_S = 60  # the locks and the tasks are not read at the same moment
# The locks and their holders follow qemu-server 9.2.6, pve-container 6.1.10 and pve-guest-common 6.0.2.
LOCKS_OF_COPIES = frozenset({"clone", "create"})  # the ID of a clone's task is that of the original
_POWER_TASKS = r"ha(?:start|stop)|(?:qm|vz)(?:start|stop|shutdown|reboot|reset|resume)"
_PASSING_STATES = frozenset({"prelaunch", "paused", "save-vm", "inmigrate", "finish-migrate", "postmigrate"})
_LOCKS_NOTHING = re.compile(r"ha\w+|(?:qm|vz)(?:start|stop|shutdown|reboot|reset)|vzdump")


class Operation(Enum):
    """What a run does to a guest, with the locks that this sets and a pattern for the types of its tasks."""

    SNAPSHOT = ("snapshot", "snapshot-delete"), "(?:qm|vz)snapshot"  # one that fails deletes what it has created
    DELETION = ("snapshot-delete",), "(?:qm|vz)delsnapshot"
    ROLLBACK = ("rollback",), f"(?:qm|vz)rollback|{_POWER_TASKS}"
    MIGRATION = ("migrate",), f"qmigrate|vzmigrate|hamigrate|{_POWER_TASKS}"
    VM_BACKUP = ("backup",), BACKUP
    CONTAINER_BACKUP = ("backup", "snapshot", "snapshot-delete"), BACKUP  # it creates and deletes a snapshot
    RESTORE = ("create",), "(?:qm|vz)restore"
    POWER = (), _POWER_TASKS

    def __init__(self, locks: tuple[str, ...], task_types: str) -> None:
        self.locks = locks
        self.task_types = re.compile(task_types)


@dataclass(frozen=True)
class GuestWork:
    """The steps of a run that concern one guest, once the first has begun.

    Attributes:
        nodes: Where the guest can be meanwhile. Empty for a drain, which may move it anywhere.
        status: The guest's status when the run was planned, or "".
        snapshot: The name of the snapshot that the operation takes, deletes or rolls back to.
        ended_us: When these steps ended, or None while one of them may be running.
        has_failed: Whether they ended badly, so that a remaining lock is stale.
    """

    vmid: int
    operation: Operation
    nodes: frozenset[str] = frozenset()
    status: str = ""
    ended_us: int | None = None
    has_failed: bool = False
    snapshot: str = ""

    def is_on(self, node: str) -> bool:
        return not self.nodes or node in self.nodes


@dataclass(frozen=True)
class Run:
    """A request that has been claimed.

    Attributes:
        line: Its command line.
        started_us: When its first step began, or 0.
        is_unknown: Whether it waits for people to confirm its outcome. Its step may still be running.
        nodes: The nodes on which a step has begun, or which one has taken away.
        serviced_nodes: The nodes that it takes out of service or returns to it, whatever step it has reached.
        claims: Its claims, with the steps that are running or may yet run.
        step: The step that may be running.
    """

    request: str
    summary: Text
    line: str = ""
    action: str = ""
    subcommand: str = ""
    started_us: int = 0
    is_unknown: bool = False
    is_background: bool = False
    has_ended: bool = False
    guests: tuple[GuestWork, ...] = ()
    nodes: frozenset[str] = frozenset()
    serviced_nodes: frozenset[str] = frozenset()
    claims: Claims | None = None
    step: Step | None = None


class Stage(Enum):
    """How far an open request has come with one of its guests."""

    QUEUED = auto()
    RUNNING = auto()
    DONE = auto()  # but the run has yet to end
    UNKNOWN = auto()


@dataclass(frozen=True)
class GuestChange:
    """What an approved or running `guest` request does to one guest.

    Attributes:
        target: The node to which it migrates the guest, or "".
        is_ha: Whether HA managed the guest when the change was planned.
        snapshot: The name of the snapshot that it takes, deletes or rolls back to.
    """

    request: str
    plan_hash: str
    summary: Text
    subcommand: str
    effect: GuestEffect
    stage: Stage
    vmid: int
    node: str
    target: str
    is_ha: bool
    snapshot: str

    def concerns(self, node: str, vmid: int) -> bool:
        return vmid == self.vmid and node in {self.node, self.target}

    @property
    def final_status(self) -> str:
        """The power state in which it leaves the guest, or "" if it sets none or nobody can tell."""
        if self.stage is Stage.UNKNOWN or self.snapshot:  # after a rollback, that depends on the snapshot
            return ""
        return _FINAL_STATUS.get(self.effect, "")


_FINAL_STATUS = {GuestEffect.STARTS: "running", GuestEffect.RESTARTS: "running", GuestEffect.STOPS: "stopped"}


@dataclass(frozen=True)
class Work:
    """The unfinished runs of a cluster and those that have just ended, oldest first.

    Attributes:
        since_us: The time from which the nodes may still show an operation that has ended.
        changes: The running and queued changes to guests, in the order in which they take effect.
        foreseen: Those of them that a plan takes for done (`Change.foresee`).
    """

    runs: tuple[Run, ...] = ()
    since_us: int = field(default=0, compare=False)
    changes: tuple[GuestChange, ...] = ()
    foreseen: tuple[GuestChange, ...] = ()

    @property
    def is_idle(self) -> bool:
        return not (self.runs or self.changes)

    @property
    def vmids(self) -> set[int]:
        """The guests on which the runs may have left a trace."""
        return {guest.vmid for _, guest in self._recent_operations()}

    @property
    def guest_runs(self) -> list[tuple[Run, Claims]]:
        """The guest changes that hold their claims, beside which an emergency runs."""
        holding = (run for run in self.runs if not run.has_ended and not run.is_background)
        return [(run, run.claims) for run in holding if run.claims and run.claims.is_shared]

    def after_end_of(self, request: str) -> Work:
        """Return the work as it will be once that run is recorded as ended. It keeps no lock of an unfinished step."""
        runs = []
        for run in self.runs:
            if run.request == request:
                finished = tuple(guest for guest in run.guests if guest.ended_us is not None)
                runs.append(replace(run, has_ended=True, guests=finished))
            else:
                runs.append(run)
        changes = tuple(change for change in self.changes if change.request != request)
        return replace(self, runs=tuple(runs), changes=changes)

    def ahead_of(self, plan_hash: str) -> Work:
        """Return the work without this plan's changes and those queued behind it. A pending plan comes last."""
        return replace(self, changes=tuple(takewhile(lambda change: change.plan_hash != plan_hash, self.changes)))

    def changes_to(self, node: str, vmid: int) -> list[GuestChange]:
        return [change for change in self.changes if change.concerns(node, vmid)]

    def foreseen_status(self, node: str, vmid: int) -> str:
        for change in self.foreseen:
            if change.concerns(node, vmid):
                return change.final_status
        return ""

    def runs_on(self, node: str) -> list[Run]:
        """Return the unfinished runs that have begun on the node."""
        return [run for run in self.runs if not run.has_ended and node in run.nodes]

    def find_servicing_run(self, node: str) -> Run | None:
        """Return the unfinished run that drains or returns the node. Any other may only have a step there."""
        for run in self.runs:
            if not run.has_ended and node in run.serviced_nodes:
                return run
        return None

    def find_run(self, node: str, vmid: int) -> Run | None:
        """Return the run that is working on the guest now. A backup works on all the guests that its task lists."""
        operation = self.find_operation(node, vmid)
        return next((run for run in reversed(self.runs) if operation in run.guests), None)

    def find_operation(self, node: str, vmid: int) -> GuestWork | None:
        """Return what that run is doing to the guest."""
        for _, guest in self._recent_operations():
            if guest.vmid == vmid and guest.is_on(node) and guest.ended_us is None:
                return guest
        return None

    def is_backing_up(self, node: str, vmid: int) -> bool:
        guest = self.find_operation(node, vmid)
        return guest is not None and "backup" in guest.operation.locks

    def find_lock_owner(self, node: str, vmid: int, lock: str) -> Run | None:
        """Return the run that holds this lock, or has released it so recently that a read can still show it."""
        for run, guest in self._recent_operations():
            if guest.vmid == vmid and guest.is_on(node) and lock in guest.operation.locks and not guest.has_failed:
                return run
        return None

    def find_task_owner(self, node: str, task_type: str, task_id: str, started_s: int) -> Run | None:
        """Return the run behind a task that is listed as running. A backup of several guests has no `task_id`."""
        for run, guest in self._recent_operations():
            is_of_guest = task_id == str(guest.vmid) or (task_type == BACKUP and not task_id)
            is_in_time = guest.ended_us is None or started_s * SECOND_US < guest.ended_us
            if is_of_guest and is_in_time and guest.is_on(node) and guest.operation.task_types.fullmatch(task_type):
                return run
        return None

    def status_at_rest(self, node: str, vmid: int, status: str) -> str:
        """Return the status that the guest goes back to, if a run has changed it only in passing."""
        operations = (guest for _, guest in self._recent_operations() if guest.vmid == vmid and guest.is_on(node))
        guest = next(operations, None)
        if guest is None or guest.has_failed or not (guest.status and guest.operation.locks):
            return status
        is_restarting = guest.ended_us is None and guest.operation in {Operation.ROLLBACK, Operation.MIGRATION}
        return guest.status if status in _PASSING_STATES or (is_restarting and status == "stopped") else status

    def has_borrowed_process(self, node: str, vmid: int) -> bool:
        """Return whether a backup is working on a stopped VM, for which it starts QEMU without booting it."""
        guest = self.find_operation(node, vmid)
        return guest is not None and guest.operation is Operation.VM_BACKUP and guest.status == "stopped"

    def may_hold_lock(self, guest: GuestEntry, histories: Iterable[TaskHistory]) -> bool:
        """Return whether a run, or a task in these histories, explains the guest's lock."""
        if self.find_lock_owner(guest.node, guest.id, guest.lock):
            return True
        for history in histories:
            if any(_is_recent(task, history) and _may_hold(task, guest) for task in history.tasks):
                return True
        return False

    def _recent_operations(self) -> Iterator[tuple[Run, GuestWork]]:
        for run in reversed(self.runs):
            for guest in run.guests:
                if guest.ended_us is None or guest.ended_us >= self.since_us:
                    yield run, guest


NO_WORK = Work()


def _may_hold(task: TaskEntry, guest: GuestEntry) -> bool:
    is_of_backup = guest.lock == "backup" or (guest.kind == "lxc" and guest.lock.startswith("snapshot"))
    if task.type == BACKUP and is_of_backup:
        return task.vmid in {None, guest.id}
    if task.type in {"qmclone", "vzclone"} and guest.lock in LOCKS_OF_COPIES:
        return True
    if guest.lock == "backup" or task.type in CONSOLE_TYPES or _LOCKS_NOTHING.fullmatch(task.type):
        return False
    return str(guest.id) in re.findall(r"\d+", task.id)


def _is_recent(task: TaskEntry, history: TaskHistory) -> bool:
    return task.ended_s is None or history.asked_at_s - task.ended_s < _SETTLE_S
