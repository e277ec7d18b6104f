"""The shell script that migrates an HA guest and waits, since `ha-manager migrate` only queues a request."""

from __future__ import annotations

POLL_INTERVAL_S = 2
START_TIMEOUT_S = 90  # the CRM reads commands every 10 s, and only a few guests migrate at a time

NAME = "move-by-ha"
MIGRATE = 'ha-manager migrate "$sid" "$target"'
# A service in transit is in state migrate or relocate. HA decides its state on arrival.
_MOVE = f"""set -eu
sid=$1 target=$2 wait_s=$3
shift 3
home() {{ ha-manager status | sed -n "s/^service $1 (\\([^,]*\\), \\([^,)]*\\).*/\\1 \\2/p"; }}
say() {{ echo "pve-cluster-bot: $*"; }}
arrives() {{
  begun=no last= waited=0 start=$(date +%s)
  while [ "$waited" -lt "$wait_s" ]; do
    now=$(home "$1")
    [ "$now" = "$last" ] || say "$1: ${{now:-gone}}"
    last=$now
    case $now in
      *" migrate" | *" relocate") begun=yes ;;
      *" error" | *" fence" | *" recovery") say "HA gave up: $1 is $now" >&2; exit 1 ;;
      "$target "*) say "$1 is on $target"; exit 0 ;;
      *)
        [ "$begun" = no ] || {{ say "HA did not move $1: it is $now" >&2; exit 1; }}
        [ "$waited" -lt {START_TIMEOUT_S} ] || {{ say "HA has not begun with $1 after {START_TIMEOUT_S} s; it may still do so" >&2; exit 1; }}
        ;;
    esac
    sleep {POLL_INTERVAL_S}
    waited=$(($(date +%s) - start))
  done
  say "after $wait_s s HA still moves $1; it goes on" >&2
  exit 1
}}
[ -n "$(home "$sid")" ] || {{ say "HA does not know $sid" >&2; exit 1; }}
{MIGRATE}
say "HA is told to move $sid to $target"
all= code=0
for one in "$sid" "$@"; do
  arrives "$one" &
  all="$all $!"
done
for one in $all; do wait "$one" || code=1; done
exit "$code"
"""


def ha_migrate(sid: str, target: str, wait_s: int, *along: str) -> tuple[str, ...]:
    """Return a command that migrates `sid` and waits for it and for the services that HA moves `along`."""
    return ("sh", "-c", _MOVE, NAME, sid, target, str(wait_s), *along)
