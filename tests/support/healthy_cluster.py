"""A healthy simulated cluster with three nodes and two links, and helpers that gather its facts."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from bot.cluster.conf.packed import PackedConf
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import CommandResult, NodeUnreachableError, PerNode, RemoteCommand, Report
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.clock import now_us
from tests.support.in_process import ACTIONS, NO_BACKUPS_NEEDED

THREE = Layout("pve-lab", ("pve01", "pve02", "pve03"), has_qdevice=False, version=3)

ADD = "links add 2 pve01=10.0.0.11 pve02=10.0.0.12 pve03=10.0.0.13"
"""A command that adds a third link on the management network."""


@dataclass
class HealthyNodes:
    """A connector to the simulated cluster. The nodes in `silent` are unreachable."""

    cluster: SimulatedCluster = field(default_factory=lambda: SimulatedCluster(ClusterState(THREE)))
    silent: frozenset[str] = frozenset()
    names: tuple[NodeName, ...] = tuple(map(NodeName, THREE.nodes))

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        return [self._answer(call) for call in calls]

    def _answer(self, call: RemoteCommand) -> CommandResult | NodeUnreachableError:
        if call.node in self.silent:
            return NodeUnreachableError(verbatim("no route"))
        output = self.cluster.run(str(call.node), call.argv)  # a plain string, as over SSH
        return CommandResult(call.node, output.exit, output.stdout, output.stderr, sent_at_us=now_us())


def without_corosync(*stopped: str) -> HealthyNodes:
    nodes = HealthyNodes()
    for node in stopped:
        nodes.cluster.service(node, "corosync", runs=False)
    return nodes


def replace_command(old: str, new: str) -> str:
    """Return the command that the corosync.conf editor submits after replacing `old` with `new`."""
    report = _edit(HealthyNodes())
    text, since = str(report.data["text"]), report.data["since"]
    assert old in text
    return f"corosync replace {PackedConf.pack(text.replace(old, new))} --since {since}"


def _edit(nodes: HealthyNodes) -> Report:
    command = parse("corosync edit", ACTIONS)
    facts = FactCollector(nodes).gather(command.subcommand.facts)
    report: Report = command.subcommand.report(command.args, facts, facts)
    return report


def gather_facts(line: str, nodes: HealthyNodes | None = None) -> Any:
    """Gather the facts for a command line."""
    command = parse(line, ACTIONS)
    return FactCollector(
        nodes or HealthyNodes(), on=command.subcommand.on(command.args), backup_exemptions=NO_BACKUPS_NEEDED
    ).gather(command.subcommand.facts, partial(command.subcommand.followup_reads, command.args))


REGISTER = "certs acme account register second ops@example.com"
ADD_PLUGIN = "certs acme plugin add second --api cf"
DOMAIN = "certs acme domain pve01.example.com pve.example.com --node pve01 --plugin cloudflare"
ORDER = "certs acme order --node pve03"
ACME_LINES = (REGISTER, ADD_PLUGIN, DOMAIN, ORDER)
ACME_FILES = (
    (
        "nodes/pve03/config",
        "#the notes of pve03\nacme: account=default\nacmedomain0: domain=pve03.example.com,plugin=cloudflare\n",
    ),
    ("priv/acme/default", "{}"),
    ("priv/acme/plugins.cfg", "dns: cloudflare\n\tapi cf\n\tdata c2VjcmV0\n\n"),
)


def with_acme(line: str, *, without: str = "") -> Any:
    """Gather facts with an ACME account, a plugin and a domain for pve03, omitting the file `without`."""
    files = (*THREE.files, *(pair for pair in ACME_FILES if pair[0] != without))
    return gather_facts(line, HealthyNodes(SimulatedCluster(ClusterState(replace(THREE, files=files)))))


def with_answer(node: NodeName, answer: object, others: PerNode[Any]) -> PerNode[Any]:
    return PerNode({**others.by_node, node: answer}, {})


def without_answer(node: NodeName, others: PerNode[Any]) -> PerNode[Any]:
    return PerNode({name: one for name, one in others.by_node.items() if name != node}, {node: verbatim("no route")})


def everywhere(answer: Any) -> PerNode[Any]:
    return PerNode(dict.fromkeys(map(NodeName, THREE.nodes), answer), {})


def powered_off(*nodes: str) -> HealthyNodes:
    live = HealthyNodes()
    for node in nodes:
        live.cluster.power(node, Power.OFF)
    return live
