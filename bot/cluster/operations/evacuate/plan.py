"""The evacuation plan: one guarded migration step per guest or HA affinity group, in VMID order."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from bot.cluster.changes import guards
from bot.cluster.operations.disk_copies import DiskCopies, find_accepted
from bot.cluster.operations.evacuate import scripts
from bot.cluster.operations.evacuate.facts import Args, Evacuation, Facts, Guest
from bot.cluster.operations.evacuate.messages import format_guests, guest_count
from bot.cluster.operations.evacuate.placement import MAX_GUESTS, GuestGroup, Placement, place_guests
from bot.cluster.placement import transfer
from bot.cluster.pve.resources import LXC, QEMU
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Json, Step, Votes
from bot.core.i18n import Text, suggest, verbatim
from bot.core.names import NodeName
from bot.core.preconditions import precondition
from bot.core.step_intents import AwaitHa, MigrateByHa, MigrateGuest, MigrationMode

CONFIG_DIRS = {QEMU: "qemu-server", LXC: "lxc"}
DONE_MARKER = "migration finished successfully"  # the last line of both commands (AbstractMigrate.pm)
CONNTRACK_OPTION = ("--with-conntrack-state", "1")
_MIN_TIMEOUT_S = 900
_MAX_LISTED = 12


def migration_steps(
    placement: Placement, group: GuestGroup, target: NodeName, guard_lines: Sequence[str] = ()
) -> tuple[Step, ...]:
    evac = placement.evac
    accepted = find_accepted(evac.model, {target: placement.arriving(target)}, evac.args.accept)
    copies = DiskCopies(evac.model, {target: group}, accepted=accepted)
    step = migration_step(evac, group, target, [*guard_lines, *copies.guard_lines()])
    limit_s = timeout_s(evac, group)
    replicated = (guest for guest in group if evac.model.replication_targets(guest))
    waits = [replication_wait(evac.node, guest.id, guest.label, target, limit_s) for guest in replicated]
    steps = [*waits, step]
    if group[0].is_ha:
        steps.append(ha_arrival_step(evac.node, [guest.sid for guest in group], target, limit_s))
    return (*steps, *copies.check_steps(target))


def replication_wait(on: NodeName, vmid: int, label: str, target: NodeName, wait_s: int) -> Step:
    """Wait until no replication job of the guest runs, unless the guest is on `target` already.

    `on` is the node that the guest leaves or, if its node is not known in advance, `target`.
    """
    argv = scripts.replication_probe(vmid, target, is_local=on != target)
    return Step(on, REPLICATES.format(guest=label), argv, timeout_s=wait_s, wait=True)


def migration_step(evac: Evacuation, group: GuestGroup, target: NodeName, guard_lines: Sequence[str]) -> Step:
    """Return the step that migrates a guest, or has HA start to. HA takes the rest of the group along.

    `guard_lines` are added to the step's guard.
    """
    first, title = group[0], step_title(group, target)
    guard = guards.build_guard(*_guard_lines(evac, group, target), *guard_lines)
    if first.is_ha:
        return ha_request_step(evac.node, title, [first.sid], target, guard)
    command, options = _command(first), _migrate_options(evac, first)
    if evac.model.keeps_connections(first, evac.node, target):
        options += CONNTRACK_OPTION
    intent = MigrateGuest(first.id, migration_mode(first.kind, runs=first.runs))
    step = Step(
        evac.node,
        title,
        (*command, str(target), *options),
        guard,
        timeout_s(evac, group),
        marker=DONE_MARKER,
        declares=intent,
    )
    if not evac.model.replication_targets(first):
        return step
    argv = scripts.migrate_with_retries(command[0], first.id, target, options)
    return replace(step, argv=argv, key_commands=(scripts.MIGRATE_COMMAND,))


def ha_request_step(on: NodeName, title: Text, sids: Sequence[str], target: NodeName, guard: str) -> Step:
    argv = scripts.request_migration(target, sids)
    intent = MigrateByHa(tuple(sids), target)
    return Step(on, title, argv, guard, timeout_s=_MIN_TIMEOUT_S, key_commands=(scripts.MIGRATE,), declares=intent)


def ha_arrival_step(on: NodeName, sids: Sequence[str], target: NodeName, limit_s: int) -> Step:
    probe = scripts.arrival_probe(target, sids)
    intent = AwaitHa(tuple(sids), target=target)
    return Step(on, HA_ARRIVES.format(target=target), probe, timeout_s=limit_s, wait=True, declares=intent)


def migration_mode(kind: str, *, runs: bool) -> MigrationMode:
    if not runs:
        return MigrationMode.OFFLINE
    return MigrationMode.RESTART if kind == LXC else MigrationMode.LIVE


def _command(guest: Guest) -> tuple[str, ...]:
    return ("qm" if guest.kind == QEMU else "pct", "migrate", str(guest.id))


def _migrate_options(evac: Evacuation, guest: Guest) -> tuple[str, ...]:
    """Return the migration options. Stopped guests need none, and `pct migrate --online` always fails."""
    if not guest.runs:
        return ()
    if guest.kind == LXC:
        return ("--restart",)
    return ("--online", *(["--with-local-disks"] if evac.model.local_disks(guest) else []))


def timeout_s(evac: Evacuation, group: GuestGroup) -> int:
    return _MIN_TIMEOUT_S + sum(transfer.duration_s(evac.model, guest) for guest in group)


def step_title(group: GuestGroup, target: NodeName) -> Text:
    first = group[0]
    text = BY_HA if first.is_ha else OFFLINE if not first.runs else RESTART if first.kind == LXC else ONLINE
    return text.format(guest=verbatim(format_guests(group)), target=target)


def _guard_lines(evac: Evacuation, group: GuestGroup, target: NodeName) -> tuple[str, ...]:
    return (
        guards.require_hostname(evac.node),
        *(require_unlocked(evac.node, guest) for guest in group),
        quorum_guard(),
        precondition(
            TARGET_READY.format(target=target),
            _members_guard(f"{target} online", f'"{target}":.*"online": 1'),
            _no_maintenance_guard(target),
            general=TARGETS_READY,
        ),
        *(ha_unchanged_guard(guest.sid, is_in_ha=guest.is_in_ha) for guest in group),
    )


def quorum_guard() -> str:
    return precondition(QUORATE, "members=$(cat /etc/pve/.members)", _members_guard("quorum", '"quorate": 1'))


def require_unlocked(node: NodeName, guest: Guest) -> str:
    """Return a guard line: the guest is on `node`, and has no lock."""
    return precondition(
        UNLOCKED.format(id=guest.id, node=node),
        f"conf=$(cat /etc/pve/nodes/{node}/{CONFIG_DIRS[guest.kind]}/{guest.id}.conf)",
        """if printf '%s\\n' "$conf" | sed '/^\\[/,$d' | grep '^lock:' >&2; then exit 1; fi""",
        general=ALL_UNLOCKED.format(node=node),
    )


def _members_guard(what: str, pattern: str) -> str:
    return f"""printf '%s\\n' "$members" | grep -q '{pattern}' || {{ echo 'not so: {what}' >&2; exit 1; }}"""


def _no_maintenance_guard(target: NodeName) -> str:
    """Require a target outside maintenance, or HA would move the services again.

    manager_status does not exist if HA was never used.
    """
    maintenance_test = f"""cat /etc/pve/ha/manager_status 2>/dev/null | grep -q '"{target}" *: *"maintenance"'"""
    return f"if {maintenance_test}; then echo 'not so: {target} out of maintenance' >&2; exit 1; fi"


def ha_unchanged_guard(sid: str, *, is_in_ha: bool) -> str:
    """Require the guest's HA membership to be unchanged: for an HA guest, `qm migrate` only queues a request.

    A missing resources.cfg means that there are no HA guests.
    """
    kind, id_ = sid.split(":")
    count = f"cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c '^{kind}: *{id_}$' || true"
    return guards.require_output(f"HA's entries for {sid}", count, int(is_in_ha), HA_UNCHANGED)


def summarize(args: Args, facts: Facts) -> Text:
    plan = place_guests(facts.of(args))
    targets = ", ".join(sorted({target for _, target in plan.moves}))
    return SUMMARY.format(guests=guest_count(len(plan.moves)), node=args.node, targets=targets)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    placement = place_guests(facts.of(args))
    return tuple(step for group, target in placement.steps for step in migration_steps(placement, group, target))


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    """Return the preconditions, with one key per guest so that a mismatch names the guest."""
    evac = facts.of(args)
    of_all: dict[str, Json] = {
        "cluster": evac.views.name,
        "config_version": evac.conf.version if evac.conf else None,
        "node": args.node,
        "targets": [*evac.targets],
        **facts.placement.preconditions([guest.id for guest in evac.leaving]),
    }
    return of_all | {f"guest {guest.id}": guest_state(guest) for guest in evac.guests}


def guest_state(guest: Guest) -> Json:
    return {"kind": guest.kind, "runs": guest.runs, "by_ha": guest.is_ha, "memory": guest.memory}


def approved_guests(facts: Facts, *, running: bool = False) -> list[int]:
    """Return the guests that were on the node at approval. Unlike the earlier facts, these survive a bot restart."""
    states = {
        int(key.removeprefix("guest ")): state for key, state in facts.approved.items() if key.startswith("guest ")
    }
    return [id_ for id_, state in states.items() if not running or (isinstance(state, dict) and state.get("runs"))]


def return_command(node: NodeName, ids: Iterable[int]) -> str:
    """Build the command that brings guests back. `MAX_GUESTS` VMIDs of nine digits fit in a button."""
    return f"return {node} --guests {','.join(map(str, sorted(ids)[:MAX_GUESTS]))}"


def describe_undo(args: Args, facts: Facts) -> Text:
    ids = place_guests(facts.of(args)).homes
    if len(ids) > _MAX_LISTED:
        return UNDO.format(node=args.node)
    return RUN.format(line=suggest(return_command(args.node, ids)))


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
REPLICATES = Text("Wait for the replication of {guest}")
HA_ARRIVES = Text("Wait for HA's migration to {target}")
UNDO = Text("The result has a button that returns the guests to {node}")
RUN = Text("Run {line}")
UNLOCKED = Text("guest {id} is on {node} and unlocked")
ALL_UNLOCKED = Text("each guest is on {node} and unlocked")
QUORATE = Text("the cluster is quorate")
TARGET_READY = Text("{target} is online and not in maintenance")
TARGETS_READY = Text("each target is online and not in maintenance")
HA_UNCHANGED = Text("no migrating guest joined or left HA")
