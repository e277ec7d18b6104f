"""Pruning archives only the oldest events, and the rest still verifies."""

import json
from pathlib import Path

import pytest
from sqlalchemy import Engine, text

from bot.approvals.request import Trigger
from bot.core.events import Event, EventType
from bot.core.names import Secret
from bot.ledger import verify_audit
from bot.ledger.checkpoint import SignedCheckpoint, Signer
from bot.ledger.query import AuditQuery
from bot.store import (
    SignedExport,
    SqlCheckpoints,
    SqlLedger,
    SqlRequestRepository,
    StorageError,
    TrustSources,
    VerificationResult,
    query_condition,
    verify_database,
)
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.triggers import find_trigger_mismatches
from tests.store.conftest import now_us
from tests.store.ledger import retention_helpers
from tests.store.ledger.chain_helpers import without_guards
from tests.store.ledger.retention_helpers import TRUST, kept, pruned, why_not
from tests.store.sample_database import SIGNER
from tests.store.sample_requests import apply_triggers, store_request

signed = retention_helpers.signed

pytestmark = pytest.mark.integration


def test_archived_events_are_removed_and_rest_verifies(
    engine: Engine, signed: SignedCheckpoint, tmp_path: Path
) -> None:
    size, before = signed.checkpoint.size, kept(engine)
    path = pruned(engine, tmp_path)
    assert kept(engine) == [*range(size + 1, before[-1] + 2)]
    assert verify_database(engine, TRUST) == VerificationResult(before[-1] + 1)
    with read_tx(engine) as connection:
        assert find_trigger_mismatches(connection) == []
    last = SqlLedger(engine, now_us).row(before[-1] + 1)
    assert last is not None
    assert last.parsed_body is not None
    detail = last.parsed_body["detail"]
    assert isinstance(detail, dict)
    assert (last.kind, detail["from"], detail["to"], detail["count"]) == ("audit.pruned", 1, size, size)
    assert detail["root"] == signed.checkpoint.root
    assert verify_audit.verify(str(path), [SIGNER.public.hex()])[0] == verify_audit.INTACT


def test_the_ledger_goes_on_and_is_pruned_again(
    engine: Engine, signed: SignedCheckpoint, ledger: SqlLedger, tmp_path: Path
) -> None:
    pruned(engine, tmp_path)
    ledger.record(Event(EventType.BOT_STOPPED, "bot"))
    SqlCheckpoints(engine, now_us).sign(SIGNER)
    second = pruned(engine, tmp_path)
    header = json.loads(second.read_text().splitlines()[0])
    assert header["from_seq"] == signed.checkpoint.size + 1
    assert verify_audit.verify(str(second), [SIGNER.public.hex()])[0] == verify_audit.INTACT
    assert verify_database(engine, TRUST).problem is None
    SqlCheckpoints(engine, now_us).sign(SIGNER)
    assert verify_database(engine, TRUST) == VerificationResult(kept(engine)[-1])
    first = ledger.row(kept(engine)[0])
    assert first is not None
    assert ledger.problem(first) is None


def test_ledger_verifies_against_checkpoint_without_archive_files(
    engine: Engine, signed: SignedCheckpoint, tmp_path: Path
) -> None:
    pruned(engine, tmp_path).unlink()
    verdict = verify_database(engine, TRUST)
    assert (verdict.problem, verdict.unread) == (None, signed.checkpoint.size)
    assert verify_database(engine).problem is None


@pytest.mark.parametrize(("is_there", "before"), [(True, "succeeded"), (False, "its end")])
@pytest.mark.parametrize("kind", [EventType.REQUEST_CREATED, EventType.REQUEST_APPROVED])
def test_archived_ended_request_cannot_restart(
    engine: Engine, signed: SignedCheckpoint, tmp_path: Path, kind: EventType, before: str, *, is_there: bool
) -> None:
    path = pruned(engine, tmp_path)
    if not is_there:
        path.unlink()
    seq = SqlLedger(engine, now_us).record(Event(kind, "T1/UEVE", request_id="abc-1"))
    assert verify_database(engine, TRUST).problem == f"request abc-1: {kind} cannot follow {before} at {seq}"


def test_an_altered_file_is_named(engine: Engine, signed: SignedCheckpoint, tmp_path: Path) -> None:
    path = pruned(engine, tmp_path)
    path.write_text(path.read_text().replace("UALICE", "UMALLE"))
    assert "its file" in str(verify_database(engine, TRUST).problem)


@pytest.mark.parametrize(
    ("statement", "problem"),
    [
        ("UPDATE audit_archive SET last_us = 1", "its end does not match"),
        ("UPDATE audit_archive SET last_hash = first_prev", "its end does not match"),
        (f"UPDATE audit_archive SET file_sha256 = '{'a' * 64}'", "its file"),
        (f"UPDATE audit_archive SET root = '{'a' * 64}'", "its root"),
        ("UPDATE audit_archive SET from_seq = 2", "no matching seal event"),
        ("UPDATE audit_archive SET carried = 'x'", "archive: its database record"),
        ("DELETE FROM audit_archive", "gap: 1 is missing"),
        ("DELETE FROM audit_event WHERE seq = (SELECT MIN(seq) FROM audit_event)", "is missing"),
    ],
)
def test_archive_tampering_is_detected(
    engine: Engine, signed: SignedCheckpoint, tmp_path: Path, statement: str, problem: str
) -> None:
    pruned(engine, tmp_path)
    without_guards(
        engine, *(("ALTER TABLE audit_archive DISABLE TRIGGER ALL",) if _is_postgres(engine) else ()), statement
    )
    assert problem in str(verify_database(engine, TRUST).problem)


@pytest.mark.parametrize(
    "altered",
    [
        "first_prev = last_hash",
        "location = '/nowhere'",
        """carried = replace(carried, '"requests": [', '"requests": ["abc-2", ')""",
    ],
)
def test_archive_row_is_checked_against_seal_event_without_file(
    engine: Engine, signed: SignedCheckpoint, tmp_path: Path, altered: str
) -> None:
    """Otherwise a forged request could pass as an archived one."""
    pruned(engine, tmp_path).unlink()
    alone = ("ALTER TABLE audit_archive DISABLE TRIGGER ALL",) if _is_postgres(engine) else ()
    without_guards(engine, *alone, f"UPDATE audit_archive SET {altered}")
    assert "no matching seal event" in str(verify_database(engine, TRUST).problem)


def _is_postgres(engine: Engine) -> bool:
    return engine.dialect.name == "postgresql"


INSERT = (
    "INSERT INTO audit_archive (to_seq, from_seq, first_prev, last_hash, last_us, root, file_sha256, location, carried)"
    " SELECT c.size, {first}, {prev}, c.head_hash, e.at_us, {root}, '', '', '{{}}' FROM audit_checkpoint c"
    " JOIN audit_event e ON e.seq = c.size WHERE c.number = {number}"
)
GENESIS = f"'{'0' * 64}'"


@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM audit_event",
        "DELETE FROM audit_event WHERE seq = 1",
        INSERT.format(first=2, prev=GENESIS, root="c.root", number=1),
        INSERT.format(first=1, prev="c.root", root="c.root", number=1),
        INSERT.format(first=1, prev=GENESIS, root="c.head_hash", number=1),
        INSERT.format(first=1, prev=GENESIS, root="c.root", number=2),
    ],
)
def test_unsealed_events_cannot_be_deleted(engine: Engine, signed: SignedCheckpoint, statement: str) -> None:
    with pytest.raises(StorageError, match=r"append-only|not the next one"), write_tx(engine) as connection:
        connection.exec_driver_sql(statement)
    assert verify_database(engine, TRUST).problem is None


@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM audit_event WHERE seq = (SELECT MAX(to_seq) + 1 FROM audit_archive)",
        "UPDATE audit_archive SET location = 'elsewhere'",
        "DELETE FROM audit_archive",
    ],
)
def test_ledger_stays_append_only_after_pruning(
    engine: Engine, signed: SignedCheckpoint, tmp_path: Path, statement: str
) -> None:
    pruned(engine, tmp_path)
    with pytest.raises(StorageError, match="append-only"), write_tx(engine) as connection:
        connection.execute(text(statement))


def test_remaining_events_export_with_individual_proofs(
    engine: Engine, signed: SignedCheckpoint, tmp_path: Path
) -> None:
    apply_triggers(
        SqlRequestRepository(engine, now_us),
        store_request(engine, "xyz-1").id,
        Trigger.APPROVE,
        Trigger.CLAIM,
        Trigger.SUCCEED,
    )
    pruned(engine, tmp_path)
    checkpoints = SqlCheckpoints(engine, now_us)
    last = checkpoints.sign(SIGNER)
    assert last is not None
    for name, only in (("all", None), ("some", query_condition(engine, AuditQuery(request="xyz-1")))):
        path = tmp_path / name
        path.write_text("".join(f"{line}\n" for line in SignedExport(last, SIGNER.public, only).lines(engine)))
        assert verify_audit.verify(str(path), [SIGNER.public.hex()])[0] == verify_audit.INTACT
    assert checkpoints.receipt(1) is None
    assert checkpoints.receipt(last.checkpoint.size) is not None


def test_unannounced_key_cannot_prune(engine: Engine, signed: SignedCheckpoint, tmp_path: Path) -> None:
    new = Signer.of(Secret("02" * 32), [SIGNER.public])
    assert "a later checkpoint is needed first" in why_not(engine, signer=new)
    SqlCheckpoints(engine, now_us).sign(new)
    pruned(engine, tmp_path, signer=new).unlink()
    assert verify_database(engine, TrustSources(new.keyring)).problem is None
    assert verify_database(engine).problem is None
    assert "signed by an unknown key" in str(verify_database(engine, TRUST).problem)
