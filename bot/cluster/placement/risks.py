"""What may make a move fail or do harm although Proxmox VE allows it. Such targets are a last resort."""

from collections.abc import Iterator

from bot.cluster.host.hardware import Processor
from bot.cluster.overwrites import SAVE_FIRST
from bot.cluster.placement.compatibility import machine_gap, network_gaps
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.obstacles import too_few_cpus
from bot.cluster.placement.start_needs import arrival_obstacle, start_doubt, start_obstacle
from bot.cluster.pve.guests.needs import Disk
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.overrides import NETWORK, NO_START

_MAX_FAULTS = 2
HOST_CPU_TYPES = frozenset({"host", "max"})
_GENERIC_TYPES = ("kvm", "qemu", "x86-64-")  # these work on both vendors' processors (qm(1), QEMU CPU Types)
# The flag that sets each generic type apart from the one below it.
_TYPE_FLAGS = {"x86-64-v2": "sse4_2", "x86-64-v2-AES": "aes", "x86-64-v3": "avx2", "x86-64-v4": "avx512f"}


def find_risks(
    model: ClusterModel, guest: Guest, source: NodeName, target: NodeName
) -> Iterator[tuple[Text, str | Text]]:
    """Yield (warning, detail) for each risk of moving the guest from `source` to `target`."""
    yield from _outage_risks(model, guest, target)
    if too_old := machine_gap(model, guest, target, is_live=guest.migrates_live):
        yield OLDER_QEMU, too_old
    if doubt := _unmet_need(model, guest, target):
        yield _UNMET_NEED, doubt
    if shuts_down(model, target):
        yield _SHUTS_DOWN, target
    if faults := hardware_faults(model, target):
        yield FAULTY_TARGET, faults
    if job := model.disabled_job(guest, target):
        yield RUNS_DISABLED_JOB, f"{target}: {job.id}"
    elif newer := model.describe_newer_disks(guest, target):
        yield _OVERWRITES_NEWER_DISKS, newer
    elif model.leaves_newer_disks(guest, target):
        yield _LEAVES_NEWER_DISKS, target
    yield from _host_risks(model, guest, source, target)


def outage_override(model: ClusterModel, guest: Guest, target: NodeName, risk: Text) -> str:
    """Return the `--accept` word for a risk that takes a running guest down or off its network, or else "".

    A live migration ends before the switchover if the VM cannot start on the target. A container is shut down, moved
    and only then started (pve-container 6.1.10, LXC/Migrate.pm: prepare, final_cleanup).
    """
    if not guest.runs or risk.code not in OUTAGE_CODES:
        return ""
    if risk is NO_VLAN:
        return NETWORK
    is_doubt = risk is _NO_SNIPPET and target not in model.facts.snippets.by_node
    return "" if guest.migrates_live or is_doubt else NO_START


def find_outage_overrides(model: ClusterModel, guest: Guest, target: NodeName) -> set[str]:
    risks = _outage_risks(model, guest, target)
    return {outage_override(model, guest, target, risk) for risk, _ in risks} - {""}


def _outage_risks(model: ClusterModel, guest: Guest, target: NodeName) -> Iterator[tuple[Text, str | Text]]:
    """Yield the risks that `OUTAGE_CODES` lists."""
    if missing := missing_bridges(model, guest, target):
        yield NO_BRIDGE, f"{target}: {', '.join(missing)}"
    for gap in network_gaps(model, guest, target):
        yield NO_VLAN, gap
    if missing := missing_snippets(model, guest, target):
        yield _NO_SNIPPET, f"{target}: {', '.join(missing)}"
    if inactive := _inactive_storages(model, guest, target):
        yield _INACTIVE_STORAGE, f"{target}: {', '.join(inactive)}"


def _inactive_storages(model: ClusterModel, guest: Guest, target: NodeName) -> list[str]:
    """Return the shared storages that a running container would lack. Its migration checks only that they are enabled."""
    if not guest.runs or guest.migrates_live or target not in model.resources.nodes:
        return []
    inactive = set()
    for disk in guest.conditions.disks:
        usage = model.resources.rooms.get((target, disk.storage))
        if disk.is_attached and model.is_shared(disk) and usage and not usage.is_there:
            inactive.add(disk.storage)
    return sorted(inactive)


def _unmet_need(model: ClusterModel, guest: Guest, target: NodeName) -> Text | None:
    """Return what the target may lack for the guest, unless that rules the move out."""
    need = start_obstacle(model, guest, target, is_live=guest.migrates_live) or start_doubt(model, guest, target)
    return need if need and not arrival_obstacle(model, guest, target) else None


def _host_risks(model: ClusterModel, guest: Guest, source: NodeName, target: NodeName) -> Iterator[tuple[Text, str]]:
    """Compare the processors and the releases."""
    here = model.facts.processors.by_node.get(source)
    there = model.facts.processors.by_node.get(target)
    if lacks_cpu_type(model, guest, target):
        yield CANNOT_START, f"{target}: {guest.needs.cpu}"
    elif not guest.runs and too_few_cpus(model, guest, target):
        yield CANNOT_START, f"{target}: {guest.needs.vcpus} vCPUs"
    elif guest.migrates_live and here and there and _depends_on_difference(guest.needs.cpu, here, there):
        yield OTHER_CPU, f"{target}: cpu {guest.needs.cpu}"
    if guest.migrates_live and model.is_older(target, than=source):
        yield OLDER_TARGET, target
    elif model.may_reject_config(source, target):
        yield MAY_REJECT_CONFIG, target


def lacks_cpu_type(model: ClusterModel, guest: Guest, target: NodeName) -> bool:
    """Return whether the target's processor is known to be too old for the VM's generic CPU type."""
    there, flag = model.facts.processors.by_node.get(target), _TYPE_FLAGS.get(guest.needs.cpu)
    return bool(there and there.flags and flag and flag not in there.flags)


def missing_bridges(model: ClusterModel, guest: Guest, target: NodeName) -> list[str]:
    """Return the bridges that the target lacks, except those that the guest's present node lacks too."""
    known = model.facts.interfaces.by_node
    if target not in known:
        return []
    missing = [bridge for bridge in guest.needs.bridges if bridge not in known[target].names]
    if not missing:
        return []
    source_interfaces = known.get(NodeName(guest.node)) if guest.node else None
    return [bridge for bridge in missing if source_interfaces is None or bridge in source_interfaces.names]


def missing_snippets(model: ClusterModel, guest: Guest, target: NodeName) -> list[str]:
    """Return the guest's snippets on unshared storage that the target is not known to have."""
    if not guest.needs.snippets:
        return []
    listed = model.facts.snippets.by_node.get(target)
    local = (volume for volume in guest.needs.snippets if not model.is_shared(Disk(volume)))
    return [volume for volume in local if listed is None or volume not in listed.volumes]


def shuts_down(model: ClusterModel, node: NodeName) -> bool:
    """Return whether a shutdown or reboot is scheduled or under way on the node."""
    boot = model.facts.boots.by_node.get(node)
    jobs = model.facts.jobs.by_node.get(node)
    return bool((boot and boot.has_scheduled_shutdown) or (jobs and jobs.is_stopping))


def hardware_faults(model: ClusterModel, node: NodeName) -> Text | None:
    """Describe the worst faults in the node's kernel log, if it has any."""
    log = model.facts.kernel_logs.by_node.get(node)
    if log is None or not log.hardware_faults:
        return None
    faults = join_texts((fault.text for fault in log.hardware_faults[:_MAX_FAULTS]), "; ")
    return FAULTS_LOGGED.format(target=node, faults=faults)


def has_severe_fault(model: ClusterModel, node: NodeName) -> bool:
    """Return whether the node's kernel reports a fault that was not corrected."""
    log = model.facts.kernel_logs.by_node.get(node)
    if log is None or not log.hardware_faults:
        return False
    return any(fault.is_severe for fault in log.hardware_faults)


def _depends_on_difference(cpu: str, here: Processor, there: Processor) -> bool:
    if cpu in HOST_CPU_TYPES:
        return not here.matches(there)
    return is_vendor_specific(cpu) and here.vendor != there.vendor


def is_vendor_specific(cpu: str) -> bool:
    return bool(cpu) and not cpu.startswith(_GENERIC_TYPES)


NO_BRIDGE = Text(
    "The target lacks a bridge or VNet, so these guests cannot start there: {guests}",
    code="placement.bridge-missing",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
NO_VLAN = Text(
    "These guests would lose their network on the target, or fail to start there: {guests}",
    code="placement.vlan-missing",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
OLDER_QEMU = Text(
    "These VMs cannot run on a target with a QEMU older than their machine version: {guests}",
    code="placement.qemu-too-old",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
FAULTY_TARGET = for_delegates(
    Text(
        "These guests may move to a node with a hardware or kernel fault: {guests}. {why}",
        code="placement.target-hardware-fault",
    ),
    Text("The target has a hardware or kernel fault"),
)
FAULTS_LOGGED = Text("The kernel of {target} logged {faults}")
CANNOT_START = Text(
    "The target's processor is insufficient, so these VMs cannot start there: {guests}",
    code="placement.cpu-insufficient",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
OTHER_CPU = Text(
    "Live migration to a different processor may fail or crash these VMs: {guests}",
    code="placement.cpu-differs",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
OLDER_TARGET = Text(
    "Live migration from {node} to an older Proxmox VE may fail: {guests}",
    code="evacuate.older-target",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
MAY_REJECT_CONFIG = Text(
    "{node} refuses to migrate these guests if the older Proxmox VE on the target cannot parse their configuration: {guests}",
    code="placement.config-check",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NO_SNIPPET = Text(
    "A hook script or cloud-init file was not found on the target, so these guests may fail to start there: {guests}",
    code="placement.snippet-missing",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_INACTIVE_STORAGE = Text(
    "A storage is inactive on the target, so these containers cannot start there: {guests}",
    code="placement.storage-inactive",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_UNMET_NEED = Text(
    "These guests may fail to start on the target: {guests}",
    code="placement.start-in-doubt",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SHUTS_DOWN = Text(
    "A shutdown is scheduled or under way on the target of these guests: {guests}",
    code="placement.target-shuts-down",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
# A migration runs the job even if it is disabled (qemu-server 9.2.6, QemuMigrate.pm; pve-container 6.1.10, Migrate.pm).
RUNS_DISABLED_JOB = Text(
    "Migrating these guests runs a disabled replication job, which overwrites or deletes their disks on the target. "
    "After a recovery, those may hold the only copy of newer data: {guests}",
    code="placement.runs-disabled-job",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_OVERWRITES_NEWER_DISKS = Text(
    "Migrating these guests overwrites their disks on the target, which may hold the only copy of changes from before "
    "a recovery: {guests}",
    code="placement.overwrites-newer-disks",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
# Without a job, the copy gets an unused name (pve-storage 9.1.26, ZFSPoolPlugin.pm: volume_import). A job deletes the
# replicas whose names the configuration lacks (pve-manager 9.3.1, pvesr.pm: prepare_local_job).
_LEAVES_NEWER_DISKS = Text(
    "These guests use outdated disks. A migration copies those beside the newer disks on the target, and replication "
    "then deletes the newer replicas: {guests}",
    code="placement.leaves-newer-disks",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
DATA_LOSS_CODES = frozenset({RUNS_DISABLED_JOB.code, _OVERWRITES_NEWER_DISKS.code, _LEAVES_NEWER_DISKS.code})
OUTAGE_CODES = frozenset({NO_BRIDGE.code, NO_VLAN.code, _NO_SNIPPET.code, _INACTIVE_STORAGE.code})
FIXES = {
    _INACTIVE_STORAGE.code: Text("Make the storage available on the target first"),
    _OVERWRITES_NEWER_DISKS.code: Text(
        "The job's next run overwrites them too. To keep them, run `replication disable JOB` now, and copy what you need"
    ),
    MAY_REJECT_CONFIG.code: Text("Upgrade the targets first"),
    _NO_SNIPPET.code: Text("Copy the file to the target, or move it to shared storage"),
    _UNMET_NEED.code: Text("Check that on the target first, or choose another one"),
    _SHUTS_DOWN.code: Text("Choose another target, or cancel a scheduled shutdown there with shutdown -c"),
    RUNS_DISABLED_JOB.code: SAVE_FIRST,
    _LEAVES_NEWER_DISKS.code: SAVE_FIRST,
    NO_BRIDGE.code: Text("Create the bridge on the target first, or apply the SDN configuration there"),
    NO_VLAN.code: Text("Correct the bridge on the target first, under System > Network, or choose another target"),
    OLDER_QEMU.code: Text("Update the target first, or choose another one"),
    FAULTY_TARGET.code: Text("Choose another target if there is one. {suggestion} shows what to check").suggest(
        "status"
    ),
    CANNOT_START.code: Text("Choose a CPU type and count that every node supports"),
    OTHER_CPU.code: Text("Shut the VMs down first, or give them a CPU type that every node supports"),
    OLDER_TARGET.code: Text("Upgrade the targets first. An offline migration is safer, if Proxmox VE allows it"),
}
