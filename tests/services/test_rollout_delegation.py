"""A team's change halts an operator's rollout only with an operator's approval."""

import pytest

from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from bot.core.delegation import Delegation
from bot.core.i18n import UserError
from tests.services import rollout_routine_helpers
from tests.services.rollout_routine_helpers import after_first_node
from tests.support.delegated_cluster import member_of, with_files

site = rollout_routine_helpers.site

pytestmark = pytest.mark.integration

DEV = member_of("devs")
TEAMMATE = member_of("devs", name="erin")
REBOOT = "guest reboot 140"


@pytest.fixture(autouse=True)
def _delegate(site):
    actions = frozenset({"guest reboot", "guest start"})
    site.delegations = (Delegation(groups=frozenset({"devs"}), pools=frozenset({"dev"}), actions=actions),)
    site.cluster.change(lambda state: with_files(state, {"user.cfg": "pool:dev::140,150::\n"}))
    site.people.known |= {user.account.user: user for user in (DEV, TEAMMATE)}
    site.restart()


def test_a_teammate_cannot_approve_the_halt(site):
    rollout = after_first_node(site)
    id_ = site.submit(REBOOT, DEV)
    with pytest.raises(UserError, match="It needs: operators"):
        site.act(InteractionType.APPROVE, id_, TEAMMATE)
    site.act(InteractionType.APPROVE, id_)
    site.dispatch()
    assert site.get(id_).state is State.SUCCEEDED
    assert site.run_to_end(rollout).state is not State.SUCCEEDED


def test_a_rollout_that_begins_after_the_request_is_not_halted(site):
    id_ = site.submit(REBOOT, DEV)
    rollout = after_first_node(site)
    if site.get(id_).state is State.PENDING:  # the recheck after the first node may have ended it already
        site.act(InteractionType.APPROVE, id_, TEAMMATE)
        site.dispatch()
    request = site.get(id_)
    assert (request.state, request.why.code) == (State.SUPERSEDED, "delegation.reaches-further")
    assert site.run_to_end(rollout).state is State.SUCCEEDED


def test_a_teammate_approves_without_a_rollout(site):
    id_ = site.submit(REBOOT, DEV)
    site.act(InteractionType.APPROVE, id_, TEAMMATE)
    site.dispatch()
    assert site.get(id_).state is State.SUCCEEDED
