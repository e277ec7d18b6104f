"""A dry run in Slack: one short message with the answer, and a modal with the details."""

import json
from collections.abc import Sequence
from dataclasses import replace
from itertools import zip_longest
from typing import NamedTuple

from bot.commands.plans.planner import NEEDS, DryRunReport
from bot.commands.plans.summary import fold_findings
from bot.commands.rollout.format import describe_downtime, guest_labels
from bot.core.action import Finding, Json, Severity
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Language, Text
from bot.core.overrides import end_with_override
from bot.core.plan import Plan
from bot.services.command_replies import TOO_LONG
from bot.slack.views import block_kit, modals
from bot.slack.views.block_kit import Block, Object, plain
from bot.slack.views.finding_order import is_ordinary_note, rank_risk
from bot.slack.views.phases import DETAILS, find_phases, render_phases
from bot.slack.views.plan import render_plan, render_preconditions
from bot.slack.views.request_summary import (
    RISKS,
    length,
    render_diff,
    render_effects,
    render_guests,
    render_notes,
    render_risks,
    render_steps,
)
from bot.slack.views.rollout_card import render_scope

DETAILS_ACTION_ID = "dry-run/details"
_TARGET_LENGTH = 1_200  # characters; notes and commands give way to it, risks do not
_STEPS_LENGTH_MAX = 1_500
_BLOCKS_MAX, _SIZE_MAX = 32, 9_000  # leaves room for the buttons and the footer in one message
_BUTTONS_MAX = 3


class RenderedDryRun(NamedTuple):
    """The message's blocks, and the modal that its button opens, if it has one."""

    blocks: list[Block]
    modal: Object | None = None


def render_dry_run(report: DryRunReport, id_: str, cluster: str, language: Language) -> RenderedDryRun:
    """Render a dry run. Its button carries `id_`, under which the caller stores the modal."""
    if report.plan is None:
        blocks, details = _render_refusal(report, cluster, language)
        title = _ALL_FINDINGS
    else:
        blocks, details = _render_plan(report, replace(report.plan, findings=report.findings), cluster, language)
        title = modals.TITLES[modals.PLAN]
    shown = _fit_message(blocks, title, language)
    if not details and shown == blocks:
        return RenderedDryRun(blocks)
    button = block_kit.button_row(DETAILS_ACTION_ID, id_, title.render(language))
    return RenderedDryRun([*shown, button], _render_modal(title, details or blocks, language))


def lead_findings(plan: Plan, language: Language) -> tuple[Finding, ...]:
    """Return what a card with enough room would show, in its order: the risks and cautions, then the notes."""
    risks = [finding for level in RISKS for finding in fold_findings(plan, level, language)]
    notes = fold_findings(plan, Severity.NOTE, language)
    cautions = [note for note in notes if note.has(FindingTrait.CAUTION)]
    ordinary = [note for note in notes if is_ordinary_note(note)]
    return (*sorted([*risks, *cautions], key=rank_risk), *ordinary)


def _render_plan(report: DryRunReport, plan: Plan, cluster: str, language: Language) -> tuple[list[Block], list[Block]]:
    heading = [*block_kit.title(plan.summary, language), *render_preconditions(plan, language)]
    details = [*block_kit.merge_rich_text(heading), *render_plan(plan, language)]
    risks = [*render_guests(plan, language), *render_scope(plan, language), *render_risks(plan, language)]
    if _fits_modal([part.block for part in details]):
        level, text = (Severity.WARNING, _YES_WITH_RISKS) if _has_risks(plan) else (Severity.GOOD, _YES)
        answer = block_kit.headline(level, text.format(words=plan.summary), language)
    else:  # its request would be refused
        answer = block_kit.headline(Severity.BAD, _NO.format(action=report.subject), language)
        answer += block_kit.finding(Finding(Severity.BAD, TOO_LONG), language)
    effects = [
        *render_diff(plan, language, is_abridged=True),
        *render_effects(plan, language),
        *block_kit.pairs(((NEEDS, report.needs),), language),
    ]
    room = _TARGET_LENGTH - length([*answer, *risks, *effects])
    steps = _render_steps(plan, language, room)
    notes = render_notes(plan, language, room - length(steps))
    fixes = dict.fromkeys(finding.command for finding in plan.findings if finding.command and finding.level in RISKS)
    buttons = [block for line in [*fixes][:_BUTTONS_MAX] for block in block_kit.command_button(line, cluster, language)]
    body = [*block_kit.merge_rich_text([*risks, *notes]), *buttons, *block_kit.merge_rich_text(effects), *steps]
    return [*answer, block_kit.context(_NOTHING_REQUESTED.render(language)), *body], details


def _has_risks(plan: Plan) -> bool:
    downtime = describe_downtime(plan.scope, guest_labels(plan)) if plan.scope else ()
    return any(finding.level in RISKS for finding in (*plan.findings, *downtime))


def _render_steps(plan: Plan, language: Language, room: int) -> list[Block]:
    """Render the card's step list."""
    steps = render_phases(plan, language, room) if find_phases(plan) else render_steps(plan, language)
    if length(steps) <= _STEPS_LENGTH_MAX:
        return steps
    return [block_kit.context(DETAILS.format(n=len(plan.steps)).render(language))]


def _render_refusal(report: DryRunReport, cluster: str, language: Language) -> tuple[list[Block], list[Block]]:
    """Return the message, and all findings if it omits some."""
    answer = block_kit.headline(Severity.BAD, _NO.format(action=report.subject), language)
    blocks = [*answer, block_kit.context(_NOTHING_REQUESTED.render(language))]
    shown = _select_findings(report.findings, language, _TARGET_LENGTH - length(blocks))
    ordered = end_with_override(shown)
    for finding, following in zip_longest(ordered, ordered[1:]):
        if following and finding.blocks and (finding.fix, finding.command) == (following.fix, following.command):
            blocks += block_kit.finding(replace(finding, fix=None), language)  # the advice follows once
        else:
            blocks += [*block_kit.finding(finding, language), *block_kit.suggestion_button(finding, cluster, language)]
    blocks = block_kit.merge_rich_text(blocks)
    if not (omitted := len(report.findings) - len(shown)):
        return blocks, []
    details = [*answer, *(block for finding in report.findings for block in block_kit.finding(finding, language))]
    return [*blocks, block_kit.context(_MORE.format(n=omitted).render(language))], block_kit.merge_rich_text(details)


def _select_findings(findings: Sequence[Finding], language: Language, room: int) -> list[Finding]:
    """Choose the first risk of each kind, then the other findings while they fit."""
    first: dict[object, int] = {}
    for number, finding in enumerate(findings):
        if finding.level in RISKS or has_trait(finding.code, FindingTrait.CAUTION, FindingTrait.WAY_OUT):
            first.setdefault((finding.code or number, finding.level), number)
    sizes = [length(block_kit.finding(finding, language)) for finding in findings]
    chosen = set(first.values())
    room -= sum(sizes[number] for number in chosen)
    for number, size in enumerate(sizes):
        if number not in chosen and (room := room - size) >= 0:
            chosen.add(number)
    return [findings[number] for number in sorted(chosen)]


def _fit_message(blocks: list[Block], button: Text, language: Language) -> list[Block]:
    """Keep the leading blocks that one message holds, and say so if that is not all."""
    shown = blocks[:_BLOCKS_MAX]
    while sum(part.size for part in shown) > _SIZE_MAX:
        shown.pop()
    if len(shown) == len(blocks):
        return blocks
    return [*shown, *block_kit.finding(Finding(Severity.WARNING, _CUT.format(button=button)), language)]


def _fits_modal(blocks: list[Json]) -> bool:
    return len(blocks) <= modals.BLOCKS_MAX and len(json.dumps(blocks)) <= modals.BYTES_MAX


def _render_modal(title: Text, details: list[Block], language: Language) -> Object:
    shown: list[Json] = [part.block for part in details[: modals.BLOCKS_MAX]]
    while not _fits_modal(shown):
        shown.pop()
    note = _AS_PLANNED if len(shown) == len(details) else _INCOMPLETE
    return {
        "type": "modal",
        "title": plain(title.render(language)),
        "close": plain(modals.CLOSE.render(language)),
        "blocks": [block_kit.context(note.render(language)).block, *shown],
    }


_YES = Text("Yes, the checks pass: {words}")
_YES_WITH_RISKS = Text("Yes, with risks: {words}")
_NO = Text("No, {action} cannot run now")
_NOTHING_REQUESTED = Text("Dry run. No request was created.")
_ALL_FINDINGS = Text("All findings")
_MORE = Text("{n} more {n:finding|findings}: further cases of the above, or notes")
_CUT = Text("The rest does not fit in a message and may include risks. Read “{button}”.", code="request.dry-run-cut")
_AS_PLANNED = Text("As of the dry run. A request is checked and planned again.")
_INCOMPLETE = Text("Only the beginning fits here. For all of it, run the dry run with pve-cluster-bot do.")
