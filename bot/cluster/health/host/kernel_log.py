"""Report the faults of each node's hardware, kernel and md arrays, and nodes that ran out of memory."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from bot.cluster.health.declaration import NODE, Alert, InRollout, Topic, declare_per_node
from bot.cluster.health.evidence import log_evidence, with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.host.logs.kernel_log import WINDOW_H, FaultKind, HardwareFault, KernelLog, OomKill
from bot.cluster.pve.remedies import io_error_remedy
from bot.cluster.pve.storage.storages import Storage
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName, abbreviate
from bot.core.times.parsing import format_timestamp


def _check(facts: Facts, node: NodeName, log: KernelLog) -> Iterator[Finding]:
    for fault in log.hardware_faults:
        yield describe_fault(node, fault, facts.enabled_storages(node).values())
    if kills := [kill for kill in log.oom_kills if kill.is_host_wide]:
        yield _out_of_memory(node, kills, is_exact=log.is_complete and not log.has_more_kills)
    if not log.is_complete:
        yield Finding(Severity.WARNING, _FLOODED.format(node=node, hours=WINDOW_H), _FIND_FLOOD.format(node=node))


def describe_fault(node: NodeName, fault: HardwareFault, storages: Iterable[Storage]) -> Finding:
    """Describe a fault. The node's `storages` tell whether a disk may be on an array."""
    template = _LOGGED[fault.kind]
    if not fault.is_logged:
        template = _REPORTED.with_code(template.code)
    text = template.format(node=node, device=fault.device, fault=fault.text, kind=fault.kind.value)
    level = Severity.BAD if fault.is_severe else Severity.WARNING
    fix = _fix(fault, storages).format(node=node, device=fault.device)
    return with_evidence(Finding(level, text, fix, subject=Subject((node,))), fault_evidence(node, fault))


def fault_evidence(node: NodeName, fault: HardwareFault) -> Text:
    return log_evidence(node, fault.last) if fault.is_logged else verbatim(fault.last.text)


def _fix(fault: HardwareFault, storages: Iterable[Storage]) -> Text:
    if fault.kind is FaultKind.DEGRADED_ARRAY and not fault.is_severe:
        return _AWAIT_REBUILD
    if fault.kind is FaultKind.DISK and fault.device.startswith("ata"):
        return _FIND_DISK
    if fault.kind is FaultKind.DISK and not fault.device.startswith(("sd", "nvme")):
        return _CHECK_BACKING
    if fault.kind is FaultKind.DISK:
        return io_error_remedy(storages if fault.device.startswith("sd") else ())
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


_ON_NODE = Text("The kernel of {node} logged {fault}").format(device="", kind="")  # for the keys of alerts
_REPORTED = Text("The kernel of {node} reports {fault}").format(device="", kind="")
_OF_DEVICES = {
    FaultKind.DISK: _ON_NODE.with_code(
        "hardware.disk-errors", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
    FaultKind.FILE_SYSTEM: _ON_NODE.with_code(
        "hardware.file-system-errors", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
    FaultKind.NIC: _ON_NODE.with_code("hardware.nic-hangs", traits=FindingTrait.IMPACT_GUESTS),
    FaultKind.MEMORY: _ON_NODE.with_code(
        "hardware.memory-errors", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
    FaultKind.MACHINE_CHECK: _ON_NODE.with_code(
        "hardware.machine-check", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
    FaultKind.LOST_DEVICE: _ON_NODE.with_code(
        "hardware.device-lost", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
    FaultKind.CONTROLLER: _ON_NODE.with_code(
        "hardware.controller-faults", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
    FaultKind.PCIE: _ON_NODE.with_code("hardware.pcie-errors", traits=FindingTrait.IMPACT_GUESTS),
}
_OF_KERNEL = {
    FaultKind.OOPS: _ON_NODE.with_code("node.kernel-oops", traits=FindingTrait.IMPACT_GUESTS),
    FaultKind.LOCKUP: _ON_NODE.with_code("node.kernel-lockup", traits=FindingTrait.IMPACT_GUESTS),
    FaultKind.HUNG_TASK: _ON_NODE.with_code("node.hung-tasks"),
}
_OF_ARRAYS = {
    FaultKind.DEGRADED_ARRAY: _REPORTED.with_code(
        "hardware.raid-degraded", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
    FaultKind.STOPPED_ARRAY: _REPORTED.with_code(
        "hardware.raid-stopped", traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_GUESTS
    ),
}
_LOGGED = _OF_DEVICES | _OF_KERNEL | _OF_ARRAYS
UNSTABLE_KERNEL = (_LOGGED[FaultKind.OOPS].code, _LOGGED[FaultKind.LOCKUP].code)
"""The codes of the faults that a reboot cures. After one, they cast doubt on the new kernel."""
_FIXES = {
    FaultKind.OOPS: Text(
        "The kernel is unreliable until {node} reboots. If this began with a kernel update, boot the previous kernel "
        "and do not update other nodes. On {node}: {log_command}"
    ).suggest_log("journalctl -k"),
    FaultKind.LOCKUP: Text(
        "The call trace shows where the CPU was stuck. If this began with a kernel update, boot the previous kernel. "
        "On {node}: {log_command}"
    ).suggest_log("journalctl -k"),
    FaultKind.HUNG_TASK: Text(
        "Slow or unreachable storage is the usual cause. The call trace shows what the task waited for. On {node}: "
        "{log_command}"
    ).suggest_log("journalctl -k"),
    FaultKind.LOST_DEVICE: Text(
        "Check the storage or network that depends on {device}, then its power, connection and firmware. On {node}: "
        "{log_command}"
    ).suggest_log("journalctl -k"),
    FaultKind.CONTROLLER: Text(
        "Check the backups of the guests on its disks, then its cooling and firmware. On {node}: {log_command}"
    ).suggest_log("journalctl -k"),
    FaultKind.PCIE: Text("On {node}, lspci -tv shows the card at or behind that address. Check its slot and firmware"),
    FaultKind.DEGRADED_ARRAY: Text(
        "On {node}, mdadm --detail /dev/{device} shows the failed or missing disk. Check the backups, then replace it"
    ),
    FaultKind.STOPPED_ARRAY: Text(
        "On {node}, mdadm --detail /dev/{device} shows its disks. Find the missing ones, and do not recreate the array"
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
        "Look for the failing part in the BMC's event log, and on {node}: {log_command}"
    ).suggest_log("journalctl -k -g 'Hardware Error'"),
}
_AWAIT_REBUILD = Text("Do not remove a disk until it is rebuilt. On {node}, cat /proc/mdstat shows the progress")
_FIND_DISK = Text("On {node}, ls -l /sys/block shows the disk on {device}. Check it with smartctl -a, and its cable")
_CHECK_BACKING = Text("Check the storage behind /dev/{device} on {node}, and the backups of the guests that use it")
_FIND_NIC = Text("On {node}, lspci -k -s {device} shows the NIC and its driver. Look for a driver or firmware update")
_OUT_OF_MEMORY = Text(
    "{node} ran out of memory, and its kernel killed {processes}, last at {at}: {names}",
    code="node.out-of-memory",
    traits=FindingTrait.RESTART,
)
_PROCESSES = Text("{n} {n:process|processes}")
_MORE_PROCESSES = Text("at least {n} {n:process|processes}")
_FREE_MEMORY = Text("Free memory on {node} or move a guest to another node. {suggestion} shows its usage").suggest(
    "nodes {node}"
)
_FLOODED = Text(
    "The kernel log of {node} was not fully checked: it has too many messages in the last {hours} hours",
    code="node.kernel-log-flooded",
)
_FIND_FLOOD = Text("On {node}, {log_command} shows what floods it").suggest_log("journalctl -k -p warning -n 50")
_DAMAGE = Topic("damage", Text("kernel faults, lost devices and md arrays"), lambda facts: (facts.read(KernelLog),))
# The guests of a drained node can exhaust the memory, and a new kernel's driver can lose a device.
_HALTING = (_OUT_OF_MEMORY.code, _LOGGED[FaultKind.LOST_DEVICE].code, *UNSTABLE_KERNEL)
_PER_NODE = declare_per_node(
    "kernel-log",
    Text("kernel log"),
    KernelLog,
    _check,
    *_OF_DEVICES.values(),
    key="hardware",
    parts=("device",),
    resolved=Text("The kernel log of {node} has no recent errors for {device}"),
    rollout=InRollout.IGNORE,
    rollout_for=dict.fromkeys(_HALTING, InRollout.HALT),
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
CHECK = replace(
    _PER_NODE,
    topics=(*_PER_NODE.topics, _DAMAGE.key),
    covers=(*_PER_NODE.covers, _DAMAGE),
    alerts=(
        *_PER_NODE.alerts,
        Alert(
            "kernel-fault",
            {(*NODE, "kind"): (*_OF_KERNEL.values(),)},
            resolved=Text("The running kernel of {node} has no recent fault of this kind"),
        ),
        Alert(
            "md-array",
            {(*NODE, "device"): (*_OF_ARRAYS.values(),)},
            topic=_DAMAGE.key,
            resolved=Text("RAID array {device} on {node} is no longer reported as degraded or stopped"),
        ),
    ),
)
