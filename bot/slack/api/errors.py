"""MERGED

What a call of Slack that failed says, whichever form slack_sdk gives it.

What a call that failed means for a letter: not now, or never.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from http import HTTPStatus

import aiohttp
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.core.errors import BotError

ERROR_CODE = re.compile(r"[a-z][a-z0-9_]*")  # the synchronous client gives a proxy's whole page as the error


@dataclass(frozen=True)
class CallFailure:
    """*reason*: Slack's own word for it, else what kind of failure it was. *status*: of HTTP, 0 without an answer."""

    reason: str
    status: int = 0
    retry_after_s: float | None = None


def parse_failure(error: Exception) -> CallFailure:
    """An answer that is no JSON, as of a proxy, has the clients raise without Slack's own response."""
    if not isinstance(error, SlackApiError):
        return CallFailure(type(error).__name__)
    raw: object = error.response
    fields = raw if isinstance(raw, Mapping) else vars(raw)
    status = int(getattr(raw, "status", 0) or fields.get("status") or fields.get("status_code") or 0)
    data = fields.get("data")
    said = str(data.get("error")) if isinstance(data, Mapping) else ""
    headers = getattr(raw, "headers", None) or fields.get("headers") or {}
    return CallFailure(
        said if ERROR_CODE.fullmatch(said) else f"HTTP {status}", status, parse_retry_after(headers.get("Retry-After"))
    )


def parse_retry_after(header: object) -> float | None:
    """Of a Retry-After; None if there is none that can be read."""
    return float(header) if isinstance(header, str) and header.isdecimal() else None


# Error codes of the chat.*, conversations.* and files.* methods.
CHANNEL_ERRORS = frozenset(
    {
        "channel_not_found",
        "not_in_channel",
        "user_not_in_channel",
        "is_archived",
        "is_inactive",
        "messages_tab_disabled",
        "cannot_reply_to_message",
        "posting_to_general_channel_denied",
        "restricted_action",
        "restricted_action_non_threadable_channel",
        "restricted_action_read_only_channel",
        "restricted_action_thread_locked",
        "restricted_action_thread_only_channel",
    }
)
BAD_BLOCKS = frozenset(
    {"invalid_blocks", "invalid_blocks_format", "msg_blocks_too_long", "msg_too_long", "block_mismatch"}
)
BAD_MESSAGE = frozenset(
    {
        "no_text",
        "invalid_arguments",
        "invalid_payload",
        "message_not_found",
        "cant_update_message",
        "edit_window_closed",
        "expired_url",
        "user_not_found",
        "user_not_visible",
        "user_disabled",
        "cannot_dm_bot",
        "storage_limit_reached",
        "posting_to_channel_denied",
        "alt_txt_too_large",
        "snippet_too_large",
    }
)
PERMANENT_PREFIXES = ("restricted_action", "file_upload", "file_type", "slack_connect_")
TOKEN_ERRORS = frozenset(
    {"invalid_auth", "not_authed", "token_revoked", "token_expired", "account_inactive", "not_allowed_token_type"}
)
SHARED = "shared with another organisation"
CALL_ERRORS = (SlackClientError, aiohttp.ClientError, OSError)
BACKOFF_MAX_S = 60
PROMPT_ATTEMPTS = 10


class RetryableError(BotError):
    """Not now; Slack, or the backoff, says in how many seconds."""

    def __init__(self, why: str, after_s: float | None = None) -> None:
        super().__init__(why)
        self.after_s = after_s


class PermanentError(BotError):
    """Slack will not take this letter, whenever it is sent."""


def classify_error(error: Exception) -> RetryableError | PermanentError:
    """Only an error about the message or its channel is final. Proxy, token and unknown errors are retried."""
    said = parse_failure(error)
    return (
        PermanentError(said.reason) if _is_permanent(said.reason) else RetryableError(said.reason, said.retry_after_s)
    )


def classify_status(what: str, status: int, retry_after: str | None, said: str = "") -> RetryableError | PermanentError:
    """The same for a response_url or an upload. *said*: Slack's error code, if the response has one."""
    if _is_permanent(said):
        return PermanentError(said)
    if status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE:
        return PermanentError(f"{what}: {status}")
    return RetryableError(f"{what}: {status}", parse_retry_after(retry_after))


def retry_delay_s(attempts: int, retry_after_s: float | None = None) -> float:
    """Follow Retry-After, or back off exponentially. A lasting failure is retried once a minute at most."""
    if attempts >= PROMPT_ATTEMPTS:
        return max(retry_after_s or 0, BACKOFF_MAX_S)
    return retry_after_s or min(2.0**attempts, BACKOFF_MAX_S)


def _is_permanent(code: str) -> bool:
    return code in CHANNEL_ERRORS | BAD_BLOCKS | BAD_MESSAGE or code.startswith(PERMANENT_PREFIXES)
