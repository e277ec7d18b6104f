"""Cluster membership according to pmxcfs, from /etc/pve/.members."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar, Self

from bot.cluster.conf.model import is_ip
from bot.cluster.parsing.json_output import read_json
from bot.core.action import CommandResult, ParseError
from bot.core.i18n import UserError
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName

# No pmxcfs: the mount point is empty, or the mount outlived the process.
_NOT_MOUNTED = ("No such file or directory", "Transport endpoint is not connected")


@dataclass(frozen=True)
class MemberEntry:
    """One node list entry. `address` is "" for a node that was never online."""

    id: int
    online: bool
    address: str = ""


@dataclass(frozen=True)
class Members:
    """One node's /etc/pve/.members.

    Attributes:
        mounted: False if pmxcfs is not running.
        cluster: The cluster name; "" on a standalone host.
        quorate: Whether the node has quorum, and so whether /etc/pve is writable.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/.members")
    MASKS: ClassVar[Masks] = NO_SECRETS

    mounted: bool
    me: str = ""
    cluster: str = ""
    version: int = 0
    quorate: bool = False
    nodes: Mapping[NodeName, MemberEntry] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0:
            if any(reason in output.stderr for reason in _NOT_MOUNTED):
                return cls(mounted=False)
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        document = read_json(output.stdout)
        try:
            return cls._from_json(document)
        except (KeyError, TypeError, AttributeError, ValueError, OverflowError, UserError) as error:
            raise ParseError(f"line 1: not a list of members: {error}") from error

    @classmethod
    def _from_json(cls, document: Any) -> Self:
        if "cluster" not in document:
            return cls(mounted=True, me=str(document["nodename"]))
        cluster = document["cluster"]
        return cls(
            mounted=True,
            me=str(document["nodename"]),
            cluster=str(cluster["name"]),
            version=int(cluster["version"]),
            quorate=bool(cluster["quorate"]),
            nodes={NodeName(name): _parse_member(node) for name, node in document["nodelist"].items()},
        )


def _parse_member(node: Mapping[str, Any]) -> MemberEntry:
    address = str(node.get("ip", ""))
    if address and not is_ip(address):
        raise ValueError(f"{address[:80]!r} is not an address")
    return MemberEntry(int(node["id"]), bool(node["online"]), address)
