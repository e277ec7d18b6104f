## Check once whether HA has changed a node's maintenance mode and moved its services.
##
## Arguments: NODE WAY [SID...]
##   WAY  "in": in maintenance, services gone; "out": out of it, services back; "settled": out of it, none in transit
## Exit codes: 0 done; 75 (NOT_YET) ask again; 1 the remaining services are in the error state, or keep failing to migrate.
##
set -eu
node=$1 way=$2; shift 2
@READ_HA@ || { echo "cannot read the state of HA"; exit @NOT_YET@; }
is_in() { printf '%s\n' "$ha" | grep -q "^lrm $node (maintenance mode"; }
found="" moves="" hope="" pending="" failures=""
case $way in
  @IN@) is_in || { found="$node is not in maintenance yet"; hope=yes; } ;;
  *) ! is_in || { found="$node is still in maintenance"; hope=yes; } ;;
esac
for sid; do
  ## For example "pve01, started". Empty for a removed service, which is not waited for.
  now=$(printf '%s\n' "$ha" | sed -n "s/^service $sid (\(.*\))$/\1/p")
  case $way:$now in
    *", migrate"|*", relocate") ;;
    *:|@SETTLED@:*) continue ;;
    @NOT_STARTED_YET@|*", fence"|*", recovery"|*", error") ;;
    @OUT@:"$node, "*) continue ;;
    @IN@:"$node, "*|@OUT@:*) ;;
    *) continue ;;
  esac
  moves="$moves, $sid ($now)"
  case $way:$now in
    ## HA does not touch a service in the error state.
    *", error") ;;
    ## The failed migrations away from the node end with its maintenance, once the current attempt is over.
    @OUT@:"$node, "*|@SETTLED@:"$node, "*) hope=yes ;;
    *) pending="$pending ${now%%,*}/$sid" ;;
  esac
done
## $hope says whether waiting can help.
if [ -n "$pending" ]; then
  code=0
  # shellcheck disable=SC2086
  failures=$(@FAILED_MIGRATIONS@ $pending 2>/dev/null) || code=$?
  [ "$code" -eq @HOPELESS@ ] || hope=yes
fi
[ -z "$moves" ] || found="${found:+$found; }still to move: ${moves#, }"
[ -n "$found" ] || { echo "@DONE_MARKER@"; exit 0; }
[ -n "$hope" ] || [ -z "$pending" ] || { printf '%s\n' "@RETRY_MARKER@ $failures" >&2; exit 1; }
[ -n "$hope" ] || { echo "@ERROR_MARKER@ ${moves#, }" >&2; exit 1; }
printf '%s\n' "$found${failures:+; $failures}"
exit @NOT_YET@
