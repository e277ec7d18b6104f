"""What forbids any change of the QDevice: all of it at once. `pvecm` wants all nodes online, and logs in to each of them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from bot.action import EachNode, Finding, no
from bot.actions.qdevice import refusals, words
from bot.actions.qdevice.standing import Standing
from bot.cluster.conf_change import HELD_MIN, LOCK, NEW, ConfChange
from bot.cluster.views import side_by_side
from bot.names import NodeName
from bot.text import Text


def unsure(standing: Standing) -> list[Finding]:
    """Without these nothing else can be said."""
    if not standing.ring:
        return [no(refusals.NO_VIEW, words.START_COROSYNC)]
    conf, node = standing.facts.conf, standing.executor
    if standing.conf is None:
        return [no(refusals.NO_FILE.fill(node=node, why=conf.silent[node]), words.ASK_AGAIN)]
    return []


def of_cluster(standing: Standing) -> Iterator[Finding]:
    yield from _strangers(standing)
    yield from _offline(standing)
    yield from _quorum(standing)
    yield from _differences(standing)
    yield from _changing(standing)
    facts = standing.facts
    asked: tuple[tuple[EachNode[Any], Text], ...] = (
        (facts.quorum, words.THE_QUORUM),
        (facts.members, words.THE_MEMBERS),
        (facts.conf, words.THE_FILE),
        (facts.daemon, words.THE_DAEMON),
        (facts.store, words.THE_STORE),
    )
    for each, what in asked:
        yield from silences(standing, each, what)


def silences(standing: Standing, asked: EachNode[Any], what: Text) -> Iterator[Finding]:
    """No answer is no answer. Of nodes that are offline, or that the bot was not told of, that is said already."""
    for node, why in asked.silent.items():
        if node in standing.nodes and node not in standing.offline:
            yield no(refusals.NOT_KNOWN.fill(node=node, what=what, why=why), words.ASK_AGAIN)


def of_trust(standing: Standing) -> Iterator[Finding]:
    """Of every node, that itself too: pvecm makes no difference."""
    executor = standing.executor
    yield from silences(standing, standing.facts.trust, words.THE_TRUST)
    trust = standing.facts.trust.by_node.get(executor)
    for address, node in standing.contacts.items():
        if trust is not None and not trust.lets_in(address) and node not in standing.offline:
            said = trust.tried[address].said if address in trust.tried else ""
            values = {"executor": executor, "node": node, "address": address}
            yield no(refusals.NOT_LET_IN.fill(said=said or "?", **values), words.REPAIR_SSH.fill(**values))
    yield from _without_address(standing)


def _without_address(standing: Standing) -> Iterator[Finding]:
    """As pvecm looks each address up in /etc/pve/.members: it dies half-way at a node that has none there."""
    if not standing.facts.members.by_node:
        return
    for node in standing.nodes:
        if node not in standing.offline and node not in standing.contacts.values():
            values = {"executor": standing.executor, "node": node, "address": "?"}
            yield no(refusals.NOT_LET_IN.fill(said=words.NO_ADDRESS, **values), words.GIVE_ADDRESS.fill(node=node))


def _strangers(standing: Standing) -> Iterator[Finding]:
    quorum, lists = standing.facts.quorum, standing.facts.members.by_node
    for node in standing.nodes:
        if node not in quorum.by_node and node not in quorum.silent:
            yield no(refusals.NOT_CONFIGURED.fill(node=node), words.CONFIGURE.fill(node=node))
        if node in lists and lists[node].me and lists[node].me != node:
            yield no(refusals.OTHER_HOST.fill(node=node, host=lists[node].me), words.CHECK_CONFIG)


def _offline(standing: Standing) -> Iterator[Finding]:
    for node in standing.offline:
        yield no(refusals.OFFLINE.fill(node=node), words.BRING_BACK.fill(node=node))


def _quorum(standing: Standing) -> Iterator[Finding]:
    view, node = standing.view, standing.executor
    if not view.quorate:
        values = {"present": view.total, "expected": view.expected, "needed": view.needed}
        yield no(refusals.NO_QUORUM.fill(**values), words.RESTORE)
    own = standing.facts.members.by_node.get(node)
    if view.quorate and own is not None and not own.quorate:
        yield no(refusals.READ_ONLY.fill(node=node), words.WAIT)


def _differences(standing: Standing) -> Iterator[Finding]:
    """Of another cluster's node the numbers may all be alike: it is told by its name alone."""
    ring, confs = standing.ring, standing.facts.conf.by_node
    compared: tuple[tuple[Text, Mapping[NodeName, object]], ...] = (
        (words.CLUSTER, {node: conf.name for node, conf in confs.items()}),
        (words.VERSION, {node: conf.version for node, conf in confs.items()}),
        (words.THE_RING, {node: ",".join(map(str, sorted(view.member_ids))) for node, view in ring.items()}),
        (words.EXPECTED, {node: view.expected for node, view in ring.items()}),
    )
    for what, said in compared:
        if len(set(said.values())) > 1:
            yield no(refusals.DISAGREE.fill(what=what, views=side_by_side(said)), words.ASK_AGAIN)


def _changing(standing: Standing) -> Iterator[Finding]:
    yield from silences(standing, standing.facts.change, words.THE_CHANGE)
    yield from conf_change_refusals(standing.facts.change.by_node.get(standing.executor))


def conf_change_refusals(found: ConfChange | None) -> Iterator[Finding]:
    if found is not None and found.locked:
        yield no(refusals.CHANGING.fill(path=LOCK), words.EXPIRES.fill(seconds=HELD_MIN * 60))
    if found is not None and found.prepared:
        yield no(refusals.CHANGING.fill(path=NEW), words.FINISH.fill(path=NEW))
