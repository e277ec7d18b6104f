## Move processes, with their descendants, out of a daemon's control group and into a scope of their own.
##
## Arguments: UNIT PID...
## Exit codes: 0 none of them is left in the unit; otherwise the move failed.
##
set -eu
unit=$1
shift
@RETRY_FOR@
## The first directory exists with cgroup v1.
cd /sys/fs/cgroup/systemd 2>/dev/null || cd /sys/fs/cgroup
in_unit() { grep -qx "$1" "system.slice/$unit.service/cgroup.procs"; }
has_left() { ! in_unit "$1"; }
family() {
  in_unit "$1" || return 0
  echo "$1"
  for child in $(pgrep -P "$1"); do family "$child"; done
}
pids=$(for pid; do family "$pid"; done | sort -u)
[ -n "$pids" ] || exit 0
set --
for pid in $pids; do set -- "$@" "$pid"; done
## At shutdown, a storage has to outlast the guests and still have its network.
busctl call --quiet org.freedesktop.systemd1 /org/freedesktop/systemd1 org.freedesktop.systemd1.Manager \
  StartTransientUnit 'ssa(sv)a(sa(sv))' "$unit-spared-$$.scope" fail 3 PIDs au "$#" "$@" \
  Before as 2 pve-guests.service pve-ha-lrm.service After as 1 network.target 0
for pid; do
  retry_for 10 has_left "$pid" || { echo "process $pid is still in $unit" >&2; exit 1; }
done
## They have inherited the daemon's lock, which would keep its successor from starting (pve-common, Daemon.pm).
rm -f "/run/$unit.pid.lock" "/run/pveproxy/$unit.pid.lock"
