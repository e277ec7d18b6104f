"""Shell scripts that shut down, start and return guests. Each accepts a guest that is already as wanted."""

from bot.cluster.ha.live_status import READ_HA
from bot.cluster.operations.evacuate.scripts import (
    LOCATE_GUEST,
    POLL_INTERVAL_S,
    RETRY_LOCKED,
    SERVICE_STATE,
    START_TIMEOUT_S,
)
from bot.cluster.pve.guests.state import GUEST_STATUS, HAS_CONFIGS, IS_STOPPED, QUICK_POLL_S
from bot.cluster.task_records.evidence import SCOPE_PREFIX
from bot.core.action import NOT_YET

SHUTDOWN_NAME, HA_SHUTDOWN_NAME, START_NAME = "shut-down-guest", "shut-down-ha-guest", "start-guest"
RESTART_NAME, HA_RESTART_NAME = "restart-container", "restart-ha-container"
RETURN_NAME, STARTED_NAME = "return-guest", "started-by-ha"
START_ALL_NAME, RUNNING_NAME = "start-stopped-guests", "guests-running"

SHUTDOWN_COMMAND = '"$tool" shutdown "$id" --timeout "$wait_s" --forceStop 0'
REPORT_NOT_SHUT_DOWN = r"""cause=$(printf '%s\n' "$output" | tail -n 1)
case $cause in "container did not stop" | "VM quit/powerdown failed"*)
  cause="$cause. It was not forced off and may still stop. Check its console, then try again" ;;
esac
echo "ERROR: guest $id did not shut down: $cause" >&2"""
"""Shell lines that explain the failed shutdown of guest $id, from the command's $output."""
_SHUT_DOWN = rf"""code=0 output=
is_stopped "$id" || output=$({SHUTDOWN_COMMAND} 2>&1) || code=$?
[ -z "$output" ] || printf '%s\n' "$output"
if [ "$code" -ne 0 ] && ! is_stopped "$id"; then
{REPORT_NOT_SHUT_DOWN}
exit "$code"
fi
is_stopped "$id" || {{ echo "guest $id is still running" >&2; exit 1; }}"""
SHUTDOWN = f"""set -eu
tool=$1 id=$2 wait_s=$3
{IS_STOPPED}
{_SHUT_DOWN}
"""
# HA's own shutdown always ends in a hard stop (pve-ha-manager 5.2.0, Resources/PVEVM.pm: forceStop). So HA ignores
# the guest while it shuts down, and takes it back as stopped, or as started if the shutdown fails.
_RELEASE_FROM_HA = f"""trap 'ha-manager set "$sid" --state "$state" || exit 1' EXIT
trap 'exit 1' TERM
ha-manager set "$sid" --state ignored
deadline=$(($(date +%s) + {START_TIMEOUT_S}))
while :; do
  ! manager=$(cat /etc/pve/ha/manager_status) || case $manager in *"\\"$sid\\""*) ;; *) break ;; esac
  [ "$(date +%s)" -lt "$deadline" ] || {{ echo "HA has not released $sid" >&2; exit 1; }}
  sleep {QUICK_POLL_S}
done"""
HA_SHUTDOWN = f"""set -eu
tool=$1 id=$2 wait_s=$3 sid=$4 state=started
{_RELEASE_FROM_HA}
{IS_STOPPED}
{_SHUT_DOWN}
state=stopped
"""

_SCOPE_NAME = f"{SCOPE_PREFIX}$(cat /proc/sys/kernel/random/uuid)"  # proves to `history` that a task is the bot's
OWN_SCOPE = f'${{INVOCATION_ID:+systemd-run --scope --quiet --collect --unit="{_SCOPE_NAME}"}}'
"""A prefix for commands that start a guest. systemd ends all processes of a step's unit with the step, including those
of a hook script and a container's DHCP client (pve-container 6.1.10, LXC.pm: manage_dhclient)."""
START_COMMAND = '"$tool" start "$id"'
# `pct reboot` kills the container after its timeout (pve-container 6.1.10, LXC.pm: vm_reboot). A shutdown that failed
# by anything but its timeout was overruled by someone's stop, which a start would undo.
_SHUT_DOWN_AND_START = f"""{_SHUT_DOWN}
case $code:$output in
  0:* | *"container did not stop") ;;
  *) echo "ERROR: guest $id was stopped by another task" >&2; exit "$code" ;;
esac
{OWN_SCOPE} {START_COMMAND}
! is_stopped "$id" || {{ echo "ERROR: guest $id did not start" >&2; exit 1; }}
echo "guest $id restarted\""""
_REQUIRE_RUNNING = f"""{IS_STOPPED}
! is_stopped "$id" || {{ echo "guest $id is not running" >&2; exit 1; }}"""
RESTART = f"""set -eu
tool=$1 id=$2 wait_s=$3
{_REQUIRE_RUNNING}
{_SHUT_DOWN_AND_START}
"""
HA_RESTART = f"""set -eu
tool=$1 id=$2 wait_s=$3 sid=$4 state=started
{_REQUIRE_RUNNING}
{_RELEASE_FROM_HA}
{_SHUT_DOWN_AND_START}
"""
# With onboot, the node may be starting the guest at this moment, which makes a second start fail on its lock.
# A guest that failed to start can still have a process for a moment.
_START = f"""{GUEST_STATUS}
is_running() {{ [ "$(guest_status "$id")" = running ]; }}
log=$(mktemp)
trap 'rm -f "$log"' EXIT
may_be_starting() {{ grep -q "can't lock file" "$log" || is_running; }}
start() {{
  ! is_running || return 0
  @START@ >"$log" 2>&1 || {{ may_be_starting && sleep 10 && is_running; }} || {{
    cat "$log"
    echo "ERROR: guest $id did not start: $(grep . "$log" | tail -n 1)" >&2
    return 1
  }}
  cat "$log"
  sleep "$up_s"
}}"""
# $4 is set if a later step tries again: the guest's storage may be served by a guest that has not started yet.
START = f"""set -eu
tool=$1 id=$2 up_s=${{3:-0}} is_retried=${{4:-}}
{_START.replace("@START@", f"{OWN_SCOPE} {START_COMMAND}")}
start || [ -n "$is_retried" ]
"""

# Each argument is TOOL:VMID:DELAY. Guests on other nodes are left alone, and a failure does not hold up the others.
START_ALL = f"""set -eu
{_START.replace("@START@", f'case $tool in qm) {OWN_SCOPE} qm start "$id" ;; *) {OWN_SCOPE} pct start "$id" ;; esac')}
{HAS_CONFIGS} || {{ echo "/etc/pve is not mounted" >&2; exit 1; }}
failed=
for guest; do
  tool=${{guest%%:*}} id=${{guest#*:}} up_s=${{guest##*:}}
  id=${{id%:*}}
  ! is_stopped "$id" || start || failed="$failed $id"
done
[ -z "$failed" ]
"""
# The cluster's guest list can be ten seconds old, so the node itself is asked.
RUNNING = f"""set -eu
{IS_STOPPED}
failed=
for id; do
  {HAS_CONFIGS} || exit {NOT_YET}
  ! is_stopped "$id" || failed="$failed $id"
done
[ -z "$failed" ] || {{ echo "guests are not running:$failed" >&2; exit 1; }}
"""

HA_START_NAME, HA_START_COMMAND = "start-stopped-ha-guests", "ha-manager set"
HA_START = f"""set -eu
{SERVICE_STATE}
{READ_HA}
for sid; do
  case $(state) in *" stopped" | *" stopping" | *" request_stop" | *" disabled") {HA_START_COMMAND} "$sid" --state started ;; esac
done
"""

STARTED = f"""set -eu
{SERVICE_STATE}
{READ_HA} || exit {NOT_YET}
for sid; do
  case $(state) in
    "" | *" started") ;;
    *" error") echo "HA cannot start $sid" >&2; exit 1 ;;
    *) echo "$sid: $(state)"; exit {NOT_YET} ;;
  esac
done
"""

RETURN_COMMAND = '"$tool" migrate "$id" "$home" $options'
# Someone may have moved the guest meanwhile. pvesh would forward the call in the same way (pve-manager 9.3.1,
# CLI/pvesh.pm: proxy_handler), but without a scope, so that the task would pass for a change outside the bot.
_ON_GUESTS_NODE = f"""on_guests_node() {{
  perl -MPVE::SSHInfo -e 'PVE::Cluster::cfs_update(); my $node = PVE::SSHInfo::get_ssh_info(shift);
    exec @{{ PVE::SSHInfo::ssh_info_to_command($node) }}, "--", @ARGV or die "cannot run ssh: $!"' \\
    "$node" systemd-run --scope --quiet --collect --unit="{_SCOPE_NAME}" "$@"
}}"""
# The guest list decides the outcome, and gets a few seconds to show the move.
_RETURN = f"""{LOCATE_GUEST}
{_ON_GUESTS_NODE}
node=$(locate)
case $node in
  "") echo "guest $id no longer exists"; exit 0 ;;
  "$home") ;;
  "$here") @RETRY@{RETURN_COMMAND} ;;
  *) @RETRY@on_guests_node pvesh create "/nodes/$node/$kind/$id/migrate" --target "$home" $options ;;
esac
for _ in 1 2 3 4 5; do
  node=$(locate)
  [ "$node" != "$home" ] || break
  sleep {POLL_INTERVAL_S}
done
echo "guest $id is on $node"
[ "$node" = "$home" ]
"""
_RETURN_ARGUMENTS = "set -eu\ntool=$1 kind=$2 id=$3 here=$4 home=$5 options=$6\n"
RETURN = _RETURN_ARGUMENTS + _RETURN.replace("@RETRY@", "")
RETURN_REPLICATED = f"{_RETURN_ARGUMENTS}{RETRY_LOCKED}\n{_RETURN.replace('@RETRY@', 'retry_locked ')}"

# An unnamed VM is listed as "VM 100", so its status is found from the end (qemu-server 9.2.6, CLI/qm.pm).
_LIST_RUNNING = r"""vms=$(qm list)
cts=$(pct list)
running=$(printf '%s\n' "$vms" | awk 'NR > 1 && $(NF - 3) != "stopped" { printf " %s", $1 }')
running=$running$(printf '%s\n' "$cts" | awk 'NR > 1 && $2 != "stopped" { printf " %s", $1 }')"""
NONE_RUNNING = f"""{_LIST_RUNNING}
[ -z "$running" ] || {{ echo "guests are still running:$running" >&2; exit 1; }}"""
# Follows a line that sets $planned.
SAME_GUESTS = rf"""{_LIST_RUNNING}
for id in $running; do
  case " $planned " in *" $id "*) ;; *) echo "guest $id has arrived or started" >&2; exit 1 ;; esac
done
for id in $planned; do
  printf '%s\n' "$vms" "$cts" | grep -q "^ *$id " || {{ echo "guest $id has left" >&2; exit 1; }}
done"""
