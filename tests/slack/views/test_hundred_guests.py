"""The card, approval, progress and report of an evacuation with 100 guests."""

from dataclasses import replace
from typing import Any

import pytest

from bot.approvals.request import Progress, Request, State, StepRun
from bot.core.i18n import Language
from bot.core.plan import Host, parse_plan
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.slack.kit.lint import lint_blocks
from bot.slack.outbound import replies
from bot.slack.views.modals import KINDS, fits_in_modal, render_request_modal
from bot.slack.views.request_card import render_card
from tests.actions.evacuate.checks_helpers import HA
from tests.actions.evacuate.helpers import FakeGuest, build_plan, failure_report, gather_facts, success_report
from tests.actions.patch_day.harness import PLAIN, PatchDay
from tests.demo.request_cards import blocks_text
from tests.slack.request_strategies import LANGUAGES, all_text
from tests.support.builders import NOON_US, PVE01, make_request

pytestmark = pytest.mark.integration

MANY = 100
GUESTS = [FakeGuest(100 + number, ("qemu", "lxc")[number % 3 == 2], number % 5 > 0, gib=0.25) for number in range(MANY)]
PRINTED = "2026-01-01 12:00:00 migration active, transferred 128.0 MiB of 512.0 MiB VM-state, 112.0 MiB/s\n" * 300
MESSAGE_CHARACTERS = 13_000  # msg_blocks_too_long is said of some more


def evacuation(done: int = 0, state: State = State.PENDING, last: Progress = Progress.STARTED) -> Request:
    """Build a request with `done` finished steps, and the next one in state `last`."""
    made = replace(build_plan(gather_facts(*GUESTS)), hosts={PVE01: Host("root@192.0.2.1:22", f"SHA256:{'k' * 43}")})
    of = dict.fromkeys(range(done), Progress.DONE) | ({done: last} if state is not State.PENDING else {})
    steps = tuple(
        StepRun(number, of.get(number, Progress.TODO), output=PRINTED if number in of else "") for number in range(MANY)
    )
    return make_request(state=state, made=parse_plan(made.text), steps=steps)


def test_a_form_can_show_two_steps_for_each_ha_guest() -> None:
    services = "".join(f"{'vm' if guest.kind == 'qemu' else 'ct'}: {guest.id}\n\n" for guest in GUESTS)
    plan = build_plan(gather_facts(*GUESTS, files={**HA, "services": services}))
    assert len(plan.steps) == 2 * MANY
    assert fits_in_modal(make_request(made=replace(plan, hosts=evacuation().plan.hosts)))


@pytest.mark.parametrize(
    ("line", "count", "by_ha"),
    [("evacuate pve01", MANY, True), ("reboot pve01", MANY, True), ("reboot pve01", 75, False)],
)
def test_a_form_can_show_the_checks_around_each_local_disk(line: str, count: int, *, by_ha: bool) -> None:
    guests = tuple(
        GuestSpec(100 + number, "lxc", f"app{number}", "pve01", storage="local-lvm") for number in range(count)
    )
    files = (("ha/resources.cfg", "".join(f"ct: {guest.id}\n\tstate started\n\n" for guest in guests if by_ha)),)
    day = PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, guests=guests, files=(*PLAIN.layout.files, *files))))
    assert fits_in_modal(make_request(made=day.plan(f"{line} --accept memory")))


def test_form_shows_whole_plan() -> None:
    asked = evacuation()
    assert len(asked.plan.steps) == MANY
    assert fits_in_modal(asked)


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("kind", KINDS)
def test_forms_are_valid_for_slack(kind: str, language: Language) -> None:
    view: Any = render_request_modal(kind, evacuation(), "C1", language)
    assert lint_blocks(view["blocks"], "modal") == []
    assert len(view["blocks"]) <= 100


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize(
    ("done", "state", "last"),
    [
        (0, State.PENDING, Progress.TODO),
        (0, State.RUNNING, Progress.STARTED),
        (56, State.RUNNING, Progress.STARTED),
        (99, State.FAILED, Progress.FAILED),
        (99, State.SUCCEEDED, Progress.DONE),
    ],
)
def test_card_is_valid_at_any_progress(done: int, state: State, last: Progress, language: Language) -> None:
    drawn = render_card(evacuation(done, state, last), NOON_US, language)
    assert lint_blocks(drawn.blocks, "message") == []
    assert len(drawn.blocks) <= 50
    assert len(all_text(drawn.blocks)) <= MESSAGE_CHARACTERS
    assert drawn.plan_file.count("migrate ") >= MANY


def test_card_shows_progress_and_current_guest() -> None:
    words = all_text(render_card(evacuation(56, State.RUNNING), NOON_US, "en").blocks)
    assert "55 of 100 steps completed earlier" in words
    assert "Step 57: started · pve01 · Migrate 156 g156 to " in words


@pytest.mark.parametrize("language", LANGUAGES)
def test_report_is_valid_for_slack(language: Language) -> None:
    before = gather_facts(*GUESTS)
    after = gather_facts(*(replace(guest, node="pve02") for guest in GUESTS))
    half = gather_facts(*(replace(guest, node="pve02" if guest.id < 150 else "pve01") for guest in GUESTS))
    for report in (success_report(before, after), failure_report(before, half, 50)):
        for message in replies.split_messages(replies.render_report(report, language, "pve-lab"), language):
            assert lint_blocks([part.block for part in message], "message") == []


@pytest.mark.parametrize("language", LANGUAGES)
def test_pending_card_is_short(language: Language) -> None:
    card = render_card(evacuation(), NOON_US, language)
    assert len(blocks_text(card.blocks)) <= 1_800
    assert "qm migrate 199" in card.plan_file
