"""The guests of a delegated plan, and whether their team can read all that it would approve."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from typing import Protocol

from bot.core.action import Finding
from bot.core.delegate_findings import WITHHELD, read_finding, screen_findings, withhold_finding
from bot.core.delegation import DELEGATION_KEY
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.plan import Plan

_PLAN_LIST_KEY = "guest_list"
_UNREADABLE_CODE = "delegation.unreadable-reason"  # it declares nothing


class _Guest(Protocol):
    @property
    def id(self) -> int: ...
    @property
    def name(self) -> str: ...


@dataclass(frozen=True)
class OwnGuests:
    """The guests that a view is about: their VMIDs, and their names in lowercase."""

    vmids: frozenset[int] = frozenset()
    names: frozenset[str] = frozenset()

    @classmethod
    def of(cls, guests: Collection[_Guest]) -> OwnGuests:
        return cls(frozenset(guest.id for guest in guests), frozenset(guest.name.lower() for guest in guests))

    @classmethod
    def of_plan(cls, plan: Plan) -> OwnGuests:
        """Return the guests that were requested, without those that HA takes along."""
        stored = plan.preconditions.get(_PLAN_LIST_KEY, [plan.preconditions])
        guests = [guest for guest in stored if isinstance(guest, dict)] if isinstance(stored, list) else []
        vmids = frozenset(int(str(guest["vmid"])) for guest in guests if "vmid" in guest)
        return cls(vmids, frozenset(str(guest.get("guest_name", "")).lower() for guest in guests))


def is_delegated(plan: Plan) -> bool:
    return DELEGATION_KEY in plan.preconditions


def can_team_read(plan: Plan) -> bool:
    """Return whether a delegate can read all steps and risks of a plan. A neighbor's fault is no risk of the plan."""
    if names_other_guests(plan):
        return False
    return all(finding.code != WITHHELD.code for finding in screen_plan_findings(plan))


def names_other_guests(plan: Plan) -> bool:
    """Return whether the plan changes or affects a known guest that was not requested. Any step may then name it."""
    effects = plan.effects
    return not effects.guests | effects.other_guests <= OwnGuests.of_plan(plan).vmids


def screen_plan_findings(plan: Plan) -> tuple[Finding, ...]:
    own = OwnGuests.of_plan(plan).vmids
    return screen_findings(_without_unattributed(plan) if plan.effects.reaches_beyond(own) else plan.findings, own)


def _without_unattributed(plan: Plan) -> Iterator[Finding]:
    """Withhold the findings that could be about any of the plan's guests. Up to 0.11.0, a plan stored no subjects."""
    for finding in plan.findings:
        if finding.is_context or finding.subject.guests:
            yield finding
        elif withheld := withhold_finding(finding):
            yield withheld


def quote_finding(plan: Plan, text: Text, finding: Finding) -> Text:
    """Fill in `{finding}`. The code of the result, which is stored with it, decides what the plan's team reads."""
    quote = text.format(finding=finding.text)
    if not is_delegated(plan):
        return quote
    shown = read_finding(finding, OwnGuests.of_plan(plan).vmids)
    if shown is finding:
        return quote
    has_only_wording = shown is not None and not finding.has(FindingTrait.SHOWN_TO_DELEGATES)
    return quote.with_code(finding.code if has_only_wording else _UNREADABLE_CODE)
