"""Answer as a node that has all of Proxmox VE's packages, and whose guests never crash."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.packages.essentials import EssentialPackages
from bot.cluster.pve.guests.exits import GuestExits
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import ProcessOutput

_LAST_TASK_S = 1_700_000_000


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == EssentialPackages.ARGV:
        return ProcessOutput("".join(f"{name} install ok installed\n" for name in sorted(argv[3:])))
    return _guest_exits(host) if argv == GuestExits.ARGV else None


def _guest_exits(host: HostContext) -> ProcessOutput:
    """After a boot, the task `startall` runs until the node has quorum."""
    reboot = host.now.reboot_of(host.node)
    task = f"startall {int(reboot.since_s):08X}" if reboot and host.now.is_cold(host.node) else ""
    return ProcessOutput("\n".join((task, *_list_idle_guests(host), "end\n")))


def _list_idle_guests(host: HostContext) -> Iterator[str]:
    """Give each guest's last task the same time, because the state keeps none."""
    state = host.now
    locks = dict(state.pve_of(host.node).locks)
    for vmid, home, _, runs in guests(state, host.node):
        guest = state.layout.guest(vmid)
        if home != host.node or runs or not guest.onboot or state.is_cold(home):
            continue
        was_started = guest.runs or vmid in dict(state.pve_of(host.node).power)
        kind = "start" if was_started and vmid not in state.stopped_by_task else "other"
        yield f"task {vmid} {kind} {_LAST_TASK_S:08X}"
        yield f"idle {vmid} 0 {int(vmid in locks)} 0"
        if kind == "start" and vmid not in locks:
            yield f"expected {vmid}"


HANDLER = ReadHandler(_answer)
