"""The evacuation plan: one guarded migration step per guest or HA affinity group, in VMID order."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import groupby

from bot.actions.evacuate import scripts, transfer
from bot.actions.evacuate.facts import Args, Evacuation, Facts, Guest
from bot.actions.evacuate.messages import format_guests, guest_count
from bot.actions.evacuate.obstacles import local_disks
from bot.actions.evacuate.placement import GuestGroup, place_guests
from bot.cluster.changes import guards
from bot.cluster.pve.resources import LXC, QEMU
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Json, Step, Votes
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName
from bot.core.preconditions import precondition

CONFIG_DIRS = {QEMU: "qemu-server", LXC: "lxc"}
DONE_MARKER = "migration finished successfully"  # the last line of both commands (AbstractMigrate.pm)
_MIN_TIMEOUT_S = 900


def migration_step(evac: Evacuation, group: GuestGroup, target: NodeName) -> Step:
    first, *along = group
    limit_s = timeout_s(evac, group)
    direct = (*_command(first), str(target), *_migrate_options(evac, first))
    by_ha = scripts.ha_migrate(first.sid, target, limit_s - 60, *(guest.sid for guest in along))
    return Step(
        evac.node,
        step_title(group, target),
        by_ha if first.is_ha else direct,
        guards.build_guard(*_guard_lines(evac, group, target)),
        timeout_s=limit_s,
        marker="" if first.is_ha else DONE_MARKER,
        key_commands=(scripts.MIGRATE,) if first.is_ha else (),
    )


def _command(guest: Guest) -> tuple[str, ...]:
    return ("qm" if guest.kind == QEMU else "pct", "migrate", str(guest.id))


def _migrate_options(evac: Evacuation, guest: Guest) -> tuple[str, ...]:
    """Return the migration options. Stopped guests need none, and `pct migrate --online` always fails."""
    if not guest.runs:
        return ()
    if guest.kind == LXC:
        return ("--restart",)
    return ("--online", *(["--with-local-disks"] if local_disks(evac, guest) else []))


def timeout_s(evac: Evacuation, group: GuestGroup) -> int:
    return _MIN_TIMEOUT_S + sum(transfer.duration_s(evac, guest) for guest in group)


def step_title(group: GuestGroup, target: NodeName) -> Text:
    first = group[0]
    text = BY_HA if first.is_ha else OFFLINE if not first.runs else RESTART if first.kind == LXC else ONLINE
    return text.format(guest=verbatim(format_guests(group)), target=target)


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


def _guard_lines(evac: Evacuation, group: GuestGroup, target: NodeName) -> tuple[str, ...]:
    return (
        guards.require_hostname(evac.node),
        *(
            precondition(
                UNLOCKED.format(id=guest.id, node=evac.node),
                *_unlocked_guard(evac, guest),
                general=ALL_UNLOCKED.format(node=evac.node),
            )
            for guest in group
        ),
        precondition(QUORATE, "members=$(cat /etc/pve/.members)", _members_guard("quorum", '"quorate": 1')),
        precondition(
            TARGET_READY.format(target=target),
            _members_guard(f"{target} online", f'"{target}":.*"online": 1'),
            _no_maintenance_guard(target),
            general=TARGETS_READY,
        ),
        *map(_ha_unchanged_guard, group),
    )


def _unlocked_guard(evac: Evacuation, guest: Guest) -> tuple[str, str]:
    return (
        f"conf=$(cat /etc/pve/nodes/{evac.node}/{CONFIG_DIRS[guest.kind]}/{guest.id}.conf)",
        """if printf '%s\\n' "$conf" | sed '/^\\[/,$d' | grep '^lock:' >&2; then exit 1; fi""",
    )


def _members_guard(what: str, pattern: str) -> str:
    return f"""printf '%s\\n' "$members" | grep -q '{pattern}' || {{ echo 'not so: {what}' >&2; exit 1; }}"""


def _no_maintenance_guard(target: NodeName) -> str:
    """Require a target outside maintenance, or HA would move the services again.

    manager_status does not exist if HA was never used.
    """
    found = f"""cat /etc/pve/ha/manager_status 2>/dev/null | grep -q '"{target}" *: *"maintenance"'"""
    return f"if {found}; then echo 'not so: {target} out of maintenance' >&2; exit 1; fi"


def _ha_unchanged_guard(guest: Guest) -> str:
    """Require the guest's HA membership to be unchanged: for an HA guest, `qm migrate` only queues a request.

    A missing resources.cfg means that there are no HA guests.
    """
    kind, id_ = guest.sid.split(":")
    count = f"cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c '^{kind}: *{id_}$' || true"
    return guards.require_output(f"HA's entries for {guest.sid}", count, int(guest.is_in_ha), HA_UNCHANGED)


def summarize(args: Args, facts: Facts) -> Text:
    plan = place_guests(facts.of(args))
    targets = ", ".join(sorted({target for _, target in plan.moves}))
    return SUMMARY.format(guests=guest_count(len(plan.moves)), node=args.node, targets=targets)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    evac = facts.of(args)
    return tuple(migration_step(evac, group, target) for group, target in place_guests(evac).steps)


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    """Return the preconditions, with one key per guest so that a mismatch names the guest."""
    evac = facts.of(args)
    of_all: dict[str, Json] = {
        "cluster": evac.views.name,
        "config_version": evac.conf.version if evac.conf else None,
        "node": args.node,
        "targets": [*evac.targets],
    }
    return of_all | {f"guest {guest.id}": _guest_state(guest) for guest in evac.guests}


def _guest_state(guest: Guest) -> Json:
    return {"kind": guest.kind, "runs": guest.runs, "by_ha": guest.is_ha, "memory": guest.memory}


def describe_undo(args: Args, facts: Facts) -> Text:
    evac = facts.of(args)
    lines = " · ".join(undo_commands(evac, place_guests(evac).moves))
    return UNDO.format(node=args.node, lines=verbatim(lines))


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return unchanged votes: migrations do not affect them."""
    view = facts.of(args).view
    now = as_votes(view)
    return now, now


ONLINE = Text("Live-migrate {guest} to {target}")
RESTART = Text("Migrate {guest} to {target} with a restart")
OFFLINE = Text("Migrate {guest} to {target} offline")
BY_HA = Text("Migrate {guest} to {target} through HA")

SUMMARY = Text("Migrate {guests} from {node} to {targets}")
UNDO = Text("Migrate the guests back to {node}\nRun on {lines}")
UNLOCKED = Text("guest {id} is on {node} and unlocked")
ALL_UNLOCKED = Text("each guest is on {node} and unlocked")
QUORATE = Text("the cluster is quorate")
TARGET_READY = Text("{target} is online and not in maintenance")
TARGETS_READY = Text("each target is online and not in maintenance")
HA_UNCHANGED = Text("no migrating guest joined or left HA")
