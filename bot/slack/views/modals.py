"""Modals for approving a request, reading its full plan and giving a reason, and helpers for all modals."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any, Self

from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.request import Request
from bot.core.action import Finding, Json, Severity
from bot.core.free_text import require_short
from bot.core.i18n import Language, Text, UserError
from bot.core.plan import Plan
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Object, plain
from bot.slack.views.plan import render_plan


@dataclass(frozen=True)
class ModalMetadata:
    """String fields carried in a view's private_metadata. They are validated again after submission."""

    @property
    def text(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def read(cls, text: str) -> Self:
        """Parse private_metadata. Raise `ValueError` or `TypeError` if it does not match this class."""
        found = cls(**json.loads(text))
        if not all(isinstance(value, str) for value in asdict(found).values()):
            raise TypeError("not what a form is about")
        return found


BLOCKS_MAX = 95  # Slack allows 100, including the inputs
BYTES_MAX = 240_000  # of 250 kB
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
        found = super().read(text)
        return replace(found, request_id=block_kit.clean(found.request_id), plan_hash=block_kit.clean(found.plan_hash))


def render_request_modal(kind: str, request: Request, channel: str, language: Language) -> Object:
    """Render a view for views.open. The reply to its submission goes to `channel`."""
    metadata = RequestMetadata(request.id, request.plan_hash, request.plan.confirm, channel)
    view: Object = {
        "type": "modal",
        "callback_id": f"form/{kind}",
        "private_metadata": metadata.text,
        "title": plain(TITLES[kind].render(language)),
        "close": plain(CLOSE.render(language)),
        "blocks": [*_plan_blocks(kind, request.plan, language), *_inputs(kind, request.plan, language)],
    }
    return view if kind == PLAN else view | {"submit": plain(SUBMIT_LABELS[kind].render(language))}


def render_error_modal(problem: Text, language: Language) -> Object:
    """Render a modal that shows only an error."""
    blocks: list[Json] = [
        part.block
        for part in block_kit.finding(Finding(Severity.BAD, problem.with_code("request.form-error")), language)
    ]
    title, close = plain(NOT_DONE.render(language)), plain(CLOSE.render(language))
    return {"type": "modal", "title": title, "close": close, "blocks": blocks}


def replace_modal(view: Object) -> dict[str, Any]:
    """Build the submission response that replaces the open modal with `view`."""
    return {"response_action": "update", "view": view}


def fits_in_modal(request: Request) -> bool:
    """Return whether a modal can show the full plan in every language. If not, nobody can approve the plan."""
    plan = request.plan
    return len(plan.confirm) <= CONFIRM_MAX and all(_fits(plan, language) for language in LANGUAGES)


def _fits(plan: Plan, language: Language) -> bool:
    shown = _plan_blocks(APPROVE, plan, language)
    return len(shown) <= BLOCKS_MAX and len(json.dumps(shown)) <= BYTES_MAX


def validate_inputs(meant: RequestMetadata, values: Mapping[str, str], language: Language) -> dict[str, str]:
    """Return errors by block ID, for immediate feedback. The approval service validates the inputs again."""
    found = {
        name: EMPTY.render(language) for name in (STATEMENT, REASON) if name in values and not values[name].strip()
    }
    for name, value in values.items():
        try:
            require_short(value)
        except UserError as error:
            found[name] = error.text.render(language)
    if TYPED in values and meant.confirm and values[TYPED].strip() != meant.confirm:
        found[TYPED] = MISTYPED.format(word=meant.confirm).render(language)
    return found


def trial_interaction(kind: str, request: Request) -> Interaction:
    """Build the interaction of a correctly filled modal, to check permissions before opening it."""
    return Interaction(InteractionType(kind), request.id, "modal", request.plan_hash, request.plan.confirm, "…", "…")


def read_inputs(view: Mapping[str, Any]) -> dict[str, str]:
    """Return the submitted values by block ID, ignoring unknown blocks."""
    values = (view.get("state") or {}).get("values") or {}
    given = {name: next(iter(values[name].values())).get("value") or "" for name in INPUTS if name in values}
    return {name: block_kit.clean(value) for name, value in given.items()}


def _plan_blocks(kind: str, plan: Plan, language: Language) -> list[Json]:
    if kind == EXPLAIN:
        return []
    lead = [*block_kit.title(plan.words, language), *render_plan(plan, language)]
    if kind != PLAN and plan.statement:
        lead += block_kit.finding(Finding(Severity.WARNING, plan.statement.with_code("request.attestation")), language)
    return [part.block for part in lead]


def _inputs(kind: str, plan: Plan, language: Language) -> list[Json]:
    inputs: list[Json] = []
    if kind in {APPROVE, BREAK_GLASS} and plan.confirm:
        inputs.append(_input(TYPED, TYPE_IT.format(word=plan.confirm).render(language)))
    if kind in {APPROVE, BREAK_GLASS} and plan.statement:
        inputs.append(_input(STATEMENT, ANSWER.render(language), many_lines=True))
    if kind in {EXPLAIN, BREAK_GLASS}:
        inputs.append(_input(REASON, WHY.render(language), many_lines=True))
    return inputs


def _input(block_id: str, label: str, *, many_lines: bool = False) -> Object:
    element: Object = {
        "type": "plain_text_input",
        "action_id": block_id,
        "multiline": many_lines,
        "max_length": INPUT_MAX,
    }
    return {"type": "input", "block_id": block_id, "label": plain(label), "element": element}


LANGUAGES: tuple[Language, ...] = ("en", "fr")
TITLES: Mapping[str, Text] = {
    APPROVE: Text(en="Approve a request", fr="Approuver"),
    PLAN: Text(en="The whole plan", fr="Le plan entier"),
    EXPLAIN: Text(en="Why denied", fr="Raison du rejet"),
    BREAK_GLASS: Text(en="Break glass", fr="Bris de glace"),
}
SUBMIT_LABELS: Mapping[str, Text] = {
    APPROVE: Text(en="Approve", fr="Approuver"),
    EXPLAIN: Text(en="Send", fr="Envoyer"),
    BREAK_GLASS: Text(en="Run it alone", fr="Exécuter seul"),
}
CLOSE = Text(en="Close", fr="Fermer")
TYPE_IT = Text(en="Type {word} to confirm", fr="Tapez {word} pour confirmer")
MISTYPED = Text(en="Type exactly: {word}", fr="Tapez exactement : {word}")
EMPTY = Text(en="An answer is needed here", fr="Il faut une réponse ici")
WHY = Text(en="Why?", fr="Pourquoi ?")
NOT_DONE = Text(en="Nothing was done", fr="Rien n'est fait")
ANSWER = Text(en="Your answer", fr="Votre réponse")
