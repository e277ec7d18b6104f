"""What is left when a guest did not move, or the evacuation was stopped: who has moved, who has not, and what to do."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, Report
from bot.actions.evacuate.facts import Args, Evacuation, Facts, Guest
from bot.actions.evacuate.outcome import data, table
from bot.actions.evacuate.spread import Spread, spread
from bot.actions.evacuate.told import names
from bot.again import again
from bot.names import NodeName
from bot.text import Text, same


def left(args: Args, before: Facts, after: Facts, number: int) -> Report:
    evac = after.of(args)
    if not after.conditions.by_node:
        return Report(Level.UNKNOWN, NOT_SEEN.fill(node=args.node), next=(same("/pve-cluster nodes"),))
    plan = spread(before.of(args))
    moves = plan.moves
    here = {guest.id: guest for guest in evac.guests}
    gone = [guest for guest, _ in moves if guest.id not in here]
    stay = [guest for guest, _ in moves if guest.id in here]
    headline = (SOME if gone else NONE) if stay else ALL
    return Report(
        Level.WARNING,
        headline.fill(node=args.node, number=number + 1, moved=names(gone), left=names(stay)),
        findings=tuple(_of_failed(evac, plan, number)),
        tables=(table(evac, moves),) if moves else (),
        next=(same(again("evacuate", args)),) if evac.leaving else (same("/pve-cluster nodes"),),
        data=data(evac, moves),
    )


def _of_failed(evac: Evacuation, plan: Spread, number: int) -> Iterator[Finding]:
    for group, target in plan.steps[number : number + 1]:
        for guest in group:
            yield from _of_guest(evac, guest, target)


def _of_guest(evac: Evacuation, guest: Guest, target: NodeName) -> list[Finding]:
    now = next((one for one in evac.guests if one.id == guest.id), None)
    if now is None:
        return _of_moved(evac, guest, target)
    found = [_locked(now)] if now.conditions.lock else []
    if guest.runs and not now.runs:
        found.append(
            Finding(Level.BAD, DOWN.fill(guest=guest.named, node=evac.node), START.fill(command=_start(guest)))
        )
    if guest.is_ha or now.is_ha:  # `qm migrate` of an HA guest only queues a request
        found.append(Finding(Level.WARNING, MAY_STILL.fill(guest=guest.named), ASK_HA))
    return found or [Finding(Level.NOTE, AS_BEFORE.fill(guest=guest.named, node=evac.node), WHY)]


def _of_moved(evac: Evacuation, guest: Guest, target: NodeName) -> list[Finding]:
    """The command may fail after the guest has moved: copies that could not be removed, a start that failed."""
    now = evac.resources.guests.get(guest.id)
    found = [Finding(Level.NOTE, MOVED_ALL_THE_SAME.fill(guest=guest.named, target=now.node if now else target), WHY)]
    if guest.runs and now is not None and now.status == "stopped":
        found.append(Finding(Level.BAD, DOWN.fill(guest=guest.named, node=now.node), START.fill(command=_start(guest))))
    return found


def _locked(now: Guest) -> Finding:
    return Finding(
        Level.WARNING,
        LOCKED.fill(guest=now.named, lock=now.conditions.lock),
        UNLOCK.fill(tool=_tool(now), id=now.id),
    )


def _tool(guest: Guest) -> str:
    return "qm" if guest.sid.startswith("vm:") else "pct"


def _start(guest: Guest) -> str:
    return f"{_tool(guest)} start {guest.id}"


NOT_SEEN = Text(
    en="{node} does not say which guests are still there: look before anything else is moved",
    fr="{node} ne dit pas quelles machines y sont encore : regardez avant d'en déplacer d'autres",
)
SOME = Text(
    en="It ended at step {number}. Moved: {moved}. Still on {node}, untouched but for what is said below: {left}",
    fr="Fin à l'étape {number}. Déplacées : {moved}. Encore sur {node}, intactes sauf ce qui est dit plus bas : {left}",
)
NONE = Text(
    en="It ended at step {number}, and none has moved. On {node}: {left}",
    fr="Fin à l'étape {number}, et aucune n'est partie. Sur {node} : {left}",
)
ALL = Text(
    en="Step {number} did not end well, but all have left {node}: {moved}",
    fr="L'étape {number} a mal fini, mais toutes ont quitté {node} : {moved}",
)
AS_BEFORE = Text(
    code="evacuate.guest-unchanged", en="{guest} is on {node} as before", fr="{guest} est sur {node} comme avant"
)
WHY = Text(en="The output of the step says why", fr="La sortie de l'étape dit pourquoi")
MOVED_ALL_THE_SAME = Text(
    code="evacuate.migrated-with-errors",
    en="{guest} is on {target} all the same",
    fr="{guest} est malgré tout sur {target}",
)
LOCKED = Text(
    code="evacuate.leftover-lock",
    en="{guest} has kept the lock “{lock}” of its migration",
    fr="{guest} a gardé le verrou « {lock} » de sa migration",
)
UNLOCK = Text(
    en="When no migration of it runs any more, on its node: {tool} unlock {id}; a copy of its disks may lie on the target",
    fr="Quand plus aucune migration n'en tourne, sur son nœud : {tool} unlock {id} ; une copie de ses disques peut rester sur la "
    "cible",
)
DOWN = Text(
    code="evacuate.guest-down",
    en="{guest} ran before, and is down on {node} now",
    fr="{guest} tournait, et est arrêtée sur {node} maintenant",
)
START = Text(en="There: {command}", fr="Là-bas : {command}")
MAY_STILL = Text(
    code="evacuate.ha-migration-pending",
    en="HA may still move {guest} by itself: its order was given, and is not taken back",
    fr="La HA peut encore déplacer {guest} d'elle-même : l'ordre est donné, et n'est pas repris",
)
ASK_HA = Text(en="See what it does: /pve-cluster ha status", fr="Voir ce qu'elle fait : /pve-cluster ha status")
