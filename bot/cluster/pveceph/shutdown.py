"""Whether Ceph can do without a node: the facts and the blockers."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.pveceph import scripts
from bot.cluster.pveceph.down_daemons import DownDaemons
from bot.cluster.pveceph.health import CHECK_MONITORS, SEE_DETAIL, CephStatus, cluster_status
from bot.core.action import (
    NOT_QUERIED,
    NOT_YET,
    CommandResult,
    Finding,
    FollowupReads,
    ParseError,
    PerNode,
    Severity,
    blocker,
)
from bot.core.command_patterns import NODE_NAME, CommandPattern
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName, truncate

_MAX_DETAIL_CHARS = 300
_NOT_CLEAN = "PGs not clean"
_PG_PROGRESS = re.compile("recovering|backfilling|_wait|peering|activating|creating|repair")
# Advice on tuning and housekeeping. Muting is suggested only for these, since it also hides a check from the watch.
_ADVISORY_CHECK = re.compile(
    r"BLUEFS_SPILLOVER|BLUESTORE_(FRAGMENTATION|FREE_FRAGMENTATION|LEGACY_STATFS|NO_PER_\w+)|MANY_OBJECTS_PER_PG"
    r"|MGR_MODULE_DEPENDENCY|MON_MSGR2_NOT_ENABLED|OSD_UPGRADE_FINISHED|RECENT_MGR_MODULE_CRASH|(POOL_)?TOO_(FEW|MANY)_PGS"
    r"|POOL_(APP_NOT_ENABLED|HAS_TARGET_SIZE_BYTES_AND_RATIO|PG_NUM_NOT_POWER_OF_TWO|TARGET_SIZE_BYTES_OVERCOMMITTED)"
)


@dataclass(frozen=True)
class CephNode:
    """One node's part in Ceph.

    Attributes:
        flagged: Its OSDs that have their own noout flag.
        obstacles: The reasons not to stop it, as (kind, detail).
        is_listed: Whether `daemons` and `flagged` are complete.
        tolerated: The failing health checks that are harmless.
        excused: The failing health checks that offline nodes explain.
    """

    COMMAND: ClassVar = ("sh", "-c", scripts.INSPECT, "ceph-node")
    MASKS: ClassVar[Masks] = NO_SECRETS
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(NODE_NAME,)),)
    daemons: tuple[str, ...] = ()
    flagged: tuple[int, ...] = ()
    obstacles: tuple[tuple[str, str], ...] = ()
    is_listed: bool = False
    tolerated: tuple[str, ...] = ()
    excused: tuple[str, ...] = ()

    @staticmethod
    def argv(node: NodeName, offline: tuple[NodeName, ...] = ()) -> tuple[str, ...]:
        return (*CephNode.COMMAND, node, *offline)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        kinds = ("daemon", "noout", "inspected", "tolerated", "offline", *_OBSTACLES)
        details: dict[str, list[str]] = {kind: [] for kind in kinds}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            kind, _, detail = line.partition(": ")
            if kind not in details or (kind == "noout" and not detail.isdecimal()):
                raise ParseError(f"line {number}: {line[:200]!r}")
            details[kind].append(detail)
        obstacles = tuple((kind, "; ".join(details[kind])) for kind in _OBSTACLES if details[kind])
        if output.truncated or output.exit != (NOT_YET if obstacles else 0) or not (obstacles or details["inspected"]):
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        daemons, flagged = tuple(details["daemon"]), tuple(map(int, details["noout"]))
        return cls(
            daemons,
            flagged,
            obstacles,
            bool(details["inspected"]),
            tuple(details["tolerated"]),
            tuple(details["offline"]),
        )


@dataclass(frozen=True)
class Facts:
    """`node` describes the node to stop, and is keyed by the node that was asked. `offline` lists other nodes."""

    status: PerNode[CephStatus]
    node: PerNode[CephNode] = NOT_QUERIED
    offline: tuple[NodeName, ...] = ()
    down: DownDaemons = field(default_factory=DownDaemons)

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
        """The OSDs that need noout. On one that has failed already, it would only hold up the rebuild."""
        return tuple(osd for osd in self.osds if osd not in self.flagged and osd not in self.failed_osds)

    @property
    def failed_osds(self) -> tuple[int, ...]:
        """The node's OSDs that are down, unless Ceph has marked them out and recovered."""
        has_obstacles = bool(self.node.any and self.node.any.obstacles)
        missed = self.down.osds if has_obstacles else self.down.osds_still_in
        return tuple(osd for osd in self.osds if osd in missed)

    @property
    def is_stalled(self) -> bool:
        """Whether placement groups lack the copies of down OSDs, and nothing is recovering."""
        return bool(
            self.down.osds and self.node.any and _are_settled(dict(self.node.any.obstacles).get(_NOT_CLEAN, ""))
        )

    def executor(self, node: NodeName) -> NodeName:
        """Return `node`, or another node with Ceph if `node` has none or is unreachable."""
        usable = [name for name, status in self.status.by_node.items() if status.is_set_up]
        return node if node in usable else min(usable, default=node)


def followup_facts(node: NodeName, facts: Facts) -> FollowupReads:
    return {"node": {facts.executor(node): CephNode.argv(node, facts.offline)}} if cluster_status(facts.status) else {}


def check(node: NodeName, facts: Facts) -> list[Finding]:
    """Return the blockers of a shutdown of `node`, or else the checks that it disregards. An unknown state blocks."""
    findings, ceph = [blocker(text, fix) for text, fix in find_obstacles(node, facts)], facts.node.any
    if findings or ceph is None:
        return findings
    if failed := facts.failed_osds:
        names = _format_osds(failed)
        findings.append(Finding(Severity.WARNING, _OWN_OSDS_DOWN.format(node=node, n=len(failed), osds=names)))
    if ceph.excused:
        text = DEGRADED.format(node=node, offline=", ".join(facts.offline), checks=", ".join(ceph.excused))
        findings.append(Finding(Severity.WARNING, text))
    if ceph.tolerated:
        findings.append(Finding(Severity.WARNING, TOLERATED.format(checks=", ".join(ceph.tolerated))))
    return findings


def describe_pause(facts: Facts) -> list[Finding]:
    """Placement groups serve no I/O while they peer, which they do whenever an OSD stops or starts."""
    return [Finding(Severity.NOTE, IO_PAUSE)] if facts.osds else []


def find_obstacles(node: NodeName, facts: Facts) -> list[tuple[Text, Text | None]]:
    """Return each reason not to stop `node` with its fix, the most serious first."""
    if facts.node.any is None:
        reason = next(iter(facts.node.errors.values()), None) or facts.status.errors.get(node)
        return [(NOT_CHECKED.format(node=node, why=reason), None)] if reason else []
    obstacles: list[tuple[Text, Text | None]] = []
    for kind, detail in _without_failed_osds(dict(facts.node.any.obstacles), facts).items():
        text, fix = _OBSTACLES[kind]
        if kind == "warning":
            fix = _advise_on_warnings(detail)
        elif kind == _NOT_CLEAN and facts.is_stalled:
            fix = _REPAIR_OSDS.format(osds=_format_osds(facts.down.osds))
        elif kind == _NOT_CLEAN and not _PG_PROGRESS.search(detail):
            fix = SEE_DETAIL
        obstacles.append((text.format(node=node, detail=truncate(detail, _MAX_DETAIL_CHARS)), fix))
    return obstacles


def _without_failed_osds(obstacles: dict[str, str], facts: Facts) -> dict[str, str]:
    """Drop what the node's own down OSDs explain, as the gate will. `ok-to-stop` then decides.

    The read cannot do this: it is sent before they are known, and installed readers accept only its released text.
    """
    explained = set(facts.failed_osds).union(*map(facts.down.osds_on, facts.offline))
    if not facts.failed_osds or not facts.down.osds_still_in <= explained:
        return obstacles
    remaining = dict(obstacles)
    warnings = re.split(r"; (?=[A-Z][A-Z0-9_]+: )", obstacles.get("warning", ""))
    remaining["warning"] = "; ".join(line for line in warnings if not re.match(f"({scripts.DOWN_OSD_CHECKS}):", line))
    if facts.is_stalled:
        del remaining[_NOT_CLEAN]
    return {kind: detail for kind, detail in remaining.items() if detail}


def _are_settled(pg_counts: str) -> bool:
    return all(re.fullmatch(rf"\d+ {scripts.SETTLED_PG_STATE}", count) for count in pg_counts.split(", "))


def _format_osds(osds: Iterable[int]) -> str:
    return truncate(", ".join(f"osd.{osd}" for osd in sorted(osds)), _MAX_DETAIL_CHARS)


def _advise_on_warnings(detail: str) -> Text:
    if flags := re.match(r"OSDMAP_FLAGS: ([\w,-]+)", detail):
        names = dict.fromkeys(re.sub("^pause(rd|wr)$", "pause", flag) for flag in flags[1].split(","))
        return UNSET_FLAGS.format(command="; ".join(f"ceph osd unset {name}" for name in names))
    checks = re.findall(r"(?:^|; )([A-Z][A-Z0-9_]+): ", detail)
    if checks and all(map(_ADVISORY_CHECK.fullmatch, checks)):
        return FIX_OR_MUTE.format(command="; ".join(f"ceph health mute {check} 4h" for check in checks))
    return SEE_DETAIL


NOT_CHECKED = Text(
    "Cannot check whether Ceph depends on {node}: {why}",
    code="ceph.stop-not-checked",
    traits=FindingTrait.READ_FAILED | FindingTrait.ABOUT_CEPH | FindingTrait.NOT_CHECKED,
)
NO_RESPONSE = Text(
    "Ceph does not respond (`{detail}`), so stopping {node} may be unsafe",
    code="ceph.stop-unresponsive",
    traits=FindingTrait.SETTLES | FindingTrait.ABOUT_CEPH,
)
ERRORS = Text(
    "Ceph errors make it unsafe to stop {node}: {detail}", code="ceph.stop-errors", traits=FindingTrait.ABOUT_CEPH
)
WARNINGS = Text(
    "Ceph warnings may make it unsafe to stop {node}: {detail}",
    code="ceph.stop-warnings",
    traits=FindingTrait.SETTLES | FindingTrait.ABOUT_CEPH,
)
FIX_OR_MUTE = Text("See `ceph health detail`. To accept this for 4 hours: `{command}`")
UNSET_FLAGS = Text("Find out why these flags were set. Once that work is finished: `{command}`")
DEGRADED = Text(
    "Ceph has less redundancy without {offline} ({checks}), but stays available without {node} too",
    code="ceph.stop-degraded",
    traits=FindingTrait.ABOUT_CEPH,
)
_OWN_OSDS_DOWN = Text(
    "{osds} on {node} {n:is|are} already down, and will not be awaited. Ceph stays available without {node}, but "
    "another failure may block I/O",
    code="ceph.stop-own-osds-down",
    traits=FindingTrait.SETTLES | FindingTrait.ABOUT_CEPH,
)
IO_PAUSE = Text(
    "Guests' I/O on Ceph can pause for several seconds when OSDs stop and start",
    code="ceph.io-pause",
    traits=FindingTrait.CAUTION | FindingTrait.ABOUT_CEPH,
)
_REPAIR_OSDS = Text("Nothing is recovering. First start or replace the OSDs that are down: {osds}")
TOLERATED = Text(
    "Ceph reports health checks that do not make a restart unsafe: {checks}",
    code="ceph.stop-tolerated",
    traits=FindingTrait.ABOUT_CEPH,
)
NOT_OK_TO_STOP = Text(
    "Ceph needs the daemons on {node}: {detail}",
    code="ceph.not-ok-to-stop",
    traits=FindingTrait.SETTLES | FindingTrait.ABOUT_CEPH,
)
ADD_REDUNDANCY = Text("Start or add daemons on other nodes first. Each pool must keep min_size replicas")
NOT_CLEAN = Text(
    "Ceph placement groups are not clean: {detail}",
    code="ceph.pgs-not-clean",
    traits=FindingTrait.OTHER_WORK | FindingTrait.ABOUT_CEPH,
)
AWAIT_RECOVERY = Text("Wait for recovery: `ceph status`")
BULK_RESTART = Text(
    "Proxmox VE is restarting Ceph daemons (config-key {detail})",
    code="ceph.bulk-restart",
    traits=FindingTrait.OTHER_WORK | FindingTrait.ABOUT_CEPH,
)
AWAIT_TASK = Text("Wait for that task. An abandoned lock expires after 4 hours")
_OBSTACLES = {
    "no response": (NO_RESPONSE, CHECK_MONITORS),
    "error": (ERRORS, SEE_DETAIL),
    "not ok to stop": (NOT_OK_TO_STOP, ADD_REDUNDANCY),
    "warning": (WARNINGS, SEE_DETAIL),
    _NOT_CLEAN: (NOT_CLEAN, AWAIT_RECOVERY),
    "bulk restart": (BULK_RESTART, AWAIT_TASK),
}
