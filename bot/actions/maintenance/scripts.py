"""The step that waits, on a node, until HA has done what it was told: the node in maintenance, or out, each service where it belongs."""

from __future__ import annotations

from collections.abc import Sequence

DONE_MARKER, TIMEOUT_MARKER, ERROR_MARKER = "HA has done it", "s: ", "HA gave up on"
IN, OUT = "in", "out"
TIMEOUT_MARGIN_S = 60  # for the last look and its last words
NAME = "wait-maintenance"

# Comments would be shown on the card as commands; why each line stands here:
# is_in    as API2/HA/Status.pm prints it: "lrm pve03 (maintenance mode, watchdog active, Thu …)"
# now      "pve01, started"; nothing where HA has the service no more, which nobody waits for
# hope     in the state "error" HA does nothing with a service until somebody mends it
# last     only what is new is said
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
    """Ends well when *node* is IN maintenance with none of *sids* on it, or OUT of it with all of them back."""
    return ("sh", "-c", SCRIPT, NAME, node, way, str(wait_s), *sids)
