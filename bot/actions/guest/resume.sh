## Resume a paused VM, and check that it keeps running.
##
## Arguments: VMID PID STATUS, as they were at the request.
## Exit codes: 0 the VM runs; 1 it changed after the request, or has paused again; otherwise `qm` failed.
##
set -eu
id=$1 planned_pid=$2 planned_status=$3
@GUEST_STATUS@
@GUEST_PID@
[ "$(guest_pid "$id")" = "$planned_pid" ] || { echo "VM $id has restarted or stopped since the request" >&2; exit 1; }
## `qm resume` also continues a VM that a migration has left behind, and resets one that has shut down.
status=$(guest_status "$id")
[ "$status" = "$planned_status" ] || { echo "the status of VM $id is now $status, not $planned_status" >&2; exit 1; }
@RESUME@
## QEMU repeats the write that failed, and pauses the VM again if it still does.
sleep 2
status=$(guest_status "$id")
[ "$status" = running ] || { echo "ERROR: VM $id was resumed, but its status is $status" >&2; exit 1; }
