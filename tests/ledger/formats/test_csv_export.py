"""CSV output round-trips and is safe to open in a spreadsheet."""

from __future__ import annotations

import csv
import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.core.action import Json
from bot.ledger.formats import Record
from bot.ledger.formats.csv_export import COLUMNS, FORMULA_PREFIXES, csv_lines
from tests.ledger.formats.builders import RECORDS, record


def read(*records: Record) -> list[dict[str, str]]:
    return [*csv.DictReader(csv_lines(records), strict=True)]


def test_a_row_for_each_event() -> None:
    one = record(detail={"line": 'say "hi", twice'})
    [found] = read(one)
    assert tuple(found) == COLUMNS
    assert (found["seq"], found["at"]) == ("7", "2026-11-25T13:12:25.678901+00:00")
    assert (found["kind"], found["actor"], found["cluster"]) == ("run.finished", "T1/U1", "prod")
    assert (found["detail"], found["hash"]) == (r'{"line":"say \"hi\", twice"}', one.hash)


@pytest.mark.parametrize("cell", ["=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "\r=1", "  =1", "＝1"])
def test_no_cell_is_a_formula(cell: str) -> None:
    assert read(record(actor=cell))[0]["actor"] == f"'{cell}"


def test_semicolon_separator_cannot_start_injected_cell() -> None:
    typed: dict[str, Json] = {"line": "status ;=cmd|' /C calc'!A0;", "; +1": ["a", ";@x"]}
    one = record(actor="T1/U1;=1", detail=typed)
    assert [len(cells) for cells in csv.reader(csv_lines([one]), delimiter=";")] == [1, 1]
    assert json.loads(read(one)[0]["detail"]) == typed


@given(st.lists(RECORDS, max_size=3))
def test_any_event_is_one_row_without_formulas(records: list[Record]) -> None:
    rows = read(*records)
    assert [row["hash"] for row in rows] == [one.hash for one in records]
    assert not any(cell.lstrip(" ").startswith(FORMULA_PREFIXES) for row in rows for cell in row.values())
