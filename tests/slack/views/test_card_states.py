"""The text and buttons of a card in each state."""

from dataclasses import replace
from typing import Any

import pytest

from bot.approvals.labels import STATE_ICONS, STATE_LABELS
from bot.approvals.repository import QueueEntry
from bot.approvals.request import REVIEW_WAIVED, Progress, Request, State, StepRun, Verdict, Vote
from bot.approvals.requirements import ApprovalRequirements, ApproverQuota
from bot.core.i18n import Language, verbatim
from bot.core.identity import Account
from bot.core.plan import hash_plan
from bot.core.times.parsing import format_timestamp
from bot.slack.views.modals import fits_in_modal
from bot.slack.views.request_card import render_card
from tests.demo.request_cards import blocks_text
from tests.slack.request_strategies import LANGUAGES, all_text
from tests.support.builders import NOON_US, PVE01, make_plan, make_request
from tests.support.gates import shared_gate


def buttons(asked: Request, language: Language = "en", *, glass: bool = False) -> list[str]:
    blocks: Any = render_card(asked, NOON_US, language, gate=shared_gate(glass=glass)).blocks
    return [one["action_id"] for block in blocks if block["type"] == "actions" for one in block["elements"]]


BUTTONS = {
    State.PENDING: ["approve", "deny", "cancel", "remind"],
    State.APPROVED: ["stop", "cancel"],
    State.ACTIVE: ["stop"],
    State.RUNNING: ["stop"],
    State.INDETERMINATE: ["did", "did_not", "cannot_tell"],
    State.DENIED: ["form/explain"],
    State.EXPIRED: ["again"],
    State.SUPERSEDED: ["again"],
    State.FAILED: ["again"],
    State.ABORTED: ["again"],
}


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("state", State)
def test_each_state_has_its_own_label_icon_and_buttons(state: State, language: Language) -> None:
    drawn = render_card(make_request(state=state), NOON_US, language)
    assert f"{STATE_ICONS[state]} " in blocks_text(drawn.blocks)
    assert STATE_LABELS[state].render(language) in blocks_text(drawn.blocks)
    assert buttons(make_request(state=state, ended_by="bob"), language) == [*BUTTONS.get(state, []), "form/plan"]


def test_no_two_states_look_alike() -> None:
    assert len(
        {(STATE_ICONS[state], STATE_LABELS[state].render(language)) for state in State for language in LANGUAGES}
    ) == 2 * len(State)


def test_break_glass_and_review_buttons_appear_only_when_allowed() -> None:
    assert buttons(make_request(), glass=True)[-1] == "form/break_glass"
    broken = make_request(state=State.SUCCEEDED, is_break_glass=True)
    assert buttons(broken) == ["review", "form/plan"]
    assert buttons(replace(broken, reviewed_by="bob")) == ["form/plan"]
    unused = replace(broken, state=State.EXPIRED, reviewed_by=REVIEW_WAIVED)
    assert buttons(unused) == ["again", "form/plan"]
    assert "Break-glass: nothing ran, so it needs no review" in blocks_text(render_card(unused, NOON_US, "en").blocks)
    assert buttons(make_request(state=State.RUNNING, is_break_glass=True)) == ["stop", "form/plan"]


@pytest.mark.integration
def test_oversized_plan_has_notice_instead_of_approve_button() -> None:
    asked = make_request(made=make_plan(steps=3_000))
    assert not fits_in_modal(asked)
    assert buttons(asked, glass=True) == ["deny", "cancel"]
    for language, words in (("en", "too long to show for approval"), ("fr", "trop long pour être présenté")):
        drawn = render_card(asked, NOON_US, language)  # type: ignore[arg-type]
        assert words in all_text(drawn.blocks)
        assert drawn.plan_file


def test_card_lists_voters_and_missing_approvers() -> None:
    vote = Vote(
        Verdict.APPROVE, Account("T1", "UBOB"), "bob", "bob", "0" * 64, NOON_US, "button", groups=frozenset({"ops"})
    )
    drawn = render_card(
        make_request(requirements=ApprovalRequirements((ApproverQuota("ops", 2), ApproverQuota("net"))), votes=(vote,)),
        NOON_US,
        "en",
    )
    assert "Approvers" not in blocks_text(drawn.blocks)
    assert f"Approved by: bob · {format_timestamp(NOON_US)[:16]} UTC" in blocks_text(drawn.blocks)
    assert "Still needed: ops and net" in blocks_text(drawn.blocks)


@pytest.mark.parametrize(("language", "now"), [("en", "Now: step 2 of 2"), ("fr", "Maintenant\u00a0: étape 2 sur 2")])
def test_running_step_shows_node_and_duration(language: Language, now: str) -> None:
    steps = (StepRun(0, Progress.DONE), StepRun(1, Progress.STARTED, started_us=NOON_US))
    drawn = render_card(make_request(state=State.RUNNING, steps=steps, made=make_plan(steps=2)), NOON_US, language)
    assert f"{now} {'on' if language == 'en' else 'sur'} pve01" in blocks_text(drawn.blocks)
    assert format_timestamp(NOON_US) in blocks_text(drawn.blocks)
    assert "({ago})" in str(drawn.blocks)


def test_long_output_shows_tail_and_omitted_amount() -> None:
    step = StepRun(0, Progress.STARTED, output="a" * 10_000 + "the end")
    drawn = render_card(make_request(state=State.RUNNING, steps=(step,)), NOON_US, "en")
    assert "the end" in all_text(drawn.blocks)
    assert "… 9607 characters omitted" in all_text(drawn.blocks)


def test_card_rendering_is_deterministic() -> None:
    asked = make_request(made=make_plan(steps=2))
    assert hash_plan(str(render_card(asked, NOON_US, "en"))) == hash_plan(str(render_card(asked, NOON_US, "en")))
    assert asked.plan.steps[0].on == PVE01


@pytest.mark.parametrize("progress", [Progress.UNKNOWN, Progress.STARTED])
def test_unknown_outcome_shows_where_to_look_and_cluster_lock(progress: Progress) -> None:
    lost = make_request(
        state=State.INDETERMINATE, steps=(StepRun(0, Progress.DONE), StepRun(1, progress)), made=make_plan(steps=2)
    )
    text = blocks_text(render_card(lost, NOON_US, "en").blocks)
    assert "Check: on pve01: systemctl status pve-cluster-bot-abc-1-1" in text
    assert "abc-1-1.result, .spent, .out and .err in /var/lib/pve-cluster-bot" in text
    assert "docs/approvals.md" in text
    assert "no other change can run" in text
    assert "abc-1-0" not in text


def test_queued_card_names_its_blocker() -> None:
    asked = make_request(state=State.APPROVED, execute_by_us=NOON_US)
    running, lost = (
        QueueEntry("r7", "pve-prod", state, NOON_US, NOON_US) for state in (State.RUNNING, State.INDETERMINATE)
    )
    assert "Queued behind: request r7, running" in blocks_text(render_card(asked, NOON_US, "en", ahead=running).blocks)
    assert "Resolve it first: /pve-cluster requests r7" in blocks_text(
        render_card(asked, NOON_US, "en", ahead=lost).blocks
    )
    assert "Queued behind" not in blocks_text(render_card(asked, NOON_US, "en").blocks)


@pytest.mark.parametrize("language", LANGUAGES)
def test_long_plan_keeps_findings_quorum_and_undo_and_folds_repeats(language: Language) -> None:
    long = make_request(made=make_plan(steps=60))
    drawn = render_card(long, NOON_US, language)
    shown = all_text(drawn.blocks)
    assert drawn.plan_file
    assert "four are away" in shown
    assert {"en": "1 of 5 votes → 1 of 1", "fr": "1 voix sur 5 → 1 sur 1"}[language] in shown
    assert long.plan.undo.render(language) in shown
    assert "+ 59 " in shown
    assert shown.count("pvecm expected") == 1


def test_findings_and_quorum_stand_before_commands_and_guards() -> None:
    text = blocks_text(render_card(make_request(), NOON_US, "en").blocks)
    assert (
        text.index("four are away")
        < text.index("1 of 5 votes → 1 of 1")
        < text.index("Undo")
        < text.index("pvecm expected")
    )


def test_requirements_appear_once_before_first_vote() -> None:
    text = blocks_text(
        render_card(make_request(requirements=ApprovalRequirements((ApproverQuota("ops", 2),))), NOON_US, "en").blocks
    )
    assert text.count("2 of: ops") == 1


def test_notification_has_requester_action_cluster_and_deadline() -> None:
    asked = make_request()
    text = render_card(asked, NOON_US, "en").text
    deadline = f"{format_timestamp(asked.approve_by_us)[:16]} UTC"
    for fact in (asked.name, asked.plan.summary.render("en"), asked.cluster, deadline):
        assert fact in text


def test_pending_card_has_one_line_about_approvers_and_expires_to_the_minute() -> None:
    asked = make_request(requirements=ApprovalRequirements((ApproverQuota("ops", 2),)))
    blocks = render_card(asked, NOON_US, "en", approvers=verbatim("bob, carol")).blocks
    lines = blocks_text(blocks).splitlines()
    assert [line for line in lines if "pprovers" in line or "carol" in line] == ["Approvers: 2 of: ops — bob, carol"]
    assert f"Expires: {format_timestamp(asked.approve_by_us)[:16]} UTC" in lines
    assert "time_secs" not in str(blocks)


def test_french_break_glass_label_is_not_mistranslated() -> None:
    assert "Bris de glace…" in str(render_card(make_request(), NOON_US, "fr", gate=shared_gate()).blocks)
