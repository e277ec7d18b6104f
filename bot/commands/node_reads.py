"""Every question that the actions put to the nodes, and which of them put it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, get_args, get_origin

from bot.core.action import Action, CommandResult, Fact, ParseError, PerNode
from bot.core.introspect import field_types

# One fact for each line of the sudoers list of 0.1.0. Nodes may still have that list, so every later read is optional.
_REQUIRED_FACTS = """
AcmeAccounts AcmePlugins Addresses AuthorityDigest AuthorityFiles Booted Ceph Certificates Clock ConfChange ConfTest
CorosyncConf CorosyncLog CorosyncPackage CorosyncUnit CorosyncVersion Guests Ha HaLog HaPackage HaResources HaRules
HostKeys Identity KeyLists Leftovers LinkRecord LinkStats LoadedTotem LocalConf LocalGuests LoginKeys Lrms Members
Mounts NftTables NodeAcme NodeFiles NodeFolders OwnKey OwnName PmxcfsLog PveVersion QdeviceDaemon QdeviceStore
Quorum Replication Resources RevertTimer RunningConfig Services Storages Tfa UdpSockets Writable
"""


@dataclass(frozen=True)
class NodeRead:
    """One command that a login must be able to run. *facts*: all that is read from its answer."""

    argv: tuple[str, ...]
    facts: tuple[type[Fact], ...]
    actions: tuple[str, ...]

    @property
    def is_required(self) -> bool:
        """Whether `check` fails on a node that cannot run this command."""
        return any(fact.__name__ in _REQUIRED_FACTS.split() for fact in self.facts)

    def parse_error(self, output: CommandResult) -> str | None:
        """Why no fact can be read from *output*; None if one can: what another misses may not be there to read."""
        why = ""
        for fact in self.facts:
            try:
                fact.parse(output)
            except ParseError as error:
                why = str(error)
            else:
                return None
        return why


def list_node_reads(actions: Mapping[str, Action]) -> tuple[NodeRead, ...]:
    """Each command once, in the order in which the actions name it."""
    asked: dict[tuple[str, ...], list[tuple[type[Fact], str]]] = {}
    for name, fact in _declared_facts(actions):
        asked.setdefault(tuple(fact.ARGV), []).append((fact, name))
    return tuple(NodeRead(argv, *_deduplicate(pairs)) for argv, pairs in asked.items())


def _declared_facts(actions: Mapping[str, Action]) -> Iterator[tuple[str, type[Fact]]]:
    for name, action in actions.items():
        for verb in action.verbs:
            for kind in field_types(verb.facts).values():
                fact = get_args(kind)[0] if get_origin(kind) is PerNode else kind
                if hasattr(fact, "ARGV"):  # the others are asked of the API, or only when more is known
                    yield name, fact


def _deduplicate(pairs: list[tuple[Any, str]]) -> tuple[tuple[type[Fact], ...], tuple[str, ...]]:
    return tuple(dict.fromkeys(fact for fact, _ in pairs)), tuple(dict.fromkeys(name for _, name in pairs))
