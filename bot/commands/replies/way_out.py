"""Add the way out to any reply about a node that does not respond.

A power cut is offered only after its own checks have passed, so its button is not refused.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from bot.cluster.health.nodes.power import describe_hardware, reading_of
from bot.cluster.impact.facts import ImpactFacts, followup_facts
from bot.cluster.impact.outage import assess_outages
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.pve.run_record import RunRecords
from bot.cluster.quorum.forcing import advise_from_power
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.button_check import ButtonCheck
from bot.core.action import (
    NOT_QUERIED,
    Finding,
    FollowupReads,
    PerNode,
    Report,
    Severity,
)
from bot.core.bmc import BmcState, Power
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text, join_texts, suggest
from bot.core.introspect import argument_value
from bot.core.names import NodeName


@dataclass(frozen=True)
class _Facts(ImpactFacts):
    bmc: PerNode[BmcState] = NOT_QUERIED
    records: PerNode[RunRecords] = NOT_QUERIED

    @property
    def bmc_states(self) -> PerNode[BmcState]:
        return self.bmc


def find_silent_subject(args: Any, report: Report, collector: FactCollector) -> NodeName | None:
    """Return the silent node that a command names, that its reply about a guest names, or whose vote it lacks."""
    silent = [node for node, verdict in report.verdicts.items() if verdict.is_silent]
    names = [argument_value(args, "node")]
    if argument_value(args, "guest") or argument_value(args, "sid"):
        texts = (report.headline, *(finding.text for finding in report.findings if finding.blocks))
        names += [text.values.get("node") for text in texts]
    named = [node for node in silent if node in names]
    if named:
        return named[0]
    lacks_quorum = any(finding.blocks and finding.has(FindingTrait.NO_QUORUM) for finding in report.findings)
    if not (lacks_quorum and collector.bmcs):
        return None
    reads = {node: BmcState.POWER for node in silent if node in collector.bmcs.configured}
    states = collector.bmcs.start_reads(reads, is_fresh=False)().by_node
    return next((node for node, state in states.items() if state.power is Power.ON), None)


def point_to_impact(report: Report, node: NodeName) -> Report:
    """Name the way out in a cluster without BMCs, where further reads could not tell why the node is silent."""
    if _leads_on(report):
        return report
    return replace(report, next=(_IF_DOWN.format(node=node), *report.next))


def add_way_out(report: Report, node: NodeName, buttons: ButtonCheck) -> Report:
    """Add the node's verdict and the commands that lead on, as far as the report lacks them."""
    readings = filter(None, map(reading_of, report.findings))
    if any(reading.node == node and reading.power in {Power.OFF, None} for reading in readings):
        return report  # it has the verdict, and there is no power cut to offer

    facts: _Facts = buttons.collector.gather(_Facts, partial(_followups, node))
    verdicts = {silent: facts.verdict(silent) for silent in buttons.silent_nodes}
    report = replace(report, verdicts={**report.verdicts, **verdicts})  # now with what the BMCs report
    verdict = facts.verdict(node)
    if verdict.is_running or (facts.views.ids and node not in facts.views.ids):
        return report
    has_open_run = facts.records.any is not None and node in facts.records.any.by_node
    if verdict.is_on_but_silent and (has_open_run or verdict.power is Power.CHANGING):
        may_boot = Finding(Severity.NOTE, _MAY_BOOT.format(node=node), _CONSOLE_FIRST.format(node=node))
        return _insert(report, [*_state_verdict(report, verdict), may_boot])

    if any(other.is_on_but_silent for other in verdicts.values()):
        findings = tuple(_without_stale_advice(finding, node, buttons.passes) for finding in report.findings)
        report = replace(report, findings=findings)
    if not verdict.is_on_but_silent:
        if verdict.is_off and not facts.views.ring:  # `impact` needs a member
            return report
        next_step = [] if _leads_on(report) else [_next_command(verdict)]
        return _insert(report, [*_state_verdict(report, verdict), *next_step])

    offers = list(_offer_power_cuts(verdict, facts, buttons.passes))
    additions = [*_state_verdict(report, verdict), *(offers or [_advise_check(report, verdict, facts)])]
    return _insert(report, additions)


def _leads_on(report: Report) -> bool:
    """Return whether the report already has a button towards getting a node that is down, or its guests, back."""
    commands = (*report.commands, *(finding.command for finding in report.findings))
    return any(command.startswith(("impact", "recover", "expected", "power ", "return")) for command in commands)


def _followups(node: NodeName, facts: _Facts) -> FollowupReads:
    records = {facts.views.lowest_node: RunRecords.ARGV} if facts.views.ring else {}
    return {**followup_facts(facts, node), "records": records, "bmc": facts.views.bmc_reads(BmcState.DETAILS)}


def _offer_power_cuts(verdict: NodeVerdict, facts: _Facts, passes: Callable[[str], bool]) -> Iterator[Finding]:
    """Offer none for a node that may be working in a quorate partition."""
    node = verdict.node
    if verdict.may_be_quorate:
        return
    _, force_quorum = advise_from_power(facts.views) or (None, "")
    if "--fence" in force_quorum and passes(force_quorum):
        yield _offer(_RESTORE_QUORUM, node, force_quorum)
    outage = assess_outages(facts, [node])[0]
    recover = outage.recover_command(fence=True)
    if outage.can_recover and passes(recover):
        yield _offer(_RECOVER, node, recover)
    if passes(f"power cycle {node}"):
        yield _offer(_CYCLE, node, f"power cycle {node}")
    elif passes(verdict.next_command):
        yield _offer(_POWER_OFF, node, verdict.next_command)


def _offer(text: Text, node: NodeName, command: str) -> Finding:
    return Finding(Severity.NOTE, text.format(node=node), suggest(command), command=command)


def _next_command(verdict: NodeVerdict) -> Finding:
    return _offer(_FIND_QUORUM if verdict.may_be_quorate else _SEE_GUESTS, verdict.node, verdict.next_command)


def _advise_check(report: Report, verdict: NodeVerdict, facts: _Facts) -> Finding:
    """Name what a person has to do where no power cut is offered."""
    if not verdict.may_be_quorate:
        return Finding(Severity.NOTE, _BY_HAND.format(node=verdict.node))
    fix, _ = advise_from_power(facts.views) or (_CONSOLE_FIRST.format(node=verdict.node), "")
    is_given = any(finding.fix and finding.fix.is_from(fix) for finding in report.findings)
    return replace(_next_command(verdict), fix=None if is_given else fix)


def _state_verdict(report: Report, verdict: NodeVerdict) -> Iterator[Finding]:
    if verdict.bmc is None or any(reading_of(finding) for finding in report.findings):
        return
    statement = verdict.describe(with_time=False)
    texts = (report.headline, *(finding.text for finding in report.findings))
    parts = describe_hardware(verdict.bmc)
    if not any(text.includes(statement) for text in texts):
        parts.insert(0, verdict.describe())
    if parts:
        yield Finding(Severity.NOTE, join_texts(parts, ". ").with_code("remedy.evidence"))


def _without_stale_advice(finding: Finding, node: NodeName, passes: Callable[[str], bool]) -> Finding:
    """Drop the advice of a refusal that knew only that the node is absent, and any that would be refused."""
    is_absence = finding.has(FindingTrait.NODE_ABSENT) and finding.text.values.get("node") == node
    would_be_refused = bool(finding.command) and not passes(finding.command)
    if would_be_refused or (finding.blocks and is_absence):
        return replace(finding, fix=None, command="")
    return finding


def _insert(report: Report, additions: Sequence[Finding]) -> Report:
    """Put the additions below the first finding, where a phone still shows them."""
    offered = [set(finding.command.split()) for finding in report.findings if finding.command]
    new = [finding for finding in additions if set(finding.command.split()) not in offered]
    return replace(report, findings=(*report.findings[:1], *new, *report.findings[1:]))


_RECOVER = Text(
    "If {node} is frozen, cut its power and start its guests elsewhere",
    code="remedy.recover",
    traits=FindingTrait.WAY_OUT,
)
_RESTORE_QUORUM = Text(
    "If {node} is frozen, cut its power and restore quorum", code="remedy.expected", traits=FindingTrait.WAY_OUT
)
_CYCLE = Text(
    "To restart a frozen {node}, which kills any guest that still runs there",
    code="remedy.power-cycle",
    traits=FindingTrait.WAY_OUT,
)
_POWER_OFF = Text("If {node} is frozen, cut its power", code="remedy.power-off", traits=FindingTrait.WAY_OUT)
_BY_HAND = Text(
    "The bot cannot offer you a power cut of {node}. If it is frozen, use its BMC or its power button",
    code="remedy.by-hand",
    traits=FindingTrait.WAY_OUT,
)
_SEE_GUESTS = Text(
    "To see which guests are down with {node}, and how to recover them",
    code="remedy.impact",
    traits=FindingTrait.WAY_OUT,
)
_FIND_QUORUM = Text("{node} may be working out of the bot's reach", code="remedy.diagnose", traits=FindingTrait.WAY_OUT)
_MAY_BOOT = Text("{node} may be starting or shutting down", code="remedy.may-boot", traits=FindingTrait.WAY_OUT)
_CONSOLE_FIRST = Text("First check its console. Only if it is frozen, use `power cycle {node}`")
# Without the node, which `impact` refuses once it has been removed.
_IF_DOWN = Text("If {node} is down or frozen, see how to recover its guests: {suggestion}").suggest("impact")
declare_traits("remedy.evidence", FindingTrait.WAY_OUT)
