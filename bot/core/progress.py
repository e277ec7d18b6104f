"""Progress notices: slow code calls `report`, and the caller that runs the command decides where they are shown."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

from bot.core.i18n import Text, UserError
from bot.core.units import SECOND_US

Listener = Callable[[Text], object]
INTERVAL_S = 30
WORKING_AFTER_S = 1.7  # Leaves time to show the notice within 2 s.
WORKING = Text("Still working on this command…")
MAY_STILL_RUN = Text(
    "The bot could not confirm this in time, but it may still run. Wait a minute for a reply before you try again."
)
_listener: ContextVar[Listener | None] = ContextVar("progress_listener", default=None)


def report(notice: Text) -> None:
    """Pass `notice` to this thread's listener, if any. A notice that cannot be stored does not fail the command."""
    if listener := _listener.get():
        with suppress(UserError):
            listener(notice)


@contextmanager
def reporting_to(listener: Listener) -> Iterator[None]:
    token = _listener.set(listener)
    try:
        yield
    finally:
        _listener.reset(token)


def throttled(listener: Listener, now_us: Callable[[], int]) -> Listener:
    """Pass on the first notice, then at most one every `INTERVAL_S`."""
    due_us = 0

    def listen(notice: Text) -> None:
        nonlocal due_us
        if (at_us := now_us()) >= due_us:
            due_us = at_us + INTERVAL_S * SECOND_US
            listener(notice)

    return listen
