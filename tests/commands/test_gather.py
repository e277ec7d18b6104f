"""Gathering: fact groups nested in a subcommand's own facts, and the memory that parsed facts keep."""

import weakref
from dataclasses import dataclass, field, make_dataclass
from types import SimpleNamespace

from bot.cluster.ha.status import Ha
from bot.commands.reads.fact_fields import declared_fields
from bot.commands.reads.gather import FactCollector
from bot.core.action import NOT_QUERIED, CommandResult, FactGroup, ParseError, PerNode, ProtectedGuests, followups_in


class Echo(str):
    __slots__ = ()
    ARGV = ("hostname",)

    @classmethod
    def parse(cls, output):
        return cls(output.stdout)


@dataclass(frozen=True)
class Shared(FactGroup):
    names: PerNode[Echo] = field(default_factory=lambda: PerNode({}, {}))
    protected: ProtectedGuests = field(default_factory=ProtectedGuests)
    later: PerNode[Echo] = NOT_QUERIED


@dataclass(frozen=True)
class Facts:
    names: PerNode[Echo]
    later: PerNode[Echo] = NOT_QUERIED
    shared: Shared = field(default_factory=Shared)


class Nodes:
    names = ("pve01", "pve02")

    def __init__(self):
        self.rounds = []

    def ask(self, calls):
        self.rounds.append([(call.node, *call.argv) for call in calls])
        return [CommandResult(call.node, 0, f"{call.argv[0]} of {call.node}") for call in calls]


def test_a_group_is_read_in_the_same_round_and_equal_facts_once():
    nodes = Nodes()
    facts = FactCollector(nodes, protected=frozenset({900})).gather(Facts)
    assert nodes.rounds[0] == [("pve01", "hostname"), ("pve02", "hostname")]
    assert facts.shared.names.by_node == facts.names.by_node == {node: f"hostname of {node}" for node in nodes.names}
    assert facts.shared.protected == {900}
    assert facts.shared.later is NOT_QUERIED


def test_followups_reach_a_group_and_equal_ones_run_once():
    nodes = Nodes()
    own, shared = {"later": {"pve01": ("id",)}}, {"later": {"pve01": ("id",), "pve02": ("date",)}}
    facts = FactCollector(nodes).gather(Facts, lambda _facts: {**own, **followups_in("shared", shared)})
    assert nodes.rounds[1:] == [[("pve01", "id"), ("pve02", "date")]]
    assert facts.later.by_node == {"pve01": "id of pve01"}
    assert facts.shared.later.by_node == {"pve01": "id of pve01", "pve02": "date of pve02"}


def test_declared_fields_include_those_of_groups():
    assert [path for path, _, is_followup in declared_fields(Facts) if is_followup] == ["later", "shared.later"]


def gather_one(kind, *outputs):
    nodes = SimpleNamespace(names=tuple(output.node for output in outputs), ask=lambda calls: outputs if calls else [])
    return FactCollector(nodes).gather(make_dataclass("Facts", [("read", PerNode[kind])])).read


def test_only_equal_copies_of_a_cluster_wide_file_share_their_contents():
    online, fenced = (f'{{"node_status": {{"pve01": "{state}"}}}}' for state in ("online", "fence"))
    first, equal, other, later = gather_one(
        Ha,
        CommandResult("pve01", 0, online),
        CommandResult("pve02", 0, online),
        CommandResult("pve03", 0, fenced),
        CommandResult("pve04", 0, online, sent_at_us=9_000_000),
    ).by_node.values()
    assert equal.nodes is first.nodes
    assert (other.nodes, later.asked_at_s) == ({"pve01": "fence"}, 9)


def test_parse_error_does_not_keep_the_parsers_data():
    references = []

    class Unparsable(Echo):
        @classmethod
        def parse(cls, output):
            lines = set(output.stdout.splitlines())
            references.append(weakref.ref(lines))
            raise ParseError("truncated output")

    read = gather_one(Unparsable, CommandResult("pve01", 0, "line"))
    assert "truncated output" in read.errors["pve01"].render("en")
    assert references[0]() is None
