"""The space on Proxmox Backup Server, which pvestatd's size and usage do not tell.

That size includes the blocks that the server's file system reserves for root, and with S3 it is that of a local cache.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import ClassVar, Self

from bot.cluster.pve.storage.space import Pool, StorageSpace
from bot.core.action import CommandResult, ParseError, PerNode
from bot.core.command_patterns import STORAGE_ID, CommandPattern
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName
from bot.core.script_files import load_script

NAME = "server-space"
_SCRIPT = load_script(__name__, "server_space.pl")
_ROW = re.compile(r"(\S+) (\d{1,20}) (\d{1,20}) (\S+)")


@dataclass(frozen=True)
class Datastore:
    """Sizes are in bytes, and 0 for a user who may not see them. `is_on_s3` is None if the server does not say."""

    used: int
    available: int
    is_on_s3: bool | None

    @property
    def size(self) -> int:
        """What backups can occupy, or 0 if that is unknown."""
        return 0 if self.is_on_s3 else self.used + self.available


@dataclass(frozen=True)
class ServerSpace:
    """The datastores that answered, by storage ID."""

    COMMAND: ClassVar[tuple[str, ...]] = ("sh", "-c", 'exec perl -e "$@"', NAME, _SCRIPT)
    MASKS: ClassVar[Masks] = NO_SECRETS
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(STORAGE_ID,)),)

    by_storage: Mapping[str, Datastore] = field(default_factory=dict)

    @classmethod
    def argv(cls, storages: Iterable[str]) -> tuple[str, ...]:
        return (*cls.COMMAND, *storages)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        by_storage = {}
        for number, line in enumerate(output.complete_stdout().splitlines(), 1):
            if not (row := _ROW.fullmatch(line)):
                raise ParseError(f"line {number}: {line[:80]!r}")
            id_, used, available, backend = row.groups()
            by_storage[id_] = Datastore(int(used), int(available), None if backend == "-" else backend == "s3")
        return cls(by_storage)


def with_datastores(space: PerNode[StorageSpace], servers: PerNode[ServerSpace]) -> dict[NodeName, StorageSpace]:
    """Return each node's pools, with the server's own figures in place of pvestatd's."""
    measured = dict(space.by_node)
    for node, answer in servers.by_node.items():
        datastores = {id_: Pool(id_, store.size, store.available) for id_, store in answer.by_storage.items()}
        known = measured.get(node, StorageSpace())
        measured[node] = replace(known, pools={**known.pools, **datastores})
    return measured
