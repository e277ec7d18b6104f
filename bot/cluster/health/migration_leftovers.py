"""Check for the disks and the QEMU process that a failed migration left on its target.

The source removes them over SSH, and never tries again if either node is down by then (qemu-server 9.2.6,
QemuMigrate.pm: cleanup_remotedisks). No configuration lists the disks, and the next migration chooses other names.
"""

import re
from collections.abc import Iterator, Sequence

from bot.cluster.health.declaration import InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.pve.guests.needs import Disk, GuestConfigs
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory
from bot.cluster.pve.tasks.operations import BY_TYPE, MIGRATE
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

_CLOCK_SKEW_S = 5


def _failed_migrations(facts: Facts) -> dict[int, list[TaskEntry]]:
    by_guest: dict[int, list[TaskEntry]] = {}
    for node, history in facts.read(TaskHistory).by_node.items():
        for task in history.tasks if node in facts.readers else ():
            if task.vmid and task.has_failed and BY_TYPE.get(task.type) == MIGRATE:
                by_guest.setdefault(task.vmid, []).append(task)
    return by_guest


def _nodes_to_read(facts: Facts) -> list[NodeName]:
    """Leave out standalone hosts, whose VMIDs are unrelated."""
    members = [node for node in facts.readers if node not in facts.standalone_hosts]
    return members if _failed_migrations(facts) else []


def _check(facts: Facts) -> Iterator[Finding]:
    for vmid, migrations in sorted(_failed_migrations(facts).items()):
        if _is_migrating(facts, vmid):
            continue
        yield from _find_waiting_processes(facts, vmid, migrations)
        if _may_have_replica(facts, vmid):
            continue
        storages = {disk.storage for disk in _intact_local_disks(facts, vmid)}
        for node in facts.readers:
            attempts = [task for task in migrations if task.node != node]
            for storage in sorted(storages):
                if volumes := [*_find_copies(facts, node, storage, vmid, attempts)]:
                    yield _describe(facts, node, storage, vmid, volumes)


def _find_waiting_processes(facts: Facts, vmid: int, migrations: Sequence[TaskEntry]) -> Iterator[Finding]:
    """Find the targets that never got the configuration, and so never resumed. After an unlock, `copies` reports them."""
    for source in sorted({NodeName(task.node) for task in migrations}):
        guest = facts.read(GuestConfigs).by_node.get(source, GuestConfigs()).by_id.get(vmid)
        if guest is None or guest.lock != "migrate":
            continue
        for node, processes in sorted(facts.processes.by_node.items()):
            if node != source and node in facts.readers and vmid in processes.incoming:
                values = {"vmid": str(vmid), "node": node, "source": source}
                subject = Subject((node,), (vmid,))
                yield Finding(Severity.WARNING, _WAITING.format(**values), _STOP.format(**values), subject=subject)


def _intact_local_disks(facts: Facts, vmid: int) -> list[Disk]:
    """Return none unless the guest's node has them all. Otherwise a copy may be all that is left of a disk."""
    for node, configs in facts.read(GuestConfigs).by_node.items():
        listing = facts.read(LocalVolumes).by_node.get(node)
        if vmid in configs.by_id and listing:
            unshared = {id_ for id_, storage in facts.enabled_storages(node).items() if not storage.is_shared}
            disks = [disk for disk in configs.by_id[vmid].disks if disk.storage in unshared and disk.holds_data]
            return disks if all(listing.created_s(disk.volume) is not None for disk in disks) else []
    return []


def _may_have_replica(facts: Facts, vmid: int) -> bool:
    replication = facts.from_member(facts.replication)
    return replication is None or any(job.guest == vmid for job in replication.jobs)


def _is_migrating(facts: Facts, vmid: int) -> bool:
    tasks = (task for history in facts.read(TaskHistory).by_node.values() for task in history.running)
    return any(task.vmid == vmid and BY_TYPE.get(task.type) == MIGRATE for task in tasks)


def _find_copies(facts: Facts, node: NodeName, storage: str, vmid: int, attempts: Sequence[TaskEntry]) -> Iterator[str]:
    listing = facts.read(LocalVolumes).by_node.get(node)
    if listing is None:
        return
    for name, created_s in sorted(listing.by_storage.get(storage, {}).items()):
        is_of_guest = re.fullmatch(rf"(vm|subvol)-{vmid}-[\w.-]+|{vmid}/(vm|subvol)-{vmid}-[\w-]+\.\w+", name, re.ASCII)
        is_of_attempt = any(task.started_s - _CLOCK_SKEW_S <= created_s <= (task.ended_s or 0) for task in attempts)
        if is_of_guest and is_of_attempt and not _is_in_use(facts, storage, name, created_s):
            yield f"{storage}:{name}"


def _is_in_use(facts: Facts, storage: str, name: str, created_s: int) -> bool:
    """Ask every node that lists this very volume, because a storage may be shared without being marked so.

    The bare name also finds a host path, and another storage ID for the same place.
    """
    for node, listing in facts.read(LocalVolumes).by_node.items():
        if listing.by_storage.get(storage, {}).get(name) != created_s:
            continue
        configs = facts.read(GuestConfigs).by_node.get(node)
        if configs is None or any(name in disk.volume for guest in configs.by_id.values() for disk in guest.disks):
            return True
    return False


def _describe(facts: Facts, node: NodeName, storage: str, vmid: int, volumes: Sequence[str]) -> Finding:
    text = _ABANDONED.format(vmid=str(vmid), node=node, n=len(volumes), volumes=", ".join(volumes))
    fix = _DELETE.format(node=node, commands="; ".join(f"pvesm free {volume}" for volume in volumes))
    processes = facts.processes.by_node.get(node)
    is_owner = vmid in facts.read(GuestConfigs).by_node[node].by_id
    if processes and vmid in processes.kinds and not is_owner:
        fix = _STILL_OPEN.format(node=node)
    return Finding(Severity.WARNING, text, fix, subject=Subject((node,), (vmid,), storage))


_WAITING = Text(
    "A failed migration of VM {vmid} from {source} left a paused QEMU process on {node}, which blocks the next one",
    code="guest.migration-process-left",
    traits=FindingTrait.ABOUT_GUEST,
)
_STOP = Text("Stop it on {node} and on no other node: `qm stop {vmid} --skiplock --migratedfrom {source}`")
_STILL_OPEN = Text("Stop the guest's process on {node} first. This report then shows how to free the space")
_ABANDONED = Text(
    "A failed migration of guest {vmid} left {n:an unused volume|unused volumes} on {node}: {volumes}",
    code="storage.migration-leftovers",
    traits=FindingTrait.DATA_RISK,
)
_DELETE = Text("The guest has its own disks. To free the space, run on {node} and on no other node: `{commands}`")

CHECK = declare(
    "migration-leftovers",
    _check,
    Topic(
        "migration-leftovers",
        Text("leftovers of failed migrations"),
        lambda facts: (facts.read(LocalVolumes), facts.read(GuestConfigs)) if _nodes_to_read(facts) else (),
        is_minor=True,
    ),
    reads=(
        Read(TaskHistory),
        Read(LocalVolumes, lambda facts: dict.fromkeys(_nodes_to_read(facts), LocalVolumes.ARGV)),
        Read(GuestConfigs, lambda facts: {node: GuestConfigs.argv(node) for node in _nodes_to_read(facts)}),
    ),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    without_alert=(_WAITING.code, _ABANDONED.code),
)
