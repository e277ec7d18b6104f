"""The facts that `poweroff --all` and `return --all` read, and what they show to be left of an outage."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property

from bot.cluster.ha.checks import from_main_partition
from bot.cluster.ha.shutdown import ShutdownPolicy
from bot.cluster.ha.status import Ha
from bot.cluster.operations.outage.record import Outage
from bot.cluster.operations.reboot import gates, stalled
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.onboot import OnBoot, Startup
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.resources import Resource, Resources
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.tasks.running import Tasks
from bot.cluster.pveceph.down_daemons import DownDaemons, down_daemon_reads
from bot.cluster.pveceph.health import CephStatus, cluster_status
from bot.cluster.pveceph.health_detail import RETRY_S
from bot.core.action import (
    NOT_QUERIED,
    ApprovedPreconditions,
    Finding,
    FollowupReads,
    PerNode,
    ProtectedGuests,
    Severity,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list
from bot.core.supplied_facts import OpenOutage


@dataclass(frozen=True, kw_only=True)
class Facts(gates.Facts):
    """Every node lists the guests, because only its own entries are current without quorum or after a boot."""

    storages: PerNode[Storages]
    ceph_status: PerNode[CephStatus]
    protected: ProtectedGuests
    approved: ApprovedPreconditions
    outage: OpenOutage
    resources: PerNode[Resources] = field(default_factory=lambda: PerNode({}, {}))
    ceph_retry: PerNode[CephStatus] = NOT_QUERIED
    ceph_down: DownDaemons = field(default_factory=DownDaemons)
    configs: PerNode[GuestConfigs] = NOT_QUERIED
    startup: PerNode[Startup] = NOT_QUERIED
    onboot: PerNode[OnBoot] = NOT_QUERIED
    policy: PerNode[ShutdownPolicy] = NOT_QUERIED
    processes: PerNode[GuestProcesses] = NOT_QUERIED

    def is_unreachable(self, node: NodeName) -> bool:
        return node not in self.identity.by_node and node not in self.boots.by_node

    def may_be_off(self, node: NodeName) -> bool:
        """Return whether the node is silent or not enrolled. One that refuses the login is on."""
        is_configured = node in self.quorum.by_node or node in self.quorum.errors
        return not is_configured or gates.verdict_of(node, self).is_silent

    @property
    def responding(self) -> tuple[NodeName, ...]:
        """The cluster's nodes that respond. Configured hosts that never joined it are left out."""
        return tuple(node for node in self.ids if not self.is_unreachable(node))

    @property
    def is_quorate(self) -> bool:
        return self.views.best is not None and self.views.best.quorate

    @cached_property
    def inventory(self) -> dict[int, Resource]:
        """The guests of the nodes that respond."""
        guests = {}
        for node in self.responding:
            published = self.resources.by_node.get(node) or Resources()
            for guest in published.with_processes(self.processes).on(node):
                guests[guest.id] = guest
        return guests

    @property
    def ha_state(self) -> Ha | None:
        return from_main_partition(self.views, self.ha)

    @property
    def ceph(self) -> CephStatus | None:
        """None if the nodes run no Ceph."""
        return self.ceph_retry.any or cluster_status(self.ceph_status)

    @property
    def ceph_nodes(self) -> list[NodeName]:
        statuses = self.ceph_status.by_node
        return [node for node in self.responding if node in statuses and statuses[node].is_set_up]

    @property
    def has_noout(self) -> bool:
        return self.ceph is not None and "noout" in self.ceph.details.flags


def followup_facts(facts: Facts) -> FollowupReads:
    """Ask a slow Ceph again, and request what planning the power-off needs."""
    is_slow = facts.is_quorate and facts.ceph is not None and not facts.ceph.health
    retry = {"ceph_retry": dict.fromkeys(facts.ceph_nodes[:1], CephStatus.argv(RETRY_S))} if is_slow else {}
    if facts.approved or not facts.responding:
        return {**retry, **down_daemon_reads(facts.ceph_status), **stalled.followup_facts(facts.responding, facts)}
    first = facts.responding[0]
    return {
        **retry,
        **gates.followup_logins(facts),
        "configs": {node: GuestConfigs.argv(node) for node in facts.responding},
        "processes": dict.fromkeys(facts.responding, GuestProcesses.ARGV),
        "tasks": {first: Tasks.ARGV},
        "startup": {first: Startup.ARGV},
        "onboot": {first: OnBoot.ARGV},
        "policy": {first: ShutdownPolicy.ARGV},
    }


def find_leftovers(outage: Outage, facts: Facts) -> Iterator[Finding]:
    """List what is not yet as it was before the outage, or cannot be checked."""
    nodes = [node for node in outage.boot_ids if node in facts.nodes]
    if silent := [node for node in nodes if facts.is_unreachable(node)]:
        yield Finding(Severity.WARNING, _SILENT.format(nodes=format_list([*silent])))
    if len(silent) == len(nodes):
        return
    if not facts.is_quorate:
        yield Finding(Severity.WARNING, _NO_QUORUM)
    elif outside := [node for node in nodes if node in facts.responding and not facts.in_ring(node)]:
        yield Finding(Severity.BAD, _OUTSIDE.format(nodes=format_list([*outside])), command="diagnose")
    is_complete = all(node in facts.resources.by_node for node in nodes)
    guests = [(guest, facts.inventory.get(guest.id)) for guest in outage.guests]
    down = [guest for guest, now in guests if (now.status != "running" if now else not is_complete)]
    if down:  # a guest that no node lists has been deleted
        yield Finding(Severity.WARNING, _GUESTS_DOWN.format(guests=format_list([guest.label for guest in down])))
    if outage.disarmed and (facts.ha_state is None or facts.ha_state.disarm):
        yield Finding(Severity.WARNING, _DISARMED)
    if outage.noout and (facts.has_noout or not (facts.ceph and facts.ceph.health)):
        yield Finding(Severity.WARNING, _NOOUT if facts.has_noout else _NOOUT_UNKNOWN)


_SILENT = Text("These nodes do not respond: {nodes}", code="outage.nodes-silent")
_NO_QUORUM = Text("The nodes that respond have no quorum", code="outage.no-quorum", traits=FindingTrait.NO_QUORUM)
_OUTSIDE = Text("These nodes respond, but have not joined the cluster: {nodes}", code="outage.nodes-outside")
_GUESTS_DOWN = Text("These guests ran before, and are not known to run now: {guests}", code="outage.guests-down")
_DISARMED = Text("HA has not been rearmed, so it recovers no guest", code="outage.ha-disarmed")
_NOOUT = Text("Ceph's noout flag is still set", code="outage.noout")
_NOOUT_UNKNOWN = Text("Ceph does not respond, and its noout flag may still be set", code="outage.noout-unknown")
