from dataclasses import dataclass
from types import SimpleNamespace

from bot.cluster.pve.api_status import ApiStatus
from bot.cluster.pve.members import Members
from bot.cluster.quorum.quorumtool import Quorum
from bot.commands.reads.gather import FactCollector
from bot.connectors.ssh.messages import COMMAND_TIMEOUT
from bot.core.action import CommandResult, NodeUnreachableError, PerNode
from bot.demo.cluster.simulated import SimulatedCluster


@dataclass(frozen=True)
class Facts:
    quorum: PerNode[Quorum]
    members: PerNode[Members]
    api: PerNode[ApiStatus]


def test_api_is_skipped_where_pmxcfs_hangs_but_not_where_ssh_is_silent():
    cluster = SimulatedCluster()

    def answer(call):
        if call.node == "pve03" or (call.node, call.argv) == ("pve02", Members.ARGV):
            return NodeUnreachableError(COMMAND_TIMEOUT.format(command="cat", limit=20, host=call.node))
        output = cluster.run(call.node, call.argv)
        return CommandResult(call.node, output.exit, output.stdout)

    nodes = SimpleNamespace(names=("pve01", "pve02", "pve03"), ask=lambda calls: [*map(answer, calls)])
    api = SimpleNamespace(get_all=lambda asked, _path: [CommandResult(node, 0, "[]") for node in asked])
    facts = FactCollector(nodes, api).gather(Facts)
    assert [*facts.api.by_node] == ["pve01", "pve03"]
    assert facts.api.errors["pve02"].code == COMMAND_TIMEOUT.code
