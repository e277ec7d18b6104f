"""Letters with files: made when it is their turn, uploaded, and shared where who is meant sees them, and nobody else.

A file that is shared with nobody can be seen by its uploader alone, whatever message names it; so what is for one person
goes into their direct messages.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory

import aiohttp
from slack_sdk.web.async_client import AsyncWebClient
from slack_sdk.web.async_slack_response import AsyncSlackResponse

from bot.action import Json
from bot.attached import Enclosed
from bot.message import Letter
from bot.slack.client import proxy_for
from bot.slack.outcomes import FAILURES, NOT_THERE, SHARED, Later, Never, of_status, sorted_out
from bot.slack.parts import escape
from bot.slack.people import Silent
from bot.slack.rate_limits import RateLimits
from bot.slack.shared import Sharing
from bot.text import Language, Refused, Text

UPLOAD = aiohttp.ClientTimeout(total=600, sock_connect=8, sock_read=60)
WHY = "{why}"


Make = Callable[[str, str, Path], Sequence[Path]]
"""The files of a maker, *of* a value, in a folder. Raises `Refused`, with the reason, if there are none to be had."""


@dataclass(frozen=True)
class File:
    path: Path
    size: int


def nothing(_maker: str, _of: str, _folder: Path) -> Sequence[Path]:
    """The `Make` of a bot that can make none."""
    raise Refused(NOBODY)


def parcel(enclosed: Enclosed, user: str, language: Language, due_us: int) -> Letter:
    """Of what comes with an answer to *user*."""
    payload: dict[str, Json] = {
        "maker": enclosed.maker,
        "of": enclosed.of.to(language),
        "comment": escape(enclosed.comment.to(language)),
        "instead": escape(enclosed.instead.fill(why=WHY).to(language)),
        "alt": enclosed.alt.to(language) if enclosed.alt else "",
        "language": language,
    }
    return Letter("file", f"{enclosed.channel}/{user}" if enclosed.channel else user, payload, due_us)


@dataclass
class Parcels:
    """One at a time is made and sent: so a few large ones take no more room than one."""

    client: AsyncWebClient
    sharing: Sharing
    make: Make = nothing
    _turn: asyncio.Lock = field(default_factory=asyncio.Lock)

    def __post_init__(self) -> None:
        self._limits = RateLimits(self.sharing.now_us)

    async def send(self, letter: Letter) -> None:
        """Raise `Later` or `Never` if Slack did not take it. Why there is nothing to send is said in its place."""
        async with self._turn:
            with TemporaryDirectory(prefix="pve-cluster-bot-", ignore_cleanup_errors=True) as folder:
                try:
                    files = await asyncio.to_thread(self._made, letter, Path(folder))
                except Silent as silent:
                    raise Later(silent.reason) from silent
                except Refused as refused:
                    await self.say(letter, refused.text)
                else:
                    await self._bring(letter, files)

    def _made(self, letter: Letter, folder: Path) -> list[File]:
        made = self.make(str(letter.payload["maker"]), str(letter.payload["of"]), folder)
        return [File(path, path.stat().st_size) for path in made]

    async def say(self, letter: Letter, why: Text) -> None:
        """To the person, in the place of the files."""
        said = escape(why.to("fr" if letter.payload["language"] == "fr" else "en"))
        text = str(letter.payload["instead"]).replace(WHY, said)
        await self._ask("chat.postMessage", channel=_person(letter), text=text)

    async def _bring(self, letter: Letter, files: Sequence[File]) -> None:
        """Where all were to see them, but the bot is not, or another organisation reads: to the person alone."""
        channel = letter.to.rpartition("/")[0]
        if channel:
            try:
                await self.sharing.require_ours(channel)
                await self._share(letter, files, channel)
            except Never as never:
                if str(never) not in NOT_THERE | {SHARED}:
                    raise
            else:
                return
        opened = await self._ask("conversations.open", users=_person(letter))
        await self._share(letter, files, opened["channel"]["id"])

    async def _share(self, letter: Letter, files: Sequence[File], channel: str) -> None:
        uploaded = [await self._uploaded(file, str(letter.payload["alt"])) for file in files]
        said = {"initial_comment": str(letter.payload["comment"]), "files": json.dumps(uploaded)}
        await self._ask("files.completeUploadExternal", channel_id=channel, **said)

    async def _uploaded(self, file: File, alt: str) -> dict[str, str]:
        about = {"filename": file.path.name, "length": str(file.size), **({"alt_txt": alt} if alt else {})}
        place = await self._ask("files.getUploadURLExternal", **about)
        try:
            await _upload(file.path, str(place["upload_url"]))
        except FAILURES as error:
            raise sorted_out(error) from error
        return {"id": str(place["file_id"]), "title": file.path.name}

    async def _ask(self, method: str, **given: str) -> AsyncSlackResponse:
        """As a form: the one that every method takes."""
        with self._limits.calling(method, given.get("channel", "")):
            return await self.client.api_call(method, data=given)


async def _upload(file: Path, url: str) -> None:
    """It is read as it is sent, however large it is."""
    with file.open("rb") as content:
        async with (
            aiohttp.ClientSession(timeout=UPLOAD, trust_env=True) as web,
            web.post(url, data=content, allow_redirects=False, proxy=proxy_for(url)) as response,
        ):
            if response.status != 200:
                raise of_status("upload", response.status, response.headers.get("Retry-After"))


def _person(letter: Letter) -> str:
    return letter.to.rpartition("/")[2]


NOBODY = Text(en="this bot makes none", fr="ce bot n'en fait pas")
