"""Answer as a node that has all of Proxmox VE's packages, and whose guests never crash."""

from __future__ import annotations

from bot.cluster.packages.essentials import EssentialPackages
from bot.cluster.pve.guest_exits import GuestExits
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.program import ProcessOutput


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == EssentialPackages.ARGV:
        return ProcessOutput("".join(f"{name} install ok installed\n" for name in sorted(argv[3:])))
    return _guest_exits(host) if argv == GuestExits.ARGV else None


def _guest_exits(host: HostContext) -> ProcessOutput:
    """After a boot, the task `startall` runs until the node has quorum."""
    reboot = host.now.reboot_of(host.node)
    task = f"startall {int(reboot.since_s):08X}" if reboot and host.now.is_cold(host.node) else ""
    return ProcessOutput(f"{task}\nend\n")


HANDLER = ReadHandler(_answer)
