"""Unparsable node output is reported by line, and the rest of the report survives."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from itertools import product

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from bot.actions import load_actions
from bot.cluster.conf.files import LocalConf, SharedConf
from bot.cluster.ha.commands import CrmCommands
from bot.cluster.host.cluster_units import StrayFiles
from bot.cluster.host.network.interfaces_file import ConfiguredPorts
from bot.cluster.host.versions import PveVersion
from bot.commands.cluster import Cluster
from bot.commands.reads.node_reads import list_node_reads
from bot.core.action import CommandResult, Fact, NodeUnreachableError, ParseError, RemoteCommand
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import ClusterName, NodeName
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.processors import make_processor

ACTIONS = load_actions()
FACTS = tuple(dict.fromkeys(fact for one in list_node_reads(ACTIONS) for fact in one.facts))
KEPT_AS_THEY_ARE: set[object] = {
    SharedConf,
    LocalConf,
    CrmCommands,
    ConfiguredPorts,
    StrayFiles,
}  # output in which any line is valid
STRICT = [fact for fact in FACTS if fact not in KEPT_AS_THEY_ARE]
FAST_SAMPLE = {"status", "nodes", "diagnose"}
VERBS = [
    pytest.param(action.name, verb.name, marks=() if action.name in FAST_SAMPLE else pytest.mark.integration)
    for action in ACTIONS.values()
    for verb in action.subcommands
]
NODES = (NodeName("pve01"), NodeName("pve02"))
SIMULATED = SimulatedCluster()
undamaged = cache(SIMULATED.run)
ALICE = User(Account("T1", "U1"), "alice", "alice", MembershipStatus.MEMBER, "en")
DEEP = "[" * 100_000  # more than Python's own JSON reader can follow
HUGE = "9" * 5_000  # more digits than Python makes a number of
GARBAGE = ["<html>502 Bad Gateway</html>\n", "\ufffd\ufffd\x00\x01", "42", "null", "[]", '"x"', DEEP, HUGE, "1e999"]


def valid_output(fact: type[Fact], node: NodeName = NODES[0]) -> CommandResult:
    output = SIMULATED.run(node, tuple(fact.ARGV))
    return CommandResult(node, output.exit, output.stdout, output.stderr)


@pytest.mark.parametrize("fact", STRICT, ids=lambda fact: fact.__name__)
@pytest.mark.parametrize("garbage", ["<html>502 Bad Gateway</html>\n", "welcome to this machine\nwelcome\n"])
def test_every_parser_names_the_unparsable_line(fact: type[Fact], garbage: str) -> None:
    with pytest.raises(ParseError, match="line 1"):
        fact.parse(CommandResult(NODES[0], 0, garbage))


@pytest.mark.parametrize("fact", FACTS, ids=lambda fact: fact.__name__)
def test_garbage_is_parsed_or_rejected_without_crashing(fact: type[Fact]) -> None:
    for garbage, exit_ in product(GARBAGE, (0, 1, 2, 3, 126, 127, 255)):
        for output in (CommandResult(NODES[0], exit_, garbage), CommandResult(NODES[0], exit_, "", garbage)):
            assert _is_read_or_not_understood(fact, output), (garbage[:12], exit_)


def _is_read_or_not_understood(fact: type[Fact], output: CommandResult) -> bool:
    try:
        fact.parse(output)
    except ParseError as error:
        return len(str(error)) < 500
    return True


DAMAGE = st.tuples(
    st.integers(0, 2000), st.integers(0, 40), st.text(max_size=8) | st.sampled_from(["-1", "1e999", HUGE, "null", "{"])
)


@dataclass
class CorruptedNodes:
    """Simulated nodes whose output is corrupted in one place, except on pve02."""

    at: int
    length: int
    put: str
    exit: int | None
    names: tuple[NodeName, ...] = NODES

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        return [self._answer(call) for call in calls]

    def _answer(self, call: RemoteCommand) -> CommandResult:
        output = undamaged(call.node, call.argv)
        if call.node != NODES[0]:
            return CommandResult(call.node, output.exit, output.stdout, output.stderr)
        at = self.at % (len(output.stdout) + 1)
        text = output.stdout[:at] + self.put + output.stdout[at + self.length :]
        return CommandResult(call.node, output.exit if self.exit is None else self.exit, text, output.stderr)


@pytest.mark.parametrize(("action", "subcommand"), VERBS)
@settings(max_examples=60, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(damage=DAMAGE, exit_=st.none() | st.integers(0, 255))
@example(damage=(3, 40, ""), exit_=None)  # leaves a corosync.conf without a node list
def test_every_subcommand_tolerates_arbitrary_node_output(
    action: str, subcommand: str, damage: tuple[int, int, str], exit_: int | None
) -> None:
    cluster = Cluster(ClusterName("pve-prod"), CorruptedNodes(*damage, exit_))
    line = action if action == subcommand else f"{action} {subcommand}"
    answer = make_processor({cluster.name: cluster}, ACTIONS).process(line, ALICE)
    assert answer.report is not None or answer.refusal is not None
    if answer.report is not None:
        assert answer.report.headline.render("fr")


def test_a_version_with_too_many_digits_is_unparsable() -> None:
    output = valid_output(PveVersion)
    assert PveVersion.parse(output).release
    with pytest.raises(ParseError):
        PveVersion.parse(CommandResult(NODES[0], 0, output.stdout.replace("Version: ", f"Version: {HUGE}")))
