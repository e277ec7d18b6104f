## Start units in order, and check that they keep running. A failure skips only the units that need the failed one.
##
## Arguments: MODE UNIT...
##   MODE  "start"; "restart" to stop pve-cluster first; or "kill-rrdcached" to end a stop of rrdcached first
## Exit codes: 0 all keep running; 1 some do not, or HA holds the watchdog; otherwise systemctl's.
##
set -eu
mode=$1
shift
## The unit of rrdcached's init script stays active without its process, and a start would then do nothing.
has_crashed() { [ "$1" = rrdcached ] && [ "$(systemctl show --property=SubState --value "$1")" = exited ]; }
runs() { systemctl is-active --quiet "$1" && ! has_crashed "$1"; }
invocation() { systemctl show --property=InvocationID --value "$1"; }
needs() {
  case $1 in
@NEEDS@
  esac
}
since=$(date +%s) status=0 started='' hold=''
fail() {
  status=1
  echo "$1 $2" >&2
  journalctl --quiet --output=cat --lines=4 --since="@$since" "_SYSTEMD_UNIT=$1.service" >&2 || :
  ## End its automatic restarts before corosync is released.
  [ -z "$hold" ] || systemctl stop "$1" || :
}

## pve-cluster and pvedaemon want corosync, and Restart=on-failure ignores the job mode.
## The condition lapses with this process, even if the file stays.
if ! runs corosync; then
  hold=/run/systemd/system/corosync.service.d/pve-cluster-bot-hold.conf
  trap 'rm -f "$hold"; systemctl daemon-reload' EXIT
  mkdir -p "${hold%/*}"
  printf '[Unit]\nConditionPathExists=!/proc/%s\n' "$$" >"$hold"
  systemctl daemon-reload
fi

## SIGTERM can wake a hung pmxcfs for long enough that a waiting HA service gets its lock and arms the watchdog.
signal_ha() { systemctl kill --kill-whom=main --signal "$1" pve-ha-lrm pve-ha-crm 2>/dev/null || :; }
stop_pmxcfs() (
  trap 'signal_ha CONT' EXIT
  trap 'exit 1' TERM
  signal_ha STOP
  [ ! -e @WATCHDOG_MARKER@ ] || { echo "HA holds the watchdog" >&2; exit 1; }
  @STOP_COMMAND@
)
[ "$mode" != restart ] || stop_pmxcfs
if [ "$mode" = kill-rrdcached ] && [ "$(systemctl is-active rrdcached)" = deactivating ]; then
  systemctl kill --signal KILL rrdcached || :
fi

for unit; do
  for needed in $(needs "$unit"); do
    runs "$needed" || { echo "$unit was not started: it needs $needed" >&2; status=1; continue 2; }
  done
  ## A killed pmxcfs leaves its mount, and the next one cannot remove that while it is in use.
  if [ "$unit" = pve-cluster ] && ! pgrep -x pmxcfs >/dev/null && grep -q ' /etc/pve ' /proc/mounts; then
    umount --lazy --no-canonicalize /etc/pve || :
  fi
  if has_crashed "$unit"; then systemctl stop --job-mode=ignore-dependencies "$unit" || :; fi
  systemctl reset-failed "$unit" 2>/dev/null || :
  if timeout @START_S@ @START_COMMAND@ "$unit"; then
    started="$started $unit=$(invocation "$unit")"
  else
    fail "$unit" "did not start"
  fi
  ## systemd calls it active before it has opened the device.
  [ "$unit" != watchdog-mux ] || sleep 2
done

[ -z "$started" ] || sleep @STAY_S@
for entry in $started; do
  unit=${entry%=*}
  if runs "$unit" && [ "$(invocation "$unit")" = "${entry#*=}" ]; then
    echo "$unit is running"
  else
    fail "$unit" "started, but did not keep running"
  fi
done
exit "$status"
