"""What is looked at before HA is told anything: the ring, what HA was told, what it does, and the guests that there are."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import TypeVar

from bot.action import NOT_ASKED, Asked, EachNode, Finding
from bot.cluster import ha_findings, ha_words
from bot.cluster.clock import Clock
from bot.cluster.corosync_conf import CorosyncConf
from bot.cluster.ha import Ha
from bot.cluster.ha_clock import NO_CLOCKS
from bot.cluster.ha_package import HaPackage
from bot.cluster.ha_resources import HaResources
from bot.cluster.ha_rules import HaRules
from bot.cluster.identity import Identity
from bot.cluster.lrm import Lrms
from bot.cluster.members import Members
from bot.cluster.quorum import Quorum, View
from bot.cluster.resources import QEMU, Resource, Resources
from bot.cluster.views import Views
from bot.cluster.writable import Writable
from bot.names import NodeName
from bot.text import Text

T = TypeVar("T")


@dataclass(frozen=True)
class HaSight:
    identity: EachNode[Identity]
    quorum: EachNode[Quorum]
    members: EachNode[Members]
    conf: EachNode[CorosyncConf]
    writable: EachNode[Writable]
    ha: EachNode[Ha]
    ha_package: EachNode[HaPackage]
    lrm: EachNode[Lrms]
    services: EachNode[HaResources]
    rules: EachNode[HaRules]
    resources: EachNode[Resources] = NOT_ASKED
    clocks: EachNode[Clock] = field(default=NO_CLOCKS, kw_only=True)

    @property
    def views(self) -> Views:
        return Views(self.quorum, self.members, self.conf)

    @property
    def version(self) -> int:
        """Of corosync.conf."""
        return self.views.file.version if self.views.file else 0

    @property
    def nodes(self) -> tuple[NodeName, ...]:
        """Those of the cluster, by their numbers."""
        return tuple(sorted(self.views.ids, key=self.views.ids.__getitem__))

    @property
    def tellers(self) -> tuple[NodeName, ...]:
        """Where HA can be told something: the nodes of the ring that are what they are called, and take writes."""
        return tuple(one for one in self.nodes if one in self.views.ring and self._is_able(one))

    def _is_able(self, node: NodeName) -> bool:
        own, writes = self.identity.by_node.get(node), self.writable.by_node.get(node)
        return own is not None and own.host == node and writes is not None and writes.writable

    def view(self, node: NodeName) -> View:
        return self.views.ring[node]

    @property
    def state(self) -> Ha | None:
        """What HA's manager does, as a node with quorum has it, else any."""
        return self._of_ring(self.ha)

    @property
    def managers(self) -> Lrms | None:
        lrms = self._of_ring(self.lrm)
        return lrms.with_clocks(self.clocks) if lrms else None

    @property
    def health(self) -> list[Finding]:
        return ha_findings.health(self.views, self.ha, self.lrm, self.clocks, resources=self.services, rules=self.rules)

    @property
    def master_problem(self) -> Finding | None:
        return ha_findings.master_problem(self.views, self.ha, self.lrm, self.clocks, resources=self.services)

    @property
    def start_advice(self) -> Text | None:
        """How to start corosync, if any node that answers belongs to a cluster."""
        member = next((node for node in self.quorum.by_node if node in self.conf.by_node), None)
        return ha_words.START.fill(node=member) if member else None

    def require_master(self) -> Iterator[Finding]:
        """Block a command that ha-manager would accept and no master would carry out."""
        if problem := self.master_problem:
            yield replace(problem, blocks=True)

    @property
    def accepts_commands(self) -> bool:
        best = self.views.best
        return bool(best and best.quorate and self.tellers) and self.master_problem is None

    def offerable(self, findings: Iterable[Finding]) -> tuple[Finding, ...]:
        """Drop the suggested HA commands from *findings* while they would be refused."""
        accepts = self.accepts_commands
        return tuple(one if accepts or not one.ask else replace(one, ask="", fix=None) for one in findings)

    @property
    def wanted(self) -> HaResources | None:
        """What HA was told to look after."""
        return self._of_ring(self.services)

    @property
    def bound(self) -> HaRules | None:
        return self._of_ring(self.rules)

    def _of_ring(self, each: EachNode[T]) -> T | None:
        """/etc/pve is the same on all that are in the ring; a node outside has an old one."""
        ring = self.views.ring
        return next((answer for node, answer in each.by_node.items() if node in ring), each.any)


def further_guests(_args: object, facts: HaSight) -> Asked:
    """One of the ring knows them all, each with its memory."""
    return {"resources": {facts.views.lowest: Resources.ARGV}} if facts.views.ring else {}


def sid_of(guest: Resource) -> str:
    """As HA calls it: `vm:100`, `ct:101`."""
    return f"{'vm' if guest.kind == QEMU else 'ct'}:{guest.id}"
