"""Whether the nodes of a plan's steps would start them at all: by its own clock a node starts nothing later than a ticket says."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from bot.action import NOT_ASKED, EachNode, Finding, no
from bot.cluster.clock import Clock
from bot.look import Look
from bot.names import NodeName
from bot.run import START_WITHIN_S
from bot.text import Text

SENT_S = 10  # what is on its way for that long must still be in time
_US = 1_000_000


@dataclass(frozen=True)
class Clocks:
    clocks: EachNode[Clock] = NOT_ASKED


def ahead(look: Look, nodes: Iterable[NodeName]) -> tuple[Finding, ...]:
    """A blocking finding for each of *nodes* whose clock is so far ahead that it would refuse every step as too late.

    A node that does not say it forbids nothing: its own look at the clock still comes before each step.
    """
    asked: Clocks = look.gather(Clocks, lambda _none: {"clocks": dict.fromkeys(nodes, Clock.ARGV)})
    return tuple(_finding(node, own) for node, own in asked.clocks.by_node.items() if _is_ahead(own))


def _is_ahead(own: Clock) -> bool:
    return own.offset_us - own.error_us >= (START_WITHIN_S - SENT_S) * _US


def _finding(node: NodeName, own: Clock) -> Finding:
    text = AHEAD.fill(node=node, seconds=f"{own.offset_us / _US:.0f}", limit=START_WITHIN_S)
    return no(text, SET_CLOCK.fill(node=node))


AHEAD = Text(
    code="node.clock-ahead-of-bot",
    en="The clock of {node} is {seconds} s ahead of the bot's: there every step would be too late, for {limit} s is what it has",
    fr="L'horloge de {node} avance de {seconds} s sur celle du bot : là, chaque étape arriverait trop tard, car elle a {limit} s",
)
SET_CLOCK = Text(
    en="On {node}, and on the bot's own host, for either may be wrong: chronyc tracking; systemctl restart chrony",
    fr="Sur {node}, et sur l'hôte du bot, car les deux peuvent se tromper : chronyc tracking ; systemctl restart chrony",
)
