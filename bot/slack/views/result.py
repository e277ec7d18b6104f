"""A finished request's next steps, as its card, its direct message, its thread and the Home tab show them."""

from dataclasses import replace

from bot.approvals.next_steps import NextStep
from bot.approvals.request import Progress, Request, State
from bot.commands.plans.step_commands import is_scripted
from bot.commands.replies.button_commands import parse_button
from bot.commands.replies.guest_labels import find_guest_label
from bot.commands.replies.suggestions import carry_reason_and_ticket
from bot.core.action import Json, Report, Severity
from bot.core.i18n import Language, Text
from bot.core.parsed_command import GuestEffect
from bot.core.wording.slash_command import slash_command
from bot.slack.views import block_kit
from bot.slack.views.block_kit import COMMAND_ACTION_ID, Block
from bot.slack.views.button_labels import clarify_buttons
from bot.slack.views.phases import find_phases


def render_overtaken(request: Request, language: Language) -> list[Block]:
    """Warn that the result below, which is in the present tense, no longer holds."""
    if not request.overtaken_by:
        return []
    return block_kit.paragraph(_OVERTAKEN.format(id=request.overtaken_by).render(language))


def render_next_steps(request: Request, language: Language) -> list[Block]:
    """Render the advice, and below it one row of buttons."""
    advice = tuple(step.advice for step in request.next_steps if step.advice and _needs_advice(step))
    blocks = block_kit.next_steps(advice, language)
    buttons = []
    # A task's log comes first, because it may show that a retry is futile.
    for step in sorted(request.next_steps, key=lambda step: not _is_task_log(step.command)):
        offer = Report(Severity.NOTE, request.plan.summary, commands=(step.command,))
        (command,) = carry_reason_and_ticket(offer, request.plan.action, request.reason, request.ticket).commands
        buttons += block_kit.command_button(command, request.cluster, language)
    clarified = clarify_buttons([*blocks, *name_buttons(buttons, request, language)], language)
    rows = [part for part in clarified if part.block["type"] == "actions"]
    return [*(part for part in clarified if part not in rows), *_join_rows(rows)]


def _is_task_log(line: str) -> bool:
    command = parse_button(line)
    return command is not None and (command.action.name, command.subcommand.name) == ("tasks", "log")


def _needs_advice(step: NextStep) -> bool:
    is_bare = step.advice is not None and step.advice.render("en") == f"{slash_command()} {step.command}"
    return not is_bare and not _is_task_log(step.command)


def _join_rows(rows: list[Block]) -> list[Block]:
    """Put single buttons side by side, where Slack requires distinct action IDs."""
    buttons: list[Json] = []
    for row in rows:
        match row.block["elements"]:
            case [dict(button)]:
                action_id = f"{COMMAND_ACTION_ID}/{len(buttons)}" if buttons else COMMAND_ACTION_ID
                buttons.append({**button, "action_id": action_id})
    return [Block({"type": "actions", "elements": buttons}, " · ".join(row.text for row in rows))] if buttons else []


def name_buttons(blocks: list[Block], request: Request, language: Language) -> list[Block]:
    """Label the buttons for a guest in words, as its details do."""
    return [_name_button(part, request, language) for part in blocks]


def _name_button(part: Block, request: Request, language: Language) -> Block:
    match part.block.get("elements"):
        case [dict(button)] if button.get("action_id") == COMMAND_ACTION_ID:
            if label := _label_command(str(button["value"]), request):
                words = block_kit.fit_label(label.render(language))
                named: Json = {**button, "text": block_kit.plain(words)}
                return replace(part, block={**part.block, "elements": [named]}, text=words)
    return part


def _label_command(line: str, request: Request) -> Text | None:
    """Name the guest too, unless the request is about that guest alone."""
    if _is_task_log(line):
        return _TASK_LOG if request.plan.action == "guest" else None
    label = find_guest_label(line, request.plan)
    if label is None:
        return None
    return label.text if label.is_for_plan else _FOR_GUEST.format(label=label.text, guest=label.guests)


def may_repeat(request: Request) -> bool:
    """Return whether Request again would pass, and is not a next step already."""
    if request.overtaken_by or (request.result and not request.result.is_repeatable):
        return False
    return not any(step.repeats(request.plan) for step in request.next_steps)


def may_undo(request: Request) -> bool:
    """Return whether the plan's Undo applies. It describes the whole change, so a run that ended early may not fit."""
    last = request.current_step
    if request.is_open:
        return True
    if request.overtaken_by:
        return False
    if request.state is State.SUCCEEDED and request.plan.guest_effect is GuestEffect.STOPS and request.next_steps:
        return not any(step.starts_guest for step in request.next_steps)  # that is the Undo
    if request.state is State.SUCCEEDED:
        return not find_phases(request.plan)  # their undo explains how to recover from an interruption
    if not request.may_have_begun or (request.did is False and last is not None and last.number == 0):
        return False
    return request.state is State.RECONCILED or _has_changed_enough(request)


def _has_changed_enough(request: Request) -> bool:
    plan = request.plan
    changes = [run for run in request.steps if not (plan.steps[run.number].wait or plan.steps[run.number].on_bmc)]
    done = sum(run.progress is Progress.DONE for run in changes)
    if find_phases(plan) or not changes:
        return done > 0
    if plan.action == "guest":  # the guest that failed is not as Undo assumes, but earlier ones of a list are
        return 0 < done < len(changes) and plan.subcommand != "snapshot"  # its Undo names each guest's snapshot
    is_halfway = changes[-1].progress is Progress.FAILED and is_scripted(plan.steps[changes[-1].number])
    return done == len(changes) or is_halfway


_TASK_LOG = Text("Task log")
_OVERTAKEN = Text("Outdated by the later request {id}")
_FOR_GUEST = Text("{label}: {guest}")
