"""If Slack rejects blocks, the reader gets their whole text once, on every path."""

import json
from dataclasses import replace
from html import unescape

import pytest

from bot.approvals.messages import OutboundMessage
from bot.approvals.request import State, Trigger
from bot.core.action import Table
from bot.core.i18n import verbatim
from bot.demo.slack.kit.lint import lint_blocks
from bot.slack.api.errors import PermanentError, RetryableError, classify_status, may_be_about_blocks
from bot.slack.outbound.card_sync import RECHECK_US
from bot.slack.outbound.samples import build_samples
from bot.slack.views import block_kit
from bot.slack.views.plain_forms import message_forms, view_forms
from tests.slack.harness import OPS
from tests.slack.home_harness import HomeHarness
from tests.slack.rejections import CONTROLS, EVERYTHING, RICH_TEXT, reject_blocks

LOG = "\n".join(f"line {number}: rm -f *.a_b_ <!here> &amp;" for number in range(150))
REPORT = block_kit.message_payload(
    [
        *block_kit.preformatted(LOG),
        *block_kit.table(Table((verbatim("Node"),), (("pve01",),)), "en"),
        *block_kit.command_button("status", "", "en"),
    ]
)


def shown(message):
    """Return what a reader sees of a simpler form."""
    if not message["blocks"]:
        return unescape(message["text"])
    texts = [block["text"] for block in message["blocks"] if block["type"] == "section"]
    return "\n".join(text["text"] if text["type"] == "plain_text" else unescape(text["text"]) for text in texts)


def strings(node):
    if isinstance(node, list):
        for child in node:
            yield from strings(child)
    elif isinstance(node, dict):
        for key, value in node.items():
            if key in {"text", "fallback"} and isinstance(value, str):
                yield value
            elif key not in {"accessory", "placeholder"}:  # of a control
                yield from strings(value)


def is_complete(text, blocks):
    return all(word in text for string in strings(blocks) for word in string.split())


@pytest.mark.parametrize("language", ["en", "fr"])
def test_every_form_of_every_layout_is_valid_and_complete(language):
    for sample in build_samples(1_800_000_000_000_000, language):
        original, *simpler = message_forms(sample.posted, is_update=False)
        assert simpler[-1]["blocks"] == []
        for form in simpler:
            assert lint_blocks(form["blocks"], "message") == []
            assert is_complete(shown(form) + " ".join(strings(form["blocks"])), original["blocks"]), sample.name


def test_text_never_becomes_markup():
    _, with_buttons, sections, text_only = message_forms(REPORT, is_update=False)
    assert "mrkdwn" not in json.dumps([with_buttons, sections])
    assert "<" not in text_only["text"]
    assert text_only["mrkdwn"] is False


def test_text_of_an_update_fits_and_keeps_its_note():
    *_, text_only = message_forms(REPORT, is_update=True, note="No buttons")
    assert 3_500 < len(text_only["text"].encode()) <= 4_000
    assert text_only["text"].endswith(" …\nNo buttons")


def test_view_that_is_cut_cannot_be_submitted():
    blocks = [part.block for part in block_kit.preformatted(LOG * 10)]
    _, simple, last = view_forms({"type": "modal", "submit": block_kit.plain("Approve"), "blocks": blocks}, "en")
    assert "submit" in simple
    assert shown(simple) == LOG * 10
    assert "submit" not in last
    assert "…" in shown(last)


@pytest.mark.parametrize(
    ("error", "at_once", "later"),
    [
        (PermanentError("invalid_arguments"), True, True),
        (PermanentError("channel_not_found"), False, False),
        (RetryableError("a_new_code", set_aside_after=3), True, True),
        (RetryableError("internal_error", set_aside_after=3), False, True),
        (RetryableError("update_failed", set_aside_after=3), False, True),
        (RetryableError("expired_trigger_id", set_aside_after=3), False, False),
        (RetryableError("TimeoutError"), False, False),
        (classify_status("response_url", 400, None, "invalid_payload"), True, True),
        (classify_status("response_url", 413, None), True, True),
        (classify_status("response_url", 500, None), False, True),
        (classify_status("response_url", 429, "1"), False, False),
    ],
)
def test_failures_that_may_be_about_blocks(error, at_once, later):
    assert may_be_about_blocks(error, is_repeated=False) is at_once
    assert may_be_about_blocks(error, is_repeated=True) is later


@pytest.mark.integration
@pytest.mark.parametrize(
    ("kinds", "code"),
    [
        (RICH_TEXT, "invalid_blocks"),
        (RICH_TEXT, "internal_error"),
        (CONTROLS, "a_new_code"),
        (EVERYTHING, "invalid_arguments"),
    ],
    ids=["rich-text", "server-error", "buttons", "everything"],
)
async def test_every_route_delivers_the_text_once(outbox_env, monkeypatch, kinds, code):
    reject_blocks(monkeypatch, kinds, code)
    routes = (("message", "C0OPS"), ("message", "U0BOB"), ("ephemeral", "C0OPS/U0CAROL"))
    outbox_env.put(
        replace(outbox_env.letter(""), payload=REPORT),
        *(OutboundMessage(way, to, REPORT, outbox_env.now_us()) for way, to in routes),
    )
    for _ in range(4):
        await outbox_env.delivery().send_due()
        outbox_env.passes(10)
    messages = outbox_env.slack.on_loop(lambda: [*outbox_env.slack.workspace.messages])
    assert (len(messages), outbox_env.left) == (4, [])
    for message in messages:
        assert f"{LOG}\nNode\npve01" in shown({"text": message.text, "blocks": message.blocks})
        assert ("action_id" in json.dumps(message.blocks)) is (kinds == RICH_TEXT)


@pytest.mark.integration
async def test_simple_card_and_form_show_the_plan_that_they_approve(slack, transport, monkeypatch):
    async with slack.open(transport):
        await slack.asks()
        original = slack.card()["blocks"]
        reject_blocks(monkeypatch, RICH_TEXT)
        await slack.asks("requests req1")
        card = slack.card()
        assert card["blocks"] != original
        assert is_complete(" ".join(strings(card["blocks"])), original)
        await slack.clicks("U0BOB", "form/plan", card)
        assert slack.request().plan_hash in shown(await slack.view("U0BOB"))
        await slack.votes("U0BOB", "approve", card)
    assert slack.request().state is State.APPROVED


@pytest.mark.integration
@pytest.mark.parametrize("kinds", [CONTROLS, EVERYTHING], ids=["buttons", "everything"])
async def test_card_without_buttons_points_to_home_and_is_still_updated(slack, monkeypatch, kinds):
    reject_blocks(monkeypatch, kinds)
    async with slack.open():
        await slack.asks()
        (card,) = slack.messages("D0CAROL")
        assert "Turn the gear" in shown(card)
        assert shown(card).endswith("Open the request in the bot's Home tab.")
        slack.moves(Trigger.CANCEL)
        await slack.settle()
    (card,) = slack.messages("D0CAROL")
    assert "cancelled" in shown(card).lower()


@pytest.mark.integration
@pytest.mark.parametrize("kinds", [RICH_TEXT, CONTROLS], ids=["rich-text", "buttons"])
async def test_home_lists_the_waiting_request(slack, monkeypatch, kinds):
    home = HomeHarness.of(slack)
    async with home.open():
        await slack.asks()
        reject_blocks(monkeypatch, kinds, "invalid_arguments")
        assert "Turn the gear" in await home.open_home("U0CAROL")
    assert bool(home.buttons("U0CAROL")) is (kinds == RICH_TEXT)


@pytest.mark.integration
async def test_card_leaves_a_shared_channel_even_if_the_notice_is_rejected(slack, monkeypatch):
    async with slack.open():
        await slack.asks()
        reject_blocks(monkeypatch, RICH_TEXT)
        slack.channel(OPS, is_ext_shared=True)
        slack.later_us += RECHECK_US
        await slack.settle()
    assert "no longer shown here" in shown(slack.card())
    assert "Turn the gear" not in str(slack.card())
