"""The finished requests that a periodic check still has to look at."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable
from dataclasses import dataclass, field

from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State
from bot.services.measures.record import get_readable


@dataclass
class FollowedRequests:
    """The newest request in `states` for each subject.

    The first update searches the newest `limit` requests. Later ones load only those that have ended since, so their
    cost does not depend on the age of the database.
    """

    states: Collection[State]
    limit: int
    _by_subject: dict[Hashable, Request] = field(default_factory=dict, init=False)
    _seq: int = field(default=0, init=False)

    def update(
        self,
        requests: RequestRepository,
        skipped_actions: Collection[str],
        subject_of: Callable[[Request], Hashable | None],
        sleep: Callable[[float], object],
    ) -> list[Request]:
        """Add the requests that have ended and have a subject. Return all that are followed, newest first."""
        ended = requests.find_ended(self.states, self._seq, self.limit)
        if ended.is_complete:
            self._by_subject.clear()
        for id_, action in ended.actions.items():
            sleep(0)  # Raises ShutdownRequestedError during shutdown.
            request = None if action in skipped_actions else get_readable(requests, id_)
            subject = subject_of(request) if request else None
            if request is None or subject is None:
                continue
            known = self._by_subject.get(subject)
            if known is None or known.created_us < request.created_us:
                self._by_subject[subject] = request
        self._seq = ended.head_seq
        return sorted(self._by_subject.values(), key=lambda request: request.created_us, reverse=True)

    def forget(self, request: Request) -> None:
        self._by_subject = {subject: other for subject, other in self._by_subject.items() if other.id != request.id}
