"""What forbids to tell HA anything, whatever it is: nobody to tell, nobody who says how it stands."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from bot.action import EachNode, Finding, Level, no
from bot.actions.ha import refusals
from bot.actions.ha.facts import Facts
from bot.cluster import ha_words
from bot.text import Text


def ground(facts: Facts, *asked: tuple[EachNode[Any], Text]) -> list[Finding]:
    """Without these nothing else can be said. *asked*: what else must be known, and how it is called."""
    best = facts.views.best
    if best is None:
        return [no(refusals.NO_VIEW, facts.start_advice)]
    if not best.quorate:
        return [no(refusals.NO_QUORUM.fill(present=best.total, needed=best.needed), ha_words.EXPECTED)]
    if facts.teller is None:
        return [no(refusals.NO_TELLER, ha_words.WRITES)]
    always = ((facts.ha, ha_words.ITS_STATE), (facts.services, ha_words.ITS_SERVICES))
    return [*_known(*always, *asked)]


def _known(*asked: tuple[EachNode[Any], Text]) -> Iterator[Finding]:
    yield from (no(refusals.NOT_KNOWN.fill(what=what), ha_words.AGAIN) for each, what in asked if each.any is None)


def disarmed(facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and facts.state.disarm:
        yield Finding(
            Level.WARNING, DISARMED.fill(state=facts.state.disarm), ask="ha arm" if facts.accepts_commands else ""
        )


DISARMED = Text(
    code="ha.disarmed",
    en="HA is {state}: it neither recovers nor moves anything until it is armed again",
    fr="La HA est {state} : elle ne récupère ni ne déplace rien tant qu'elle n'est pas réarmée",
)
