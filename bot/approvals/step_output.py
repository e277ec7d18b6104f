"""Pick out of a step's output what a short message can show: its first error, or its last lines."""

import re

from bot.approvals.request import Progress, StepRun
from bot.core.action import Step
from bot.core.output.failure_cause import (
    explain_line,
    find_first_error,
    is_labelled,
    message_lines,
    shorten,
    without_label,
)
from bot.core.output.hook_output import without_hook_output

_LONG_OUTPUT = 30_000  # characters; the store keeps 32,768 for the card
_REPEATED = "pve-cluster-bot: first error: "
_TRAILER = "STOPPED with exit code "  # the bot's own scripts print this after the failed command's message
_FAILED_START = re.compile(r"^ERROR: guest \d+ did not start$", re.MULTILINE)


def shows_failed_start(output: str) -> bool:
    """Look at the output, because a recovery's start also succeeds if its guest stays down, so that the others start."""
    return _FAILED_START.search(output) is not None


def quotable_output(step: Step, run: StepRun) -> str:
    """Return what everyone with access to the cluster may read of an ended step's output."""
    if not (step.intent and step.intent.RUNS_HOOKS):
        return run.output
    lines = [line for line in run.output.splitlines() if line.strip() and not line.startswith(_REPEATED)]
    # A hook has ended by the time that the command prints its own error. A killed or successful one prints none.
    own_lines = 0
    if run.exit or run.progress is Progress.REFUSED:
        own_lines = 2 if lines and _TRAILER in lines[-1] else 1
    return "\n".join(without_hook_output(lines, own_lines))


def first_error(output: str) -> str:
    """Return the first error, or "". Later ones are usually its consequences, such as dpkg's dependency problems.

    If a Proxmox VE task logged a cause ahead of its first ERROR line, both are returned.
    """
    lines = message_lines(output)
    if lines and lines[-1].startswith(_REPEATED):
        return lines[-1].removeprefix(_REPEATED)
    at = find_first_error(lines)
    if at is None:
        return ""
    cause = explain_line(lines, at)
    task_error = shorten(next(filter(is_labelled, lines[at:]), ""))
    return cause if without_label(task_error) in cause else f"{cause} · {task_error}"


def with_first_error_last(output: str) -> str:
    """Repeat the first error at the end of a long output, because a request keeps only the tail."""
    error = first_error(output) if len(output) > _LONG_OUTPUT else ""
    return f"{output.rstrip()}\n{_REPEATED}{error}\n" if error else output


def last_message(output: str) -> str:
    """Return the last line, which is where guards, probes and Proxmox VE's tools give their reason."""
    lines = message_lines(output)
    trailer = [shorten(lines.pop())] if lines and _TRAILER in lines[-1] else []
    return " · ".join([explain_line(lines, len(lines) - 1), *trailer] if lines else trailer)


def tail(output: str, limit: int) -> str:
    """Return the last whole lines within `limit` characters. Only a last line that is too long itself is cut."""
    if len(output) <= limit:
        return output
    whole = output[-limit - 1 :].partition("\n")[2]
    return whole if whole.strip() else output[-limit:]
