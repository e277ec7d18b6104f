"""Refuse a plan if a node's clock would make it reject the steps."""

from collections.abc import Iterable
from dataclasses import dataclass

from bot.cluster.host.clock import Clock
from bot.commands.reads.gather import FactCollector
from bot.core.action import NOT_QUERIED, Finding, PerNode, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.step_ticket import START_WITHIN_S
from bot.core.units import SECOND_US

_TRANSIT_MARGIN_S = 10  # a ticket must still be valid after this long in transit
_MAX_AHEAD_US = (START_WITHIN_S - _TRANSIT_MARGIN_S) * SECOND_US

CLOCK_AHEAD = Text(
    "The clock of {node} is {seconds} s ahead of the bot's. Steps expire after {limit} s, so the node would "
    "reject them.",
    code="node.clock-ahead-of-bot",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
SET_CLOCK = Text("On both {node} and the bot's host, run: chronyc tracking; systemctl restart chrony")


@dataclass(frozen=True)
class ClockFacts:
    clocks: PerNode[Clock] = NOT_QUERIED


def check_clocks(collector: FactCollector, nodes: Iterable[NodeName]) -> tuple[Finding, ...]:
    """Return a blocker for each node whose clock is so far ahead that it would reject every ticket as expired.

    An unreadable clock does not block, because the node still checks the deadline before each step.
    """
    reads = {}
    for node in nodes:
        known = collector.clocks.by_node.get(node)
        is_cleared = known is not None and known.offset_us + known.error_us < _MAX_AHEAD_US
        if not is_cleared:
            reads[node] = Clock.ARGV
    facts: ClockFacts = collector.gather(ClockFacts, lambda _facts: {"clocks": reads})

    findings = []
    for node, clock in facts.clocks.by_node.items():
        if clock.offset_us - clock.error_us >= _MAX_AHEAD_US:
            text = CLOCK_AHEAD.format(node=node, seconds=f"{clock.offset_us / SECOND_US:.0f}", limit=START_WITHIN_S)
            findings.append(blocker(text, SET_CLOCK.format(node=node)))
    return tuple(findings)
