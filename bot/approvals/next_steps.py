"""The commands that a finished request's card offers. They come from its report, and are not audited."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from bot.core.action import Report, Severity
from bot.core.i18n import Text, literal
from bot.core.parsed_command import GuestEffect, ParsedCommand
from bot.core.plan import Plan

_MAX_STEPS = 2  # the thread has the whole report


@dataclass(frozen=True)
class NextStep:
    """A command without /pve-cluster, and the sentence that says when to run it.

    Attributes:
        parsed: What the command means. None if it lacks an argument, or was stored by 0.11.0 or earlier.
    """

    command: str
    advice: Text | None = None
    parsed: ParsedCommand | None = None

    @property
    def starts_guest(self) -> bool:
        return self.parsed is not None and self.parsed.effect is GuestEffect.STARTS

    def repeats(self, plan: Plan) -> bool:
        """Return whether it is the plan's command, however each is spelled."""
        return self.parsed is not None and self.parsed == plan.command


def choose_next_steps(report: Report, *, has_succeeded: bool) -> tuple[NextStep, ...]:
    """Return a report's first commands. After a success, only those that deal with a warning or start a guest."""
    steps: dict[str, NextStep] = {}
    for finding in report.findings:
        if finding.command and not (has_succeeded and finding.level is Severity.NOTE):
            parsed = report.parsed_commands.get(finding.command)
            steps.setdefault(finding.command, NextStep(finding.command, finding.fix, parsed))
    for step in _list_closing_steps(report):
        if not has_succeeded or step.starts_guest:
            steps.setdefault(step.command, step)
    return tuple(steps.values())[:_MAX_STEPS]


def _list_closing_steps(report: Report) -> Iterator[NextStep]:
    for command in report.commands:
        sentences = (text for text in report.next if command in text.render("en"))
        yield NextStep(command, next(sentences, None), report.parsed_commands.get(command))


def encode_next_steps(steps: Sequence[NextStep]) -> str | None:
    stored = []
    for step in steps:
        advice = {"en": step.advice.render("en"), "fr": step.advice.render("fr")} if step.advice else None
        parsed = step.parsed.to_json() if step.parsed else None
        stored.append({"command": step.command, "advice": advice, "parsed": parsed})
    return json.dumps(stored) if stored else None


def decode_next_steps(text: str | None) -> tuple[NextStep, ...]:
    steps = []
    for stored in json.loads(text or "[]"):
        advice = literal(**stored["advice"]) if stored["advice"] else None
        parsed = ParsedCommand.from_json(stored["parsed"]) if stored.get("parsed") else None
        steps.append(NextStep(stored["command"], advice, parsed))
    return tuple(steps)
