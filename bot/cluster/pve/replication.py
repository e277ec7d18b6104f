"""The replication jobs of the cluster: `/etc/pve/replication.cfg`."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.parsing.section_config import ConfigSection, parse_config_output, parse_node_name
from bot.core.action import CommandResult, ParseError
from bot.core.names import NodeName

_ID = re.compile(r"(\d{1,9})-\d{1,9}")


@dataclass(frozen=True)
class ReplicationJob:
    """One job. `source` is the node of its last run, or ""; the guest may have moved since."""

    id: str
    guest: int
    target: NodeName
    source: str = ""
    is_enabled: bool = True
    is_being_removed: bool = False


@dataclass(frozen=True)
class Replication:
    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/replication.cfg")

    jobs: tuple[ReplicationJob, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        return cls(tuple(map(_parse_job, parse_config_output(output))))

    def find(self, guest: int, target: NodeName) -> ReplicationJob | None:
        return next((job for job in self.jobs if job.guest == guest and job.target == target), None)


def _parse_job(entry: ConfigSection) -> ReplicationJob:
    match = _ID.fullmatch(entry.id)
    if match is None or "target" not in entry.keys:
        raise ParseError(f"line {entry.line}: not a replication job: {entry.id!r}")
    return ReplicationJob(
        entry.id,
        int(match[1]),
        parse_node_name(entry.keys["target"], entry.line),
        entry.keys.get("source", ""),
        is_enabled=not entry.get_bool("disable"),
        is_being_removed="remove_job" in entry.keys,
    )
