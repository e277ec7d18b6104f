"""Which of a node's OSDs and monitors are down, for the plan and the result of a change. `ceph status` only counts them."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from bot.cluster.pve.ceph import Ceph
from bot.cluster.pveceph.followups import retry_query, with_retry
from bot.cluster.pveceph.health import CephStatus, cluster_status
from bot.cluster.pveceph.health_detail import PATIENT
from bot.cluster.pveceph.maps import CephOsdMap
from bot.cluster.pveceph.osds import OsdStates
from bot.core.action import NOT_QUERIED, FactGroup, Finding, FollowupReads, PerNode, Severity, Subject, followups_in
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


@dataclass(frozen=True)
class DownDaemons(FactGroup):
    """Hold this in a field named `ceph_down`. Nothing is read while all OSDs and monitors are up."""

    osd_map: PerNode[CephOsdMap] = NOT_QUERIED
    hosts: PerNode[Ceph] = NOT_QUERIED
    retry: PerNode[CephStatus] = NOT_QUERIED

    @property
    def osds(self) -> frozenset[int]:
        return self.osd_map.any.down if self.osd_map.any else frozenset()

    @property
    def osds_still_in(self) -> frozenset[int]:
        return self.osds - self.osd_map.any.out if self.osd_map.any else frozenset()

    def osds_on(self, node: NodeName) -> list[int]:
        daemons = (self.hosts.any or Ceph()).on(node)
        return [osd for osd in sorted(self.osds) if f"osd.{osd}" in daemons]


def down_daemon_reads(statuses: PerNode[CephStatus]) -> FollowupReads:
    """Allow the longer limit: a node that has just booted and started its guests is busy."""
    status = cluster_status(statuses)
    if status is None or _are_all_up(status):
        return {}
    reader = next(node for node, answer in statuses.by_node.items() if answer is status)
    reads = {"osd_map": {reader: (*PATIENT, *OsdStates.ARGV)}, "hosts": {reader: Ceph.ARGV}}
    return followups_in("ceph_down", {**reads, "retry": retry_query(statuses)})


def check_daemons_up(nodes: Iterable[NodeName], statuses: PerNode[CephStatus], down: DownDaemons) -> Iterator[Finding]:
    """Name what stays down on `nodes`, even if Ceph does not warn because its check is muted or the OSD is out."""
    status = cluster_status(with_retry(statuses, down.retry))
    if status is None or _are_all_up(status):
        return
    hosts = down.hosts.any
    if hosts is None or down.osd_map.any is None:
        yield Finding(Severity.WARNING, _NOT_CHECKED, command="ceph")
        return
    in_quorum = {f"mon.{name}" for name in status.details.quorum}
    for node in nodes:
        names = [f"osd.{osd}" for osd in down.osds_on(node)]
        if status.monitors_up < status.monitors:
            names += [name for name in hosts.on(node) if name.startswith("mon.") and name not in in_quorum]
        if names:
            text = _STILL_DOWN.format(n=len(names), daemons=", ".join(names), node=node)
            fix = _INSPECT.format(node=node, unit=f"ceph-{names[0].replace('.', '@', 1)}")
            yield Finding(Severity.WARNING, text, fix, command="ceph", subject=Subject(nodes=(node,)))


def _are_all_up(status: CephStatus) -> bool:
    return bool(status.health) and status.osds_up == status.osds and status.monitors_up == status.monitors


_NOT_CHECKED = Text(
    "Cannot check whether Ceph's OSDs and monitors are up again",
    code="ceph.daemons-not-checked",
    traits=FindingTrait.ABOUT_CEPH | FindingTrait.NOT_CHECKED | FindingTrait.OUTAGE_IF_PROBLEM,
)
_STILL_DOWN = Text(
    "Ceph's {daemons} on {node} {n:is|are} still down",
    code="ceph.daemons-still-down",
    traits=FindingTrait.ABOUT_CEPH | FindingTrait.OUTAGE_IF_PROBLEM,
)
_INSPECT = Text("On {node}, check the service and its disk: `{log_command}`").suggest_log("systemctl status {unit}")
