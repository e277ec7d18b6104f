"""Each `audit` filter selects the expected event, in both languages."""

from datetime import timedelta
from zoneinfo import ZoneInfo

import pytest

from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.core.times.parsing import local_time
from bot.slack.views.block_kit import FORM_ACTION_ID
from tests.slack.audit_helpers import record_events, shown
from tests.slack.handlers.command_form_helpers import elements
from tests.slack.harness import SlackHarness
from tests.store.ledger.chain_helpers import without_guards

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(
    ("french", "english"),
    [
        ("qui:eve", "who:eve"),
        ("quoi:links", "what:links"),
        ("cluster:pve-lab", "cluster:pve-lab"),
        ("noeud:pve77", "node:pve77"),
        ("issue:mauvais", "outcome:bad"),
        ("demande:abc-7", "request:abc-7"),
        ("texte:needle", "text:NEEDLE"),
    ],
)
async def test_each_filter_matches_only_its_events(slack: SlackHarness, french: str, english: str) -> None:
    record_events(slack, 3)
    detail: dict[str, Json] = {"line": "a needle", "name": "eve", "outputs": [{"node": "pve77"}]}
    found = Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0EVE", "pve-lab", "links", "abc-7", "bad", detail)
    slack.ledger.record(found)
    async with slack.open():
        for typed in (french, english):
            reply = await slack.send_command(
                f"audit {typed} until:today what:command" if "quoi" not in french else f"audit {typed}"
            )
            assert "eve ·" in reply
            assert "deed" not in reply


async def test_filter_form_has_date_pickers(slack: SlackHarness) -> None:
    record_events(slack, 2)
    record_events(slack, 1, "T0LOCAL/U0EVE")
    today = local_time(slack.now_us(), ZoneInfo("Europe/London")).date()
    async with slack.open():
        assert "eve ·" not in await slack.send_command("audit who:bob since:yesterday until:today text:deed")
        await slack.clicks("U0ALICE", FORM_ACTION_ID, shown(slack))
        fields = elements(await slack.view("U0ALICE"))
        assert fields["filters/since"]["initial_date"] == (today - timedelta(days=1)).isoformat()
        assert fields["filters/until"]["initial_date"] == today.isoformat()
        assert [fields[f"filters/{name}"]["initial_value"] for name in ("who", "text")] == ["bob", "deed"]
        assert [one["value"] for one in fields["filters/cluster"]["options"]] == ["pve-prod"]
        changed = {"filters/who": "T0LOCAL/U0EVE", "filters/cluster": "pve-prod", "filters/text": None}
        assert not (await slack.submits("U0ALICE", changed))["errors"]
    text = shown(slack)["text"]
    assert "Events: 1" in text
    assert f"who:T0LOCAL/U0EVE cluster:pve-prod since:{today - timedelta(days=1)} until:{today}" in text


@pytest.mark.parametrize(
    "typed",
    [
        'deed" who:T0LOCAL/U0EVE',
        "deed' who:T0LOCAL/U0EVE",
        "deed who: T0LOCAL/U0EVE",
        "deed --export",
        "deed” who:eve “",
    ],
)
async def test_filter_value_cannot_inject_another_filter(slack: SlackHarness, typed: str) -> None:
    record_events(slack, 2)
    record_events(slack, 1, "T0LOCAL/U0EVE")
    async with slack.open():
        await slack.send_command("audit text:deed")
        await slack.clicks("U0ALICE", FORM_ACTION_ID, shown(slack))
        await slack.view("U0ALICE")
        await slack.submits("U0ALICE", {"filters/text": typed})
    text = shown(slack)["text"]
    assert "Events: " in text
    assert "deed 0" not in text, "what eve did"


async def test_complete_command_opens_no_form(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.send_command("audit")
        assert slack.views("U0ALICE") == []


async def test_event_detail_shows_actor_time_and_integrity(slack: SlackHarness) -> None:
    record_events(slack, 1)
    seq = slack.ledger.page(limit=1)[-1].seq
    async with slack.open():
        reply = await slack.send_command(f"audit show {seq}")
        assert "bob" in reply
        assert "intact" in reply
        without_guards(slack.engine, f"UPDATE audit_event SET actor = 'T0LOCAL/U0EVE' WHERE seq = {seq}")
        assert "columns differ from the body" in await slack.send_command(f"audit show {seq}")
