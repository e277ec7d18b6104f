"""maintenance leave NODE: HA may use NODE again, and moves back what it moved away."""

from __future__ import annotations

from bot.action import Json, Step
from bot.actions.maintenance import change
from bot.actions.maintenance import words as said
from bot.actions.maintenance.facts import Args, Facts
from bot.text import Text

votes = change.votes


def words(args: Args, facts: Facts) -> Text:
    return WORDS.fill(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """There is nothing to wait for while the node is off, or HA disarmed: what was told is done later."""
    told = change.tell(args, facts, change.LEAVE, TELL)
    if not facts.views.online(args.node) or (facts.state and facts.state.disarm):
        return (told,)
    return told, change.wait(args, facts, change.LEAVE, facts.at_home(args.node))


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    return {**change.rests_on(args, facts), "back": [*facts.at_home(args.node)]}


def undo(args: Args, _facts: Facts) -> Text:
    return change.back(said.enter(args.node))


WORDS = Text(
    en="Take {node}, of {cluster}, out of HA's maintenance mode",
    fr="Sortir {node}, de {cluster}, du mode maintenance de la HA",
)
TELL = Text(
    en="Tell HA that the maintenance of {node} is over",
    fr="Dire à la HA que la maintenance de {node} est finie",
)
