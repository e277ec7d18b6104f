"""Whoever may request a change that needs no second person may also stop it."""

from dataclasses import replace

import pytest

from bot.approvals.decisions import STOPPING_NOW, decide
from bot.approvals.messages import InteractionType
from bot.approvals.request import Progress, State, StepRun
from bot.approvals.requirements import REQUESTER, ApprovalRequirements, ApproverQuota
from bot.core.i18n import UserError
from bot.core.identity import MembershipStatus
from bot.core.step_ticket import BACKGROUND_WAIT_NAME
from tests.support.builders import ALICE, NOON_US, make_plan, make_request, make_user
from tests.support.decisions import NO_GLASS, TWO, make_interaction

ALONE = ApprovalRequirements((ApproverQuota(REQUESTER),))
RUNNING = make_request(state=State.RUNNING, requirements=ALONE, made=make_plan(steps=2))
DAN = make_user("dan")
LOGIN = replace(DAN, standing=MembershipStatus.OPERATOR)
KNOWN = {MembershipStatus.MEMBER, MembershipStatus.OPERATOR}


def press(user, request=RUNNING, *, may_request=True, button=InteractionType.STOP):
    interaction = make_interaction(button, request)
    return decide(request, interaction, user, NOON_US, NO_GLASS, may_request=lambda _user: may_request)


@pytest.mark.parametrize(("user", "may_request"), [(DAN, True), (LOGIN, True), (ALICE, False)])
def test_the_requester_and_whoever_may_request_can_stop(user, may_request):
    assert press(user, may_request=may_request).fields == {"stop_by": user.name}


@pytest.mark.parametrize("standing", MembershipStatus)
def test_nobody_else_can_stop(standing):
    with pytest.raises(UserError):
        press(replace(DAN, standing=standing), may_request=standing not in KNOWN)


@pytest.mark.parametrize("requirements", [TWO, replace(ALONE, seen_by=(("net",),))])
@pytest.mark.parametrize("user", [DAN, LOGIN])
def test_approved_and_hidden_requests_keep_their_rules(user, requirements):
    with pytest.raises(UserError):
        press(user, replace(RUNNING, requirements=requirements))


@pytest.mark.parametrize("button", [InteractionType.APPROVE, InteractionType.DENY, InteractionType.CANCEL])
def test_the_right_covers_no_other_button(button):
    with pytest.raises(UserError):
        press(DAN, replace(RUNNING, state=State.PENDING), button=button)


@pytest.mark.parametrize(
    ("wait", "first", "code"),
    [
        (BACKGROUND_WAIT_NAME, Progress.STARTED, "request.stopping-backup"),
        (BACKGROUND_WAIT_NAME, Progress.DONE, "request.stopping-backup"),
        ("guests-running", Progress.DONE, STOPPING_NOW.code),
    ],
)
def test_only_a_backups_reply_says_that_its_task_ends(wait, first, code):
    start, follow = RUNNING.plan.steps
    plan = replace(RUNNING.plan, steps=(start, replace(follow, argv=("sh", "-c", ":", wait), wait=True, guard="")))
    request = make_request(state=State.RUNNING, requirements=ALONE, made=plan)
    assert press(DAN, replace(request, steps=(StepRun(0, first), StepRun(1)))).message.code == code
