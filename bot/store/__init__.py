"""Persistence on SQLite or PostgreSQL.

Each subpackage imports only those after it: `admin` (maintenance commands), `repositories` (working state), `ledger`
(the audit log) and `db` (connections and schema).

The imports here are lazy, so that a module of the store loads only what it uses. The trusted core depends on that
(docs/security.md), and so does the start of `audit` and `db` commands.
"""

lazy from bot.ledger.trust import LedgerIntegrityError
lazy from bot.store.admin.migrate import (
    CurrentSchema,
    EmptySchema,
    OutdatedSchema,
    UnknownSchema,
    inspect_schema,
    open_checked_engine,
    require_current_schema,
    upgrade,
)
lazy from bot.store.admin.recover import Recovery
lazy from bot.store.admin.relocation import reopen, require_not_moved
lazy from bot.store.db.clock import clock_lag_us, earliest_time_us, last_event_us
lazy from bot.store.db.engine import open_engine
lazy from bot.store.db.errors import StorageError
lazy from bot.store.db.outbox import SqlOutbox
lazy from bot.store.db.process_lock import DatabaseInUseError, ProcessLock
lazy from bot.store.ledger.anchoring import SqlAnchoring
lazy from bot.store.ledger.chain import LedgerRow, VerificationResult, check_head, last_event_seq
lazy from bot.store.ledger.checkpoints import SqlCheckpoints
lazy from bot.store.ledger.config_history import record_config_changes
lazy from bot.store.ledger.export import SignedExport, stream_records
lazy from bot.store.ledger.feed_cursors import LedgerDivergedError, SqlFeedCursors
lazy from bot.store.ledger.outside_progress import SqlOutsideProgress
lazy from bot.store.ledger.queries import SqlRecords, query_condition
lazy from bot.store.ledger.repository import SqlLedger
lazy from bot.store.ledger.restore_gate import RestoreGate
lazy from bot.store.ledger.verify import ProgressCallback, verify_database
lazy from bot.store.ledger.verify_scan import TrustSources
lazy from bot.store.repositories.cards import SqlCards
lazy from bot.store.repositories.drafts import SqlDrafts
lazy from bot.store.repositories.inbox import SqlInbox, release_claims
lazy from bot.store.repositories.metrics import StoreMetrics
lazy from bot.store.repositories.requests import ApprovalHook, SqlRequestRepository, find_corrupt_requests
lazy from bot.store.repositories.snapshots import SqlSnapshotRepository
lazy from bot.store.repositories.snoozes import SqlSnoozeRepository

__all__ = [
    "ApprovalHook",
    "CurrentSchema",
    "DatabaseInUseError",
    "EmptySchema",
    "LedgerDivergedError",
    "LedgerIntegrityError",
    "LedgerRow",
    "OutdatedSchema",
    "ProcessLock",
    "ProgressCallback",
    "Recovery",
    "RestoreGate",
    "SignedExport",
    "SqlAnchoring",
    "SqlCards",
    "SqlCheckpoints",
    "SqlDrafts",
    "SqlFeedCursors",
    "SqlInbox",
    "SqlLedger",
    "SqlOutbox",
    "SqlOutsideProgress",
    "SqlRecords",
    "SqlRequestRepository",
    "SqlSnapshotRepository",
    "SqlSnoozeRepository",
    "StorageError",
    "StoreMetrics",
    "TrustSources",
    "UnknownSchema",
    "VerificationResult",
    "check_head",
    "clock_lag_us",
    "earliest_time_us",
    "find_corrupt_requests",
    "inspect_schema",
    "last_event_seq",
    "last_event_us",
    "open_checked_engine",
    "open_engine",
    "query_condition",
    "record_config_changes",
    "release_claims",
    "reopen",
    "require_current_schema",
    "require_not_moved",
    "stream_records",
    "upgrade",
    "verify_database",
]
