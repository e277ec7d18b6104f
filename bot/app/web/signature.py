"""Reject requests without a recent Slack signature before they are parsed or logged."""

import hmac
import re
from collections.abc import Callable
from dataclasses import dataclass
from hashlib import sha256

from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from bot.core.names import Secret

BODY_MAX = 300_000  # a view_submission may carry a view of 250 kB
MAX_AGE_US = 300 * 1_000_000  # Slack's limit against replays
_SIZE = re.compile(r"[0-9]{1,12}")
_STAMP = re.compile(r"[0-9]{1,12}")
_SIGNATURE = re.compile(r"v0=[0-9a-f]{64}")


@dataclass(frozen=True)
class SignatureGuard:
    """A check of the raw body's size and signature, so that nothing parses the body of an unknown sender."""

    secret: Secret
    now_us: Callable[[], int]

    async def intercept(self, request: Request) -> Response | None:
        """Return a response if the request must not reach Bolt. Starlette caches the body read here."""
        size = request.headers.get("content-length", "")
        if not _SIZE.fullmatch(size):
            return PlainTextResponse("length required", 411)
        if int(size) > BODY_MAX:
            return PlainTextResponse("too large", 413)
        body = await request.body()
        if _is_ssl_check(request, body):
            return PlainTextResponse("")  # Slack's SSL check is unsigned and expects 200
        if not self._is_signed(request, body):
            return PlainTextResponse("invalid or expired Slack signature", 401)
        return None

    def _is_signed(self, request: Request, body: bytes) -> bool:
        stamp = request.headers.get("x-slack-request-timestamp", "")
        signature = request.headers.get("x-slack-signature", "")
        if not _STAMP.fullmatch(stamp) or not _SIGNATURE.fullmatch(signature):
            return False
        if abs(self.now_us() - int(stamp) * 1_000_000) > MAX_AGE_US:
            return False
        mac = hmac.new(self.secret.reveal().encode(), b"v0:" + stamp.encode() + b":" + body, sha256)
        return hmac.compare_digest(f"v0={mac.hexdigest()}", signature)


def _is_ssl_check(request: Request, body: bytes) -> bool:
    """Look for the form field in any position. In a JSON event the same bytes may be part of a user's text."""
    is_json = request.headers.get("content-type", "").startswith("application/json")
    return not is_json and b"ssl_check=1" in body.split(b"&")
