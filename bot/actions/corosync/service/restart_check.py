"""What forbids `corosync restart`, all of it at once, and what its approvers must know."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.corosync.service import in_force, standing, start_check, words
from bot.actions.corosync.service.facts import Facts, Rolling
from bot.actions.corosync.service.refusals_restart import (
    NO_QUORUM,
    NO_VIEW,
    NOT_ALL_THERE,
    NOT_RUNNING,
    READ_ONLY,
    TOO_FEW,
)
from bot.actions.corosync.service.restart import targets
from bot.cluster.quorum import View
from bot.names import NodeName
from bot.text import Text


def check(args: Rolling, facts: Facts) -> list[Finding]:
    best = facts.views.best
    if best is None:
        return [no(NO_VIEW, words.STATUS)]
    if unknown := list(standing.listed(args.node, facts)) if args.node else []:
        return unknown
    nodes = targets(args, facts)
    return [
        *_ring(best, facts),
        *(finding for node in nodes for finding in _of_node(node, best, facts)),
        *standing.file(facts),
        *in_force.findings(facts.ids, facts),
        *standing.changing(facts),
        *facts.standing.findings(),
        *_notes(nodes, best, facts),
    ]


def _ring(best: View, facts: Facts) -> Iterator[Finding]:
    """All nodes are in it, so that none is missed while another is away."""
    stopped = [node for node in facts.ids if facts.runs(node) is False]
    yield from (no(NOT_RUNNING.fill(node=node), start_check.how_to_start(node, facts)) for node in stopped)
    if away := [node for node in facts.ids if not facts.in_ring(node) and node not in stopped]:
        yield no(NOT_ALL_THERE.fill(nodes=", ".join(away)), LOOK)
    if not best.quorate:
        yield no(NO_QUORUM.fill(present=best.total, needed=best.needed), words.STATUS)


def _of_node(node: NodeName, best: View, facts: Facts) -> Iterator[Finding]:
    if node in facts.identity.silent or node not in facts.identity.by_node:
        yield from standing.host(node, facts)
        return
    yield from standing.host(node, facts)
    yield from standing.starts(node, facts)
    yield from standing.unknown(node, facts.quorum, words.ITS_RING)
    yield from standing.unknown(node, facts.writable, words.ITS_WRITES)
    yield from standing.files(node, facts.shared, facts.local, facts.conf, facts.change)
    left = facts.left(node)
    if best.quorate and facts.in_ring(node) and left < best.needed:
        yield no(TOO_FEW.fill(node=node, left=left, needed=best.needed), BY_HAND.fill(node=node))
    view = facts.view(node)
    if view is not None and view.quorate and node in facts.writable.by_node and not facts.is_written(node):
        yield no(READ_ONLY.fill(node=node), PMXCFS.fill(node=node))


def _notes(nodes: tuple[NodeName, ...], best: View, facts: Facts) -> Iterator[Finding]:
    least = min((facts.left(node) for node in nodes), default=best.total)
    yield Finding(Level.NOTE, MARGIN.fill(present=best.total, least=least, needed=best.needed))
    if len(nodes) > 1:
        yield Finding(Level.NOTE, ONE_BY_ONE.fill(nodes=", ".join(nodes)))
    yield from in_force.coming(nodes, facts)
    yield Finding(Level.NOTE, GUESTS)


LOOK = Text(
    en="See why: /pve-cluster status, /pve-cluster links status. A node that runs corosync alone is stopped and started "
    "again: /pve-cluster corosync stop --node NODE",
    fr="Voir pourquoi : /pve-cluster status, /pve-cluster links status. Un nœud dont le corosync est seul s'arrête et se "
    "redémarre : /pve-cluster corosync stop --node NODE",
)
BY_HAND = Text(
    en="With a QDevice the quorum would hold: /pve-cluster help qdevice. Without one, while nothing else changes /etc/pve and HA "
    "has no services, on {node}: systemctl restart corosync",
    fr="Avec un QDevice le quorum tiendrait : /pve-cluster help qdevice. Sans lui, quand rien d'autre ne change /etc/pve et que "
    "la HA n'a pas de services, sur {node} : systemctl restart corosync",
)
PMXCFS = Text(
    en="That is normal for about 10 s after a start; if it stays, on {node}: systemctl restart pve-cluster",
    fr="C'est normal environ 10 s après un démarrage ; si cela dure, sur {node} : systemctl restart pve-cluster",
)
MARGIN = Text(
    code="corosync.restart-quorum-margin",
    en="{present} {present:vote is|votes are} present, {needed} needed; while a node restarts, {least} {least:is|are} left at least",
    fr="{present} voix {present:est présente|sont présentes} et il en faut {needed} ; pendant qu'un nœud redémarre, il en reste au moins {least}",
)
ONE_BY_ONE = Text(
    code="corosync.restart-order",
    en="In this order: {nodes}. Each begins only when the one before is back, all are in the ring, and its /etc/pve takes writes; "
    "the first that does not come back ends it",
    fr="Dans cet ordre : {nodes}. Chacun ne commence que si le précédent est revenu, tous sont dans l'anneau, et son /etc/pve "
    "accepte les écritures ; le premier qui ne revient pas y met fin",
)
GUESTS = Text(
    code="corosync.restart-guest-impact",
    en="Guests go on; on a node whose corosync restarts /etc/pve is read-only for some seconds",
    fr="Les machines continuent ; sur un nœud dont corosync redémarre /etc/pve est en lecture seule quelques secondes",
)
