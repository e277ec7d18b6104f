"""Modals for approving a request, reading its full plan and giving a reason, and helpers for all modals."""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any, Self

from bot.approvals.decisions import matches_confirmation
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.outcomes import with_result
from bot.approvals.request import Request, State
from bot.cluster.links.diagram import vote_change_chart
from bot.core.action import Finding, Json, Severity
from bot.core.free_text import require_short
from bot.core.i18n import Language, Text, UserError
from bot.core.plan import Plan
from bot.core.progress import MAY_STILL_RUN
from bot.core.times.parsing import format_timestamp
from bot.core.wording.slash_command import slash_command
from bot.services.waits.status import QueueStatus
from bot.services.waits.wording import EXPIRES, describe_start_limit, expiry_rows, queue_rows, start_limit_rows
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block, Object, plain
from bot.slack.views.break_glass import break_glass_rows
from bot.slack.views.phases import render_phases
from bot.slack.views.plan import render_plan, render_preconditions, render_profiles
from bot.slack.views.power_cut import is_power_cut, render_power_cut
from bot.slack.views.progress import STEPS_MAX, render_progress, render_progress_without_output
from bot.slack.views.queue import claims_rows, render_advice
from bot.slack.views.request_summary import (
    MINUTE_FORMAT,
    describe_change,
    render_diff,
    render_effects,
    render_key_steps,
    render_notes,
    render_packages,
    render_reference,
    render_risks,
    render_stakes,
    render_work,
    request_button,
    requester_rows,
    undo_matters,
    with_date_format,
)
from bot.slack.views.rollout_card import render_downtime


@dataclass(frozen=True)
class ModalMetadata:
    """String fields carried in a view's private_metadata. They are validated again after submission."""

    @property
    def text(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def read(cls, text: str) -> Self:
        """Parse private_metadata. Raise `ValueError` or `TypeError` if it does not match this class."""
        metadata = cls(**json.loads(text))
        if not all(isinstance(value, str) for value in asdict(metadata).values()):
            raise TypeError("modal metadata must contain only strings")
        return metadata


BLOCKS_MAX = 95  # Slack allows 100, including the inputs
BYTES_MAX = 244_000  # of 250 kB; the rest is for the inputs, and 3,000 characters of metadata
_OUTLINE_CHARS = 400
_UNFOLDED_STEPS = 12  # a form has more room than a card
CONFIRM_MAX = 150
INPUT_MAX = 1_000  # below the stored limit, because a card shows several users' statements
APPROVE, PLAN, EXPLAIN, BREAK_GLASS = (
    InteractionType.APPROVE,
    "plan",
    InteractionType.EXPLAIN,
    InteractionType.BREAK_GLASS,
)
PREAUTHORIZED_KINDS = (APPROVE, BREAK_GLASS)  # opened only for users who could submit them
KINDS = (APPROVE, PLAN, EXPLAIN, BREAK_GLASS)
SEND_PLAN, SEND_DIAGRAM = "file/plan", "file/diagram"
TYPED, STATEMENT, REASON = "typed", "statement", "reason"
INPUTS = (TYPED, STATEMENT, REASON)


@dataclass(frozen=True)
class RequestMetadata(ModalMetadata):
    """The request and plan that a modal showed. The approval service checks both again."""

    request_id: str
    plan_hash: str
    confirm: str
    channel: str

    @classmethod
    def read(cls, text: str) -> Self:
        metadata = super().read(text)
        return replace(
            metadata, request_id=block_kit.clean(metadata.request_id), plan_hash=block_kit.clean(metadata.plan_hash)
        )


def render_request_modal(
    kind: str,
    request: Request,
    channel: str,
    language: Language,
    *,
    queue: QueueStatus | None = None,
    shows_output: bool = True,
) -> Object:
    """Render a view for views.open. The reply to its submission goes to `channel`."""
    metadata = RequestMetadata(request.id, request.plan_hash, request.plan.confirm, channel)
    view: Object = {
        "type": "modal",
        "callback_id": f"form/{kind}",
        "private_metadata": metadata.text,
        "title": plain(TITLES[kind].render(language)),
        "close": plain(CLOSE.render(language)),
        "blocks": [
            *_content(kind, request, language, queue, shows_output=shows_output),
            *_inputs(kind, request.plan, language),
        ],
    }
    if kind == APPROVE and request.requirements.needs_only_requester:
        return view | {"title": plain(_CONFIRM_TITLE.render(language)), "submit": plain(CONFIRM.render(language))}
    return view if kind == PLAN else view | {"submit": plain(SUBMIT_LABELS[kind].render(language))}


def render_error_modal(problem: Text, language: Language) -> Object:
    """Render a modal that shows only an error, or that a command may still run."""
    level, heading = (Severity.WARNING, _NOT_CONFIRMED) if problem.is_from(MAY_STILL_RUN) else (Severity.BAD, NOT_DONE)
    finding = Finding(level, problem.with_code("request.form-error"))
    blocks: list[Json] = [part.block for part in block_kit.finding(finding, language)]
    title, close = plain(heading.render(language)), plain(CLOSE.render(language))
    return {"type": "modal", "title": title, "close": close, "blocks": blocks}


def replace_modal(view: Object) -> dict[str, Any]:
    """Build the submission response that replaces the open modal with `view`."""
    return {"response_action": "update", "view": view}


def fits_in_modal(request: Request) -> bool:
    """Return whether a modal can show the full plan in every language. If not, nobody can approve the plan."""
    return len(request.plan.confirm) <= CONFIRM_MAX and all(
        _fits(render(request, language)) for render in (_full_plan_blocks, _approval_blocks) for language in LANGUAGES
    )


def _fits(shown: list[Json]) -> bool:
    return len(shown) <= BLOCKS_MAX and len(json.dumps(shown)) <= BYTES_MAX


def validate_inputs(meant: RequestMetadata, values: Mapping[str, str], language: Language) -> dict[str, str]:
    """Return errors by block ID, for immediate feedback. The approval service validates the inputs again."""
    errors = {
        name: EMPTY.render(language) for name in (STATEMENT, REASON) if name in values and not values[name].strip()
    }
    for name, value in values.items():
        try:
            require_short(value)
        except UserError as error:
            errors[name] = error.text.render(language)
    if TYPED in values and meant.confirm and not matches_confirmation(values[TYPED], meant.confirm):
        errors[TYPED] = MISTYPED.format(word=meant.confirm).render(language)
    return errors


def trial_interaction(kind: str, request: Request) -> Interaction:
    """Build the interaction of a correctly filled modal, to check permissions before opening it."""
    return Interaction(InteractionType(kind), request.id, "modal", request.plan_hash, request.plan.confirm, "…", "…")


def read_inputs(view: Mapping[str, Any]) -> dict[str, str]:
    """Return the submitted values by block ID, ignoring unknown blocks and optional ones that are empty."""
    values = (view.get("state") or {}).get("values") or {}
    given = {name: next(iter(values[name].values())).get("value") or "" for name in INPUTS if name in values}
    optional = {block.get("block_id") for block in view.get("blocks") or () if block.get("optional")}
    return {name: block_kit.clean(value) for name, value in given.items() if value or name not in optional}


def _content(
    kind: str, request: Request, language: Language, queue: QueueStatus | None, *, shows_output: bool
) -> list[Json]:
    if kind == EXPLAIN:
        return []
    if kind != PLAN:
        return _approval_blocks(request, language, queue)
    plan = _full_plan_blocks(request, language)
    if shows_output:
        progress = render_progress(request, language)
    else:
        progress = render_progress_without_output(request, language, STEPS_MAX, _OUTPUT_WITHHELD)
    with_progress: list[Json] = [*plan, *(part.block for part in block_kit.merge_rich_text(progress))]
    first, *rest = with_progress if _fits(with_progress) else plan
    guests: list[Json] = [part.block for part in render_profiles(request.plan, language)]
    if not _fits([first, *guests, *rest]):  # the file has them; they must not make a plan too long to approve
        guests = []
    return [first, _file_buttons(request, language), *guests, *rest]


def _file_buttons(request: Request, language: Language) -> Object:
    offered = [(SEND_PLAN, AS_FILE), *([(SEND_DIAGRAM, AS_DIAGRAM)] if vote_change_chart(request.plan) else [])]
    buttons: list[Json] = [request_button(request, id_, label.render(language)) for id_, label in offered]
    return {"type": "actions", "elements": buttons}


def _approval_blocks(request: Request, language: Language, queue: QueueStatus | None = None) -> list[Json]:
    """Render the card's summary and then its notes, its packages and a button for the full plan."""
    plan = request.plan
    button = request_button(request, f"form/{PLAN}", TITLES[PLAN].render(language))
    queue = queue or QueueStatus()
    rows = (
        *requester_rows(request),
        *expiry_rows(request),
        *queue_rows(request, queue),
        *start_limit_rows(request, queue),
    )
    header = [*block_kit.title(describe_change(request, None), language), *render_stakes(plan, language)]
    header += with_date_format(block_kit.pairs(rows, language), MINUTE_FORMAT)
    header += render_advice(request, queue, language)
    footer = [Block({"type": "actions", "elements": [button]}, ""), render_reference(request, language)]
    first, *others = _summary_sections(plan, language)
    top = [header + first] if is_power_cut(plan) else [header, first]  # its form fills a phone even without the gap
    sections = (*top, *others, footer)
    return [part.block for section in sections for part in block_kit.merge_rich_text(section)]


def _summary_sections(plan: Plan, language: Language) -> tuple[list[Block], ...]:
    if is_power_cut(plan):
        return (render_power_cut(plan, language),)
    if plan.action == "return" and plan.statement:  # an outline keeps the risks near the question about them
        outline = [*render_phases(plan, language, _OUTLINE_CHARS), *render_effects(plan, language)]
        return render_risks(plan, language), render_notes(plan, language), outline
    return (
        [*render_downtime(plan, language), *render_risks(plan, language), *render_work(plan, language)],
        [*render_diff(plan, language), *render_effects(plan, language, with_undo=undo_matters(plan))],
        render_key_steps(plan, language, fold_above=_UNFOLDED_STEPS),
        [*render_notes(plan, language), *render_packages(plan, language)],
    )


def _full_plan_blocks(request: Request, language: Language) -> list[Json]:
    plan = request.plan
    rows = (
        (REQUEST, f"{request.id} · {slash_command()} {plan.line}"),
        *requester_rows(request),
        *break_glass_rows(request),
        (CREATED, f"{format_timestamp(request.created_us)} · {request.requester}"),
        *([(EXPIRES, format_timestamp(request.approve_by_us))] if request.state is State.PENDING else []),
        *([] if plan.scope else [(EXECUTE, describe_start_limit(request))]),
        *claims_rows(plan),
        (HASH, request.plan_hash),
        *([(_OUTCOME, with_result(request, request.why))] if request.why else []),
    )
    header = [
        *block_kit.title(plan.summary, language),
        *block_kit.pairs(rows, language),
        *render_preconditions(plan, language),
    ]
    return [part.block for part in (*block_kit.merge_rich_text(header), *render_plan(plan, language))]


def _inputs(kind: str, plan: Plan, language: Language) -> list[Json]:
    inputs: list[Json] = []
    if kind in {APPROVE, BREAK_GLASS} and plan.confirm:
        inputs.append(render_input(TYPED, TYPE_IT.format(word=plan.confirm).render(language)))
    if kind in {APPROVE, BREAK_GLASS} and plan.statement:
        inputs += [part.block for part in block_kit.title(plan.statement, language)]
        inputs.append(render_input(STATEMENT, ANSWER.render(language), many_lines=True))
    if kind in {EXPLAIN, BREAK_GLASS}:
        inputs.append(render_input(REASON, WHY.render(language), many_lines=True))
    return inputs


def render_input(block_id: str, label: str, *, many_lines: bool = False) -> Object:
    element: Object = {
        "type": "plain_text_input",
        "action_id": block_id,
        "multiline": many_lines,
        "max_length": INPUT_MAX,
    }
    return {"type": "input", "block_id": block_id, "label": plain(label), "element": element}


LANGUAGES: tuple[Language, ...] = ("en", "fr")
TITLES: Mapping[str, Text] = {
    APPROVE: Text("Approve request"),
    PLAN: Text("Full plan"),
    EXPLAIN: Text("Reason for denial"),
    BREAK_GLASS: Text("Break-glass"),
}
SUBMIT_LABELS: Mapping[str, Text] = {
    APPROVE: Text("Approve"),
    EXPLAIN: Text("Send"),
    InteractionType.CANNOT_TELL: Text("Send"),
    BREAK_GLASS: Text("Run without approval"),
}
CONFIRM = Text("Confirm")
_CONFIRM_TITLE = Text("Confirm request")
AS_FILE = Text("Send me the file")
AS_DIAGRAM = Text("Send me the vote diagram")
CLOSE = Text("Close")
TYPE_IT = Text("Type {word} to confirm")
MISTYPED = Text("Type exactly: {word}")
EMPTY = Text("This field is required")
WHY = Text("Reason")
NOT_DONE = Text("Nothing was done")
_NOT_CONFIRMED = Text("Not confirmed yet")
ANSWER = Text("Your answer")
EXECUTE = Text("Time to start after approval")
REQUEST = Text("Request")
CREATED = Text("Created")
_OUTCOME = Text("Outcome")
HASH = Text("Plan SHA-256")
_OUTPUT_WITHHELD = Text("The output is not shown, because it needs the permission for logs")
