"""maintenance enter NODE: HA moves its services away from NODE, and places none there until somebody ends it."""

from __future__ import annotations

from bot.action import Json, Step
from bot.actions.maintenance import change
from bot.actions.maintenance import words as said
from bot.actions.maintenance.facts import Args, Facts
from bot.actions.maintenance.room import Room
from bot.text import Text

votes = change.votes


def words(args: Args, facts: Facts) -> Text:
    return WORDS.fill(node=args.node, cluster=facts.views.name)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """What HA's rules keep there is not waited for."""
    sids = Room(args.node, facts).leaving
    return change.tell(args, facts, change.ENTER, TELL), change.wait(args, facts, change.ENTER, sids)


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    return change.rests_on(args, facts)


def undo(args: Args, _facts: Facts) -> Text:
    return change.back(said.leave(args.node))


WORDS = Text(
    en="Put {node}, of {cluster}, into HA's maintenance mode",
    fr="Mettre {node}, de {cluster}, en mode maintenance de la HA",
)
TELL = Text(
    en="Tell HA that {node} goes into maintenance: it moves its services away",
    fr="Dire à la HA que {node} entre en maintenance : elle en déplace ses services",
)
