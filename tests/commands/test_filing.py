"""Every change is filed under its nodes and guests, from typed values."""

import json
import sqlite3
from contextlib import closing
from dataclasses import dataclass, replace

import pytest

from bot.commands.plans.filing import with_filing
from bot.core.action import NoFacts
from bot.core.filing import Filing
from bot.core.guest_selector import GuestSelector
from bot.core.names import NodeName, Number
from bot.core.plan import Host, parse_plan
from bot.store.ledger.history_plans import UNREADABLE, outline_plan
from tests.actions.registry_helpers import EXAMPLES
from tests.release.upgrade_helpers import FIXTURE

THREE = ("pve01", "pve02", "pve03")


def filed(example):
    plan = example.plan
    plan = replace(plan, hosts={step.on: Host("", "") for step in plan.steps})
    return with_filing(plan, example.command, example.facts, [*THREE, "spare"])


def find_example(line):
    return next(example for example in EXAMPLES if example.line.startswith(line))


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: example.line[:40])
def test_every_change_is_filed_under_a_node_and_all_that_it_names(example):
    plan = filed(example)
    outline = outline_plan(plan.text)
    assert outline.filing == plan.filing == parse_plan(plan.text).filing
    assert plan.filing.nodes or plan.filing.other_nodes
    assert {*map(str, plan.effects.guests | plan.effects.other_guests)} <= outline.involves
    guessed = outline_plan(replace(plan, filing=None).text).filing
    assert {*guessed.nodes, *map(str, (*guessed.guests, *guessed.other_guests))} <= outline.involves


@pytest.mark.parametrize(
    ("line", "filing"),
    [
        ("remove pve05", Filing(nodes=("pve05",))),
        ("guest migrate 100 pve02", Filing(guests=(100,), other_nodes=("pve01", "pve02"))),
        ("reboot pve02 --to pve01", Filing(nodes=("pve02",), other_nodes=("pve01",), other_guests=(200, 202))),
        ("recover new03 --fence", Filing(nodes=("new03",), guests=(131, 132, 133))),
        ("ha set 100", Filing(guests=(100,), other_nodes=("pve01",))),
        ("corosync set", Filing(other_nodes=THREE)),
    ],
)
def test_filing(line, filing):
    assert filed(find_example(line)).filing == filing


def test_filing_ignores_the_name_and_line_of_an_action():
    @dataclass(frozen=True)
    class Args:
        source: GuestSelector
        copy: Number
        target: NodeName

    example = find_example("guest unlock 200")
    command = replace(example.command, args=Args(GuestSelector("200"), Number("900"), NodeName("pve03")))
    plan = replace(example.plan, action="clone", subcommand="new", line="", claims=None, guests=frozenset({900}))
    filing = with_filing(plan, command, NoFacts(), THREE).filing
    assert filing == Filing(guests=(200, 900), other_nodes=("pve02", "pve03"))


@pytest.mark.parametrize("dump", sorted(FIXTURE.glob("**/sqlite/dump.sql")), ids=lambda path: path.parents[1].name)
def test_requests_of_earlier_releases_are_filed(dump):
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript(dump.read_text("utf-8"))
        texts = [text for (text,) in database.execute("SELECT plan_text FROM request WHERE cluster != ''")]
    for text in texts:
        plan, outline = parse_plan(text), outline_plan(text)
        named = {word for word in plan.line.split() if word in plan.hosts}
        assert (plan.filing, plan.text) == (None, text)
        assert outline.summary != UNREADABLE
        assert {*named, *map(str, plan.effects.guests)} <= outline.involves != set(), plan.line
        if plan.action == "run":
            assert outline.filing.nodes == (json.loads(text)["rests_on"]["node"],)
