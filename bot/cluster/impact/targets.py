"""Where a guest could start once its node is gone. Unlike a migration, nothing can be copied from that node."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.obstacles import host_obstacle
from bot.core.i18n import Text
from bot.core.names import NodeName


@dataclass(frozen=True)
class Target:
    """A node that has the guest's disks, storages and mapped devices.

    Attributes:
        replica_s: The Unix time of the replica there; None if every disk is on shared storage.
        risks: Why the start may fail nevertheless, such as a missing bridge.
    """

    node: NodeName
    replica_s: int | None = None
    risks: tuple[Text, ...] = ()


@dataclass(frozen=True)
class Options:
    """The nodes that could start one guest. Memory and HA rules are judged separately.

    Attributes:
        targets: Those without risks first, then by the age of the replica, then by node ID.
        obstacles: Why each other surviving node cannot. The text names the node.
        blockers: Why no node can. If there are any, `targets` and `obstacles` are empty.
        is_unknown: Whether a read failed, so that a lack of targets proves nothing.
    """

    targets: tuple[Target, ...] = ()
    obstacles: Mapping[NodeName, Text] = field(default_factory=dict)
    blockers: tuple[Text, ...] = ()
    is_unknown: bool = False

    @property
    def reasons(self) -> tuple[Text, ...]:
        return (*self.blockers, *self.obstacles.values())


@dataclass(frozen=True)
class TargetFinder:
    """The targets for the guests of the node `lost`. Use one finder for all of them."""

    facts: ImpactFacts
    lost: NodeName

    def options(self, guest: Guest) -> Options:
        model = self.facts.model
        if model.local_disks(guest):
            return Options(is_unknown=True)
        found = {node: host_obstacle(model, guest, node) for node in self.facts.online if node != self.lost}
        return Options(
            tuple(Target(node) for node, why in found.items() if why is None),
            {node: why for node, why in found.items() if why},
        )
