"""A delegate deletes several snapshots in one request."""

import pytest

from bot.approvals.own_guests import can_team_read
from bot.approvals.requirements import describe_approvers
from tests.actions.patch_day.harness import PatchDay
from tests.support.delegated_cluster import DELEGATION, OPERATORS_RULE, POOLED, POOLS, configured, member_of, with_files
from tests.support.in_process import build_processor
from tests.support.simulated_nodes import SimulatedNodes

DEV = member_of("devs")
CONFIG = OPERATORS_RULE + DELEGATION.replace('"guest backup"', '"guest delsnapshot"')


@pytest.fixture
def day():
    day = PatchDay(POOLED)
    for line in ("guest snapshot 100,200,300 first", "guest snapshot 200 second"):
        day.run(line)
    day.processor = configured(build_processor(SimulatedNodes(day.cluster)), CONFIG)
    return day


def test_team_approves_and_each_deletion_requires_the_pool(day):
    proposal = day.processor.process("guest delsnapshot 200,100 first,second", DEV).proposal
    assert describe_approvers(proposal.requirements).render("en") == "operators / devs"
    assert can_team_read(proposal.plan)
    first, second, _ = proposal.plan.steps
    assert day.run_step(first), day.output
    day.cluster.change(lambda state: with_files(state, {"user.cfg": POOLS.replace("::200::", "::::")}))
    assert not day.run_step(second)
    assert "pool of guest 200" in day.output


def test_name_of_a_snapshot_cannot_reach_another_guest(day):
    foreign, unknown = (day.processor.process(f"guest delsnapshot 200 {vmid}/first", DEV) for vmid in (300, 999))
    assert foreign.refusal.code == unknown.refusal.code == "guest.snapshot-of-unlisted-guest"
