"""Looking at a cluster: what the fields of a facts class name is asked of its nodes. Defines the ports to them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from hashlib import sha256
from typing import Any, Protocol, get_args, get_origin

from bot.core import progress
from bot.core.action import (
    NOT_QUERIED,
    ApiFact,
    CommandResult,
    ExternalHosts,
    Fact,
    FollowupReads,
    NodeUnreachableError,
    OtherClusters,
    ParseError,
    PerNode,
    RemoteCommand,
)
from bot.core.i18n import Text, UserError
from bot.core.introspect import field_types
from bot.core.names import NodeName
from bot.core.plan import Host
from bot.core.step_ticket import StepStatus, StepTicket


class NodeReader(Protocol):
    """One cluster's nodes, reachable or not."""

    @property
    def names(self) -> tuple[NodeName, ...]: ...

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        """Run all *calls* side by side and return their answers in the same order; never raise for a node."""


class StepExecutor(Protocol):
    """What can change one cluster's nodes."""

    def host(self, node: NodeName) -> Host:
        """Login and host key of a connection that stands now. Raise `Unreachable` if there is none to be had."""

    def boot_id(self, node: NodeName) -> str:
        """Of the system that runs there now. Raise `Unreachable`."""

    def start(self, ticket: StepTicket) -> str:
        """Have *ticket* started, at most once for ever; return what the node objected to, "" for nothing.

        Raise `Unreachable` if it cannot be known whether it was started.
        """

    def trace(self, ticket: StepTicket) -> StepStatus:
        """What its node knows of it. Raise `Unreachable`."""

    def burn(self, ticket: StepTicket) -> bool:
        """True: it was whole and is burnt, so it never ran and never will. Raise `Unreachable` if that is not sure."""


class ApiReader(Protocol):
    """The Proxmox VE API of one cluster's nodes: a second way to see whether a node lives."""

    def get_all(self, nodes: Sequence[NodeName], path: str) -> list[CommandResult | NodeUnreachableError]:
        """Ask all *nodes* side by side for *path*; the JSON that came is the output. Never raise for a node."""


class BatchedFact(Protocol):
    """A further fact that is too slow for one call. It is read last, one batch after the other."""

    def batches(self, facts: Any, node: NodeName) -> Sequence[tuple[RemoteCommand, Text]]:
        """Return each call with the progress notice to show before it."""

    def parse(self, output: CommandResult) -> Any: ...
    def merge(self, parts: Sequence[Any]) -> Any: ...


FollowupSelector = Callable[[Any], FollowupReads]
"""Of the facts that are known: what else to ask, by field and node."""


@dataclass(frozen=True)
class OutputDigest:
    """One answer of one node as the ledger keeps it: its length and digest, never its text."""

    node: NodeName
    argv: tuple[str, ...]
    exit: int | None
    bytes: int
    sha256: str
    took_us: int


@dataclass
class FactCollector:
    """One look at a cluster: asks what the fields of a facts class name, and keeps what was seen for the ledger.

    *beside*: hosts that are none of its nodes and can be asked what is further. *elsewhere*: other clusters' names.
    """

    nodes: NodeReader
    api: ApiReader | None = None
    on: tuple[NodeName, ...] | None = None
    beside: tuple[NodeName, ...] = ()
    elsewhere: tuple[str, ...] = ()
    seen: list[OutputDigest] = field(default_factory=list)

    def gather(self, facts: type[Any], further: FollowupSelector = lambda _facts: {}) -> Any:
        """Ask every `EachNode` field of all nodes at once, each plain one of a node that answers, then what is *further*.

        Raise `Refused` if a node is named that the cluster does not have, `Unreachable` if nobody can say a plain one.
        """
        later = {field.name for field in fields(facts) if field.default is NOT_QUERIED}
        asked = {name: kind for name, kind in field_types(facts).items() if name not in later}
        every = {name: get_args(kind)[0] for name, kind in asked.items() if get_origin(kind) is PerNode}
        found: dict[str, Any] = self._read_per_node(every)
        order = self._responsive_first(found)
        plain = {name: self._read_single(kind, order) for name, kind in asked.items() if name not in every}
        return self._gather_followups(facts(**found, **plain), further)

    def _gather_followups(self, facts: Any, further: FollowupSelector) -> Any:
        """Of the nodes of this cluster and the hosts beside it only. Batched facts come last, all others at once."""
        kinds = field_types(type(facts))
        wanted = [
            (name, node, argv)
            for name, by_node in further(facts).items()
            for node, argv in by_node.items()
            if node in {*self.nodes.names, *self.beside}
        ]
        batched = {name: kind for name, _, _ in wanted if hasattr(kind := get_args(kinds[name])[0], "batches")}
        at_once = [one for one in wanted if one[0] not in batched]
        outputs = self._run([RemoteCommand(node, argv) for _, node, argv in at_once])
        answers: dict[str, list[tuple[NodeName, CommandResult | NodeUnreachableError]]] = {}
        for (name, node, _), output in zip(at_once, outputs, strict=True):
            answers.setdefault(name, []).append((node, output))
        facts = replace(
            facts, **{name: _parse_results(get_args(kinds[name])[0], said) for name, said in answers.items()}
        )
        for name, kind in batched.items():
            nodes = [node for of_field, node, _ in wanted if of_field == name]
            facts = replace(facts, **{name: self._read_in_batches(kind, facts, nodes)})
        return facts

    def _read_in_batches(self, kind: BatchedFact, facts: Any, nodes: Sequence[NodeName]) -> PerNode[Any]:
        """A node that fails one batch counts as silent, so a partial answer is never used."""
        heard: dict[NodeName, Any] = {}
        silent: dict[NodeName, Text] = {}
        for node in nodes:
            batches, parts = kind.batches(facts, node), []
            for call, notice in batches:
                if len(batches) > 1:
                    progress.report(notice)
                part = _parse_results(kind, [(node, self._run([call])[0])])
                if part.silent:
                    silent.update(part.silent)
                    break
                parts.append(part.any)
            else:
                heard[node] = kind.merge(parts)
        return PerNode(heard, silent)

    def _target_nodes(self) -> tuple[NodeName, ...]:
        unknown = [node for node in self.on or () if node not in self.nodes.names]
        if unknown:
            raise UserError(NO_SUCH_NODE.format(node=unknown[0], known=", ".join(self.nodes.names)))
        return self.on or self.nodes.names

    def _read_per_node(self, kinds: Mapping[str, Any]) -> dict[str, PerNode[Any]]:
        nodes = self._target_nodes()
        over_ssh = {name: kind for name, kind in kinds.items() if not hasattr(kind, "PATH")}
        outputs = iter(self._run([RemoteCommand(node, kind.ARGV) for kind in over_ssh.values() for node in nodes]))
        found = {
            name: _parse_results(kind, [(node, next(outputs)) for node in nodes]) for name, kind in over_ssh.items()
        }
        return found | {name: self._read_over_api(kind, nodes) for name, kind in kinds.items() if name not in over_ssh}

    def _read_over_api(self, kind: type[ApiFact], nodes: Sequence[NodeName]) -> PerNode[Any]:
        if self.api is None:
            return PerNode({}, dict.fromkeys(nodes, NO_API))
        answers = zip(nodes, self.api.get_all(nodes, kind.PATH), strict=True)
        return _parse_results(kind, list(answers))

    def _responsive_first(self, found: Mapping[str, PerNode[Any]]) -> list[NodeName]:
        mute = {node for each in found.values() for node in each.silent}
        return sorted(self._target_nodes(), key=lambda node: node in mute)

    def _read_single(self, kind: Any, order: Sequence[NodeName]) -> Any:
        if kind is OtherClusters:
            return OtherClusters(self.elsewhere)
        return ExternalHosts(self.beside) if kind is ExternalHosts else self._read_from_any(kind, order)

    def _read_from_any(self, kind: type[Fact], order: Sequence[NodeName]) -> Any:
        for node in order:
            each = _parse_results(kind, [(node, self._run([RemoteCommand(node, kind.ARGV)])[0])])
            if each.by_node:
                return each.any
        raise NodeUnreachableError(NO_NODE_RESPONDED.format(reason=next(iter(each.silent.values()))))

    def _run(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        outputs = self.nodes.ask(calls)
        self.seen += [_digest(call, output) for call, output in zip(calls, outputs, strict=True)]
        return outputs


def _parse_results(
    kind: type[Fact | ApiFact] | BatchedFact, answers: Sequence[tuple[NodeName, CommandResult | NodeUnreachableError]]
) -> PerNode[Any]:
    heard: dict[NodeName, Any] = {}
    silent: dict[NodeName, Text] = {}
    for node, output in answers:
        if isinstance(output, NodeUnreachableError):
            silent[node] = output.text
            continue
        try:
            heard[node] = kind.parse(output)
        except (ParseError, ValueError, ArithmeticError, RecursionError) as error:
            silent[node] = UNPARSABLE_OUTPUT.format(command=_describe_source(kind), error=error)
    return PerNode(heard, silent)


def _describe_source(kind: Any) -> str:
    """What a person would know it by; what is asked further has words of its own each time."""
    return str(kind.PATH) if hasattr(kind, "PATH") else " ".join(getattr(kind, "ARGV", (kind.__name__,)))


def _digest(call: RemoteCommand, output: CommandResult | NodeUnreachableError) -> OutputDigest:
    if isinstance(output, NodeUnreachableError):
        return OutputDigest(call.node, call.argv, None, 0, "", 0)
    text = (output.stdout + "\0" + output.stderr).encode(errors="surrogateescape")
    return OutputDigest(call.node, call.argv, output.exit, len(text) - 1, sha256(text).hexdigest(), output.took_us)


NO_SUCH_NODE = Text(
    en="This cluster has no node “{node}”: it has {known}", fr="Ce cluster n'a pas de nœud « {node} » : il a {known}"
)
NO_NODE_RESPONDED = Text(en="No node gave an answer. {reason}", fr="Aucun nœud n'a répondu. {reason}")
UNPARSABLE_OUTPUT = Text(
    en="did not understand what `{command}` answered: {error}", fr="réponse de `{command}` incomprise : {error}"
)
NO_API = Text(en="No API token is configured for this cluster", fr="Aucun jeton d'API n'est configuré pour ce cluster")
