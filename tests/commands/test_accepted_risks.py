"""Nothing that can lose data is confirmed alone, even under a policy without approvals."""

import pytest

from bot.approvals.requirements import ANYONE, REQUESTER
from bot.commands.policy import Rule, requirements_for
from bot.commands.syntax.parser import parse
from tests.support.in_process import ACTIONS

RULES = [Rule(groups=frozenset({"operators"}))]


def approvers(line):
    return [quota.group for quota in requirements_for(parse(line, ACTIONS), "pve-prod", RULES).slots]


@pytest.mark.parametrize(
    ("line", "risk"),
    [
        ("maintenance enter pve02", "space"),
        ("maintenance leave pve02", "space"),
        ("maintenance leave pve02", "replication"),
        ("guest backup 100", "retention"),
        ("guest backup 100,101", "space"),
        ("guest snapshot 100 before", "space"),
        ("guest resume 100", "space"),
        ("guest start 100", "unchecked"),
    ],
)
def test_accepting_a_loss_needs_a_second_person(line, risk):
    assert approvers(line) == [REQUESTER]
    assert approvers(f"{line} --accept {risk}") == [ANYONE]


def test_accepting_a_lack_of_memory_does_not():
    assert approvers("maintenance enter pve02 --accept memory") == [REQUESTER]
