"""Answer as a node that has all of Proxmox VE's packages, and whose guests never crash."""

from __future__ import annotations

from bot.cluster.packages.essentials import EssentialPackages
from bot.cluster.pve.guest_exits import GuestExits
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.program import ProcessOutput


def _answer(_host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == EssentialPackages.ARGV:
        return ProcessOutput("".join(f"{name} install ok installed\n" for name in sorted(argv[3:])))
    return ProcessOutput("\nend\n") if argv == GuestExits.ARGV else None


HANDLER = ReadHandler(_answer)
