## Replace corosync.conf on all nodes, verify the result, and roll back if it does not hold.
##
## Arguments: NEW BACK APPROVED VERSION MEMBERS HA TWICE [LINK...]
##   NEW       the new content, with config_version VERSION
##   BACK      the old content with VERSION + 1, because pmxcfs ignores a lower version
##   APPROVED  the SHA-256 that the current file must have
##   MEMBERS   the number of nodes in the ring
##   HA        "freeze" to disarm HA for the change, or "-"
##   TWICE     "twice" to reload a second time, or "once"
##   LINK      a link on which every peer must be connected afterwards
## Exit codes: 0 the new file is in force; 1 refused, or the file did not hold; 143 terminated; otherwise the failed
##   command's. A failure prints its stage ($at), which says which file is in place.
##
set -eu
umask 077
new=$1 back=$2 approved=$3 version=$4 members=$5 ha=$6 twice=$7
shift 7
conf=@CONF@
at="disarming HA; nothing was changed"
say() { echo "pve-cluster-bot: $*"; }
@DISARM_FUNCTIONS@
## Unlock and rearm HA on every exit, including a timeout.
ended() {
  code=$?
  trap - EXIT
  ## systemd signals every process of the unit, including the cleanup commands.
  trap '' TERM
  rm -f @STAGING_PATH@
  [ -z "$locked" ] || rmdir @LOCK@
  [ -z "$disarmed" ] || arm || :
  [ "$code" -eq 0 ] || say "STOPPED with exit code $code while $at" >&2
  exit "$code"
}
locked="" disarmed=""
trap ended EXIT
trap 'exit 143' TERM
## Disarm before locking, because it can take a minute.
if [ "$ha" = @FREEZE@ ] && ! is_disarmed; then disarmed=yes; disarm; fi
at="taking the lock; nothing was changed"
@RETRY_FOR@
take_lock() {
  ## This is pvecm's lock (Cluster.pm, cfs_lock). It expires after 120 s, so the rest must be faster.
  mkdir @LOCK@ 2>/dev/null && locked=yes && return 0
  ## Ask pmxcfs to release an abandoned lock (Cluster.pm, "cfs unlock request").
  find @LOCK@ -maxdepth 0 -mmin +2 -exec touch -d @0 {} + 2>/dev/null || :
  return 1
}
retry_for 10 take_lock || { say "somebody else holds @LOCK@" >&2; exit 1; }
at="comparing; nothing was changed"
[ "$(sha256sum <"$conf" | cut -c -64)" = "$approved" ] || { say "$conf is not the approved one any more" >&2; exit 1; }
at="keeping a copy; nothing was changed"
copy=@BACKUPS@$(date -u +%Y%m%dT%H%M%SZ)
cp "$conf" "$copy" || { rm -f "$copy"; exit 1; }
sync "$copy"
cp "$conf" "$conf.bak"
say "copies: $conf.bak and $copy"
## cmp detects a file truncated by a full disk. The rename then publishes the file to all nodes atomically.
put() {
  printf %s "$1" >@STAGING_PATH@
  printf %s "$1" | cmp - @STAGING_PATH@
  @SWAP_COMMAND@
}
@VERIFY_FUNCTIONS@
@FAULT_FUNCTION@
## Before 3.1.10-pve1, a reload derives link timers from the previous token (corosync-pve, patch 0003).
again() {
  [ "$twice" = @TWICE@ ] || return 0
  corosync-cfgtool -R || return 1
  say "loaded a second time, for the timers of the links"
}
loaded() { waited "$version" "$@" && again && waited "$version" "$@"; }
at="writing the new file; the old one is in its place"
put "$new"
at="looking whether it holds: version $version is in its place on all nodes, the old one in $copy"
if loaded "$@"; then say "version $version @IN_FORCE@"; exit 0; fi
## Ask before the rollback, which removes a new link and its state.
why=$(fault "$@") || why=""
say "version $version does not hold after @WAIT_S@ s${why:+ ($why)}: the old content goes back, as version $((version + 1))" >&2
at="putting the old content back; if it is not there, it is in $copy"
put "$back"
if waited "$((version + 1))"; then
  say "${why:+$why: }the old content @IN_FORCE@ again, as version $((version + 1))" >&2
  at="looking whether it held; it did not, and the old content is back"
fi
again || :
exit 1
