"""Shell scripts that ask Ceph whether a node may stop, and whether it has recovered.

Planning, the wait before a reboot and the reboot's guard all run `MAY_STOP`, so they cannot disagree. A script prints
`KIND: detail` for each obstacle and then exits with `NOT_YET`. Formats: tests/data/ceph-18.2.
"""

from __future__ import annotations

from bot.cluster.pveceph.health import HARMLESS_CHECKS
from bot.core.action import NOT_YET

# From pve-manager 9.2.11, PVE/Ceph/Services.pm.
LOCK_PREFIX = "pve/ceph-bulk-restart/lock/"
_LOCK_EXPIRY_S = 4 * 3600
_HARMLESS_FLAGS = "noout|noscrub|nodeep-scrub|notieragent"
_MONITOR_SETTLE_S = 5

# The client waits for minutes without monitor quorum, and indefinitely for a manager.
_COMMON = rf"""set +e -fu
result=0
refuse() {{ printf '%s\n' "$*"; result={NOT_YET}; }}
run() {{ timeout -k 1 8 ceph "$@" </dev/null; }}
query() {{ out=$(run "$@" 2>/dev/null) || {{ refuse "no response: ceph $*"; exit $result; }}; }}
lines() {{ printf '%s\n' "$out"; }}
query_json() {{ query "$@" --format json; out=$(lines | tr -d ' \n"'); }}
"""

# Placement group states come from the manager and are stale without one.
_REQUIRE_CLEAN = r"""query_json status
lines | grep -q 'mgrmap:{available:true' || { refuse 'no response: ceph-mgr'; exit $result; }
unclean=$(lines | grep -o 'state_name:[^}]*' | grep -Ev ':active\+clean(\+(scrubbing|deep|snaptrim|snaptrim_wait))*,' |
  sed 's/state_name:\(.*\),count:\(.*\)/\2 \1/' | paste -sd, - | sed 's/,/, /g')
[ -z "$unclean" ] || refuse "PGs not clean: $unclean"
"""

_FIND_DAEMONS = r"""node=$1
query_json node ls
ids() { lines | grep -o "[{,]$1:{[^}]*" | grep -Eo "[{,]$node(\.[^:]*)?:\[[^]]*" | sed 's/.*\[//; s/,/ /g' | xargs; }
osd=$(ids osd) mon=$(ids mon) mgr=$(ids mgr) mds=$(ids mds)
"""

_LIST_DAEMONS = r"""for kind in mon mgr mds osd; do for id in $(ids $kind); do echo "daemon: $kind.$id"; done; done
query osd dump
for id in $osd; do lines | grep -q "^osd\.$id .*[ ,]noout[ ,]" && echo "noout: $id"; done
echo "inspected: $node"
"""

# Muted checks start with "(MUTED". The summary of OSD_FLAGS does not name the flags, but its detail lines do.
_JUDGE = rf"""[ -n "$osd$mon$mgr$mds" ] || exit 0
query health detail
harmless='{"|".join(HARMLESS_CHECKS)}'
lines | grep ' has flags ' | grep -qv ' has flags noout$' || harmless="$harmless|OSD_FLAGS"
checks=$(lines | grep -Ev "^\[WRN\] (($harmless):|OSDMAP_FLAGS: (({_HARMLESS_FLAGS}),?)+ flag)" |
  sed -n 's/^\[ERR\]/error:/p; s/^\[WRN\]/warning:/p')
[ -z "$checks" ] || refuse "$checks"
{_REQUIRE_CLEAN}standbys=$(lines | sed -n 's/.*num_standbys:\([0-9]*\).*/\1/p')
[ -z "$mgr" ] || [ "$standbys" -ge "$(echo $mgr | wc -w)" ] || refuse 'not ok to stop: mgr (no standby)'
ok_to_stop() {{
  [ -n "$2" ] || return
  out=$(run $1 ok-to-stop $2 2>&1 >/dev/null)
  case $? in
    0) ;;
    124|137) refuse "no response: ceph $1 ok-to-stop"; exit $result ;;
    *) refuse "not ok to stop: $1 ($(lines | tail -n 1 | sed 's/^Error [A-Z]*: //'))" ;;
  esac
}}
ok_to_stop mon "$mon"; ok_to_stop mds "$mds"; ok_to_stop osd "$osd"
query config-key dump {LOCK_PREFIX}
since=$(lines | sed -n 's/.*timestamp[\\": ]*\([0-9]*\).*/\1/p' | sort -n | tail -n 1)
[ $(($(date +%s) - ${{since:-0}})) -ge {_LOCK_EXPIRY_S} ] || refuse 'bulk restart: {LOCK_PREFIX}'
exit $result
"""

MAY_STOP = _COMMON + _FIND_DAEMONS + _JUDGE
"""Takes the node's name."""

INSPECT = _COMMON + _FIND_DAEMONS + _LIST_DAEMONS + _JUDGE
"""`MAY_STOP`, preceded by the node's daemons and noout flags."""

# An OSD that is down and out holds no data, and may have failed long ago. noout keeps the others in.
DAEMONS_UP = rf"""{_COMMON}
add() {{ up="$up $(lines | grep -Eo "$2" | sed 's/.*[:[]//' | tr , '\n' | sed "s/^/$1./" | xargs)"; }}
query osd dump
up=$(lines | grep -E '^osd\.[0-9]+ +(up|down +out) ' | cut -d' ' -f1 | xargs)
query_json status
[ "$(lines | sed -n 's/.*quorum_age:\([0-9]*\).*/\1/p')" -ge {_MONITOR_SETTLE_S} ] && add mon 'quorum_names:\[[^]]*'
case " $*" in *' mgr.'*) query_json mgr dump; add mgr '(active_|gid:[0-9]+,)name:[^,}}]+' ;; esac
case " $*" in *' mds.'*) query_json fs dump; add mds 'gid:[0-9]+,name:[^,}}]+' ;; esac
down=
for daemon; do case " $up " in *" $daemon "*) ;; *) down="$down $daemon" ;; esac; done
[ -z "$down" ] || refuse "not up:$down"
exit $result
"""
"""Takes daemon names such as `osd.3`."""

CLEAN = f"{_COMMON}{_REQUIRE_CLEAN}exit $result\n"
