"""The oldest events go into a sealed file, and only those; what is left is still proved."""

from __future__ import annotations

import json
from hashlib import sha256
from pathlib import Path

import pytest
from sqlalchemy import Engine, text

from bot import verify_audit
from bot.checkpoint import Keyring, Signed, Signer
from bot.event import Event, Kind
from bot.inquiry import Inquiry
from bot.names import Secret
from bot.request import Move
from bot.store import (
    Export,
    NotRecorded,
    SqlCheckpoints,
    SqlDocket,
    SqlLedger,
    Trust,
    Verdict,
    matching,
    verified,
)
from bot.store.engine import reading, writing
from bot.store.guards import guards_missing
from bot.store.pruning import SqlPruning
from bot.text import Refused
from tests.store.conftest import now_us
from tests.store.filed import filed, moved
from tests.store.full import SIGNER
from tests.store.test_ledger import without_guards

pytestmark = pytest.mark.integration

TRUST = Trust(Keyring.of([SIGNER.public]))
LATER_US = 1 << 60


@pytest.fixture
def signed(ledger: SqlLedger, engine: Engine) -> Signed:
    """A request that ended among the first events, a checkpoint, more events, another one."""
    moved(SqlDocket(engine, now_us), filed(engine).id, Move.APPROVE, Move.CLAIM, Move.SUCCEED)
    first = SqlCheckpoints(engine, now_us).sign(SIGNER)
    for _ in range(4):
        ledger.record(Event(Kind.BOT_STARTED, "bot"))
    SqlCheckpoints(engine, now_us).sign(SIGNER)
    assert first is not None
    return first


def pruned(engine: Engine, folder: Path, feeds: tuple[str, ...] = (), signer: Signer = SIGNER) -> Path:
    pruning = SqlPruning(engine, now_us, signer, feeds)
    segment = pruning.segment(LATER_US)
    path = folder / segment.file_name
    lines = "".join(f"{line}\n" for line in Export(segment.signed, SIGNER.public).lines(engine))
    path.write_text(lines)
    pruning.seal(segment, path, sha256(lines.encode()).hexdigest(), "os/root")
    return path


def kept(engine: Engine) -> list[int]:
    return [row.seq for row in SqlLedger(engine, now_us).page(limit=500)]


def why_not(engine: Engine, feeds: tuple[str, ...] = (), signer: Signer = SIGNER) -> str:
    with pytest.raises(Refused) as refused:
        SqlPruning(engine, now_us, signer, feeds).segment(LATER_US)
    assert refused.value.text.to("fr") != refused.value.text.to("en")
    return str(refused.value)


def test_what_was_sealed_is_gone_and_all_the_rest_verifies(engine: Engine, signed: Signed, tmp_path: Path) -> None:
    size, before = signed.checkpoint.size, kept(engine)
    path = pruned(engine, tmp_path)
    assert kept(engine) == [*range(size + 1, before[-1] + 2)]
    assert verified(engine, TRUST) == Verdict(before[-1] + 1)
    with reading(engine) as connection:
        assert guards_missing(connection) == []
    last = SqlLedger(engine, now_us).row(before[-1] + 1)
    assert last is not None
    assert last.told is not None
    detail = last.told["detail"]
    assert isinstance(detail, dict)
    assert (last.kind, detail["from"], detail["to"], detail["count"]) == ("audit.pruned", 1, size, size)
    assert detail["root"] == signed.checkpoint.root
    assert verify_audit.verify(str(path), [SIGNER.public.hex()])[0] == verify_audit.WHOLE


def test_the_ledger_goes_on_and_is_pruned_again(
    engine: Engine, signed: Signed, ledger: SqlLedger, tmp_path: Path
) -> None:
    pruned(engine, tmp_path)
    ledger.record(Event(Kind.BOT_STOPPED, "bot"))
    SqlCheckpoints(engine, now_us).sign(SIGNER)
    second = pruned(engine, tmp_path)
    header = json.loads(second.read_text().splitlines()[0])
    assert header["from_seq"] == signed.checkpoint.size + 1
    assert verify_audit.verify(str(second), [SIGNER.public.hex()])[0] == verify_audit.WHOLE
    assert verified(engine, TRUST).problem is None
    SqlCheckpoints(engine, now_us).sign(SIGNER)
    assert verified(engine, TRUST) == Verdict(kept(engine)[-1])
    first = ledger.row(kept(engine)[0])
    assert first is not None
    assert ledger.problem(first) is None


def test_without_its_files_the_rest_verifies_against_what_was_signed(
    engine: Engine, signed: Signed, tmp_path: Path
) -> None:
    pruned(engine, tmp_path).unlink()
    verdict = verified(engine, TRUST)
    assert (verdict.problem, verdict.unread) == (None, signed.checkpoint.size)
    assert verified(engine).problem is None


@pytest.mark.parametrize(("is_there", "before"), [(True, "succeeded"), (False, "its end")])
@pytest.mark.parametrize("kind", [Kind.REQUEST_CREATED, Kind.REQUEST_APPROVED])
def test_what_was_over_when_it_was_sealed_does_not_begin_again(
    engine: Engine, signed: Signed, tmp_path: Path, kind: Kind, before: str, *, is_there: bool
) -> None:
    path = pruned(engine, tmp_path)
    if not is_there:
        path.unlink()
    seq = SqlLedger(engine, now_us).record(Event(kind, "T1/UEVE", request_id="abc-1"))
    assert verified(engine, TRUST).problem == f"request abc-1: {kind} cannot follow on {before} at {seq}"


def test_an_altered_file_is_named(engine: Engine, signed: Signed, tmp_path: Path) -> None:
    path = pruned(engine, tmp_path)
    path.write_text(path.read_text().replace("UALICE", "UMALLE"))
    assert "its file" in str(verified(engine, TRUST).problem)


@pytest.mark.parametrize(
    ("statement", "problem"),
    [
        ("UPDATE audit_archive SET last_us = 1", "does not end so"),
        ("UPDATE audit_archive SET last_hash = first_prev", "does not end so"),
        (f"UPDATE audit_archive SET file_sha256 = '{'a' * 64}'", "its file"),
        (f"UPDATE audit_archive SET root = '{'a' * 64}'", "its root"),
        ("UPDATE audit_archive SET from_seq = 2", "no event says"),
        ("UPDATE audit_archive SET carried = 'x'", "archive: what"),
        ("DELETE FROM audit_archive", "gap: 1 is missing"),
        ("DELETE FROM audit_event WHERE seq = (SELECT MIN(seq) FROM audit_event)", "is missing"),
    ],
)
def test_what_somebody_changes_of_an_archive_is_found(
    engine: Engine, signed: Signed, tmp_path: Path, statement: str, problem: str
) -> None:
    pruned(engine, tmp_path)
    without_guards(
        engine, *(("ALTER TABLE audit_archive DISABLE TRIGGER ALL",) if _is_postgres(engine) else ()), statement
    )
    assert problem in str(verified(engine, TRUST).problem)


@pytest.mark.parametrize(
    "altered",
    [
        "first_prev = last_hash",
        "location = '/nowhere'",
        """carried = replace(carried, '"requests": [', '"requests": ["abc-2", ')""",
    ],
)
def test_what_it_carries_on_is_held_to_its_event_also_without_its_file(
    engine: Engine, signed: Signed, tmp_path: Path, altered: str
) -> None:
    """Else a request that nobody ever asked for would be taken for an old one."""
    pruned(engine, tmp_path).unlink()
    alone = ("ALTER TABLE audit_archive DISABLE TRIGGER ALL",) if _is_postgres(engine) else ()
    without_guards(engine, *alone, f"UPDATE audit_archive SET {altered}")
    assert "no event says" in str(verified(engine, TRUST).problem)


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
def test_nothing_goes_that_is_not_sealed(engine: Engine, signed: Signed, statement: str) -> None:
    with pytest.raises(NotRecorded, match=r"append-only|not the next one"), writing(engine) as connection:
        connection.exec_driver_sql(statement)
    assert verified(engine, TRUST).problem is None


@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM audit_event WHERE seq = (SELECT MAX(to_seq) + 1 FROM audit_archive)",
        "UPDATE audit_archive SET location = 'elsewhere'",
        "DELETE FROM audit_archive",
    ],
)
def test_not_one_row_more_goes(engine: Engine, signed: Signed, tmp_path: Path, statement: str) -> None:
    pruned(engine, tmp_path)
    with pytest.raises(NotRecorded, match="append-only"), writing(engine) as connection:
        connection.execute(text(statement))


def test_what_is_left_is_exported_and_proved_one_by_one(engine: Engine, signed: Signed, tmp_path: Path) -> None:
    moved(SqlDocket(engine, now_us), filed(engine, "xyz-1").id, Move.APPROVE, Move.CLAIM, Move.SUCCEED)
    pruned(engine, tmp_path)
    checkpoints = SqlCheckpoints(engine, now_us)
    last = checkpoints.sign(SIGNER)
    assert last is not None
    for name, only in (("all", None), ("some", matching(Inquiry(request="xyz-1")))):
        path = tmp_path / name
        path.write_text("".join(f"{line}\n" for line in Export(last, SIGNER.public, only).lines(engine)))
        assert verify_audit.verify(str(path), [SIGNER.public.hex()])[0] == verify_audit.WHOLE
    assert checkpoints.receipt(1) is None
    assert checkpoints.receipt(last.checkpoint.size) is not None


def test_a_key_that_the_ledger_does_not_name_yet_takes_nothing_out(
    engine: Engine, signed: Signed, tmp_path: Path
) -> None:
    new = Signer.of(Secret("02" * 32), [SIGNER.public])
    assert "in a later checkpoint first" in why_not(engine, signer=new)
    SqlCheckpoints(engine, now_us).sign(new)
    pruned(engine, tmp_path, signer=new).unlink()
    assert verified(engine, Trust(new.keyring)).problem is None
    assert verified(engine).problem is None
    assert "signed by an unknown key" in str(verified(engine, TRUST).problem)
