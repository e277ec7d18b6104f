"""What people are reminded of while HA is disarmed."""

from __future__ import annotations

from bot.action import Finding, Lasting, Level, Report
from bot.actions.ha import words
from bot.actions.ha.facts import Disarming, Facts
from bot.actions.ha.table import data
from bot.text import Refused, Text


def remind(_args: Disarming, facts: Facts) -> Report | None:
    """None once it is armed again. Raise `Refused` where nobody with quorum says: another has an old state."""
    best = facts.views.best
    if best is None or not best.quorate or facts.state is None:
        raise Refused(words.NOT_SEEN)
    if not facts.state.disarm:
        return None
    found = Finding(Level.WARNING, NOTHING, ask="ha arm")
    return Report(
        Level.WARNING, STILL.fill(state=facts.state.disarm), findings=facts.offerable([found]), data=data(facts)
    )


of = Lasting(of=lambda _args: "ha disarm", remind=remind)
STILL = Text(en="HA is still {state}", fr="La HA est encore {state}")
NOTHING = Text(
    code="ha.still-disarmed",
    en="No guest is started elsewhere when its node fails",
    fr="Aucune machine n'est redémarrée ailleurs si son nœud tombe",
)
