"""The request's lock limits reminders on both databases."""

from concurrent.futures import ThreadPoolExecutor

from bot.approvals.messages import InteractionType
from bot.core.events import EventType
from tests.support.approval_harness import make_harness
from tests.support.builders import ALICE


def test_simultaneous_clicks_record_one_reminder(engine, request_repo):
    harness = make_harness(engine)
    with ThreadPoolExecutor(4) as pool:
        clicks = [pool.submit(harness.hear, ALICE, InteractionType.REMIND) for _ in range(4)]
    assert sum("reminded recently" in str(click.exception()) for click in clicks) == 3
    assert [event.kind for event in request_repo.events("abc-1")].count(EventType.REQUEST_REMINDED) == 1
