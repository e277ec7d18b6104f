"""Shell scripts that force a guest off, at once or after a timeout, or reset a VM.

Its scripts share `_FORCE_FUNCTIONS`: `force_off` stops a guest, also under HA and with a shutdown pending.
"""

from bot.cluster.ha.live_status import READ_HA
from bot.cluster.operations.evacuate.scripts import SERVICE_STATE, START_TIMEOUT_S
from bot.cluster.operations.guests.scripts import OWN_SCOPE, REPORT_NOT_SHUT_DOWN, SHUTDOWN_COMMAND, START_COMMAND
from bot.cluster.pve.guests.state import GUEST_PID, GUEST_STATUS, IS_STOPPED, QUICK_POLL_S
from bot.cluster.pve.tasks.operations import SHUTDOWN_TYPES
from bot.core.probe_arguments import HAND_OVER
from bot.core.script_files import load_script
from bot.core.step_ticket import NODE_RUNTIME_DIR, TICKET_VARIABLE
from bot.core.timed_force import CANCEL_FORCE, CANCELLED_MARK

STOP_NAME, RESET_NAME = "force-guest-off", "reset-vm"
STOP_COMMAND, RESET_COMMAND = '"$tool" stop "$id"', 'qm reset "$id"'
NONE = "none"
"""The argument for an HA resource, an earlier reset or a requested state that does not exist."""

_FORCE_FUNCTIONS = load_script(
    __name__,
    "force_functions.sh",
    SHUTDOWN_TYPES=SHUTDOWN_TYPES,
    SERVICE_STATE=SERVICE_STATE,
    READ_HA=READ_HA,
    TIMEOUT_S=START_TIMEOUT_S,
    POLL_S=QUICK_POLL_S,
    STOP=STOP_COMMAND,
)
"""Follows `IS_STOPPED`, and needs `set -e`, `$tool`, `$id` and `$sid`. The caller checks the guest's lock first.

`force_off` returns once the guest is stopped, and leaves an HA resource ignored. `return_to_ha` requests the state in
`$ha_wanted`, which is the earlier one, or empty outside HA. An EXIT trap calls it unless the script has done so.
"""

# A reset keeps the process, so only its task shows it. Finished tasks are appended to the index, which is rotated
# (pve-common 9.2.1, RESTEnvironment.pm: active_workers).
LAST_RESET = r"""last_reset() {
  grep -hs "^UPID:[^ ]*:qmreset:$1:.* OK\$" /var/log/pve/tasks/index.1 /var/log/pve/tasks/index | tail -n 1 | cut -d: -f3-5
}"""
"""Defines `last_reset VMID`. It prints the PID and start times in the UPID of the latest successful reset, if any."""

_RESTARTED = '{ echo "guest $id has restarted or stopped since the request" >&2; exit 1; }'
# A guest that has gone down by itself may be on its way to another node, where HA must not start it.
STOP = f"""set -eu
tool=$1 id=$2 planned_pid=$3 sid=$4
{IS_STOPPED}
{GUEST_PID}
{_FORCE_FUNCTIONS}
[ "${{5-}}" != {HAND_OVER} ] || hand_over
if [ "$sid" != {NONE} ] && is_stopped "$id" && read_ha; then
  case $(state) in *request_start_balance) exec ha-manager set "$sid" --state stopped ;; esac
fi
is_stopped "$id" || [ "$(guest_pid "$id")" = "$planned_pid" ] || {_RESTARTED}
force_off
case $ha_wanted in "" | disabled) ;; *) ha_wanted=stopped ;; esac
return_to_ha
"""

RESET = load_script(
    __name__,
    "reset_vm.sh",
    GUEST_STATUS=GUEST_STATUS,
    GUEST_PID=GUEST_PID,
    LAST_RESET=LAST_RESET,
    FORCE_FUNCTIONS=_FORCE_FUNCTIONS,
    NONE=NONE,
    HAND_OVER=HAND_OVER,
    RESTARTED=_RESTARTED,
    RESET=RESET_COMMAND,
)

TIMED_NAME = "shut-down-or-force"
CLEAN_MARK, FORCED_MARK = "the guest shut down in time", "the guest was forced off"
"""The lines by which `TIMED` tells how the guest went down."""
TIMED = load_script(
    __name__,
    "timed_force.sh",
    GUEST_STATUS=GUEST_STATUS,
    GUEST_PID=GUEST_PID,
    FORCE_FUNCTIONS=_FORCE_FUNCTIONS,
    RESTARTED=_RESTARTED,
    POLL_S=QUICK_POLL_S,
    CLEAN_MARK=CLEAN_MARK,
    FORCED_MARK=FORCED_MARK,
    CANCELLED_MARK=CANCELLED_MARK,
    CANCEL_FORCE=CANCEL_FORCE,
    RUNTIME_DIR=NODE_RUNTIME_DIR,
    TICKET_VARIABLE=TICKET_VARIABLE,
    SHUTDOWN=SHUTDOWN_COMMAND,
    REPORT_NOT_SHUT_DOWN=REPORT_NOT_SHUT_DOWN,
    STOP=STOP_COMMAND,
    OWN_SCOPE=OWN_SCOPE,
    START=START_COMMAND,
)
