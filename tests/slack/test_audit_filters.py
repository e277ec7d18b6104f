"""Each `audit` filter selects the expected event, in both languages."""

from __future__ import annotations

from datetime import timedelta
from zoneinfo import ZoneInfo

import pytest

from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.core.timeparse import local_time
from bot.slack.views.block_kit import FORM_ACTION_ID
from tests.slack.handlers.test_command_form import elements
from tests.slack.harness import SlackHarness
from tests.slack.test_audit import happened, shown
from tests.store.ledger.test_chain import without_guards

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
async def test_each_filter_finds_what_is_meant_and_nothing_else(
    office: SlackHarness, french: str, english: str
) -> None:
    happened(office, 3)
    detail: dict[str, Json] = {"line": "a needle", "name": "eve", "outputs": [{"node": "pve77"}]}
    found = Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0EVE", "pve-lab", "links", "abc-7", "bad", detail)
    office.ledger.record(found)
    async with office.open():
        for typed in (french, english):
            told = await office.types(
                f"audit {typed} until:today what:command" if "quoi" not in french else f"audit {typed}"
            )
            assert "eve" in told
            assert "deed" not in told


async def test_the_filters_can_be_filled_in_with_days_to_pick(office: SlackHarness) -> None:
    happened(office, 2)
    happened(office, 1, "T0LOCAL/U0EVE")
    today = local_time(office.now_us(), ZoneInfo("Europe/London")).date()
    async with office.open():
        assert "eve" not in await office.types("audit who:bob since:yesterday until:today text:deed")
        await office.clicks("U0ALICE", FORM_ACTION_ID, shown(office))
        fields = elements(await office.view("U0ALICE"))
        assert fields["filters/since"]["initial_date"] == (today - timedelta(days=1)).isoformat()
        assert fields["filters/until"]["initial_date"] == today.isoformat()
        assert [fields[f"filters/{name}"]["initial_value"] for name in ("who", "text")] == ["bob", "deed"]
        assert [one["value"] for one in fields["filters/cluster"]["options"]] == ["pve-prod"]
        changed = {"filters/who": "T0LOCAL/U0EVE", "filters/cluster": "pve-prod", "filters/text": None}
        assert not (await office.submits("U0ALICE", changed))["errors"]
    told = shown(office)["text"]
    assert "Events: 1" in told
    assert f"who:T0LOCAL/U0EVE cluster:pve-prod since:{today - timedelta(days=1)} until:{today}" in told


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
async def test_what_is_filled_in_for_one_filter_is_never_another(office: SlackHarness, typed: str) -> None:
    happened(office, 2)
    happened(office, 1, "T0LOCAL/U0EVE")
    async with office.open():
        await office.types("audit text:deed")
        await office.clicks("U0ALICE", FORM_ACTION_ID, shown(office))
        await office.view("U0ALICE")
        await office.submits("U0ALICE", {"filters/text": typed})
    told = shown(office)["text"]
    assert "Events: " in told
    assert "deed 0" not in told, "what eve did"


async def test_a_whole_command_opens_no_form_by_itself(office: SlackHarness) -> None:
    async with office.open():
        await office.types("audit")
        assert office.views("U0ALICE") == []


async def test_one_event_is_shown_with_who_and_when_and_that_it_is_as_it_was_written(office: SlackHarness) -> None:
    happened(office, 1)
    seq = office.ledger.page(limit=1)[-1].seq
    async with office.open():
        told = await office.types(f"audit show {seq}")
        assert "bob" in told
        assert "intact" in told
        without_guards(office.engine, f"UPDATE audit_event SET actor = 'T0LOCAL/U0EVE' WHERE seq = {seq}")
        assert "columns differ from the body" in await office.types(f"audit show {seq}")
