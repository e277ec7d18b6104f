"""Retry requests that could not run, without affecting other requests."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

import structlog

from bot.core.backoff import backoff_s
from bot.core.units import SECOND_US
from bot.services.periodic import ItemFailures, ShutdownRequestedError

log = structlog.get_logger()


@dataclass
class RetryScheduler:
    """The schedule of attempts to run each request.

    Attributes:
        run: Runs a request, or returns False to be retried.
        rest_s: The delay before a retry. It doubles after each unexpected exception.
        rest_most_s: The longest delay.
        failures: The requests whose last attempt raised an unexpected exception.
    """

    run: Callable[[str], bool]
    now_us: Callable[[], int]
    rest_s: float = 5.0
    rest_most_s: float = 300.0
    failures: ItemFailures = field(default_factory=ItemFailures, init=False)
    _until: dict[str, int] = field(default_factory=dict, init=False)
    _failures: dict[str, int] = field(default_factory=dict, init=False)

    def attempt(self, id_: str) -> None:
        """Try to run a request once. Never raises."""
        try:
            is_done = self.run(id_)
        except ShutdownRequestedError:
            log.info("detached from the run; any started step continues on its node", request=id_)
        except Exception:
            log.exception("unexpected error during a run", request=id_)
            self._failures[id_] = self._failures.get(id_, 0) + 1
            delay_s = backoff_s(self._failures[id_], first_s=self.rest_s, max_s=self.rest_most_s)
            self.failures.record(id_, retry_s=delay_s)
            self._defer(id_, delay_s)
        else:
            self.failures.clear(id_)
            self._failures.pop(id_, None)
            self._until.pop(id_, None)
            if not is_done:
                self._defer(id_, self.rest_s)

    def deferred_ids(self) -> set[str]:
        now_us = self.now_us()
        return {id_ for id_, until_us in list(self._until.items()) if until_us > now_us}

    def _defer(self, id_: str, seconds: float) -> None:
        self._until[id_] = self.now_us() + round(min(seconds, self.rest_most_s) * SECOND_US)
