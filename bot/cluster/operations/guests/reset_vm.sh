## Reset a VM and leave it running.
##
## Arguments: VMID PID LAST_RESET HA_STATE [hand-over]. HA_STATE is "started" if the plan cancels a stop by HA.
## Exit codes: 0 the VM was reset and runs; 1 it changed after the request, or does not run; otherwise `qm` failed.
##
set -eu
tool=qm id=$1 planned_pid=$2 planned_reset=$3 new_state=$4 sid=vm:$1
@GUEST_STATUS@
@GUEST_PID@
@LAST_RESET@
@FORCE_FUNCTIONS@
[ "${5-}" != @HAND_OVER@ ] || hand_over
before=$(last_reset "$id")
[ "$(guest_pid "$id") ${before:-@NONE@}" = "$planned_pid $planned_reset" ] || @RESTARTED@
read_ha_state
case "$new_state $ha_wanted $ha_now" in
  started*) release_from_ha ;;
  *stop* | *disabled*) echo "HA has been asked to stop $sid since the request" >&2; exit 1 ;;
  *) ha_wanted='' ;;
esac
overruling @RESET@
ha_wanted=${ha_wanted:+started}
## A VM that was not running stays paused after a reset. One whose storage still fails halts again at its first I/O.
[ "$(guest_status "$id")" = running ] || { qm resume "$id"; sleep 3; }
status=$(guest_status "$id")
[ "$status" = running ] || { echo "ERROR: VM $id was reset, but its status is $status" >&2; exit 1; }
return_to_ha
