"""Lint rules for links: every node needs every link, and every link needs an interface section."""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import ip_address

from bot.cluster.conf.lint.issue import LintIssue, LintRule
from bot.cluster.conf.model import interface_link, node_addresses
from bot.cluster.conf.parser import Section
from bot.core.action import Severity
from bot.core.i18n import Text
from bot.core.names import truncate

_HIGHEST_LINK = 7


def different_links(root: Section) -> Iterator[LintIssue]:
    links = _links(root)
    for node in root.sections("nodelist", "node"):
        missing = [str(link) for link in links if link not in node_addresses(node)]
        if missing:
            what = MISSING.format(name=truncate(node.get("name", "?")), links=", ".join(missing))
            yield LintIssue("different-links", node.line, Severity.BAD, what, MISSING_FIX)


def link_too_high(root: Section) -> Iterator[LintIssue]:
    for node in root.sections("nodelist", "node"):
        for link in node_addresses(node):
            if link > _HIGHEST_LINK:
                setting = node.setting(f"ring{link}_addr")
                line = setting.line if setting else node.line
                yield LintIssue("link-too-high", line, Severity.BAD, TOO_HIGH.format(link=link), TOO_HIGH_FIX)


def one_link(root: Section) -> Iterator[LintIssue]:
    nodes = list(root.sections("nodelist", "node"))
    if len(nodes) > 1 and len(_links(root)) == 1:
        yield LintIssue("one-link", nodes[0].line, Severity.NOTE, ONE_LINK, ONE_LINK_FIX)


def mixed_families(root: Section) -> Iterator[LintIssue]:
    for link in _links(root):
        first: int | None = None
        for node in root.sections("nodelist", "node"):
            family = _family(node_addresses(node).get(link, ""))
            first = first or family
            if family and family != first:
                setting = node.setting(f"ring{link}_addr")
                line = setting.line if setting else node.line
                yield LintIssue("mixed-families", line, Severity.BAD, MIXED.format(link=link), MIXED_FIX)


def no_interface(root: Section) -> Iterator[LintIssue]:
    sections = _interfaces(root)
    numbers = {interface_link(section) for section in sections}
    for link in _links(root):
        if sections and str(link) not in numbers:
            what, fix = NO_INTERFACE.format(link=link), NO_INTERFACE_FIX.format(link=link)
            yield LintIssue("no-interface", sections[-1].line, Severity.BAD, what, fix, runs=True)


def no_linknumber(root: Section) -> Iterator[LintIssue]:
    for section in _interfaces(root):
        if section.setting("linknumber") is None and section.setting("ringnumber") is None:
            yield LintIssue("no-linknumber", section.line, Severity.WARNING, NO_NUMBER, NO_NUMBER_FIX)


def ringnumber(root: Section) -> Iterator[LintIssue]:
    """Flag `ringnumber`, which corosync 3 ignores, applying the options to link 0 (3.1.9, exec/coroparse.c)."""
    old = [
        interface
        for interface in _interfaces(root)
        if interface.setting("ringnumber") and not interface.setting("linknumber")
    ]
    if old:
        yield LintIssue("ringnumber", old[0].line, Severity.NOTE, RINGNUMBER, RINGNUMBER_FIX)
    for section in (interface for interface in old if interface_link(interface) != "0"):
        for setting in section.settings:
            if setting.key.startswith("knet_") or setting.key == "mcastport":
                what = WRONG_LINK.format(key=truncate(setting.key), link=truncate(interface_link(section)))
                yield LintIssue("ringnumber", setting.line, Severity.WARNING, what, RINGNUMBER_FIX)


def same_linknumber(root: Section) -> Iterator[LintIssue]:
    seen: dict[str, int] = {}
    for section in _interfaces(root):
        link = interface_link(section)
        if link in seen:
            what = SAME_NUMBER.format(link=truncate(link), line=seen[link])
            yield LintIssue("same-linknumber", section.line, Severity.BAD, what, SAME_NUMBER_FIX, runs=True)
        seen.setdefault(link, section.line)


def unused_interface(root: Section) -> Iterator[LintIssue]:
    links = {str(link) for link in _links(root)}
    for section in _interfaces(root):
        link = interface_link(section)
        if links and link not in links:
            fix = UNUSED_FIX.format(link=truncate(link))
            yield LintIssue("unused-interface", section.line, Severity.WARNING, UNUSED.format(link=truncate(link)), fix)


def priority_on_one_link(root: Section) -> Iterator[LintIssue]:
    for section in _interfaces(root):
        setting = section.setting("knet_link_priority")
        if setting is not None and len(_links(root)) == 1:
            yield LintIssue("priority-on-one-link", setting.line, Severity.NOTE, LONE_PRIORITY, LONE_PRIORITY_FIX)


def _interfaces(root: Section) -> list[Section]:
    return list(root.sections("totem", "interface"))


def _links(root: Section) -> list[int]:
    return sorted({link for node in root.sections("nodelist", "node") for link in node_addresses(node)})


def _family(value: str) -> int | None:
    try:
        return ip_address(value).version
    except ValueError:
        return None


MISSING = Text(
    code="conf.link-address-missing",
    en="{name} has no address on link {links}, which other nodes have: corosync refuses the file",
    fr="{name} n'a pas d'adresse sur le lien {links}, que d'autres nœuds ont : corosync refuse le fichier",
)
MISSING_FIX = Text(
    en="Give every node a `ringN_addr` for every link", fr="Donnez à chaque nœud un `ringN_addr` pour chaque lien"
)
TOO_HIGH = Text(
    code="conf.link-number-too-high",
    en="link {link} is out of range: the maximum is 7",
    fr="le lien {link} est hors plage : le maximum est 7",
)
TOO_HIGH_FIX = Text(en="Use ring0_addr to ring7_addr", fr="Utilisez ring0_addr à ring7_addr")
ONE_LINK = Text(
    code="conf.single-link",
    en="only one link is configured: if it fails, quorum is lost and HA nodes are fenced",
    fr="un seul lien est configuré : sa panne entraîne la perte du quorum et le fencing des nœuds HA",
)
ONE_LINK_FIX = Text(
    en="Add `ring1_addr` to every node and `interface {{ linknumber: 1 }}` to totem; it is applied live, without a restart",
    fr="Ajoutez `ring1_addr` à chaque nœud et `interface {{ linknumber: 1 }}` à totem ; c'est appliqué à chaud, sans redémarrage",
)
MIXED = Text(
    code="conf.mixed-address-families",
    en="link {link} mixes IPv4 and IPv6: corosync refuses the file",
    fr="le lien {link} mêle IPv4 et IPv6 : corosync refuse le fichier",
)
MIXED_FIX = Text(en="Use one address family per link", fr="Utilisez une seule famille d'adresses par lien")
NO_INTERFACE = Text(
    code="conf.interface-missing",
    en="link {link} has no interface section: Proxmox VE then refuses every later join",
    fr="le lien {link} n'a pas de section interface : Proxmox VE refuse alors tout ajout de nœud",
)
NO_INTERFACE_FIX = Text(
    en="Add `interface {{ linknumber: {link} }}` to totem", fr="Ajoutez `interface {{ linknumber: {link} }}` à totem"
)
NO_NUMBER = Text(
    code="conf.linknumber-missing",
    en="an interface section has no `linknumber`: corosync assumes link 0",
    fr="une section interface n'a pas de `linknumber` : corosync l'applique au lien 0",
)
NO_NUMBER_FIX = Text(en="Add `linknumber`", fr="Ajoutez `linknumber`")
RINGNUMBER = Text(
    code="conf.ringnumber",
    en="`ringnumber` is obsolete since corosync 3; the links still work",
    fr="`ringnumber` est obsolète depuis corosync 3 ; les liens fonctionnent toujours",
)
WRONG_LINK = Text(
    code="conf.ringnumber-option",
    en="`{key}` applies to link 0, not link {link}, because corosync 3 ignores `ringnumber`",
    fr="`{key}` s'applique au lien 0 et non au lien {link}, car corosync 3 ignore `ringnumber`",
)
RINGNUMBER_FIX = Text(en="Rename `ringnumber` to `linknumber`", fr="Renommez `ringnumber` en `linknumber`")
SAME_NUMBER = Text(
    code="conf.duplicate-linknumber",
    en="link {link} already has an interface section in line {line}",
    fr="le lien {link} a déjà une section interface ligne {line}",
)
SAME_NUMBER_FIX = Text(en="Merge the two sections", fr="Réunissez les deux sections")
UNUSED = Text(
    code="conf.unused-interface",
    en="there is an interface section for link {link}, on which no node has an address",
    fr="une section interface existe pour le lien {link}, où aucun nœud n'a d'adresse",
)
UNUSED_FIX = Text(
    en="Add `ring{link}_addr` to every node or remove the section",
    fr="Ajoutez `ring{link}_addr` à chaque nœud ou supprimez la section",
)
LONE_PRIORITY = Text(
    code="conf.priority-on-single-link",
    en="priority has no effect with one link (with several, the highest is used)",
    fr="la priorité est sans effet avec un seul lien (sinon, la plus haute l'emporte)",
)
LONE_PRIORITY_FIX = Text(en="Remove `knet_link_priority`", fr="Supprimez `knet_link_priority`")

RULES: tuple[LintRule, ...] = (
    different_links,
    link_too_high,
    one_link,
    mixed_families,
    no_interface,
    no_linknumber,
    ringnumber,
    same_linknumber,
    unused_interface,
    priority_on_one_link,
)
