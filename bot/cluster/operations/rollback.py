"""The step that rolls a guest back. It is one step, so that HA gets the guest back even if the bot loses the node."""

from shlex import join

from bot.cluster.ha.live_status import READ_HA
from bot.cluster.operations.evacuate.scripts import LOCK_ATTEMPTS, SERVICE_STATE
from bot.cluster.operations.guests.scripts import OWN_SCOPE
from bot.cluster.pve.guests.state import IS_STOPPED
from bot.cluster.pve.guests.volumes import FATAL_TO_ROLLBACK, GuestVolumes, VolumeKind, fault_pattern
from bot.core.script_files import load_script
from bot.core.step_intents import RollBackGuest

ROLLBACK_NAME = "roll-back-guest"
ROLLBACK_COMMAND = '"$tool" rollback "$id" "$name"'
_SCRIPT = load_script(
    __name__,
    "rollback.sh",
    IS_STOPPED=IS_STOPPED,
    SERVICE_STATE=SERVICE_STATE,
    READ_HA=READ_HA,
    OWN_SCOPE=OWN_SCOPE,
    COMMAND=ROLLBACK_COMMAND,
    READ_VOLUMES=join(GuestVolumes.COMMAND),
    FATAL_FAULTS=fault_pattern("${name}", VolumeKind.DISK, FATAL_TO_ROLLBACK),
    LOCK_ATTEMPTS=LOCK_ATTEMPTS,
    LOCK_WAIT_S=35,
    OTHER_LOCK_WAIT_S=900,
    HA_WAIT_S=180,
)
# qemu-server 9.2.6, QemuConfig.pm, and pve-container 6.1.10, LXC/Config.pm: config_file_lock
_LOCK_FILES = {"qm": "/run/lock/qemu-server/lock-{vmid}.conf", "pct": "/run/lock/lxc/pve-config-{vmid}.lock"}


def rollback_argv(tool: str, rollback: RollBackGuest, requested_state: str) -> tuple[str, ...]:
    """Build the command. `requested_state` counts only if HA has to stop the guest or take it over."""
    before = "running" if rollback.runs_before else "stopped"
    after = "running" if rollback.runs_after else "stopped"
    words = [tool, str(rollback.vmid), rollback.snapshot, before, after, _LOCK_FILES[tool].format(vmid=rollback.vmid)]
    if rollback.sid:
        words += [rollback.sid, requested_state]
    if rollback.resumes_ha_guest:
        words.append("ram")
    return ("sh", "-c", _SCRIPT, ROLLBACK_NAME, *words)
