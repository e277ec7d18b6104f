"""Copies that wait for approval at the same time get different VMIDs."""

from bot.actions.guest.restore.facts import PlannedRestore
from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from tests.actions.guest.restore_cases import SAMPLE
from tests.support.in_process import OPT_IN_RULES
from tests.support.rollout_harness import RolloutHarness


def test_two_pending_copies_both_run(engine):
    harness = RolloutHarness(engine, SAMPLE, OPT_IN_RULES)
    ids = [harness.submit("guest restore 120"), harness.submit("guest restore 131")]
    first, second = (PlannedRestore.from_stored(harness.get(id_).plan.preconditions).vmid for id_ in ids)
    assert first != second

    for id_ in reversed(ids):
        harness.act(InteractionType.APPROVE, id_)
        assert harness.run_to_end(id_).state is State.SUCCEEDED
