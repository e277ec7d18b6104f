## Start corosync, and wait for the node to join.
##
## Arguments: MEMBERS QUORATE
##   MEMBERS  the least number of nodes in the ring
##   QUORATE  "Yes" to wait also for quorum and a writable /etc/pve, or "No"
## Exit codes: 0 joined; 1 the wait timed out; otherwise systemctl's.
##
set -eu
members=$1 quorate=$2
@STATUS_FUNCTIONS@
@RETRY_FOR@

## $found names the unmet condition, which is printed if the wait times out.
joined() {
  found="corosync does not run"
  systemctl is-active --quiet corosync || return 1
  ## Exit code 2 means that corosync runs without quorum.
  said=$(corosync-quorumtool -siH 2>&1) || [ "$?" -eq 2 ] || return 1
  found="the ring has $(field Nodes) of $members nodes"
  [ "$(field Nodes)" -ge "$members" ] || return 1
  [ "$quorate" = Yes ] || return 0
  found="there is no quorum here"
  [ "$(field Quorate)" = Yes ] || return 1
  found="/etc/pve is read-only"
  writes || return 1
}
systemctl reset-failed corosync 2>/dev/null || :
@START_COMMAND@
if grep -Eq '^[[:space:]]*device[[:space:]]*[{]' @CONF@ && systemctl is-enabled --quiet corosync-qdevice; then
  ## Do not wait: corosync-qdevice times out by itself, and membership does not depend on it.
  systemctl start --no-block corosync-qdevice || say "corosync-qdevice was not started" >&2
fi
retry_for @WAIT_S@ joined || { say "after @WAIT_S@ s: $found" >&2; exit 1; }
say "@STARTED_MARKER@: $(field Nodes) nodes, quorate: $(field Quorate)"
