"""Rendering of a long plan as a list of phases. The approval form and the full plan show its steps."""

from dataclasses import dataclass, replace
from itertools import groupby

from bot.approvals.labels import STATE_ICONS
from bot.approvals.request import Progress, Request, State
from bot.approvals.step_output import shows_failed_start
from bot.commands.plans.summary import group_steps
from bot.commands.plans.whole_commands import list_calls, whole_commands
from bot.core.i18n import Language, Text
from bot.core.plan import Plan
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.request_summary import format_batch, length

NOT_STARTED = "▫️"


@dataclass(frozen=True)
class Phase:
    """Consecutive steps under one heading. `numbers` count from 0."""

    title: Text
    numbers: tuple[int, ...]


def find_phases(plan: Plan) -> list[Phase]:
    """Return the plan's phases, if it has any. A step outside every phase is listed under its own title."""
    if not any(step.phase for step in plan.steps):
        return []
    titles = [step.phase or step.title for step in plan.steps]
    groups = (tuple(numbers) for _, numbers in groupby(range(len(titles)), lambda n: titles[n].render("en")))
    return [Phase(titles[numbers[0]], numbers) for numbers in groups]


def render_phases(plan: Plan, language: Language, room: int) -> list[Block]:
    """Render every phase, with as many commands as fit in `room` characters."""
    phases = [(phase.title.render(language), _commands(plan, phase)) for phase in find_phases(plan)]
    pointer = block_kit.context(DETAILS.format(n=len(plan.steps)).render(language))
    for limit in range(max(len(commands) for _, commands in phases), -1, -1):
        lines = []
        for number, (title, commands) in enumerate(phases, 1):
            lines += [f"{number}. {title}", *(f"   {command}" for command in commands[:limit])]
            lines += ["   …"] if 0 < limit < len(commands) else []
        blocks = block_kit.preformatted(block_kit.clean("\n".join(lines)))
        if length([*blocks, pointer]) <= room:
            break
    return [*blocks, pointer]


def render_phase_progress(request: Request, language: Language) -> list[Block]:
    """Render each phase with its state, and the number of finished steps in the current one."""
    lines, current = [], request.current_step
    for phase in find_phases(request.plan):
        title = phase.title.render(language)
        done = sum(request.steps[number].progress is Progress.DONE for number in phase.numbers)
        if current and current.number in phase.numbers:
            count = DONE.format(done=done, n=len(phase.numbers)).render(language)
            lines.append(f"{STATE_ICONS[request.state]} {title} · {count}")
        elif _has_failed_start(request, phase):
            lines.append(f"{STATE_ICONS[State.FAILED]} {title}")
        else:
            lines.append(f"{STATE_ICONS[State.SUCCEEDED] if done else NOT_STARTED} {title}")
    return block_kit.preformatted(block_kit.clean("\n".join(lines)))


def _has_failed_start(request: Request, phase: Phase) -> bool:
    outputs = (request.steps[number].output for number in phase.numbers)
    return request.plan.action == "recover" and any(map(shows_failed_start, outputs))


def _commands(plan: Plan, phase: Phase) -> list[str]:
    """Return one line for each kind of command that changes something."""
    if plan.action == "recover":  # its phases name each guest's target, which a path would only obscure
        return []
    steps = tuple(plan.steps[number] for number in phase.numbers if not plan.steps[number].wait)
    lines = []
    for group in group_steps(replace(plan, steps=steps)):
        repeats = f" (+{len(group.steps) - 1})" if group.repeats else ""
        for command, key in zip(group.commands, (*group.steps[0].key_commands, ""), strict=False):
            retries_only = key.endswith(" start") and _is_listed_earlier(key, plan, phase)
            if not retries_only:
                lines.append(format_batch(key, steps) or command + repeats)
    return [*dict.fromkeys(lines)]


def _is_listed_earlier(key: str, plan: Plan, phase: Phase) -> bool:
    """Return whether earlier phases make all of this phase's calls of a command that it runs for each guest."""
    calls = {call for number in phase.numbers for call in list_calls(key, plan.steps[number])}
    earlier = {command for step in plan.steps[: phase.numbers[0]] for command in whole_commands(step)}
    return bool(calls) and calls <= earlier


DETAILS = Text("The full plan has {n:the step and its|all {n} steps and their} preconditions")
DONE = Text("steps done: {done} of {n}")
