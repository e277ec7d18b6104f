"""MERGED

What forbids to touch corosync on a node, whichever way.

What forbids to touch corosync on a node, whichever way: the host is not the one, the file would not do, somebody is at it.

What the running corosyncs go by, against the file with which the next one starts: where it differs, that one is alone.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from bot.actions.corosync.service import messages
from bot.actions.corosync.service.facts import Facts
from bot.cluster.changes.conf_lock import LOCK, STAGING_PATH
from bot.cluster.changes.conf_refusals import LOADED_VERSION_MISMATCH
from bot.cluster.changes.conf_update import DIAGNOSE, WAIT
from bot.cluster.conf.files import check_copies
from bot.cluster.conf.lint.engine import lint
from bot.cluster.conf.lint.issue import LintIssue
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.corosync.loaded_conf import (
    TotemDifference,
    incompatible_settings,
    pending_restart_settings,
    unbound_links,
)
from bot.cluster.quorum.views import errors_by_node
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

__all__ = [
    "APART",
    "BROKEN",
    "CHANGING",
    "COPIES_DIFFER",
    "FLAWED",
    "LOADED_VERSION_MISMATCH",
    "MASKED",
    "NOT_CONFIGURED",
    "NOT_KNOWN",
    "NO_SUCH_NODE",
    "OTHER_HOST",
    "OTHER_SOCKET",
    "SILENT",
]
NO_SUCH_NODE = Text(
    code="corosync.service-unknown-node",
    en="This cluster has no node “{node}”: it has {known}",
    fr="Ce cluster n'a pas de nœud « {node} » : il a {known}",
)
SILENT = Text(
    code="corosync.service-node-unreachable", en="{node} does not answer: {why}", fr="{node} ne répond pas : {why}"
)
NOT_CONFIGURED = Text(
    code="corosync.service-node-not-configured",
    en="{node} is a member, and the bot was not told of it: it can do nothing there",
    fr="{node} est membre, et le bot ne le connaît pas : il n'y peut rien faire",
)
OTHER_HOST = Text(
    code="corosync.service-hostname-mismatch",
    en="The host that answers as {node} is named {host}",
    fr="L'hôte qui répond comme {node} s'appelle {host}",
)
MASKED = Text(
    code="corosync.service-masked",
    en="corosync is masked on {node}: systemd will not start it",
    fr="corosync est masqué sur {node} : systemd ne le démarrera pas",
)
BROKEN = Text(
    code="corosync.service-conf-rejected",
    en="corosync would not start on {node} with the file that lies there: {why}",
    fr="corosync ne démarrerait pas sur {node} avec le fichier qui y est : {why}",
)
FLAWED = Text(
    code="corosync.service-conf-invalid",
    en="The file is broken, and corosync reads it anew when it starts: {rule}, {what}",
    fr="Le fichier est cassé, et corosync le relit à son démarrage : {rule}, {what}",
)
COPIES_DIFFER = Text(
    code="corosync.service-conf-mismatch",
    en="The nodes do not all have the same file, and a start takes the one of its node: {finding}",
    fr="Les nœuds n'ont pas tous le même fichier, et un démarrage prend celui de son nœud : {finding}",
)
CHANGING = Text(
    code="corosync.service-conf-locked",
    en="Somebody is changing corosync.conf right now: {node} has {what}",
    fr="Quelqu'un modifie corosync.conf en ce moment : {node} a {what}",
)
APART = Text(
    code="corosync.service-incompatible-setting",
    en="{node} runs with totem.{key} {runs}, and its file says {file}: a node that starts with the file and those that go on "
    "do not talk to each other",
    fr="{node} tourne avec totem.{key} {runs}, et son fichier dit {file} : un nœud qui démarre avec le fichier et ceux qui "
    "continuent ne se parlent pas",
)
OTHER_SOCKET = Text(
    code="corosync.service-socket-mismatch",
    en="On link {link} corosync of {node} has no socket at {address}, port {port}, as its file says: a node that starts with the "
    "file does not find it there",
    fr="Sur le lien {link} le corosync de {node} n'a pas de socket en {address}, port {port}, comme le dit son fichier : un nœud "
    "qui démarre avec le fichier ne l'y trouve pas",
)
NOT_KNOWN = Text(
    code="corosync.service-read-failed", en="{node} does not say {what}: {why}", fr="{node} ne dit pas {what} : {why}"
)


def check_member(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """That the cluster has it."""
    if facts.ids and node not in facts.ids:
        yield blocker(NO_SUCH_NODE.format(node=node, known=", ".join(facts.ids)))


def check_host(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """That it answers, and is the one."""
    if node in facts.identity.silent:
        yield blocker(SILENT.format(node=node, why=facts.identity.silent[node]), messages.FIX_CONNECTION)
    elif node not in facts.identity.by_node:
        yield blocker(NOT_CONFIGURED.format(node=node), messages.CONFIGURE.format(node=node))
    elif (own := facts.identity.by_node[node]).host != node:
        yield blocker(OTHER_HOST.format(node=node, host=own.host), messages.CHECK_CONFIG)


def check_can_start(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """That corosync can start there, by all that is seen."""
    unit, tried = facts.unit.by_node.get(node), facts.tried.by_node.get(node)
    if unit is not None and unit.is_masked:
        yield blocker(MASKED.format(node=node), messages.UNMASK.format(node=node))
    if tried is not None and tried.why:
        yield blocker(BROKEN.format(node=node, why=tried.why), messages.LINT)
    yield from require_fact(node, facts.unit, messages.FACT_UNIT)
    yield from require_fact(node, facts.tried, messages.FACT_FILE)


def check_conf(facts: Facts) -> Iterator[Finding]:
    """That all have one file, which corosync can run with."""
    for found in check_copies(facts.copies):
        yield blocker(COPIES_DIFFER.format(finding=found.text), found.fix)
    for text in facts.copies.texts.values():
        yield from lint_findings(lint(text), FLAWED)


def lint_findings(found: Iterable[LintIssue], refusal: Text, *, is_new: bool = False) -> Iterator[Finding]:
    """Only what corosync does not run with is refused: a node that has stopped could otherwise not come back to those that run.

    *is_new*: none runs with that file yet, so there is nobody to come back to, and all of it is refused.
    """
    for flaw in (flaw for flaw in found if flaw.level is Severity.BAD):
        if flaw.prevents_start or is_new:
            yield blocker(refusal.format(rule=flaw.rule, what=flaw.what), flaw.fix)
        else:
            yield Finding(Severity.WARNING, flaw.what, flaw.fix)


def require_conf_facts(node: NodeName, *asked: PerNode[Any]) -> Iterator[Finding]:
    """That it says which files it has, and who is at them; each reason once."""
    for why in errors_by_node(*asked).get(node, ()):
        yield blocker(NOT_KNOWN.format(node=node, what=messages.FACT_FILES, why=why), messages.RETRY)


def check_no_pending_change(facts: Facts) -> Iterator[Finding]:
    for node, change in facts.change.by_node.items():
        if change.locked or change.prepared:
            yield blocker(CHANGING.format(node=node, what=LOCK if change.locked else STAGING_PATH), WAIT)


def require_fact(node: NodeName, asked: PerNode[Any], what: Text) -> Iterator[Finding]:
    """No answer is no answer: nothing is done on a guess. A node that says nothing at all is told of once."""
    if node in asked.silent:
        yield blocker(NOT_KNOWN.format(node=node, what=what, why=asked.silent[node]), messages.RETRY)


def check_loaded_conf(nodes: Iterable[NodeName], facts: Facts) -> Iterator[Finding]:
    """Of *nodes*, of which those are passed over whose corosync does not run. One that says nothing at all is told of."""
    file = facts.views.file
    if file is None:
        return
    for node in nodes:
        if node in facts.identity.silent:
            yield Finding(Severity.WARNING, LOADED_CONF_UNKNOWN.format(node=node))
        elif facts.runs(node) is not False:
            yield from require_fact(node, facts.loaded, messages.FACT_LOADED)
            yield from require_fact(node, facts.sockets, messages.FACT_LOADED)
            yield from _check_differences(node, file, facts)


def pending_setting_notes(nodes: Iterable[NodeName], facts: Facts) -> Iterator[Finding]:
    """What their start brings into force, where that parts nobody."""
    file = facts.views.file
    found = {one for node in nodes for one in (_pending_settings(node, file, facts) if file else ())}
    for one in sorted(found, key=lambda one: one.key):
        yield Finding(Severity.NOTE, TAKES_EFFECT.format(**difference_values(one)))


def _pending_settings(node: NodeName, file: CorosyncConf, facts: Facts) -> Iterator[TotemDifference]:
    loaded = facts.loaded.by_node.get(node)
    if loaded is not None and loaded.version is not None:
        yield from pending_restart_settings(loaded, file.root)


def _check_differences(node: NodeName, file: CorosyncConf, facts: Facts) -> Iterator[Finding]:
    loaded, sockets = facts.loaded.by_node.get(node), facts.sockets.by_node.get(node)
    if loaded is not None and loaded.version is not None:
        if loaded.version != file.version:
            fix = messages.RELOAD if all(map(facts.in_ring, facts.ids)) else DIAGNOSE
            yield blocker(LOADED_VERSION_MISMATCH.format(node=node, loaded=loaded.version, version=file.version), fix)
        for one in incompatible_settings(loaded, file.root):
            yield blocker(APART.format(node=node, **difference_values(one)), messages.RESTORE_SETTING)
    if sockets is not None and facts.view(node) is not None:
        for link, address, port in unbound_links(node, sockets, file):
            yield blocker(
                OTHER_SOCKET.format(node=node, link=link, address=address, port=port), messages.RESTORE_SETTING
            )


def difference_values(one: TotemDifference) -> dict[str, str | Text]:
    """What the words of a difference are filled with."""
    return {
        "key": one.key,
        "runs": verbatim(one.runs) if one.runs else NONE,
        "file": verbatim(one.file) if one.file else NONE,
    }


NONE = Text(en="(none)", fr="(aucun)")
TAKES_EFFECT = Text(
    code="corosync.setting-applied-at-start",
    en="With the start totem.{key} comes into force as the file says it: {runs} → {file}",
    fr="Au démarrage totem.{key} entre en vigueur comme le dit le fichier : {runs} → {file}",
)
LOADED_CONF_UNKNOWN = Text(
    code="corosync.runtime-settings-unknown",
    en="With what {node} runs is not known: it does not answer",
    fr="On ne sait pas avec quoi {node} tourne : il ne répond pas",
)
