"""The checklist before a cluster is built: every line is what `build` itself found, and none is good on a guess."""

from __future__ import annotations

from types import ModuleType

import pytest

from bot.action import Finding, Level
from bot.actions.build import refusals as build
from bot.actions.build.check import check
from bot.actions.build.checklist import OTHER, TOPICS, UDP, checklist
from bot.cluster.creating import refusals as creating
from bot.cluster.joining import refusals as joining
from bot.text import Text, same
from tests.actions import lone_host
from tests.actions.empty_hosts import Said, args, look


def lines(more: Said | None = None) -> dict[str, Level]:
    return {line.text.to("en"): line.level for line in checklist(check(args(), look(more)))}


@pytest.mark.parametrize("module", [build, creating, joining], ids=lambda module: str(module.__name__))
def test_all_that_can_forbid_it_has_its_line(module: ModuleType) -> None:
    known = {text.code for topic in TOPICS for text in topic.of}
    assert [name for name, text in vars(module).items() if isinstance(text, Text) and text.code not in known] == []


def test_of_good_hosts_every_line_is_good_but_what_nobody_can_see() -> None:
    found = lines()
    assert found.pop(UDP.to("en")) is Level.UNKNOWN
    assert {*found.values()} == {Level.GOOD}


def test_what_was_found_stands_in_its_line_with_what_mends_it() -> None:
    found = checklist(check(args(), look({("pve02", lone_host.NAME): "127.0.1.1\n"})))
    (bad,) = [line for line in found if line.level is Level.BAD]
    assert bad.text.to("en").startswith("Host names mean")
    assert [one.fix is not None for one in bad.found] == [True]


def test_where_a_host_is_silent_nothing_is_said_to_be_good() -> None:
    assert {*lines({("pve02", "*"): same("timed out")}).values()} == {Level.BAD, Level.UNKNOWN}


def test_what_belongs_to_no_line_and_forbids_it_has_one_of_its_own() -> None:
    strange = Finding(Level.BAD, same("something else"), blocks=True)
    assert [line.found for line in checklist([strange]) if line.text == OTHER] == [(strange,)]
