"""A typed model of corosync.conf: nodes, links, timeouts and the QDevice."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from hashlib import sha1
from ipaddress import ip_address
from typing import ClassVar, Self

from bot.cluster.conf.parser import Section, parse
from bot.cluster.conf.recorded import filter_conf
from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import COROSYNC_CONF
from bot.core.action import CommandResult, ParseError, PerNode
from bot.core.i18n import UserError
from bot.core.masks import Masks
from bot.core.names import NodeName

_RING = re.compile(r"ring(\d{1,9})_addr")
DEFAULT_TOKEN_MS = 3000  # corosync 3.1 (totemconfig.c); 1000 before 3.1
DEFAULT_COEFFICIENT_MS = 650
PASSIVE = "passive"
DEFAULT_PRIORITY = 1

BASE_PORT = 5405


@dataclass(frozen=True)
class Node:
    """A node list entry, with normalized addresses by link number."""

    name: NodeName
    id: int
    votes: int
    addresses: Mapping[int, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Device:
    """The configured quorum device."""

    model: str
    votes: int
    host: str
    algorithm: str


@dataclass(frozen=True)
class Timeouts:
    """The timeouts that corosync derives from the file, in milliseconds."""

    token_ms: int
    effective_token_ms: int
    consensus_ms: int


@dataclass(frozen=True)
class CorosyncConf:
    """A parsed corosync.conf.

    Attributes:
        version: config_version, which each change must increase by one.
        priorities: By link number. The highest priority carries the traffic; the lowest link number breaks ties.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/corosync.conf")
    MASKS: ClassVar[Masks] = COROSYNC_CONF
    RECORDED: ClassVar[filters.Filter] = filter_conf

    root: Section
    name: str
    version: int
    nodes: dict[NodeName, Node]
    priorities: Mapping[int, int]
    timeouts: Timeouts
    device: Device | None = None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(output.stderr.strip() or "the file did not arrive whole")
        return cls.from_text(output.stdout)

    @classmethod
    @lru_cache(maxsize=4)  # every node sends the same file
    def from_text(cls, text: str) -> Self:
        return cls.from_tree(parse(text))

    @classmethod
    def from_tree(cls, root: Section) -> Self:
        """Build the model from a parse tree. Raise `ParseError` for an invalid number or node name."""
        for section in root.sections("totem", "interface"):
            get_int(section, "linknumber", 0)
            get_int(section, "mcastport", 0)  # validate now so that later uses cannot fail
        nodes = [_parse_node(section) for section in root.sections("nodelist", "node")]
        version, name = root.last("totem", "config_version"), root.last("totem", "cluster_name")
        return cls(
            root=root,
            name=name.value if name else "",
            version=(version.int_value or 0) if version else 0,
            nodes={node.name: node for node in nodes},
            priorities=_parse_priorities(root, nodes),
            timeouts=compute_timeouts(root),
            device=_parse_device(root),
        )

    @property
    def votes(self) -> int:
        """The listed nodes' votes. After a reload corosync expects at least these, overriding `pvecm expected`."""
        return sum(node.votes for node in self.nodes.values())

    @property
    def transport(self) -> str:
        setting = self.root.last("totem", "transport")
        return setting.value if setting else "knet"

    @property
    def link_mode(self) -> str:
        """In the default, `passive`, one link carries the traffic at a time."""
        setting = self.root.last("totem", "link_mode")
        return setting.value if setting else PASSIVE

    @property
    def links(self) -> tuple[int, ...]:
        return tuple(sorted({link for node in self.nodes.values() for link in node.addresses}))


def newest_conf(conf: PerNode[CorosyncConf]) -> CorosyncConf | None:
    """Return the file with the highest config_version on any node."""
    return max(conf.by_node.values(), key=lambda each: each.version, default=None)


def get_int(section: Section, key: str, default: int) -> int:
    """Return an integer setting or `default`. Raise `ParseError` if the value is not an integer."""
    setting = section.setting(key)
    if setting is None:
        return default
    if setting.int_value is None:
        raise ParseError(f"line {setting.line}: {key} is not a number: {setting.value!r}")
    return setting.int_value


def node_addresses(node: Section) -> dict[int, str]:
    """Return the addresses in a `node` section, by link number."""
    matches = ((_RING.fullmatch(setting.key), setting.value) for setting in node.settings)
    return {int(match[1]): value for match, value in matches if match}


def compute_timeouts(root: Section) -> Timeouts:
    """Compute the effective timeouts. Each node beyond two adds the coefficient to the token (totemconfig.c)."""
    token = _totem_ms(root, "token", DEFAULT_TOKEN_MS)
    coefficient = _totem_ms(root, "token_coefficient", DEFAULT_COEFFICIENT_MS)
    more = max(0, len(list(root.sections("nodelist", "node"))) - 2)
    effective = token + more * coefficient
    return Timeouts(token, effective, _totem_ms(root, "consensus", effective * 6 // 5))


def default_device_votes(root: Section) -> int:
    """Return the votes of a QDevice without a `votes` key, for any algorithm (corosync 3.1.9, exec/votequorum.c)."""
    return max(0, len(list(root.sections("nodelist", "node"))) - 1)


def interface_link(section: Section) -> str:
    """Return the link of an `interface` section. Proxmox VE also reads `ringnumber` (pve-cluster, Corosync.pm)."""
    return section.get("linknumber", section.get("ringnumber", "0"))


@lru_cache(maxsize=4096)  # every node lists the addresses of all nodes
def is_ip(value: str) -> bool:
    """Return whether `value` is an IP address without a zone.

    A zone, as in fe80::1%eth0, is meaningless on other hosts and may contain any text.
    """
    try:
        return bool(ip_address(value)) and "%" not in value
    except ValueError:
        return False


def normalize_address(value: str) -> str:
    """Return a canonical IP address or a lowercase host name, so that equal addresses compare equal."""
    return str(ip_address(value)) if is_ip(value) else value.lower()


def digest(text: str) -> str:
    """Return the SHA-1 that Proxmox VE uses as the file's `config_digest`."""
    return sha1(text.encode("utf-8", "surrogateescape"), usedforsecurity=False).hexdigest()


def _totem_ms(root: Section, key: str, default: int) -> int:
    setting = root.last("totem", key)
    if setting is None or setting.int_value is None:
        return default
    return setting.int_value if setting.int_value or key == "token_coefficient" else default  # 0 stands for the default


def _parse_node(section: Section) -> Node:
    try:
        name = NodeName(section.get("name"))
    except UserError as refused:
        raise ParseError(f"line {section.line}: {refused}") from refused
    places = {link: normalize_address(address) for link, address in node_addresses(section).items()}
    return Node(name, get_int(section, "nodeid", 0), get_int(section, "quorum_votes", 1), places)


def _parse_priorities(root: Section, nodes: list[Node]) -> dict[int, int]:
    links = sorted({link for node in nodes for link in node.addresses})
    ranked = (s for s in root.sections("totem", "interface") if s.setting("knet_link_priority"))
    set_ = {get_int(s, "linknumber", 0): get_int(s, "knet_link_priority", 1) for s in ranked}
    return {link: set_.get(link, DEFAULT_PRIORITY) for link in links}


def _parse_device(root: Section) -> Device | None:
    section = next(root.sections("quorum", "device"), None)
    if section is None:
        return None
    net = next(section.sections("net"), Section("net"))
    return Device(
        section.get("model"),
        get_int(section, "votes", default_device_votes(root)),
        net.get("host"),
        net.get("algorithm"),
    )


def link_port(root: Section, link: int) -> int:
    """Return the port of `link`. Raise `ParseError` if it is not a number.

    An interface's `mcastport` applies to all nodes (corosync.conf(5)).
    """
    ports = [get_int(section, "mcastport", 0) for section in _interfaces(root, link)]
    return next(filter(None, reversed(ports)), BASE_PORT + link)


def link_transport(root: Section, link: int) -> str:
    """Return the transport of `link`; knet's default is `udp`."""
    totem = root.last("totem", "transport")
    transports = [section.get("knet_transport") for section in _interfaces(root, link)]
    return totem.value if totem and totem.value != "knet" else next(filter(None, reversed(transports)), "udp")


def _interfaces(root: Section, link: int) -> Iterator[Section]:
    sections = root.sections("totem", "interface")
    return (section for section in sections if get_int(section, "linknumber", 0) == link)
