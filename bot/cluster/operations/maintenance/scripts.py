"""The probe that checks whether HA has changed a node's maintenance mode and moved its services."""

from __future__ import annotations

from collections.abc import Sequence

from bot.cluster.operations.evacuate.scripts import NOT_STARTED_YET
from bot.core.action import NOT_YET

DONE_MARKER, ERROR_MARKER = "HA has done it", "HA gave up on"
IN, OUT, SETTLED = "in", "out", "settled"
NAME = "wait-maintenance"

# The script is explained here because its own comments would appear on the approval card:
# is_in    as API2/HA/Status.pm prints it: "lrm pve03 (maintenance mode, watchdog active, Thu …)"
# now      "pve01, started"; empty for a removed service, which is not waited for
# hope     whether waiting can help: HA does not touch a service in the error state
_PROBE = f"""set -eu
node=$1 way=$2; shift 2
said=$(ha-manager status 2>&1) || {{ echo "ha-manager gives no answer"; exit {NOT_YET}; }}
is_in() {{ printf '%s\\n' "$said" | grep -q "^lrm $node (maintenance mode"; }}
found="" moves="" hope=""
case $way in
  {IN}) is_in || {{ found="$node is not in maintenance yet"; hope=yes; }} ;;
  *) ! is_in || {{ found="$node is still in maintenance"; hope=yes; }} ;;
esac
for sid; do
  now=$(printf '%s\\n' "$said" | sed -n "s/^service $sid (\\(.*\\))$/\\1/p")
  case $way:$now in
    *", migrate"|*", relocate") ;;
    *:|{SETTLED}:*) continue ;;
    {NOT_STARTED_YET}|*", fence"|*", recovery"|*", error") ;;
    {OUT}:"$node, "*) continue ;;
    {IN}:"$node, "*|{OUT}:*) ;;
    *) continue ;;
  esac
  moves="$moves, $sid ($now)"
  case $now in *", error") ;; *) hope=yes ;; esac
done
[ -z "$moves" ] || found="${{found:+$found; }}still to move: ${{moves#, }}"
[ -n "$found" ] || {{ echo "{DONE_MARKER}"; exit 0; }}
[ -n "$hope" ] || {{ echo "{ERROR_MARKER} ${{moves#, }}" >&2; exit 1; }}
echo "$found"
exit {NOT_YET}
"""


def probe(node: str, way: str, sids: Sequence[str]) -> tuple[str, ...]:
    """Return a probe for maintenance with `sids` gone (IN), or its end with them back (OUT) or at rest (SETTLED).

    A service that should run counts as gone or back only once it runs.
    """
    return ("sh", "-c", _PROBE, NAME, node, way, *sids)
