"""`remove --ceph` in the demo, with its real guards."""

import shlex

from bot.core.action import Severity
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.recover.helpers import Site
from tests.support.in_process import run


def test_dead_ceph_node_is_removed():
    layout = Layout(empty=frozenset({"pve03"}), ceph=("pve01", "pve02", "pve03"))
    site = Site(SimulatedCluster(ClusterState(layout).with_power("pve03", Power.OFF)))
    plan = run(site, "remove pve03 --ceph").plan
    for step in plan.steps:
        result = site.cluster._run_guard(step.on, shlex.join(step.argv) if step.wait else step.guard, 20)
        assert result.exit == 0, (step.title.render("en"), result)
        site.execute([step])
    report = site.report(plan)
    assert (report.level, report.data["ceph_left"]) == (Severity.GOOD, [])
    assert "ceph.few-monitors" in run(site, "ceph").alarms
