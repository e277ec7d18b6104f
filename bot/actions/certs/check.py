"""What forbids a change of certificates on some nodes: all of it at once."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from bot.action import EachNode, Finding, no
from bot.actions.certs import refusals, words
from bot.actions.certs.facts import Facts
from bot.cluster import authority_findings
from bot.cluster.authority_files import FILES
from bot.cluster.views import side_by_side
from bot.names import NodeName
from bot.text import Text


def of_nodes(nodes: Sequence[NodeName], facts: Facts, reach: Text = words.REACH) -> Iterator[Finding]:
    """That `pvecm updatecerts` can work on each of them."""
    for node in nodes:
        yield from _of_node(node, facts, reach)


def of_cluster(facts: Facts) -> Iterator[Finding]:
    """That those that were asked are one cluster, and all of it."""
    said = {node: identity.cluster for node, identity in facts.identity.by_node.items() if identity.conf}
    if len(set(said.values())) > 1:
        yield no(refusals.OTHER_CLUSTER.fill(views=side_by_side(said)), words.CHECK_CONFIG)
        return
    for member in sorted(facts.listed - {*facts.nodes}):
        yield no(refusals.NOT_CONFIGURED.fill(node=member), words.CONFIGURE)


def of_authority(facts: Facts) -> Iterator[Finding]:
    """That no `updatecerts` would make a new one."""
    for node, found in facts.authority.by_node.items():
        if node in facts.members.by_node and not facts.members.by_node[node].mounted:
            continue  # every file looks missing there; `of_nodes` refuses such a node
        missing = ", ".join(file for file in FILES if file not in found.files)
        if missing:
            yield no(refusals.NO_CA.fill(missing=missing), authority_findings.RENEW_CA)
            return
    yield from authority_findings.broken(facts.certificates.by_node.values())


def of_signing(facts: Facts) -> Iterator[Finding]:
    """That it still signs."""
    yield from authority_findings.ending(facts.certificates.by_node.values())


def _of_node(node: NodeName, facts: Facts, reach: Text) -> Iterator[Finding]:
    if node not in facts.identity.by_node:
        yield no(refusals.SILENT.fill(node=node, why=facts.identity.silent[node]), reach)
        return
    identity = facts.identity.by_node[node]
    if identity.host != node:
        yield no(refusals.OTHER_HOST.fill(node=node, host=identity.host), words.CHECK_CONFIG)
    if identity.conf is None:
        yield no(refusals.NO_CLUSTER.fill(node=node), words.BY_HAND.fill(node=node))
        return
    yield from _quorum(node, facts)
    yield from _writes(node, facts)
    yield from unknown(node, facts.authority, words.ITS_CA)
    yield from unknown(node, facts.digest, words.ITS_CA)
    yield from unknown(node, facts.certificates, words.ITS_CERTIFICATES)
    yield from unknown(node, facts.files, words.ITS_FILES)


def _quorum(node: NodeName, facts: Facts) -> Iterator[Finding]:
    view = facts.view(node)
    if node in facts.quorum.by_node and view is None:
        yield no(refusals.NO_COROSYNC.fill(node=node), words.START_COROSYNC)
    elif view is not None and not view.quorate:
        yield no(refusals.NO_QUORUM.fill(node=node), words.STATUS)
    yield from unknown(node, facts.quorum, words.ITS_RING)


def _writes(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Without quorum that goes without saying."""
    view, writes = facts.view(node), facts.writable.by_node.get(node)
    if view is not None and view.quorate and writes is not None and not writes.writable:
        yield no(refusals.READ_ONLY.fill(node=node), words.WAIT.fill(node=node))
    yield from unknown(node, facts.writable, words.ITS_WRITES)


def unknown(node: NodeName, asked: EachNode[Any], what: Text) -> Iterator[Finding]:
    """No answer is no answer: nothing is done on a guess."""
    if node in asked.silent:
        yield no(refusals.NOT_KNOWN.fill(node=node, what=what, why=asked.silent[node]), words.AGAIN)
