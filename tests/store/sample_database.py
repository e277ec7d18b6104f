"""A SQLite database with rows in every table."""

from dataclasses import asdict
from pathlib import Path

from sqlalchemy import Engine, insert

from bot.approvals.messages import InboundCommand
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, StepRun, Trigger
from bot.core.action import Severity
from bot.core.events import Event, EventType
from bot.core.identity import Account
from bot.core.names import Secret
from bot.ledger.checkpoint import Signer
from bot.ledger.formats.cursor import FeedCursor
from bot.services.measures.record import load_record
from bot.services.monitoring.snoozes import SNOOZE, Snooze
from bot.store import (
    SignedExport,
    SqlAnchoring,
    SqlCheckpoints,
    SqlDrafts,
    SqlFeedCursors,
    SqlInbox,
    SqlLedger,
    SqlRequestRepository,
    SqlSnapshotRepository,
    open_engine,
)
from bot.store.db import tables
from bot.store.db.engine import write_tx
from bot.store.ledger.archives import hash_file
from bot.store.ledger.retention import SqlPruning
from tests.store.conftest import now_us
from tests.store.sample_requests import apply_triggers, full_update, store_request

SIGNER = Signer.of(Secret("01" * 32))


def fill(url: str) -> None:
    engine = open_engine(url)
    record_activity(engine)
    SqlSnapshotRepository(engine, now_us).take("prod", 0)
    SqlDrafts(engine, now_us).put(Account("T1", "U1"), "prod", "a choice")
    snooze = Snooze("prod", SNOOZE, "off pve04", "node.offline", Severity.WARNING, "alice", "café", 1, 2**52)
    with write_tx(engine) as connection:
        connection.execute(insert(tables.snooze).values(asdict(snooze)))
    load_record(SqlRequestRepository(engine, now_us), "prod")
    engine.dispose()


def record_activity(engine: Engine) -> None:
    """Store an approved, a pending and a failed request, with commands, checkpoints and cursors."""
    requests, ledger = SqlRequestRepository(engine, now_us), SqlLedger(engine, now_us)
    inbox, checkpoints = SqlInbox(engine, now_us), SqlCheckpoints(engine, now_us)
    checkpoints.sign(SIGNER)
    requests.change(store_request(engine, "r1").id, lambda now, _at_us: full_update(now))
    store_request(engine, "r2", cluster="other")
    apply_triggers(requests, store_request(engine, "r3", cluster="third").id, Trigger.APPROVE, Trigger.CLAIM)
    step = StepRun(0, Progress.FAILED, 1, "boot-2", exit=1, output="café \\ \t 🎉\n", started_us=8, finished_us=9)
    requests.change("r3", lambda _now, _at_us: RequestUpdate("bot", step=step))
    apply_triggers(requests, "r3", Trigger.FAIL)
    for key in ("k1", "k2"):
        inbox.put(InboundCommand(key, "status «é»", Account("T1", "U1"), "slack", 7))
    ledger.record(
        Event(EventType.COMMAND_ANSWERED, "T1/U1", "prod", "status", outcome="good", detail={"line": "é\u2028\\N"})
    )
    checkpoints.sign(SIGNER)
    anchoring = SqlAnchoring(engine, now_us)
    anchoring.cursor_if_due("webhook")
    anchoring.mark_delivered("webhook", 1)
    ledger.record(Event(EventType.BOT_STOPPED, "bot"))
    checkpoints.sign(SIGNER)
    last = ledger.row(3)
    assert last is not None
    SqlFeedCursors(engine).move("siem", FeedCursor(), FeedCursor(3, last.hash, 3, last.hash))


def prune(url: str, folder: Path) -> None:
    """Archive the events before the first request."""
    engine = open_engine(url)
    pruning = SqlPruning(engine, now_us, SIGNER, ("siem",))
    segment = pruning.segment(1 << 60)
    path = folder / segment.file_name
    path.write_text("".join(f"{line}\n" for line in SignedExport(segment.signed, SIGNER.public).lines(engine)))
    pruning.seal(segment, path, hash_file(path), "os/root")
    engine.dispose()
