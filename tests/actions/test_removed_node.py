"""A removed node stays in config.toml until it has been reset."""

import pytest

from bot.core.bmc import Power
from bot.demo.cluster.handlers.membership.remove import pvecm_delnode
from bot.demo.cluster.program import Invocation
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from tests.support.fake_bmcs import FakeBmcs
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes


@pytest.mark.parametrize("line", ["status", "diagnose"])
@pytest.mark.parametrize("power", [None, Power.OFF, Power.ON])
def test_silent_removed_node_is_a_warning_only_if_it_has_power(line, power):
    cluster = SimulatedCluster(pve_prod())
    removal = pvecm_delnode(Invocation(("pve04",), "")).stages[-1]
    cluster.change(lambda state: removal.effect(state, "pve01", 0)[1])
    result = run(SimulatedNodes(cluster), line, bmcs=power and FakeBmcs({"pve04": power}))
    warnings = {"node.unreachable", "node.not-a-member"}.intersection(result.alarms)
    assert bool(warnings) == (power is Power.ON), result.text
