"""Answer the reads that show what is left of a VMID."""

import re
from collections.abc import Iterator

from bot.cluster.pve.guests.vmid_traces import VmidTraces
from bot.cluster.pve.storage.shared_volumes import SharedVolumes
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.program import ProcessOutput


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == VmidTraces.ARGV:
        return ProcessOutput("".join(f"{line}\n" for line in (*_list_traces(host), "end")))
    if argv[: len(SharedVolumes.COMMAND)] == SharedVolumes.COMMAND:  # no shared volume outlives its guest here
        return ProcessOutput("".join(f"storage {id_}\n" for id_ in argv[len(SharedVolumes.COMMAND) :]))
    return None


def _list_traces(host: HostContext) -> Iterator[str]:
    for path, text in host.now.pve_of(host.node).files:
        if path == "datacenter.cfg":
            yield from (f"next-id {value}" for value in re.findall(r"(?m)^next-id:\s*(\S+)", text))
        elif path == "virtual-guest/used-guest-ids":
            yield from (f"used {first} {last or first}" for first, last in re.findall(r"(\d+)(?:-(\d+))?", text))
        elif path == "user.cfg":
            yield from (f"permissions {vmid}" for vmid in re.findall(r"(?m)^acl:[^:]*:/vms/(\d+):", text))
        elif firewall := re.fullmatch(r"firewall/(\d+)\.fw", path):
            yield f"firewall {firewall[1]}"
        elif abandoned := re.fullmatch(r"nodes/([^/]+)/[^/]+/(\d+)\.conf\.abandoned", path):
            yield f"abandoned {abandoned[2]} {abandoned[1]}"


HANDLER = ReadHandler(_answer)
