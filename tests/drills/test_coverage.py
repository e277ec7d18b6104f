"""The drills leave nothing out quietly."""

from pathlib import Path

import pytest

from bot.commands.syntax.parser import parse
from tests.drills.changes import CARE, LEFT_OUT, RESTORES, TYPED
from tests.drills.goals import Goals
from tests.drills.oracle import Limit
from tests.drills.review import NOT_REVIEWED, REPORTS, SUMMARIES
from tests.support.in_process import ACTIONS


def typed_commands():
    nodes = {"lost": "pve02", "failed": "pve02", "broken": "pve02", "node": "pve01"}
    guests = {"vmid": 100, "replicated": 200, "original": 203, "any_vmid": 900}
    return [parse(line.format(**nodes, **guests, votes=1), ACTIONS) for line in TYPED | CARE | RESTORES]


def test_every_change_is_typed_or_left_out_for_a_reason():
    changes = [f"{name} {verb.name}" for name, action in ACTIONS.items() for verb in action.subcommands if verb.change]
    typed = {f"{command.action.name} {command.subcommand.name}" for command in typed_commands()}
    left_out = [change for group in LEFT_OUT.values() for change in group]
    assert sorted([*typed, *left_out]) == sorted(changes)


def test_every_typed_change_has_a_goal_and_accepts_only_the_loss_of_newer_disks():
    for command in typed_commands():
        assert hasattr(Goals, f"_{command.action.name}")
        assert getattr(command.args, "accept", None) in {None, "replication"}


@pytest.mark.parametrize("limit", Limit)
def test_limit_is_documented(limit):
    assert f"**{limit}.**" in (Path(__file__).parents[2] / "docs/security.md").read_text()


def test_every_report_is_reviewed_or_left_out_for_a_reason():
    reads = [
        f"{name} {verb.name}" for name, action in ACTIONS.items() for verb in action.subcommands if not verb.change
    ]
    commands = [parse(line, ACTIONS) for line in (*SUMMARIES, *REPORTS) if line != "overview"]
    reviewed = [f"{command.action.name} {command.subcommand.name}" for command in commands]
    left_out = [read for group in NOT_REVIEWED.values() for read in group]
    assert sorted([*reviewed, *left_out]) == sorted(reads)
