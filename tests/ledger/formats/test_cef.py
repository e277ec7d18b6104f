"""CEF output, checked with a third-party parser."""

from __future__ import annotations

import pycef
from hypothesis import given

from bot.ledger.formats import Record
from bot.ledger.formats.cef import MAX_MSG_LENGTH, format_cef
from tests.ledger.formats.builders import AT_US, RECORDS, record


def read(one: Record) -> dict[str, str]:
    found: dict[str, str] = pycef.parse(format_cef(one))
    return {key: value.replace("\\=", "=").replace("\\\\", "\\") for key, value in found.items()}


def test_who_did_what_where_and_how_it_ended() -> None:
    one = record(kind="run.failed", detail={"node": "pve01"})
    found = read(one)
    assert (found["DeviceEventClassID"], found["Name"], found["Severity"]) == ("run.failed", "run failed", "6")
    assert (found["rt"], found["externalId"]) == (str(AT_US // 1000), "e7")
    assert (found["suser"], found["act"], found["outcome"], found["reason"]) == ("T1/U1", "reset", "failure", "good")
    assert (found["cluster"], found["request"], found["seq"]) == ("prod", "g75kv39nah", "7")
    assert (found["hash"], found["msg"]) == (one.hash, '{"node":"pve01"}')


def test_what_has_a_meaning_in_the_form_arrives_as_it_was() -> None:
    found = read(record(actor="T1/a=b|c\\d", detail={"line": "x=1 y=2"}))
    assert (found["suser"], found["msg"]) == ("T1/a=b|c\\d", '{"line":"x=1 y=2"}')


@given(RECORDS)
def test_it_is_one_line_whatever_the_ledger_holds(one: Record) -> None:
    line = format_cef(one)
    assert not {"\n", "\r"} & set(line)
    assert line.count("|") >= 7
    assert read(one)["hash"] == one.hash


def test_long_particulars_are_shortened() -> None:
    found = read(record(detail={"output": "x" * 5000}))
    assert len(found["msg"]) == MAX_MSG_LENGTH
    assert found["msg"].endswith("…")


def test_a_body_that_is_no_event_goes_out_all_the_same() -> None:
    assert read(Record(3, "[", "0" * 64, "f" * 64))["hash"] == "f" * 64
