"""Plan a list of guests. The subclasses hold what depends on the subcommand."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any, ClassVar

from bot.actions.guest import claims as guest_claims
from bot.actions.guest.facts import Facts, Selected
from bot.actions.guest.lists.findings import merge_findings
from bot.actions.guest.lists.parts import GuestPart, format_labels, split
from bot.cluster.changes.approved_guests import LIST_KEY
from bot.core import overrides
from bot.core.action import AnySubcommand, Finding, Json, Severity, Step, Votes
from bot.core.claims import Claims
from bot.core.i18n import Text
from bot.core.names import NodeName


class ListRequest(ABC):
    SUBCOMMAND: ClassVar[AnySubcommand]
    SUMMARY: ClassVar[Text]
    DONE: ClassVar[Text]

    def __init__(self, args: Any, facts: Facts) -> None:
        self.args = args
        self.facts = facts
        self.listed = split(self.SUBCOMMAND, args, facts)
        self.pending = [part for part in self.listed if not self.is_in_wanted_state(part.guest)]

    @abstractmethod
    def is_in_wanted_state(self, guest: Selected, /) -> bool: ...

    @abstractmethod
    def undo(self) -> Text: ...

    @cached_property
    def parts(self) -> Sequence[GuestPart]:
        """The guests that have steps, in the order in which they run."""
        return self.pending

    def check_together(self) -> Iterator[Finding]:
        yield from ()

    def receivers(self) -> set[NodeName]:
        return set()

    def check(self) -> list[Finding]:
        if not self.pending:  # each guest's own refusal says why
            return merge_findings(self.listed)
        findings = [*self.check_together(), *merge_findings(self.parts), *self._note_skipped()]
        if "accept" in vars(self.args):
            return overrides.with_offer(findings, f"guest {self.SUBCOMMAND.name}", self.args)
        return findings

    def _note_skipped(self) -> Iterator[Finding]:
        if skipped := [part for part in self.listed if self.is_in_wanted_state(part.guest)]:
            yield Finding(Severity.NOTE, _SKIPPED.format(guests=format_labels(skipped)))

    def summary(self) -> Text:
        nodes = dict.fromkeys(part.guest.node for part in self.parts)
        return self.SUMMARY.format(guest=format_labels(self.parts), node=", ".join(nodes))

    def plan(self) -> tuple[Step, ...]:
        return tuple(step for part in self.parts for step in part.plan())

    def claim(self, steps: tuple[Step, ...]) -> Claims | None:
        claimed = []
        first = 0
        for part in self.parts:
            own_steps = part.plan()
            claims = part.claim(own_steps)
            if claims is None:
                return None
            claimed.append(guest_claims.renumber(claims, range(first, len(steps))))
            first += len(own_steps)
        # Guests that start together can break a rule that none of them breaks alone.
        return guest_claims.with_ha_arrivals(guest_claims.merge(claimed), self.facts, steps)

    def preconditions(self) -> dict[str, Json]:
        guests = [part.preconditions() | {"step_count": len(part.plan())} for part in self.parts]
        return {"cluster": guests[0]["cluster"], "config_version": guests[0]["config_version"], LIST_KEY: [*guests]}

    def votes(self) -> tuple[Votes | None, Votes | None]:
        first = self.listed[0]
        return first.change.votes(first.args, first.facts)


_SKIPPED = Text("Skipped, because they need no change: {guests}", code="guest.skipped")
