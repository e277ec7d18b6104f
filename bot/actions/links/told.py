"""What is told after a change of the links: which connect all nodes now; and, where it broke off, which file is in force."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from bot.action import Cell, Finding, Json, Level, Report, Table
from bot.actions.links.facts import Facts
from bot.actions.links.rewriting import Args, first
from bot.cluster.link_ends import Pair
from bot.cluster.rewrite_outcome import COPIES, Outcome
from bot.cluster.wanted_links import FIRST_UDP
from bot.cluster.worst import worst_of
from bot.text import Text, same


def report(args: Args, before: Facts, after: Facts) -> Report:
    outcome = Outcome(args, before, after)
    level, headline = outcome.headline
    if after.views.best is None:
        return Report(level, headline, data=outcome.data)
    found = (*outcome.findings, *_apart(args, before, after))
    worst = worst_of((level, *(each.level for each in found)))
    return Report(
        worst, headline, findings=found, tables=_tables(outcome, after), next=(STATUS,), data=_data(outcome, after)
    )


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    outcome = Outcome(args, before, after)
    level, headline = outcome.left
    if not after.text or after.views.best is None:
        return Report(level, headline, data=outcome.data)
    found, code = (*outcome.findings, *_apart(args, before, after)), (COPIES,)
    tables, data = _tables(outcome, after), _data(outcome, after)
    return Report(level, headline, findings=found, tables=tables, code=code, next=(STATUS,), data=data)


def _apart(args: Args, before: Facts, after: Facts) -> Iterator[Finding]:
    """The step looked from one node: here is what every other one sees."""
    wanted, back = args.wanted(before.steady), args.back(before.newest) if before.newest else ""
    for link in after.newest.links if after.newest else ():
        missing = [pair for pair in after.pairs if pair.link == link and not pair.connected]
        if link in wanted and missing:
            pairs = ", ".join(f"{pair.a} ↔ {pair.b}" for pair in missing)
            yield Finding(
                Level.BAD, NOT_CONNECTED.fill(link=link, pairs=pairs), MEND.fill(port=FIRST_UDP + link, back=back)
            )


def _tables(outcome: Outcome, after: Facts) -> tuple[Table, ...]:
    nodes = tuple((node, outcome.version_cell(node), *outcome.view_cells(node)) for node in after.views.ids)
    return Table((LINK, PRIORITY, CONNECTED, TRAFFIC), tuple(_links(after))), Table(
        (NODE, RUNS, QUORATE, MEMBERS), nodes
    )


def _links(after: Facts) -> Iterator[tuple[Cell, ...]]:
    for link, priority in _priorities(after).items():
        found = [pair for pair in after.pairs if pair.link == link]
        carries = YES if link == first(_priorities(after)) else ""
        yield str(link), str(priority), f"{_connected(found)} / {len(found)}", carries


def _connected(found: list[Pair]) -> int:
    return sum(pair.connected is True for pair in found)


def _priorities(after: Facts) -> Mapping[int, int]:
    return after.newest.priorities if after.newest else {}


def _data(outcome: Outcome, after: Facts) -> dict[str, Json]:
    links: list[Json] = [
        {
            "link": link,
            "priority": priority,
            "connected": _connected([pair for pair in after.pairs if pair.link == link]),
            "pairs": sum(pair.link == link for pair in after.pairs),
        }
        for link, priority in _priorities(after).items()
    ]
    return {**outcome.data, "links": links}


STATUS = same("/pve-cluster links status")
LINK = Text(en="Link", fr="Lien")
PRIORITY = Text(en="Priority", fr="Priorité")
CONNECTED = Text(en="Connected pairs", fr="Paires reliées")
TRAFFIC = Text(en="Carries the traffic", fr="Porte le trafic")
NODE = Text(en="Node", fr="Nœud")
RUNS = Text(en="Runs version", fr="Version utilisée")
QUORATE = Text(en="Quorum", fr="Quorum")
MEMBERS = Text(en="Members", fr="Membres")
YES = Text(en="yes", fr="oui")
NOT_CONNECTED = Text(
    code="links.not-connected",
    en="Link {link} is in force and does not connect {pairs}",
    fr="Le lien {link} est en vigueur et ne relie pas {pairs}",
)
MEND = Text(
    en="See cable, VLAN and firewall of that network: UDP {port} must pass both ways; or go back: /pve-cluster {back}",
    fr="Voyez câble, VLAN et pare-feu de ce réseau : UDP {port} doit passer dans les deux sens ; ou revenez : /pve-cluster {back}",
)
