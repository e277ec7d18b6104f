"""List the fixed commands that actions run on nodes, for `check` and the reader."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, get_args, get_origin

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.host.versions import PveVersion
from bot.cluster.pve.ceph import is_ceph_absent
from bot.cluster.pve.members import Members
from bot.cluster.pve.tag_access import TagAccess
from bot.cluster.quorum.quorumtool import Quorum
from bot.commands.reads.fact_fields import declared_fields
from bot.core.action import Action, CommandResult, Fact, ParseError, PerNode
from bot.core.reads import fixed_command

# Without these, the bot knows neither what a node is nor which cluster it belongs to.
_REQUIRED_FACTS = frozenset({PveVersion, Members, Quorum, CorosyncConf})


@dataclass(frozen=True)
class NodeRead:
    """A command that the SSH user must be able to run, with the facts parsed from it and the actions using it."""

    argv: tuple[str, ...]
    facts: tuple[type[Fact], ...]
    actions: tuple[str, ...]

    @property
    def is_required(self) -> bool:
        """Whether `check` fails on a node that cannot run this command."""
        return not _REQUIRED_FACTS.isdisjoint(self.facts)

    def parse_error(self, output: CommandResult) -> str | None:
        """Return an error if no fact can parse the output. One is enough: data for the others may be absent."""
        if "ceph" in self.argv and is_ceph_absent(output):  # actions send these only to a node that uses Ceph
            return None
        message = ""
        for fact in self.facts:
            try:
                fact.parse(output)
            except ParseError as error:
                message = str(error)
            else:
                return None
        return message


def list_node_reads(actions: Mapping[str, Action]) -> tuple[NodeRead, ...]:
    """Return each command once, in the order the actions declare them."""
    users_by_argv: dict[tuple[str, ...], list[tuple[type[Fact], str]]] = {}
    for name, fact in _declared_facts(actions):
        users_by_argv.setdefault(tuple(fact.ARGV), []).append((fact, name))
    return tuple(NodeRead(argv, *_deduplicate(pairs)) for argv, pairs in users_by_argv.items())


def _declared_facts(actions: Mapping[str, Action]) -> Iterator[tuple[str, type[Fact]]]:
    for name, action in actions.items():
        for subcommand in (form for each in action.subcommands for form in each.forms):
            for _, kind, _ in declared_fields(subcommand.facts):
                fact = get_args(kind)[0] if get_origin(kind) is PerNode else kind
                if fixed_command(fact):  # the others are API or follow-up reads
                    yield name, fact
    yield "check", TagAccess  # no action reads it


def _deduplicate(pairs: list[tuple[Any, str]]) -> tuple[tuple[type[Fact], ...], tuple[str, ...]]:
    return tuple(dict.fromkeys(fact for fact, _ in pairs)), tuple(dict.fromkeys(name for _, name in pairs))
