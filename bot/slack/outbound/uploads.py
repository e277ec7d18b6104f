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

from bot.approvals.messages import OutboundMessage
from bot.core.action import Json
from bot.core.attachments import Attachment
from bot.core.i18n import Language, Text, UserError
from bot.slack.api.client import proxy_for
from bot.slack.api.directory import SlackLookupError
from bot.slack.api.errors import (
    CALL_ERRORS,
    CHANNEL_ERRORS,
    SHARED,
    PermanentError,
    RetryableError,
    classify_error,
    classify_status,
)
from bot.slack.api.rate_limit import RateLimits
from bot.slack.api.shared_channels import SharedChannelGuard
from bot.slack.views.block_kit import escape

UPLOAD_TIMEOUT = aiohttp.ClientTimeout(total=600, sock_connect=8, sock_read=60)
REASON_PLACEHOLDER = "{why}"


FileGenerator = Callable[[str, str, Path], Sequence[Path]]
"""The files of a maker, *of* a value, in a folder. Raises `Refused`, with the reason, if there are none to be had."""


@dataclass(frozen=True)
class File:
    path: Path
    size: int


def no_files(_maker: str, _of: str, _folder: Path) -> Sequence[Path]:
    """The `Make` of a bot that can make none."""
    raise UserError(NO_GENERATOR)


def build_file_message(enclosed: Attachment, user: str, language: Language, due_us: int) -> OutboundMessage:
    """Of what comes with an answer to *user*."""
    payload: dict[str, Json] = {
        "maker": enclosed.maker,
        "of": enclosed.of.render(language),
        "comment": escape(enclosed.comment.render(language)),
        "instead": escape(enclosed.instead.format(why=REASON_PLACEHOLDER).render(language)),
        "alt": enclosed.alt.render(language) if enclosed.alt else "",
        "language": language,
    }
    return OutboundMessage("file", f"{enclosed.channel}/{user}" if enclosed.channel else user, payload, due_us)


@dataclass
class FileUploader:
    """One at a time is made and sent: so a few large ones take no more room than one."""

    client: AsyncWebClient
    sharing: SharedChannelGuard
    make: FileGenerator = no_files
    _turn: asyncio.Lock = field(default_factory=asyncio.Lock)

    def __post_init__(self) -> None:
        self._limits = RateLimits(self.sharing.now_us)

    async def send(self, letter: OutboundMessage) -> None:
        """Raise `Later` or `Never` if Slack did not take it. Why there is nothing to send is said in its place."""
        async with self._turn:
            with TemporaryDirectory(prefix="pve-cluster-bot-", ignore_cleanup_errors=True) as folder:
                try:
                    files = await asyncio.to_thread(self._generate, letter, Path(folder))
                except SlackLookupError as silent:
                    raise RetryableError(silent.reason) from silent
                except UserError as refused:
                    await self.report_failure(letter, refused.text)
                else:
                    await self._deliver(letter, files)

    def _generate(self, letter: OutboundMessage, folder: Path) -> list[File]:
        made = self.make(str(letter.payload["maker"]), str(letter.payload["of"]), folder)
        return [File(path, path.stat().st_size) for path in made]

    async def report_failure(self, letter: OutboundMessage, why: Text) -> None:
        """To the person, in the place of the files."""
        said = escape(why.render("fr" if letter.payload["language"] == "fr" else "en"))
        text = str(letter.payload["instead"]).replace(REASON_PLACEHOLDER, said)
        await self._call("chat.postMessage", channel=_recipient(letter), text=text)

    async def _deliver(self, letter: OutboundMessage, files: Sequence[File]) -> None:
        """Where all were to see them, but the bot is not, or another organisation reads: to the person alone."""
        channel = letter.to.rpartition("/")[0]
        if channel:
            try:
                await self.sharing.require_internal(channel)
                await self._share(letter, files, channel)
            except PermanentError as never:
                if str(never) not in CHANNEL_ERRORS | {SHARED}:
                    raise
            else:
                return
        opened = await self._call("conversations.open", users=_recipient(letter))
        await self._share(letter, files, opened["channel"]["id"])

    async def _share(self, letter: OutboundMessage, files: Sequence[File], channel: str) -> None:
        uploaded = [await self._upload_file(file, str(letter.payload["alt"])) for file in files]
        said = {"initial_comment": str(letter.payload["comment"]), "files": json.dumps(uploaded)}
        await self._call("files.completeUploadExternal", channel_id=channel, **said)

    async def _upload_file(self, file: File, alt: str) -> dict[str, str]:
        about = {"filename": file.path.name, "length": str(file.size), **({"alt_txt": alt} if alt else {})}
        place = await self._call("files.getUploadURLExternal", **about)
        try:
            await _upload(file.path, str(place["upload_url"]))
        except CALL_ERRORS as error:
            raise classify_error(error) from error
        return {"id": str(place["file_id"]), "title": file.path.name}

    async def _call(self, method: str, **given: str) -> AsyncSlackResponse:
        """As a form: the one that every method takes."""
        with self._limits.calling(method, given.get("channel", "")):
            return await self.client.api_call(method, data=given)


async def _upload(file: Path, url: str) -> None:
    """It is read as it is sent, however large it is."""
    with file.open("rb") as content:
        async with (
            aiohttp.ClientSession(timeout=UPLOAD_TIMEOUT, trust_env=True) as web,
            web.post(url, data=content, allow_redirects=False, proxy=proxy_for(url)) as response,
        ):
            if response.status != 200:
                raise classify_status("upload", response.status, response.headers.get("Retry-After"))


def _recipient(letter: OutboundMessage) -> str:
    return letter.to.rpartition("/")[2]


NO_GENERATOR = Text(en="this bot makes none", fr="ce bot n'en fait pas")
