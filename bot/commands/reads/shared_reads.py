"""Read cluster-wide files from one member of each partition, instead of from every node.

The first round asks the first node for them, and every node for its membership, clock and `ConfigDigest`. A node gets
another's copy only if both have the same membership and digest, and the node's status is current in both copies.
The second round asks one node of each group that is left, and the third all the rest. A healthy cluster needs one.
"""

from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from copy import copy
from typing import Any

from bot.cluster.host.clock import Clock
from bot.cluster.pve.config_digest import ConfigDigest
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.core.action import CommandResult, NodeUnreachableError, PerNode
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.reads import is_cluster_wide

type Read = tuple[Any, NodeName, tuple[str, ...]]
"""A fact class, a node and a command."""
type Answer = tuple[CommandResult | NodeUnreachableError, PerNode[Any]]
"""The output of a `Read`, and its parsed value or error."""

_WITNESSES = frozenset({ConfigDigest, Members, Clock, NodeMetrics})


def can_share(kinds: Collection[Any]) -> bool:
    """Return whether the facts include all that is needed to tell which nodes have the same /etc/pve."""
    return _WITNESSES.issubset(kinds)


def has_timed_out(output: CommandResult | NodeUnreachableError) -> bool:
    return isinstance(output, NodeUnreachableError) and output.text.code == "ssh.command-timeout"


def is_answer(output: CommandResult | NodeUnreachableError) -> bool:
    """Return whether the node responded, if only with a refusal by sudo."""
    return isinstance(output, CommandResult) or has_trait(output.text.code, FindingTrait.SUDO_REFUSED)


class SharedReader:
    """One gathering of per-node facts. `ask` runs a round of reads and returns their answers in order.

    `shared` lists the facts that nodes may share; by default, all that are cluster-wide.
    """

    def __init__(
        self,
        kinds: Collection[Any],
        nodes: Sequence[NodeName],
        ask: Callable[[Sequence[Read]], Sequence[Answer]],
        shared: Sequence[Any] | None = None,
    ) -> None:
        self._kinds, self._nodes, self._ask = kinds, nodes, ask
        if shared is None:
            shared = [kind for kind in kinds if is_cluster_wide(kind)]
        self._shared = shared
        self._outputs: dict[Read, CommandResult | NodeUnreachableError] = {}
        self._values: dict[Any, dict[NodeName, Any]] = {kind: {} for kind in kinds}
        self._errors: dict[Any, dict[NodeName, Text]] = {kind: {} for kind in kinds}
        self._timeouts: dict[NodeName, dict[tuple[str, ...], Text]] = {node: {} for node in nodes}

    def read(self) -> dict[Any, PerNode[Any]]:
        """Return each fact with a value or an error for every node."""
        first = {kind: self._nodes[:1] if kind in self._shared else self._nodes for kind in self._kinds}
        self._run([(kind, node, kind.ARGV) for kind, nodes in first.items() for node in nodes])
        groups = {node: self._group(node) for node in self._nodes}
        self._share(groups)
        self._run([*self._missing_reads(groups)])
        self._share(groups)
        self._run([*self._missing_reads({node: node for node in self._nodes})])
        return {
            kind: PerNode(self._in_order(self._values[kind]), self._in_order(self._errors[kind]))
            for kind in self._kinds
        }

    def _run(self, reads: Sequence[Read]) -> None:
        for read, (output, parsed) in zip(reads, self._ask(reads) if reads else (), strict=True):
            kind, node, argv = read
            self._outputs[read] = output
            self._values[kind].update(parsed.by_node)
            self._errors[kind].update(parsed.errors)
            if has_timed_out(output):
                self._timeouts[node][argv] = parsed.errors[node]

    def _group(self, node: NodeName) -> Hashable:
        """Return a key that is equal for nodes with the same /etc/pve. A node in doubt is a group by itself."""
        members, digest = self._values[Members].get(node), self._values[ConfigDigest].get(node)
        online = frozenset(name for name, entry in members.nodes.items() if entry.online) if members else frozenset()
        if members is None or digest is None or members.me not in online:
            return node
        return members.cluster, members.version, members.quorate, online, digest

    def _share(self, groups: Mapping[NodeName, Hashable]) -> None:
        """Give the copies read so far to the nodes that they stand for."""
        asked = {node for kind, node, _ in self._outputs if kind in self._shared}
        for source, metrics in [each for each in self._values[NodeMetrics].items() if each[0] in asked]:
            for node in self._nodes:
                if groups[node] == groups[source] and self._is_current(node, metrics):
                    for kind in self._shared:
                        if source in self._values[kind] and self._is_missing(kind, node):
                            self._values[kind][node] = copy(self._values[kind][source])

    def _is_current(self, node: NodeName, metrics: NodeMetrics) -> bool:
        """Return whether the node's status is current both in `metrics` and in its own copy."""
        members, clock, digest = (self._values[kind].get(node) for kind in (Members, Clock, ConfigDigest))
        if members is None or clock is None or digest is None:
            return False
        return all(each.is_current(members.me, clock.offset_us) for each in (metrics, digest.metrics))

    def _is_missing(self, kind: Any, node: NodeName) -> bool:
        return node not in self._values[kind] and node not in self._errors[kind]

    def _missing_reads(self, groups: Mapping[NodeName, Hashable]) -> Iterator[Read]:
        """Ask one node of each group for what it lacks. Where that would only time out again, record the error."""
        asked: set[Hashable] = set()
        for node in sorted(self._nodes, key=lambda node: bool(self._timeouts[node])):
            missing = [kind for kind in self._shared if self._is_missing(kind, node)]
            failure = self._etc_pve_failure(node) if missing else None
            for kind in missing:
                if error := failure or self._repeated_timeout(kind):
                    self._errors[kind][node] = error
                elif (groups[node], kind) not in asked:
                    asked.add((groups[node], kind))
                    yield kind, node, kind.ARGV

    def _etc_pve_failure(self, node: NodeName) -> Text | None:
        if not is_answer(self._outputs[Members, node, Members.ARGV]):
            return self._errors[Members][node]
        return next((why for argv, why in self._timeouts[node].items() if "/etc/pve" in " ".join(argv)), None)

    def _repeated_timeout(self, kind: Any) -> Text | None:
        """Give up on a file that hung on two nodes whose /etc/pve otherwise answers."""
        errors = [self._timeouts[node].get(kind.ARGV) for node in self._values[ConfigDigest]]
        timeouts = [*filter(None, errors)]
        return timeouts[0] if len(timeouts) > 1 else None

    def _in_order(self, by_node: Mapping[NodeName, Any]) -> dict[NodeName, Any]:
        return {node: by_node[node] for node in self._nodes if node in by_node}
