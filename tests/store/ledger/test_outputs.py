"""Step output is bound to its event, and erasing it leaves only the erasure event."""

from hashlib import sha256
from pathlib import Path

import pytest
from sqlalchemy import Engine, select, update

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, StepRun, Trigger
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.ledger import verify_audit
from bot.ledger.query import AuditQuery
from bot.store import (
    SignedExport,
    SqlCheckpoints,
    SqlLedger,
    SqlRequestRepository,
    TrustSources,
    query_condition,
    verify_database,
)
from bot.store.admin.erase import erase_output
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.tables import audit_blob, card
from bot.store.ledger.holds import place_hold, release_hold
from bot.store.ledger.outputs import TAIL_CHARS
from tests.store.conftest import now_us
from tests.store.ledger.chain_helpers import without_guards
from tests.store.ledger.outputs_helpers import WORDS, ended
from tests.store.ledger.retention_helpers import pruned
from tests.store.sample_database import SIGNER
from tests.store.sample_requests import apply_triggers, store_request


def finished(engine: Engine, id_: str = "abc-1") -> list[int]:
    rows = SqlLedger(engine, now_us).page(kind=EventType.RUN_FINISHED, request=id_)
    return [row.seq for row in rows]


def problem(engine: Engine) -> str | None:
    return verify_database(engine).problem


def blobs(engine: Engine) -> list[tuple[str, bytes | None, bytes | None]]:
    with read_tx(engine) as connection:
        rows = connection.execute(select(audit_blob).order_by(audit_blob.c.digest)).all()
    return [(row.digest, row.salt, row.content) for row in rows]


def test_output_is_stored_in_full_and_event_does_not_reveal_it(engine: Engine) -> None:
    ended(engine, steps=2)
    (one, salt, content), (two, *_) = blobs(engine)
    assert content == WORDS.encode()
    assert salt is not None
    assert one == sha256(salt + WORDS.encode()).hexdigest() != two
    bodies = "".join(row.body for row in SqlLedger(engine, now_us).page(limit=100))
    assert one in bodies
    assert sha256(WORDS.encode()).hexdigest() not in bodies
    assert problem(engine) is None


def test_card_has_output_tail_and_blob_has_full_output(engine: Engine) -> None:
    output = f"begin{'é' * TAIL_CHARS}"
    request = ended(engine, output).get("abc-1")
    assert request is not None
    assert request.steps[0].output == "é" * TAIL_CHARS
    [(_, _, content)] = blobs(engine)
    assert content == output.encode()
    assert problem(engine) is None


def test_erased_output_leaves_files_and_ledger_stays_intact(engine: Engine, tmp_path: Path) -> None:
    requests = ended(engine, WORDS * 1000, steps=3)
    requests.change(
        "abc-1", lambda _now, _at_us: RequestUpdate(heard=(1, WORDS))
    )  # as while it ran; what it is is put back
    requests.change("abc-1", lambda now, _at_us: RequestUpdate(heard=(1, now.steps[0].output)))
    assert erase_output(engine, "abc-1", "a password", "os/root", now_us)
    assert all(WORDS.encode() not in path.read_bytes() for path in tmp_path.iterdir())
    request = requests.get("abc-1")
    assert request is not None
    assert [step.output for step in request.steps] == [""] * 3
    assert [one[1:] for one in blobs(engine)] == [(None, None)] * 3
    [event] = SqlLedger(engine, now_us).page(kind=EventType.OUTPUT_ERASED)
    assert event.parsed_body is not None
    assert (event.actor, event.request_id, event.cluster) == ("os/root", "abc-1", "abc-1")
    assert event.parsed_body["detail"] == {"steps": [0, 1, 2], "why": "a password"}
    assert problem(engine) is None
    with read_tx(engine) as connection:  # people see it no longer: its card is drawn anew
        assert connection.execute(select(card.c.due_us)).scalar_one() is not None


def test_erasing_one_step_keeps_others(engine: Engine) -> None:
    requests = ended(engine, steps=3)
    erase_output(engine, str(finished(engine)[1]), "a password", "os/root", now_us)
    request = requests.get("abc-1")
    assert request is not None
    assert [step.output for step in request.steps] == [WORDS, "", WORDS]
    assert sorted(str(one[2]) for one in blobs(engine)) == ["None", str(WORDS.encode()), str(WORDS.encode())]
    assert problem(engine) is None
    erase_output(engine, "abc-1", "the rest", "os/root", now_us)
    assert problem(engine) is None


def test_missing_held_or_running_output_is_not_erased(engine: Engine) -> None:
    ended(engine)
    ended(engine, "", "silent")
    apply_triggers(
        SqlRequestRepository(engine, now_us),
        store_request(engine, "runs", cluster="runs").id,
        Trigger.APPROVE,
        Trigger.CLAIM,
    )
    for what in ("none", "1", "99999", "silent", str(finished(engine, "silent")[0])):
        with pytest.raises(UserError, match="No stored output"):
            erase_output(engine, what, "why", "os/root", now_us)
    with pytest.raises(UserError, match="is still running"):
        erase_output(engine, "runs", "why", "os/root", now_us)
    for held in ("abc-1", "2"):
        place_hold(engine, held, "case 7", "os/root", now_us)
        with pytest.raises(UserError, match=f"{held} is on hold"):
            erase_output(engine, "abc-1", "why", "os/root", now_us)
        release_hold(engine, held, "closed", "os/root", now_us)
    later = SqlLedger(engine, now_us).record(Event(EventType.BOT_STARTED, "bot"))
    place_hold(engine, str(later), "case 8", "os/root", now_us)
    erase_output(engine, "abc-1", "why", "os/root", now_us)
    with pytest.raises(UserError, match="No stored output"):
        erase_output(engine, "abc-1", "why", "os/root", now_us)
    assert problem(engine) is None


def test_export_includes_provable_output_only_on_request(engine: Engine, tmp_path: Path) -> None:
    ended(engine, steps=2)
    erase_output(engine, str(finished(engine)[0]), "why", "os/root", now_us)
    signed, path = SqlCheckpoints(engine, now_us).sign(SIGNER), tmp_path / "export.jsonl"
    assert signed is not None
    for only in (None, query_condition(engine, AuditQuery(request="abc-1"))):
        without, lines = (
            "".join(f"{line}\n" for line in SignedExport(signed, SIGNER.public, only, has_outputs=one).lines(engine))
            for one in (False, True)
        )
        assert (without.count(WORDS), lines.count(WORDS)) == (0, 1)
        path.write_text(lines)
        assert verify_audit.verify(str(path), [SIGNER.public.hex()])[0] == verify_audit.INTACT
        moved_on = lines.replace(f'","text":"{WORDS}', f'{WORDS[:7].encode().hex()}","text":"{WORDS[7:]}')
        for altered in (lines.replace(WORDS, "nobody was here"), lines.replace('"salt":"', '"salt":"00'), moved_on):
            path.write_text(altered)
            code, output = verify_audit.verify(str(path), [SIGNER.public.hex()])
            assert (code, output) == (
                verify_audit.BROKEN,
                f"broken: step output altered at {finished(engine)[1]}",
            )


GONE = "salt = NULL, content = NULL, erased_us = 5"


@pytest.mark.parametrize(
    ("statement", "found"),
    [
        ("UPDATE audit_blob SET content = salt", "step 1: output has been altered"),
        (f"UPDATE audit_blob SET {GONE}", "step 1: output was erased without an erase event"),
        (f"UPDATE audit_blob SET {GONE}; UPDATE request_step SET said = ''", "was erased without an erase event"),
        ("UPDATE request_step SET said = 'x'", "step 1: output has been altered"),
        ("DELETE FROM audit_blob", "step 1: output is missing"),
        (f"UPDATE audit_blob SET digest = '{'a' * 64}'", "step 1: output is missing"),
        ("UPDATE audit_blob SET request_id = 'none'", "step 1: output is missing"),
        (
            f"INSERT INTO audit_blob VALUES ('{'a' * 64}', 'abc-1', 1, NULL, NULL, 5)",
            f"no event records step output {'a' * 64}",
        ),
        (f"INSERT INTO audit_blob VALUES ('{'a' * 64}', 'none', 1, NULL, NULL, 5)", "request none: its row is missing"),
    ],
)
def test_output_tampering_is_reported(engine: Engine, statement: str, found: str) -> None:
    ended(engine)
    without_guards(engine, *statement.split("; "))
    assert found in str(problem(engine))


def ended_twice(engine):
    """A request with two steps, whose first result was stored again, as releases before 0.10.0 could."""
    requests = SqlRequestRepository(engine, now_us)
    apply_triggers(requests, store_request(engine, "abc-1", steps=2).id, Trigger.APPROVE, Trigger.CLAIM)
    for number in (0, 0, 1):
        step = StepRun(number, Progress.DONE, 1, "boot-1", 0, WORDS, 7, 9)
        requests.change("abc-1", lambda _now, _at_us, step=step: RequestUpdate(step=step))
    apply_triggers(requests, "abc-1", Trigger.SUCCEED)


@pytest.mark.parametrize("copy", [0, 1])
def test_result_that_was_stored_twice_verifies_and_is_erased_whole(engine, copy):
    ended_twice(engine)
    assert problem(engine) is None
    erase_output(engine, str(sorted(finished(engine))[copy]), "a password", "os/root", now_us)
    assert [content for _, _, content in blobs(engine) if content] == [WORDS.encode()]
    assert problem(engine) is None


def test_each_copy_of_a_result_is_verified(engine):
    ended_twice(engine)
    first = min(SqlLedger(engine, now_us).page(kind=EventType.RUN_FINISHED), key=lambda row: row.seq)
    digest = first.parsed_body["detail"]["output"]["digest"]
    without_guards(engine, f"UPDATE audit_blob SET content = salt WHERE digest = '{digest}'")
    assert problem(engine) == "request abc-1: step 1: output has been altered"


def test_output_prefix_cannot_be_moved_into_salt(engine: Engine) -> None:
    ended(engine)
    [(_, salt, content)] = blobs(engine)
    assert salt is not None
    assert content is not None
    without_guards(engine, f"UPDATE request_step SET said = '{WORDS[8:]}'")
    with write_tx(engine) as connection:
        connection.execute(update(audit_blob).values(salt=salt + content[:8], content=content[8:]))
    assert "step 1: output has been altered" in str(problem(engine))


def test_restored_erased_output_is_detected(engine: Engine) -> None:
    ended(engine)
    [(_, salt, content)] = blobs(engine)
    assert salt is not None
    assert content is not None
    erase_output(engine, "abc-1", "why", "os/root", now_us)
    hexed = "X'{}'" if engine.dialect.name == "sqlite" else "'\\x{}'::bytea"
    put = f"salt = {hexed.format(salt.hex())}, content = {hexed.format(content.hex())}, erased_us = NULL"
    without_guards(engine, f"UPDATE audit_blob SET {put}")
    assert "step 1: output is present despite an erase event" in str(problem(engine))


@pytest.mark.parametrize("is_there", [True, False])
def test_output_outlives_pruned_events_and_stays_erasable(engine: Engine, tmp_path: Path, *, is_there: bool) -> None:
    ended(engine)
    checkpoints = SqlCheckpoints(engine, now_us)
    for _ in range(2):
        checkpoints.sign(SIGNER)
        SqlLedger(engine, now_us).record(Event(EventType.BOT_STARTED, "bot"))
    checkpoints.sign(SIGNER)
    path = pruned(engine, tmp_path)
    if not is_there:
        path.unlink()
    assert finished(engine) == []
    assert verify_database(engine, TrustSources()).problem is None
    erase_output(engine, "abc-1", "why", "os/root", now_us)
    assert [one[1:] for one in blobs(engine)] == [(None, None)]
    assert verify_database(engine, TrustSources()).problem is None
