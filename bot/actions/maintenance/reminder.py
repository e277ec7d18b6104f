"""Whether a node that was put into maintenance still is, asked of the cluster: what the reminder says."""

from __future__ import annotations

from bot.action import Finding, Lasting, Level, Report
from bot.actions.maintenance import words
from bot.actions.maintenance.consequences import named
from bot.actions.maintenance.facts import Args, Facts
from bot.text import Refused, Text


def remind(args: Args, facts: Facts) -> Report | None:
    """None: it is over. Raise `Refused` where nobody can say."""
    if facts.views.best is None or not facts.views.best.quorate or facts.state is None or facts.managers is None:
        raise Refused(NOT_SEEN.fill(node=args.node))
    if args.node not in facts.views.ids or not facts.is_asked(args.node):
        return None
    away = [sid for sid in facts.at_home(args.node) if facts.where(sid) != args.node]
    found = [Finding(Level.WARNING, AWAY.fill(services=named(away), node=args.node))] if away else []
    master = facts.master_problem
    end = master or Finding(Level.NOTE, END, ask=words.leave(args.node))
    return Report(
        Level.WARNING,
        STILL.fill(node=args.node, cluster=facts.views.name),
        findings=(*found, end),
        next=(words.STATUS,) if master else (words.typed(words.leave(args.node)), words.STATUS),
    )


of = Lasting(of=lambda args: args.node, remind=remind)
NOT_SEEN = Text(
    en="Whether {node} is still in maintenance cannot be seen now",
    fr="On ne voit pas si {node} est encore en maintenance",
)
STILL = Text(
    en="{node}, of {cluster}, is still in maintenance: HA places nothing there",
    fr="{node}, de {cluster}, est encore en maintenance : la HA n'y place rien",
)
AWAY = Text(
    code="maintenance.services-away",
    en="Away from {node} meanwhile, and back when it ends: {services}",
    fr="Hors de {node} entre-temps, et de retour à la fin : {services}",
)
END = Text(
    code="maintenance.reminder", en="If the work there is done, end it:", fr="Si le travail y est fini, mettez-y fin :"
)
