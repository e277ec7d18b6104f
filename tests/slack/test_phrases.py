"""Phrases through Slack, with the handlers that need the database."""

import json

import pytest

from bot.core.events import EventType
from tests.slack.harness import SlackHarness

pytestmark = pytest.mark.integration


async def test_audit_log_has_the_typed_line_and_the_command(slack: SlackHarness) -> None:
    async with slack.open():
        reply = await slack.send_command("what's waiting for approval?")
    assert "Understood as: /pve-cluster requests" in reply
    assert "what's waiting for approval?" in json.dumps(slack.events(EventType.COMMAND_RECEIVED))
    assert '"line": "requests"' in json.dumps(slack.events(EventType.COMMAND_ANSWERED))


@pytest.mark.parametrize(
    ("phrase", "line"),
    [
        ("history of last week", 'history since:"last week" until:"last week"'),
        ("what changed today?", "history since:today"),
        ("requests open", "requests"),
        ("audit log", "audit"),
    ],
)
async def test_words_that_a_handler_refuses_are_read_as_a_phrase(slack: SlackHarness, phrase: str, line: str) -> None:
    async with slack.open():
        reply = await slack.send_command(phrase)
    assert f"Understood as: /pve-cluster {line}\n" in reply
    assert not slack.events(EventType.COMMAND_REFUSED)


async def test_change_is_offered_as_a_button(slack: SlackHarness) -> None:
    async with slack.open():
        reply = await slack.send_command("abort 62w7tc2bxa")
    assert "Nothing was run" in reply
    assert '"value": "requests cancel 62w7tc2bxa"' in json.dumps(slack.state())
