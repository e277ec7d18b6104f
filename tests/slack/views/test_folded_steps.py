"""The approval form accounts for every step's number."""

from dataclasses import replace

import pytest

from bot.commands.plans.summary import StepGroup
from bot.core.i18n import verbatim
from bot.slack.views.modals import APPROVE, render_request_modal
from tests.support.builders import make_plan, make_request


@pytest.mark.parametrize(
    ("numbers", "label", "further"),
    [
        ((4,), "4", None),
        ((4, 5, 6), "4–6", "+ 2 similar steps on new5, new6"),
        ((2, 8), "2", "Likewise in step 8: Join new8"),
        ((1, 3, 5, 7, 9, 11), "1", "+ 5 similar steps on new3, new5, …, new11 (steps 3, 5, …, 11)"),
    ],
)
def test_a_group_names_all_its_numbers(numbers, label, further):
    step = make_plan().steps[0]
    steps = tuple(replace(step, on=f"new{number}", title=verbatim(f"Join new{number}")) for number in numbers)
    group = StepGroup(numbers, steps)
    assert (group.label, group.further_steps and group.further_steps.render("en")) == (label, further)


@pytest.mark.parametrize(("count", "last"), [(12, "12. Start guest 111"), (13, "1–13. Start guest 100")])
def test_the_form_folds_only_many_steps(count, last):
    plan = make_plan()
    steps = tuple(
        replace(plan.steps[0], title=verbatim(f"Start guest {vmid}"), argv=("qm", "start", str(vmid)))
        for vmid in range(100, 100 + count)
    )
    assert last in str(render_request_modal(APPROVE, make_request(made=replace(plan, steps=steps)), "C0OPS", "en"))
