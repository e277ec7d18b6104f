"""Split a list into the arguments and facts of its guests."""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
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

_PER_GUEST_FIELDS = ("states", "processes", "backup_tasks", "task_logs", "snapshots", "volumes", "volume_snapshots")


@dataclass(frozen=True)
class GuestPart:
    """One guest's share of a request, as the subcommand for a single guest sees it."""

    subcommand: AnySubcommand
    args: Any
    facts: Facts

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


def _build_part(subcommand: AnySubcommand, args: Args, facts: Facts) -> GuestPart:
    key = _key(select(args, facts))
    fields = [name for name in _PER_GUEST_FIELDS if name in field_types(type(facts))]
    answers: dict[str, Any] = {name: answers_for(getattr(facts, name), key) for name in fields}
    return GuestPart(subcommand, args, replace(facts, **answers))


def _key(guest: Selected) -> str:
    return f"{guest.node}/{guest.id}"  # standalone hosts can share a VMID


def followup_reads(subcommand: AnySubcommand, args: Args, facts: Facts) -> FollowupReads:
    """Combine the guests' reads, round by round. What they share is read once."""

    def first_round(part: GuestPart) -> FollowupReads:
        return subcommand.followup_reads(part.args, part.facts)

    def second_round(part: GuestPart) -> FollowupReads:
        reads = first_round(part)
        return reads.then(part.facts) if isinstance(reads, StagedReads) else {}

    parts = split(subcommand, args, facts)
    reads = _combine_reads(parts, first_round)
    if not parts or not isinstance(first_round(parts[0]), StagedReads):
        return reads
    return StagedReads(reads, lambda later: _combine_reads(split(subcommand, args, later), second_round))


def _combine_reads(parts: Iterable[GuestPart], reads_of: Callable[[GuestPart], FollowupReads]) -> FollowupReads:
    reads: dict[str, Any] = {}
    # A member reads the configurations of an absent node in place of its own, so the members' guests come last.
    for part in sorted(parts, key=lambda part: part.guest.node in part.guest.views.ring):
        for path, by_node in reads_of(part).items():
            if path in _PER_GUEST_FIELDS:
                reads[f"{path}{KEY_MARK}{_key(part.guest)}"] = by_node
            elif reads.setdefault(path, by_node) != by_node:
                reads[path] = {**reads[path], **by_node}
    return reads


def format_labels(parts: Iterable[GuestPart]) -> str:
    return ", ".join(part.guest.label for part in parts)


def as_argument(parts: Sequence[GuestPart]) -> GuestSelector:
    """Name the guests for a command: by VMID, unless another host has the same."""
    words = []
    for part in parts:
        is_shared = sum(entry.id == part.guest.id for entry in part.facts.entries) > 1
        words.append(part.guest.entry.name if is_shared else str(part.guest.id))
    return GuestList(",".join(words))
