"""The approval form accounts for every step's number."""

from dataclasses import replace

import pytest

from bot.commands.plans.summary import StepGroup
from bot.core.i18n import verbatim
from bot.slack.views.modals import APPROVE, render_request_modal
from tests.support.builders import make_plan, make_request


@pytest.mark.parametrize(
    ("numbers", "label"), [((4,), "4"), ((4, 5, 6), "4–6"), ((1, 5), "1, 5"), ((1, 3, 5, 7, 9), "1, 3, …, 9")]
)
def test_a_group_names_all_its_numbers(numbers, label):
    assert StepGroup(numbers, ()).label == label


@pytest.mark.parametrize(("count", "last"), [(12, "12. Start guest 111"), (13, "1–13. Start guest 100")])
def test_the_form_folds_only_many_steps(count, last):
    plan = make_plan()
    steps = tuple(
        replace(plan.steps[0], title=verbatim(f"Start guest {vmid}"), argv=("qm", "start", str(vmid)))
        for vmid in range(100, 100 + count)
    )
    assert last in str(render_request_modal(APPROVE, make_request(made=replace(plan, steps=steps)), "C0OPS", "en"))
