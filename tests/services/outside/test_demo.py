"""The demo's switches show up as outside changes."""

import pytest

from bot.cluster.task_records.follower import ActivityFacts, NodeTrail, follow, select_reads
from bot.commands.reads.gather import FactCollector
from bot.demo.cluster.simulated import pve_new
from bot.demo.cluster.workloads import sample_cluster
from bot.demo.guest_faults import with_fault
from tests.actions.patch_day.harness import PatchDay

pytestmark = pytest.mark.integration  # simulated guards run in a real shell


def test_switches_are_recorded_once_and_the_bots_work_is_not():
    day = PatchDay(sample_cluster(pve_new()))
    (cluster,) = day.processor.clusters.values()
    trails = dict.fromkeys(cluster.nodes.names, NodeTrail())

    def poll():
        nonlocal trails
        facts = FactCollector(cluster.nodes).gather_followups(ActivityFacts(), lambda _: select_reads(trails))
        assert not facts.activity.errors
        trails, changes = follow(trails, facts, 0)
        return [(change.record.operation, change.record.task.vmid, change.record.task.user) for change in changes]

    poll()
    day.cluster.change(lambda state: with_fault(state, 120, "edited", 2e9, is_on=True))
    day.cluster.change(lambda state: with_fault(state, 121, "down", 2e9 + 1, is_on=False))
    day.run("guest reboot 120")

    assert [poll(), poll(), poll()] == [[], [("edit", 120, "ci@pve!deploy"), ("start", 121, "dana@pve")], []]
