"""Released builders of shell commands that wait steps and `return` have replaced."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from shlex import join

from bot.cluster.ha import live_status
from bot.cluster.operations.evacuate.facts import Evacuation, Guest
from bot.cluster.operations.evacuate.plan import _command, _migrate_options
from bot.cluster.operations.evacuate.scripts import arrival_probe, request_migration
from bot.cluster.operations.maintenance.scripts import NAME, probe
from bot.core.action import NOT_YET
from bot.core.names import NodeName


def _as_released(argv: Sequence[str]) -> tuple[str, ...]:
    return tuple(word.replace(live_status.COMMAND, "ha-manager status") for word in argv)


TIMEOUT_MARKER, TIMEOUT_MARGIN_S = "s: ", 60
_POLL = f"""deadline=$(($(date +%s) + wait_s))
while :; do
  found=$("$@") && {{ echo "$found"; exit 0; }}
  [ "$?" -eq {NOT_YET} ] || exit 1
  [ "$(date +%s)" -lt "$deadline" ] || {{ echo "after $wait_s {TIMEOUT_MARKER}$found" >&2; exit 1; }}
  sleep 2
done
"""
SCRIPT = f"""node=$1 way=$2 wait_s=$3; shift 3
set -- {join(_as_released(probe("", "", ())[:4]))} "$node" "$way" "$@"
{_POLL}"""


def wait(node: str, way: str, *, wait_s: int, sids: Sequence[str]) -> tuple[str, ...]:
    return ("sh", "-c", SCRIPT, NAME, node, way, str(wait_s), *sids)


def ha_migrate(sid: str, target: str, wait_s: int, *along: str) -> tuple[str, ...]:
    script = f"{join(_as_released(request_migration(target, [sid])))} || exit 1\nwait_s={wait_s}\n{_POLL}"
    return ("sh", "-c", script, "migrate-and-wait", *_as_released(arrival_probe(target, [sid, *along])))


def undo_commands(evac: Evacuation, moves: Iterable[tuple[Guest, NodeName]]) -> Iterator[str]:
    """Yield the commands that migrate the guests back, one per target and migration method."""
    ways = sorted((target, *_undo_command_parts(evac, guest), guest.id) for guest, target in moves)
    for (target, tool, options), same_way in groupby(ways, key=lambda entry: entry[:3]):
        ids = " ".join(str(entry[3]) for entry in same_way)
        yield f"{target}: for id in {ids}; do {tool}$id {evac.node}{options}; done"


def _undo_command_parts(evac: Evacuation, guest: Guest) -> tuple[str, str]:
    options = "".join(f" {option}" for option in _migrate_options(evac, guest))
    if guest.is_ha:
        return f"ha-manager migrate {guest.sid.partition(':')[0]}:", ""
    return " ".join((*_command(guest)[:2], "")), options
