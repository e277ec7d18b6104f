"""Check for VMs that QEMU has stopped because of a fault, and for the storage behind a disk error."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from bot.cluster.health.declaration import (
    NODE,
    Alert,
    InRollout,
    InStatus,
    Read,
    Topic,
    declare,
    without_status,
)
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.arguments import guest_argument
from bot.cluster.health.guests.quorum_effects import without_refused_changes
from bot.cluster.health.storage.status import FULL_PERCENT
from bot.cluster.pve.guests.needs import GuestConfigs, GuestNeeds
from bot.cluster.pve.pools import ThinPools, ZfsPools
from bot.cluster.pve.storage.storages import Storage
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.supplied_facts import VisibleGuests
from bot.core.wording.evidence_links import guest_report, link_evidence

IO_ERROR_STATE = "io-error"
RESUMABLE_LOCKS = frozenset({"", "backup"})
"""The locks under which a VM with a disk error can be resumed. A backup pauses a VM only in other states."""
_ENOUGH_BYTES = 1 << 30  # a large storage has room although it counts as full
_MAX_RESUMED = 30  # of one request


@dataclass(frozen=True)
class StorageFault:
    """What keeps a VM from writing to a storage. `cure` is the state that ends it, and `command` opens its report."""

    storage: str
    text: Text
    cure: Text
    command: str


def list_storages(needs: GuestNeeds | None) -> list[str]:
    """Return the storages to which a running VM writes."""
    disks = [disk for disk in needs.disks if disk.is_attached and not disk.is_cdrom] if needs else []
    return sorted({disk.storage for disk in disks if disk.storage})


def has_host_disk(needs: GuestNeeds | None) -> bool:
    """Return whether the VM uses a device or file of its node, whose state the bot does not know."""
    return bool(needs and needs.host_paths)


def find_storage_faults(facts: Facts, node: NodeName, needs: GuestNeeds | None) -> list[StorageFault]:
    faults = []
    enabled = facts.enabled_storages(node)
    for id_ in list_storages(needs):
        if id_ in enabled and (text := _find_fault(facts, node, id_, enabled[id_])):
            cure = _HAS_ROOM if text is _FULL else _WORKS_AGAIN
            is_common = enabled[id_].is_shared and node not in facts.standalone_hosts
            command = f"storage {id_}" if is_common else f"storage {id_} --node {node}"
            faults.append(StorageFault(id_, text.format(storage=id_, node=node), cure.format(storage=id_), command))
    return faults


def _find_fault(facts: Facts, node: NodeName, id_: str, storage: Storage) -> Text | None:
    if id_ in facts.inactive_storages.get(node, {}):
        return _INACTIVE
    zfs_state = facts.zfs_pools.by_node.get(node, ZfsPools()).states.get(storage.pool_name, "ONLINE")
    if storage.type == "zfspool" and zfs_state not in {"ONLINE", "DEGRADED", "TRANSITIONING"}:
        return _POOL_FAILED
    usage = facts.active_storages.get(node, {}).get(id_)
    percent = usage.percent if usage else 0.0
    if thin_pool := facts.thin_pools.by_node.get(node, ThinPools()).by_name.get(storage.pool_name):
        if thin_pool.health in "FM":
            return _POOL_FAILED
        if thin_pool.health == "D":
            return _FULL
        percent = thin_pool.data_percent  # unlike the published figure, this shows a deletion at once
    free_bytes = usage.total * (100 - percent) / 100 if usage else 0
    is_full = percent >= FULL_PERCENT and free_bytes < _ENOUGH_BYTES
    return _FULL if is_full and storage.type != "lvm" else None  # thick volumes are allocated in full


def check(facts: Facts) -> Iterator[Finding]:
    configs = {node: read.by_id for node, read in facts.read(GuestConfigs).by_node.items()}
    return find_halted_vms(facts, configs, VisibleGuests())


def find_halted_vms(
    facts: Facts, configs: Mapping[NodeName, Mapping[int, GuestNeeds]], visible: VisibleGuests
) -> Iterator[Finding]:
    """Yield one finding per node and state. A node that publishes no status is reported by other checks."""
    for (node, state), vmids in _group_halted(facts, visible).items():
        values = {"node": node, "state": state, "n": len(vmids), "guests": _list(vmids)}
        subject = Subject((node,), tuple(vmids))
        if state != IO_ERROR_STATE:
            finding = Finding(Severity.BAD, FAILED.format(**values), RESTART.format(node=node), subject=subject)
        elif node in configs:
            finding = _describe_disk_error(facts, subject, configs[node], values)
            yield from without_refused_changes([finding], facts.members)
            continue
        else:
            fix = RESUME.format(node=node, vmid=_as_argument(facts, node, vmids))
            finding = Finding(Severity.BAD, IO_ERROR.format(**values), fix, subject=subject)
        yield link_evidence(finding, guest_report(vmids[0], node if node in facts.standalone_hosts else ""))


def _group_halted(facts: Facts, visible: VisibleGuests) -> dict[tuple[NodeName, str], list[int]]:
    groups: dict[tuple[NodeName, str], list[int]] = {}
    for node, usage in facts.usage_by_node.items():
        for vmid, guest in usage.guests.items() if usage.is_current(node) else ():
            if guest.node == node and guest.has_failed and visible.includes(node, vmid):
                groups.setdefault((node, guest.state), []).append(vmid)
    return {key: sorted(vmids) for key, vmids in groups.items()}


def _describe_disk_error(
    facts: Facts, subject: Subject, configs: Mapping[int, GuestNeeds], values: Mapping[str, object]
) -> Finding:
    """Name the storages that have a fault, or that hold all of a VM's disks. Offer to resume the VMs that can write."""
    node = subject.nodes[0]
    faults: dict[str, StorageFault] = {}
    storages: set[str] = set()
    blocked = []
    locked = []
    ready = []
    for vmid in subject.guests:
        needs = configs.get(vmid) or GuestNeeds()
        vm_faults = find_storage_faults(facts, node, needs)
        faults |= {fault.storage: fault for fault in vm_faults}
        if len(list_storages(needs)) == 1 and not has_host_disk(needs):
            storages.update(list_storages(needs))
        if needs.lock not in RESUMABLE_LOCKS:
            locked.append(vmid)
        elif vm_faults:
            blocked.append(vmid)
        else:
            ready.append(vmid)

    advice = []
    commands = []
    if ready:
        offer = _RESUME_UNCHECKED if any(has_host_disk(configs.get(vmid)) for vmid in ready) else _RESUME_NOW
        advice.append(offer.format(n=len(ready), guests=_list(ready), vmid=_as_argument(facts, node, ready)))
        commands.append(f"guest resume {_as_argument(facts, node, ready)}")
    if blocked:
        advice.append(advise_resume([*faults.values()], _as_argument(facts, node, blocked)))
    commands += (fault.command for fault in faults.values())
    if locked:
        advice.append(_LOCKED.format(n=len(locked), guests=_list(locked)))
        commands.append("tasks")
    names = ", ".join(sorted({*storages, *faults}))
    text = _IO_ERROR_ON.format(storages=names) if names else IO_ERROR
    return Finding(Severity.BAD, text.format(**values), join_texts(advice, ". "), command=commands[0], subject=subject)


def advise_resume(faults: Sequence[StorageFault], guests: str) -> Text:
    return _RESUME_LATER.format(cures=join_texts((fault.cure for fault in faults), ", "), vmid=guests)


def _as_argument(facts: Facts, node: NodeName, vmids: Sequence[int]) -> str:
    return ",".join(guest_argument(facts, node, vmid) for vmid in vmids[:_MAX_RESUMED])


def _list(vmids: Sequence[int]) -> str:
    return abbreviate([*map(str, vmids)], 10)


def _config_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    nodes = [node for node, state in _group_halted(facts, VisibleGuests()) if state == IO_ERROR_STATE]
    return {node: GuestConfigs.argv(node) for node in nodes if node in facts.members.by_node}


IO_ERROR = for_delegates(
    Text(
        "{n:VM|VMs} {guests} on {node} {n:is|are} paused by a disk error (io-error)",
        code="guest.io-error",
        traits=FindingTrait.DATA_RISK | FindingTrait.SHOWN_TO_DELEGATES,
    ),
    Text("{n:VM|VMs} {vmids} on {nodes} {n:has|have} halted with an error"),
)
_IO_ERROR_ON = Text(
    "{n:VM|VMs} {guests} on {node} {n:is|are} paused by a disk error on {storages} (io-error)"
).with_code(IO_ERROR.code)
RESUME = Text("Once the storage has space and works again, `{suggestion}` continues without loss of data").suggest(
    "guest resume {vmid}", has_button=False
)
_RESUME_LATER = Text("Once {cures}, `{suggestion}` continues without loss of data").suggest(
    "guest resume {vmid}", has_button=False
)
_RESUME_NOW = Text(
    "No storage of {n:VM|VMs} {guests} is full or offline now. To continue without loss of data: {suggestion}"
).suggest("guest resume {vmid}")
_RESUME_UNCHECKED = Text(
    "The bot does not check passed-through disks. Once all disks work, continue without loss of data: {suggestion}"
).suggest("guest resume {vmid}")
_LOCKED = Text("{n:VM|VMs} {guests} cannot be resumed while {n:it is|they are} locked: {suggestion}").suggest("tasks")
_HAS_ROOM = Text("{storage} has room")
_WORKS_AGAIN = Text("{storage} works again")
_FULL = Text("{storage} is full on {node}")
_INACTIVE = Text("{storage} is inactive on {node}")
_POOL_FAILED = Text("The pool of {storage} on {node} has failed or is read-only")
FAILED = for_delegates(
    Text(
        "{n:VM|VMs} {guests} on {node} stopped working ({state})",
        code="guest.failed",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
    Text("{n:VM|VMs} {vmids} on {nodes} {n:has|have} halted with an error"),
)
RESTART = Text("Look for the cause in the VM's console and in {log_command} on {node}, then reset the VM").suggest_log(
    "journalctl -e"
)

CHECK = declare(
    "guests",
    check,
    Topic("guests", Text("guest states"), lambda facts: (facts.metrics,), unknown=without_status),
    reads=(Read(GuestConfigs, _config_reads),),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    traits=FindingTrait.ABOUT_GUEST
    | FindingTrait.ONLY_FOR_ITS_GUESTS
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS,
    is_on_cards=True,
    alerts=(
        Alert(
            "io-error",
            {NODE: (IO_ERROR,)},
            is_severe=True,
            updates_advice=True,
            resolved=Text("No VM on {node} is paused by a disk error"),
        ),
        Alert("guests", {NODE: (FAILED,)}, is_severe=True, resolved=Text("No VM on {node} is in a failed state")),
    ),
)
