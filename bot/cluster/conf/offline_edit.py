"""The core of `conf set`: a corosync.conf with some keys changed, and whether it may be written. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from bot.cluster.conf.edit import KeyValue, with_changes
from bot.cluster.conf.lint.engine import lint
from bot.cluster.conf.lint.issue import LintIssue
from bot.cluster.conf.parser import diff, parse, render
from bot.core.action import Severity


@dataclass(frozen=True)
class EditResult:
    """The new file, what changed, and what is wrong with it that was not wrong before."""

    text: str
    diff: str
    worse: tuple[LintIssue, ...]

    @property
    def may_be_written(self) -> bool:
        return all(flaw.level is not Severity.BAD for flaw in self.worse)


def apply_settings(text: str, settings: Sequence[str]) -> EditResult:
    """Each of *settings* is `totem.token=5000` or `nodelist.node.pve01.ring1_addr=…`; config_version is raised by one.

    Raise `Unreadable` if *text* is no corosync.conf, `Refused` if a setting is none or has no place in it.
    """
    old = parse(text)
    new = with_changes(old, [KeyValue(setting) for setting in settings])
    known = {(flaw.rule, flaw.what.render("en")) for flaw in lint(text)}
    worse = tuple(flaw for flaw in lint(render(new)) if (flaw.rule, flaw.what.render("en")) not in known)
    return EditResult(render(new), diff(old, new), worse)
