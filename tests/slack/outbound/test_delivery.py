"""Outbox delivery: ordering, retries, fallbacks and at-least-once semantics."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

import pytest
from aiohttp import web
from sqlalchemy import Engine
from structlog.testing import capture_logs

from bot.approvals.messages import OutboundMessage
from bot.slack.api.errors import retry_delay_s
from bot.slack.outbound.delivery import ATTEMPTS_MAX
from bot.store import SqlOutbox, StorageError
from bot.store.db.errors import BUSY
from bot.store.db.outbox import LEASE_US
from tests.conftest import NOON_US
from tests.demo.slack.helpers import running_slack, until
from tests.demo.slack.manual_clock import ManualClock
from tests.slack.outbox_harness import SECOND_US, OutboxHarness, sender_for, stub_server

HALF_AN_HOUR_S = 30 * 60 + 1


@pytest.fixture
def post(engine: Engine) -> Iterator[OutboxHarness]:
    clock = ManualClock(NOON_US / SECOND_US)
    with running_slack(clock=clock, tiers=False) as slack:
        yield OutboxHarness(slack, clock, SqlOutbox(engine))


async def test_an_answer_comes_where_it_was_asked_and_to_nobody_else(post: OutboxHarness) -> None:
    post.put(post.letter("hello"))
    await post.delivery().send_due()
    assert (post.seen, post.seen_by, post.left) == (["hello"], [("C0OPS", "U0ALICE")], [])


@pytest.mark.parametrize("way", ["response", "ephemeral", "message"])
async def test_slack_s_retry_after_is_kept_to_the_second_and_the_letter_not_lost(post: OutboxHarness, way: Any) -> None:
    letter = replace(post.letter("hello"), way=way)
    post.put(letter if way == "response" else replace(letter, to="C0OPS/U0ALICE" if way == "ephemeral" else "C0OPS"))
    post.switch("rate_limited", times=1)
    await post.delivery().send_due()
    (left,) = post.left
    assert (left.due_us, left.attempts, post.seen) == (post.now_us() + SECOND_US, 1, [])
    post.passes(0.99)
    await post.delivery().send_due()
    assert post.seen == []
    post.passes(0.01)
    await post.delivery().send_due()
    assert post.seen == ["hello"]


async def test_one_reader_put_off_holds_up_no_other(post: OutboxHarness) -> None:
    post.put(post.letter("first"))
    post.switch("rate_limited", times=1)
    await post.delivery().send_due()
    post.put(post.letter("second"))
    await post.delivery().send_due()
    assert post.seen == ["second"]


async def test_a_letter_that_slack_keeps_waiting_holds_up_no_other(post: OutboxHarness) -> None:
    """`slow` waits on the hand-moved clock, which stands still: that call never ends here."""
    post.switch("slow", times=1)
    post.put(OutboundMessage("message", "C0OPS", {"text": "slow"}, post.now_us()))
    delivery = post.delivery()
    running = asyncio.create_task(delivery.run())
    await until(lambda: len(post.clock.waits_s) == 1)
    post.put(post.letter("quick"))
    delivery.news.set()
    await until(lambda: post.seen == ["quick"], 7)  # sooner than the slow call is given up
    running.cancel()
    post.passes(5)
    await asyncio.gather(running, return_exceptions=True)


async def test_the_letters_of_one_reader_come_in_order_whatever_stops_one(post: OutboxHarness) -> None:
    url = post.letter("").to.partition(" ")[0]
    post.put(*(post.letter(f"part {n}", url) for n in range(3)))
    post.switch("web_api_down", times=1)
    await post.delivery().send_due()
    assert post.seen == []
    post.put(post.letter("part 3", url))
    await post.delivery().send_due()
    assert post.seen == []
    post.passes(5)
    await post.delivery().send_due()
    assert post.seen == ["part 0", "part 1", "part 2", "part 3"]


@pytest.mark.integration
async def test_slack_down_for_a_day_loses_nothing(post: OutboxHarness) -> None:
    post.put(post.letter("answer"), OutboundMessage("message", "C0OPS", {"text": "alarm"}, NOON_US))
    post.switch("web_api_down")
    for _ in range(20):
        await post.delivery().send_due()
        post.passes(72 * 60)
    assert post.outbox.delivery_error("C0OPS") == "HTTP 503"
    post.switch("web_api_down", on=False)
    await post.delivery().send_due()
    assert (sorted(post.seen), post.left, post.outbox.delivery_error("C0OPS")) == (["alarm", "answer"], [], None)


@pytest.mark.parametrize("retry_after_s", [None, 1])
def test_attempts_last_almost_a_week_at_the_fastest_pace(retry_after_s) -> None:
    assert sum(retry_delay_s(attempt, retry_after_s) for attempt in range(ATTEMPTS_MAX)) > 6.9 * 86_400


@pytest.mark.parametrize("error", ["token_revoked", "external_channel_migrating", "a_future_error"])
async def test_error_that_is_not_about_the_message_is_retried(post: OutboxHarness, error: str) -> None:
    post.put(OutboundMessage("message", "C0OPS", {"text": "alarm"}, NOON_US))
    post.slack.web_api.errors["chat.postMessage"] = error
    await post.delivery().send_due()
    post.slack.web_api.errors.clear()
    post.passes(1)
    await post.delivery().send_due()
    assert post.seen == ["alarm"]


async def test_rejected_blocks_fall_back_to_the_whole_text(post: OutboxHarness) -> None:
    payload = {"text": "line\n" * 200, "blocks": [{"type": "unknown"}]}
    post.put(replace(post.letter(""), payload=payload), OutboundMessage("message", "C0OPS", payload, NOON_US))
    await post.delivery().send_due()
    assert post.seen == [payload["text"]] * 2


async def test_posted_message_has_short_notification_text(post: OutboxHarness) -> None:
    for text in ("Headline\n" + "x" * 500, "&amp;" * 100):
        post.put(OutboundMessage("message", "C0OPS", {"text": text, "blocks": [{"type": "divider"}]}, NOON_US))
    await post.delivery().send_due()
    assert post.seen == ["Headline …", "&amp;" * 59 + " …"]


async def test_report_for_a_restricted_channel_goes_to_the_requester(post: OutboxHarness) -> None:
    answers = iter([{"ok": True, "channel": {}}, {"ok": False, "error": "restricted_action"}, {"ok": True}])
    async with stub_server(lambda: web.json_response(next(answers))) as (url, paths):
        post.put(OutboundMessage("message", "C0OPS#req1/U0ALICE", {"text": "report"}, NOON_US))
        await sender_for(post, url).send_due()
    assert (paths[1:], post.why) == (["/api/chat.postMessage"] * 2, [None])


async def test_retry_after_pauses_only_its_method(post: OutboxHarness) -> None:
    delivery = post.delivery()
    post.switch("rate_limited", times=1)
    for way, to in (("ephemeral", "C0OPS/U0ALICE"), ("ephemeral", "C0OPS/U0BOB"), ("message", "C0OPS")):
        post.put(OutboundMessage(way, to, {"text": way}, NOON_US))
        await delivery.send_due()
    assert post.seen == ["message"]
    post.passes(1)
    await delivery.send_due()
    assert post.left == []


async def test_failing_upload_does_not_hold_back_messages(post: OutboxHarness) -> None:
    upload = OutboundMessage("file", "U0ALICE", {}, NOON_US + SECOND_US, attempts=3)
    post.put(upload, OutboundMessage("message", "U0ALICE", {"text": "result"}, NOON_US))
    await post.delivery().send_due()
    assert post.seen == ["result"]


async def test_a_lost_answer_brings_the_letter_twice_rather_than_never(post: OutboxHarness) -> None:
    post.put(OutboundMessage("message", "C0OPS", {"text": "hello"}, NOON_US))
    post.switch("cut_before_answer", times=1)
    await post.delivery().send_due()
    post.passes(1)
    await post.delivery().send_due()
    assert (post.seen, post.left) == (["hello", "hello"], [])


async def test_an_answer_too_late_for_its_response_url_is_whispered_in_the_channel(post: OutboxHarness) -> None:
    post.put(post.letter("hello"))
    post.passes(HALF_AN_HOUR_S)
    await post.delivery().send_due()
    assert post.seen_by == [("C0OPS", "U0ALICE")]
    assert [name for name, _ in post.slack.web_api.calls] == ["chat.postEphemeral"]


async def test_a_response_url_that_expired_while_slack_was_down_does_not_lose_the_answer(post: OutboxHarness) -> None:
    post.put(post.letter("hello"))
    post.switch("web_api_down", times=1)
    await post.delivery().send_due()
    post.passes(HALF_AN_HOUR_S)
    await post.delivery().send_due()
    assert (post.seen, post.left) == (["hello"], [])


async def test_a_sixth_message_through_one_response_url_is_whispered(post: OutboxHarness) -> None:
    url = post.letter("").to.partition(" ")[0]
    post.put(*(post.letter(f"part {n}", url) for n in range(6)))
    await post.delivery().send_due()
    assert post.seen == [f"part {n}" for n in range(6)]
    assert [name for name, _ in post.slack.web_api.calls] == ["chat.postEphemeral"]


@pytest.mark.parametrize(("channel", "user"), [("C0RANDOM", "U0ALICE"), ("C0GENERAL", "U0DAVE"), ("C0OLD", "U0BOB")])
async def test_where_the_bot_or_the_person_is_not_it_writes_to_them_directly(
    post: OutboxHarness, channel: str, user: str
) -> None:
    post.put(OutboundMessage("ephemeral", f"{channel}/{user}", {"text": "hello"}, NOON_US))
    await post.delivery().send_due()
    assert post.seen_by == [(f"D0{user[2:]}", None)]


@pytest.mark.parametrize(
    "url",
    ["http://hooks.slack.com/x", "https://hooks.slack.com.evil.example/x", "https://evil.example/?hooks.slack.com"],
)
async def test_nothing_is_sent_to_an_address_that_is_not_slack_s(post: OutboxHarness, url: str) -> None:
    post.put(post.letter("hello", url))
    await post.delivery().send_due()
    assert (post.seen, post.left, post.why) == ([], [], ["response_url is not a Slack URL"])


async def test_another_port_of_the_same_machine_is_not_slack(post: OutboxHarness) -> None:
    async with stub_server(lambda: web.Response(text="ok")) as (url, paths):
        post.put(post.letter("hello", f"{url}/x"))
        await post.delivery().send_due()
    assert (paths, post.left) == ([], [])


async def test_what_slack_will_never_take_is_given_up_at_once_and_the_log_has_it(post: OutboxHarness) -> None:
    post.put(OutboundMessage("message", "C0NOWHERE", {"text": "x"}, NOON_US), post.letter("after it"))
    with capture_logs() as logs:
        await post.delivery().send_due()
    assert (post.seen, post.left, post.why) == (["after it"], [], ["channel_not_found", None])
    assert [(one["event"], one["why"]) for one in logs] == [("message dropped", "channel_not_found")]


async def test_a_letter_is_given_up_after_its_last_attempt_and_the_next_one_then_goes(post: OutboxHarness) -> None:
    post.put(
        OutboundMessage("message", "C0OPS", {"text": "one"}, NOON_US, attempts=ATTEMPTS_MAX - 1),
        OutboundMessage("message", "C0OPS", {"text": "two"}, NOON_US),
    )
    post.switch("web_api_down", times=2)
    with capture_logs() as logs:
        for _ in range(2):
            await post.delivery().send_due()
            post.passes(300)
    assert [one["why"] for one in logs if one["event"] == "message dropped"] == ["HTTP 503"]
    await post.delivery().send_due()
    assert (post.seen, post.left) == (["two"], [])


async def test_what_a_process_left_behind_is_sent_by_the_next_one(post: OutboxHarness) -> None:
    post.put(post.letter("waiting"), post.letter("taken"))
    assert len(post.outbox.due(1, now_us=post.now_us())) == 1  # by a process that then dies
    await post.delivery().send_due()
    assert post.seen == ["taken"]
    post.passes(LEASE_US / SECOND_US + 1)
    await post.delivery().send_due()
    assert post.seen == ["taken", "waiting"]


@dataclass(frozen=True)
class ForgetsOnce(SqlOutbox):
    """The database is busy the first time that something was sent."""

    failed: list[int]

    def sent(self, letter: OutboundMessage, *, now_us: int) -> None:
        if not self.failed:
            self.failed.append(letter.id)
            raise StorageError(BUSY.format(database="x", reason="busy"))
        super().sent(letter, now_us=now_us)


async def test_a_letter_sent_but_not_marked_is_sent_again_and_nothing_stops(post: OutboxHarness) -> None:
    post.outbox = ForgetsOnce(post.outbox.engine, [])
    post.put(post.letter("hello"))
    await post.delivery().send_due()
    await post.delivery().send_due()
    assert post.seen == ["hello"]
    post.passes(LEASE_US / SECOND_US + 1)
    await post.delivery().send_due()
    assert (post.seen, post.left) == (["hello", "hello"], [])


async def test_a_letter_that_the_bot_itself_cannot_send_is_tried_later_and_the_others_go(post: OutboxHarness) -> None:
    post.put(post.letter("x", "http://[broken"), post.letter("after it"))
    with capture_logs() as logs:
        await post.delivery().send_due()
    (left,) = post.left
    assert (post.seen, left.attempts, left.due_us) == (["after it"], 1, post.now_us() + SECOND_US)
    assert [one["event"] for one in logs if one["log_level"] == "error"] == ["message delivery failed"]


async def test_a_refusal_under_status_200_is_a_refusal(post: OutboxHarness) -> None:
    async with stub_server(lambda: web.json_response({"ok": False, "error": "expired_url"})) as (url, paths):
        post.put(post.letter("hello", f"{url}/response/1"))
        await sender_for(post, url).send_due()
    assert (paths, post.why) == (["/response/1", "/api/chat.postEphemeral"], ["expired_url"])


@pytest.mark.parametrize("way", ["response", "ephemeral", "message"])
@pytest.mark.parametrize("status", [200, 403, 408, 502])
async def test_a_proxy_s_page_instead_of_slack_s_answer_is_no_answer(
    post: OutboxHarness, way: Any, status: int
) -> None:
    async with stub_server(lambda: web.Response(status=status, text="<html>", content_type="text/html")) as (url, _):
        to = {"response": f"{url}/response/1 C0OPS/U0ALICE", "ephemeral": "C0OPS/U0ALICE", "message": "C0OPS"}[way]
        post.put(OutboundMessage(way, to, {"text": "hello"}, NOON_US))
        await sender_for(post, url).send_due()
    assert [(one.attempts, one.why.endswith(str(status))) for one in post.left] == [(1, True)]


@pytest.mark.parametrize("way", ["response", "ephemeral", "message"])
async def test_a_retry_after_longer_than_the_bot_s_own_patience_counts(post: OutboxHarness, way: Any) -> None:
    async with stub_server(lambda: web.Response(status=429, headers={"Retry-After": "37"})) as (url, _):
        to = {"response": f"{url}/response/1 C0OPS/U0ALICE", "ephemeral": "C0OPS/U0ALICE", "message": "C0OPS"}[way]
        post.put(OutboundMessage(way, to, {"text": "hello"}, NOON_US))
        await sender_for(post, url).send_due()
    assert [one.due_us for one in post.left] == [NOON_US + 37 * SECOND_US]


async def test_a_response_url_known_to_be_too_old_is_not_tried(post: OutboxHarness) -> None:
    async with stub_server(lambda: web.json_response({"ok": True})) as (url, paths):
        post.put(post.letter("hello", f"{url}/response/1"))
        post.passes(HALF_AN_HOUR_S)
        await sender_for(post, url).send_due()
    assert paths == ["/api/chat.postEphemeral"]


@pytest.mark.parametrize(
    ("status", "error", "order"),
    [
        (200, "a_future_error", ["second", "third", "first"]),
        (200, "internal_error", ["second", "third", "first"]),
        (403, "", ["second", "third", "first"]),
        (503, "", ["first", "second", "third"]),
        (200, "token_revoked", ["first", "second", "third"]),
    ],
)
async def test_failing_message_is_overtaken_except_in_an_outage(
    post: OutboxHarness, status: int, error: str, order: list[str]
) -> None:
    post.put(OutboundMessage("message", "C0OPS", {"text": "first"}, NOON_US))
    async with stub_server(lambda: web.json_response({"ok": False, "error": error}, status=status)) as (url, _):
        for _ in range(3):
            post.passes(2)
            await sender_for(post, url).send_due()
    post.put(*(OutboundMessage("message", "C0OPS", {"text": text}, NOON_US) for text in ("second", "third")))
    await post.delivery().send_due()
    post.passes(60)
    await post.delivery().send_due()
    assert (post.seen, post.left) == (order, [])
