"""The read and the step of `guest thaw`, which share their test for a running freeze."""

import shlex
from dataclasses import dataclass
from enum import StrEnum
from typing import ClassVar, Self

from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.pve.guests.agent import AGENT_SCRIPT
from bot.cluster.pve.tasks.history import DIRECTORY
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import NUMBER, CommandPattern
from bot.core.masks import NO_SECRETS, Masks
from bot.core.script_files import load_script

STEP_NAME = "thaw-vm"
KEY_COMMAND = 'fsfreeze_thaw "$id"'
THAW_COMMAND = "guest-fsfreeze-thaw"
THAWED_MARKER = "fsfreeze-status: thawed"
THAW_TIMEOUT_S = 180  # as Proxmox VE allows for the guest's hooks (qemu-server 9.2.26, QMPClient.pm)


def _ask_agent(name: str, if_frozen: str) -> tuple[str, ...]:
    return perl_read(
        name,
        AGENT_SCRIPT,
        FOR_CONTAINER=load_script(__name__, "running_freeze.pl", TASKS=DIRECTORY),
        QUERY="guest-fsfreeze-status",
        ON_REFUSAL=load_script(__name__, "freeze_status.pl") + if_frozen,
    )


_READ = _ask_agent("guest-freeze", 'finish("frozen");\n')
_THAW = _ask_agent(STEP_NAME, load_script(__name__, "send_thaw.pl", THAW=THAW_COMMAND, THAW_S=THAW_TIMEOUT_S))
STEP = load_script(__name__, "thaw.sh", PERL=shlex.quote(_THAW[2]), THAWED=THAWED_MARKER, THAW_S=THAW_TIMEOUT_S)


class FreezeState(StrEnum):
    """The agent's answer, the operation that may need a freeze, or why the agent gave no answer."""

    FROZEN = "frozen"
    THAWED = "thawed"
    BACKUP = "backup"
    SNAPSHOT = "snapshot"
    CLONE = "clone"
    REPLICATION = "replication"
    IMPORT = "import"
    STOPPED = "stopped"
    NO_AGENT = "no-agent"
    BUSY = "busy"
    NO_ANSWER = "no-answer"
    TOO_LONG = "too-long"
    REFUSED = "refused"


@dataclass(frozen=True)
class GuestFreeze:
    """Read it on the VM's node. The agent is left alone while an operation may need it."""

    COMMAND: ClassVar[tuple[str, ...]] = _READ
    MASKS: ClassVar[Masks] = NO_SECRETS
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, once=(NUMBER,)),)

    state: FreezeState

    @staticmethod
    def argv(vmid: int) -> tuple[str, ...]:
        return (*_READ, str(vmid))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        word = output.complete_stdout().strip()
        if word not in FreezeState:
            raise ParseError(f"line 1: {word[:80]!r}")
        return cls(FreezeState(word))
