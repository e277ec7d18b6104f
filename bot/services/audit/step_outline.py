"""List a request's steps in few lines. Only steps that succeeded as planned are folded. No I/O."""

from collections.abc import Collection, Mapping

from bot.approvals.request import Progress
from bot.core.events import EventType
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.plan import Plan
from bot.ledger.query import Entry
from bot.services.audit.steps import RecordedStep, outline_step
from bot.services.audit.trail import Trail, step_number
lazy from bot.commands.plans.summary import StepGroup, group_steps

_UNFOLDED_MAX = 3  # steps


def outline_plan(plan: Plan) -> list[Text]:
    return _join_lines(*_fold(plan, range(1, len(plan.steps) + 1)))


def outline_run(trail: Trail) -> list[Text]:
    """List the steps that were started, each with its outcome unless it succeeded."""
    latest: dict[int, tuple[Entry, RecordedStep]] = {}
    deviating: dict[int, RecordedStep] = {}
    for entry, step in trail.steps:
        latest[step_number(entry)] = entry, step
        if step.differs:
            deviating[step_number(entry)] = step
    lines: dict[int, Text] = {}
    succeeded = set()
    for number, (entry, step) in latest.items():
        if trail.has_succeeded(entry) and step.title and number not in deviating:
            succeeded.add(number)
        else:
            lines[number] = _format_step(str(number), deviating.get(number, step), _describe_progress(entry, trail))
    if trail.plan is None or not latest:
        return _join_lines(lines, 0)
    folded, checks = _fold(trail.plan, succeeded)
    unstarted = len(set(range(1, len(trail.plan.steps) + 1)) - latest.keys())
    return _join_lines(lines | folded, checks) + ([_UNSTARTED.format(n=unstarted)] if unstarted else [])


def _fold(plan: Plan, numbers: Collection[int]) -> tuple[dict[int, Text], int]:
    """Return the lines by step number, and how many checks were left out. Many similar steps share a line."""
    lines: dict[int, Text] = {}
    checks = 0
    for whole in group_steps(plan):
        members = tuple(number for number in whole.numbers if number in numbers)
        steps = tuple(plan.steps[number - 1] for number in members)
        if len(plan.steps) > _UNFOLDED_MAX and all(step.wait or step.argv == ("true",) for step in steps):
            checks += len(steps)
        elif len(steps) > _UNFOLDED_MAX:
            group = StepGroup(members, steps)
            lines[members[0]] = _format_step(group.label, outline_step(steps[0]), group.further_steps)
        else:
            for number, step in zip(members, steps, strict=True):
                lines[number] = _format_step(str(number), outline_step(step), None)
    return lines, checks


def _join_lines(lines: Mapping[int, Text], checks: int) -> list[Text]:
    return [lines[number] for number in sorted(lines)] + ([_CHECKS.format(n=checks)] if checks else [])


def _format_step(label: str, step: RecordedStep, remark: Text | None) -> Text:
    line = join_texts((verbatim(f"{label}."), step.as_lines()), " ")
    return join_texts((line, remark), "\n") if remark else line


def _describe_progress(entry: Entry, trail: Trail) -> Text | None:
    if entry.seq in trail.failed_starts:
        return _NOT_STARTED
    if entry.outcome == Progress.DONE:
        return None
    stops = trail.of_kind(EventType.RUN_STOPPING)
    if entry.outcome == Progress.FAILED and trail.was_stopped and stops[0].seq < entry.seq:
        return _STOPPED
    if entry.outcome == Progress.FAILED and entry.detail.get("exit") is not None:
        return _EXITED.format(exit=entry.detail["exit"])
    return _PROGRESS.get(entry.outcome or "", verbatim(entry.outcome or ""))


_CHECKS = Text("+ {n} {n:wait or check|waits and checks}")
_UNSTARTED = Text("{n} {n:step was|steps were} not started")
_NOT_STARTED = Text("↳ the guest did not start")
_STOPPED = Text("↳ ended after the Stop")
_EXITED = Text("↳ failed with exit code {exit}")
_PROGRESS: Mapping[str, Text] = {
    Progress.STARTED: Text("↳ started; no end is recorded"),
    Progress.FAILED: Text("↳ did not complete"),
    Progress.REFUSED: Text("↳ did not run: a precondition failed"),
    Progress.NEVER: Text("↳ never ran"),
    Progress.UNKNOWN: Text("↳ outcome unknown"),
}
