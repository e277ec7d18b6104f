"""What `power` and `--fence` share: the proof that a BMC is the node's, and the guarded power-off."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field

from bot.cluster.changes import absence, guards
from bot.cluster.changes.power import power_off_step
from bot.cluster.host.boot_state import BootState
from bot.cluster.host.dmi import Dmi
from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.impact.storage import CephImpact, assess_ceph
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.pve.guests.protected import check_shutdown
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, FactGroup, Finding, FollowupReads, PerNode, Severity, Step, blocker
from bot.core.bmc import Bmcs, BmcState, Power
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate


@dataclass(frozen=True)
class PowerFacts(FactGroup):
    """The reads behind a power switch. All are follow-ups, so a cluster without BMCs makes none."""

    bmcs: Bmcs = field(default_factory=Bmcs)
    states: PerNode[BmcState] = NOT_QUERIED
    hardware: PerNode[Dmi] = NOT_QUERIED
    boots: PerNode[BootState] = NOT_QUERIED

    def power(self, node: NodeName) -> Power | None:
        return self.states.by_node[node].power if node in self.states.by_node else None

    def followups(self, node: NodeName, facts: ImpactFacts, *, switches: bool) -> FollowupReads:
        return self.followups_for((node,), facts.views, switches=switches)

    def followups_for(self, nodes: Collection[NodeName], views: ClusterViews, *, switches: bool) -> FollowupReads:
        """Request the power state of `nodes` and of all silent nodes.

        Before a switch, also request the identity of every node that responds.
        """
        targets = [node for node in nodes if node in self.bmcs]
        asked = [*views.quorum.by_node, *views.quorum.errors] if switches and targets else []
        responding = [node for node in asked if views.verdict(node).responds]
        return {
            "states": views.bmc_reads() | dict.fromkeys(targets, BmcState.POWER),
            "hardware": dict.fromkeys(responding, Dmi.ARGV),
            "boots": {node: BootState.ARGV for node in targets if node in responding},
        }


def check_bmc(node: NodeName, power: PowerFacts, instead: Text) -> Iterator[Finding]:
    """Refuse unless the node's BMC answers and, as far as the running nodes can tell, controls this node."""
    if node not in power.bmcs:
        yield blocker(_NO_BMC.format(node=node), _ADD_BMC.format(instead=instead, node=node))
    elif node in power.states.errors:
        yield blocker(power.states.errors[node], instead)
    else:
        for other, dmi in power.hardware.by_node.items():
            is_match = dmi.id.matches(power.bmcs[node].identity)
            if is_match != (other == node):
                text = _OTHER_NODE if is_match else _OTHER_HARDWARE
                yield blocker(text.format(node=node, other=other), _BIND_AGAIN.format(node=node))


def check_protected(node: NodeName, facts: ImpactFacts) -> Iterator[Finding]:
    ids = [guest.id for guest in facts.guests_on(node) if not guest.resource or guest.resource.status != "stopped"]
    return check_protected_guests(facts.verdict(node), facts.protected, ids)


def check_protected_guests(verdict: NodeVerdict, protected: frozenset[int], ids: Iterable[int]) -> Iterator[Finding]:
    """Refuse to kill a protected guest on a node that shows signs of life. On a dead one, it could never be recovered."""
    if verdict.is_running:
        yield from check_shutdown(protected, ids)
    elif at_risk := sorted(protected.intersection(ids)):
        yield Finding(Severity.WARNING, _PROTECTED.format(node=verdict.node, guests=", ".join(map(str, at_risk))))


def describe_ceph(node: NodeName, facts: ImpactFacts) -> Iterator[Finding]:
    """Say what is left of Ceph. Its daemons can outlive the node's corosync."""
    return describe_ceph_impact(assess_ceph(facts, node), (node,))


def describe_ceph_impact(ceph: CephImpact | None, lost: Iterable[NodeName]) -> Iterator[Finding]:
    if ceph is None:
        return
    if ceph.unknown:
        yield Finding(Severity.WARNING, _CEPH_UNKNOWN.format(why=ceph.unknown))
        return
    level, text = Severity.NOTE, _CEPH_AVAILABLE
    if not ceph.has_quorum:
        level, text = Severity.BAD, _CEPH_NO_QUORUM
    elif ceph.blocked_pools:
        level, text = Severity.BAD, _CEPH_BLOCKED.format(pools=abbreviate(ceph.blocked_pools))
    elif ceph.unknown_pools:
        level, text = Severity.WARNING, _CEPH_MAY_BLOCK.format(pools=abbreviate(ceph.unknown_pools))
    figures = {"osds": len(ceph.osds), "left": ceph.monitors_left, "monitors": ceph.monitors}
    yield Finding(level, _CEPH.format(node=", ".join(lost), state=text, **figures))


def find_witness(node: NodeName, facts: ImpactFacts) -> NodeName | None:
    """Return another member that the bot reaches, which would see the node rejoin."""
    ring = facts.views.ring
    others = (other for other in ring if other != node)
    return min(others, key=lambda other: (facts.verdict(other).fault is not None, ring[other].node_id), default=None)


def fence_step(node: NodeName, facts: ImpactFacts, power: PowerFacts) -> Step:
    """Build the power-off, which is refused if the node has come back since these facts were read."""
    boot, witness = power.boots.by_node.get(node), find_witness(node, facts)
    lines = (guards.require_hostname(witness), *absence.require_same_ring(facts.view(witness))) if witness else ()
    return power_off_step(
        node,
        power.bmcs[node],
        boot_id=boot.boot_id if boot else "",
        guard=guards.build_guard(*lines) if lines else "",
        guard_on=witness or "",
    )


ATTEST_NOT_WORKING = Text(
    "How do you know that these nodes have failed, and are not working out of the bot's reach: {nodes}?"
)
_NO_BMC = Text("No BMC is configured for {node}", code="power.no-bmc")
_ADD_BMC = Text("{instead}. While {node} is up, the bot's administrator can run: pve-cluster-bot bmc add {node}")
_OTHER_NODE = Text("The BMC that is configured for {node} controls {other}", code="power.bmc-of-other-node")
_OTHER_HARDWARE = Text(
    "{node} does not report the hardware identity to which its BMC is bound", code="power.hardware-changed"
)
_BIND_AGAIN = Text("While {node} is up, the bot's administrator must run: pve-cluster-bot bmc add {node}")
_PROTECTED = Text(
    "These protected guests are killed too, if they still run on {node}: {guests}", code="power.protected"
)
_CEPH = Text(
    "Ceph without {node}: {state}. OSDs lost: {osds}. Monitors left: {left} of {monitors}",
    code="power.ceph",
    traits=FindingTrait.CAUTION,
)
_CEPH_AVAILABLE = Text("all pools are available")
_CEPH_NO_QUORUM = Text("the monitors have no quorum, which blocks all I/O")
_CEPH_BLOCKED = Text("I/O is blocked in {pools}")
_CEPH_MAY_BLOCK = Text("I/O may be blocked in {pools}")
_CEPH_UNKNOWN = Text("The effect on Ceph was not checked: {why}", code="power.ceph-unknown")
