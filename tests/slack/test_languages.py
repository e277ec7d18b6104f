"""Users get their own language, including in immediate replies from listeners."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bot.core.i18n import Language
from bot.demo.slack.server import LocalSlack
from tests.demo.slack.helpers import Person
from tests.slack.bot_helpers import BrokenInbox, make_receiver, receiving, running_bot


def language_of(user: str) -> Language:
    return "fr" if user == "U0BOB" else "en"


async def home_of(slack: LocalSlack, user: str) -> str:
    seen = await asyncio.to_thread(Person(slack, user).opens_home, wait_s=20)
    return str(seen["view"])


async def help_reply(slack: LocalSlack, user: str, **more: str) -> str:
    seen = await asyncio.to_thread(Person(slack, user).send_command, "help", **more)
    return str(seen["messages"][0]["text"])


async def test_home_uses_each_users_language(local_slack: LocalSlack, tmp_path: Path, transport: str) -> None:
    async with running_bot(tmp_path, local_slack, transport):
        assert "in a channel, or" in await home_of(local_slack, "U0ALICE")
        assert "dans un canal, ou" in await home_of(local_slack, "U0BOB")


async def test_recording_failure_uses_users_language(
    local_slack: LocalSlack, threads: ThreadPoolExecutor, transport: str
) -> None:
    receiver = make_receiver(BrokenInbox(), threads, language_of=language_of)
    async with receiving(local_slack, receiver, transport):
        assert "internal error" in await help_reply(local_slack, "U0ALICE")
        assert "erreur interne" in await help_reply(local_slack, "U0BOB")


async def test_slow_language_lookup_does_not_delay_ack(local_slack: LocalSlack, threads: ThreadPoolExecutor) -> None:
    gate = threading.Event()

    def slowly(_user: str) -> Language:
        assert gate.wait(60)
        return "fr"

    async with receiving(
        local_slack, make_receiver(BrokenInbox(), threads, language_of=slowly, remembered_language_of=language_of)
    ):
        assert "internal error" in await help_reply(local_slack, "U0ALICE")
        assert "erreur interne" in await help_reply(local_slack, "U0BOB")
        gate.set()
