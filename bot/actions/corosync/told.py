"""What is told after a change of corosync.conf: what every node runs now; and, where it broke off, which file is in force."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level, Report, Table
from bot.actions.corosync.rewriting import Args
from bot.cluster.conf_rewrite import Facts
from bot.cluster.late_timers import late_links
from bot.cluster.rewrite_outcome import COPIES, Outcome
from bot.names import NodeName
from bot.text import Text, same


def report(args: Args, before: Facts, after: Facts) -> Report:
    outcome = Outcome(args, before, after)
    level, headline = outcome.headline
    if after.views.best is None:
        return Report(level, headline, data=outcome.data)
    timers = tuple(late(after))
    told = Report(level, headline, findings=(*outcome.findings, *timers), next=(SHOW,), data=outcome.data)
    return replace(told, level=Level.WARNING if timers and level is Level.GOOD else level, tables=(table(outcome),))


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    outcome = Outcome(args, before, after)
    level, headline = outcome.left
    if not after.text or after.views.best is None:
        return Report(level, headline, data=outcome.data)
    found, tables = (*outcome.findings, *late(after)), (table(outcome),)
    return Report(level, headline, findings=found, tables=tables, code=(COPIES,), next=(SHOW,), data=outcome.data)


def table(outcome: Outcome) -> Table:
    """Of each node: which version it runs, with which timeouts, and what it sees."""
    after = outcome.after
    rows = tuple(
        (
            node,
            outcome.version_cell(node),
            _ms(after, node, "token"),
            _ms(after, node, "consensus"),
            *outcome.view_cells(node),
        )
        for node in after.views.ids
    )
    return Table((NODE, RUNS, TOKEN, CONSENSUS, QUORATE, MEMBERS), rows)


def late(facts: Facts) -> Iterator[Finding]:
    """Where a link is taken for down no sooner than the token is lost."""
    for node, running in sorted(facts.running.by_node.items()):
        for link, ms in sorted(late_links(running).items()):
            yield Finding(Level.WARNING, LATE_TIMERS.fill(node=node, link=link, ping=ms), RELOAD)


def _ms(facts: Facts, node: NodeName, key: str) -> str:
    own = facts.running.by_node.get(node)
    return str((own.totem or {}).get(key, "–")) if own else "–"


RELOAD = same("/pve-cluster corosync reload")
LATE_TIMERS = Text(
    code="conf.link-timers-outdated",
    en="{node} takes link {link} for down after {ping} ms only, by an older token: a member would be lost before another link carries",
    fr="{node} ne tient le lien {link} pour coupé qu'après {ping} ms, d'après un ancien token : un membre serait perdu avant qu'un autre lien porte",
)
SHOW = same("/pve-cluster corosync show")
NODE = Text(en="Node", fr="Nœud")
RUNS = Text(en="Runs version", fr="Version utilisée")
TOKEN = same("Token (ms)")
CONSENSUS = same("Consensus (ms)")
QUORATE = Text(en="Quorum", fr="Quorum")
MEMBERS = Text(en="Members", fr="Membres")
