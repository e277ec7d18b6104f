"""Search the changes made outside the bot, for Slack, the shell and the daily overview."""

from dataclasses import dataclass, replace

from bot.core.action import Finding
from bot.core.units import DAY_US
from bot.ledger.history import CHANGE, HistoryQuery, Position
from bot.ledger.outside_history import OutsidePage, OutsideQuery
from bot.ledger.query import LedgerReader
from bot.services.audit.listing import DisplayContext
from bot.services.history.outside_coverage import Coverage, WatchSettings, find_coverage
from bot.services.history.outside_filters import list_readable, resolve_outside
from bot.services.history.outside_rows import describe_recorded

_MAX_COUNTED = 50
_RECENT_DAYS = 30


@dataclass(frozen=True)
class OutsideHistory:
    """It checks no permissions: a query names only clusters that its user may read."""

    records: LedgerReader
    watch: WatchSettings

    def search(
        self, query: OutsideQuery, before: Position | None, limit: int, now_us: int
    ) -> tuple[OutsidePage, Coverage]:
        page = self.records.outside(query, before=before, limit=limit)
        return page, find_coverage(page, query, self.watch, now_us)

    def find_counterpart(self, query: HistoryQuery) -> OutsideQuery | None:
        """Return what a plain `history` would select with --outside, unless its filters are about the bot's changes."""
        audit = query.audit
        is_general = query.what in {"", CHANGE} and not (query.has_role or audit.actors or audit.outcomes)
        if not is_general or audit.request or not list_readable(audit, self.watch.nodes):
            return None
        return resolve_outside(query, {}, self.watch.nodes, mine=False)

    def summarize(self, query: HistoryQuery, reader: DisplayContext, now_us: int) -> tuple[Finding, ...]:
        """Return notes for the plain history of a guest or node. Without a period, a whole log would slow it down."""
        counterpart = self.find_counterpart(query)
        if counterpart is None or not (counterpart.guest or counterpart.node):
            return ()
        days = None if counterpart.since_us or counterpart.until_us else _RECENT_DAYS
        if days:
            counterpart = replace(counterpart, since_us=now_us - days * DAY_US)
        return tuple(describe_recorded(self.records.outside(counterpart, limit=_MAX_COUNTED), days, reader))
