"""A plan's steps and preconditions in short, for reports that go on to print its scripts."""

from bot.commands.plans.step_commands import changed_files, is_scripted
from bot.commands.plans.summary import StepGroup, describe_preconditions, group_steps
from bot.core.action import CodeBlock
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.plan import Plan

_UNFOLDED_STEPS = 10  # an outline lists up to this many steps one by one


def format_outline(plan: Plan) -> tuple[CodeBlock, ...]:
    """List the steps with their main commands, then their preconditions in words. Repeated steps are folded."""
    lines: list[Text] = []
    for group in group_steps(plan, fold_above=_UNFOLDED_STEPS):
        lines.append(_STEP.format(number=group.label, title=group.steps[0].title))
        lines += [join_texts((_INDENT, line), "") for line in _outline_details(group)]
    steps = (CodeBlock(_STEPS, join_texts(lines, "\n")),) if lines else ()
    conditions = describe_preconditions(plan.steps)
    return (*steps, CodeBlock(_ONLY_IF, conditions)) if conditions else steps


def _outline_details(group: StepGroup) -> list[Text]:
    step = group.steps[0]
    if step.argv == ("true",) or (step.wait and not group.commands):  # it changes nothing
        details = []
    elif group.commands:
        details = [verbatim(command) for command in group.commands]
    elif files := changed_files(step):
        details = [_FILE_SCRIPT.format(files=", ".join(files))]
    else:
        details = [_SCRIPT if is_scripted(step) else _LONG_COMMAND]
    lines = [_ON_NODE.format(node=step.on, command=detail) for detail in details]
    return [*lines, group.further_steps] if group.further_steps else lines


_INDENT = verbatim("   ")
_STEPS = Text("Steps")
_STEP = Text("{number}. {title}")
_ON_NODE = Text("{node}: {command}")
_SCRIPT = Text("(shell script: see the full plan)")
_LONG_COMMAND = Text("(long command: see the full plan)")
_FILE_SCRIPT = Text("(script that changes {files})")
_ONLY_IF = Text("Runs only if")
