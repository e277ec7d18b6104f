"""Guard lines that bind a step to one guest."""

from __future__ import annotations

from bot.cluster.changes.guards import require_output
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.resources import LXC
from bot.core.i18n import Text
from bot.core.preconditions import precondition


def require_guest(guest: GuestEntry, label: str) -> str:
    """Require the same guest on the same node. The lines set `$conf`."""
    key = "hostname" if guest.kind == LXC else "name"
    folder = "lxc" if guest.kind == LXC else "qemu-server"
    return precondition(
        SAME_GUEST.format(guest=label, node=guest.node),
        f"conf=$(cat {NODES_DIR}/{guest.node}/{folder}/{guest.id}.conf)",
        require_output(f"name of guest {guest.id}", print_option(key), guest.name),
    )


def print_option(key: str) -> str:
    """Return a command that prints an option of `$conf`, ignoring snapshots."""
    return f"""printf '%s\\n' "$conf" | sed -n '/^\\[/q; s/[[:space:]]*$//; s/^{key}:[[:space:]]*//p'"""


SAME_GUEST = Text("{guest} is on {node} under this name")
