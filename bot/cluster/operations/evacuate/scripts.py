"""Shell scripts for HA migrations: `ha-manager migrate` only queues a request, so a probe follows its progress."""

from __future__ import annotations

from collections.abc import Sequence

from bot.core.action import NOT_YET

POLL_INTERVAL_S = 2
START_TIMEOUT_S = 90  # the CRM reads commands every 10 s

NAME, PROBE_NAME = "move-by-ha", "arrived-by-ha"
MIGRATE = "ha-manager migrate"
# Prints "pve01 started" for $sid, or nothing if it is no longer an HA resource.
SERVICE_STATE = r"""state() { printf '%s\n' "$ha" | sed -n "s/^service $sid (\([^,]*\), \([^,)]*\).*/\1 \2/p"; }"""
# This ends only once HA has begun, so that the probe can take a service at rest elsewhere for a failed migration.
_REQUEST = f"""set -eu
target=$1; shift
{SERVICE_STATE}
begun() {{ case $(state) in "" | "$target "* | *" migrate" | *" relocate") ;; *) return 1 ;; esac; }}
ha=$(ha-manager status)
pending= code=0
for sid; do
  if begun; then continue; fi
  if {MIGRATE} "$sid" "$target"; then pending="$pending $sid"; else code=1; fi
done
deadline=$(($(date +%s) + {START_TIMEOUT_S}))
while [ -n "$pending" ]; do
  case $ha in "quorum No quorum"*) deadline=0 ;; esac
  [ "$(date +%s)" -lt "$deadline" ] || {{ echo "HA has not begun to migrate$pending; it may still do so" >&2; exit 1; }}
  sleep {POLL_INTERVAL_S}
  ha=$(ha-manager status) || continue
  pending=$(for sid in $pending; do begun || printf ' %s' "$sid"; done)
done
exit "$code"
"""
_PROBE = f"""set -eu
target=$1; shift
{SERVICE_STATE}
ha=$(ha-manager status) || exit {NOT_YET}
moving= failed=
for sid; do
  now=$(state)
  case $now in
    *" migrate" | *" relocate") moving="$moving $sid" ;;
    *" error" | *" fence" | *" recovery") failed="$failed $sid ($now)" ;;
    "" | "$target "*) ;;
    *) failed="$failed $sid ($now)" ;;
  esac
done
[ -z "$moving" ] || {{ echo "migrating:$moving"; exit {NOT_YET}; }}
[ -z "$failed" ] || {{ echo "HA migration to $target failed:$failed" >&2; exit 1; }}
echo "arrived on $target"
"""


def request_migration(target: str, sids: Sequence[str]) -> tuple[str, ...]:
    """Return a command that has HA start migrating the services that are neither on `target` nor in transit."""
    return ("sh", "-c", _REQUEST, NAME, target, *sids)


def arrival_probe(target: str, sids: Sequence[str]) -> tuple[str, ...]:
    return ("sh", "-c", _PROBE, PROBE_NAME, target, *sids)
