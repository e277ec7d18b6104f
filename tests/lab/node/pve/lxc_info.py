"""lxc-info -n VMID -p: the PID of a container's init."""

from .command import echo
from .guest_processes import pid_of


def run(args: list[str]) -> int:
    if pid := pid_of(int(args[1])):
        echo(f"PID:            {pid}")
    return 0
