"""The preconditions of a `guest` plan, as typed values.

The keys are stored and hashed, so they never change. Each subcommand stores only some, and an earlier release fewer:
an absent key reads as the field's default.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Self

from bot.cluster.backups.latest import Backup
from bot.cluster.backups.running import STOPPED_NODES_KEY, TASKS_KEY, BackupTask
from bot.cluster.room import Write
from bot.core.action import Json
from bot.core.run_result import UNSENT_KEY

LIST_KEY = "guest_list"  # the precondition that holds each guest's own, in the order of the steps
BACKUP_WRITES_KEY = "backup_writes"
STEP_OUTPUT_KEY, RUN_STOPPED_KEY = "step_output", "is_run_stopped"  # only for a report
EMERGENCIES_KEY, FINISHED_KEY = "later_emergencies", "is_finished"  # only for a report


class EmergencyType(StrEnum):
    STOP = "stop"
    RESET = "reset"
    RECOVERY = "recovery"
    POWER_CUT = "power-cut"


@dataclass(frozen=True)
class Emergency:
    """An urgent request that concerns a guest of an earlier run. Unless it `has_acted` on the guest, it is about to."""

    request: str
    line: str
    type: EmergencyType
    vmid: int
    has_acted: bool


@dataclass(frozen=True, kw_only=True)
class ApprovedGuest:
    """One guest as it was planned, and what the plan chose for it. Without a plan, every field has its default.

    Attributes:
        pid: The process that a reboot, a forced stop or a rollback ends.
        step_count: How many steps of a list are this guest's.
        partners: Whether each guest ran that HA migrates along, by VMID.
        step_output: The output of the step of a snapshot or a timed force. Only a report has it.
        is_run_stopped: Whether someone has stopped the run. Only set together with `step_output`.
        requested_state: HA's requested state before a rollback, or "" outside HA.
        rollback_step: The index of the step that rolls back.
        start_repairs: What the guest needs before it can start after a rollback, or None if it can start.
        last_backup: The backup that a rollback's card names.
        emergencies: Those that have come after the run began. Only a report has them.
        is_finished: Whether the guest's steps have succeeded. Only set together with `emergencies`.
    """

    vmid: int = 0
    kind: str = ""
    name: str = ""
    node: str = ""
    lock: str = ""
    status: str = ""
    is_ha: bool = False
    pending_options: tuple[str, ...] = ()
    pid: int | None = None
    last_reset: str = ""
    step_count: int = 0
    target: str | None = None
    partners: Mapping[int, bool] = field(default_factory=dict)
    snapshot: str = ""
    snapshot_description: str = ""
    step_output: str = ""
    is_run_stopped: bool = False
    requested_state: str = ""
    rollback_step: int = 0
    start_repairs: tuple[str, ...] | None = None
    last_backup: Backup | None = None
    backup_storage: str = ""
    emergencies: tuple[Emergency, ...] = ()
    is_finished: bool = False

    @property
    def is_taken_over(self) -> bool:
        """Whether an emergency decides if the guest runs. Starting or forcing it could undo that."""
        return any(each.vmid == self.vmid and each.type != EmergencyType.RESET for each in self.emergencies)

    @classmethod
    def from_stored(cls, stored: Mapping[str, Any]) -> Self:
        return cls(
            vmid=stored.get("vmid", 0),
            kind=stored.get("guest_type", ""),
            name=stored.get("guest_name", ""),
            node=stored.get("guest_node", ""),
            lock=stored.get("guest_lock", ""),
            status=stored.get("guest_status", ""),
            is_ha=stored.get("by_ha", False),
            pending_options=tuple(stored.get("pending_options", ())),
            pid=stored.get("guest_pid"),
            last_reset=stored.get("guest_reset", ""),
            step_count=stored.get("step_count", 0),
            target=stored.get("target"),
            partners={int(vmid): ran for vmid, ran in stored.get("moves_along", {}).items()},
            snapshot=stored.get("snapshot", ""),
            snapshot_description=stored.get("description", ""),
            step_output=stored.get(STEP_OUTPUT_KEY, ""),
            is_run_stopped=stored.get(RUN_STOPPED_KEY, False),
            requested_state=stored.get("told", ""),
            rollback_step=stored.get("rollback_step", 0),
            start_repairs=tuple(stored["start_repairs"]) if "start_repairs" in stored else None,
            last_backup=Backup(**stored["last_backup"]) if "last_backup" in stored else None,
            backup_storage=stored.get("backup_storage", ""),
            emergencies=tuple(Emergency(**emergency) for emergency in stored.get(EMERGENCIES_KEY, ())),
            is_finished=stored.get(FINISHED_KEY, False),
        )


@dataclass(frozen=True, kw_only=True)
class ApprovedGuests:
    """The guests of a plan, in the order of its steps. For a report, the runner adds what happened to the steps.

    Attributes:
        guests: A deletion of several snapshots has a guest once for each of them.
        is_list: Whether the plan stores a list, even of one guest.
        is_step_unsent: Whether the run ended between two steps.
        backup_writes: What the guards of a backup require room for.
        backup_tasks: The task that each node has started.
        stopped_nodes: After a Stop, the nodes whose task it may have ended or prevented.
    """

    guests: tuple[ApprovedGuest, ...]
    is_list: bool
    is_step_unsent: bool
    backup_writes: tuple[Write, ...]
    backup_tasks: Mapping[str, BackupTask]
    stopped_nodes: tuple[str, ...]

    @classmethod
    def from_stored(cls, stored: Mapping[str, Any]) -> Self:
        return cls(
            guests=tuple(map(ApprovedGuest.from_stored, split_preconditions(stored))),
            is_list=LIST_KEY in stored,
            is_step_unsent=stored.get(UNSENT_KEY, False),
            backup_writes=tuple(Write(*write) for write in stored.get(BACKUP_WRITES_KEY, ())),
            backup_tasks={node: BackupTask(**task) for node, task in stored.get(TASKS_KEY, {}).items()},
            stopped_nodes=tuple(stored.get(STOPPED_NODES_KEY, ())),
        )

    @property
    def distinct(self) -> list[ApprovedGuest]:
        return [*{(guest.node, guest.vmid): guest for guest in self.guests}.values()]

    def find(self, vmid: int) -> ApprovedGuest:
        """Return the guest, or one with the defaults if the plan does not have it."""
        return next((guest for guest in self.guests if guest.vmid == vmid), ApprovedGuest())


def split_preconditions(stored: Mapping[str, Any]) -> list[dict[str, Json]]:
    """Return each guest's preconditions, as stored."""
    if LIST_KEY in stored:
        return list(stored[LIST_KEY])
    return [dict(stored)] if "vmid" in stored else []
