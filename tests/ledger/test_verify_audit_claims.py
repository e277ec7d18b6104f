"""The standalone verifier states what an export proves and rejects unsigned data."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
from sqlalchemy import Engine

from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.ledger import verify_audit
from bot.ledger.checkpoint import SignedCheckpoint
from bot.store import SqlCheckpoints, SqlLedger
from tests.conftest import NOON_US
from tests.support.ledger_export import SIGNER, STRANGER, ExportFixture, Lines, first, make_export

BY = f"signed by key {SIGNER.key_id}"


@pytest.fixture
def made(engine: Engine, tmp_path: Path) -> ExportFixture:
    return make_export(engine, tmp_path)


def without_the_first(told: Lines, count: int) -> Lines:
    """By somebody who makes the header fit."""
    head, checkpoint, *events, end = told
    tree = verify_audit.Tree(0, [])
    for one in events[:count]:
        tree.push(verify_audit.leaf(bytes.fromhex(one["hash"])))
    before = {
        "from_seq": count + 1,
        "prev_hash": events[count - 1]["hash"],
        "frontier": [one.hex() for one in tree.hashes],
    }
    return [{**head, **before}, checkpoint, *events[count:], {**end, "events": len(events) - count}]


@pytest.mark.parametrize(
    ("count", "verdict"),
    [
        (8, (0, f"intact: events 9 to 11 of the 11 in checkpoint 5, {BY}")),
        (10, (0, f"intact: event 11 of the 11 in checkpoint 5, {BY}")),
        (11, (3, "inconclusive: the file has none of the 11 events in checkpoint 5")),
    ],
)
def test_where_the_first_events_are_not_there_it_vouches_for_the_others_alone(
    made: ExportFixture, count: int, verdict: tuple[int, str]
) -> None:
    made.put(without_the_first(made.write(), count))
    assert made.here() == verdict


def test_of_single_events_nobody_can_say_that_they_are_all(made: ExportFixture) -> None:
    made.write("r1")
    said = f"intact: 3 selected events of the 11 in checkpoint 5, {BY}; omissions cannot be detected"
    assert made.here(made.anchors) == (0, said)


@pytest.mark.parametrize("only", [None, "r1"])
def test_that_the_anchors_go_on_is_said(made: ExportFixture, only: str | None) -> None:
    replace(made, checkpoints=made.checkpoints[:3]).write(only)
    made.anchors.write_text("".join(f"{one.line}\n" for one in made.checkpoints))
    code, said = made.here(made.anchors)
    assert (code, said.endswith("; the anchors continue to checkpoint 5 of 11 events")) == (0, True)


def signed(like: SignedCheckpoint, **values: object) -> str:
    """By the true key: it, or who has it, said two things."""
    return SIGNER.sign(replace(like.checkpoint, **values)).line + "\n"  # type: ignore[arg-type]  # names as they come


@pytest.mark.parametrize("only", [None, "r1"])
@pytest.mark.parametrize("values", [{"root": "a" * 64}, {"size": 12}, {"number": 6, "root": "a" * 64}])
def test_an_anchor_that_cannot_be_of_the_same_ledger_is_named(
    made: ExportFixture, only: str | None, values: dict[str, object]
) -> None:
    made.write(only)
    made.anchors.write_text(signed(made.checkpoints[-1], **values))
    code, said = made.here(made.anchors)
    assert (code, said.startswith("broken: anchor ")) == (1, True)


@pytest.mark.parametrize("only", [None, "r1"])
def test_whether_an_older_one_is_excused_only_all_events_can_tell(made: ExportFixture, only: str | None) -> None:
    told = made.write(only)
    made.anchors.write_text(signed(made.checkpoints[-1], number=4, root="a" * 64))
    assert made.here(made.anchors)[0] == (3 if only else 1)
    if not only:
        made.put(without_the_first(told, 3))
        assert made.here(made.anchors)[0] == 3


def test_a_receipt_is_held_to_the_anchors_too(made: ExportFixture) -> None:
    receipt = SqlCheckpoints(made.engine, lambda: NOON_US).receipt(4)
    assert receipt
    made.put([receipt.document])
    made.anchors.write_text(signed(receipt.signed, root="a" * 64))
    assert made.here(made.anchors) == (1, "broken: anchor 2 of 5 events: it does not match this file")


def claimed(made: ExportFixture, kept: int, lost: int, after: int = 0) -> ExportFixture:
    """An event that says so; *after*: as who takes the loss on signs it. Else it is signed as any other."""
    detail: dict[str, Json] = {"kept_number": kept, "lost_number": lost}
    SqlLedger(made.engine, lambda: NOON_US).record(Event(EventType.AUDIT_RECOVERED, "os/root", detail=detail))
    last = SqlCheckpoints(made.engine, lambda: NOON_US).sign(SIGNER, after=after)
    assert last
    return replace(made, checkpoints=(*made.checkpoints, last))


def test_a_recovery_excuses_what_it_says_is_lost_and_it_is_named(made: ExportFixture) -> None:
    again = claimed(made, 5, 8, after=8)
    again.write()
    other = [signed(made.checkpoints[-1], number=number, size=number + 5, root="a" * 64) for number in (6, 7, 8)]
    with made.anchors.open("a") as file:
        file.writelines(other)
    said = f"intact: events 1 to 12 of the 12 in checkpoint 9, {BY}"
    assert again.here(made.anchors) == (
        0,
        f"{said}; skipped anchors 6-8, lost in a restore (see audit.recovered)",
    )
    made.anchors.write_text(signed(again.checkpoints[-1], root="a" * 64))
    assert again.here(made.anchors) == (1, "broken: anchor 9 of 12 events: it does not match this file")


@pytest.mark.parametrize("lost", [6, 7, 99])
def test_a_loss_that_was_none_when_it_was_signed_excuses_nothing(made: ExportFixture, lost: int) -> None:
    """Anybody who can write to the database can claim it, long before the tail is cut."""
    again = claimed(claimed(made, 3, lost), 5, 5)
    again.write()
    made.anchors.write_text(signed(made.checkpoints[-1], size=99) + again.checkpoints[-2].line + "\n")
    assert again.here(made.anchors) == (1, "broken: anchor 5 of 99 events: truncated: it extends beyond this file")


def test_a_number_that_these_events_have_too_is_not_lost(made: ExportFixture) -> None:
    """The bot went on signing after the cut, and the loss was claimed right before the number that makes it look true."""
    again = claimed(made, 2, 5)
    again.write()
    with made.anchors.open("a") as file:
        file.write(signed(made.checkpoints[3], root="a" * 64))
    assert again.here(made.anchors) == (1, "broken: anchor 4 of 9 events: it does not match this file")


def test_whom_nobody_knows_refutes_no_loss(made: ExportFixture) -> None:
    again = claimed(made, 5, 8, after=8)
    again.write()
    lost = signed(made.checkpoints[-1], number=6, root="a" * 64)
    one = replace(again.checkpoints[-1].checkpoint, number=7)
    made.anchors.write_text(lost + STRANGER.sign(one).line + "\n")
    assert again.here(made.anchors) == (1, "broken: the signature of checkpoint 7 is invalid")


UNSIGNED: dict[str, tuple[Callable[[Lines], object], str]] = {
    "an actor beside an event": (lambda t: t[5].update(actor="T1/UCEO"), "'actor' is unexpected, at 4"),
    "a path where all are": (lambda t: t[5].update(path=[]), "'path' is unexpected, at 4"),
    "a note in the header": (lambda t: t[0].update(note="x"), "'note' is unexpected, in the header"),
    "a note at the checkpoint": (lambda t: t[1].update(note="x"), "'note' is unexpected, in the checkpoint"),
    "a note at the end": (lambda t: t[-1].update(note="x"), "'note' is unexpected, in the end"),
    "another deployment": (
        lambda t: t[0].update(deployment="x"),
        "the header's deployment or last event does not match",
    ),
    "another last event": (lambda t: t[0].update(to_seq=99), "the header's deployment or last event does not match"),
    "another selection": (lambda t: t[0].update(selection="x"), "has no valid selection field"),
}


@pytest.mark.parametrize("change", UNSIGNED)
def test_what_nobody_signed_is_not_taken(made: ExportFixture, change: str) -> None:
    alter, problem = UNSIGNED[change]
    code, said = made.altered(alter)
    assert (code, problem in said) == (1, True), said


def test_a_key_that_stands_there_twice_is_found(made: ExportFixture) -> None:
    made.write()
    made.path.write_text(made.path.read_text().replace('"body":', '"body":"false","body":', 1))
    assert made.here() == (1, "broken: line 3 is truncated, is invalid JSON or has a duplicate key, after event 0")


def test_another_key_in_the_header_than_the_one_that_signed_is_not_passed_on(made: ExportFixture) -> None:
    told = made.write()
    told[0]["public"] = "0" * 64
    made.put(told)
    assert made.here()[0] == 3


@pytest.mark.parametrize("odd", [None, "x", "\ud800", "é" * 64, "g" * 64, -1, 2**70, 1.5, [], ["g" * 64], [[]], {}])
@pytest.mark.parametrize("only", [None, "r1"])
def test_whatever_else_stands_somewhere_is_said_and_never_whole(
    made: ExportFixture, only: str | None, odd: Json
) -> None:
    told = made.write(only)
    for line in (told[0], told[1], first(told), told[-1]):
        for name, value in [*line.items()]:
            if value == odd or (only and name in {"from_seq", "prev_hash", "frontier"}):
                continue
            line[name] = odd
            made.put(told)
            assert made.here()[0] in {1, 3}, name
            line[name] = value


@pytest.mark.parametrize("name", [*verify_audit.FIELDS, "v"])
def test_an_anchor_that_is_none_cannot_be_read(made: ExportFixture, name: str) -> None:
    made.write()
    made.anchors.write_text(json.dumps({**made.checkpoints[0].document, name: ["x"]}) + "\n")
    assert made.here(made.anchors) == (3, f"inconclusive: line 1 of {made.anchors} is not a checkpoint")


def test_a_name_that_cannot_be_printed_is_no_traceback(made: ExportFixture) -> None:
    assert made.verify("--anchor", os.fsdecode(b"/none/\xff")) == (
        3,
        "inconclusive: /none/\\udcff: No such file or directory\ncannot tell: /none/\\udcff: No such file or directory",
    )
