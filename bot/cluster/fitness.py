"""Whether a running node can run a step, give up a guest or receive one, decided here for every change.

`bot.cluster.node_faults` finds the faults, and every `Membership` has them, as has a facts field of the type `Fitness`.
A read that failed is no fault.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto

from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, truncate


class Part(Enum):
    """What is wrong with a node."""

    DISK = auto()  # not even root can write to the root disk, or to another file system that every step needs
    NAME = auto()  # its own name is not the one in corosync.conf
    PMXCFS = auto()  # /etc/pve hangs, is not mounted or rejects writes
    SYNC = auto()  # /etc/pve is read-only despite quorum, as it also is for some seconds after a start
    LRM = auto()  # nothing carries out HA's commands there
    SPACE = auto()  # a file system is full, but root can still write
    TASKS = auto()  # no task can create its log
    FILES = auto()  # nothing can be written to a directory that some guests or tasks need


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
class PmxcfsHang:
    """The members whose /etc/pve hangs, and what that puts at risk.

    Attributes:
        silent: Those of `nodes` that the bot cannot log in to.
        armed: The members that may hold the watchdog.
        working: The members that can still write to /etc/pve.
        stopped: The nodes whose pmxcfs is not running.
        strangers: The configured hosts that the cluster does not list.
    """

    nodes: frozenset[NodeName]
    silent: frozenset[NodeName]
    armed: frozenset[NodeName]
    working: frozenset[NodeName]
    stopped: frozenset[NodeName]
    strangers: frozenset[NodeName]

    @property
    def is_within_reach(self) -> bool:
        """Whether one restart by the bot can end it. Of two hung members, each would block the other's restart."""
        return len(self.nodes) == 1 and not self.silent

    def advise(self) -> Text:
        """HA cannot be disarmed now: the LRM of a hung member would have to confirm it."""
        hung = ", ".join(sorted(self.nodes))
        if not self.is_within_reach:
            return _STOP_AT_CONSOLE.format(hung=hung)
        return AWAIT_RESET.format(node=hung) if self.nodes <= self.armed else _RESTART_FIRST.format(hung=hung)


@dataclass(frozen=True)
class Fitness:
    """The faults of a cluster's nodes, causes before their effects. `by_ha` means that HA has to act on the node."""

    faults: tuple[NodeFault, ...] = ()
    members: tuple[NodeName, ...] = ()  # of the main partition
    hang: PmxcfsHang | None = None
    unclustered: tuple[NodeName, ...] = ()  # hosts without a cluster configuration that a cluster may still list

    def find(self, node: str, *parts: Part) -> NodeFault | None:
        for fault in self.faults:
            if fault.node == node and fault.part in parts:
                return fault
        return None

    def without(self, *parts: Part) -> Fitness:
        return replace(self, faults=tuple(fault for fault in self.faults if fault.part not in parts))

    def step_fault(self, node: str, *, needs_pmxcfs: bool = True) -> NodeFault | None:
        """Return why the node cannot run a step. Every step writes to the root disk and checks the host name."""
        in_pmxcfs = (Part.PMXCFS, Part.SYNC) if needs_pmxcfs else ()
        return self.find(node, Part.DISK, Part.NAME, *in_pmxcfs)

    def source_fault(self, node: str, *, by_ha: bool) -> NodeFault | None:
        """Return why the node cannot give up, start or stop its guests. Such a node counts as broken."""
        return self.step_fault(node) or self.find(node, Part.TASKS) or (self.find(node, Part.LRM) if by_ha else None)

    def target_fault(self, node: str, *, by_ha: bool) -> NodeFault | None:
        """Return why the node cannot receive a guest. One whose disk is about to fail it can still be emptied."""
        if not self.faults:
            return None
        return self.source_fault(node, by_ha=by_ha) or self.find(node, Part.FILES, Part.SPACE)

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
            if fault := self.without(Part.SYNC, Part.TASKS).source_fault(node, by_ha=True):
                yield fault.refuse(_CANNOT_DISARM)

    def check_membership_change(self, node: NodeName) -> Iterator[Finding]:
        """Check that the node's pmxcfs may join or leave the main partition.

        No member can then write until each has sent its state (pve-cluster 9.1.6, dfsm.c, dfsm_cpg_confchg_callback).
        """
        hang = self.hang
        if hang is None or hang.nodes == {node}:
            return
        values = {"node": node, "hung": ", ".join(sorted(hang.nodes - {node}))}
        if at_risk := (hang.armed & hang.working) - {node}:
            yield blocker(_RESETS_PEERS.format(**values, armed=", ".join(sorted(at_risk))), hang.advise())
        else:
            yield Finding(Severity.WARNING, _BLOCKS_PEERS.format(**values))


_HA_CANNOT_ACT = for_delegates(
    Text(
        "{fault}. HA cannot start, stop or move guests there",
        code="node.ha-cannot-act",
        traits=FindingTrait.SETTLES | FindingTrait.ABOUT_MEMBERSHIP,
    ),
    Text("The guest's node has a fault that keeps this change from running safely. An operator can see which"),
)
_CANNOT_RELEASE = for_delegates(
    Text(
        "{fault}. Its guests cannot be started, stopped or moved",
        code="node.cannot-release-guests",
        traits=FindingTrait.ABOUT_MEMBERSHIP,
    ),
    Text("The guest's node has a fault that keeps this change from running safely. An operator can see which"),
)
_CANNOT_RECEIVE = Text(
    "{fault}. No guest can move there", code="node.cannot-receive-guests", traits=FindingTrait.ABOUT_MEMBERSHIP
)
_HA_MAY_CHOOSE = for_delegates(
    Text(
        "{fault}. HA may still choose {node} for {services}, and then fail to start the guest",
        code="node.broken-ha-target",
        traits=FindingTrait.SETTLES | FindingTrait.ABOUT_MEMBERSHIP,
    ),
    Text("HA may choose a node that has a fault, and then fail to start the guest"),
)
_CANNOT_DISARM = Text(
    "{fault}. HA cannot finish disarming without {node}",
    code="node.blocks-disarming",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
_RESETS_PEERS = Text(
    "/etc/pve does not answer on {hung}. If {node} joins or leaves now, it can block on all members, and HA would "
    "reset {armed}",
    code="node.sync-resets-peers",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
_BLOCKS_PEERS = Text(
    "/etc/pve does not answer on {hung}. If {node} joins or leaves now, it can block on all members until that is "
    "repaired",
    code="node.sync-blocks-peers",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
_RESTART_FIRST = Text("Begin there: {suggestion}").suggest("daemon restart pve-cluster --node {hung}")
_STOP_AT_CONSOLE = Text(
    "Check /etc/pve at the console of {hung}. Wherever it hangs, run this at the same time: systemctl stop pve-cluster"
)
AWAIT_RESET = Text(
    "Unless /etc/pve works again, {node} resets within about a minute and HA recovers its guests: {suggestion}"
).suggest("ha status")
