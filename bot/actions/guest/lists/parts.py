"""Split a list into the arguments and facts of its guests."""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from bot.actions.guest.facts import Args, Facts, Selected, select
from bot.cluster.changes.approved_guests import split_preconditions
from bot.core.action import AnySubcommand, ApprovedPreconditions, Change, Finding, FollowupReads, Json, Step
from bot.core.claims import Claims
from bot.core.guest_selector import GuestList, GuestSelector
from bot.core.i18n import UserError
from bot.core.introspect import field_types
from bot.core.reads import KEY_MARK, StagedReads, answers_for
from bot.core.run_result import NEVER_RAN_KEY

_PER_SNAPSHOT_FIELDS = ("volumes", "volume_snapshots")
_PER_GUEST_FIELDS = ("states", "processes", "backup_tasks", "task_logs", "freezes", "snapshots", *_PER_SNAPSHOT_FIELDS)
type _Splitter = Callable[[Any, Facts], list[GuestPart]]


@dataclass(frozen=True)
class GuestPart:
    """One guest's share of a request, as the subcommand for a single guest sees it.

    Attributes:
        snapshot: Its snapshot's name, if the guest can have a part for each of several.
    """

    subcommand: AnySubcommand
    args: Any
    facts: Facts
    snapshot: str = field(default="", kw_only=True)

    @cached_property
    def guest(self) -> Selected:
        return select(self.args, self.facts)

    @property
    def change(self) -> Change[Any, Any]:
        if self.subcommand.change is None:
            raise TypeError("only changes take a list of guests")
        return self.subcommand.change

    def check(self) -> list[Finding]:
        return self.change.check(self.args, self.facts)

    @cached_property
    def findings(self) -> Sequence[Finding]:
        return self.check()

    def plan(self) -> tuple[Step, ...]:
        return self.change.plan(self.args, self.facts)

    def claim(self, steps: tuple[Step, ...]) -> Claims | None:
        return self.change.claims(self.args, self.facts, steps)

    def preconditions(self) -> dict[str, Json]:
        return self.change.preconditions(self.args, self.facts)


def split(subcommand: AnySubcommand, args: Any, facts: Facts) -> list[GuestPart]:
    """Return each guest once, in the order typed. After approval, return the plan's guests that still exist."""
    if "accept" in vars(args):  # it is applied to the findings of the whole list
        args = replace(args, accept=None)
    if not facts.approved:
        typed = [_build_part(subcommand, replace(args, guest=selector), facts) for selector in args.guest.selectors]
        return [*{_key(part.guest): part for part in typed}.values()]
    parts = []
    marks = {NEVER_RAN_KEY: True} if facts.approved.get(NEVER_RAN_KEY) else {}
    for approved in split_preconditions(facts.approved):
        own_facts = replace(facts, approved=ApprovedPreconditions({**approved, **marks}))
        with suppress(UserError):
            parts.append(_build_part(subcommand, args, own_facts))
    return parts


def split_off_snapshot(part: GuestPart, name: str, facts: Facts) -> GuestPart:
    """Return the share of one snapshot in a guest's part. `facts` are those of the whole list."""
    key = _key(part.guest, name)
    answers: dict[str, Any] = {each: answers_for(getattr(facts, each), key) for each in _PER_SNAPSHOT_FIELDS}
    return GuestPart(part.subcommand, replace(part.args, snapshot=name), replace(part.facts, **answers), snapshot=name)


def _build_part(subcommand: AnySubcommand, args: Args, facts: Facts) -> GuestPart:
    return GuestPart(subcommand, args, facts_of(select(args, facts), facts))


def facts_of(guest: Selected, facts: Facts) -> Facts:
    """Return the facts of a list with only this guest's answers."""
    fields = [name for name in _PER_GUEST_FIELDS if name in field_types(type(facts))]
    answers: dict[str, Any] = {name: answers_for(getattr(facts, name), _key(guest)) for name in fields}
    return replace(facts, **answers)


def keyed_field(name: str, guest: Selected, snapshot: str = "") -> str:
    """Return the name under which a list requests this guest's answer."""
    return f"{name}{KEY_MARK}{_key(guest, snapshot if name in _PER_SNAPSHOT_FIELDS else '')}"


def _key(guest: Selected, snapshot: str = "") -> str:
    key = f"{guest.node}/{guest.id}"  # standalone hosts can share a VMID
    return f"{key}/{snapshot}" if snapshot else key


def followup_reads(split_list: _Splitter, args: Args, facts: Facts) -> FollowupReads:
    """Combine the guests' reads, round by round. What they share is read once."""

    def first_round(part: GuestPart) -> FollowupReads:
        return part.subcommand.followup_reads(part.args, part.facts)

    def second_round(part: GuestPart) -> FollowupReads:
        reads = first_round(part)
        return reads.then(part.facts) if isinstance(reads, StagedReads) else {}

    parts = split_list(args, facts)
    reads = _combine_reads(parts, first_round)
    if not parts or not isinstance(first_round(parts[0]), StagedReads):
        return reads
    return StagedReads(reads, lambda later: _combine_reads(split_list(args, later), second_round))


def _combine_reads(parts: Iterable[GuestPart], reads_of: Callable[[GuestPart], FollowupReads]) -> FollowupReads:
    reads: dict[str, Any] = {}
    # A member reads the configurations of an absent node in place of its own, so the members' guests come last.
    for part in sorted(parts, key=lambda part: part.guest.node in part.guest.views.ring):
        for path, by_node in reads_of(part).items():
            if path in _PER_GUEST_FIELDS:
                reads[keyed_field(path, part.guest, part.snapshot)] = by_node
            elif reads.setdefault(path, by_node) != by_node:
                reads[path] = {**reads[path], **by_node}
    return reads


def format_labels(parts: Iterable[GuestPart]) -> str:
    """Name each guest once, with the snapshots that have their own parts."""
    snapshots: dict[tuple[str, str], list[str]] = {}
    for part in parts:
        snapshots.setdefault((part.guest.label, part.guest.node), []).extend(filter(None, [part.snapshot]))
    return ", ".join(f"{label} ({', '.join(names)})" if names else label for (label, _), names in snapshots.items())


def as_argument(parts: Sequence[GuestPart]) -> GuestSelector:
    return GuestList(",".join(name_guest(part.guest) for part in parts))


def name_guest(guest: Selected) -> GuestSelector:
    """Name the guest for a command: by VMID, unless another host has the same."""
    is_shared = sum(entry.id == guest.id for entry in guest.facts.entries) > 1
    return GuestSelector(guest.entry.name if is_shared else str(guest.id))
