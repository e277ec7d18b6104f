"""pct: the containers of this node."""

from . import guest_commands
from .command import echo


def run(args: list[str]) -> int | None:
    return guest_commands.run("pct", "lxc", args, _show)


def _show(guests) -> None:
    echo(f"{'VMID':<10} {'Status':<10} {'Lock':<12} {'Name':<20}")
    for guest in guests:
        lock = guest["conf"].get("lock", "")
        echo(f"{guest['vmid']:<10} {guest['status']:<10} {lock:<12} {guest['name']:<20}")
