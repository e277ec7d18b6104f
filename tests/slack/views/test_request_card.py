"""Cards are complete for any plan and state, and values never become markup."""

import re
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.approvals.labels import STATE_ICONS, STATE_LABELS
from bot.approvals.request import Request, State
from bot.core.i18n import Language
from bot.core.output.control_characters import UNSAFE_CHARACTERS
from bot.core.times.parsing import format_timestamp
from bot.demo.slack.kit.lint import lint_blocks
from bot.slack.views.modals import KINDS, fits_in_modal, render_request_modal
from bot.slack.views.request_card import RenderedCard, render_card
from tests.slack.request_strategies import LANGUAGES, MANY, all_text, missing_scripts, normalize, requests
from tests.support.builders import NOON_US
from tests.support.gates import shared_gate

pytestmark = pytest.mark.integration


def everything(drawn: RenderedCard) -> str:
    return normalize(all_text(drawn.blocks) + drawn.plan_file)


@MANY
@given(asked=requests(), language=st.sampled_from(LANGUAGES), glass=st.booleans())
def test_card_and_full_plan_are_complete_in_any_state_and_either_language(
    asked: Request, language: Language, *, glass: bool
) -> None:
    drawn = render_card(asked, NOON_US, language, gate=shared_gate(glass=glass))
    shown = everything(drawn) + normalize(all_text(render_request_modal("plan", asked, "C1", language)["blocks"]))
    for words in _must_be_there(asked, language):
        assert normalize(words) in shown
    assert missing_scripts(asked.plan, shown) == []


def _must_be_there(asked: Request, language: Language) -> list[str]:
    made = asked.plan
    wanted = [asked.id, asked.plan_hash, asked.name, str(asked.requester), asked.cluster, asked.reason, asked.ticket]
    wanted += [made.summary.render(language), made.undo.render(language), made.line]
    for step in made.steps:
        host = made.hosts[step.on]
        wanted += [
            step.title.render(language),
            step.secret,
            host.fingerprint,
            host.login,
        ]
        wanted += [f"{step.timeout_s} s"]
    for found in made.findings:
        wanted += [found.text.render(language), found.fix.render(language) if found.fix else ""]
    for votes in (made.before, made.after):
        assert votes is not None
        wanted += [str(votes.present), str(votes.expected), str(votes.needed), str(votes.survives)]
    wanted += [word for vote in asked.votes for word in (vote.name, vote.statement)]
    wanted += [asked.why.render(language)] if asked.why else []
    wanted += [format_timestamp(asked.approve_by_us)[:16]] if asked.state is State.PENDING else []
    wanted += [format_timestamp(asked.execute_by_us or 0)[:16]] if asked.state is State.APPROVED else []
    return [*wanted, STATE_ICONS[asked.state], STATE_LABELS[asked.state].render(language)]


@MANY
@given(asked=requests(), language=st.sampled_from(LANGUAGES), glass=st.booleans())
def test_every_card_is_valid_for_slack(asked: Request, language: Language, *, glass: bool) -> None:
    drawn = render_card(asked, NOON_US, language, gate=shared_gate(glass=glass))
    assert lint_blocks(drawn.blocks, "message") == []
    assert len(drawn.blocks) <= 50
    assert len(drawn.text) <= 4_000
    buttons = [one for block in drawn.blocks if block["type"] == "actions" for one in block["elements"]]  # type: ignore[union-attr]
    assert all(len(str(one["value"])) <= 2_000 for one in buttons)  # type: ignore[index,call-overload]


@MANY
@given(requests(), st.sampled_from(LANGUAGES), st.sampled_from(KINDS))
def test_forms_of_displayable_plans_are_valid_and_complete(asked: Request, language: Language, kind: str) -> None:
    if not fits_in_modal(asked):
        return
    view: Any = render_request_modal(kind, asked, "C1", language)
    assert lint_blocks(view["blocks"], "modal") == []
    assert len(str(view).encode()) < 500_000
    assert len(view["private_metadata"]) <= 3_000
    if kind == "plan":
        assert missing_scripts(asked.plan, normalize(all_text(view["blocks"]))) == []


@MANY
@given(requests(), st.sampled_from(LANGUAGES))
def test_values_are_never_markup(asked: Request, language: Language) -> None:
    drawn = render_card(asked, NOON_US, language)
    assert "mrkdwn" not in str(drawn.blocks)
    assert re.search(r"<[@!#h]", drawn.text) is None
    assert not UNSAFE_CHARACTERS.search(all_text(drawn.blocks))
