"""maintenance: which nodes are in it, since when, and what HA moved away from them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from bot.action import EachNode, Finding, Level, NoArgs, Report
from bot.actions.maintenance import facts as seen
from bot.actions.maintenance import standing, words
from bot.actions.maintenance.consequences import named, stay_away
from bot.actions.maintenance.table import data, table
from bot.cluster.ha_log import HaLog
from bot.cluster.silence import silent
from bot.moments import moment
from bot.names import NodeName
from bot.text import Text


@dataclass(frozen=True, kw_only=True)
class Facts(seen.Facts):
    log: EachNode[HaLog]

    def since_us(self, node: NodeName) -> int | None:
        """By the last word of any manager on it: another node may have been master then."""
        said = (log.since_us(node) for log in self.log.by_node.values())
        return max((at_us for at_us in said if at_us is not None), default=None)


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    if facts.views.best is None or facts.state is None or facts.managers is None:
        unheard = tuple(silent(*one) for one in facts.quorum.silent.items())
        return Report(
            Level.UNKNOWN, NOT_SEEN, findings=unheard, next=(words.typed("status"),), data={"maintenance": None}
        )
    there = [node for node in facts.nodes if node in facts.others_in]
    headline = SOME.fill(nodes=", ".join(there)) if there else NONE
    master = facts.master_problem
    return Report(
        Level.BAD if master else Level.WARNING if there else Level.GOOD,
        NO_MASTER.fill(summary=headline) if master else headline,
        findings=(
            *([master] if master else []),
            *facts.offerable(_of(node, facts) for node in there),
            *(one for node in there for one in stay_away(facts.staying_away(node), node)),
            *_disarmed(facts),
            *standing.managed(facts),
        ),
        tables=(table(facts),),
        data={**data(facts), "since_us": {node: facts.since_us(node) for node in there}},
    )


def _of(node: NodeName, facts: Facts) -> Finding:
    since_us = facts.since_us(node)
    since = SINCE.fill(moment=moment(since_us)) if since_us is not None else SINCE_UNKNOWN
    if not facts.is_asked(node):
        return Finding(Level.NOTE, BY_ITSELF.fill(node=node, since=since))
    away = [sid for sid in facts.at_home(node) if facts.where(sid) != node]
    text = IN if away else IN_EMPTY
    return Finding(
        Level.WARNING, text.fill(node=node, since=since, services=named(away)), TO_END, ask=words.leave(node)
    )


def _disarmed(facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and facts.state.disarm:
        yield Finding(
            Level.WARNING, DISARMED.fill(state=facts.state.disarm), words.ARM if facts.accepts_commands else None
        )


NOT_SEEN = Text(
    en="No node says what HA does, so nobody can tell which nodes are in maintenance",
    fr="Aucun nœud ne dit ce que fait la HA ; on ne sait pas quels nœuds sont en maintenance",
)
NONE = Text(en="No node is in maintenance", fr="Aucun nœud n'est en maintenance")
NO_MASTER = Text(en="HA has no active master. {summary}", fr="La HA n'a pas de maître actif. {summary}")
SOME = Text(en="In maintenance: {nodes}", fr="En maintenance : {nodes}")
IN = Text(
    code="maintenance.enabled",
    en="{node} is in maintenance {since}. HA moves back when it ends: {services}",
    fr="{node} est en maintenance {since}. La HA ramène à la fin : {services}",
)
IN_EMPTY = Text(
    code="maintenance.enabled-nothing-returns",
    en="{node} is in maintenance {since}. HA has nothing to move back{services}",
    fr="{node} est en maintenance {since}. La HA n'a rien à ramener{services}",
)
BY_ITSELF = Text(
    code="maintenance.node-shutting-down",
    en="{node} moves its services away {since} because it shuts down, or is about to leave: nobody asked for maintenance",
    fr="{node} déplace ses services {since} parce qu'il s'arrête, ou en sort : personne n'a demandé de maintenance",
)
SINCE = Text(en="since {moment}", fr="depuis {moment}")
SINCE_UNKNOWN = Text(en="(no log says since when)", fr="(aucun journal ne dit depuis quand)")
TO_END = Text(en="To take it out again:", fr="Pour l'en sortir :")
DISARMED = Text(
    code="maintenance.ha-disarmed", en="HA is {state}: it moves nothing", fr="La HA est {state} : elle ne déplace rien"
)
