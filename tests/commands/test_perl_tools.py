"""`status` and the watch start none of Proxmox VE's slow Perl tools."""

import pytest

from bot.actions import load_actions
from bot.commands.reads.gather import FactCollector
from bot.core.action import CommandResult, RemoteCommand
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from bot.services.monitoring import snapshot
from tests.support.builders import ALICE, PVE01
from tests.support.perl_tools import Starts, count_starts, round_delay_s
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes

SILENCE = CommandResult(PVE01, 0, "")


def starts(*argv):
    return count_starts(RemoteCommand(PVE01, argv), SILENCE).total


def status(nodes):
    cluster = nodes.as_cluster()
    assert make_processor({cluster.name: cluster}, load_actions()).process("status", ALICE).report


def watch(nodes):
    FactCollector(nodes).gather(snapshot.Facts)


@pytest.mark.parametrize("read", [status, watch])
def test_no_perl_tool_is_started(read):
    nodes = SimulatedNodes(SimulatedCluster(pve_prod(ceph=True)))
    read(nodes)
    assert nodes.asked
    assert [call.argv for call in nodes.asked if starts(*call.argv)] == []


def test_starts_are_counted_in_commands_and_scripts():
    assert starts("pvesh", "get", "/version") == 1
    assert starts("sh", "-c", "a=$(pveversion); /usr/sbin/qm list | cat; perl -MPVE::Cluster -e 1") == 3
    assert starts("sh", "-c", "dpkg-query --status pve-ha-manager; cat /etc/vzdump.conf /var/log/pvesh.log") == 0
    with pytest.raises(ValueError, match="how often"):
        starts("sh", "-c", 'for id; do qm status "$id"; done')


def test_the_reads_of_a_round_overlap():
    call = RemoteCommand(PVE01, ("pvesh",))
    assert round_delay_s([call] * 3, [Starts(1, 1), Starts(2, 2), Starts(0, 0)]) == 2
    assert round_delay_s([call] * 9, [Starts(1, 1)] * 9) == pytest.approx(1.2)
