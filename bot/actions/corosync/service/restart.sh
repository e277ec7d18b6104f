## Restart corosync, and wait for the previous members and votes and a writable /etc/pve.
##
## Arguments: NODE MEMBERS VOTES HA
##   HA  "freeze" to disarm HA for the restart, or "-"
## Exit codes: 0 the node is back; 1 a wait timed out; 143 terminated; otherwise the failed command's.
##
set -eu
node=$1 members=$2 votes=$3 ha=$4
@STATUS_FUNCTIONS@
@RETRY_FOR@
@DISARM_FUNCTIONS@
@WAIT_ARMED_FUNCTIONS@
## Rearm HA on every exit, including a timeout.
ended() {
  code=$?
  trap - EXIT
  ## systemd signals every process of the unit, including the cleanup commands.
  trap '' TERM
  [ -z "$disarmed" ] || arm || :
  [ "$code" -eq 0 ] || say "STOPPED with exit code $code while $at" >&2
  exit "$code"
}
disarmed="" at="disarming HA; corosync was not touched"
trap ended EXIT
trap 'exit 143' TERM
if [ "$ha" = @FREEZE@ ] && ! is_disarmed; then disarmed=yes; disarm; fi
## $found names the unmet condition, which is printed if the wait times out.
is_back() {
  found="corosync does not run"
  systemctl is-active --quiet corosync || return 1
  said=$(corosync-quorumtool -siH 2>&1) || { found="corosync has no quorum here"; return 1; }
  found="the ring has $(field Nodes) of $members nodes"
  [ "$(field Nodes)" = "$members" ] || return 1
  found="the ring has $(field 'Total votes') of $votes votes"
  [ "$(field 'Total votes')" = "$votes" ] || return 1
  ## pmxcfs reconnects a few seconds after quorum returns.
  found="/etc/pve is read-only"
  writes || return 1
}
at="restarting corosync"
@RESTART_COMMAND@
at="waiting for corosync to be as it was"
retry_for @WAIT_S@ is_back || { say "after @WAIT_S@ s: $found" >&2; exit 1; }
say "$node @RESTARTED_MARKER@: $members nodes, $votes votes, /etc/pve takes writes"
at="having HA armed again"
if [ -n "$disarmed" ]; then arm; disarmed=""; armed; fi
