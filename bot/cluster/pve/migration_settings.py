"""What decides a migration's size and speed but is missing from the API's precondition answer."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.json_output import read_json
from bot.cluster.parsing.masks import JSON_ERRORS
from bot.cluster.pve.guests.recorded import GUEST_LINE
from bot.cluster.pve.storage.storages import migration_limit
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import NODE_NAME, CommandPattern
from bot.core.masks import Masks
from bot.core.names import NodeName

NAME = "migration-settings"
# Only these keys are read: the files may hold passwords.
SCRIPT = """\
set -eu
cd "/etc/pve/nodes/$1"
for file in /etc/pve/datacenter.cfg qemu-server/*.conf lxc/*.conf; do
  [ ! -e "$file" ] || sed -nE "/^\\[/q; s,^(bwlimit|migrate_speed|unused[0-9]+):,$file &,p" "$file"
  echo
done
state=/var/lib/pve-manager/pve-replication-state.json
[ ! -s "$state" ] || { printf 'replication '; cat "$state"; }
"""
_GUEST_KEY = re.compile(r"(?:qemu-server|lxc)/(\d{1,9})\.conf (\w+):\s*(\S*)\s*")


@dataclass(frozen=True)
class MigrationSettings:
    """Settings that affect a migration's duration. Limits are in bytes per second, 0 for none.

    Attributes:
        bwlimit: The datacenter's limit.
        speeds: Each VM's `migrate_speed`.
        unused: Detached volumes by guest.
        synced: Each guest and target with a completed replication; None if unknown.
    """

    COMMAND: ClassVar = ("sh", "-c", SCRIPT, NAME)
    MASKS: ClassVar[Masks] = JSON_ERRORS
    RECORDED: ClassVar[filters.Filter] = filters.after(
        {
            r"/etc/pve/datacenter\.cfg ": filters.setting(filters.DATACENTER_KEYS),
            r"(qemu-server|lxc)/\S+\.conf ": GUEST_LINE,
            "replication ": filters.document({"*": {"*": filters.whole("last_sync")}}),
        }
    )
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, once=(NODE_NAME,)),)
    bwlimit: int = 0
    speeds: Mapping[int, int] = field(default_factory=dict)
    unused: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    synced: frozenset[tuple[int, str]] | None = None

    @staticmethod
    def argv(node: NodeName) -> tuple[str, ...]:
        """Run this on `node` itself: the replication state is a local file."""
        return (*MigrationSettings.COMMAND, node)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        stdout = output.complete_stdout()
        bwlimit, synced = 0, None
        speeds: dict[int, int] = {}
        unused: dict[int, tuple[str, ...]] = {}
        for number, line in enumerate(stdout.splitlines(), 1):
            if line.startswith("replication "):
                synced = _synced(line.partition(" ")[2])
            elif line.startswith("/etc/pve/datacenter.cfg bwlimit:"):
                bwlimit = migration_limit(line.partition(":")[2])
            elif match := _GUEST_KEY.fullmatch(line):
                id_, key, value = int(match[1]), match[2], match[3]
                if key.startswith("unused"):
                    unused[id_] = (*unused.get(id_, ()), value.removeprefix("volume="))
                elif key == "migrate_speed" and value.isdecimal():
                    speeds[id_] = int(value) * 1024**2  # qemu-server 9.2.6, QemuMigrate.pm
            elif line:
                raise ParseError(f"line {number}: {line[:80]!r}")
        return cls(bwlimit, speeds, unused, synced)


def _synced(text: str) -> frozenset[tuple[int, str]]:
    """Parse the state, keyed by guest and then `local/TARGET` (pve-guest-common 1aa4d84, ReplicationState.pm)."""
    try:
        return frozenset(
            (int(guest), target.removeprefix("local/"))
            for guest, jobs in read_json(text).items()
            for target, state in jobs.items()
            if state.get("last_sync")
        )
    except (AttributeError, ValueError) as error:
        raise ParseError(f"not a replication state: {error}") from error
