"""Rendering of the full plan. Its modal and its file use the same content."""

from dataclasses import replace
from functools import partial

from bot.commands.plans.formatting import abridge_packages, describe_timeout, format_packages, format_steps
from bot.commands.plans.guest_profiles import profile_rows
from bot.commands.plans.planner import STEP
from bot.commands.plans.summary import describe_preconditions
from bot.core.action import Cell, CodeBlock, Step, Table, Votes
from bot.core.i18n import Language, Text, verbatim
from bot.core.plan import Plan
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.rollout_card import render_scope, render_whole_scope

STYLED_STEPS_MAX = 100  # with more steps, the JSON of styled headings would take too much of a modal's size limit


def plan_text(plan: Plan, language: Language) -> str:
    """Render the full plan as plain text, for a file."""
    return "\n".join(part.text for part in (*render_profiles(plan, language), *render_plan(plan, language)))


def render_profiles(plan: Plan, language: Language) -> list[Block]:
    """Render each guest's pool, tags and last backup."""
    return block_kit.pairs(profile_rows(plan), language)


def render_plan(plan: Plan, language: Language) -> list[Block]:
    """Render the full plan, with findings and consequences ahead of the long scripts and the packages."""
    plan = replace(plan, steps=abridge_packages(plan))
    blocks = [*_overview(plan, language), *render_whole_scope(plan, language)]
    packages = [block for listed in format_packages(plan) for block in block_kit.code(listed, language)]
    if len(plan.steps) > STYLED_STEPS_MAX:
        return block_kit.merge_rich_text([*blocks, *_render_compact_steps(plan, language), *packages])
    for step, codes in zip(plan.steps, format_steps(plan.steps, partial(_step_title, plan)), strict=True):
        blocks += _render_step(step, codes, language)
    return block_kit.merge_rich_text([*blocks, *packages])


def render_preconditions(plan: Plan, language: Language) -> list[Block]:
    """Render the conditions of all guards in words."""
    conditions = describe_preconditions(plan.steps)
    return block_kit.pairs(((ONLY_IF, conditions),), language) if conditions else []


def _overview(plan: Plan, language: Language) -> list[Block]:
    blocks = render_scope(plan, language)
    for finding in plan.findings:
        blocks += block_kit.finding(finding, language)
    if plan.before and plan.after:
        blocks += block_kit.plain_table(_votes_table(plan.before, plan.after), language)
    return [*blocks, *block_kit.pairs(((UNDO, plan.undo),), language)]


def _render_compact_steps(plan: Plan, language: Language) -> list[Block]:
    """Render the steps as plain text, with each node's login and host key listed once."""

    def title(number: int, step: Step) -> Text:
        return describe_timeout(STEP.format(number=number, title=step.title, node=step.on), step)

    lines = [
        HOST.format(node=node, login=host.login, key=host.fingerprint).render(language)
        for node, host in plan.hosts.items()
    ]
    for step, codes in zip(plan.steps, format_steps(plan.steps, title), strict=True):
        lines += ["", *(block.text for block in _render_step(step, codes, language))]
    return block_kit.preformatted(block_kit.clean("\n".join(lines)))


def _step_title(plan: Plan, number: int, step: Step) -> Text:
    if step.on_bmc:
        return describe_timeout(_BMC_STEP_TITLE.format(number=number, title=step.title), step)
    host = plan.hosts.get(step.on)
    if host is None:  # a delegate's copy
        return describe_timeout(STEP.format(number=number, title=step.title, node=step.on), step)
    where = STEP_TITLE.format(number=number, title=step.title, login=host.login, node=step.on, key=host.fingerprint)
    return describe_timeout(where, step)


def _render_step(step: Step, codes: tuple[CodeBlock, ...], language: Language) -> list[Block]:
    command, *guard = codes
    heading, _, main_commands = command.title.render(language).partition("\n")
    blocks = [
        *block_kit.title(verbatim(heading), language),
        *block_kit.paragraph(main_commands),
        *block_kit.preformatted(block_kit.cell_text(command.lines, language)),
    ]
    if step.secret:
        blocks += block_kit.pairs(((SECRET, step.secret),), language)
    if step.marker:
        blocks += block_kit.pairs(((MARKER, step.marker),), language)
    return blocks + [part for code in guard for part in block_kit.code(code, language)]


def _votes_table(before: Votes, after: Votes) -> Table:
    def row(name: Text, old: object, new: object) -> tuple[Cell, Cell, Cell]:
        return (name, _cell(old), _cell(new))

    rows = (
        row(PRESENT, before.present, after.present),
        row(EXPECTED, before.expected, after.expected),
        row(NEEDED, before.needed, after.needed),
        row(QUORUM, before.quorate, after.quorate),
        row(SURVIVES, before.survives, after.survives),
    )
    return Table((verbatim(" "), BEFORE, AFTER), rows, title=VOTES)


def _cell(value: object) -> Cell:
    if isinstance(value, bool):
        return YES if value else NO
    return str(value)


STEP_TITLE = Text("{number}. {title} · on {node} as {login}, host key {key}")
_BMC_STEP_TITLE = Text("{number}. {title} · from the bot's host")
HOST = Text("{node}: {login}, host key {key}")
MARKER = Text("Output required for success")
SECRET = Text("Secret passed on stdin")
VOTES = Text("Quorum")
BEFORE = Text("now")
AFTER = Text("after")
PRESENT = Text("Votes present")
EXPECTED = Text("Expected votes")
NEEDED = Text("Votes needed")
QUORUM = Text("Quorum")
SURVIVES = Text("Failures tolerated")
YES = Text("yes")
NO = Text("no")
UNDO = Text("Undo")
ONLY_IF = Text("Runs only if")
