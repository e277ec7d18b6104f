"""The script that separates a node from its cluster.

It must run unattended: root's authorized keys are stored in /etc/pve, so new logins fail while that is unmounted. It
follows "Separate a Node Without Reinstalling" in pvecm.adoc and adds the steps that the manual omits.
"""

from __future__ import annotations

from collections.abc import Iterable

from bot.core.names import NodeName
from bot.core.script_files import load_script

BACKUPS = "/var/lib/pve-cluster-bot/backup-"
LOGIN_VERIFIED = "may log in again, and one did"

SCRIPT = load_script(__name__, "separate.sh", BACKUPS=BACKUPS, PROVED=LOGIN_VERIFIED)
KEY_COMMANDS = ("systemctl stop corosync", "pmxcfs -l", "rm -f /etc/pve/corosync.conf")


def separation_argv(node: NodeName, *keys: str, guests: Iterable[int], storages: Iterable[str]) -> tuple[str, ...]:
    """Return the command that runs the script.

    Args:
        node: The node to separate.
        *keys: Lines that authorized_keys must contain afterwards.
        guests: The guests whose outdated config files are deleted.
        storages: The storages to disable and unmount.
    """
    lists = {"--stale-guests": " ".join(map(str, guests)), "--detach-storages": " ".join(storages)}
    options = (word for option, ids in lists.items() if ids for word in (option, ids))
    return ("sh", "-c", SCRIPT, "separate", node, *options, *keys)
