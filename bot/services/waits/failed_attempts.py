"""Record why an approved request could not be started, so that its card and its expiry can say so."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress

from bot.approvals.repository import BOT, ClusterBusyError, RequestRepository, RequestUpdate, request_event
from bot.approvals.request import Request, State
from bot.approvals.timers import first_start_us
from bot.core.events import EventType
from bot.core.i18n import Text, UserError, literal
from bot.core.redact import redact
from bot.services.periodic import ShutdownRequestedError

_OUTCOME = "retrying"


@contextmanager
def recording_failure(requests: RequestRepository, request: Request) -> Iterator[None]:
    """Record the error of an attempt to start the request, and raise it again."""
    try:
        yield
    except (ClusterBusyError, ShutdownRequestedError):
        raise
    except Exception as error:
        # A child is planned again, and its rollout records what it waits for.
        if request.state is State.APPROVED and not request.parent_id:
            with suppress(UserError):  # the database itself may be the cause
                _record(requests, request, error.text if isinstance(error, UserError) else _INTERNAL_ERROR)
        raise


def find_last_failure(requests: RequestRepository, request: Request) -> Text | None:
    """Return the error of the last attempt, unless the request has waited behind another change since."""
    waits = [event for event in requests.events(request.id) if event.kind == EventType.REQUEST_WAITING]
    if not waits or waits[-1].outcome != _OUTCOME:
        return None
    return literal(waits[-1].detail["error"], waits[-1].detail["error_fr"])


def _record(requests: RequestRepository, request: Request, error: Text) -> None:
    english = redact(error.render("en"))
    last = find_last_failure(requests, request)
    if last and last.render("en") == english:  # attempts are seconds apart
        return

    def edit(current: Request, at_us: int) -> RequestUpdate | None:
        if current.state is not State.APPROVED or at_us < first_start_us(current):
            return None
        detail = {"error": english, "error_fr": redact(error.render("fr"))}
        return RequestUpdate(events=(request_event(current, EventType.REQUEST_WAITING, BOT, _OUTCOME, **detail),))

    requests.change(request.id, edit)


_INTERNAL_ERROR = Text("Internal error. See the bot's log")
