"""The links of a corosync.conf, one more, one less, or ranked otherwise; what else is in the file stays as it is. Pure."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from bot.cluster.corosync_conf import DEFAULT_PRIORITY, addresses, interface_link
from bot.cluster.corosync_document import Section, indent_of, parse, render, with_setting
from bot.names import NodeName

PRIORITY = "knet_link_priority"


def with_link(root: Section, link: int, ips: Mapping[NodeName, str]) -> Section:
    """Each node of *ips* has that address on *link*, and every link has its `interface`, or Proxmox VE refuses later joins."""
    ring, by_name = f"ring{link}_addr", dict[str, str](ips.items())

    def node(section: Section) -> Section:
        ip = by_name.get(section.get("name"))
        return with_setting(section, ring, ip) if ip else section

    return with_interfaces(_again(_each(root, ("nodelist", "node"), node)))


def without_link(root: Section, link: int) -> Section:
    """No node has an address on *link*, and it has no `interface`."""
    ring = f"ring{link}_addr"

    def node(section: Section) -> Section:
        return replace(section, entries=tuple(e for e in section.entries if getattr(e, "key", "") != ring))

    def totem(section: Section) -> Section:
        return replace(section, entries=tuple(e for e in section.entries if not _is_interface(e, link)))

    return _again(_each(_each(root, ("nodelist", "node"), node), ("totem",), totem))


def with_priorities(root: Section, wanted: Mapping[int, int]) -> Section:
    """Those that hold already, be it because none is set, are left as they are."""

    def interface(section: Section) -> Section:
        priority = by_number.get(interface_link(section))
        if priority is None or str(priority) == section.get(PRIORITY, str(DEFAULT_PRIORITY)):
            return section
        if section.setting("ringnumber"):  # corosync ignores that key and would give the priority to link 0
            section = with_setting(section, "linknumber", interface_link(section))
        return with_setting(section, PRIORITY, str(priority))

    by_number = {str(link): priority for link, priority in wanted.items()}
    ranked = {link for link, priority in by_number.items() if priority != DEFAULT_PRIORITY}
    whole = with_interfaces(root) if ranked - _numbers(root) else root
    return _again(_each(whole, ("totem", "interface"), interface))


def with_interfaces(root: Section) -> Section:
    """An `interface` for each link that has none, on the transport of the others."""
    links = {link for node in root.sections("nodelist", "node") for link in addresses(node)}
    for link in sorted(links):
        root = root if str(link) in _numbers(root) else _with_interface(root, link)
    return root


def _with_interface(root: Section, link: int) -> Section:
    """After the last one there is, indented as that; else at the end of totem."""
    totem = list(root.sections("totem"))[-1]
    at = max((n + 1 for n, e in enumerate(totem.entries) if _is_section(e, "interface")), default=len(totem.entries))
    new = replace(totem, entries=(*totem.entries[:at], _interface(totem, link), *totem.entries[at:]))
    return _again(_each(root, ("totem",), lambda section: new if section is totem else section))


def _interface(totem: Section, link: int) -> str:
    others = list(totem.sections("interface"))
    outer = indent_of(others[-1].opening) if others else indent_of(totem.opening) + "  "
    end = "\r\n" if totem.opening.endswith("\r\n") else "\n"
    transport = next((other.get("knet_transport") for other in others if other.setting("knet_transport")), "")
    lines = [f"linknumber: {link}", *([f"knet_transport: {transport}"] if transport else [])]
    return "".join([f"{outer}interface {{{end}", *(f"{outer}  {line}{end}" for line in lines), f"{outer}}}{end}"])


def _numbers(root: Section) -> set[str]:
    return {interface_link(section) for section in root.sections("totem", "interface")}


def _is_section(entry: object, name: str) -> bool:
    return isinstance(entry, Section) and entry.name == name


def _is_interface(entry: object, link: int) -> bool:
    return isinstance(entry, Section) and entry.name == "interface" and interface_link(entry) == str(link)


def _each(section: Section, path: tuple[str, ...], change: Callable[[Section], Section]) -> Section:
    """With *change* made of every section at *path*."""
    if not path:
        return change(section)
    inner = (_each(e, path[1:], change) if isinstance(e, Section) and e.name == path[0] else e for e in section.entries)
    return replace(section, entries=tuple(inner))


def _again(root: Section) -> Section:
    """Its lines counted anew."""
    return parse(render(root))
