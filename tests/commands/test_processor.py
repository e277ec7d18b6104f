"""The command processor, with in-memory nodes."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import ClassVar, Self

import pytest

from bot.commands.cluster import Cluster
from bot.commands.plans.builder import with_secret
from bot.commands.policy import RISKS, Rule
from bot.commands.processor import CommandProcessor
from bot.commands.reads.gather import FactCollector
from bot.commands.reads.read_runner import parse_outputs
from bot.core.action import (
    NOT_QUERIED,
    Action,
    CommandResult,
    NodeUnreachableError,
    ParseError,
    PerNode,
    RemoteCommand,
    Report,
    Severity,
    Step,
    Subcommand,
)
from bot.core.i18n import Text, UserError, verbatim
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import ClusterName, NodeName
from bot.core.supplied_facts import ExternalHosts, OtherClusters
from tests.support.processors import make_processor

ALICE = User(Account("T1", "U1"), "alice", "alice", MembershipStatus.MEMBER, "en", frozenset({"operators"}))
PVE01, PVE02 = NodeName("pve01"), NodeName("pve02")


@dataclass
class FakeNodes:
    """Nodes that answer through a function and record the calls."""

    answer: Callable[[RemoteCommand], str | Text]
    names: tuple[NodeName, ...] = (PVE01, PVE02)
    asked: tuple[RemoteCommand, ...] = ()

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        self.asked += tuple(calls)
        results = [(call, self.answer(call)) for call in calls]
        return [CommandResult(c.node, 0, s) if isinstance(s, str) else NodeUnreachableError(s) for c, s in results]


@dataclass(frozen=True)
class Number:
    ARGV: ClassVar[tuple[str, ...]] = ("number",)
    value: int

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if not output.stdout.isdigit():
            raise ParseError(f"line 1: {output.stdout!r}")
        return cls(int(output.stdout))


@dataclass(frozen=True)
class Args:
    node: NodeName | None = None


@dataclass(frozen=True)
class Facts:
    each: PerNode[Number]
    one: Number


def report(_args: Args, facts: Facts, _after: Facts) -> Report:
    return Report(Severity.GOOD, verbatim(f"{sorted(facts.each.by_node)} {facts.one.value}"))


def on(args: Args) -> tuple[NodeName, ...] | None:
    return (args.node,) if args.node else None


STATUS = Action(
    name="status",
    summary=verbatim("s"),
    subcommands=(Subcommand(name="status", summary=verbatim("s"), args=Args, facts=Facts, report=report, on=on),),
)


def processor_of(*clusters: Cluster, rules: Sequence[Rule] = ()) -> CommandProcessor:
    return make_processor({cluster.name: cluster for cluster in clusters}, {"status": STATUS}, rules)


def prod(nodes: FakeNodes, *channels: str) -> Cluster:
    return Cluster(ClusterName("pve-prod"), nodes, frozenset(channels))


def test_every_node_is_asked_and_a_single_fact_comes_from_one_that_answers() -> None:
    nodes = FakeNodes(lambda call: verbatim("no route") if call.node == PVE01 else "7")
    answer = processor_of(prod(nodes)).process("status", ALICE)
    assert answer.report is not None
    assert answer.report.headline.render("en") == "['pve02'] 7"
    assert [call.node for call in nodes.asked] == [PVE01, PVE02, PVE02]


def test_unparsable_output_marks_node_failed_and_names_the_line() -> None:
    facts = FactCollector(FakeNodes(lambda call: "?" if call.node == PVE01 else "7")).gather(Facts)
    assert "line 1: '?'" in facts.each.errors[PVE01].render("en")
    assert facts.one.value == 7


@pytest.mark.parametrize("error", [ValueError("no number"), RecursionError("too deep"), OverflowError("too large")])
def test_parser_bug_affects_only_one_node(error: Exception) -> None:
    class Clumsy(Number):
        @classmethod
        def parse(cls, output: CommandResult) -> Self:
            if output.node == PVE01:
                raise error
            return super().parse(output)

    results = parse_outputs(Clumsy, [(node, CommandResult(node, 0, "7")) for node in (PVE01, PVE02)])
    assert str(error) in results.errors[PVE01].render("en")
    assert results.by_node[PVE02].value == 7


def test_no_response_from_any_node_is_refused_with_reason() -> None:
    answer = processor_of(prod(FakeNodes(lambda _call: verbatim("no route")))).process("status", ALICE)
    assert answer.refusal is not None
    assert "no route" in answer.refusal.render("en")


def test_audit_log_stores_output_digests_not_text() -> None:
    answer = processor_of(prod(FakeNodes(lambda _call: "7"))).process("status", ALICE)
    assert [(seen.node, seen.exit, seen.bytes, len(seen.sha256)) for seen in answer.outputs] == [
        (PVE01, 0, 1, 64),
        (PVE02, 0, 1, 64),
        (PVE01, 0, 1, 64),
    ]


def test_only_the_named_node_is_asked() -> None:
    nodes = FakeNodes(lambda _call: "7")
    processor_of(prod(nodes)).process("status pve02", ALICE)
    assert {call.node for call in nodes.asked} == {PVE02}


def test_a_node_that_the_cluster_does_not_have_is_refused_before_any_is_asked() -> None:
    nodes = FakeNodes(lambda _call: "7")
    answer = processor_of(prod(nodes)).process("status pve09", ALICE)
    assert answer.refusal is not None
    assert "pve09" in answer.refusal.render("fr")
    assert not nodes.asked


def test_the_channel_says_which_cluster_is_meant() -> None:
    there = Cluster(ClusterName("test"), FakeNodes(lambda _call: "1"), frozenset({"C2"}))
    both = processor_of(prod(FakeNodes(lambda _call: "7"), "C1"), there)
    assert both.process("status", ALICE, "C2").cluster == "test"
    assert both.process("status --cluster pve-prod", ALICE, "C2").cluster == "pve-prod"


@pytest.mark.parametrize("channel", ["C9", None])
def test_default_cluster_applies_without_channel_mapping(channel: str | None) -> None:
    usual = replace(prod(FakeNodes(lambda _call: "7"), "C1"), is_default=True)
    other = Cluster(ClusterName("test"), FakeNodes(lambda _call: "1"), frozenset({"C2"}))
    both = processor_of(other, usual)
    assert both.process("status", ALICE, channel).cluster == "pve-prod"
    assert both.process("status", ALICE, "C2").cluster == "test"


@pytest.mark.parametrize(("line", "word"), [("status", "Which cluster"), ("status --cluster nope", "Unknown cluster")])
def test_no_cluster_is_guessed(line: str, word: str) -> None:
    nodes = FakeNodes(lambda _call: "7")
    answer = processor_of(prod(nodes), Cluster(ClusterName("test"), nodes)).process(line, ALICE, "C9")
    assert answer.refusal is not None
    assert word in answer.refusal.render("en")
    assert not nodes.asked


@pytest.mark.parametrize(
    "standing", [MembershipStatus.GUEST, MembershipStatus.BOT, MembershipStatus.DEACTIVATED, MembershipStatus.EXTERNAL]
)
def test_non_full_member_is_refused_with_specific_reason(standing: MembershipStatus) -> None:
    nodes = FakeNodes(lambda _call: "7")
    who = User(Account("T1", "U2"), "eve", "eve", standing, "en")
    answer = processor_of(prod(nodes)).process("status", who)
    assert answer.refusal is not None
    assert answer.refusal.render("en") != answer.refusal.render("fr")
    assert not nodes.asked


RULE = Rule(groups=frozenset({"admins"}))


@pytest.mark.parametrize(
    ("rule", "refused"),
    [
        (RULE, True),
        (Rule(groups=frozenset({"operators"})), False),
        (Rule(groups=RULE.groups, actions=frozenset({"certs"})), False),
        (Rule(groups=RULE.groups, clusters=frozenset({"pve-prod"})), True),
        (Rule(groups=RULE.groups, clusters=frozenset({"test"})), False),
        (Rule(groups=RULE.groups, risks=frozenset({RISKS["status", "status"]})), True),
    ],
)
def test_matching_rule_requires_its_group(rule: Rule, *, refused: bool) -> None:
    answer = processor_of(prod(FakeNodes(lambda _call: "7")), rules=[rule]).process("status", ALICE)
    assert (answer.refusal is not None) == refused


def test_audit_log_records_cluster_of_refused_command() -> None:
    answer = processor_of(prod(FakeNodes(lambda _call: "7")), rules=[RULE]).process("status", ALICE)
    assert (answer.action, answer.cluster, answer.refusal is None) == ("status", "pve-prod", False)


@pytest.mark.parametrize("line", ["status pve09", "status"])
def test_audit_log_records_cluster_of_failed_command(line: str) -> None:
    answer = processor_of(prod(FakeNodes(lambda _call: verbatim("no route")))).process(line, ALICE)
    assert (answer.cluster, answer.refusal is None) == ("pve-prod", False)


def test_audit_log_records_reads_before_a_refusal() -> None:
    answer = processor_of(prod(FakeNodes(lambda _call: "?"))).process("status", ALICE)
    assert answer.refusal is not None
    assert [(seen.node, seen.exit) for seen in answer.outputs] == [(PVE01, 0), (PVE02, 0)] * 2


@dataclass(frozen=True)
class FollowupFacts:
    each: PerNode[Number]
    more: PerNode[Number] = NOT_QUERIED


def test_followup_reads_run_last_and_only_on_cluster_nodes() -> None:
    nodes = FakeNodes(lambda call: "7" if call.argv == ("number",) else call.argv[1])

    def further(facts: FollowupFacts) -> dict[str, dict[NodeName, tuple[str, ...]]]:
        value = str(facts.each.by_node[PVE01].value + 1)
        return {"more": {PVE01: ("further", value), NodeName("pve09"): ("further", value)}}

    facts = FactCollector(nodes).gather(FollowupFacts, further)
    assert {node: number.value for node, number in facts.more.by_node.items()} == {PVE01: 8}
    assert [call.argv for call in nodes.asked] == [("number",), ("number",), ("further", "8")]


@dataclass(frozen=True)
class ExternalHostFacts:
    each: PerNode[Number]
    beside: ExternalHosts
    more: PerNode[Number] = NOT_QUERIED


def test_external_host_gets_only_followup_reads() -> None:
    qnetd, nodes = NodeName("qnetd"), FakeNodes(lambda call: "7" if call.argv == ("number",) else call.argv[0])
    followup_reads = lambda facts: {"more": dict.fromkeys(facts.beside, ("7",))}  # noqa: E731 - one use
    facts = FactCollector(nodes, beside=(qnetd,)).gather(ExternalHostFacts, followup_reads)
    assert facts.more.by_node == {qnetd: Number(7)}
    assert [call.argv for call in nodes.asked if call.node == qnetd] == [("7",)]
    assert qnetd not in {*facts.each.by_node, *facts.each.errors}


@dataclass(frozen=True)
class OtherClusterFacts:
    each: PerNode[Number]
    elsewhere: OtherClusters


def test_an_action_may_know_what_the_other_clusters_are_named() -> None:
    seen: list[OtherClusters] = []

    def told(_args: Args, facts: OtherClusterFacts, _after: OtherClusterFacts) -> Report:
        seen.append(facts.elsewhere)
        return Report(Severity.GOOD, verbatim("."))

    subcommand = Subcommand(name="status", summary=verbatim("s"), args=Args, facts=OtherClusterFacts, report=told)
    clusters = {name: replace(prod(FakeNodes(lambda _call: "7")), name=name) for name in map(ClusterName, "abc")}
    make_processor(clusters, {"status": replace(STATUS, subcommands=(subcommand,))}).process(
        "status --cluster b", ALICE
    )
    assert seen == [("a", "c")]


def test_unrequested_followup_is_not_queried() -> None:
    assert FactCollector(FakeNodes(lambda _call: "7")).gather(FollowupFacts).more == NOT_QUERIED


def test_a_secret_stands_in_a_plan_by_its_reference() -> None:
    step = Step(PVE01, verbatim("s"), ("x",), secret="root_password")
    cluster = replace(prod(FakeNodes(lambda _call: "7")), secrets={"root_password": "file:pw"})
    assert with_secret(step, cluster).secret == "file:pw"
    with pytest.raises(UserError, match="needs root_password in"):
        with_secret(step, replace(cluster, secrets={}))
