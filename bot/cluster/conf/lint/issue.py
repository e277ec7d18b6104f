"""What the lint says of one line of a corosync.conf, and what a rule is."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import TypeAlias

from bot.cluster.conf.parser import Section, Setting
from bot.core.action import Severity
from bot.core.i18n import Text


@dataclass(frozen=True)
class LintIssue:
    """One rule broken. *line* 0: something is missing that no line stands for.

    *runs*: corosync starts with it all the same, and the nodes have their votes.
    """

    rule: str
    line: int
    level: Severity
    what: Text
    fix: Text
    runs: bool = field(default=False, kw_only=True)

    @property
    def prevents_start(self) -> bool:
        """Whether no corosync may be started with it."""
        return self.level is Severity.BAD and not self.runs


def line_of(root: Section, setting: Setting | None, section: str) -> int:
    """Where *setting* is, or else where its section begins."""
    return setting.line if setting else next((each.line for each in root.sections(section)), 0)


LintRule: TypeAlias = Callable[[Section], Iterator[LintIssue]]
