"""Plan a list of guests. The subclasses hold what depends on the subcommand."""

from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, ClassVar

from bot.actions.guest import checks, copies, reboot, shutdown, timed_force
from bot.actions.guest import claims as guest_claims
from bot.actions.guest.facts import Facts, Selected
from bot.actions.guest.lists.parts import GuestPart, as_argument, format_labels, split
from bot.actions.guest.subjects import name_guests
from bot.cluster.changes.approved_guests import LIST_KEY
from bot.core import overrides
from bot.core.action import AnySubcommand, Finding, Json, Severity, Step, Votes
from bot.core.claims import Claims
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName
from bot.core.overrides import CAN_ACCEPT

_WITHOUT_NAME = frozenset(
    text.code
    for text in (
        checks.PENDING,
        reboot.BY_HA,
        reboot.HA_RELEASES,
        shutdown.BY_HA,
        shutdown.STARTS_AT_BOOT,
        timed_force.HA_RELEASES,
        copies.NOT_CHECKED,
    )
)
_DOWNTIME = frozenset(
    text.code
    for text in (shutdown.DOWNTIME, reboot.DOWNTIME, timed_force.STAYS_OFF, timed_force.BOOTS, timed_force.LOSES_DATA)
)


class ListRequest(ABC):
    SUBCOMMAND: ClassVar[AnySubcommand]
    SUMMARY: ClassVar[Text]
    DONE: ClassVar[Text]

    def __init__(self, args: Any, facts: Facts) -> None:
        self.args = args
        self.facts = facts
        self.listed = self.split(args, facts)
        self.pending = [part for part in self.listed if not self.skips(part)]

    @classmethod
    def is_list(cls, args: Any) -> bool:
        return "," in args.guest

    @classmethod
    def split(cls, args: Any, facts: Facts) -> list[GuestPart]:
        return split(cls.SUBCOMMAND, args, facts)

    @classmethod
    def narrow(cls, args: Any, parts: Sequence[GuestPart]) -> Any:
        """Return the arguments of a request for only these parts."""
        return replace(args, guest=as_argument(parts))

    def skips(self, part: GuestPart) -> bool:
        return self.is_in_wanted_state(part.guest)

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
            return self._merge_findings(self.listed)
        findings = [*self.check_together(), *self._merge_findings(self.parts)]
        if skipped := [part for part in self.listed if self.skips(part)]:
            findings.append(self.note_skipped(skipped))
        if "accept" in vars(self.args):
            return overrides.with_offer(findings, f"guest {self.SUBCOMMAND.name}", self.args)
        return findings

    def note_skipped(self, skipped: Sequence[GuestPart]) -> Finding:
        return Finding(Severity.NOTE, _SKIPPED.format(guests=format_labels(skipped)))

    def findings_of(self, part: GuestPart) -> Iterable[Finding]:
        return part.findings

    def _merge_findings(self, parts: Iterable[GuestPart]) -> list[Finding]:
        """Combine the guests' findings, so that each is stated once and names the guests that it is about."""
        alike: dict[Hashable, list[tuple[GuestPart, Finding]]] = {}
        for part in parts:
            for finding in name_guests([*self.findings_of(part)], [part.guest.id]):
                if finding.code != CAN_ACCEPT.code:  # its command would leave out the other guests
                    alike.setdefault(_merge_key(finding), []).append((part, finding))
        return [_merge(*zip(*group, strict=True)) for group in alike.values()]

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


def _lists_guests(finding: Finding) -> bool:
    return finding.text.placeholders == {"guests"}


def _merge_key(finding: Finding) -> Hashable:
    text = finding.text
    if finding.code in _DOWNTIME or _lists_guests(finding):
        text = text.format(guest="", guests="")
    wording = (part.render("en") for part in (text, finding.fix, finding.question) if part)
    return (*wording, finding.level, finding.blocks, finding.override, finding.command)


def _merge(parts: Sequence[GuestPart], findings: Sequence[Finding]) -> Finding:
    first = findings[0]
    text = first.text
    if first.code in _WITHOUT_NAME:
        text = ABOUT.format(guests=format_labels(parts), finding=text).with_code(first.code)
    elif first.code in _DOWNTIME and len(parts) > 1:
        text = text.format(guest=_EACH.format(guests=format_labels(parts)))
    elif _lists_guests(first):
        values = (finding.text.values["guests"] for finding in findings)
        names = (value if isinstance(value, Text) else verbatim(str(value)) for value in values)
        text = text.format(guests=join_texts({name.render("en"): name for name in names}.values(), ", "))
    vmids = dict.fromkeys(vmid for finding in findings for vmid in finding.subject.guests)
    return replace(first, text=text, subject=replace(first.subject, guests=tuple(vmids)))


_SKIPPED = Text(
    "Skipped, because they need no change: {guests}", code="guest.skipped", traits=FindingTrait.SHOWN_TO_DELEGATES
)


ABOUT = Text("{guests}: {finding}")
_EACH = Text("Each of {guests}")
