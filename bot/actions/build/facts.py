"""What `build NAME` looks at: all that `create` does on the first host, and all that `join` does on the others."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, fields, replace
from typing import Any

from bot.cluster.changes.create import facts as creating
from bot.cluster.changes.join import facts as joining
from bot.cluster.corosync.service import CorosyncPackage
from bot.cluster.links.node_args import NodeLinks
from bot.cluster.parsing.results import exclude_nodes
from bot.cluster.pve.writable import Writable
from bot.core.action import OtherClusters, PerNode
from bot.core.names import ClusterName, NodeName


@dataclass(frozen=True)
class Args:
    """*nodes*: in the order in which they come into the cluster."""

    name: ClusterName
    nodes: tuple[NodeLinks, ...]
    _: KW_ONLY
    use_ssh: bool = False


@dataclass(frozen=True, kw_only=True)
class Facts(joining.Facts):
    writable: PerNode[Writable]
    package: PerNode[CorosyncPackage]
    elsewhere: OtherClusters

    def without(self, *nodes: NodeName) -> Facts:
        """As if these were not in the configuration."""
        each = {field.name: getattr(self, field.name) for field in fields(self)}
        rest: dict[str, Any] = {
            name: exclude_nodes(own, *nodes) for name, own in each.items() if isinstance(own, PerNode)
        }
        return replace(self, **rest)

    @property
    def create_facts(self) -> create_facts.Facts:
        """As `create` knows them."""
        return creating.Facts(
            identity=self.identity,
            members=self.members,
            quorum=self.quorum,
            leftovers=self.leftovers,
            writable=self.writable,
            own_name=self.own_name,
            addresses=self.addresses,
            clock=self.clocks,
            pve=self.versions,
            corosync=self.package,
            guests=self.guests,
            elsewhere=self.elsewhere,
            paths=self.paths,
        )
