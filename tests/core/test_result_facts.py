"""The facts of a result, as the audit log records them."""

import json

import pytest

from bot.core.action import CodeBlock, Finding, Report, Severity, Table
from bot.core.i18n import literal, verbatim
from bot.core.result_facts import FACTS_KEY, MAX_LENGTH, MAX_LINE_LENGTH, collect_facts, read_facts

DONE = verbatim("Done")


def recorded(**parts):
    facts = collect_facts(Report(Severity.GOOD, DONE, **parts))
    return read_facts(json.loads(json.dumps({FACTS_KEY: facts.to_json()})))


def test_values_rows_and_findings_are_recorded_without_quoted_output():
    finding = Finding(Severity.NOTE, verbatim("pve01 keeps its key\nhook output").with_code("test.kept"))
    facts = recorded(
        pairs=((literal("Size", "Taille"), "{2} GiB\nmore output"),),
        tables=(Table((verbatim("Node"), verbatim("Empty"), verbatim("Expiry")), (("pve01", "", "2029-01-09"),)),),
        findings=(finding,),
        code=(CodeBlock(DONE, "log"),),
    )
    assert [line.render("en") for line in facts.lines] == [
        "Size: {2} GiB",
        "Node: pve01 · Expiry: 2029-01-09",
        "pve01 keeps its key",
    ]
    assert facts.lines[0].render("fr").startswith("Taille")


@pytest.mark.parametrize("value", ["qm set 100 --cipassword hunter2hunter2", "PBS_PASSWORD=hunter2hunter2"])
def test_secrets_are_masked(value):
    assert "hunter2" not in json.dumps(recorded(pairs=((DONE, value),)).to_json())


def test_size_is_bounded_and_the_rest_is_counted():
    facts = recorded(pairs=((DONE, "word " * 200),) * 100)
    assert len(facts.lines) == MAX_LENGTH // (2 * MAX_LINE_LENGTH) == 100 - facts.omitted


@pytest.mark.parametrize("stored", [None, 1, {"lines": [1], "omitted": 0}, {"lines": []}])
def test_corrupt_facts_are_not_shown(stored):
    assert read_facts({FACTS_KEY: stored}) is None
