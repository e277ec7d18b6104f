"""The shell script that waits until HA has changed a node's maintenance mode and moved its services."""

from __future__ import annotations

from collections.abc import Sequence

DONE_MARKER, TIMEOUT_MARKER, ERROR_MARKER = "HA has done it", "s: ", "HA gave up on"
IN, OUT = "in", "out"
TIMEOUT_MARGIN_S = 60  # time for the final poll and its output
NAME = "wait-maintenance"

# The script is explained here because its own comments would appear on the approval card:
# is_in    as API2/HA/Status.pm prints it: "lrm pve03 (maintenance mode, watchdog active, Thu …)"
# now      "pve01, started"; empty for a removed service, which is not waited for
# hope     whether waiting can help: HA does not touch a service in the error state
# last     suppresses repeated progress lines
SCRIPT = f"""set -eu
node=$1 way=$2 wait_s=$3; shift 3
services="$*" last=""
say() {{ echo "pve-cluster-bot: $*"; }}
is_in() {{ printf '%s\\n' "$said" | grep -q "^lrm $node (maintenance mode"; }}
look() {{
  found="ha-manager gives no answer" moves="" hope=yes
  said=$(ha-manager status 2>&1) || return 1
  found="" hope=""
  case $way in
    {IN}) is_in || {{ found="$node is not in maintenance yet"; hope=yes; }} ;;
    *) ! is_in || {{ found="$node is still in maintenance"; hope=yes; }} ;;
  esac
  for sid in $services; do
    now=$(printf '%s\\n' "$said" | sed -n "s/^service $sid (\\(.*\\))$/\\1/p")
    case $way:$now in
      *:|{OUT}:"$node, "*) continue ;;
      {IN}:"$node, "*|{OUT}:*) moves="$moves, $sid ($now)" ;;
      *) continue ;;
    esac
    case $now in *", error") ;; *) hope=yes ;; esac
  done
  [ -z "$moves" ] || found="${{found:+$found; }}still to move: ${{moves#, }}"
  [ -z "$found" ]
}}
until_s=$(($(date +%s) + wait_s))
while ! look; do
  [ "$found" = "$last" ] || say "$found"
  last=$found
  [ -n "$hope" ] || {{ say "{ERROR_MARKER} ${{moves#, }}" >&2; exit 1; }}
  [ "$(date +%s)" -lt "$until_s" ] || {{ say "after $wait_s {TIMEOUT_MARKER}$found" >&2; exit 1; }}
  sleep 2
done
say "{DONE_MARKER}"
"""


def wait(node: str, way: str, *, wait_s: int, sids: Sequence[str]) -> tuple[str, ...]:
    """Return a command that waits for maintenance with `sids` gone (IN), or for its end with them back (OUT)."""
    return ("sh", "-c", SCRIPT, NAME, node, way, str(wait_s), *sids)
