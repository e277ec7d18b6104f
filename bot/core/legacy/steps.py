"""What a step that declares nothing does, going by its command.

Up to 0.11.0, no step declared its intent. The names and positions here are those that these releases stored, so they
do not follow later changes to a script. The steps of a team's own action or command are read in the same way.
"""

# ruff: noqa: PLR0911 - each function is a table, with one return per command

import re
import shlex
from collections.abc import Mapping, Sequence
from typing import Any

from bot.core import step_intents as intents
from bot.core.step_intents import MigrationMode, StepIntent

_NO_SID = "none"
_READS_HA_FILES = "# ha-status\n"
_STORAGE_LOOP = re.compile(r"^for id in (.*); do$", re.MULTILINE)
_SWITCHES_GUESTS = re.compile(r'(?:\bqm|\bpct|"\$tool") (?:start|stop|shutdown|reboot|migrate|rollback)\b')


def infer_intent(argv: Sequence[str], *, on_bmc: bool) -> StepIntent | None:
    """Return None for a command that is not recognized."""
    intent = _recognize(argv, on_bmc=on_bmc)
    if intent is None and _SWITCHES_GUESTS.search(" ".join(argv)):
        return intents.SwitchGuests()
    return intent


def intent_of_stored(step: Mapping[str, Any]) -> StepIntent | None:
    """Return a step's intent from its stored form, for scans of many plans. It searches no script for `SwitchGuests`."""
    if "declares" in step:
        return intents.decode_intent(step["declares"])
    return _recognize(step.get("argv", ()), on_bmc=bool(step.get("on_bmc")))


def _recognize(argv: Sequence[str], *, on_bmc: bool) -> StepIntent | None:
    try:
        return _read_bmc_command(argv) if on_bmc else _read_command(argv)
    except ValueError:  # a team's own command, with something else in the place of a number
        return None


def _read_bmc_command(argv: Sequence[str]) -> StepIntent | None:
    match argv:
        case ("bmc", operation, address, identity, *boot_id):
            return intents.SwitchPower(operation.endswith("-on"), address, identity, "".join(boot_id))
    return None


def _read_command(argv: Sequence[str]) -> StepIntent | None:
    match argv:
        case ("sh", "-c", _, "record-and-run", _, _, *command):
            return _read_command(command)
        case ("sh", "-c", script, name, *arguments):
            for read in (_read_power_script, _read_guest_script, _read_ha_script, _read_node_script):
                if intent := read(name, arguments, script):
                    return intent
        case ("ha-manager", *arguments):
            return _read_ha_command(arguments)
        case ("pvesr", *arguments):
            return _read_replication_command(arguments)
        case ("qm" | "pct", "migrate", vmid, *options):
            return intents.MigrateGuest(int(vmid), _migration_mode(options))
        case ("pvecm", "expected", votes):
            return intents.SetExpectedVotes(int(votes))
        case ("pvenode", "wakeonlan", *_, node):
            return intents.WakeOnLan(node)
    return None


def _read_ha_command(arguments: Sequence[str]) -> StepIntent | None:
    match arguments:
        case ("add", sid, "--state", state, *_):
            return intents.AddToHa(sid, state)
        case ("set", sid, "--state", state, *_):
            return intents.SetHaState(sid, state)
        case ("remove", sid):
            return intents.RemoveFromHa(sid)
        case ("crm-command", "node-maintenance", subcommand, node):
            return intents.SetHaMaintenance(node, is_on=subcommand == "enable")
        case ("crm-command", "arm-ha"):
            return intents.ArmHa()
    return None


def _read_replication_command(arguments: Sequence[str]) -> StepIntent | None:
    match arguments:
        case ("disable", job, *_):
            return intents.DisableJob(job)
        case ("enable", job):
            return intents.EnableJob(job)
        case ("delete", job, *_):
            return intents.DeleteJob(job)
    return None


def _read_power_script(name: str, arguments: Sequence[str], script: str) -> StepIntent | None:
    match name, arguments:
        case "start-guest" | "start-recovered-guest", (_, vmid, *_):
            return intents.StartGuests((int(vmid),))
        case "start-stopped-guests", guests:  # each is TOOL:VMID:SECONDS
            return intents.StartGuests(tuple(int(guest.partition(":")[2].partition(":")[0]) for guest in guests))
        case "shut-down-guest" | "reboot-guest" | "restart-container", (_, vmid, *_):
            return intents.ShutDownGuest(int(vmid), restarts=name != "shut-down-guest")
        case "shut-down-ha-guest" | "restart-ha-container", (_, vmid, *_, sid):
            return intents.ShutDownGuest(int(vmid), sid, restarts=name == "restart-ha-container")
        case "shut-down-or-force", (_, vmid, *_, state, sid):
            return intents.TimedForce(int(vmid), _sid(sid), state == "started", can_cancel="cancel-force" in script)
        case "force-guest-off", (*_, sid):
            return intents.ForceOff(_sid(sid), can_hand_over="hand-over" in script)
        case "reset-vm", (vmid, *words):
            sid = f"vm:{vmid}" if words[-1:] == ["started"] else ""
            return intents.ResetVm(sid, can_hand_over="hand-over" in script)
    return None


def _read_guest_script(name: str, arguments: Sequence[str], _script: str) -> StepIntent | None:
    match name, arguments:
        case "migrate-replicated", (_, vmid, *options):
            return intents.MigrateGuest(int(vmid), _migration_mode(options))
        case "return-guest", (_, _, vmid, _, _, running_options):
            return intents.ReturnGuest(int(vmid), _migration_mode(running_options.split()))
        case "snapshot-guest", (tool, vmid, *_):
            return intents.SnapshotGuest(int(vmid), may_freeze=tool == "qm")
        case "snapshot-guest-with-ram", (_, vmid, *_):
            return intents.SnapshotGuest(int(vmid), saves_ram=True)
        case "roll-back-guest", (_, vmid, snapshot, before, after, _, *ha):
            sid = ha[0] if ha else ""
            return intents.RollBackGuest(int(vmid), snapshot, before == "running", after == "running", sid, "ram" in ha)
        case "follow-backup", _:
            return intents.FollowBackup()
        case "recover-config" | "recover-without-disks", (path, *_):
            return intents.RecoverGuest(_vmid_of_config(path), leaves_disks=name == "recover-without-disks")
        case "abandon-guest", (path, *_):
            return intents.AbandonGuest(_vmid_of_config(path))
    return None


def _read_ha_script(name: str, arguments: Sequence[str], script: str) -> StepIntent | None:
    is_cheap = _READS_HA_FILES in script
    match name, arguments:
        case "move-by-ha", (target, *sids):
            return intents.MigrateByHa(tuple(sids), target)
        case "start-stopped-ha-guests", _:
            return intents.StartByHa(tuple(arguments))
        case "started-by-ha", _:
            return intents.AwaitHa(tuple(arguments), is_cheap=is_cheap)
        case "wait-maintenance", (node, "in", *sids):
            return intents.AwaitHa(tuple(sids), source=node, is_cheap=is_cheap)
        case ("wait-maintenance", (node, _, *sids)) | ("arrived-by-ha", (node, *sids)):
            return intents.AwaitHa(tuple(sids), target=node, is_cheap=is_cheap)
    return None


def _read_node_script(name: str, arguments: Sequence[str], script: str) -> StepIntent | None:
    match name:
        case "arm-reboot":
            return intents.RebootNode()
        case "suspend-qdevice-votes":
            return intents.SuspendQdevice()
        case "ceph-active":
            return intents.AwaitCeph()
        case "ceph-daemons-up":
            return intents.AwaitCephDaemons(tuple(arguments))
        case "wait-storages":
            loop = _STORAGE_LOOP.search(script)
            return intents.AwaitStorages(tuple(shlex.split(loop[1])) if loop else ())
    return None


def _migration_mode(options: Sequence[str]) -> MigrationMode:
    if "--online" in options:
        return MigrationMode.LIVE
    return MigrationMode.RESTART if "--restart" in options else MigrationMode.OFFLINE


def _sid(word: str) -> str:
    return "" if word == _NO_SID else word


def _vmid_of_config(path: str) -> int:
    return int(path.rpartition("/")[2].removesuffix(".conf"))
