"""The button that brings guests back after an evacuation, and protected guests."""

from dataclasses import replace

import pytest

from bot.cluster.operations.evacuate.plan import preconditions, return_command
from bot.commands.syntax.tokenizer import MAX_LINE_LENGTH
from bot.core.action import ApprovedPreconditions, ProtectedGuests
from bot.slack.views.block_kit import VALUE_MAX
from tests.actions.evacuate.helpers import (
    FakeGuest,
    args,
    build_plan,
    check,
    default_facts,
    failure_report,
    gather_facts,
    success_report,
)


def after_moving(*ids, **more):
    guests = (FakeGuest(100), FakeGuest(101, runs=False), FakeGuest(102, "lxc"))
    facts = gather_facts(*(replace(one, node="pve02") if one.id in ids else one for one in guests), **more)
    return replace(facts, approved=ApprovedPreconditions(preconditions(args(), default_facts())))


def offers(report):
    return [found.command for found in report.findings if found.code == "evacuate.return-possible"]


@pytest.mark.parametrize("takeover", [False, True])
def test_the_guests_that_left_are_offered(takeover):
    done, partly = after_moving(100, 101, 102), after_moving(100)
    assert offers(success_report(done if takeover else default_facts(), done)) == ["return pve01 --guests 100,101,102"]
    failed = failure_report(partly if takeover else default_facts(), partly, 1)
    assert offers(failed) == ["return pve01 --guests 100"]
    assert failed.headline.values["moved"].startswith("100")


def test_the_card_names_the_command_that_undoes_it():
    assert build_plan(default_facts()).undo.render("en") == "Run /pve-cluster return pve01 --guests 100,101,102"


def test_nothing_is_offered_if_nothing_moved():
    assert offers(failure_report(default_facts(), after_moving(), 0)) == []


def test_all_but_the_kept_guests_are_offered_if_the_node_is_already_off():
    after = after_moving(100, 102, silent=frozenset({"pve01"}))
    assert offers(success_report(after, after, "evacuate pve01 --keep 101")) == ["return pve01 --guests 100,102"]


def test_the_longest_command_fits_a_button():
    line = return_command("n" * 63, range(999_999_900, 10**9))
    assert line.count(",") == 99
    assert len(f"{line} --cluster {'c' * 63}") < min(MAX_LINE_LENGTH, VALUE_MAX)


def test_only_a_running_protected_container_must_stay():
    facts = gather_facts(FakeGuest(100), FakeGuest(101, "lxc", runs=False), FakeGuest(102, "lxc"))
    facts = replace(facts, protected=ProtectedGuests({100, 101, 102}))
    assert [found.code for found in check(facts) if found.blocks] == ["guests.protected-restart"]
    assert "evacuate pve01 --keep 102" in [found.command for found in check(facts)]
    assert not any(found.blocks for found in check(facts, "evacuate pve01 --keep 102"))
