"""Report a Ceph daemon that is down or slow together with the faults of its node that can cause that."""

import errno
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from bot.cluster.health.evidence import extend_text
from bot.cluster.health.facts import Facts
from bot.cluster.health.nodes.general import check_clocks
from bot.cluster.host.file_systems import FREE_SPACE, FileSystems
from bot.cluster.host.root_disk import RootDisk
from bot.cluster.host.unit_faults import UnitFault, UnitFaults
from bot.cluster.pveceph.health_detail import CephHealthDetail
from bot.core.action import Finding, PerNode, Severity
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.units import SECOND_US

_MON_LEASE_US = 5 * SECOND_US  # Ceph's default mon_lease. A smaller skew only raises MON_CLOCK_SKEW.
# Ceph's default mon_data_avail_crit. At or below it, a monitor exits with ENOSPC when it starts (ceph_mon.cc, main).
_MON_CRITICAL_PERCENT = 5
_UNRESPONSIVE = "ceph.unresponsive"
_NETWORK_SYMPTOMS = frozenset({"PG_AVAILABILITY", "OSD_SLOW_PING_TIME_BACK", "OSD_SLOW_PING_TIME_FRONT", "SLOW_OPS"})
_NODE_FAULTS = (
    (("disk.root-full", "disk.inodes-full"), Text("A possible cause is the full root disk of {node}")),
    (
        ("disk.file-system-full", "disk.file-system-inodes-full", "disk.file-system-read-only"),
        Text("A possible cause is the full or read-only file system on {node}"),
    ),
    (
        ("hardware.disk-errors", "hardware.device-lost", "hardware.controller-faults"),
        Text("A possible cause is the disk or controller fault on {node}"),
    ),
    (("node.out-of-memory",), Text("A possible cause is that {node} ran out of memory")),
    (
        ("network.nic-down", "network.bond-down", "network.bond-down-with-link"),
        Text("A possible cause is the network fault on {node}"),
    ),
)


@dataclass(frozen=True)
class _MonitorSpace:
    """The reads that tell whether a monitor is down for lack of space. Proxmox VE names it after its node."""

    root_disks: PerNode[RootDisk]
    file_systems: PerNode[FileSystems]
    units: PerNode[UnitFaults]

    def explain(self, finding: Finding, detail: CephHealthDetail) -> Finding | None:
        """Add the monitors that cannot start to a finding about missing monitors. Return None if there is none."""
        text = finding.text
        fixes = []
        for node in self._down_monitors(finding, detail):
            mount, disk = self._space_of(node)
            unit = self._failed_unit(node)
            values = {"node": node, "mount": mount, "path": shlex.quote(mount), "unit": f"ceph-mon@{node}"}
            percent = 100 * disk.available_kib // disk.size_kib if disk and disk.size_kib else None
            if percent is not None and percent <= _MON_CRITICAL_PERCENT:
                sentence = _NO_SPACE.format(**values, percent=percent, limit=_MON_CRITICAL_PERCENT)
                marker = "has_low_root_disk" if mount == "/" else "has_low_file_system"
                text = extend_text(text, sentence).format(**{marker: True})
                fixes += [FREE_SPACE.format(**values), _START_MONITOR.format(**values)]
            elif unit and unit.exit_status == errno.ENOSPC:  # space was freed since, or the limit is not the default
                text = extend_text(text, _HAD_NO_SPACE.format(**values))
                fixes += [_CHECK_SPACE.format(**values), _START_MONITOR.format(**values)]
            else:
                continue
        if not fixes:
            return None
        if finding.code == _UNRESPONSIVE and finding.fix:  # other monitors may be down for other reasons
            fixes.append(finding.fix)
        return replace(finding, text=text, fix=extend_text(*fixes), command="")

    def _down_monitors(self, finding: Finding, detail: CephHealthDetail) -> Iterator[NodeName]:
        """Skip a monitor that runs: it is out of quorum for another reason, and Ceph names none without a quorum."""
        is_unresponsive = finding.code == _UNRESPONSIVE
        if not is_unresponsive and _check_of(finding) != "MON_DOWN":
            return
        for node in sorted(self.root_disks.by_node):
            units = self.units.by_node.get(node)
            is_stopped = units is not None and f"ceph-mon@{node}" in units.inactive
            is_named = f"mon.{node}" in detail.daemons("MON_DOWN")
            if self._failed_unit(node) or (is_stopped and (is_named or is_unresponsive)) or (is_named and not units):
                yield node

    def _failed_unit(self, node: NodeName) -> UnitFault | None:
        units = self.units.by_node.get(node, UnitFaults())
        return next((unit for unit in units.faults if unit.name == f"ceph-mon@{node}" and unit.has_failed), None)

    def _space_of(self, node: NodeName) -> tuple[str, RootDisk | None]:
        """Return the mount point and the space of the monitor's database, which is on / unless that is read otherwise."""
        file_systems = self.file_systems.by_node.get(node)
        for file_system in file_systems.others if file_systems else ():
            if node in file_system.monitors:
                return file_system.mount, file_system.blocks
        return "/", self.root_disks.by_node.get(node)


def explain_down_daemons(facts: Facts, findings: Sequence[Finding]) -> list[Finding]:
    detail = facts.read(CephHealthDetail).any or CephHealthDetail()
    space = _MonitorSpace(facts.disks, facts.read(FileSystems), facts.read(UnitFaults))
    explained = []
    for finding in _explain_by_mtu(findings):
        check = _check_of(finding)
        daemons = detail.daemons(check) if check in {"OSD_DOWN", "MON_DOWN"} else {}
        if without_space := space.explain(finding, detail):
            explained.append(without_space)
        else:
            explained.append(_explain(facts, finding, daemons, findings) if daemons else finding)
    return explained


def _explain_by_mtu(findings: Sequence[Finding]) -> list[Finding]:
    """Name an odd MTU on Ceph's networks in the worst symptom that it can cause, unless an OSD is down."""
    odd_mtus = [finding for finding in findings if finding.text.values.get("carries_ceph")]
    symptoms = [finding for finding in findings if _check_of(finding) in _NETWORK_SYMPTOMS]
    if not odd_mtus or not symptoms or any(_check_of(finding) == "OSD_DOWN" for finding in findings):
        return list(findings)
    values = odd_mtus[0].text.values
    text = extend_text(symptoms[0].text, _ODD_MTU.format(odd=values["odd"], usual=values["usual"]))
    return [replace(finding, text=text) if finding is symptoms[0] else finding for finding in findings]


def _check_of(finding: Finding) -> str:
    return str(finding.text.values.get("check")) if finding.code == "ceph.warning" else ""


def _explain(facts: Facts, down: Finding, daemons: dict[str, str], findings: Sequence[Finding]) -> Finding:
    for clock in check_clocks(facts):
        node, *others = clock.subject.nodes  # if all nodes agree, the bot's clock is wrong
        is_far_off = facts.clocks.by_node[node].is_off_by_more_than(_MON_LEASE_US)
        if node in daemons.values() and is_far_off and not others and clock.fix:
            units = " ".join(f"ceph-{name.replace('.', '@', 1)}" for name, host in daemons.items() if host == node)
            text = extend_text(down.text, _WRONG_CLOCK.format(node=node, seconds=clock.text.values["seconds"]))
            fix = extend_text(clock.fix, _START.format(node=node, units=units))
            return replace(down, text=text.format(has_wrong_clock=True), fix=fix, command="")
    for codes, sentence in _NODE_FAULTS:
        for fault in findings:
            nodes = [node for node in fault.subject.nodes if node in daemons.values()]
            is_unrelated = fault.text.values.get("holds_ceph") is False
            if nodes and not is_unrelated and fault.code in codes and fault.level is not Severity.NOTE:
                return replace(down, text=extend_text(down.text, sentence.format(node=nodes[0])))
    return down


_NO_SPACE = Text(
    "mon.{node} cannot start, because {mount} on {node} has only {percent}% free. By default, a monitor needs more "
    "than {limit}% (mon_data_avail_crit)"
)
_HAD_NO_SPACE = Text("mon.{node} refused to start, because {mount} on {node} had too little free space")
_CHECK_SPACE = Text("Check that more than mon_data_avail_crit is free on {node}: df -h {path}")
_START_MONITOR = Text(
    "Delete nothing in /var/lib/ceph/mon. Then run on {node}: `systemctl reset-failed {unit}; systemctl start {unit}`. "
    "Its log: {log_command}"
).suggest_log("journalctl -u {unit}")
_ODD_MTU = Text("A possible cause is Ceph's network: {odd}, and the other nodes {usual}")
_WRONG_CLOCK = Text("The likely cause is the clock of {node}, which is off by {seconds} s")
_START = Text("Once the clock is right, run on {node}: `systemctl reset-failed {units}; systemctl start {units}`")
