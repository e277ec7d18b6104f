## Shut a guest down, force it off if it still runs after FORCE_S seconds, and start it again if GOAL is "started".
##
## `--forceStop 1` would cut the power of a VM that is paused or whose agent returns an error without any wait, and
## HA's own shutdown always passes it (qemu-server 9.2.6, QemuServer.pm: _do_vm_stop; pve-ha-manager 5.2.0, PVEVM.pm).
## So HA ignores the guest meanwhile, and the stop is a command of its own.
##
## Arguments: TOOL VMID WAIT_S FORCE_S PID GOAL SID [cancel-force TICKET_ID]. WAIT_S is the tool's --timeout.
## Exit codes: 0 the guest is as GOAL says; 1 it changed after the request, or did not stop or start;
## otherwise the shutdown failed or was cancelled, and nothing was forced.
## With cancel-force: 0 the step with that ticket will not force the guest; 1 it may.
##
set -eu
tool=$1 id=$2 wait_s=$3 force_s=$4 planned_pid=$5 goal=$6 sid=$7
## The step and a Stop race to create one link, so they agree on which came first. Prints the winner's choice.
decide() {
  ln -sT "$2" "@RUNTIME_DIR@/$1.force" 2>/dev/null || :
  readlink "@RUNTIME_DIR@/$1.force"
}
if [ "${8-}" = @CANCEL_FORCE@ ]; then
  [ "$(decide "$9" cancel)" = cancel ] || exit 1
  exit 0
fi
@GUEST_STATUS@
@GUEST_PID@
@FORCE_FUNCTIONS@
require_same_process() { [ "$(guest_pid "$id")" = "$planned_pid" ] || @RESTARTED@; }
## Whether the failed command has left a guest that is slow or hung, as opposed to one whose shutdown was cancelled.
is_overdue() {
  case $output in
    *"received interrupt"*) return 1 ;;
    *"powerdown failed - got timeout"* | *"container did not stop"*) ;;
    ## A task that is ended while it waits for the agent says the same, but early, and of a QEMU that answers.
    *"powerdown failed"*) [ "$(date +%s)" -ge "$force_at" ] || [ -z "$(run_state "$id")" ] ;;
    ## Someone else's shutdown holds the lock.
    *"can't lock file"*) [ -n "$(pending_shutdowns)" ] ;;
    *) return 1 ;;
  esac
}
force_when_due() {
  until is_stopped "$id" || [ "$(date +%s)" -gt "$force_at" ]; do sleep @POLL_S@; done
  if is_stopped "$id"; then echo "@CLEAN_MARK@"; return; fi
  require_same_process
  if [ "$(decide "${@TICKET_VARIABLE@-}" force)" = cancel ]; then
    echo "@CANCELLED_MARK@"
    echo "ERROR: guest $id has not shut down. It was not forced off and may still stop" >&2
    exit 1
  fi
  if overruling @STOP@ && is_stopped "$id"; then echo "@FORCED_MARK@"; fi
}
{ [ "$goal" = stopped ] && is_stopped "$id"; } || require_same_process
read_ha_state
case "$goal $ha_wanted" in
  "started stopped" | "started disabled") echo "HA has been asked to stop $sid since the request" >&2; exit 1 ;;
esac
release_from_ha
force_at=$(($(date +%s) + force_s)) code=0 output=
is_stopped "$id" || output=$(@SHUTDOWN@ 2>&1) || code=$?
[ -z "$output" ] || printf '%s\n' "$output"
if [ "$code" -eq 0 ]; then
  ! is_stopped "$id" || echo "@CLEAN_MARK@"
elif is_overdue; then
  force_when_due
elif ! is_stopped "$id"; then
  @REPORT_NOT_SHUT_DOWN@
  exit "$code"
elif [ "$goal" = started ]; then
  ## A start would undo that stop.
  echo "ERROR: guest $id was stopped by another task" >&2
  exit "$code"
fi
is_stopped "$id" || { echo "ERROR: guest $id is still running" >&2; exit 1; }
if [ "$goal" = started ]; then
  @OWN_SCOPE@ @START@
  ! is_stopped "$id" || { echo "ERROR: guest $id did not start" >&2; exit 1; }
else
  case $ha_wanted in "" | disabled) ;; *) ha_wanted=stopped ;; esac
fi
return_to_ha
