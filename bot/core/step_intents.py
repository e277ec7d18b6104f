"""What a step does, as typed values. Code that decides reads `Step.intent`, and never the step's command.

A plan stores these values and is hashed, so a tag, a field's name or a default never changes. A `sid` is the ID of an
HA resource, such as vm:100. It is "" where HA has no part in the step.
"""

import json
from enum import StrEnum
from typing import Any, ClassVar

import msgspec


class _Intent(msgspec.Struct, frozen=True, tag_field="type", omit_defaults=True, forbid_unknown_fields=True):
    RUNS_HOOKS: ClassVar[bool] = False  # whether a guest's hook script can write to the step's output


# Guests.


class StartGuests(_Intent, frozen=True, tag="start-guests"):
    RUNS_HOOKS = True

    vmids: tuple[int, ...]


class ShutDownGuest(_Intent, frozen=True, tag="shut-down-guest"):
    """Shut a guest down or, with `restarts`, reboot it. It is never forced off. HA ignores `sid` meanwhile."""

    RUNS_HOOKS = True

    vmid: int
    sid: str = ""
    restarts: bool = False


class TimedForce(_Intent, frozen=True, tag="timed-force"):
    """As `ShutDownGuest`, but cut the guest's power after a timeout.

    Attributes:
        can_cancel: Whether the command takes `CANCEL_FORCE`. An earlier release's would ignore it, and run again.
    """

    RUNS_HOOKS = True

    vmid: int
    sid: str = ""
    restarts: bool = False
    can_cancel: bool = True


class ForceOff(_Intent, frozen=True, tag="force-off"):
    """Cut a guest's power.

    Attributes:
        can_hand_over: Whether the command takes `HAND_OVER`. An earlier release's would force the guest at once.
    """

    RUNS_HOOKS = True

    sid: str = ""
    can_hand_over: bool = True


class ResetVm(_Intent, frozen=True, tag="reset-vm"):
    """Reset a VM. It has a `sid` only if HA is stopping it, and has to keep it running instead."""

    RUNS_HOOKS = True

    sid: str = ""
    can_hand_over: bool = True


class SwitchGuests(_Intent, frozen=True, tag="switch-guests"):
    """Any other command that starts, stops or moves guests."""

    RUNS_HOOKS = True


class MigrationMode(StrEnum):
    LIVE = "live"
    RESTART = "restart"  # of a running container
    OFFLINE = "offline"


class MigrateGuest(_Intent, frozen=True, tag="migrate-guest"):
    """Migrate a guest that HA does not manage."""

    RUNS_HOOKS = True

    vmid: int
    mode: MigrationMode


class ReturnGuest(_Intent, frozen=True, tag="return-guest"):
    """Migrate a guest home from wherever it is by then, unless it is there already."""

    RUNS_HOOKS = True

    vmid: int
    mode: MigrationMode


class SnapshotGuest(_Intent, frozen=True, tag="snapshot-guest"):
    """Take a snapshot. Only that of a VM without its RAM `may_freeze` file systems through the guest agent."""

    vmid: int
    may_freeze: bool = False
    saves_ram: bool = False


class RollBackGuest(_Intent, frozen=True, tag="roll-back-guest"):
    """Roll a guest back.

    Attributes:
        resumes_ha_guest: Whether the snapshot of `sid` has RAM, so that HA ignores the VM while it resumes.
    """

    RUNS_HOOKS = True

    vmid: int
    snapshot: str
    runs_before: bool
    runs_after: bool
    sid: str = ""
    resumes_ha_guest: bool = False


class FollowBackup(_Intent, frozen=True, tag="follow-backup"):
    """Wait for the backup that an earlier step started on the same node. The run releases its cluster meanwhile."""


class RestoreGuest(_Intent, frozen=True, tag="restore-guest"):
    """Restore a backup as the new, stopped guest `vmid`. The command takes `STOP`.

    Attributes:
        is_copy: Whether the guest is cut off from the network, and from all that it would share with the original.
    """

    vmid: int
    is_copy: bool = False


class RecoverGuest(_Intent, frozen=True, tag="recover-guest"):
    """Move a dead node's guest to the step's node. With `leaves_disks`, those that are missing there are detached."""

    vmid: int
    leaves_disks: bool = False


class AbandonGuest(_Intent, frozen=True, tag="abandon-guest"):
    """Put the configuration of a dead node's guest aside."""

    vmid: int


# HA.


class AddToHa(_Intent, frozen=True, tag="add-to-ha"):
    sid: str
    state: str


class RemoveFromHa(_Intent, frozen=True, tag="remove-from-ha"):
    sid: str


class SetHaState(_Intent, frozen=True, tag="set-ha-state"):
    sid: str
    state: str


class StartByHa(_Intent, frozen=True, tag="start-by-ha"):
    """Ask HA to start those of the resources that are stopped by then."""

    sids: tuple[str, ...]


class MigrateByHa(_Intent, frozen=True, tag="migrate-by-ha"):
    """Ask HA to migrate resources. The request shows neither whether they run, nor which others move along."""

    sids: tuple[str, ...]
    target: str


class SetHaMaintenance(_Intent, frozen=True, tag="set-ha-maintenance"):
    node: str
    is_on: bool


class ArmHa(_Intent, frozen=True, tag="arm-ha"):
    pass


class AwaitHa(_Intent, frozen=True, tag="await-ha"):
    """Wait until the resources have left `source`, have arrived on `target` or, with neither, have started.

    Attributes:
        is_cheap: Whether the probe only reads HA's files. An earlier release's runs `ha-manager status`.
    """

    sids: tuple[str, ...]
    source: str = ""
    target: str = ""
    is_cheap: bool = True


# Replication and storage.


class DisableJob(_Intent, frozen=True, tag="disable-job"):
    job: str


class EnableJob(_Intent, frozen=True, tag="enable-job"):
    job: str


class DeleteJob(_Intent, frozen=True, tag="delete-job"):
    job: str


class AwaitStorages(_Intent, frozen=True, tag="await-storages"):
    storages: tuple[str, ...]


class AwaitCeph(_Intent, frozen=True, tag="await-ceph"):
    """Wait until Ceph serves I/O after an outage."""


class AwaitCephDaemons(_Intent, frozen=True, tag="await-ceph-daemons"):
    """Wait for one node's daemons, which are named as in osd.3."""

    daemons: tuple[str, ...]


# Nodes and quorum.


class RebootNode(_Intent, frozen=True, tag="reboot-node"):
    pass


class WakeOnLan(_Intent, frozen=True, tag="wake-on-lan"):
    node: str


class SwitchPower(_Intent, frozen=True, tag="switch-power"):
    """Switch the step's node through its BMC or, in a wait, confirm that state. `BmcCommand` explains the fields."""

    is_on: bool
    address: str
    identity: str
    boot_id: str = ""


class SetExpectedVotes(_Intent, frozen=True, tag="set-expected-votes"):
    votes: int


class SuspendQdevice(_Intent, frozen=True, tag="suspend-qdevice"):
    """Take the QDevice's votes out of the count on the step's node."""


type StepIntent = (
    StartGuests
    | ShutDownGuest
    | TimedForce
    | ForceOff
    | ResetVm
    | SwitchGuests
    | MigrateGuest
    | ReturnGuest
    | SnapshotGuest
    | RollBackGuest
    | FollowBackup
    | RestoreGuest
    | RecoverGuest
    | AbandonGuest
    | AddToHa
    | RemoveFromHa
    | SetHaState
    | StartByHa
    | MigrateByHa
    | SetHaMaintenance
    | ArmHa
    | AwaitHa
    | DisableJob
    | EnableJob
    | DeleteJob
    | AwaitStorages
    | AwaitCeph
    | AwaitCephDaemons
    | RebootNode
    | WakeOnLan
    | SwitchPower
    | SetExpectedVotes
    | SuspendQdevice
)
_DECODER: msgspec.json.Decoder[StepIntent] = msgspec.json.Decoder(StepIntent)


def encode_intent(intent: StepIntent) -> dict[str, Any]:
    # The hook is for the subclasses of `str` and `int` in which arguments arrive.
    document: dict[str, Any] = json.loads(msgspec.json.encode(intent, enc_hook=_to_builtin))
    return document


def decode_intent(document: object) -> StepIntent:
    """Raise `ValueError` for an unknown type or field, so that this release never runs what it does not understand."""
    return _DECODER.decode(json.dumps(document))


def _to_builtin(value: object) -> int | str:
    return int(value) if isinstance(value, int) else str(value)
