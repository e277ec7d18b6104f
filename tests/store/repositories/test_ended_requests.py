"""A periodic check learns of each finished request once."""

from bot.approvals.request import State, Trigger
from tests.store.sample_requests import apply_triggers, store_request

STATES = (State.SUCCEEDED, State.FAILED)


def test_later_searches_return_only_what_has_ended_since(engine, request_repo):
    for id_ in ("slow", "quick"):
        store_request(engine, id_)
    apply_triggers(request_repo, "quick", Trigger.APPROVE, Trigger.CLAIM, Trigger.SUCCEED)
    first = request_repo.find_ended(STATES, 0, 10)
    assert (first.actions, first.is_complete) == ({"quick": request_repo.get("quick").plan.action}, True)
    assert request_repo.find_ended(STATES, first.head_seq, 10).actions == {}

    apply_triggers(request_repo, "slow", Trigger.APPROVE, Trigger.CLAIM, Trigger.FAIL)
    second = request_repo.find_ended(STATES, first.head_seq, 10)
    assert (list(second.actions), second.is_complete) == (["slow"], False)

    after_restore = request_repo.find_ended(STATES, second.head_seq + 1, 10)
    assert (set(after_restore.actions), after_restore.is_complete) == ({"slow", "quick"}, True)
