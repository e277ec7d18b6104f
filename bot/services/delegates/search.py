"""The search for a guest, over the clusters that a user may list and their own guests in the others."""

from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from threading import Lock

from bot.commands.processor import CommandProcessor
from bot.core.delegation import Grant
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.units import SECOND_US
from bot.services.overview.guest_search import offer_lookup, search_guests
from bot.services.overview.state import GuestMatch

_MAX_AGE_US = 30 * SECOND_US  # one read serves the keystrokes of a search
_WAIT_S = 1.5  # Slack waits 3 s for the options


@dataclass
class DelegateSearch:
    """Finds a delegate's guests. The stored lists have no pools or tags, so it asks the cluster."""

    processor: CommandProcessor
    now_us: Callable[[], int]
    _reads: dict[tuple[ClusterName, Grant], tuple[int, Future[str]]] = field(default_factory=dict)
    _lock: Lock = field(default_factory=Lock)

    def find_guests(self, who: User, query: str, limit: int) -> list[GuestMatch]:
        """Offer to ask a cluster that has not answered in time."""
        reads = {}
        for name in self.processor.clusters:
            if grant := self.processor.delegates.find_limit(who, name):
                reads[name] = self._start_read(who, name, grant)
        wait(reads.values(), _WAIT_S)
        lists = {name: read.result() for name, read in reads.items() if read.done() and not read.exception()}
        lookups = [offer_lookup(name, query) for name in reads if name not in lists]
        return [*search_guests(lists, query, None, limit), *lookups][:limit]

    def _start_read(self, who: User, name: ClusterName, grant: Grant) -> Future[str]:
        with self._lock:
            started_us, read = self._reads.get((name, grant), (0, None))
            if read is None or (read.done() and self.now_us() - started_us > _MAX_AGE_US):
                thread = ThreadPoolExecutor(1, "delegate-search")
                read = thread.submit(self._list_guests, who, name)
                thread.shutdown(wait=False)  # it ends with the read, so a reload leaves none behind
                self._reads[name, grant] = (self.now_us(), read)
            return read

    def _list_guests(self, who: User, name: ClusterName) -> str:
        return "\n".join(f"{guest.id} {guest.name}" for guest in self.processor.read_own_guests(who, name))
