"""Report the hardware faults in each node's kernel log, and nodes that ran out of memory."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.health.declaration import NODE, Alert, InRollout, declare_per_node
from bot.cluster.health.evidence import log_evidence, with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.host.kernel_log import WINDOW_H, FaultKind, HardwareFault, KernelLog, OomKill
from bot.cluster.packages.summaries import abbreviate
from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.timeparse import format_timestamp


def _check(_facts: Facts, node: NodeName, log: KernelLog) -> Iterator[Finding]:
    for fault in log.hardware_faults:
        text = _LOGGED[fault.kind].format(node=node, device=fault.device, fault=fault.text)
        level = Severity.BAD if fault.is_severe else Severity.WARNING
        fix = _fix(fault).format(node=node, device=fault.device)
        yield with_evidence(Finding(level, text, fix), log_evidence(node, fault.last))
    if kills := [kill for kill in log.oom_kills if kill.is_host_wide]:
        yield _out_of_memory(node, kills, is_exact=log.is_complete and not log.has_more_kills)
    if not log.is_complete:
        yield Finding(Severity.WARNING, _FLOODED.format(node=node, hours=WINDOW_H), _FIND_FLOOD.format(node=node))


def _fix(fault: HardwareFault) -> Text:
    if fault.kind is FaultKind.DISK and fault.device.startswith("ata"):
        return _FIND_DISK
    if fault.kind is FaultKind.DISK and not fault.device.startswith(("sd", "nvme")):
        return _CHECK_BACKING
    if fault.kind is FaultKind.NIC and ":" in fault.device:
        return _FIND_NIC
    return _FIXES[fault.kind]


def _out_of_memory(node: NodeName, kills: list[OomKill], *, is_exact: bool) -> Finding:
    names = dict.fromkeys(f"{kill.process} ({kill.vmid})" if kill.vmid else kill.process for kill in reversed(kills))
    text = _OUT_OF_MEMORY.format(
        node=node,
        processes=(_PROCESSES if is_exact else _MORE_PROCESSES).format(n=len(kills)),
        names=abbreviate([*names], 5),
        at=format_timestamp(kills[-1].at_us),
    )
    finding = Finding(Severity.WARNING, text, _FREE_MEMORY.format(node=node))
    return with_evidence(finding, log_evidence(node, kills[-1].line))


_ON_NODE = Text("The kernel of {node} logged {fault}").format(device="")  # `fault` names it
_LOGGED = {
    FaultKind.DISK: _ON_NODE.with_code("hardware.disk-errors"),
    FaultKind.FILE_SYSTEM: _ON_NODE.with_code("hardware.file-system-errors"),
    FaultKind.NIC: _ON_NODE.with_code("hardware.nic-hangs"),
    FaultKind.MEMORY: _ON_NODE.with_code("hardware.memory-errors"),
    FaultKind.MACHINE_CHECK: _ON_NODE.with_code("hardware.machine-check"),
}
_FIXES = {
    FaultKind.DISK: Text(
        "On {node}: smartctl -a /dev/{device}. Check the backups of the guests that use it, then its cable or the disk itself"
    ),
    FaultKind.FILE_SYSTEM: Text(
        "On {node}, lsblk shows what uses {device}. Back up its data, and repair the file system only while it is unmounted"
    ),
    FaultKind.NIC: Text(
        "On {node}, ethtool -i {device} shows its driver and firmware. Look for an update or a known offloading fault"
    ),
    FaultKind.MEMORY: Text(
        "Find the module in the BMC's event log or with dmidecode -t memory on {node}. Replace it if the errors recur "
        "or are uncorrected"
    ),
    FaultKind.MACHINE_CHECK: Text(
        "Look for the failing part in the BMC's event log, and on {node}: journalctl -k -g 'Hardware Error'"
    ),
}
_FIND_DISK = Text("On {node}, ls -l /sys/block shows the disk on {device}. Check it with smartctl -a, and its cable")
_CHECK_BACKING = Text("Check the storage behind /dev/{device} on {node}, and the backups of the guests that use it")
_FIND_NIC = Text("On {node}, lspci -k -s {device} shows the NIC and its driver. Look for a driver or firmware update")
_OUT_OF_MEMORY = Text(
    "{node} ran out of memory, and its kernel killed {processes}, last at {at}: {names}", code="node.out-of-memory"
)
_PROCESSES = Text("{n} {n:process|processes}")
_MORE_PROCESSES = Text("at least {n} {n:process|processes}")
_FREE_MEMORY = Text("Free memory on {node} or move a guest to another node. /pve-cluster nodes {node} shows its usage")
_FLOODED = Text(
    "The kernel log of {node} was not fully checked: it has too many messages in the last {hours} hours",
    code="node.kernel-log-flooded",
)
_FIND_FLOOD = Text("On {node}, journalctl -k -p warning -n 50 shows what floods it")
CHECK = declare_per_node(
    "kernel-log",
    Text("kernel log"),
    KernelLog,
    _check,
    *_LOGGED.values(),
    key="hardware",
    parts=("device",),
    resolved=Text("The kernel log of {node} has no recent errors for {device}"),
    rollout=InRollout.IGNORE,
    rollout_for={_OUT_OF_MEMORY.code: InRollout.HALT},  # the guests of a drained node may have caused it
    is_conclusive=lambda log: log.is_complete,
    alerts=(
        Alert(
            "out-of-memory",
            {NODE: (_OUT_OF_MEMORY,)},
            resolved=Text("The kernel log of {node} has no recent out-of-memory kills"),
        ),
        Alert(
            "kernel-log-flood",
            {NODE: (_FLOODED,)},
            resolved=Text("The kernel log of {node} can be checked in full again"),
        ),
    ),
)
