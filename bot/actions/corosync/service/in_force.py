"""What the running corosyncs go by, against the file with which the next one starts: where it differs, that one is alone."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from bot.action import Finding, Level, no
from bot.actions.corosync.service import words
from bot.actions.corosync.service.facts import Facts
from bot.actions.corosync.service.refusals import APART, OTHER_LOADED, OTHER_SOCKET
from bot.actions.corosync.service.standing import unknown
from bot.cluster.conf_loaded import Difference, apart, at_start, unheard
from bot.cluster.conf_rewrite import DIAGNOSE
from bot.cluster.corosync_conf import CorosyncConf
from bot.names import NodeName
from bot.text import Text, same


def findings(nodes: Iterable[NodeName], facts: Facts) -> Iterator[Finding]:
    """Of *nodes*, of which those are passed over whose corosync does not run. One that says nothing at all is told of."""
    file = facts.views.file
    if file is None:
        return
    for node in nodes:
        if node in facts.identity.silent:
            yield Finding(Level.WARNING, NOT_HEARD.fill(node=node))
        elif facts.runs(node) is not False:
            yield from unknown(node, facts.loaded, words.ITS_LOADED)
            yield from unknown(node, facts.sockets, words.ITS_LOADED)
            yield from _differences(node, file, facts)


def coming(nodes: Iterable[NodeName], facts: Facts) -> Iterator[Finding]:
    """What their start brings into force, where that parts nobody."""
    file = facts.views.file
    found = {one for node in nodes for one in (_at_start(node, file, facts) if file else ())}
    for one in sorted(found, key=lambda one: one.key):
        yield Finding(Level.NOTE, COMES.fill(**values(one)))


def _at_start(node: NodeName, file: CorosyncConf, facts: Facts) -> Iterator[Difference]:
    loaded = facts.loaded.by_node.get(node)
    if loaded is not None and loaded.version is not None:
        yield from at_start(loaded, file.root)


def _differences(node: NodeName, file: CorosyncConf, facts: Facts) -> Iterator[Finding]:
    loaded, sockets = facts.loaded.by_node.get(node), facts.sockets.by_node.get(node)
    if loaded is not None and loaded.version is not None:
        if loaded.version != file.version:
            fix = words.RELOAD if all(map(facts.in_ring, facts.ids)) else DIAGNOSE
            yield no(OTHER_LOADED.fill(node=node, loaded=loaded.version, version=file.version), fix)
        for one in apart(loaded, file.root):
            yield no(APART.fill(node=node, **values(one)), words.PUT_BACK)
    if sockets is not None and facts.view(node) is not None:
        for link, address, port in unheard(node, sockets, file):
            yield no(OTHER_SOCKET.fill(node=node, link=link, address=address, port=port), words.PUT_BACK)


def values(one: Difference) -> dict[str, str | Text]:
    """What the words of a difference are filled with."""
    return {"key": one.key, "runs": same(one.runs) if one.runs else NONE, "file": same(one.file) if one.file else NONE}


NONE = Text(en="(none)", fr="(aucun)")
COMES = Text(
    code="corosync.setting-applied-at-start",
    en="With the start totem.{key} comes into force as the file says it: {runs} → {file}",
    fr="Au démarrage totem.{key} entre en vigueur comme le dit le fichier : {runs} → {file}",
)
NOT_HEARD = Text(
    code="corosync.runtime-settings-unknown",
    en="With what {node} runs is not known: it does not answer",
    fr="On ne sait pas avec quoi {node} tourne : il ne répond pas",
)
