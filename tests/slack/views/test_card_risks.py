"""Problems and overrides are never folded away, and a finished card drops the plan's predictions."""

from dataclasses import replace

import pytest

from bot.approvals.request import Progress, State, StepRun
from bot.core import overrides
from bot.core.action import Finding, Severity, blocker
from bot.core.i18n import verbatim
from bot.core.run_result import RunResult
from bot.slack.views.modals import render_request_modal
from bot.slack.views.request_card import render_card
from tests.demo.request_cards import blocks_text
from tests.slack.demo_plans import demo_request
from tests.support.builders import NOON_US, make_plan, make_request

PHASES = pytest.mark.parametrize("phase", [None, verbatim("Drain")], ids=["plain", "phased"])


def text_of(words):
    return verbatim(words).with_code("test.finding")


def overridden(words):
    refusal = blocker(text_of(words), override=overrides.MEMORY)
    return next(overrides.apply([refusal], overrides.AcceptedRisks(overrides.MEMORY)))


def request_with(findings, phase, **fields):
    plan = make_plan()
    plan = replace(plan, findings=(*plan.findings, *findings), steps=(replace(plan.steps[0], phase=phase),))
    return make_request(made=plan, **fields)


def card_text(request):
    return blocks_text(render_card(request, NOON_US, "en").blocks)


@PHASES
@pytest.mark.parametrize("wording", ["Storage is inactive for guest {n}", "Guest {n} needs 1{n} MiB"])
@pytest.mark.parametrize("make", [overridden, lambda words: Finding(Severity.BAD, text_of(words))])
def test_every_problem_and_override_is_on_the_card_and_the_form(make, wording, phase):
    guests = range(701, 713)
    request = request_with([make(wording.format(n=n)) for n in guests], phase)
    form = blocks_text(render_request_modal("approve", request, "C1", "en")["blocks"])
    for text in (card_text(request), form):
        assert [n for n in guests if str(n) not in text] == []


@PHASES
def test_an_override_is_on_a_card_that_cannot_hold_every_warning(phase):
    warnings = [Finding(Severity.WARNING, text_of("word " * (400 + n))) for n in range(9)]
    text = card_text(request_with([*warnings, overridden("too little memory")], phase))
    assert ("This card is incomplete" in text, "too little memory" in text) == (True, True)


@PHASES
@pytest.mark.parametrize("state", [State.SUCCEEDED, State.FAILED, State.ABORTED, State.INDETERMINATE])
def test_a_finished_card_shows_the_outcome_and_overrides_but_no_prediction(state, phase):
    pending = request_with([overridden("too little memory")], phase)
    progress = Progress.DONE if state is State.SUCCEEDED else Progress.FAILED
    finished = replace(pending, state=state, why=verbatim("as observed"), steps=(StepRun(0, progress),))
    for prediction in ("four are away", "1 of 5 votes"):
        assert (prediction in card_text(pending), prediction in card_text(finished)) == (True, False)
    assert "Outcome: as observed" in card_text(finished)
    assert "too little memory" in card_text(finished)


@pytest.mark.parametrize(
    ("action", "state", "result", "is_shown"),
    [
        ("guest", State.SUCCEEDED, None, False),
        ("guest", State.SUCCEEDED, RunResult(Severity.WARNING), True),
        ("guest", State.FAILED, None, True),
        ("run", State.SUCCEEDED, None, True),
    ],
)
def test_only_a_guest_change_without_warnings_omits_its_output(action, state, result, is_shown):
    steps = (StepRun(0, Progress.DONE, output="task output"),)
    request = make_request(made=replace(make_plan(), action=action), state=state)
    assert ("task output" in card_text(replace(request, steps=steps, result=result))) is is_shown


def test_a_finished_removal_still_warns_that_the_node_must_stay_off():
    done = replace(demo_request(("prod", "remove pve04")), state=State.SUCCEEDED)
    assert "pve04 must not boot on this network again" in card_text(done)
