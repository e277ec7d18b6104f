"""What a node knows of a task's origin. Its list says root@pam for the bot, HA and a root shell alike."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing.json_output import read_json
from bot.cluster.pve.guest_needs import require_grep_output
from bot.cluster.pve.task_history import DIRECTORY, ROOT, TaskEntry
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

SCOPE_PREFIX = "run-pve-cluster-bot-"  # `logs` knows transient scopes by "run-"
# pve-common 9.2.1, RESTEnvironment.pm: fork_worker
_STARTING = f"<{ROOT}> starting task "
_BY_HA = "task started by HA resource agent"
_INCOMING = "migration listens on"  # qemu-server 9.2.6, QemuServer.pm: vm_start_nolock
_LOG = rf"{DIRECTORY}/[0-9A-Fa-f]/(UPID:\S+):"


@dataclass(frozen=True)
class TaskUnits:
    """The systemd unit that started each of root's tasks, by UPID. journald takes it from the sender's cgroup."""

    MASKS: ClassVar[Masks] = NO_SECRETS
    ARGUMENT: ClassVar[str] = rf"MESSAGE={_STARTING}UPID:[^/\s\0]+"

    by_upid: Mapping[str, str] = field(default_factory=dict)

    @staticmethod
    def argv(tasks: Iterable[TaskEntry]) -> tuple[str, ...]:
        """Return the command for at least one task. Unlike --grep, whole messages are looked up in an index."""
        options = ("--no-pager", "--quiet", "--output=json", "--output-fields=MESSAGE,_SYSTEMD_UNIT")
        return ("journalctl", *options, *(f"MESSAGE={_STARTING}{task.upid}" for task in tasks))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        units: dict[str, str] = {}
        for number, line in enumerate(filter(None, output.stdout.split("\n")), 1):
            entry = read_json(line, first_line=number)
            if not isinstance(entry, dict) or not isinstance(entry.get("MESSAGE"), str):
                raise ParseError(f"line {number}: {line[:80]!r}")
            # The first entry is the original: nobody knew the UPID before it.
            units.setdefault(entry["MESSAGE"].removeprefix(_STARTING), str(entry.get("_SYSTEMD_UNIT", "")))
        return cls(units)


@dataclass(frozen=True)
class TaskMarkers:
    """The UPIDs of the tasks whose logs say that HA started them, or that they receive a live migration."""

    MASKS: ClassVar[Masks] = NO_SECRETS

    by_ha: frozenset[str] = frozenset()
    incoming: frozenset[str] = frozenset()

    @staticmethod
    def argv(tasks: Iterable[TaskEntry]) -> tuple[str, ...]:
        return ("grep", "-aHE", "-om1", f"^({_BY_HA}|{_INCOMING})", *(task.log_path for task in tasks))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        by_ha = re.findall(_LOG + _BY_HA, output.stdout)
        incoming = re.findall(_LOG + _INCOMING, output.stdout)
        return cls(frozenset(by_ha), frozenset(incoming))
