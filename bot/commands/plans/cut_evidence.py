"""What the BMCs report about the nodes whose power a plan cuts, for its approvers."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from bot.cluster.health.nodes.power import describe_hardware
from bot.cluster.operations.measures.observation import Observation
from bot.cluster.operations.measures.observed_measures import with_power_states
from bot.commands.cluster_access import LoadedMeasures
from bot.commands.plans.step_commands import cuts_power
from bot.core.action import Finding, PerNode, Severity
from bot.core.bmc import BmcState, Power
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import NodeName
from bot.core.node_access import BmcClient
from bot.core.plan import Plan
from bot.core.times.parsing import format_timestamp


def with_cut_evidence(
    plan: Plan, bmcs: BmcClient | None, load_measures: Callable[[], LoadedMeasures] | None = None
) -> Plan:
    """Add each BMC's reading and faults. No check depends on them, so a slow event log is not waited for."""
    reads = {step.on: BmcState.DETAILS for step in plan.steps if cuts_power(step)}
    if bmcs is None or not reads:
        return plan
    states = bmcs.start_reads(reads, is_fresh=False)()
    if load_measures:
        _record_faults(states, load_measures)
    alike: dict[tuple[str, ...], dict[NodeName, BmcState]] = {}
    for node, state in states.by_node.items():
        if state.power is Power.ON:
            faults = tuple(text.render("en") for text in describe_hardware(state))
            alike.setdefault(faults, {})[node] = state
        elif state.power is Power.CHANGING:  # if it is off, the command's own checks say so
            alike[node,] = {node: state}
    return replace(plan, findings=(*plan.findings, *map(_describe, alike.values())))


def _record_faults(states: PerNode[BmcState], load_measures: Callable[[], LoadedMeasures]) -> None:
    """Keep the faults for the card that boots the node again. Its BMC may no longer report them by then."""
    with suppress(UserError):  # no check depends on them
        record = load_measures()
        measures = with_power_states(record.measures, Observation({BmcState: states}, record.at_us))
        if measures != record.measures:
            record.store(measures)


def _describe(states: dict[NodeName, BmcState]) -> Finding:
    """State once what these BMCs all report, with the time of the oldest reading."""
    oldest = min(states.values(), key=lambda state: state.read_at_us)
    source = f"BMC, {format_timestamp(oldest.read_at_us)}" if oldest.read_at_us else "BMC"
    if len(states) > 1:
        reading = _ALL_ON.format(nodes=", ".join(states), source=source)
    else:
        reading = (_ON if oldest.power is Power.ON else _CHANGING).format(node=next(iter(states)), source=source)
    text = join_texts([reading, *describe_hardware(oldest)], ". ")
    return Finding(Severity.NOTE, text.with_code("power.evidence"))


_ALL_ON = Text("{nodes} are on ({source})")
_ON = Text("{node} is on ({source})")
_CHANGING = Text("{node} is powering on or off ({source})")
declare_traits("power.evidence", FindingTrait.CAUTION | FindingTrait.NEVER_MERGED)
