## Check once whether the services of request_migration.sh have arrived.
##
## Arguments: TARGET SID...
## Exit codes: 0 all have arrived or were removed; 75 (NOT_YET) ask again; 1 a migration failed.
##
set -eu
target=$1; shift
@SERVICE_STATE@
@READ_HA@ || exit @NOT_YET@
starting="" moving= failed=
for sid; do
  now=$(state)
  case $now in
    *" migrate" | *" relocate") moving="$moving $sid" ;;
    @NOT_STARTED_YET@) starting="$starting $sid ($now)" ;;
    *" error" | *" fence" | *" recovery") failed="$failed $sid ($now)" ;;
    "" | "$target "*) ;;
    ## The migration had begun, so a service at rest on another node has failed to move.
    *) failed="$failed $sid ($now)" ;;
  esac
done
## Report a failure only once the other services have settled.
[ -z "$moving" ] || { echo "migrating:$moving"; exit @NOT_YET@; }
[ -z "$starting" ] || { echo "not running yet:$starting"; exit @NOT_YET@; }
[ -z "$failed" ] || { echo "HA migration to $target failed:$failed" >&2; exit 1; }
echo "arrived on $target"
