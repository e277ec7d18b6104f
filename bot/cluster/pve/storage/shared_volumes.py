"""The guest volumes on shared storages, whether or not a configuration refers to them."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing.perl_read import perl_read
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import STORAGE_ID, CommandPattern
from bot.core.masks import NO_SECRETS, Masks
from bot.core.script_files import load_script


@dataclass(frozen=True)
class SharedVolumes:
    """The volume IDs by VMID, on the `storages` that answered."""

    COMMAND: ClassVar[tuple[str, ...]] = perl_read("shared-volumes", load_script(__name__, "shared_volumes.pl"))
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(STORAGE_ID,)),)
    MAX_BYTES: ClassVar[int] = 8 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS

    storages: frozenset[str] = frozenset()
    by_id: Mapping[int, list[str]] = field(default_factory=dict)

    @staticmethod
    def argv(storages: Iterable[str]) -> tuple[str, ...]:
        return (*SharedVolumes.COMMAND, *storages)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        storages = set()
        by_id: dict[int, list[str]] = {}
        for number, line in enumerate(output.complete_stdout().splitlines(), 1):
            match line.split(maxsplit=2):
                case ("storage", id_):
                    storages.add(id_)
                case ("volume", vmid, volume) if vmid.isdecimal():
                    by_id.setdefault(int(vmid), []).append(volume)
                case _:
                    raise ParseError(f"line {number}: {line[:80]!r}")
        return cls(frozenset(storages), by_id)
