## Make all nodes reload corosync.conf, and wait until this node runs that version with all members.
##
## Arguments: CONFIG_VERSION MEMBERS HA
##   HA  "freeze" to disarm HA for the reload, or "-"
## Exit codes: 0 the version is in force; 1 a wait timed out; 143 terminated; otherwise the failed command's.
##
set -eu
version=$1 members=$2 ha=$3
at="disarming HA; nothing was loaded"
say() { echo "pve-cluster-bot: $*"; }
@DISARM_FUNCTIONS@
@VERIFY_FUNCTIONS@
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
disarmed=""
trap ended EXIT
trap 'exit 143' TERM
if [ "$ha" = @FREEZE@ ] && ! is_disarmed; then disarmed=yes; disarm; fi
at="having every node load its file"
## This exits with 7 if no node accepts the file (observed).
@RELOAD_COMMAND@
at="looking whether it holds; the file was loaded"
if waited "$version"; then say "version $version @IN_FORCE@"; exit 0; fi
say "after @WAIT_S@ s version $version is not in force here, or the ring is another" >&2
exit 1
