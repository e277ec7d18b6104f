"""A plan's summary stays true to the scripts it stands for."""

from dataclasses import replace

import pytest

from bot.approvals.staleness import stale_reason
from bot.cluster.changes.guards import build_guard, require_conf
from bot.commands.plans.step_commands import main_commands
from bot.commands.plans.summary import describe_preconditions, describe_quorum, fold_findings, group_steps
from bot.core.action import Finding, Severity, Step, Votes
from bot.core.i18n import verbatim
from bot.core.plan import parse_plan
from bot.core.preconditions import UNDESCRIBED, precondition
from tests.support.builders import PVE01, make_plan

STEP = Step(PVE01, verbatim("Do it"), ("sh", "-c", "sync"))
EMPTY = precondition(verbatim("pve04 is empty"), "true")


def plan_with(**fields):
    return replace(make_plan(), steps=(replace(STEP, **fields),))


def test_descriptions_are_stored_and_hashed_but_do_not_supersede_older_plans():
    plain = plan_with(guard="true")
    for described in (
        plan_with(guard=EMPTY),
        plan_with(guard="true", key_commands=("sync",)),
        plan_with(guard="true", key_files=("/x",)),
    ):
        assert parse_plan(described.text).text == described.text != plain.text
        assert stale_reason(parse_plan(plain.text), described) is None
    assert stale_reason(plan_with(guard="false"), plan_with(guard=EMPTY))


@pytest.mark.parametrize("guard", ["false", build_guard(EMPTY, "false"), build_guard(EMPTY) + "false"])
def test_shell_without_words_is_reported(guard):
    stored = parse_plan(plan_with(guard=guard).text)
    assert UNDESCRIBED.render("en") in describe_preconditions(stored.steps).render("en")


def test_steps_are_not_folded_across_phases():
    steps = tuple(replace(STEP, phase=verbatim(phase)) for phase in ("Check", "Check again") for _ in range(40))
    assert [group.numbers[0] for group in group_steps(replace(make_plan(), steps=steps))] == [1, 41]


def test_conditions_are_listed_once_and_generalized_if_they_vary():
    steps = [replace(STEP, guard=build_guard(*require_conf("lab", version))) for version in (7, 7, 8)]
    assert describe_preconditions(steps[:2]).render("en") == "cluster is lab, config version is 7"
    assert describe_preconditions(steps).render("en") == "cluster is lab, config versions are as planned"


@pytest.mark.parametrize(
    ("script", "shown"),
    [
        ('node=$1\nrm "/x/$node"', ("rm /x/pve04",)),
        ('shift\nnode=$1\nrm "/x/$node"', ('rm "/x/$node"',)),
        ('node=$1\nnode=other\nrm "/x/$node"', ('rm "/x/$node"',)),
        ('node=$1\nrm "/y/$node"', ()),
    ],
)
def test_key_commands_follow_the_script(script, shown):
    step = replace(STEP, argv=("sh", "-c", script, "name", "pve04"), key_commands=('rm "/x/$node"',))
    assert main_commands(step) == shown


def test_folding_keeps_a_different_command():
    steps = tuple(replace(STEP, argv=("qm", "destroy" if n == 50 else "start", str(n))) for n in range(100))
    groups = group_steps(replace(make_plan(), steps=steps))
    assert [(group.commands, len(group.steps)) for group in groups] == [(("qm start 0",), 99), (("qm destroy 50",), 1)]


def test_loss_of_quorum_is_stated():
    before, after = Votes(2, 3, 2, quorate=True, survives=0), Votes(1, 3, 2, quorate=False, survives=0)
    assert "Quorum is lost: 2 of 3 votes → 1 of 3" in describe_quorum(before, after, ()).render("en")


@pytest.mark.parametrize(
    ("texts", "shown"),
    [
        (["pve2 is off", "pve3 is full", "pve4 is off"], ["pve2 is off; likewise for pve4", "pve3 is full"]),
        (["pve2 lags 9 s", "pve3 lags 1 s"], ["pve2 lags 9 s", "pve3 lags 1 s"]),
        (
            [f"pve2 lags 9 s {'.' * 99}", f"pve3 lags 1 s {'.' * 99}"],
            [f"pve2 lags 9 s {'.' * 99}; likewise for pve3 (1)"],
        ),
        (
            [f"lag {n} s" for n in (5, 6, 100, 7, 8, 9)],
            ["lag 5 s; likewise for 6, 7, …, 100 (all 6 in the full plan)"],
        ),
        (
            [f"pve{node} lags {lag} s" for node, lag in enumerate((6, 5, 100, 7, 8))],
            ["pve1 lags 5 s", "pve2 lags 100 s (all 5 in the full plan)"],
        ),
    ],
)
def test_repeated_risks_are_merged_and_keep_their_extremes(texts, shown):
    plan = replace(make_plan(), findings=tuple(Finding(Severity.WARNING, verbatim(text)) for text in texts))
    assert [risk.text.render("en") for risk in fold_findings(plan, Severity.WARNING, "en")] == shown
