"""The scheduled backup jobs in /etc/pve/jobs.cfg."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import BACKUP_KEYS, COMMENT_LINE, values_except
from bot.cluster.parsing.section_config import parse_config_output
from bot.cluster.pve.vzdump_jobs import RECORDED_JOBS
from bot.core.action import CommandResult
from bot.core.masks import Masks


@dataclass(frozen=True)
class BackupJobConfig:
    """The node that each backup job is restricted to, by job ID; "" for a job that runs on all nodes."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/jobs.cfg")
    MASKS: ClassVar[Masks] = Masks(hidden=(COMMENT_LINE, values_except(BACKUP_KEYS)))
    RECORDED: ClassVar[filters.Filter] = RECORDED_JOBS

    nodes: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        return cls({job.id: job.keys.get("node", "") for job in parse_config_output(output) if job.type == "vzdump"})

    def pinned_to(self, node: str) -> tuple[str, ...]:
        return tuple(id_ for id_, only in self.nodes.items() if only == node)
