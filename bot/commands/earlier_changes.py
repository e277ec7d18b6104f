"""What the change ahead in the queue does to a waiting plan: which effects the plan outlasts, and which end it."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from bot.approvals.request import Request
from bot.cluster.changes.approved_guests import LIST_KEY, ApprovedGuest, ApprovedGuests, split_preconditions
from bot.cluster.operations.moved_guests import find_moved_guests
from bot.core.action import Finding, Json, Severity
from bot.core.claims import ClaimType
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.parsed_command import GuestEffect
from bot.core.plan import Plan
from bot.core.step_intents import SnapshotGuest
from bot.core.wording.guest_label import guest_label

_RUNNING, _STOPPED = "running", "stopped"
_PENDING_KEY = "pending_options"
_POWER_KEYS = ("guest_status", _PENDING_KEY, "by_ha")
_REVERSALS = {GuestEffect.STARTS: GuestEffect.STOPS, GuestEffect.STOPS: GuestEffect.STARTS}
_DRAINS = frozenset({"evacuate", "reboot", "update", "poweroff"})


def with_approved_power_state(approved: Plan, now: Plan) -> Plan:
    """Let a snapshot, a deletion or a backup outlast its guest's shutdown or reboot.

    They do no more to a stopped guest than their card said of the running one. The steps must still be the same, which
    rules out a snapshot with RAM. A start is not outlasted, because the card did not warn of a pause or a freeze.
    """
    if approved.guest_effect is GuestEffect.STARTS:
        return _with_approved_pending_options(approved, now)
    if not _only_touches_disks(approved):
        return now
    guests = split_preconditions(now.preconditions)
    settled = []
    for guest, planned in zip(guests, split_preconditions(approved.preconditions), strict=False):
        is_harmless = guest["guest_status"] in {planned["guest_status"], _STOPPED}
        settled.append(guest | {key: planned[key] for key in _POWER_KEYS if key in planned} if is_harmless else guest)
    return _with_guests(now, settled)


def _with_approved_pending_options(approved: Plan, now: Plan) -> Plan:
    """Let a start outlast the shutdown ahead, which applies them (qemu-server 9.2, QemuServer.pm: vm_stop_cleanup)."""
    settled = []
    for guest, planned in zip(
        split_preconditions(now.preconditions), split_preconditions(approved.preconditions), strict=False
    ):
        are_applied = guest.get(_PENDING_KEY) == [] and _PENDING_KEY in planned
        settled.append(guest | {_PENDING_KEY: planned[_PENDING_KEY]} if are_applied else guest)
    return _with_guests(now, settled)


def _with_guests(now: Plan, settled: list[dict[str, Json]]) -> Plan:
    if len(settled) != len(split_preconditions(now.preconditions)):
        return now
    changed: Any = {LIST_KEY: settled} if LIST_KEY in now.preconditions else settled[0]
    return replace(now, preconditions={**now.preconditions, **changed})


def warn_of_superseding(plan: Plan, queue: Iterable[Request]) -> list[Finding]:
    """Warn of the first change ahead that will leave a guest in a state for which the plan was not made."""
    if plan.claims and plan.claims.type is ClaimType.EMERGENCY:
        return []
    find_effects = _effects_on_guests if plan.action == "guest" else _effects_on_drain
    requests = sorted(queue, key=lambda request: request.approved_us or 0)
    for position, ahead in enumerate(requests):
        if any(_reverses(later.plan, ahead.plan) for later in requests[position + 1 :]):
            continue
        if effect := next(find_effects(ahead.plan, plan), None):
            return [Finding(Severity.WARNING, _SUPERSEDES.format(id=ahead.id, effect=effect), _ASK_AGAIN)]
    return []


def _reverses(later: Plan, earlier: Plan) -> bool:
    """Return whether the later plan gives all guests of a start or a shutdown their power state back."""
    is_opposite = later.guest_effect is _REVERSALS.get(earlier.guest_effect)
    return is_opposite and earlier.effects.guests <= later.effects.guests


def _effects_on_guests(ahead: Plan, plan: Plan) -> Iterator[Text]:
    changed = _guests_of(ahead)
    drained = find_moved_guests(ahead) if ahead.action != "guest" else set()
    for guest in _guests_of(plan):
        if guest.vmid in drained:
            yield from _effects_of_drain(ahead, plan, guest)
        for other in changed:
            if guest.vmid in other.partners and guest.node != other.target:
                yield _MOVES.format(guest=_label(guest), node=str(other.target))
        for same in changed:
            if same.vmid == guest.vmid and guest.node in {same.node, same.target}:
                yield from _effects_of_guest_change(ahead, same, plan, guest)


def _effects_of_drain(ahead: Plan, plan: Plan, guest: ApprovedGuest) -> Iterator[Text]:
    """Judge a guest that a node's change moves. After a reboot or an update it is back, but in a new process."""
    is_at_source = guest.node == ahead.preconditions.get("node")
    ends_at_source = ahead.action in {"reboot", "update", "return"} or ahead.subcommand == "leave"
    if is_at_source and not ends_at_source:
        yield _MOVES_OFF.format(guest=_label(guest), node=guest.node)
    elif ends_at_source and not is_at_source:
        yield _MOVES.format(guest=_label(guest), node=str(ahead.preconditions.get("node")))
    elif is_at_source and guest.pid and not _is_forced(plan):
        yield _MOVES_AND_BACK.format(guest=_label(guest))


def _effects_of_guest_change(ahead: Plan, changed: ApprovedGuest, plan: Plan, guest: ApprovedGuest) -> Iterator[Text]:
    label = _label(guest)
    effect = ahead.guest_effect
    if effect is GuestEffect.MOVES and changed.target != guest.node:
        yield _MOVES.format(guest=label, node=str(changed.target))
    elif effect is GuestEffect.STOPS and guest.status != _STOPPED and not _outlasts_shutdown(plan):
        yield _STOPS.format(guest=label)
    elif effect is GuestEffect.STARTS and guest.status != _RUNNING:
        yield _STARTS.format(guest=label)
    elif effect is GuestEffect.RESTARTS and changed.pid and guest.pid is not None and not _is_forced(plan):
        yield _RESTARTS.format(guest=label)
    elif ahead.subcommand == "delsnapshot" and plan.subcommand != "snapshot" and changed.snapshot == guest.snapshot:
        yield _DELETES.format(guest=label, name=guest.snapshot)
    elif ahead.subcommand == plan.subcommand == "snapshot" and changed.snapshot == guest.snapshot:
        yield _TAKES.format(guest=label, name=guest.snapshot)


def _effects_on_drain(ahead: Plan, plan: Plan) -> Iterator[Text]:
    """Judge a node's change, whose steps follow from the guests that run there."""
    node = plan.preconditions.get("node")
    moved = find_moved_guests(plan)
    if plan.action not in _DRAINS or plan.parent or not moved:
        return
    effect = ahead.guest_effect
    for guest in _guests_of(ahead):
        if effect is GuestEffect.MOVES and (guest.vmid in moved or guest.target == node):
            yield _MOVES.format(guest=_label(guest), node=str(guest.target))
        elif effect is GuestEffect.STOPS and guest.vmid in moved:
            yield _STOPS.format(guest=_label(guest))
        elif effect is GuestEffect.STARTS and guest.node == node:
            yield _STARTS.format(guest=_label(guest))


def _only_touches_disks(plan: Plan) -> bool:
    return plan.guest_effect is GuestEffect.USES_DISKS


def _outlasts_shutdown(plan: Plan) -> bool:
    saves_ram = any(isinstance(step.intent, SnapshotGuest) and step.intent.saves_ram for step in plan.steps)
    return _is_forced(plan) or (_only_touches_disks(plan) and not saves_ram)


def _is_forced(plan: Plan) -> bool:
    return plan.claims is not None and plan.claims.type is ClaimType.FORCE


def _guests_of(plan: Plan) -> tuple[ApprovedGuest, ...]:
    return ApprovedGuests.from_stored(plan.preconditions).guests if plan.action == "guest" else ()


def _label(guest: ApprovedGuest) -> str:
    return f"{guest_type(guest.kind)} {guest_label(guest.vmid, guest.name)}"


_SUPERSEDES = Text(
    "Request {id} {effect}. If it succeeds, this plan no longer fits and will not run",
    code="request.will-be-superseded",
)
_ASK_AGAIN = Text("Request this change again once that one has ended")
_MOVES = Text("moves {guest} to {node}")
_MOVES_OFF = Text("moves {guest} off {node}")
_MOVES_AND_BACK = Text("moves {guest} away and back")
_STOPS = Text("stops {guest}")
_STARTS = Text("starts {guest}")
_RESTARTS = Text("restarts {guest}")
_DELETES = Text("deletes snapshot {name} of {guest}")
_TAKES = Text("takes snapshot {name} of {guest}")
