"""The result of a list: which guests are done, which are left, and how to go on."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from bot.actions.guest import checks, outcome
from bot.actions.guest.emergencies import account_for
from bot.actions.guest.facts import Facts
from bot.actions.guest.lists.parts import GuestPart, format_labels
from bot.actions.guest.lists.request import ListRequest
from bot.actions.guest.side_effects import is_done, with_side_effects
from bot.cluster.changes.approved_guests import ApprovedGuest, ApprovedGuests
from bot.cluster.work import Operation
from bot.core.action import Finding, Json, Report, Severity
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text, suggest
from bot.core.introspect import argument_value, format_line
from bot.core.wording.guest_label import guest_label

# These quote the headline of one guest's result, and that of the finished guests.
_NOT_DONE_CODE = "guest.not-done"
_DONE_CODE = "guest.list-done"
declare_traits(_NOT_DONE_CODE, FindingTrait.SHOWN_TO_DELEGATES)
declare_traits(_DONE_CODE, FindingTrait.SHOWN_TO_DELEGATES)


def report(kind: type[ListRequest], args: Any, before: Facts, after: Facts, failed_step: int | None = None) -> Report:
    """Judge each guest by its own report. `failed_step` is the step that failed or was not started, if any."""
    parts = kind.split(args, after)
    approved = ApprovedGuests.from_stored(after.approved)
    attempted = _attempted_guests(approved, failed_step)
    missing = _missing_guests(parts, approved)
    findings = [Finding(Severity.WARNING, _NOT_FOUND.format(guests=", ".join(missing)))] if missing else []
    done, untouched = [], []
    left: list[GuestPart] = []
    side_effects: list[Finding] = []
    rows: list[Json] = []
    logs: list[Text] = []
    web_target = None
    for part in parts:
        result = account_for(part.subcommand.report(part.args, before, part.facts), part.guest)
        rows.append({**result.data, "done": is_done(result)})
        if is_done(result):
            side_effects += [finding for finding in result.findings if result.is_final and finding not in side_effects]
            done.append(part)
            continue
        is_guest_reported = any(other.guest.entry == part.guest.entry for other in left)
        left.append(part)
        if part.facts.approved_guest not in attempted:
            if _can_repeat(part):
                untouched.append(part)
                continue
            if is_guest_reported:  # by the result of an earlier snapshot
                continue
            # Its own report would blame it for a step that it never got, and offer force.
            result = account_for(outcome.conclude(part.guest, outcome.CURRENT_STATE, is_done=False), part.guest)
        findings.append(Finding(Severity.WARNING, (result.summary or result.headline).with_code(_NOT_DONE_CODE)))
        web_target = web_target or result.web_target
        logs += result.next if part.guest.state else ()
        if result.summary:  # a side effect has become its headline
            side_effects += result.findings
        else:
            findings += result.findings

    data: dict[str, Json] = {"guests": rows}
    done_text = kind.DONE.format(guests=_describe_done(done))
    if not (left or missing):
        level = Severity.GOOD if failed_step is None else Severity.WARNING
        return with_side_effects(Report(level, done_text, data=data, is_final=True), side_effects)
    if done:
        findings.append(Finding(Severity.NOTE, done_text.with_code(_DONE_CODE)))
    level = Severity.BAD if failed_step is None else Severity.WARNING
    if all(part.guest.state is None for part in left):
        level = Severity.UNKNOWN
    names = ", ".join(filter(None, (format_labels(left), *missing)))
    headline = _LEFT.format(done=len(done), total=len(parts) + len(missing), guests=names)
    ways_on = (*logs[:1], *_ways_on(kind, args, left, untouched), *_way_after_unlock(kind, args, left, attempted))
    unfinished = Report(level, headline, findings=tuple(findings), next=ways_on, data=data, web_target=web_target)
    return with_side_effects(unfinished, side_effects)


def _attempted_guests(approved: ApprovedGuests, failed_step: int | None) -> list[ApprovedGuest]:
    attempted = []
    first_step = 0
    if failed_step is not None and approved.is_step_unsent:
        failed_step -= 1
    for guest in approved.guests:
        if failed_step is None or first_step <= failed_step:
            attempted.append(guest)
        first_step += guest.step_count
    return attempted


def _missing_guests(parts: Sequence[GuestPart], approved: ApprovedGuests) -> list[str]:
    present = [part.facts.approved_guest for part in parts]
    return [guest_label(guest.vmid, guest.name) for guest in approved.guests if guest not in present]


def _describe_done(parts: Sequence[GuestPart]) -> str:
    """Name each guest with its node, including those that HA has moved along."""
    if any(part.snapshot for part in parts):
        return format_labels(parts)
    entries = []
    for part in parts:
        partners = part.facts.approved_guest.partners
        entries.append(part.guest.entry)
        entries += [entry for entry in part.facts.entries if entry.id in partners]
    return ", ".join(
        f"{guest_type(entry.kind)} {guest_label(entry.id, entry.name)} ({entry.node})" for entry in entries
    )


def _can_repeat(part: GuestPart) -> bool:
    """Return whether the guest is as it was planned. Any other would get the list refused, or undo an emergency."""
    guest = part.guest
    approved = part.facts.approved_guest
    if approved.emergencies or (guest.node, guest.status, guest.entry.lock) != (
        approved.node,
        approved.status,
        approved.lock,
    ):
        return False
    return not (checks.check_node(guest) or any(checks.check_ha(guest, "started", "stopped", "disabled")))


def _ways_on(
    kind: type[ListRequest], args: Any, left: Sequence[GuestPart], untouched: Sequence[GuestPart]
) -> Iterator[Text]:
    repeatable = [part for part in left if _can_repeat(part)]
    if not repeatable:
        if not left or not all(part.facts.approved_guest.emergencies for part in left):
            yield _FIND_CAUSE
        return
    target = argument_value(args, "node")
    if target and not repeatable[0].guest.views.online(target):
        args = replace(args, node=None)
    yield _CONTINUE.format(command=_suggest(kind, args, repeatable))
    if 0 < len(untouched) < len(repeatable):
        failed = repeatable[: -len(untouched)]
        yield _WITHOUT.format(guests=format_labels(failed), command=_suggest(kind, args, untouched))


def _way_after_unlock(
    kind: type[ListRequest], args: Any, left: Sequence[GuestPart], attempted: Sequence[ApprovedGuest]
) -> Iterator[Text]:
    """Give the command for the remaining snapshots of locked guests. It gets no button, which would be refused now."""
    locked = []
    for part in left:
        lock = part.guest.entry.lock
        is_half_deleted = lock in Operation.DELETION.locks and part.facts.approved_guest in attempted
        if part.snapshot and lock and not is_half_deleted:  # the advice on the lock removes that one
            locked.append(part)
    if locked:
        yield _AFTER_UNLOCK.format(command=suggest(_format_line(kind, args, locked), has_button=False))


def _suggest(kind: type[ListRequest], args: Any, parts: Sequence[GuestPart]) -> Text:
    has_button = not argument_value(args, "accept")  # an override has to be typed
    return suggest(_format_line(kind, args, parts), has_button=has_button)


def _format_line(kind: type[ListRequest], args: Any, parts: Sequence[GuestPart]) -> str:
    return format_line(f"guest {kind.SUBCOMMAND.name}", kind.narrow(args, parts))


_LEFT = Text("{done} of {total} done. Left: {guests}")
_NOT_FOUND = Text(
    "No node lists these guests now: {guests}", code="guest.not-listed", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_CONTINUE = Text("To continue: {command}")
_AFTER_UNLOCK = Text("Once the lock is gone, continue with: {command}")
_WITHOUT = Text("To leave out {guests}: {command}")
_FIND_CAUSE = Text("Find the cause: {suggestion}").suggest("diagnose")
