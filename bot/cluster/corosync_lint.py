"""What is wrong with a corosync.conf: `corosync -t` accepts far too much, so the bot looks for itself."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache

from bot.action import Level
from bot.cluster import (
    corosync_lint_links,
    corosync_lint_nodes,
    corosync_lint_quorum,
    corosync_lint_totem,
    corosync_lint_values,
)
from bot.cluster.corosync_document import BadCorosyncConf, Section, parse
from bot.cluster.flaw import Flaw, Rule
from bot.names import NodeName
from bot.text import Text

RULES: tuple[Rule, ...] = (
    *corosync_lint_values.RULES,
    *corosync_lint_totem.RULES,
    *corosync_lint_nodes.RULES,
    *corosync_lint_links.RULES,
    *corosync_lint_quorum.RULES,
)
_ORDER = (Level.BAD, Level.UNKNOWN, Level.WARNING, Level.NOTE, Level.GOOD)


def lint(text: str, local: NodeName | None = None) -> tuple[Flaw, ...]:
    """Every flaw of *text*, the worst first, then by line; *local*: the node on which the file lies."""
    if text.startswith("\ufeff"):
        return (Flaw("byte-order-mark", 1, Level.BAD, BOM, BOM_FIX), *lint(text.lstrip("\ufeff"), local))
    try:
        root, flaws = _judged(text)
    except BadCorosyncConf as bad:
        return (Flaw("syntax", bad.line, Level.BAD, bad.why.with_code("conf.syntax-error"), SYNTAX_FIX),)
    found = [*flaws, *(_local_node(root, local) if local else ())]
    return tuple(sorted(found, key=lambda flaw: (_ORDER.index(flaw.level), flaw.line)))


@lru_cache(maxsize=8)
def _judged(text: str) -> tuple[Section, tuple[Flaw, ...]]:
    """What is wrong with it wherever it lies. The nodes of a cluster have the same, so it is kept for the next of them."""
    root = parse(text)
    return root, tuple(flaw for rule in RULES for flaw in rule(root))


def worst(flaws: tuple[Flaw, ...]) -> Level:
    return flaws[0].level if flaws else Level.GOOD


def _local_node(root: Section, local: NodeName) -> Iterator[Flaw]:
    names = [node.get("name") for node in root.sections("nodelist", "node")]
    if names and local not in names:
        line = next((section.line for section in root.sections("nodelist")), 0)
        yield Flaw("local-node", line, Level.BAD, NOT_LISTED.fill(node=local), NOT_LISTED_FIX)


SYNTAX_FIX = Text(
    en="Correct that line: as it is, corosync refuses the whole file",
    fr="Corrigez cette ligne : telle quelle, corosync refuse tout le fichier",
)
NOT_LISTED = Text(
    code="conf.local-node-missing",
    en="the file lies on {node} but does not list it: corosync does not start there",
    fr="le fichier est sur {node} mais ne le liste pas : corosync n'y démarre pas",
)
NOT_LISTED_FIX = Text(
    en="If the node was removed, separate it properly; if its host name changed, change it back",
    fr="Si le nœud a été retiré, séparez-le proprement ; si son nom d'hôte a changé, remettez l'ancien",
)
BOM = Text(
    code="conf.byte-order-mark",
    en="the file starts with a byte-order mark, which corosync reads as part of the first line",
    fr="le fichier commence par une marque d'ordre des octets (BOM), que corosync lit comme une partie de la première ligne",
)
BOM_FIX = Text(en="Save it as UTF-8 without BOM", fr="Enregistrez-le en UTF-8 sans BOM")
