"""Upgrade and open the configured database, for shell commands."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace

from sqlalchemy import Engine

from bot import store
from bot.app.factories.people import ShellDirectory, shell_account
from bot.config.loader import Config, database_url
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.identity import Account, MembershipStatus
from bot.services.clock import advance_to, now_us
lazy from bot.app.factories import checkpoints


def upgrade(config: Config) -> tuple[str, ...]:
    """Create or upgrade the database, and return the applied revisions."""
    return store.upgrade(database_url(config), now_us)


def anchor_new_events(config: Config, engine: Engine, *, reads_too: bool = False) -> None:
    """Cover the newest events in `audit.file` before this process ends, so that their loss would be noticed.

    This is best effort: `check` and the running bot report a file or a key that cannot be used.
    """
    file = config.audit.file
    if config.audit.key and file and (os.access(file, os.W_OK) or os.access(file.parent, os.W_OK)):
        with suppress(UserError):
            checkpoints.anchor_new_events(config, engine, reads_too=reads_too)


def require_head(config: Config) -> None:
    """Raise `UserError` unless the database has this version's tables and triggers."""
    store.require_current_schema(database_url(config))


@dataclass(frozen=True)
class LedgerSession:
    """Ledger access for CLI commands, which read and append while the bot may be running."""

    config: Config
    ledger: store.SqlLedger

    @classmethod
    @contextmanager
    def open(cls, config: Config) -> Iterator[LedgerSession]:
        """Open the ledger. Raise `UserError` unless the database is up to date and writable."""
        engine = store.open_checked_engine(database_url(config))
        try:
            advance_to(store.earliest_time_us(engine))
            before = store.last_event_seq(engine)
            try:
                yield cls(config, store.SqlLedger(engine, now_us))
            finally:
                with suppress(UserError):
                    if config.audit.sign_promptly and store.last_event_seq(engine) != before:
                        anchor_new_events(config, engine)
        finally:
            engine.dispose()

    def record_read(self, account: Account, what: str) -> None:
        """Record that the ledger was read."""
        self.record_own(Event(EventType.AUDIT_READ, str(account), outcome="answered", detail={"what": what}))

    def record_own(self, event: Event) -> None:
        """Record an event of the shell user, with the person who has that login now."""
        user = ShellDirectory(self.config).who(shell_account())
        if user.standing is MembershipStatus.OPERATOR:
            event = replace(event, detail={**event.detail, "name": user.name})
        self.ledger.record(event)
