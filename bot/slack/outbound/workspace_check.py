"""Post, edit and delete the samples in a workspace. Unlike real messages, they have no fallback."""

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import urlsplit

from slack_sdk.web.async_client import AsyncWebClient
from slack_sdk.web.async_slack_response import AsyncSlackResponse

from bot.core.action import Finding, Severity
from bot.core.errors import BotError
from bot.core.i18n import Text, join_texts, verbatim
from bot.slack.api import errors
from bot.slack.api.advice import NO_TOKEN_FIX, advise_manifest_update
from bot.slack.api.check import NO_ANSWER_FIX
from bot.slack.outbound.delivery import send_message, with_link
from bot.slack.outbound.samples import Sample
from bot.slack.outbound.uploads import File, upload_file

# Slack allows one message a second in a channel, and 50 edits or deletions a minute (docs.slack.dev, rate limits).
_PAUSE_S = 1.2
_ATTEMPTS = 3
_RETRY_AFTER_MAX_S = 60
_CLEANUP_S = 90
_FILE_NAME = "pve-cluster-bot-sample.txt"
_GONE = frozenset({"message_not_found", "file_not_found", "file_deleted"})


class CallError(BotError):
    """A failed call. Its message includes Slack's explanations, such as the path of a rejected block."""

    def __init__(self, method: str, error: Exception) -> None:
        self.method, self.failure = method, errors.parse_failure(error)
        data = getattr(getattr(error, "response", None), "data", None)
        details = (data.get("response_metadata") or {}).get("messages") or [] if isinstance(data, dict) else []
        super().__init__("; ".join([self.failure.reason, *map(str, details[:3])]))

    @property
    def is_rate_limit(self) -> bool:
        return self.failure.status == 429 or self.failure.reason in {"ratelimited", "rate_limited"}

    @property
    def is_unanswered(self) -> bool:
        return not (self.is_rate_limit or errors.ERROR_CODE.fullmatch(self.failure.reason))

    @property
    def may_have_worked(self) -> bool:
        return self.is_unanswered or self.failure.reason in errors.SERVER_ERRORS

    @property
    def fix(self) -> Text:
        reason = self.failure.reason
        fixes = (
            (self.is_unanswered, NO_ANSWER_FIX),
            (self.is_rate_limit or reason in errors.SERVER_ERRORS, _TRY_LATER),
            (reason in {"missing_scope", "not_enabled"}, advise_manifest_update()),
            (reason == "expired_trigger_id", _TOO_SLOW),
            (reason in errors.TOKEN_ERRORS, NO_TOKEN_FIX),
            (reason in errors.BAD_BLOCKS, REPORT_LAYOUT),
            (reason in errors.CHANNEL_ERRORS, _ALLOW_POSTING),
            (reason in {"cant_update_message", "edit_window_closed"}, _ALLOW_EDITING),
            (reason.startswith(("file_upload", "file_type", "storage_limit")), _ALLOW_FILES),
        )
        return next((fix for applies, fix in fixes if applies), _LOOK_UP.format(method=self.method))


@dataclass
class _Leftover:
    """A message or file that is still in Slack, the call that deletes it, and that call's last error."""

    name: Text
    method: str
    arguments: Mapping[str, str]
    error: str = "TimeoutError"


@dataclass
class WorkspaceCheck:
    """One test of a workspace.

    Attributes:
        channels: Names by ID. Each channel gets the first sample, and the first channel gets all of them.
    """

    client: AsyncWebClient
    channels: Mapping[str, str]
    samples: Sequence[Sample]
    _findings: list[Finding] = field(default_factory=list, init=False)
    _leftovers: list[_Leftover] = field(default_factory=list, init=False)
    _posting: asyncio.Task[AsyncSlackResponse] | None = field(default=None, init=False)

    async def run(self, stop: asyncio.Event) -> list[Finding]:
        """Test until done or until `stop` is set, then delete whatever was posted."""
        testing, stopping = asyncio.create_task(self._test()), asyncio.create_task(stop.wait())
        stopping.add_done_callback(lambda _: testing.cancel())
        try:
            await testing
        except asyncio.CancelledError:
            self._findings.append(Finding(Severity.BAD, _INTERRUPTED))
        finally:
            stopping.cancel()
            await self._clean_up()
        return self._findings

    async def _test(self) -> None:
        # Deleting one sample first keeps a workspace that forbids it from being left with all of them.
        usable = []
        for channel in self.channels:
            has_passed = await self._test_samples(channel, self.samples[:1])
            await self._delete_all()
            if self._leftovers:
                break
            usable.append(has_passed)
        if not self._leftovers and usable[0]:
            await self._test_samples(next(iter(self.channels)), self.samples[1:])
        else:
            self._findings.append(Finding(Severity.BAD, _INCOMPLETE))
        await self._test_upload()

    async def _test_samples(self, channel: str, samples: Sequence[Sample]) -> bool:
        """Return whether Slack accepted all of them."""
        passed, thread = [], ""
        for sample in samples:
            try:
                ts = await self._post(channel, sample, thread if sample.is_reply else "")
                thread = thread if sample.is_reply else ts
                await self._edit(channel, sample, ts)
                passed.append(sample.name)
            except CallError as error:
                self._report(self._describe(channel, sample), error.method, str(error), error.fix)
                if (error.is_unanswered or error.is_rate_limit) and sample is not samples[-1]:
                    self._findings.append(Finding(Severity.BAD, _INCOMPLETE))
                    break
            await asyncio.sleep(_PAUSE_S)
        if passed:
            text = _ACCEPTED.format(channel=self.channels[channel], names=join_texts(passed, ", "))
            self._findings.append(Finding(Severity.GOOD, text))
        return len(passed) == len(samples)

    async def _post(self, channel: str, sample: Sample, thread: str) -> str:
        method, name = "chat.postMessage", self._describe(channel, sample)
        payload, where = sample.posted, {"channel": channel}
        if thread:
            link = await self._call("chat.getPermalink", channel=channel, message_ts=thread)
            payload, where["thread_ts"] = with_link(payload, link["permalink"], link["permalink"]), thread

        async def post() -> AsyncSlackResponse:
            try:
                answer = await send_message(self.client, method, payload, **where)
            except errors.CALL_ERRORS as error:
                if CallError(method, error).may_have_worked:
                    self._findings.append(Finding(Severity.BAD, _MAY_REMAIN.format(name=name), _DELETE_BY_HAND))
                raise
            self._leftovers.append(_Leftover(name, "chat.delete", {"channel": channel, "ts": answer["ts"]}))
            return answer

        def post_shielded() -> Awaitable[AsyncSlackResponse]:
            """Outlast an interruption: without Slack's answer, the message could not be deleted."""
            self._posting = asyncio.create_task(post())
            return asyncio.shield(self._posting)

        return str((await _retry(method, post_shielded))["ts"])

    async def _edit(self, channel: str, sample: Sample, ts: str) -> None:
        # The bot broadcasts a reply only when it posts it.
        payload = {key: value for key, value in (sample.edited or sample.posted).items() if key != "reply_broadcast"}
        await _retry("chat.update", lambda: send_message(self.client, "chat.update", payload, channel=channel, ts=ts))

    async def _test_upload(self) -> None:
        """Upload a file without sharing it. Sharing creates a message that the bot has no scope to find and delete."""
        name, host = verbatim(_FILE_NAME), ""

        async def call(method: str, **arguments: str) -> AsyncSlackResponse:
            nonlocal host
            answer = await self._call(method, **arguments)
            host = urlsplit(str(answer["upload_url"])).netloc
            return answer

        try:
            with TemporaryDirectory(prefix="pve-cluster-bot-") as folder:
                uploaded = await upload_file(call, _write_file(Path(folder)), "", self.client.proxy)
            # Slack discards an upload that is never completed.
            self._leftovers.append(_Leftover(name, "files.delete", {"file": uploaded["id"]}))
            await self._call("files.completeUploadExternal", files=json.dumps([uploaded]))
        except CallError as error:
            self._report(name, error.method, str(error), error.fix)
        except (errors.RetryableError, errors.PermanentError) as error:
            self._report(name, f"POST {host}", str(error), ALLOW_HOST.format(host=host))
        else:
            self._findings.append(Finding(Severity.GOOD, _UPLOADED))

    async def _clean_up(self) -> None:
        if self._posting:
            await asyncio.gather(self._posting, return_exceptions=True)
        with suppress(TimeoutError):
            async with asyncio.timeout(_CLEANUP_S):
                await self._delete_all()
        for leftover in self._leftovers:
            id_ = leftover.arguments.get("ts") or leftover.arguments["file"]
            text = _REMAINS.format(name=leftover.name, id=id_, method=leftover.method, error=leftover.error)
            self._findings.append(Finding(Severity.BAD, text, _DELETE_BY_HAND))
        if not any(finding.code in {_REMAINS.code, _MAY_REMAIN.code} for finding in self._findings):
            self._findings.append(Finding(Severity.GOOD, _DELETED))

    async def _delete_all(self) -> None:
        """Delete the newest first: a message that is deleted before its replies leaves a placeholder."""
        for leftover in self._leftovers[::-1]:
            try:
                await self._call(leftover.method, **leftover.arguments)
            except CallError as error:
                if error.failure.reason not in _GONE:
                    leftover.error = str(error)
                    continue
            self._leftovers.remove(leftover)

    async def _call(self, method: str, **arguments: str) -> AsyncSlackResponse:
        return await _retry(method, lambda: self.client.api_call(method, data=arguments))

    def _describe(self, channel: str, sample: Sample) -> Text:
        return join_texts([verbatim(self.channels[channel]), sample.name], ", ")

    def _report(self, name: Text, method: str, error: str, fix: Text) -> None:
        self._findings.append(Finding(Severity.BAD, _FAILED.format(name=name, method=method, error=error), fix))


async def _retry(method: str, call: Callable[[], Awaitable[AsyncSlackResponse]]) -> AsyncSlackResponse:
    """Wait out a rate limit. After an unknown outcome, repeat only a deletion."""
    attempts = 0
    while True:
        try:
            return await call()
        except errors.CALL_ERRORS as cause:
            error, attempts = CallError(method, cause), attempts + 1
            wait_s = error.failure.retry_after_s or _PAUSE_S
            can_repeat = error.is_rate_limit or (error.may_have_worked and method.endswith(".delete"))
            if not can_repeat or attempts == _ATTEMPTS or wait_s > _RETRY_AFTER_MAX_S:
                raise error from cause
            await asyncio.sleep(wait_s)


def _write_file(folder: Path) -> File:
    path = folder / _FILE_NAME
    return File(path, path.write_bytes(b"A sample from pve-cluster-bot check --slack.\n"))


_ACCEPTED = Text("Posted and edited in {channel}: {names}", code="slack.samples-accepted")
_UPLOADED = Text("Uploaded a file, without sharing it", code="slack.sample-uploaded")
_DELETED = Text("No sample remains in Slack", code="slack.samples-deleted")
_FAILED = Text("{name}: {method} failed: {error}", code="slack.sample-failed")
_INCOMPLETE = Text("The remaining sample messages were skipped after a failure", code="slack.samples-incomplete")
_INTERRUPTED = Text("The test was interrupted and is incomplete", code="slack.samples-interrupted")
_REMAINS = Text("{name}: cannot delete the sample ({id}). {method} failed: {error}", code="slack.sample-remains")
_MAY_REMAIN = Text(
    "{name}: Slack did not confirm the sample. If it was posted, the bot cannot delete it.",
    code="slack.sample-may-remain",
)
_DELETE_BY_HAND = Text("Ask a workspace admin to delete the sample. It holds no real data.")
_TOO_SLOW = Text("A form must open within 3 seconds. Check the bot's load and its connection to Slack.")
_TRY_LATER = Text("Try again in a few minutes")
REPORT_LAYOUT = Text("Report this output as a bug. Until it is fixed, the bot sends such messages in a simpler form.")
_ALLOW_POSTING = Text("Invite the bot, and allow it to post and reply in the channel's posting permissions")
_ALLOW_EDITING = Text("Ask a workspace admin to allow message editing. Cards and alerts are updated in place.")
_ALLOW_FILES = Text("Ask a workspace admin to check the file upload restrictions and the storage limit")
ALLOW_HOST = Text("Allow outbound HTTPS to {host} (firewall, slack.proxy) and try again")
_LOOK_UP = Text("Look up the error at https://docs.slack.dev/reference/methods/{method}")
