## Judge whether a node's Ceph daemons may stop. This follows _COMMON and _FIND_DAEMONS of scripts.py, which define the
## functions and put the node's daemon IDs into $osd, $mon, $mgr and $mds.
##
## Arguments: the offline nodes, whose absence excuses some warnings.
## Exit codes: 0 they may stop; 75 (NOT_YET) after a "KIND: detail" line for each obstacle.
##
[ -n "$osd$mon$mgr$mds" ] || exit 0
@EXCUSE_OFFLINE@
@JUDGE_FLAGS@
harmless='@HARMLESS_CHECKS@'
monitors=$(lines | sed -n 's/^ *\(mon\.[^ ]*\) .* is down (out of quorum)$/\1/p')
[ -n "$monitors" ] && are_absent $monitors && excused="MON_DOWN|$excused"
[ -z "$absent" ] || excused="MDS_INSUFFICIENT_STANDBY|$excused"
note tolerated "$(lines | sed -nE "s/^\[(WRN|ERR)\] ($harmless):.*/\2/p")"
note offline "$(lines | sed -nE "s/^\[WRN\] ($excused):.*/\1/p")"
## Muted checks start with "(MUTED", so they do not match.
checks=$(lines | grep -Ev "^\[(WRN|ERR)\] ($harmless|OSDMAP_FLAGS|OSD_FLAGS):|^\[WRN\] ($excused):" |
  sed -n 's/^\[ERR\]/error:/p; s/^\[WRN\]/warning:/p')
[ -z "$checks" ] || refuse "$checks"
@REQUIRE_CLEAN@
standbys=$(lines | sed -n 's/.*num_standbys:\([0-9]*\).*/\1/p')
[ -z "$mgr" ] || [ "$standbys" -ge "$(echo $mgr | wc -w)" ] || refuse 'not ok to stop: mgr (no standby)'
ok_to_stop() {
  [ -n "$2" ] || return
  out=$(run $1 ok-to-stop $2 2>&1 >/dev/null)
  case $? in
    0) ;;
    ## The exit codes of timeout.
    124|137) refuse "no response: ceph $1 ok-to-stop"; exit $result ;;
    *) refuse "not ok to stop: $1 ($(lines | tail -n 1 | sed 's/^Error [A-Z]*: //'))" ;;
  esac
}
ok_to_stop mon "$mon"; ok_to_stop mds "$mds"; ok_to_stop osd "$osd"
## Proxmox VE holds this lock while it restarts Ceph daemons in bulk.
query config-key dump @LOCK_PREFIX@
since=$(lines | sed -n 's/.*timestamp[\\": ]*\([0-9]*\).*/\1/p' | sort -n | tail -n 1)
[ $(($(date +%s) - ${since:-0})) -ge @LOCK_EXPIRY_S@ ] || refuse 'bulk restart: @LOCK_PREFIX@'
exit $result
