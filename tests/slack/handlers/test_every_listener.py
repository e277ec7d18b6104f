"""Every listener of Slack writes down what it hears, before it acknowledges, or is known to do nothing."""

from __future__ import annotations

from tests.slack.harness import SlackHarness

RECORDED = {"typed", "clicked", "again", "turned_over", "wished", "sent"}
# What they do is nothing, or to show what is the same for all, or what is on the card already, or to keep somebody's own
# draft: what comes of it is sent, and recorded then.
UNRECORDED = {
    "other_command",
    "opened",
    "wanted",
    "chosen",
    "closed",
    "turned_back",
    "_ignore",
    "_no_options",
    "_ignore_event",
}


async def test_every_listener_writes_down_what_it_hears_or_is_known_to_do_nothing(office: SlackHarness) -> None:
    async with office.open() as app:
        names = {getattr(one, "ack_function").__name__ for one in app._async_listeners}  # noqa: B009 - of no public type
    assert names - RECORDED - UNRECORDED == set()
    assert names >= RECORDED
