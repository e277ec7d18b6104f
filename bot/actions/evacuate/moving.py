"""One step for one guest, or for all that HA keeps together: what moves them, and what must still hold on the node right before."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import groupby

from bot.action import Step
from bot.actions.evacuate import script, transfer
from bot.actions.evacuate.facts import Evacuation, Guest
from bot.actions.evacuate.obstacles import local_disks
from bot.actions.evacuate.spread import Group
from bot.actions.evacuate.told import names
from bot.cluster import guard
from bot.cluster.resources import LXC, QEMU
from bot.names import NodeName
from bot.text import Text, same

FOLDERS = {QEMU: "qemu-server", LXC: "lxc"}
DONE = "migration finished successfully"  # the last line of both commands (AbstractMigrate.pm)
_AT_LEAST_S = 900


def step(evac: Evacuation, group: Group, target: NodeName) -> Step:
    first, *along = group
    limit_s = timeout_s(evac, group)
    by_itself = (*_command(first), str(target), *_how(evac, first))
    by_ha = script.move(first.sid, target, limit_s - 60, *(guest.sid for guest in along))
    return Step(
        evac.node,
        title(group, target),
        by_ha if first.is_ha else by_itself,
        guard.guard(*_lines(evac, group, target)),
        timeout_s=limit_s,
        marker="" if first.is_ha else DONE,
    )


def _command(guest: Guest) -> tuple[str, ...]:
    return ("qm" if guest.kind == QEMU else "pct", "migrate", str(guest.id))


def _how(evac: Evacuation, guest: Guest) -> tuple[str, ...]:
    """`pct migrate --online` exists and does nothing but refuse; a guest that is stopped is copied as it is."""
    if not guest.runs:
        return ()
    if guest.kind == LXC:
        return ("--restart",)
    return ("--online", *(["--with-local-disks"] if local_disks(evac, guest) else []))


def timeout_s(evac: Evacuation, group: Group) -> int:
    return _AT_LEAST_S + sum(transfer.duration_s(evac, guest) for guest in group)


def title(group: Group, target: NodeName) -> Text:
    one = group[0]
    text = BY_HA if one.is_ha else OFFLINE if not one.runs else RESTART if one.kind == LXC else ONLINE
    return text.fill(guest=same(names(group)), target=target)


def way_back(evac: Evacuation, moves: Iterable[tuple[Guest, NodeName]]) -> Iterator[str]:
    """One line for each node and way to move: what is typed there brings its guests back."""
    ways = sorted((target, *_way(evac, guest), guest.id) for guest, target in moves)
    for (target, tool, options), same_way in groupby(ways, key=lambda one: one[:3]):
        ids = " ".join(str(one[3]) for one in same_way)
        yield f"{target}: for id in {ids}; do {tool}$id {evac.node}{options}; done"


def _way(evac: Evacuation, guest: Guest) -> tuple[str, str]:
    options = "".join(f" {one}" for one in _how(evac, guest))
    if guest.is_ha:
        return f"ha-manager migrate {guest.sid.partition(':')[0]}:", ""
    return " ".join((*_command(guest)[:2], "")), options


def _lines(evac: Evacuation, group: Group, target: NodeName) -> tuple[str, ...]:
    return (
        guard.host(evac.node),
        *(line for guest in group for line in _is_free(evac, guest)),
        "members=$(cat /etc/pve/.members)",
        _has("quorum", '"quorate": 1'),
        _has(f"{target} online", f'"{target}":.*"online": 1'),
        _is_not_in_maintenance(target),
        *map(_is_as_before_to_ha, group),
    )


def _is_free(evac: Evacuation, guest: Guest) -> tuple[str, str]:
    return (
        f"conf=$(cat /etc/pve/nodes/{evac.node}/{FOLDERS[guest.kind]}/{guest.id}.conf)",
        """if printf '%s\\n' "$conf" | sed '/^\\[/,$d' | grep '^lock:' >&2; then exit 1; fi""",
    )


def _has(what: str, pattern: str) -> str:
    return f"""printf '%s\\n' "$members" | grep -q '{pattern}' || {{ echo 'not so: {what}' >&2; exit 1; }}"""


def _is_not_in_maintenance(target: NodeName) -> str:
    """HA would send its services away again; where it was never used, it has no such file."""
    found = f"""cat /etc/pve/ha/manager_status 2>/dev/null | grep -q '"{target}" *: *"maintenance"'"""
    return f"if {found}; then echo 'not so: {target} out of maintenance' >&2; exit 1; fi"


def _is_as_before_to_ha(guest: Guest) -> str:
    """`qm migrate` of what HA looks after returns before anything has moved; where there is no such file, it has none."""
    kind, id_ = guest.sid.split(":")
    count = f"cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c '^{kind}: *{id_}$' || true"
    return guard.same(f"HA's entries for {guest.sid}", count, int(guest.is_in_ha))


ONLINE = Text(en="Move {guest} to {target} while it runs", fr="Déplacer {guest} vers {target} sans l'arrêter")
RESTART = Text(
    en="Move {guest} to {target}: it stops here and starts there",
    fr="Déplacer {guest} vers {target} : arrêt ici, démarrage là-bas",
)
OFFLINE = Text(en="Move {guest}, which is stopped, to {target}", fr="Déplacer {guest}, arrêtée, vers {target}")
BY_HA = Text(
    en="Have HA move {guest} to {target}, and wait until that is done",
    fr="Faire déplacer {guest} vers {target} par la HA, et attendre que ce soit fait",
)
