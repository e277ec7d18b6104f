"""What a plan does, as the typed values from which rights follow.

They are a view of what the plan stores: its claims, the subjects of its findings and the risks that were accepted.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from bot.core.action import Finding
from bot.core.claims import Claims, EndedRun, vmid_of
from bot.core.finding_traits import FindingTrait
from bot.core.overrides import is_shared_risk


@dataclass(frozen=True, kw_only=True)
class Effects:
    """A plan's effects.

    Attributes:
        claims: The storage and memory that it uses, among all that it holds. With None, it holds the whole cluster.
        guests: The VMIDs that it is meant to change.
        other_guests: The further ones that it may move, stop or harm, also through HA.
        has_unknown_guests: Whether HA may move guests that the plan cannot name.
        halts_other_run: Whether it halts a rollout, or makes an approved request impossible.
        accepted: The risks that the requester accepted, as words of `--accept`.
    """

    claims: Claims | None
    guests: frozenset[int]
    other_guests: frozenset[int]
    has_unknown_guests: bool
    halts_other_run: bool
    accepted: frozenset[str]

    @property
    def ended_runs(self) -> tuple[EndedRun, ...]:
        return self.claims.ended_runs if self.claims else ()

    @property
    def accepts_shared_risk(self) -> bool:
        return any(is_shared_risk(risk) for risk in self.accepted)

    @property
    def ends_foreign_run(self) -> bool:
        return self.halts_other_run or any(not run.is_own for run in self.ended_runs)

    def reaches_beyond(self, vmids: Collection[int]) -> bool:
        """Return whether it may affect any other guest."""
        if self.claims is None or self.has_unknown_guests:
            return True
        return not (self.guests | self.other_guests).issubset(vmids)

    def stays_within(self, vmids: Collection[int]) -> bool:
        """Return whether only the owners of these guests bear its consequences."""
        return not (self.reaches_beyond(vmids) or self.accepts_shared_risk or self.ends_foreign_run)


def derive_effects(
    claims: Claims | None, unclaimed_guests: frozenset[int], findings: Sequence[Finding], accepted: Collection[str]
) -> Effects:
    guests = _list_changed(claims) if claims else unclaimed_guests
    affected = {vmid for _node, vmid in claims.arrivals} if claims else set()
    has_unknown_guests = False
    risks = set(accepted)
    for finding in findings:
        if finding.override and not finding.blocks:  # up to 0.11.0, a plan had no other record of the risk
            risks.add(finding.override)
        if _is_effect(finding):
            affected.update(finding.subject.guests)
        if finding.has(FindingTrait.MOVES_GUESTS) and not finding.subject.guests:
            has_unknown_guests = True
    return Effects(
        claims=claims,
        guests=guests,
        other_guests=frozenset(affected - guests),
        has_unknown_guests=has_unknown_guests,
        halts_other_run=any(finding.has(FindingTrait.ENDS_OTHER_RUN) for finding in findings),
        accepted=frozenset(risks),
    )


def _list_changed(claims: Claims) -> frozenset[int]:
    """Leave out the guests that a guest plan only depends on."""
    keys = {step.guest for step in claims.steps} if claims.steps else claims.guests
    return frozenset(map(vmid_of, keys))


def _is_effect(finding: Finding) -> bool:
    """Take every warning of a change for its effect, unless it comes from a health check."""
    if finding.is_context:
        return False
    return finding.is_risk or finding.has(FindingTrait.MOVES_GUESTS)
