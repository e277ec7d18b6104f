"""Lint rules for links: every node needs every link, and every link needs an interface section."""

from collections.abc import Iterator
from ipaddress import ip_address

from bot.cluster.conf.lint.issue import LintIssue, LintRule
from bot.cluster.conf.model import interface_link, node_addresses
from bot.cluster.conf.parser import Section
from bot.core.action import Severity
from bot.core.finding_traits import FindingTrait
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
        free = 0 if _links(root) == [1] else 1
        yield LintIssue("one-link", nodes[0].line, Severity.NOTE, ONE_LINK, ONE_LINK_FIX.format(link=free))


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
    "{name} has no address on link {links}, which other nodes have: corosync refuses the file",
    code="conf.link-address-missing",
)
MISSING_FIX = Text("Give every node a `ringN_addr` for every link")
TOO_HIGH = Text("link {link} is out of range: the maximum is 7", code="conf.link-number-too-high")
TOO_HIGH_FIX = Text("Use ring0_addr to ring7_addr")
ONE_LINK = Text(
    "only one link is configured: if it fails, quorum is lost and HA nodes are fenced",
    code="conf.single-link",
    traits=FindingTrait.CAUTION | FindingTrait.MINOR,
)
ONE_LINK_FIX = Text(
    "Add `ring{link}_addr` to every node and `interface {{ linknumber: {link} }}` to totem; it is applied live, without a restart"
)
MIXED = Text("link {link} mixes IPv4 and IPv6: corosync refuses the file", code="conf.mixed-address-families")
MIXED_FIX = Text("Use one address family per link")
NO_INTERFACE = Text(
    "link {link} has no interface section: Proxmox VE then refuses every later join", code="conf.interface-missing"
)
NO_INTERFACE_FIX = Text("Add `interface {{ linknumber: {link} }}` to totem")
NO_NUMBER = Text("an interface section has no `linknumber`: corosync assumes link 0", code="conf.linknumber-missing")
NO_NUMBER_FIX = Text("Add `linknumber`")
RINGNUMBER = Text("`ringnumber` is obsolete since corosync 3; the links still work", code="conf.ringnumber")
WRONG_LINK = Text(
    "`{key}` applies to link 0, not link {link}, because corosync 3 ignores `ringnumber`", code="conf.ringnumber-option"
)
RINGNUMBER_FIX = Text("Rename `ringnumber` to `linknumber`")
SAME_NUMBER = Text("link {link} already has an interface section in line {line}", code="conf.duplicate-linknumber")
SAME_NUMBER_FIX = Text("Merge the two sections")
UNUSED = Text(
    "there is an interface section for link {link}, on which no node has an address",
    code="conf.unused-interface",
    traits=FindingTrait.MINOR,
)
UNUSED_FIX = Text("Add `ring{link}_addr` to every node or remove the section")
LONE_PRIORITY = Text(
    "priority has no effect with one link (with several, the highest is used)", code="conf.priority-on-single-link"
)
LONE_PRIORITY_FIX = Text("Remove `knet_link_priority`")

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
