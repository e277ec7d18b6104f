"""Parsing of failed Slack calls, and their classification as retryable or permanent."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

import aiohttp
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.core.backoff import backoff_s
from bot.core.errors import BotError

ERROR_CODE = re.compile(r"[a-z][a-z0-9_]*")  # the synchronous client gives a proxy's whole page as the error


class UnreadableResponseError(SlackClientError):
    """A response that cannot be decoded, such as a proxy's error page in Latin-1."""


@dataclass(frozen=True)
class CallFailure:
    """A failed call. `reason` is Slack's error code or the kind of failure; `status` is 0 without an HTTP response."""

    reason: str
    status: int = 0
    retry_after_s: float | None = None


def parse_failure(error: Exception) -> CallFailure:
    """Normalize an SDK exception. After a non-JSON response, such as a proxy's page, it holds no `SlackResponse`."""
    if not isinstance(error, SlackApiError):
        return CallFailure(type(error).__name__)
    raw: object = error.response
    fields = raw if isinstance(raw, Mapping) else vars(raw)
    status = int(getattr(raw, "status", 0) or fields.get("status") or fields.get("status_code") or 0)
    data = fields.get("data")
    failure = str(data.get("error")) if isinstance(data, Mapping) else ""
    headers = getattr(raw, "headers", None) or fields.get("headers") or {}
    return CallFailure(
        failure if ERROR_CODE.fullmatch(failure) else f"HTTP {status}",
        status,
        parse_retry_after(headers.get("Retry-After")),
    )


def is_socket_mode_off(metadata: Mapping[str, Any] | None) -> bool:
    """Read the `response_metadata` of apps.connections.open, which succeeds although no command would arrive.

    Slack's reference omits this warning. Users of Bolt quote it from their logs.
    """
    messages = (metadata or {}).get("messages") or ()
    return any("Socket Mode is not turned on" in str(message) for message in messages)


def parse_retry_after(header: object) -> float | None:
    """Return the seconds of a Retry-After header, or None if it is missing or invalid."""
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
# The channel errors that an invitation, unarchiving or a permission change resolves.
ACCESS_ERRORS = frozenset(
    {
        "channel_not_found",
        "not_in_channel",
        "is_archived",
        "posting_to_general_channel_denied",
        "restricted_action",
        "restricted_action_read_only_channel",
    }
)
BAD_BLOCKS = frozenset(
    {
        "invalid_blocks",
        "invalid_blocks_format",
        "msg_blocks_too_long",
        "msg_too_long",
        "block_mismatch",
        "invalid_attachments",  # Slack treats a table as an attachment
        "too_many_attachments",
        "attachment_payload_limit_exceeded",
        "invalid_arguments",  # the views.* methods have no other code for a bad block
        "invalid_payload",
        "view_too_large",
    }
)
BAD_MESSAGE = frozenset(
    {
        "no_text",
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
# These failures do not depend on the message. Status 0 means that there was no response.
OUTAGE_ERRORS = TOKEN_ERRORS | {"ratelimited", "rate_limited", "service_unavailable", "org_login_required"}
SERVER_ERRORS = frozenset({"internal_error", "fatal_error", "service_unavailable", "request_timeout", "update_failed"})
# Temporary failures, and those of the views.* methods, that simpler blocks would not avoid.
_NOT_ABOUT_BLOCKS = CHANNEL_ERRORS | {
    "missing_scope",
    "message_limit_exceeded",
    "invalid_thread_ts",
    "thread_not_found",
    "exchanged_trigger_id",
    "expired_trigger_id",
    "invalid_trigger_id",
    "push_limit_reached",
    "hash_conflict",
    "not_found",
    "not_enabled",
}
OUTAGE_STATUSES = frozenset({0, 407, 408, 429, 502, 503, 504})
SET_ASIDE_AFTER = 3  # attempts, which take 3 s
SHARED = "shared with another organisation"
CALL_ERRORS = (SlackClientError, aiohttp.ClientError, OSError)
BACKOFF_MAX_S = 60
PROMPT_ATTEMPTS = 10


class RetryableError(BotError):
    """A temporary failure.

    Attributes:
        after_s: Slack's Retry-After, if it sent one.
        set_aside_after: The number of failed attempts after which later messages may overtake this one.
            None keeps the order, for failures that would stop those messages too.
    """

    def __init__(self, why: str, after_s: float | None = None, *, set_aside_after: int | None = None) -> None:
        super().__init__(why)
        self.after_s = after_s
        self.set_aside_after = set_aside_after


class PermanentError(BotError):
    """A failure that retrying the same message will not fix."""


def classify_error(error: Exception) -> RetryableError | PermanentError:
    """Classify a Web API failure. Only errors about the message or its channel are permanent."""
    failure = parse_failure(error)
    return PermanentError(failure.reason) if _is_permanent(failure.reason) else _retryable(failure)


def classify_status(
    what: str, status: int, retry_after: str | None, error_code: str = ""
) -> RetryableError | PermanentError:
    """Classify a failed response_url or upload. `error_code` is Slack's error code, if the response has one."""
    if _is_permanent(error_code):
        return PermanentError(error_code)
    if status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE:
        return PermanentError("msg_too_long" if what == "response_url" else f"{what}: {status}")
    return _retryable(CallFailure(f"{what}: {status}", status, parse_retry_after(retry_after)))


def may_be_about_blocks(error: Exception, *, is_repeated: bool) -> bool:
    """Return whether a simpler form of the message is worth sending at once.

    An unknown error code counts, since Slack adds new ones. A server error or a bare HTTP status usually passes, and
    may hide a posted message. It counts only if the failure `is_repeated`.
    """
    outcome = error if isinstance(error, (PermanentError, RetryableError)) else classify_error(error)
    reason = str(outcome)
    if isinstance(outcome, PermanentError):
        return reason in BAD_BLOCKS
    if outcome.set_aside_after is None or reason in _NOT_ABOUT_BLOCKS:
        return False
    return is_repeated or (ERROR_CODE.fullmatch(reason) is not None and reason not in SERVER_ERRORS)


def _retryable(failure: CallFailure) -> RetryableError:
    is_outage = failure.reason in OUTAGE_ERRORS or failure.status in OUTAGE_STATUSES
    return RetryableError(failure.reason, failure.retry_after_s, set_aside_after=None if is_outage else SET_ASIDE_AFTER)


def retry_delay_s(attempts: int, retry_after_s: float | None = None) -> float:
    """Follow Retry-After, or back off exponentially. A lasting failure is retried once a minute at most."""
    if attempts >= PROMPT_ATTEMPTS:
        return max(retry_after_s or 0, BACKOFF_MAX_S)
    return retry_after_s or backoff_s(attempts, first_s=1, max_s=BACKOFF_MAX_S)


def _is_permanent(code: str) -> bool:
    return code in CHANNEL_ERRORS | BAD_BLOCKS | BAD_MESSAGE or code.startswith(PERMANENT_PREFIXES)
