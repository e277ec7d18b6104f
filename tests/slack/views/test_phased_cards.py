"""The cards and forms of an update with 100 guests and 300 packages. Run with -s to read the cards."""

from dataclasses import replace
from functools import cache
from unittest.mock import patch

import pytest

from bot.approvals.request import Progress, State, StepRun
from bot.cluster.packages.transaction import PackageChange
from bot.commands.plans.formatting import abridge_packages
from bot.demo.cluster.model import packages
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.slack.kit.lint import lint_blocks
from bot.slack.views.modals import KINDS, fits_in_modal, render_request_modal
from bot.slack.views.phases import DETAILS, find_phases
from bot.slack.views.request_card import render_card
from tests.demo.request_cards import blocks_text
from tests.slack import demo_plans
from tests.slack.request_strategies import LANGUAGES, all_text, missing_scripts, normalize
from tests.slack.views.phased_cards_helpers import NODES, libraries, update_with
from tests.support.builders import NOON_US, make_request

pytestmark = pytest.mark.integration


def form_text(kind, request):
    return blocks_text(render_request_modal(kind, request, "C1", "en")["blocks"])


@cache
def large_update():
    layout = Layout(nodes=NODES, has_qdevice=False, ceph=NODES, guests_per_node=100, empty=frozenset(NODES[1:]))
    state = ClusterState(layout)
    all_running = tuple((id_, True) for id_ in range(100, 200))
    state = replace(state, pve=tuple((node, replace(state.pve_of(node), power=all_running)) for node in NODES))
    with patch.object(packages, "_UPDATES", (*packages._UPDATES, *libraries(292))):
        return demo_plans._request(SimulatedCluster(state, defects=NONE), "update pve01")


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize(
    ("state", "progress"), [(State.PENDING, None), (State.RUNNING, Progress.STARTED), (State.FAILED, Progress.FAILED)]
)
def test_the_card_is_short_and_names_every_phase(state, progress, language):
    request = large_update()
    if progress:
        ran = [
            StepRun(n, Progress.DONE if n < 50 else progress, output="output\n" * 999, started_us=NOON_US)
            for n in range(51)
        ]
        request = replace(request, state=state, steps=(*ran, *request.steps[51:]))
    blocks = render_card(request, NOON_US, language).blocks
    text = blocks_text(blocks)
    print(f"\n--- {len(text)} characters\n{text}")  # noqa: T201
    assert len(text) <= 1_800
    assert lint_blocks(blocks, "message") == []
    assert all(phase.title.render(language) in text for phase in find_phases(request.plan))


def test_the_forms_hold_the_whole_plan():
    request = large_update()
    assert len(request.plan.steps) > 200
    assert fits_in_modal(request)
    for kind in KINDS:
        assert lint_blocks(render_request_modal(kind, request, "C1", "fr")["blocks"], "modal") == []
    shown = normalize(all_text(render_request_modal("plan", request, "C1", "en")["blocks"]))
    assert missing_scripts(request.plan, shown) == []
    for words in ("never killed", "check repeated for up to", "libexample291-common"):
        assert normalize(words) in shown


def test_the_approval_form_leads_with_the_effects_and_summarizes_many_packages():
    plan = update_with(libraries(291)).plan
    listed = [*plan.preconditions["packages"], PackageChange("libold1", "1.0-1").line]
    text = form_text(
        "approve", make_request(made=replace(plan, preconditions={**plan.preconditions, "packages": listed}))
    )
    print(f"\n--- {len(text)} characters\n{text}")  # noqa: T201
    places = [text.index(words) for words in ("Quorum is kept", "Undo:", "Download the packages", "300 changes")]
    assert places == sorted(places)
    assert (places[0] < 1_500, len(text) < 5_000) == (True, True)
    assert "New kernel: 6.14.11-5-pve" in text
    assert "Removed packages: libold1" in text
    assert "libexample290" not in text


def test_the_approval_form_lists_a_few_packages():
    assert "libexample0-common 3.5.4-1~deb13u1 -> 3.5.4-1~deb13u2" in form_text("approve", update_with(libraries(1)))


def test_the_full_plan_lists_each_package_once():
    assert form_text("plan", large_update()).count("libexample291-common") == 1


def test_arguments_that_differ_from_the_package_list_are_shown():
    plan = large_update().plan
    steps = tuple(replace(step, argv=(*step.argv, "extra=1")) for step in plan.steps)
    assert abridge_packages(replace(plan, steps=steps)) == steps


def test_three_thousand_packages_can_be_approved():
    request = update_with(libraries(3_000))
    assert fits_in_modal(request)
    assert lint_blocks(render_request_modal("plan", request, "C1", "fr")["blocks"], "modal") == []


@pytest.mark.parametrize(("n", "english", "french"), [(1, "the step and its", "l'étape"), (3, "all 3 steps", "les 3 ")])
def test_pointer_to_the_full_plan_agrees_with_the_number_of_steps(n, english, french):
    assert english in DETAILS.format(n=n).render("en")
    assert french in DETAILS.format(n=n).render("fr")
