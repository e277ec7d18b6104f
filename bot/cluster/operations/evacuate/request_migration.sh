## Ask HA to migrate services to a node.
##
## Arguments: TARGET SID...
## Exit codes: 0 all migrations have begun; 1 HA rejected one, or did not begin in time; otherwise HA's state is unreadable.
##
set -eu
target=$1; shift
@SERVICE_STATE@
## A service that was removed, is on the target or is in transit needs no request.
begun() { case $(state) in "" | "$target "* | *" migrate" | *" relocate") ;; *) return 1 ;; esac; }
read_ha() { @READ_HA@; }
read_ha
pending= code=0
for sid; do
  if begun; then continue; fi
  if @MIGRATE@ "$sid" "$target"; then pending="$pending $sid"; else code=1; fi
done
## End only once HA has begun, so that arrival_probe.sh can take a service at rest elsewhere for a failed migration.
deadline=$(($(date +%s) + @START_TIMEOUT_S@))
while [ -n "$pending" ]; do
  case $ha in "quorum No quorum"*) deadline=0 ;; esac
  [ "$(date +%s)" -lt "$deadline" ] || { echo "HA has not begun to migrate$pending; it may still do so" >&2; exit 1; }
  sleep @POLL_INTERVAL_S@
  read_ha || continue
  pending=$(for sid in $pending; do begun || printf ' %s' "$sid"; done)
done
exit "$code"
