## Hold up this node's shutdown, and so keep its vote, while any member's HA LRM needs quorum to exit. This is the
## ExecStop of a unit that stops before corosync, and whose TimeoutStopSec limits the wait.
##
## Arguments: none.
## Exit codes: 0, once no LRM needs quorum or quorum is gone.
##
set -u
## The unit also ends if no shutdown follows.
[ "$(systemctl is-system-running)" = stopping ] || exit 0
## Locks expire after two minutes (Env/PVE2.pm: get_pve_lock).
is_recent() { [ -n "$(find "$1" -maxdepth 0 -mmin -2 2>/dev/null)" ]; }
## An LRM takes its lock before it opens the watchdog, and removes it after closing it. Without the lock, one that has
## active services has either exited, with `active` as its last state, or has yet to take it. The status is read first,
## so that an LRM that takes the lock meanwhile is seen.
needs_quorum() {
  status=$(cat "@NODES_DIR@/$1/@LRM_FILE@" 2>/dev/null | tr -d ' \n"')
  ! is_recent "/etc/pve/priv/lock/ha_agent_$1_lock" || return 0
  case $status in *mode:disarm*) ;; *state:active*) return 1 ;; esac
  @READ_ACTIVE@
  [ -n "$active" ] && is_recent "@NODES_DIR@/$1/@LRM_FILE@"
}
shown=
while corosync-quorumtool -siH >/dev/null 2>&1; do
  members=$(sed -nE 's/^ *"([^"]+)":.*"online": *1.*/\1/p' /etc/pve/.members)
  waiting=
  for node in $members; do
    ! needs_quorum "$node" || waiting="$waiting $node"
  done
  [ -n "$waiting" ] || break
  [ "$waiting" = "$shown" ] || echo "keeping quorum for the HA LRM of:$waiting"
  shown=$waiting
  sleep 2
done
