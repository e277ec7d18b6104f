"""Whether a running node can run a step, give up a guest or receive one, decided here for every change.

`bot.cluster._node_faults` finds the faults, and every `ClusterViews` has them. A read that failed is no fault.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from enum import Enum, auto

from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName, truncate


class Part(Enum):
    """What is wrong with a node."""

    DISK = auto()  # not even root can write to the root disk, so a step cannot record its start
    NAME = auto()  # its own name is not the one in corosync.conf
    PMXCFS = auto()  # /etc/pve hangs, is not mounted or rejects writes
    SYNC = auto()  # /etc/pve is read-only despite quorum, as it also is for some seconds after a start
    LRM = auto()  # nothing carries out HA's commands there
    SPACE = auto()  # the root disk is full, but root can still write


@dataclass(frozen=True)
class NodeFault:
    """A fault with its repair. `command` is empty if the repair needs a shell."""

    node: NodeName
    part: Part
    text: Text
    fix: Text | None = None
    command: str = ""

    def refuse(self, message: Text) -> Finding:
        """Return a blocker that offers the repair. `message` may show `{fault}` and `{node}`."""
        return self._finding(message, Severity.BAD, blocks=True)

    def warn(self, message: Text) -> Finding:
        return self._finding(message, Severity.WARNING, blocks=False)

    def _finding(self, message: Text, level: Severity, *, blocks: bool) -> Finding:
        text = message.format(fault=self.text, node=self.node)
        return Finding(level, text, self.fix, blocks, self.command, subject=Subject((self.node,)))


@dataclass(frozen=True)
class Fitness:
    """The faults of a cluster's nodes, causes before their effects. `by_ha` means that HA has to act on the node."""

    faults: tuple[NodeFault, ...] = ()
    members: tuple[NodeName, ...] = ()  # of the main partition

    def find(self, node: str, *parts: Part) -> NodeFault | None:
        return next((fault for fault in self.faults if fault.node == node and fault.part in parts), None)

    def without(self, *parts: Part) -> Fitness:
        return Fitness(tuple(fault for fault in self.faults if fault.part not in parts), self.members)

    def step_fault(self, node: str, *, needs_pmxcfs: bool = True) -> NodeFault | None:
        """Return why the node cannot run a step. Every step writes to the root disk and checks the host name."""
        in_pmxcfs = (Part.PMXCFS, Part.SYNC) if needs_pmxcfs else ()
        return self.find(node, Part.DISK, Part.NAME, *in_pmxcfs)

    def source_fault(self, node: str, *, by_ha: bool) -> NodeFault | None:
        """Return why the node cannot give up, start or stop its guests. Such a node counts as broken."""
        return self.step_fault(node) or (self.find(node, Part.LRM) if by_ha else None)

    def target_fault(self, node: str, *, by_ha: bool) -> NodeFault | None:
        """Return why the node cannot receive a guest. One whose disk is about to fail it can still be emptied."""
        return self.source_fault(node, by_ha=by_ha) or self.find(node, Part.SPACE)

    def check_source(self, node: str, *, by_ha: bool) -> Iterator[Finding]:
        if fault := self.source_fault(node, by_ha=by_ha):
            yield fault.refuse(_HA_CANNOT_ACT if fault.part is Part.LRM else _CANNOT_RELEASE)

    def check_target(self, node: str, *, by_ha: bool) -> Iterator[Finding]:
        if fault := self.target_fault(node, by_ha=by_ha):
            yield fault.refuse(_CANNOT_RECEIVE)

    def check_ha_targets(self, candidates: Mapping[str, Collection[NodeName]]) -> Iterator[Finding]:
        """Check the nodes that HA may choose for each service. It takes any member (Manager.pm, select_service_node)."""
        for node in dict.fromkeys(fault.node for fault in self.faults):
            sids = [sid for sid, nodes in candidates.items() if node in nodes]
            if sids and (fault := self.target_fault(node, by_ha=True)):
                yield fault.refuse(_HA_MAY_CHOOSE.format(services=truncate(", ".join(sids), 120)))

    def check_disarming(self) -> Iterator[Finding]:
        """HA is disarmed only once the LRM of every online node has confirmed it (Manager.pm, handle_disarm)."""
        for node in self.members:
            if fault := self.without(Part.SYNC).source_fault(node, by_ha=True):
                yield fault.refuse(_CANNOT_DISARM)


_HA_CANNOT_ACT = Text("{fault}. HA cannot start, stop or move guests there", code="node.ha-cannot-act")
_CANNOT_RELEASE = Text("{fault}. Its guests cannot be started, stopped or moved", code="node.cannot-release-guests")
_CANNOT_RECEIVE = Text("{fault}. No guest can move there", code="node.cannot-receive-guests")
_HA_MAY_CHOOSE = Text(
    "{fault}. HA may still choose {node} for {services}, and then fail to start the guest", code="node.broken-ha-target"
)
_CANNOT_DISARM = Text("{fault}. HA cannot finish disarming without {node}", code="node.blocks-disarming")
