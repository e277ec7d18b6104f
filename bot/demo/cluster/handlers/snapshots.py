"""Simulate listing, taking, rolling back and deleting the snapshots of guests."""

from __future__ import annotations

import re

from bot.cluster.pve.guest_snapshots import GuestSnapshots
from bot.cluster.pve.replicas import ReplicaSnapshots
from bot.cluster.pve.snapshot_support import VolumeSnapshots
from bot.demo.cluster.handlers import replicas
from bot.demo.cluster.handlers.guests import FOLDERS, NODES
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.output.files import guest_config, guests
from bot.demo.cluster.program import ProcessOutput

_SHOWN = re.compile(r"[\[#]|(lock|parent|snaptime|vmstate|memory|cores|name|hostname|rootfs|scsi0):")
_LIST_CONFIG, _LIST_DATASETS = GuestSnapshots.argv(0)[:-1], VolumeSnapshots.argv(())


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv[:-1] == _LIST_CONFIG:
        return _list_snapshots(host, int(argv[-1]))
    if argv[: len(_LIST_DATASETS)] == _LIST_DATASETS:
        return ProcessOutput("".join(_list_dataset(host, dataset) for dataset in argv[len(_LIST_DATASETS) :]))
    return None


def _list_snapshots(host: HostContext, vmid: int) -> ProcessOutput:
    for id_, node, kind, _ in guests(host.now, host.node):
        if id_ == vmid:
            lines = filter(_SHOWN.match, guest_config(host.now, host.node, vmid).splitlines(keepends=True))
            return ProcessOutput(f"file {NODES}/{node}/{FOLDERS[kind]}/{vmid}.conf\n{''.join(lines)}")
    return ProcessOutput("", f"cannot read the configuration of guest {vmid}\n", 2)


def _list_dataset(host: HostContext, dataset: str) -> str:
    snapshots = host.now.pve_of(host.node).snapshots
    taken = [f"{dataset}@{each.name}\n" for each in snapshots if f"-{each.vmid}-disk-" in dataset]
    replicated = replicas.HANDLER.answer(host, ReplicaSnapshots.ARGV) or ProcessOutput()
    lines = replicated.stdout.splitlines(keepends=True)
    return "".join((*taken, *(line for line in lines if line.startswith(f"{dataset}@"))))


HANDLER = ReadHandler(_answer)
