"""Report a bot token that Slack rejects. Socket Mode uses another token, so its connection does not show this."""

from collections.abc import Callable
from dataclasses import dataclass
from threading import Thread

from slack_sdk import WebClient

from bot.core.units import SECOND_US
from bot.slack.api.advice import NO_TOKEN_FIX
from bot.slack.api.check import NO_TOKEN
from bot.slack.api.errors import CALL_ERRORS, TOKEN_ERRORS, parse_failure

INTERVAL_US = 5 * SECOND_US
WAIT_S = 0.4  # a slow Slack must not make /readyz time out


@dataclass
class TokenProbe:
    client: WebClient
    now_us: Callable[[], int]
    _next_us: int = 0
    _thread: Thread | None = None
    _error: str = ""

    def problem(self) -> str | None:
        """Return Slack's latest verdict on the token. An outage does not change it."""
        if self.now_us() >= self._next_us and not (self._thread and self._thread.is_alive()):
            self._next_us = self.now_us() + INTERVAL_US
            self._thread = Thread(target=self._probe, name="token-probe", daemon=True)
            self._thread.start()
            self._thread.join(WAIT_S)
        return (
            f"{NO_TOKEN.format(reason=self._error).render('en')}. {NO_TOKEN_FIX.render('en')}" if self._error else None
        )

    def _probe(self) -> None:
        try:
            self.client.auth_test()
        except CALL_ERRORS as error:
            if (reason := parse_failure(error).reason) in TOKEN_ERRORS:
                self._error = reason
        else:
            self._error = ""
