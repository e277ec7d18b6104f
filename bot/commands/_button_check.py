"""Take the buttons that would be refused off a refusal, a result or a diagnosis. The advice around them stays.

An action knows too little about the commands that it suggests, so their own checks decide. Other reads are not checked
this way, because that would delay every `status` during an outage.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from bot.commands.parser import parse
from bot.commands.processor import CommandProcessor
from bot.core.action import Report
from bot.core.i18n import UserError

# After a run, these buttons are the way on once the node has settled, been repaired or been powered on.
FOR_LATER = frozenset({"evacuate", "maintenance", "poweroff", "reboot", "return", "update", "updates"})
_MAX_CHECKED = 5  # each check reads from the nodes


def without_refused_buttons(
    report: Report, processor: CommandProcessor, cluster: str, unchecked: Collection[str] = ()
) -> Report:
    """Check the report's buttons, except those of the `unchecked` actions."""
    offered = dict.fromkeys([*(finding.command for finding in report.findings), *report.commands])
    lines = [line for line in offered if line and line.partition(" ")[0] not in unchecked]
    changes = [line for line in lines if _is_change(line, processor)]
    refused = {line for line in changes[:_MAX_CHECKED] if processor.would_refuse(line, cluster)}
    if not refused:
        return report
    findings = (replace(finding, command="") if finding.command in refused else finding for finding in report.findings)
    commands = (line for line in report.commands if line not in refused)
    return replace(report, findings=tuple(findings), commands=tuple(commands))


def _is_change(line: str, processor: CommandProcessor) -> bool:
    try:
        return parse(line, processor.actions).verb.change is not None
    except UserError:
        return False
