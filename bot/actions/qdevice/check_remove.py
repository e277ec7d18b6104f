"""What forbids `qdevice remove`: all of it at once; and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.qdevice import check as forbids
from bot.actions.qdevice import refusals_remove as refusals
from bot.actions.qdevice import words
from bot.actions.qdevice.check_server import of_server
from bot.actions.qdevice.facts import Facts, RemoveArgs
from bot.actions.qdevice.standing import Standing
from bot.text import Text


def check(args: RemoveArgs, facts: Facts) -> list[Finding]:
    standing = Standing(facts)
    return forbids.unsure(standing) or [
        *forbids.of_cluster(standing),
        *_what(args, standing),
        *(of_server(standing) if args.server else ()),
    ]


def _what(args: RemoveArgs, standing: Standing) -> Iterator[Finding]:
    device = standing.device
    if device is not None:
        yield from forbids.of_trust(standing)
        yield from _margin(standing)
        if standing.idle:
            yield Finding(Level.WARNING, BROKEN.fill(host=device.host, nodes=", ".join(standing.idle)))
        yield Finding(Level.NOTE, SLOW)
    elif standing.traces or standing.daemons:
        for node, paths in standing.traces.items():
            yield Finding(Level.WARNING, TRACES.fill(node=node, paths=", ".join(paths)))
    elif not (args.server and _has_qnetd(standing)):
        yield no(refusals.NOTHING, words.STATUS)


def _has_qnetd(standing: Standing) -> bool:
    """Whether it is there, or not known: what then forbids it is said of its host."""
    qnetd = standing.facts.qnetd.by_node.get(standing.beside) if standing.beside else None
    return qnetd is None or qnetd.installed


def _margin(standing: Standing) -> Iterator[Finding]:
    if standing.votes_with(0).survives == 0:
        yield Finding(Level.WARNING, SURVIVES_NONE.fill(nodes=len(standing.nodes)))


BROKEN = Text(
    code="qdevice.remove-not-working",
    en="The QDevice on {host} does not work on {nodes}, and its vote is expected all the same",
    fr="Le QDevice sur {host} ne marche pas sur {nodes}, et sa voix est attendue quand même",
)
SLOW = Text(
    code="qdevice.remove-slow",
    en="The output may stand still for 90 s a node, while systemd waits for corosync-qdevice to stop (seen)",
    fr="La sortie peut s'arrêter 90 s par nœud, pendant que systemd attend l'arrêt de corosync-qdevice (observé)",
)
TRACES = Text(
    code="qdevice.remove-leftovers",
    en="No QDevice is configured; of a setup that broke off {node} still has {paths}: that is taken away",
    fr="Aucun QDevice n'est configuré ; d'une installation interrompue {node} a encore {paths} : c'est enlevé",
)
SURVIVES_NONE = Text(
    code="qdevice.remove-no-margin",
    en="Without it the cluster survives no failure: with {nodes} nodes each of them is then needed",
    fr="Sans lui le cluster ne supporte aucune panne : avec {nodes} nœuds, chacun est alors nécessaire",
)
