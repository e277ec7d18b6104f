"""The open measures, the faults and the bot's runs reach every view that is derived from `Membership`."""

from dataclasses import dataclass, replace
from types import SimpleNamespace

import pytest

from bot.cluster.measures import ForcedQuorum, MissedChange, OpenMeasures, Origin
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.work import Run, Work
from bot.commands.reads.gather import FactCollector
from bot.core.action import NOT_QUERIED, PerNode
from bot.core.i18n import verbatim
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.simulated_nodes import SimulatedNodes

NODES = ("pve01", "pve02", "pve03")
ONE_OFF = ClusterState(Layout(nodes=NODES, has_qdevice=False)).with_power("pve03", Power.OFF)
FORCED_ON_PVE03 = ForcedQuorum(Origin(at_us=1), member_ids=(3,), needed=1)
WORK = Work((Run("request", verbatim("Reboot pve02")),))


@dataclass(frozen=True)
class Nested(Membership):
    group: Membership


@dataclass(frozen=True)
class OnlyQuorum:
    quorum: PerNode[Quorum]


def build_collector():
    record = SimpleNamespace(
        measures=OpenMeasures(forced=(FORCED_ON_PVE03,), missed=(MissedChange(FORCED_ON_PVE03.origin, (3,)),)),
        at_us=2,
        with_running_step=lambda measures: measures,
        store=lambda _measures: None,
    )
    nodes = SimulatedNodes(SimulatedCluster(ONE_OFF))
    return FactCollector(nodes, load_measures=lambda: record, load_work=lambda _read_us: WORK)


def assert_knows_record(views):
    assert views.unseen_forced == {"pve03": FORCED_ON_PVE03}
    assert views.verdict("pve03").may_be_quorate
    assert views.fitness.members == ("pve01", "pve02")
    assert views.work == WORK


@pytest.mark.parametrize(
    "derive",
    [
        pytest.param(lambda facts: facts.build_views(), id="all"),
        pytest.param(lambda facts: facts.group.build_views(), id="group"),
        pytest.param(lambda facts: facts.views_of({"pve01"}), id="of"),
        pytest.param(lambda facts: facts.views_without("pve02"), id="without"),
        pytest.param(
            lambda facts: replace(facts, quorum=PerNode(facts.quorum.by_node, {})).build_views(), id="rebuilt-read"
        ),
    ],
)
def test_derived_views_keep_the_record(derive):
    assert_knows_record(derive(build_collector().gather(Nested)))


def test_further_facts_keep_the_record_if_the_quorum_is_read_again():
    collector = build_collector()
    collector.gather(Membership)
    facts = collector.gather_more(Membership, OnlyQuorum(NOT_QUERIED), lambda _fact, _node: True, lambda _facts: {})
    assert_knows_record(facts.build_views())


def test_followups_are_chosen_with_the_record():
    forced = []

    def followup_reads(facts):
        forced.extend(facts.measures.forced)
        return {}

    build_collector().gather(Membership, followup_reads)
    assert forced == [FORCED_ON_PVE03]


def test_membership_cannot_be_built_from_the_reads_alone():
    with pytest.raises(TypeError, match="'measures', 'fitness', and 'work'"):
        Membership(quorum=NOT_QUERIED, members=NOT_QUERIED, conf=NOT_QUERIED)
