"""The warning about a forced quorum counts the QDevice's votes."""

from dataclasses import replace

from bot.actions.expected.show import Facts
from bot.cluster.quorum.checks import check_forced_quorum
from bot.commands.reads.gather import FactCollector
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.recover.helpers import Site


def test_threshold_below_the_majority_is_forced_although_every_node_is_expected():
    site = Site(SimulatedCluster(ClusterState(Layout(nodes=("pve01", "pve02", "pve03"), has_qdevice=True))))
    site.cluster.power("pve03", "off")
    views = FactCollector(site).gather(Facts).views
    assert check_forced_quorum(views, views.best) == []
    [finding] = check_forced_quorum(views, replace(views.best, expected=3, needed=2))
    assert finding.text.values["configured"] == views.best.expected
