"""qm: the virtual machines of this node."""

from . import guest_commands
from .command import echo


def run(args: list[str]) -> int | None:
    return guest_commands.run("qm", "qemu", args, _show)


def _show(guests) -> None:
    echo(f"{'VMID':>10} {'NAME':<20} {'STATUS':<10} {'MEM(MB)':<10} {'BOOTDISK(GB)':>12} {'PID':<10}")
    for guest in guests:
        memory, pid = guest["conf"].get("memory", 512), 4242 if guest["status"] == "running" else 0
        echo(f"{guest['vmid']:>10} {guest['name']:<20} {guest['status']:<10} {memory:<10} {0:>12.2f} {pid:<10}")
