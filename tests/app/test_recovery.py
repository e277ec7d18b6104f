"""A restored database is read-only until an owner recovers it, and its old requests never run."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from sqlalchemy import Engine

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Trigger
from bot.connectors.anchors import FileAnchor
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.names import Secret
from bot.ledger import verify_audit
from bot.ledger.checkpoint import Keyring, SignedCheckpoint, Signer
from bot.store import (
    Recovery,
    RestoreGate,
    SignedExport,
    SqlCheckpoints,
    SqlLedger,
    SqlRequestRepository,
    TrustSources,
    open_engine,
    verify_database,
)
from tests.conftest import noon_us
from tests.store.ledger.test_chain import without_guards
from tests.store.ledger.test_tampering_backup import backup
from tests.store.sample_requests import apply_triggers, store_request

SIGNER, OTHER = Signer.of(Secret("01" * 32)), Signer.of(Secret("02" * 32))
KEYS = Keyring.of([SIGNER.public])


@pytest.fixture
def anchor(tmp_path: Path) -> FileAnchor:
    return FileAnchor(tmp_path / "anchors.jsonl")


def sign(engine: Engine, anchor: FileAnchor, signer: Signer = SIGNER) -> SignedCheckpoint:
    signed = SqlCheckpoints(engine, noon_us).sign(signer)
    assert signed
    anchor.append([signed])
    return signed


def gate(engine: Engine, anchor: FileAnchor) -> RestoreGate:
    return RestoreGate(engine, anchor.last, KEYS)


@pytest.fixture
def old(engine: Engine, anchor: FileAnchor, sqlite_url: str, tmp_path: Path) -> Iterator[Engine]:
    """Restore an older database with a pending, an approved and a running request."""
    for number, moves in enumerate(((), (Trigger.APPROVE,), (Trigger.APPROVE, Trigger.CLAIM))):
        store_request(engine, f"r{number}", cluster=f"c{number}")
        apply_triggers(SqlRequestRepository(engine, noon_us), f"r{number}", *moves) if moves else None
    sign(engine, anchor)
    with backup(engine, sqlite_url, tmp_path) as made:
        sign(engine, anchor)  # when nothing had happened
        SqlLedger(engine, noon_us).record(Event(EventType.BOT_STARTED, "bot"))
        sign(engine, anchor)
        yield made


def test_a_database_that_has_all_is_open_and_so_is_one_of_which_nothing_is_kept(
    engine: Engine, anchor: FileAnchor
) -> None:
    assert gate(engine, anchor).is_open()
    sign(engine, anchor)
    assert gate(engine, anchor).is_open()


def test_one_that_was_signed_is_not_while_what_is_kept_elsewhere_is_away(engine: Engine, anchor: FileAnchor) -> None:
    away = RestoreGate(engine, anchor.last, KEYS, lambda: anchor.missing)
    assert away.is_open()
    again = RestoreGate(engine, anchor.last, KEYS, lambda: anchor.missing)
    SqlCheckpoints(engine, noon_us).sign(SIGNER)
    assert "is missing" in str(again.reason())
    anchor.path.touch()
    assert again.is_open()


def test_one_that_has_more_than_the_file_is_open(engine: Engine, anchor: FileAnchor) -> None:
    sign(engine, anchor)
    SqlCheckpoints(engine, noon_us).sign(SIGNER)
    assert gate(engine, anchor).is_open()


def test_an_older_one_is_not_and_says_what_to_do(old: Engine, anchor: FileAnchor) -> None:
    with pytest.raises(UserError, match="audit recover"):
        gate(old, anchor).require()


def test_one_that_went_its_own_way_is_not_open_either(old: Engine, anchor: FileAnchor) -> None:
    for _ in range(5):
        SqlCheckpoints(old, noon_us).sign(SIGNER)
    assert not gate(old, anchor).is_open()


def test_what_is_kept_by_another_key_or_cannot_be_read_opens_nothing(
    engine: Engine, anchor: FileAnchor, tmp_path: Path
) -> None:
    sign(engine, anchor, OTHER)
    assert "audit.former_keys" in str(gate(engine, anchor).reason())
    assert not gate(engine, FileAnchor(tmp_path)).is_open()


def test_one_that_is_written_anew_while_it_is_in_use_is_shut(engine: Engine, anchor: FileAnchor) -> None:
    sign(engine, anchor)
    lasting = gate(engine, anchor)
    assert lasting.is_open()
    without_guards(engine, "DELETE FROM audit_checkpoint")
    with pytest.raises(UserError, match="audit recover"):
        lasting.require_now()
    assert not lasting.is_open()
    with pytest.raises(UserError, match="audit recover"):
        lasting.require()


def unsigned(signed: SignedCheckpoint, number: int) -> SignedCheckpoint:
    return SignedCheckpoint(replace(signed.checkpoint, number=number), "00" * 64)


def test_one_in_use_stays_open_while_nobody_can_tell(engine: Engine, anchor: FileAnchor) -> None:
    signed, lasting = sign(engine, anchor), gate(engine, anchor)
    assert lasting.is_open()
    anchor.append([unsigned(signed, 10**9)])
    assert lasting.is_open()
    assert not gate(engine, anchor).is_open()


def test_one_in_use_stays_open_while_the_database_is_away(engine: Engine, anchor: FileAnchor, sqlite_url: str) -> None:
    sign(engine, anchor)
    lasting = gate(engine, anchor)
    assert lasting.is_open()
    engine.dispose()
    Path(sqlite_url.removeprefix("sqlite:///")).unlink()
    assert lasting.is_open()
    assert not gate(engine, anchor).is_open()


@pytest.mark.parametrize("number", [10**6, 2**53 - 1])
def test_what_nobody_signed_is_not_taken_for_lost(old: Engine, anchor: FileAnchor, number: int) -> None:
    before = SqlLedger(old, noon_us).verify().rows
    anchor.append([unsigned([*anchor.all()][-1], number)])
    with pytest.raises(UserError, match="invalid signature"):
        recovered(old, anchor)
    assert SqlLedger(old, noon_us).verify().rows == before


def test_while_it_is_in_doubt_no_request_is_changed_or_filed(old: Engine, anchor: FileAnchor) -> None:
    requests = SqlRequestRepository(old, noon_us, require=gate(old, anchor).require)
    before = SqlLedger(old, noon_us).verify().rows
    with pytest.raises(UserError, match="Changes are disabled"):
        requests.change("r1", lambda _now, _at_us: RequestUpdate())
    with pytest.raises(UserError, match="Changes are disabled"):
        requests.require_open()
    assert requests.get("r1")
    assert SqlLedger(old, noon_us).verify().rows == before


def recovered(old: Engine, anchor: FileAnchor) -> SignedCheckpoint:
    made = Recovery(old, noon_us, SqlRequestRepository(old, noon_us), [*anchor.all()]).recover("os/root", SIGNER)
    anchor.append([made])
    return made


def test_after_it_was_taken_on_no_old_approval_is_alive(old: Engine, anchor: FileAnchor) -> None:
    lasting = gate(old, anchor)
    assert not lasting.is_open()
    recovered(old, anchor)
    requests = SqlRequestRepository(old, noon_us, require=lasting.require)
    found = {f"r{number}": requests.get(f"r{number}") for number in range(3)}
    assert {id_: one.state for id_, one in found.items() if one} == {
        "r0": State.SUPERSEDED,
        "r1": State.SUPERSEDED,
        "r2": State.INDETERMINATE,
    }
    requests.require_open()  # also in a bot that has run all the time


def test_a_break_glass_that_may_have_run_in_what_is_lost_is_to_be_reviewed(old: Engine, anchor: FileAnchor) -> None:
    requests = SqlRequestRepository(old, noon_us)
    requests.change("r1", lambda _now, _at_us: RequestUpdate(fields={"by_glass": True}))
    recovered(old, anchor)
    assert requests.unreviewed() == "r1"


def test_the_ledger_says_what_is_lost_and_is_whole_with_all_anchors(old: Engine, anchor: FileAnchor) -> None:
    made = recovered(old, anchor)
    assert made.checkpoint.number == 4
    [row] = SqlLedger(old, noon_us).page(kind=EventType.AUDIT_RECOVERED)
    assert row.parsed_body
    detail = row.parsed_body["detail"]
    assert isinstance(detail, dict)
    assert (row.actor, detail["kept_number"], detail["lost_number"]) == ("os/root", 1, 3)
    sign(old, anchor)
    assert verify_database(old, TrustSources(KEYS, [*anchor.all()])).problem is None


def test_without_that_event_the_same_anchors_accuse(old: Engine, anchor: FileAnchor) -> None:
    problem = verify_database(old, TrustSources(KEYS, [*anchor.all()])).problem
    assert problem == "checkpoint 2 differs from its anchor"


def test_what_was_lost_before_stays_lost_and_is_not_lost_again(old: Engine, anchor: FileAnchor, tmp_path: Path) -> None:
    """A second backup is restored after the first was recovered."""
    recovered(old, anchor)
    (tmp_path / "again").mkdir()
    with old.connect() as connection:
        connection.exec_driver_sql("COMMIT")
        connection.exec_driver_sql(f"VACUUM INTO '{tmp_path}/again/bot.db'")
    SqlLedger(old, noon_us).record(Event(EventType.BOT_STARTED, "bot"))
    sign(old, anchor)
    again = open_engine(f"sqlite:///{tmp_path}/again/bot.db")
    assert not gate(again, anchor).is_open()
    recovered(again, anchor)
    assert gate(again, anchor).is_open()
    assert verify_database(again, TrustSources(KEYS, [*anchor.all()])).problem is None
    exported = tmp_path / "export.jsonl"
    exported.write_text("".join(f"{line}\n" for line in SignedExport([*anchor.all()][-1], SIGNER.public).lines(again)))
    code, said = verify_audit.verify(str(exported), [SIGNER.public.hex()], [str(anchor.path)])
    assert (code, "skipped anchors 3, 5, lost in a restore" in said) == (0, True), said
    again.dispose()
