"""Whether Ceph can do without a node: the facts and the blockers."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from bot.cluster.pveceph import scripts
from bot.cluster.pveceph.health import CHECK_MONITORS, SEE_DETAIL, CephStatus, cluster_status
from bot.core.action import NOT_QUERIED, NOT_YET, CommandResult, Finding, FollowupReads, ParseError, PerNode, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName, truncate

_MAX_DETAIL_CHARS = 300


@dataclass(frozen=True)
class CephNode:
    """One node's part in Ceph.

    Attributes:
        flagged: Its OSDs that have their own noout flag.
        obstacles: The reasons not to stop it, as (kind, detail).
        is_listed: Whether `daemons` and `flagged` are complete.
    """

    daemons: tuple[str, ...] = ()
    flagged: tuple[int, ...] = ()
    obstacles: tuple[tuple[str, str], ...] = ()
    is_listed: bool = False

    @staticmethod
    def argv(node: NodeName) -> tuple[str, ...]:
        return ("sh", "-c", scripts.INSPECT, "ceph-node", node)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        found: dict[str, list[str]] = {kind: [] for kind in ("daemon", "noout", "inspected", *_OBSTACLES)}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            kind, _, detail = line.partition(": ")
            if kind not in found or (kind == "noout" and not detail.isdecimal()):
                raise ParseError(f"line {number}: {line[:200]!r}")
            found[kind].append(detail)
        obstacles = tuple((kind, "; ".join(found[kind])) for kind in _OBSTACLES if found[kind])
        if output.truncated or output.exit != (NOT_YET if obstacles else 0) or not (obstacles or found["inspected"]):
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        return cls(tuple(found["daemon"]), tuple(map(int, found["noout"])), obstacles, bool(found["inspected"]))


@dataclass(frozen=True)
class Facts:
    """`node` describes the node to stop, and is keyed by the node that was asked."""

    status: PerNode[CephStatus]
    node: PerNode[CephNode] = NOT_QUERIED

    @property
    def is_unknown(self) -> bool:
        """Whether the node may have daemons or flags that could not be read."""
        if self.node.any:
            return not self.node.any.is_listed
        return cluster_status(self.status) is not None or not self.status.by_node

    @property
    def daemons(self) -> tuple[str, ...]:
        return self.node.any.daemons if self.node.any else ()

    @property
    def osds(self) -> tuple[int, ...]:
        return tuple(sorted(int(name.removeprefix("osd.")) for name in self.daemons if name.startswith("osd.")))

    @property
    def flagged(self) -> tuple[int, ...]:
        return self.node.any.flagged if self.node.any else ()

    @property
    def unflagged(self) -> tuple[int, ...]:
        return tuple(osd for osd in self.osds if osd not in self.flagged)

    def executor(self, node: NodeName) -> NodeName:
        """Return `node`, or another node with Ceph if `node` has none or is unreachable."""
        usable = [name for name, status in self.status.by_node.items() if status.is_set_up]
        return node if node in usable else min(usable, default=node)


def followup_facts(node: NodeName, facts: Facts) -> FollowupReads:
    return {"node": {facts.executor(node): CephNode.argv(node)}} if cluster_status(facts.status) else {}


def check(node: NodeName, facts: Facts) -> list[Finding]:
    """Return the blockers of a shutdown of `node`. An unknown state blocks it."""
    return [blocker(text, fix) for text, fix in find_obstacles(node, facts)]


def find_obstacles(node: NodeName, facts: Facts) -> list[tuple[Text, Text | None]]:
    """Return each reason not to stop `node` with its fix, the most serious first."""
    if facts.node.any is None:
        reason = next(iter(facts.node.silent.values()), None) or facts.status.silent.get(node)
        return [(NOT_CHECKED.format(node=node, why=reason), None)] if reason else []
    found: list[tuple[Text, Text | None]] = []
    for kind, detail in facts.node.any.obstacles:
        text, fix = _OBSTACLES[kind]
        found.append((text.format(node=node, detail=truncate(detail, _MAX_DETAIL_CHARS)), fix))
    return found


NOT_CHECKED = Text("Cannot check whether Ceph depends on {node}: {why}", code="ceph.stop-not-checked")
NO_RESPONSE = Text(
    "Ceph does not respond (`{detail}`), so stopping {node} may be unsafe", code="ceph.stop-unresponsive"
)
ERRORS = Text("Ceph errors make it unsafe to stop {node}: {detail}", code="ceph.stop-errors")
WARNINGS = Text("Ceph warnings may make it unsafe to stop {node}: {detail}", code="ceph.stop-warnings")
FIX_OR_MUTE = Text("See `ceph health detail`. To accept a warning: `ceph health mute CODE 4h`")
NOT_OK_TO_STOP = Text("Ceph needs the daemons on {node}: {detail}", code="ceph.not-ok-to-stop")
ADD_REDUNDANCY = Text("Start or add daemons on other nodes first. Each pool must keep min_size replicas")
NOT_CLEAN = Text("Ceph placement groups are not clean: {detail}", code="ceph.pgs-not-clean")
AWAIT_RECOVERY = Text("Wait for recovery: `ceph status`")
BULK_RESTART = Text("Proxmox VE is restarting Ceph daemons (config-key {detail})", code="ceph.bulk-restart")
AWAIT_TASK = Text("Wait for that task. An abandoned lock expires after 4 hours")
_OBSTACLES = {
    "no response": (NO_RESPONSE, CHECK_MONITORS),
    "error": (ERRORS, SEE_DETAIL),
    "not ok to stop": (NOT_OK_TO_STOP, ADD_REDUNDANCY),
    "warning": (WARNINGS, FIX_OR_MUTE),
    "PGs not clean": (NOT_CLEAN, AWAIT_RECOVERY),
    "bulk restart": (BULK_RESTART, AWAIT_TASK),
}
