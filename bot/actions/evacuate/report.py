"""Reports for a finished, failed or stopped evacuation: where each guest is and what to do next."""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.evacuate.checks import KEPT_GUESTS, suggest_maintenance
from bot.actions.evacuate.facts import Args, Evacuation, Facts, Guest
from bot.actions.evacuate.messages import format_guests, guest_count
from bot.actions.evacuate.placement import Placement, place_guests
from bot.cluster.pve.resources import Resource
from bot.core.action import Finding, Json, Report, Severity, Table
from bot.core.i18n import Text, verbatim
from bot.core.introspect import format_command
from bot.core.names import NodeName

SETTLE_S = 40  # pvestatd publishes guest states every 10 s
Moves = tuple[tuple[Guest, NodeName], ...]


def report(args: Args, before: Facts, after: Facts) -> Report:
    evac = after.of(args)
    if not after.resources.by_node or not after.conditions.by_node:
        return Report(Severity.UNKNOWN, STATE_UNKNOWN.format(node=args.node), next=(verbatim("/pve-cluster nodes"),))
    moves = place_guests(before.of(args)).moves
    level, headline = _outcome(evac, moves)
    return Report(
        level,
        headline.format(
            node=args.node,
            moved=guest_count(len(moves)),
            stopped=format_guests(_stopped_guests(evac, moves)),
            left=format_guests(_unmoved_guests(evac, moves)),
        ),
        findings=(*_warn_remaining(evac, moves), *suggest_maintenance(evac)),
        tables=(guest_table(evac, moves),) if moves else (),
        next=(verbatim("/pve-cluster nodes"),),
        data=report_data(evac, moves),
    )


def _outcome(evac: Evacuation, moves: Moves) -> tuple[Severity, Text]:
    if _unmoved_guests(evac, moves):
        return Severity.BAD, NOT_MOVED
    if _stopped_guests(evac, moves):
        return Severity.WARNING, NOT_RUNNING
    if not moves:  # the earlier facts were lost in a bot restart, so judge by the current state
        return (Severity.WARNING, GUESTS_REMAIN) if evac.guests else (Severity.GOOD, NO_GUESTS)
    return Severity.GOOD, (EMPTY if not evac.guests else MOVED)


def _unmoved_guests(evac: Evacuation, moves: Moves) -> list[Guest]:
    here = {guest.id for guest in evac.guests}
    return [guest for guest, _ in moves if guest.id in here]


def _stopped_guests(evac: Evacuation, moves: Moves) -> list[Guest]:
    """Return the guests that were running before and are not reported as running now."""
    return [guest for guest, _ in moves if guest.runs and not _is_running(evac.resources.guests.get(guest.id))]


def _is_running(now: Resource | None) -> bool:
    return now is not None and now.is_running


def _warn_remaining(evac: Evacuation, moves: Moves) -> list[Finding]:
    ids = {guest.id for guest, _ in moves}
    others = [guest for guest in evac.guests if guest.id not in ids]
    return (
        [Finding(Severity.WARNING, KEPT_GUESTS.format(node=evac.node, guests=format_guests(others)))] if others else []
    )


def guest_table(evac: Evacuation, moves: Moves) -> Table:
    rows = tuple((guest.label, evac.node, *_location_cells(evac.resources.guests.get(guest.id))) for guest, _ in moves)
    return Table((GUEST, FROM, TO, STATE), rows, title=TABLE_TITLE)


def _location_cells(now: Resource | None) -> tuple[str, str]:
    return (now.node, now.status) if now else ("?", "?")


def report_data(evac: Evacuation, moves: Moves) -> dict[str, Json]:
    known = evac.resources.guests
    return {
        "moved": {str(guest.id): known[guest.id].node for guest, _ in moves if guest.id in known},
        "on_node": [guest.id for guest in evac.guests],
    }


def failure_report(args: Args, before: Facts, after: Facts, number: int) -> Report:
    evac = after.of(args)
    if not after.conditions.by_node:
        return Report(
            Severity.UNKNOWN, REMAINING_UNKNOWN.format(node=args.node), next=(verbatim("/pve-cluster nodes"),)
        )
    plan = place_guests(before.of(args))
    moves = plan.moves
    here = {guest.id: guest for guest in evac.guests}
    gone = [guest for guest, _ in moves if guest.id not in here]
    stay = [guest for guest, _ in moves if guest.id in here]
    headline = (SOME_MOVED if gone else NONE_MOVED) if stay else ALL_MOVED
    return Report(
        Severity.WARNING,
        headline.format(node=args.node, number=number + 1, moved=format_guests(gone), left=format_guests(stay)),
        findings=tuple(_failed_step_findings(evac, plan, number)),
        tables=(guest_table(evac, moves),) if moves else (),
        next=(verbatim(format_command("evacuate", args)),) if evac.leaving else (verbatim("/pve-cluster nodes"),),
        data=report_data(evac, moves),
    )


def _failed_step_findings(evac: Evacuation, plan: Placement, number: int) -> Iterator[Finding]:
    for group, target in plan.steps[number : number + 1]:
        for guest in group:
            yield from _guest_findings(evac, guest, target)


def _guest_findings(evac: Evacuation, guest: Guest, target: NodeName) -> list[Finding]:
    now = next((current for current in evac.guests if current.id == guest.id), None)
    if now is None:
        return _moved_guest_findings(evac, guest, target)
    found = [_lock_warning(now)] if now.conditions.lock else []
    if guest.runs and not now.runs:
        found.append(
            Finding(
                Severity.BAD,
                DOWN.format(guest=guest.label, node=evac.node),
                START.format(command=_start_command(guest)),
            )
        )
    if guest.is_ha or now.is_ha:  # `qm migrate` of an HA guest only queues a request
        found.append(Finding(Severity.WARNING, HA_MAY_STILL_MOVE.format(guest=guest.label), SEE_HA_STATUS))
    return found or [Finding(Severity.NOTE, UNCHANGED.format(guest=guest.label, node=evac.node), SEE_OUTPUT)]


def _moved_guest_findings(evac: Evacuation, guest: Guest, target: NodeName) -> list[Finding]:
    """Report a guest that moved although the command failed, for example during cleanup or startup."""
    now = evac.resources.guests.get(guest.id)
    found = [
        Finding(
            Severity.NOTE, MOVED_DESPITE_ERROR.format(guest=guest.label, target=now.node if now else target), SEE_OUTPUT
        )
    ]
    if guest.runs and now is not None and now.status == "stopped":
        found.append(
            Finding(
                Severity.BAD, DOWN.format(guest=guest.label, node=now.node), START.format(command=_start_command(guest))
            )
        )
    return found


def _lock_warning(now: Guest) -> Finding:
    return Finding(
        Severity.WARNING,
        LOCKED.format(guest=now.label, lock=now.conditions.lock),
        UNLOCK.format(tool=_tool(now), id=now.id),
    )


def _tool(guest: Guest) -> str:
    return "qm" if guest.sid.startswith("vm:") else "pct"


def _start_command(guest: Guest) -> str:
    return f"{_tool(guest)} start {guest.id}"


STATE_UNKNOWN = Text(en="{node} does not say which guests are where", fr="{node} ne dit pas quelles machines sont où")
NOT_MOVED = Text(en="Still on {node}: {left}", fr="Encore sur {node} : {left}")
NOT_RUNNING = Text(
    en="All have left {node}, but these ran before and are not seen to run now: {stopped}",
    fr="Toutes ont quitté {node}, mais celles-ci tournaient et ne sont pas vues en marche : {stopped}",
)
MOVED = Text(en="{moved} left {node}", fr="{moved} : départ de {node} accompli")
EMPTY = Text(
    en="{moved} left {node}; it has none any more", fr="{moved} : départ de {node} accompli ; il n'en a plus aucune"
)
NO_GUESTS = Text(en="{node} has no guest any more", fr="{node} n'a plus aucune machine")
GUESTS_REMAIN = Text(en="{node} still has guests, as is said below", fr="{node} a encore des machines, dites plus bas")
TABLE_TITLE = Text(en="Guests", fr="Machines")
GUEST = Text(en="Guest", fr="Machine")
FROM = Text(en="Was on", fr="Était sur")
TO = Text(en="Is on", fr="Est sur")
STATE = Text(en="State", fr="État")

REMAINING_UNKNOWN = Text(
    en="{node} does not say which guests are still there: look before anything else is moved",
    fr="{node} ne dit pas quelles machines y sont encore : regardez avant d'en déplacer d'autres",
)
SOME_MOVED = Text(
    en="It ended at step {number}. Moved: {moved}. Still on {node}, untouched but for what is said below: {left}",
    fr="Fin à l'étape {number}. Déplacées : {moved}. Encore sur {node}, intactes sauf ce qui est dit plus bas : {left}",
)
NONE_MOVED = Text(
    en="It ended at step {number}, and none has moved. On {node}: {left}",
    fr="Fin à l'étape {number}, et aucune n'est partie. Sur {node} : {left}",
)
ALL_MOVED = Text(
    en="Step {number} did not end well, but all have left {node}: {moved}",
    fr="L'étape {number} a mal fini, mais toutes ont quitté {node} : {moved}",
)
UNCHANGED = Text(
    code="evacuate.guest-unchanged", en="{guest} is on {node} as before", fr="{guest} est sur {node} comme avant"
)
SEE_OUTPUT = Text(en="The output of the step says why", fr="La sortie de l'étape dit pourquoi")
MOVED_DESPITE_ERROR = Text(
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
HA_MAY_STILL_MOVE = Text(
    code="evacuate.ha-migration-pending",
    en="HA may still move {guest} by itself: its order was given, and is not taken back",
    fr="La HA peut encore déplacer {guest} d'elle-même : l'ordre est donné, et n'est pas repris",
)
SEE_HA_STATUS = Text(en="See what it does: /pve-cluster ha status", fr="Voir ce qu'elle fait : /pve-cluster ha status")
