"""qdevice status: the outside vote, as every node has it."""

from __future__ import annotations

from dataclasses import dataclass

from bot.action import Cell, EachNode, Finding, Json, Level, NoArgs, Report, Table
from bot.cluster import qdevice_findings
from bot.cluster.corosync_conf import CorosyncConf, Device
from bot.cluster.members import Members
from bot.cluster.qdevice import QdeviceDaemon
from bot.cluster.qdevice_cells import in_words
from bot.cluster.qdevice_findings import votes_of
from bot.cluster.quorum import Quorum
from bot.cluster.views import Views, findings
from bot.names import NodeName
from bot.text import Text, same


@dataclass(frozen=True)
class Facts:
    quorum: EachNode[Quorum]
    members: EachNode[Members]
    conf: EachNode[CorosyncConf]
    daemon: EachNode[QdeviceDaemon]


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    views = Views(facts.quorum, facts.members, facts.conf)
    if views.file is None:
        standalone = views.standalone
        headline = STANDALONE if standalone else NO_FILE
        level = Level.NOTE if standalone else Level.UNKNOWN
        return Report(level, headline, findings=findings(views), data={"configured": False if standalone else None})
    device = views.file.device
    if device is None:
        return _not_configured(len(views.ids), findings(views))
    found = (*qdevice_findings.findings(views, facts.daemon, device), *findings(views))
    cast = _cast(views)
    return Report(
        level=_level(cast, found),
        headline=UNKNOWN_STATE
        if cast is None
        else (WORKS if cast else MUTE).fill(votes=votes_of(device), host=device.host),
        pairs=_pairs(facts, device, cast),
        findings=found,
        tables=(_table(facts, views),),
        next=tuple(same(f"/pve-cluster {command}") for command in ("status", "expected")),
        data=_data(facts, views, device),
    )


def _not_configured(nodes: int, found: tuple[Finding, ...]) -> Report:
    advice = TWO_NODES if nodes == 2 else EVEN if nodes % 2 == 0 else ODD
    note = Finding(Level.WARNING if nodes == 2 else Level.NOTE, advice.fill(nodes=nodes))
    level = Level.WARNING if nodes == 2 else Level.NOTE
    return Report(level, NOT_CONFIGURED, findings=(note, *found), data={"configured": False, "nodes": nodes})


def _cast(views: Views) -> int | None:
    """The votes that it gives now; None if no corosync could say: it may give them to a side that was not heard."""
    if views.best is None:
        return None
    cast = views.best.qdevice.cast if views.best.qdevice else 0
    return None if views.unheard and not cast else cast


def _level(cast: int | None, found: tuple[Finding, ...]) -> Level:
    if cast is None:
        return Level.UNKNOWN
    if any(finding.level is Level.BAD for finding in found):
        return Level.BAD
    return Level.GOOD if cast and not any(f.level is Level.WARNING for f in found) else Level.WARNING


def _pairs(facts: Facts, device: Device, cast: int | None) -> tuple[tuple[Text, Cell], ...]:
    algorithms = [daemon.algorithm for daemon in facts.daemon.by_node.values() if daemon.algorithm]
    return (
        (MODEL, device.model or UNKNOWN),
        (HOST, device.host or UNKNOWN),
        (ALGORITHM, next(iter(algorithms), device.algorithm) or UNKNOWN),
        (VOTES, UNKNOWN if cast is None else OF.fill(cast=cast, worth=device.votes)),
    )


def _table(facts: Facts, views: Views) -> Table:
    rows = tuple((node, _daemon(facts.daemon.by_node.get(node)), _cell(views, node)) for node in views.ids)
    return Table((NODE, DAEMON, COLUMN), rows)


def _daemon(daemon: QdeviceDaemon | None) -> Cell:
    if daemon is None:
        return NO_ANSWER
    if not daemon.installed:
        return NOT_INSTALLED
    return daemon.state or UNKNOWN if daemon.running else STOPPED


def _cell(views: Views, node: NodeName) -> Cell:
    cell = views.cell(node)
    if cell is None:
        return UNKNOWN if views.online(node) is None else NOT_A_MEMBER
    return in_words(cell)


def _data(facts: Facts, views: Views, device: Device) -> dict[str, Json]:
    return {
        "configured": True,
        "model": device.model,
        "host": device.host,
        "algorithm": device.algorithm,
        "worth": device.votes,
        "votes": _cast(views),
        "nodes": {node: _node_data(facts, views, node) for node in views.ids},
    }


def _node_data(facts: Facts, views: Views, node: NodeName) -> dict[str, Json]:
    daemon, view = facts.daemon.by_node.get(node), views.seen.get(node) or views.best
    cells = [m.cell for m in view.members if m.id == views.ids[node]] if view else []
    return {
        "running": daemon.running if daemon else None,
        "state": daemon.state if daemon else None,
        "cell": cells[0] if cells else None,
    }


WORKS = Text(
    en="The QDevice on {host} works and gives {votes}",
    fr="Le QDevice sur {host} fonctionne et donne {votes}",
)
MUTE = Text(
    en="The QDevice on {host} gives no vote ({votes} when it works)",
    fr="Le QDevice sur {host} ne donne pas de voix ({votes} quand il fonctionne)",
)
UNKNOWN_STATE = Text(
    en="Whether the QDevice votes is unknown: no corosync answered",
    fr="On ignore si le QDevice vote : aucun corosync n'a répondu",
)
NOT_CONFIGURED = Text(en="No QDevice is configured", fr="Aucun QDevice n'est configuré")
STANDALONE = Text(en="Not in a cluster, so there is no QDevice", fr="Pas de cluster, donc pas de QDevice")
NO_FILE = Text(en="No node could say whether there is a QDevice", fr="Aucun nœud n'a pu dire s'il y a un QDevice")
TWO_NODES = Text(
    code="qdevice.recommended",
    en="Two nodes lose quorum as soon as one stops: a QDevice outside the cluster is recommended",
    fr="Deux nœuds perdent le quorum dès que l'un s'arrête : un QDevice hors du cluster est recommandé",
)
EVEN = Text(
    code="qdevice.would-add-margin",
    en="With {nodes} nodes a QDevice would let one more fail",
    fr="Avec {nodes} nœuds, un QDevice permettrait une panne de plus",
)
ODD = Text(
    code="qdevice.not-recommended",
    en="With {nodes} nodes, an odd number, a QDevice is not advised",
    fr="Avec {nodes} nœuds, nombre impair, un QDevice est déconseillé",
)
MODEL = Text(en="Model", fr="Modèle")
HOST = Text(en="Host", fr="Hôte")
ALGORITHM = Text(en="Algorithm", fr="Algorithme")
VOTES = Text(en="Votes", fr="Voix")
OF = Text(en="{cast} of {worth}", fr="{cast} sur {worth}")
UNKNOWN = Text(en="unknown", fr="inconnu")
NODE = Text(en="Node", fr="Nœud")
DAEMON = Text(en="Daemon", fr="Démon")
COLUMN = Text(en="What corosync says", fr="Ce que dit corosync")
NO_ANSWER = Text(en="no answer", fr="pas de réponse")
NOT_INSTALLED = Text(en="not installed", fr="non installé")
STOPPED = Text(en="not running", fr="arrêté")
NOT_A_MEMBER = Text(en="not in the ring", fr="pas dans l'anneau")
