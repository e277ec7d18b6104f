"""The reads that only placement needs. None of them starts a Proxmox VE program."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import cached_property, partial

from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.host.boot_state import BootState
from bot.cluster.host.guest_support import GuestSupport
from bot.cluster.host.hardware import Interfaces, Processor
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.host.network.bridges import Bridges
from bot.cluster.host.network.ovs_bridges import OvsBridges
from bot.cluster.host.shutdown_jobs import ShutdownJobs
from bot.cluster.placement.failed_targets import FailedTargets, find_failed_targets
from bot.cluster.pve.firewall import FirewalledGuests
from bot.cluster.pve.guests.needs import GuestConfigs, GuestNeeds
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.machines import MachinePins, QemuPackages, RunningMachines
from bot.cluster.pve.mappings import Mappings
from bot.cluster.pve.raw_options import RawOptions
from bot.cluster.pve.storage.snippets import Snippets
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.tasks.history import TaskHistory, TaskLogs
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.task_failures.tasks import FailureFacts
from bot.core.action import NOT_QUERIED, FactGroup, FollowupReads, Json, PerNode, RecheckedPreconditions, followups_in
from bot.core.lazy import LazyValues
from bot.core.names import NodeName

FIELD = "placement"
"""The name of the facts field that holds `PlacementFacts`."""
_AVOIDED_KEY = "avoided_targets"


@dataclass(frozen=True)
class PlacementFacts(FactGroup):
    configs: PerNode[GuestConfigs] = NOT_QUERIED
    processors: PerNode[Processor] = NOT_QUERIED
    interfaces: PerNode[Interfaces] = NOT_QUERIED
    mappings: PerNode[Mappings] = NOT_QUERIED
    balancer: PerNode[LoadBalancer] = NOT_QUERIED
    snippets: PerNode[Snippets] = NOT_QUERIED
    boots: PerNode[BootState] = NOT_QUERIED
    bridges: PerNode[Bridges] = NOT_QUERIED
    qemu: PerNode[QemuPackages] = NOT_QUERIED
    pins: PerNode[MachinePins] = NOT_QUERIED
    machines: PerNode[RunningMachines] = NOT_QUERIED
    kernel_logs: PerNode[KernelLog] = NOT_QUERIED
    raw_options: PerNode[RawOptions] = NOT_QUERIED
    ovs: PerNode[OvsBridges] = NOT_QUERIED
    firewall: PerNode[FirewalledGuests] = field(default=NOT_QUERIED, kw_only=True)
    jobs: PerNode[ShutdownJobs] = field(default=NOT_QUERIED, kw_only=True)
    support: PerNode[GuestSupport] = field(default=NOT_QUERIED, kw_only=True)
    processes: PerNode[GuestProcesses] = field(default=NOT_QUERIED, kw_only=True)
    space: PerNode[StorageSpace] = field(default=NOT_QUERIED, kw_only=True)
    tasks_after_run: PerNode[TaskHistory] = field(default=NOT_QUERIED, kw_only=True)
    logs_after_run: PerNode[TaskLogs] = field(default=NOT_QUERIED, kw_only=True)
    failures: FailureFacts = field(default_factory=FailureFacts)
    rechecked: RecheckedPreconditions = field(default_factory=RecheckedPreconditions)

    def log_reads(self) -> FollowupReads:
        """Request the logs of the failed tasks."""
        return followups_in(FIELD, self.failures.followup_reads())

    @cached_property
    def failed_targets(self) -> FailedTargets:
        return find_failed_targets(self.failures)

    def avoided_targets(self, vmid: int) -> set[str]:
        """Return the nodes that the guest `avoids`."""
        nodes: set[str] = {node for failed, node in self.failed_targets if failed == vmid}
        planned = self.rechecked.get(_AVOIDED_KEY)
        for entry in planned if isinstance(planned, list) else ():
            guest, _, node = str(entry).partition(" ")
            if guest == str(vmid):
                nodes.add(node)
        return nodes

    def preconditions(self, vmids: Collection[int]) -> dict[str, Json]:
        """Store the targets that these guests avoid, for `avoids`. The value itself never makes a plan stale."""
        avoided: Json = [f"{vmid} {node}" for vmid, node in sorted(self.failed_targets) if vmid in vmids]
        if self.rechecked:
            avoided = self.rechecked.get(_AVOIDED_KEY)
        return {_AVOIDED_KEY: avoided} if avoided else {}

    @cached_property
    def all_bridges(self) -> Mapping[NodeName, Bridges]:
        """Each node's Linux bridges, together with those of Open vSwitch if they could be read."""
        merged = {}
        for node, linux in self.bridges.by_node.items():
            ovs = self.ovs.by_node.get(node, OvsBridges()).bridges
            merged[node] = Bridges({**linux.by_name, **ovs.by_name}, ovs.vlan_ports)
        return merged

    @cached_property
    def needs(self) -> Mapping[int, GuestNeeds]:
        parts = (part.by_id for part in self.configs.by_node.values())
        return LazyValues({id_: partial(part.__getitem__, id_) for part in parts for id_ in part})


def followup_facts(
    views: ClusterViews,
    *,
    guests_of: NodeName | None = None,
    moves: bool = True,
    live: bool = True,
    removed: NodeName | None = None,
) -> FollowupReads:
    """Request the guests of one node or of all. Each member reads its own, and one also those of absent nodes.

    `moves`: whether a guest may go to another node. `live`: whether a VM may do so while it runs.
    `removed`: a further node, which may have left its guests behind when it was removed from the cluster.
    """
    ring = views.ring
    if not ring:
        return {}
    first = views.lowest_node
    folders: dict[NodeName, list[NodeName]] = {}
    for node in (guests_of,) if guests_of else views.ids:
        folders.setdefault(node if node in ring else first, []).append(node)
    if removed:
        folders.setdefault(first, []).append(removed)
    reads = {
        "configs": {reader: GuestConfigs.argv(*nodes) for reader, nodes in folders.items()},
        "processors": dict.fromkeys(ring, Processor.ARGV),
        "interfaces": dict.fromkeys(ring, Interfaces.ARGV),
        "snippets": dict.fromkeys(ring, Snippets.ARGV),
        "boots": dict.fromkeys(ring, BootState.ARGV),
        "support": {node: GuestSupport.ARGV for node in ring if moves or guests_of in {None, node}},
        "mappings": {first: Mappings.ARGV},
        "balancer": {first: LoadBalancer.ARGV},
    }
    if moves:
        reads |= {
            "processes": dict.fromkeys(ring, GuestProcesses.ARGV),
            "space": dict.fromkeys(ring, StorageSpace.ARGV),
            "bridges": dict.fromkeys(ring, Bridges.ARGV),
            "ovs": dict.fromkeys(ring, OvsBridges.ARGV),
            "raw_options": {first: RawOptions.ARGV},
            "qemu": dict.fromkeys(ring, QemuPackages.ARGV),
            "firewall": {first: FirewalledGuests.ARGV},
            "jobs": {node: ShutdownJobs.ARGV for node in ring if node != guests_of},
            "pins": {first: MachinePins.ARGV},
            "kernel_logs": {node: KernelLog.ARGV for node in ring if node != guests_of},
        }
    if moves and live:
        reads["machines"] = {node: RunningMachines.ARGV for node in ring if guests_of in {None, node}}
    return followups_in(FIELD, reads)
