"""Bind a plan to the pools and tags of its guests: on its card, at the recheck, and on the node."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.approvals.delegation_record import DelegatedGuest, DelegationRecord
from bot.cluster.changes import guards, guest_guards
from bot.cluster.changes.approved_guests import ApprovedGuest, ApprovedGuests
from bot.commands.delegation.admission import Admission, KnownGuest
from bot.commands.delegation.guests import PooledGuest
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.delegation import DELEGATION_KEY
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.plan import Plan


def with_admission(plan: Plan, admission: Admission) -> Plan:
    """Bind a new plan, and say on its card why the delegation covers it.

    Raises:
        UserError: The action has selected another guest, because one was renamed or moved between the two reads.
    """
    admitted = {(guest.id, guest.node) for guest in admission.guests}
    for guest in ApprovedGuests.from_stored(plan.preconditions).guests:
        if (guest.vmid, guest.node) not in admitted:
            raise UserError(_JUST_CHANGED)
    text = _DELEGATED.format(group=admission.record.group, guests=_describe_guests(admission.guests))
    note = Finding(Severity.NOTE, text, subject=Subject(guests=tuple(guest.id for guest in admission.guests)))
    return with_record(replace(plan, findings=(note, *plan.findings)), admission.record)


def with_record(plan: Plan, record: DelegationRecord) -> Plan:
    """Store the record, and guard each guest's first step. A later guard could leave the guest half changed."""
    recorded = {guest.vmid: guest for guest in record.guests}
    steps = list(plan.steps)
    for guest, number in _find_first_steps(plan):
        if guest.vmid in recorded:  # any other guest makes the preconditions differ
            lines = _guard_lines(guest, recorded[guest.vmid])
            steps[number] = replace(steps[number], guard=guards.extend_guard(steps[number].guard, *lines))
    return replace(plan, steps=tuple(steps), preconditions={**plan.preconditions, DELEGATION_KEY: record.to_json()})


def check_guests(record: DelegationRecord, known: Sequence[PooledGuest]) -> Iterator[Finding]:
    """Block the run if a guest has lost the pool or a tag for which it was requested."""
    for recorded in record.guests:
        same_id = [guest for guest in known if guest.id == recorded.vmid]  # standalone hosts can share a VMID
        if recorded.pool and not any(guest.pool == recorded.pool for guest in same_id):
            yield blocker(_LEFT_POOL.format(id=str(recorded.vmid), pool=recorded.pool))
        tags = {tag.lower() for guest in same_id for tag in guest.tags}
        for tag in sorted(set(recorded.tags) - tags):
            yield blocker(_LOST_TAG.format(id=str(recorded.vmid), tag=tag))


def _find_first_steps(plan: Plan) -> Iterator[tuple[ApprovedGuest, int]]:
    """Yield each guest with the number of the first step that changes it, or with that of each snapshot's deletion."""
    found = set()
    for guest in ApprovedGuests.from_stored(plan.preconditions).guests:
        for number, step in enumerate(plan.steps):
            is_own = not step.wait and guest.vmid in plan.subject_of_step(number).guests
            if is_own and (guest.vmid, number) not in found:
                found.add((guest.vmid, number))
                yield guest, number
                break


def _guard_lines(guest: ApprovedGuest, recorded: DelegatedGuest) -> Iterator[str]:
    if recorded.pool:
        yield guest_guards.require_pool(guest.vmid, recorded.pool)
    for tag in recorded.tags:
        yield guest_guards.require_tag(guest.vmid, guest.kind, guest.node, tag)


def _describe_guests(guests: Sequence[KnownGuest]) -> Text:
    """Name the pool and the tags once for all guests that share them."""
    alike: dict[tuple[str, tuple[str, ...]], list[str]] = {}
    for guest in guests:
        alike.setdefault((guest.pool, guest.tags), []).append(str(guest.id))
    descriptions = []
    for (pool, tags), vmids in alike.items():
        parts = [verbatim(", ".join(vmids))]
        if pool:
            parts.append(_IN_POOL.format(pool=pool))
        if tags:
            parts.append(_WITH_TAGS.format(n=len(tags), tags=", ".join(tags)))
        descriptions.append(join_texts(parts, " "))
    return join_texts(descriptions, "; ")


_DELEGATED = Text(
    "Delegated to {group}: {guests}",
    code="policy.delegated",
    traits=FindingTrait.CAUTION | FindingTrait.SHOWN_TO_DELEGATES,
)
_IN_POOL = Text("in pool {pool}")
_WITH_TAGS = Text("with the {n:tag|tags} {tags}")
_LEFT_POOL = Text(
    "Guest {id} is no longer in pool {pool}", code="delegation.left-pool", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_LOST_TAG = Text(
    "Guest {id} no longer has the tag {tag}", code="delegation.lost-tag", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_JUST_CHANGED = Text(
    "A guest has just been renamed or moved. Try again.",
    code="delegation.guest-changed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
