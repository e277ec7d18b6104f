"""The facts of `evacuate` and `maintenance` combined, and the guests that start at boot."""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import cached_property

from bot.cluster.ha.config import HaResources
from bot.cluster.ha.facts import followup_guests, service_id
from bot.cluster.ha.status import Lrms
from bot.cluster.host.identity import Identity
from bot.cluster.operations.evacuate import facts as evacuate
from bot.cluster.operations.maintenance import facts as maintenance
from bot.cluster.placement import facts as placement
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.onboot import OnBoot, Startup
from bot.cluster.pve.resources import Resource, Resources
from bot.cluster.pve.writable import Writable
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.names import NodeName


@dataclass(frozen=True, kw_only=True)
class Facts(evacuate.Facts):
    identity: PerNode[Identity]
    writable: PerNode[Writable]
    lrm: PerNode[Lrms]
    onboot: PerNode[OnBoot] = NOT_QUERIED
    startup: PerNode[Startup] = NOT_QUERIED

    @cached_property
    def ha_facts(self) -> maintenance.Facts:
        return maintenance.Facts(
            identity=self.identity,
            quorum=self.quorum,
            members=self.members,
            conf=self.conf,
            writable=self.writable,
            ha=self.ha,
            ha_package=self.ha_packages,
            lrm=self.lrm,
            services=self.services,
            rules=self.rules,
            resources=self.resources,
            clocks=self.clocks,
            conditions=self.conditions,
            protected=self.protected,
            storages=self.storages,
            replication=self.replication,
            versions=self.versions,
            settings=self.settings,
            placement=self.placement,
        )

    @property
    def model(self) -> ClusterModel:
        return self.ha_facts.model

    @cached_property
    def ha_config(self) -> HaResources:
        return self.ha_facts.resource_config or HaResources()

    @property
    def inventory(self) -> Resources:
        return self.resources.any or Resources()

    def is_ha(self, guest: Resource) -> bool:
        return self.ha_config.manages(service_id(guest))

    def version_of(self, node: NodeName) -> tuple[int, ...]:
        """Return the node's full pve-manager version, or () if it is unknown."""
        found = self.versions.by_node.get(node)
        return tuple(map(int, re.findall(r"\d+", found.version))) if found else ()


def followup_facts(node: NodeName, facts: Facts, *, drains: bool = True) -> FollowupReads:
    """Request the guest list, also while `node` is down, and for a drain the details of its guests."""
    everywhere = {} if facts.approved else placement.followup_facts(facts.ha_facts.views)  # guests may return
    if drains and (details := evacuate.followup_facts(evacuate.Args(node), facts)):
        return {**details, **everywhere, "onboot": {node: OnBoot.ARGV}}
    return {**followup_guests(node, facts.ha_facts), **everywhere}
