"""What the subcommands of `guest` say about a paused VM: whether resuming it is the way on."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.guest.facts import Selected, config_reads
from bot.cluster.health.guests.paused import (
    IO_ERROR_STATE,
    RESUMABLE_LOCKS,
    RESUME,
    StorageFault,
    advise_resume,
    find_storage_faults,
    has_host_disk,
    list_storages,
)
from bot.cluster.pve.guests.volumes import CURRENT, VolumeKind, VolumeState
from bot.cluster.pve.usage import RESUMABLE_STATES, ClusterUsage
from bot.core.action import Finding, FollowupReads, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts

# QEMU's states during and after a migration or a snapshot with RAM, and that of a stopped VM during its backup.
LEFT_BY_TASKS = frozenset({"inmigrate", "finish-migrate", "postmigrate", "save-vm", "restore-vm", "prelaunch"})
UNWRITABLE = (VolumeState.DATA_FULL, VolumeState.POOL_FAILED)


def can_resume(guest: Selected) -> bool:
    """Return whether its state and lock allow it. Its storage may need a repair first."""
    locks = RESUMABLE_LOCKS if guest.status == IO_ERROR_STATE else {""}
    return guest.status in RESUMABLE_STATES and guest.entry.lock in locks


def storage_reads(guest: Selected) -> FollowupReads:
    """Request what names the guest's storages, if its node has published a disk error."""
    return config_reads(guest) if guest.id in _list_disk_errors(guest) else {}


def storages_of(guest: Selected) -> list[str]:
    return list_storages(guest.facts.model.needs.get(guest.id))


def has_unchecked_disks(guest: Selected) -> bool:
    is_unread = guest.node not in guest.facts.health.active_storages or not storages_of(guest)
    return is_unread or has_host_disk(guest.facts.model.needs.get(guest.id))


def find_faults(guest: Selected) -> list[StorageFault]:
    return find_storage_faults(guest.facts.health, guest.node, guest.facts.model.needs.get(guest.id))


def with_advice(finding: Finding, guest: Selected) -> Finding:
    """Offer to resume the guest, or else the report of the storage that needs a repair first."""
    if guest.status == IO_ERROR_STATE and (faults := find_faults(guest)):
        why = join_texts((fault.text for fault in faults), ". ")
        fix = _REPAIR_FIRST.format(why=why, line=faults[0].command, resume=advise_resume(faults, str(guest.id)))
        return replace(finding, fix=fix, command=faults[0].command)
    if guest.status == IO_ERROR_STATE and not storages_of(guest):
        return replace(finding, fix=_FIND_CAUSE.format(resume=RESUME.format(vmid=str(guest.id))), command="diagnose")
    return replace(finding, fix=_RESUME_NOW.format(vmid=str(guest.id)), command=guest.command("resume"))


def warn_of_force(guest: Selected) -> Iterator[Finding]:
    if not can_resume(guest):
        return
    faults = find_faults(guest) if guest.status == IO_ERROR_STATE else []
    text = _ONLY_PAUSED_BY if faults else _ONLY_PAUSED
    storages = ", ".join(fault.storage for fault in faults)
    warning = text.format(guest=guest.label, storages=storages)
    yield replace(with_advice(Finding(Severity.WARNING, warning), guest), command="")


def offer_after_deletion(before: Selected, after: Selected) -> Iterator[Finding]:
    """Lead on to the VMs of the node that a disk error has paused on the storages of a deleted snapshot."""
    needs = before.facts.model.needs
    freed = set(storages_of(before))
    vmids = [vmid for vmid in _list_disk_errors(before) if freed.intersection(list_storages(needs.get(vmid)))]
    vmids = [vmid for vmid in vmids if needs[vmid].lock in RESUMABLE_LOCKS]
    if not vmids:
        return
    values = {"n": len(vmids), "vmid": ",".join(map(str, vmids)), "guests": ", ".join(map(str, vmids))}
    subject = Subject((before.node,), tuple(vmids))
    if shortages := after.volumes.find(CURRENT, VolumeKind.DISK, *UNWRITABLE):
        storage = shortages[0].storage
        command = f"storage {storage} --node {before.node}"
        yield Finding(Severity.NOTE, _STILL_WAITING.format(**values, storage=storage), command=command, subject=subject)
    else:
        command = f"guest resume {values['vmid']}"
        fix = _RESUME_NOW.format(**values)
        yield Finding(Severity.NOTE, _WAITING.format(**values), fix, command=command, subject=subject)


def _list_disk_errors(guest: Selected) -> list[int]:
    """Return the VMs on the guest's node that are published as paused by one."""
    usage = guest.facts.health.usage_by_node.get(guest.node, ClusterUsage())
    on_node = [vmid for vmid, status in usage.guests.items() if status.node == guest.node]
    return sorted(vmid for vmid in on_node if usage.current_state(vmid) == IO_ERROR_STATE)


_RESUME_NOW = Text("To continue without loss of data: {suggestion}").suggest("guest resume {vmid}")
_REPAIR_FIRST = Text("{why}: {suggestion}. {resume}").suggest("{line:words}")
_FIND_CAUSE = Text("Find the cause: {suggestion}. {resume}").suggest("diagnose")
_ONLY_PAUSED = Text(
    "{guest} is only paused. Resuming it would keep its data",
    code="guest.only-paused",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_ONLY_PAUSED_BY = Text(
    "{guest} is only paused, by a disk error on {storages}. Resuming it would keep its data"
).with_code(_ONLY_PAUSED.code)
_WAITING = Text(
    "A disk error had paused {n:VM|VMs} {guests}", code="guest.waits-for-resume", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_STILL_WAITING = Text(
    "{storage} still has no room for the paused {n:VM|VMs} {guests}",
    code="guest.waits-for-space",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
