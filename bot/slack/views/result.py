"""The parts of a card that depend on how its request ended: the next steps, and whether Undo applies."""

from __future__ import annotations

from bot.approvals.next_steps import NextStep
from bot.approvals.request import Progress, Request, State
from bot.commands.plans.step_commands import is_scripted
from bot.commands.replies.suggestions import carry_reason_and_ticket
from bot.commands.syntax.parser import SLASH
from bot.core.action import Report, Severity
from bot.core.i18n import Language, Text
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.button_labels import clarify_buttons
from bot.slack.views.phases import find_phases

_TASK_LOG_COMMAND = "tasks log "


def render_next_steps(request: Request, language: Language) -> list[Block]:
    """Render the report's first buttons. A task's log comes first, because it may show that a retry is futile."""
    steps = sorted(request.next_steps, key=lambda step: not step.command.startswith(_TASK_LOG_COMMAND))
    blocks: list[Block] = []
    for step in steps:
        if step.command.startswith(_TASK_LOG_COMMAND) and not blocks:
            blocks += block_kit.command_button(step.command, request.cluster, language, _TASK_LOG)
        else:
            blocks += _render_step(request, step, language)
    return clarify_buttons(blocks, language)


def _render_step(request: Request, step: NextStep, language: Language) -> list[Block]:
    advice = () if step.advice is None or step.advice.render("en") == f"{SLASH} {step.command}" else (step.advice,)
    offer = Report(Severity.NOTE, request.plan.summary, commands=(step.command,))
    (command,) = carry_reason_and_ticket(offer, request.plan.action, request.reason, request.ticket).commands
    return [*block_kit.next_steps(advice, language), *block_kit.command_button(command, request.cluster, language)]


def may_undo(request: Request) -> bool:
    """Return whether the plan's Undo applies. It describes the whole change, so a run that ended early may not fit."""
    last = request.current_step
    if request.is_open:
        return True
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
        return 0 < done < len(changes) and plan.verb != "snapshot"  # its Undo names each guest's snapshot
    is_halfway = changes[-1].progress is Progress.FAILED and is_scripted(plan.steps[changes[-1].number])
    return done == len(changes) or is_halfway


_TASK_LOG = Text("Task log")
