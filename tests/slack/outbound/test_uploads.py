"""Audit charts and exports reach only their intended recipients."""

import asyncio
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from sqlalchemy import Engine

from bot import store
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.request import State, Trigger
from bot.approvals.requirements import ApproverQuota
from bot.commands.policy import Rule
from bot.config.schema import ReadingTable
from bot.core.action import Risk
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.identity import Account
from bot.demo.slack.server import LocalSlack
from bot.ledger.query import Scope
from bot.services.audit import export_plan, export_service
from bot.store.repositories.cards import MIN_UPDATE_INTERVAL_US
from tests.demo.slack.helpers import sim
from tests.slack.card_helpers import card_text
from tests.slack.harness import OPS, JsonObject, SlackHarness
from tests.slack.outbound.uploads_helpers import ALICE, content, files

pytestmark = pytest.mark.integration

PNG = b"\x89PNG\r\n"


def record_events(slack: SlackHarness, *clusters: str | None) -> None:
    for number, cluster in enumerate(clusters):
        detail = {"line": f"deed {number}", "name": "bob"}
        slack.ledger.record(
            Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0BOB", cluster, "status", outcome="good", detail=detail)
        )


async def confirmed(slack: SlackHarness, line: str, user: str = "U0ALICE") -> JsonObject:
    """Submit, confirm and run the request, and return its final card."""
    await slack.send_command(line, user)
    direct = f"D0{user[2:]}"
    card = slack.card(direct)
    await slack.told(user, "approve", card)
    await slack.runs()
    return next(one for one in slack.messages(direct) if one["ts"] == card["ts"])


async def test_chart_is_sent_to_requester_as_image_and_text(slack: SlackHarness, transport: str) -> None:
    record_events(slack, "pve-prod", "pve-prod", None)
    async with slack.open(transport):
        reply = await slack.send_command("audit chart who:bob")
    assert "2 events, 1 person" in reply
    assert "Who: bob 2" in reply
    (picture,) = files(slack, ALICE)
    assert content(slack, picture).startswith(PNG)
    assert "Who: bob 2" in picture["alt_txt"]
    assert files(slack, OPS) == []


@pytest.fixture(name="signing")
def signing_slack(local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor, tmp_path: Path) -> SlackHarness:
    (tmp_path / "audit.key").write_text("AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=")
    return SlackHarness(local_slack, engine, threads, key=f"file:{tmp_path}/audit.key")


async def test_export_is_confirmed_from_its_reply(signing: SlackHarness) -> None:
    record_events(signing, "pve-prod")
    async with signing.open():
        await signing.send_command("audit export who:bob")
        await signing.told("U0ALICE", "form/approve", signing.messages()[-1])
        await signing.submits("U0ALICE", {})
        await signing.runs()
    assert [file["name"].rpartition(".")[2] for file in files(signing, ALICE)] == ["jsonl", "py"]


async def test_confirmed_export_is_sent_as_verifiable_file(
    signing: SlackHarness, transport: str, tmp_path: Path
) -> None:
    record_events(signing, "pve-prod", "pve-prod", None)
    async with signing.open(transport):
        reply = await signing.send_command("audit export who:bob")
        assert "needs your confirmation" in reply
        assert "Its card is in your direct messages" in reply
        assert files(signing, ALICE) == []
        card = signing.card(ALICE)
        assert "Export 2 events from the audit log" in card["text"]
        await signing.told("U0ALICE", "approve", card)
        await signing.runs()
    events, verifier = files(signing, ALICE)
    for file in (events, verifier):
        (tmp_path / file["name"]).write_bytes(content(signing, file))
    argv = [sys.executable, "-I", "verify_audit.py", events["name"]]
    done = await asyncio.to_thread(subprocess.run, argv, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert (done.returncode, done.stdout.startswith("intact: 2 selected events of the ")) == (0, True), done.stdout
    assert signing.request().state is State.SUCCEEDED
    (exported,) = signing.events(EventType.AUDIT_EXPORTED)
    assert (exported["actor"], exported["detail"]["events"]) == ("T0LOCAL/U0ALICE", 2)
    assert signing.messages(OPS) == [one for one in signing.messages(OPS) if one.get("ephemeral_to") == "U0ALICE"]


async def test_with_public_all_in_the_channel_see_the_chart(slack: SlackHarness) -> None:
    record_events(slack, "pve-prod")
    async with slack.open():
        await slack.send_command("audit chart --public")
    assert [file["mimetype"] for file in files(slack, OPS)] == ["image/png"]
    assert files(slack, ALICE) == []


@pytest.mark.parametrize("about", [{"is_ext_shared": True}, {"members": frozenset({"U0ALICE", "U0BOB"})}])
async def test_upload_goes_to_user_if_channel_is_shared_or_bot_absent(slack: SlackHarness, about: JsonObject) -> None:
    record_events(slack, "pve-prod")
    async with slack.open():
        asked = {"user": "U0ALICE", "channel": OPS, "text": "audit chart --public", "wait_s": 0}
        await asyncio.to_thread(sim, slack.server, "slash", asked)
        await slack.work()
        slack.channel(OPS, **about)
        await slack.settle()
    assert files(slack, OPS) == []
    assert len(files(slack, ALICE)) == 1


async def test_missing_extra_is_named_in_the_reply(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("bot.connectors.charts.renderer.find_spec", lambda _name: None)
    slack = SlackHarness(local_slack, engine, threads)
    record_events(slack, "pve-prod")
    async with slack.open():
        reply = await slack.send_command("audit chart")
    assert "No chart can be drawn: the" in reply
    assert "Cannot create the image" not in reply


async def test_disabled_uploads_are_reported_to_user(slack: SlackHarness) -> None:
    record_events(slack, "pve-prod")
    slack.server.on_loop(lambda: setattr(slack.server.workspace, "takes_files", False))
    async with slack.open():
        reply = await slack.send_command("audit chart")
    assert "Cannot create the image: Slack returned file_uploads_disabled" in reply


async def test_csv_needs_no_key_and_is_public_only_if_confirmed_so(
    slack: SlackHarness,
) -> None:
    record_events(slack, "pve-prod", "pve-prod")
    async with slack.open():
        assert "no key" in await slack.send_command("audit export who:bob")
        card = await confirmed(slack, "audit export who:bob --format csv --public")
    assert "All current and future members of the requesting channel" in card_text(card)
    (table,) = files(slack, OPS)
    assert content(slack, table).count(b"command.answered") == 2
    assert files(slack, ALICE) == []


async def test_export_excludes_events_after_confirmation(slack: SlackHarness) -> None:
    record_events(slack, "pve-prod", "pve-prod")
    async with slack.open():
        card = await confirmed(slack, "audit export --format csv")
    (table,) = files(slack, ALICE)
    count = content(slack, table).count(b"\r\n") - 1
    assert f"Export {count} events from the audit log" in card["text"]


async def test_export_requires_confirmation_by_requester(slack: SlackHarness) -> None:
    record_events(slack, "pve-prod")
    async with slack.open():
        await slack.send_command("audit export --format csv")
        await slack.send_command("requests req1", "U0CAROL")
        assert "approve" not in slack.buttons(slack.card("D0CAROL"))
        press = Interaction(InteractionType.APPROVE, "req1", "button", slack.request().plan_hash)
        with pytest.raises(UserError, match="the requester"):
            await asyncio.to_thread(slack.made.approvals.handle, press, Account("T0LOCAL", "U0CAROL"))
        await slack.runs()
    assert files(slack, ALICE) == []
    assert slack.events(EventType.AUDIT_EXPORTED) == []


async def test_policy_can_require_export_approval(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    """A rule for one cluster also applies, since the export may include that cluster's events."""
    of_prod = frozenset({"pve-prod"})
    rule = Rule(frozenset({"audit"}), of_prod, frozenset({Risk.CHANGE}), approvals=(ApproverQuota("ops"),))
    slack = SlackHarness(local_slack, engine, threads, rules=(rule,))
    record_events(slack, "pve-prod")
    async with slack.open():
        await slack.send_command("audit export --format csv", "U0BOB")
        assert "deed 0" in await slack.send_command("audit", "U0BOB")
        await slack.told("U0BOB", "approve", slack.card())
        assert slack.request().state is State.PENDING
        await slack.told("U0ALICE", "approve", slack.card())
        await slack.runs()
    assert len(files(slack, "D0BOB")) == 1


async def test_permissions_are_rechecked_at_run_and_file_creation(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    """Access narrows from all clusters to the user's own events. The file reflects access when it is written."""
    slack = SlackHarness(local_slack, engine, threads)
    record_events(slack, "pve-prod")
    slack.ledger.record(Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0ALICE", detail={"line": "her own"}))
    async with slack.open():
        await slack.send_command("audit export --format csv")
        await slack.told("U0ALICE", "approve", slack.card(ALICE))
    later = SlackHarness(local_slack, engine, threads, reading=ReadingTable(everybody=Scope.OWN))
    later.later_us = slack.later_us
    await later.runs()
    (table,) = files(later, ALICE)
    assert b"her own" in content(later, table)
    assert b"deed 0" not in content(later, table)
    (exported,) = later.events(EventType.AUDIT_EXPORTED)
    assert exported["detail"]["events"] == content(later, table).count(b"\r\n") - 1


async def test_former_member_gets_no_file(slack: SlackHarness) -> None:
    """This holds even if the export was approved and only the upload remains."""
    record_events(slack, "pve-prod")
    async with slack.open():
        await slack.send_command("audit export --format csv")
        await slack.told("U0ALICE", "approve", slack.card(ALICE))
        dispatcher = slack.made.dispatcher
        await asyncio.to_thread(dispatcher.attempts.attempt, "req1")  # type: ignore[attr-defined] # that of SQLite
        assert slack.request().state is State.SUCCEEDED
        slack.knows("U0ALICE", is_restricted=True)
        await slack.settle()
    assert files(slack, ALICE) == []
    assert "is a guest" in slack.private_messages("U0ALICE")[-1]


async def test_export_interrupted_by_crash_does_not_run_late(
    slack: SlackHarness,
) -> None:
    record_events(slack, "pve-prod")
    async with slack.open():
        await slack.send_command("audit export --format csv")
        await slack.told("U0ALICE", "approve", slack.card(ALICE))
        slack.moves(Trigger.CLAIM, fence=1)
        slack.later_us += 86_400_000_000
        await slack.runs()
    assert slack.request().state is State.ABORTED
    assert files(slack, ALICE) == []
    assert slack.events(EventType.AUDIT_EXPORTED) == []


async def test_a_file_that_was_not_sent_when_the_bot_died_is_sent_by_the_next(
    signing: SlackHarness, local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    """Even across a Slack outage, the same file is sent and the export happens once."""
    record_events(signing, "pve-prod")
    async with signing.open():
        await signing.send_command("audit export")
        await signing.told("U0ALICE", "approve", signing.card(ALICE))
        dispatcher = signing.made.dispatcher
        await asyncio.to_thread(dispatcher.attempts.attempt, "req1")  # type: ignore[attr-defined] # that of SQLite
        signing.fault("web_api_down")
        await signing.delivery.send_due()
        signing.fault("web_api_down", on=False)
    assert files(signing, ALICE) == []
    store.release_claims(engine)
    successor = SlackHarness(local_slack, engine, threads, key=signing.key)
    successor.later_us = signing.later_us + 10 * MIN_UPDATE_INTERVAL_US
    await successor.settle()
    assert len(files(successor, ALICE)) == 2
    assert len(successor.events(EventType.AUDIT_EXPORTED)) == 1


async def test_too_many_events_for_a_chat_are_refused_with_the_command_for_the_shell(
    slack: SlackHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The limit is lowered from 10,000 to 2."""
    for module in (export_plan, export_service):
        monkeypatch.setattr(module, "MAX_EVENTS", 2)
    record_events(slack, *["pve-prod"] * 3)
    async with slack.open():
        reply = await slack.send_command("audit export who:bob since:yesterday --format csv")
    assert "more than 2 events" in reply
    assert "pve-cluster-bot audit export --config F --to FILE --format csv who:bob since:20" in reply
    assert slack.requests.find(frozenset(State)) == []


async def test_export_names_its_omissions_and_the_command_for_a_complete_one(signing: SlackHarness) -> None:
    record_events(signing, "pve-prod", None)
    async with signing.open():
        await confirmed(signing, "audit export")
    (message,) = [one for one in signing.messages(ALICE) if one.get("files")]
    assert "FILE --skip-rollouts`" in message["text"]
    assert "events without a cluster" in message["text"]
    assert "`pve-cluster-bot audit export --to audit.jsonl`" in message["text"]
