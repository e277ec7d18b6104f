"""A command is recorded once and answered once, or the person is told that nothing was done."""

import asyncio
import sqlite3
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import Engine
from structlog.testing import capture_logs

from bot.app import server
from bot.config.loader import load
from bot.core.events import Event, EventType
from bot.demo.slack.server import LocalSlack
from bot.demo.slack.user_actions import is_interim
from bot.services.clock import now_us
from bot.store import SqlInbox, SqlLedger, StorageError, open_checked_engine, open_engine
from tests.demo.slack.helpers import Person, sim, until
from tests.slack.bot_helpers import (
    SLASH,
    BlockingInbox,
    config_file,
    delivered,
    make_inbox_worker,
    make_receiver,
    receiving,
    running_bot,
)

pytestmark = pytest.mark.integration


def events(folder: Path, kind: EventType) -> int:
    engine = open_checked_engine(f"sqlite:///{folder}/pve-cluster-bot.db")
    try:
        return len(SqlLedger(engine, now_us).page(kind=kind))
    finally:
        engine.dispose()


def message_texts(slack: LocalSlack) -> list[str]:
    return [message["text"] for message in sim(slack, "state")["messages"] if not is_interim(message["blocks"])]


async def send_command(slack: LocalSlack, line: str = "help", **more: Any) -> str:
    """Send a command as Alice and return the reply."""
    seen = await asyncio.to_thread(Person(slack).send_command, line, **more)
    assert seen["ack"]["ok"], seen
    return "\n".join(message["text"] for message in seen["messages"])


async def test_a_command_delivered_twice_is_recorded_and_answered_once(
    local_slack: LocalSlack, tmp_path: Path, transport: str
) -> None:
    async with running_bot(tmp_path, local_slack, transport):
        sim(local_slack, "fault", {"name": "duplicate_delivery", "on": True, "times": 1})
        await send_command(local_slack)
        await send_command(local_slack)  # by when the first one's twin was taken, had it been recorded
        await until(lambda: events(tmp_path, EventType.COMMAND_ANSWERED) == 2)
        await until(lambda: len(message_texts(local_slack)) == 2)
    assert events(tmp_path, EventType.COMMAND_RECEIVED) == 2


async def test_a_line_too_long_to_be_kept_is_refused_with_its_true_length(
    local_slack: LocalSlack, tmp_path: Path, transport: str
) -> None:
    async with running_bot(tmp_path, local_slack, transport):
        assert "The command is 100000 characters long" in await send_command(local_slack, "x" * 100_000)


async def test_a_command_whose_acknowledgement_was_lost_is_answered_all_the_same(
    local_slack: LocalSlack, tmp_path: Path, transport: str
) -> None:
    async with running_bot(tmp_path, local_slack, transport):
        sim(local_slack, "fault", {"name": "lost_ack", "on": True, "times": 1})
        seen = await asyncio.to_thread(Person(local_slack).send_command, "help")
        assert not seen["ack"]["ok"]
        await until(lambda: any("/pve-cluster status" in text for text in message_texts(local_slack)))
    assert events(tmp_path, EventType.COMMAND_ANSWERED) == 1


async def test_locked_database_reports_nothing_was_done(
    local_slack: LocalSlack, tmp_path: Path, transport: str
) -> None:
    async with running_bot(tmp_path, local_slack, transport):
        with closing(sqlite3.connect(tmp_path / "pve-cluster-bot.db", isolation_level=None)) as other:
            other.execute("BEGIN IMMEDIATE")
            reply = await send_command(local_slack)
        assert "Not recorded, so nothing was done" in reply
        assert "busy" in reply
        assert "/pve-cluster status" in await send_command(local_slack)
    assert events(tmp_path, EventType.COMMAND_RECEIVED) == 1


async def test_unwritable_database_is_reported_to_user(
    local_slack: LocalSlack, sqlite_url: str, tmp_path: Path, threads: ThreadPoolExecutor, transport: str
) -> None:
    engine = open_engine(f"sqlite:///file:{tmp_path}/bot.db?mode=ro&uri=true")
    async with receiving(local_slack, make_receiver(SqlInbox(engine, now_us), threads), transport):
        assert "is read-only" in await send_command(local_slack)
    engine.dispose()


async def test_full_disk_is_reported_to_user(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor, transport: str
) -> None:
    with engine.connect() as connection:  # the pool's one connection, which the inbox then has
        pages = connection.exec_driver_sql("PRAGMA page_count").scalar_one()
        connection.exec_driver_sql(f"PRAGMA max_page_count = {pages}")
    inbox = SqlInbox(engine, now_us)
    async with receiving(local_slack, make_receiver(inbox, threads), transport):
        replies: Sequence[str] = [await send_command(local_slack, "x" * 2000, wait_s=0) for _ in range(10)]
    assert "no space left" in replies[-1]
    assert len(inbox.take(20, now_us=now_us())) == replies.count("")


async def test_a_bot_whose_database_is_not_migrated_does_not_listen(local_slack: LocalSlack, tmp_path: Path) -> None:
    config = load(config_file(tmp_path, local_slack))
    with pytest.raises(StorageError, match="db upgrade"):
        await server.serve(config, lambda _port: None)
    assert local_slack.socket_mode.greeted == 0


async def test_a_command_recorded_too_late_says_so_and_is_answered(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor, transport: str
) -> None:
    answered: list[Event] = []
    with ThreadPoolExecutor(4) as workers:
        inbox_worker = make_inbox_worker(engine, workers, answered.append)
        held = BlockingInbox(inbox_worker.inbox)
        receiver = make_receiver(held, threads, wake=inbox_worker.wake, record_s=0.05)
        async with receiving(local_slack, receiver, transport):
            assert "may still run" in await send_command(local_slack)
            assert answered == []
            held.gate.set()
            await until(lambda: len(answered) == 1)
    assert answered[0].kind is EventType.COMMAND_ANSWERED


async def test_command_failing_late_recording_is_not_answered(
    local_slack: LocalSlack, threads: ThreadPoolExecutor, tmp_path: Path, sqlite_url: str
) -> None:
    engine, woken = open_engine(f"sqlite:///file:{tmp_path}/bot.db?mode=ro&uri=true"), []
    held = BlockingInbox(SqlInbox(engine, now_us))
    receiver = make_receiver(held, threads, wake=lambda: woken.append(1), record_s=0.05)
    with capture_logs() as logs:
        async with receiving(local_slack, receiver):
            assert (await delivered(local_slack, "slash_commands", SLASH)).body is not None
            held.gate.set()
            threads.shutdown()
    engine.dispose()
    assert woken == []
    (failure,) = (entry for entry in logs if entry["event"] == "cannot record a command")
    assert "is read-only" in failure["reason"]
