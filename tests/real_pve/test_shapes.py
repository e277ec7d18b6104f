"""The demo's answers have the recorded structure. tests/lab/test_shapes.py checks the lab's stand-ins."""

from dataclasses import replace

import pytest

from bot.core.action import RemoteCommand
from bot.demo.cluster import SimulatedCluster
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.state import ClusterState, Layout
from tests.real_pve.replay import ReplayedNodes
from tests.real_pve.shapes import NODE, READS, compare, differences
from tests.support.simulated_nodes import SimulatedNodes


@pytest.mark.parametrize("power", ["on", "off"])
def test_demo_answers_have_the_recorded_shape(power):
    layout = Layout(nodes=("pve01", "pve02", "pve03"), has_qdevice=False)
    layout = replace(layout, files=(*layout.files, ("ha/resources.cfg", "vm: 100\n")))
    cluster = SimulatedCluster(ClusterState(layout), defects=NONE)
    cluster.power("pve03", power)
    assert compare(SimulatedNodes(cluster)) == []


@pytest.mark.parametrize(
    ("read", "real", "wrong", "expected"),
    [
        ("migrate", '{"pve02":{},"pve03":{}}', "{}", "migrate/not_allowed_nodes: lacks * (dict)"),
        ("migrate", '"running":1', '"running":true', "migrate: invents running (bool)"),
        ("migrate", "guest qemu", "guest lxc", "migrate: no answer"),
        ("manager_status", '"timestamp"', '"time"', "manager_status: lacks timestamp (number)"),
        (
            "guests",
            "pve-node-9.0/pve01:",
            "pve-node-9.0/pve01",
            "guests/rrd: invents pve-node-9.0 with 21 fields (str)",
        ),
    ],
)
def test_a_wrong_shape_is_detected(read, real, wrong, expected):
    (output,) = ReplayedNodes("healthy").ask([RemoteCommand(NODE, READS[read][0])])
    assert differences(read, output.stdout) == []
    assert expected in differences(read, output.stdout.replace(real, wrong))
