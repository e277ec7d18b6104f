"""What the BMCs report about the nodes whose power a plan cuts, for its approvers."""

from __future__ import annotations

from dataclasses import replace

from bot.cluster.health.power import describe_hardware
from bot.commands.gather import BmcClient
from bot.commands.step_commands import cuts_power
from bot.core.action import Finding, Severity
from bot.core.bmc import BmcState, Power
from bot.core.i18n import Text, join_texts
from bot.core.plan import Plan
from bot.core.timeparse import format_timestamp


def with_cut_evidence(plan: Plan, bmcs: BmcClient | None) -> Plan:
    """Add each BMC's reading and faults. No check depends on them, so a slow event log is not waited for."""
    reads = {step.on: BmcState.DETAILS for step in plan.steps if cuts_power(step)}
    if bmcs is None or not reads:
        return plan
    evidence = []
    for node, state in bmcs.start_reads(reads, is_fresh=False)().by_node.items():
        if state.power is Power.OFF:  # the command's own checks say so
            continue
        source = f"BMC, {format_timestamp(state.read_at_us)}" if state.read_at_us else "BMC"
        reading = (_ON if state.power is Power.ON else _CHANGING).format(node=node, source=source)
        text = join_texts([reading, *describe_hardware(state)], ". ")
        evidence.append(Finding(Severity.NOTE, text.with_code("power.evidence")))
    return replace(plan, findings=(*plan.findings, *evidence))


_ON = Text("{node} is on ({source})")
_CHANGING = Text("{node} is powering on or off ({source})")
