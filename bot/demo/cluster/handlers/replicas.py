"""Simulate the snapshots that replication leaves on the source and the target of each job, and the local volumes."""

import re

from bot.cluster.pve.storage.datasets import ZfsDatasets
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.replication_runs import SyncProcesses
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model.guest_starts import lacks_disk
from bot.demo.cluster.model.guests import ZFS
from bot.demo.cluster.program import ProcessOutput

_JOB = re.compile(r"^local: ((\d+)-\d+)\n((?:\t.*\n)*)", re.MULTILINE)
_END = re.compile(r"\t(?:source|target) (\S+)")
_LOCAL_STORAGE = re.compile(r"^(dir|lvm|zfs)(?:thin|pool)?: (\S+)", re.MULTILINE)
_INTERVAL_S = 15 * 60
_WRITTEN_BYTES = 61_440
_CREATED_S = 1_700_000_000


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == LocalVolumes.ARGV:
        return ProcessOutput(_local_volumes(host))
    if argv == SyncProcesses.ARGV:
        return ProcessOutput()  # a simulated run ends at once
    if argv == ZfsDatasets.ARGV:
        return ProcessOutput(_datasets(host))
    return ProcessOutput("".join(_snapshots(host))) if argv == ReplicaSnapshots.ARGV else None


def _datasets(host: HostContext) -> str:
    """Show a disk as written since its last snapshot if it holds changes that no other copy has."""
    written = {line.partition("@")[0]: 0 for line in _snapshots(host)}
    disks = host.now.disks
    changed = [left.volume for left in disks.left if left.node == host.node and left.is_unique]
    for copy in disks.copies:
        if copy.node == host.node and disks.has_unique_writes(copy.vmid, copy.node):
            changed.append(host.now.layout.guest(copy.vmid).volume)
    written |= {volume.replace(":", "/"): _WRITTEN_BYTES for volume in changed if volume.startswith(f"{ZFS}:")}
    return "".join(f"{dataset}\t{size}\n" for dataset, size in sorted(written.items()))


def _local_volumes(host: HostContext) -> str:
    """List the replicas and the disks of the node's own guests. Unless copies are tracked, a guest finds one anywhere."""
    guests, homes = host.now.layout.all_guests.values(), dict(host.now.pve_of(host.node).homes)
    own_guests = (guest for guest in guests if homes.get(guest.id, guest.node) == host.node)
    own_volumes = (guest.volume for guest in own_guests if not lacks_disk(host.now, guest.id, host.node))
    volumes = {*own_volumes, *(line.partition("@")[0].replace("/", ":") for line in _snapshots(host))}
    volumes |= {left.volume for left in host.now.disks.left if left.node == host.node}
    volumes |= {host.now.layout.guest(copy.vmid).volume for copy in host.now.disks.copies if copy.node == host.node}
    lines = []
    for type_, id_ in _LOCAL_STORAGE.findall(dict(host.now.pve_of(host.node).files).get("storage.cfg", "")):
        names = sorted(volume.partition(":")[2] for volume in volumes if volume.startswith(f"{id_}:"))
        lines += [f"storage {id_} {type_}", *(f"{_CREATED_S} {name}" for name in names)]
    return "".join(f"{line}\n" for line in lines)


def _tracked_snapshots(host: HostContext) -> list[str]:
    lines = []
    for sync in host.now.disks.syncs:
        if host.node in {sync.source, sync.target}:
            guest = host.now.layout.guest(int(sync.job.partition("-")[0]))
            lines.append(f"{guest.volume.replace(':', '/')}@__replicate_{sync.job}_{sync.at_s}__\n")
    for left in host.now.disks.left:
        if left.node == host.node:
            lines += [f"{left.volume.replace(':', '/')}@__replicate_{sync.job}_{sync.at_s}__\n" for sync in left.syncs]
    return sorted(lines)


def _snapshots(host: HostContext) -> list[str]:
    if host.now.disks.is_tracked:
        return _tracked_snapshots(host)
    jobs = dict(host.now.pve_of(host.node).files).get("replication.cfg", "")
    lost = dict(host.now.lost)
    lines = []
    for job, id_, settings in _JOB.findall(jobs):
        ends, guest = _END.findall(settings), host.now.layout.created_guests.get(int(id_))
        if host.node in ends and guest and guest.volume:
            until_s = int(min(lost.get(node, host.clock) for node in ends))
            dataset = guest.volume.replace(":", "/")  # the demo's pool has the name of its storage
            lines.append(f"{dataset}@__replicate_{job}_{until_s - until_s % _INTERVAL_S}__\n")
    return sorted(lines)


HANDLER = ReadHandler(_answer)
