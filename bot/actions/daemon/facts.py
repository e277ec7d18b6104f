"""The arguments and facts of `daemon`."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import ClassVar, Self

from bot.cluster.certs.facts import ServedCertificate
from bot.cluster.changes.ha_overwrites import FailbackFacts
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.ha.log import FenceLog
from bot.cluster.ha.status import DISARMED, Ha, Lrms
from bot.cluster.health.facts import LOOPBACK
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.host.bystanders import Bystanders
from bot.cluster.host.clock import Clock
from bot.cluster.host.cluster_units import RRDCACHED, STARTABLE, ClusterUnits, StrayFiles
from bot.cluster.host.crash_advice import CrashFacts
from bot.cluster.host.daemon_crashes import may_have_crashed
from bot.cluster.host.daemon_probe import PROBED, DaemonProbe, DaemonProcess
from bot.cluster.host.identity import Identity
from bot.cluster.host.logs.daemon_log import DaemonLog
from bot.cluster.host.services import COROSYNC, PMXCFS, RESTARTABLE, RestartableDaemons, Service
from bot.cluster.host.shutdown_jobs import ShutdownJobs
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.storage.replication import Replication
from bot.cluster.pve.usage import ClusterUsage
from bot.cluster.quorum.fingerprints import Fingerprints
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, ApprovedPreconditions, FollowupReads, PerNode
from bot.core.bmc import BmcState
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate
from bot.core.overrides import AcceptedRisks


def normalize_unit(word: str) -> str:
    unit = word.lower().removesuffix(".service")
    return PMXCFS if unit == "pmxcfs" else unit


class DaemonName(str):
    """A unit to restart, or one that the refusal can offer to start. Raises `UserError` for any other."""

    SHOWN: ClassVar = "|".join((*RESTARTABLE, PMXCFS))

    def __new__(cls, word: str) -> Self:
        unit = normalize_unit(word)
        if unit not in STARTABLE:
            text = IS_COROSYNC if unit == COROSYNC else UNKNOWN
            raise UserError(text.format(unit=truncate(unit), known=", ".join((*RESTARTABLE, PMXCFS))))
        return super().__new__(cls, unit)


@dataclass(frozen=True)
class Args:
    unit: DaemonName
    node: NodeName = field(kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts(Membership):
    identity: PerNode[Identity]
    daemons: PerNode[RestartableDaemons]
    metrics: PerNode[NodeMetrics]
    clocks: PerNode[Clock]
    log: PerNode[DaemonLog] = NOT_QUERIED
    served: PerNode[ServedCertificate] = NOT_QUERIED
    probes: PerNode[DaemonProbe] = NOT_QUERIED
    units: PerNode[ClusterUnits] = NO_ANSWERS
    approved: ApprovedPreconditions = field(default_factory=ApprovedPreconditions)
    bystanders: PerNode[Bystanders] = NOT_QUERIED
    crashes: CrashFacts = field(default_factory=CrashFacts, kw_only=True)
    # The follow-ups for cluster services.
    conf: PerNode[CorosyncConf] = field(default=NOT_QUERIED, kw_only=True)
    power: PerNode[BmcState] = NOT_QUERIED
    jobs: PerNode[ShutdownJobs] = NOT_QUERIED
    ha: PerNode[Ha] = NOT_QUERIED
    lrm: PerNode[Lrms] = NOT_QUERIED
    replication: PerNode[Replication] = NOT_QUERIED
    usage: PerNode[ClusterUsage] = NOT_QUERIED
    fence_log: PerNode[FenceLog] = NOT_QUERIED  # adds HA's recoveries to the record of open measures
    pmxcfs_log: PerNode[PmxcfsLog] = NOT_QUERIED
    stray_files: PerNode[StrayFiles] = NOT_QUERIED
    files: PerNode[Fingerprints] = NOT_QUERIED
    failback: FailbackFacts = field(default_factory=FailbackFacts)

    @cached_property
    def views(self) -> ClusterViews:
        """If no /etc/pve can be read, the nodes' local copies of corosync.conf stand in."""
        views = self.build_views(bmc=self.power)
        if self.conf.by_node:
            return views
        local = {node: identity.conf for node, identity in self.identity.by_node.items() if identity.conf}
        return replace(views, conf=PerNode(local, {}))

    @property
    def started_units(self) -> tuple[str, ...]:
        """The cluster services of the approved plan; empty while planning."""
        units = self.approved.get("units")
        return tuple(map(str, units)) if isinstance(units, list) else ()

    def has_pmxcfs(self, node: NodeName) -> bool:
        return node in self.members.by_node and self.members.by_node[node].mounted and not self.pmxcfs_hangs(node)

    def pmxcfs_hangs(self, node: NodeName) -> bool:
        errors = (self.members.errors.get(node), self.conf.errors.get(node))
        return any(error is not None and error.code == "ssh.command-timeout" for error in errors)

    def is_rrdcached_stuck(self, node: NodeName) -> bool:
        """Return whether pmxcfs hangs while rrdcached is being stopped. systemd would wait minutes for it."""
        service = self.units.by_node[node].by_name.get(RRDCACHED)
        is_stopping = service is not None and (service.load, service.active) == ("loaded", "deactivating")
        return is_stopping and self.pmxcfs_hangs(node)

    def may_hold_watchdog(self, node: NodeName) -> bool:
        if jobs := self.jobs.by_node.get(node):
            return jobs.has_watchdog
        ha = self.ha.any
        return ha is None or (bool(ha.master) and ha.disarm != DISARMED)

    def first_down(self, node: NodeName, units: Sequence[str]) -> str:
        """Return the unit whose journal explains most, or "". The others fail without pve-cluster."""
        states = self.units.by_node[node]
        down = [unit for unit in units if states.is_down(unit)]
        return min(down, key=lambda unit: (unit != PMXCFS, not states.has_failed(unit)), default="")

    def service(self, args: Args) -> Service | None:
        """Return the unit's state, or None if the node did not tell or lacks the unit."""
        daemons = (self.daemons if args.unit in RESTARTABLE else self.units).by_node.get(args.node)
        return daemons.by_name.get(args.unit) if daemons else None

    def process(self, args: Args) -> DaemonProcess | None:
        """Return the daemon's main process, or None if it was not probed or has none."""
        probe = self.probes.by_node.get(args.node)
        return probe.by_name.get(args.unit) if probe else None

    def is_hung(self, args: Args) -> bool:
        process = self.process(args)
        return process is not None and process.is_hung


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    service = facts.service(args)
    if service is None:
        return {}
    reads = {"bystanders": {args.node: Bystanders.argv(args.unit)}} if service.is_running else {}
    if args.unit == PMXCFS:
        return {**reads, **cluster_reads(args.node, [PMXCFS], facts)}
    reads["jobs"] = {args.node: ShutdownJobs.ARGV}
    if not service.is_running:
        crashes = CrashFacts.followup_reads(args.node) if may_have_crashed(args.unit, service) else {}
        return {**reads, **crashes, "log": {args.node: DaemonLog.argv(args.unit)}}
    if args.unit in PROBED:
        reads["probes"] = {args.node: DaemonProbe.ARGV}
    if args.unit == "pveproxy":
        members = facts.members.by_node.get(args.node)
        listed = members.nodes.get(args.node) if members else None
        reads["served"] = {args.node: ServedCertificate.argv((listed and listed.address) or LOOPBACK)}
    return reads


def cluster_reads(node: NodeName, units: Sequence[str], facts: Facts) -> FollowupReads:
    """Read /etc/pve only where it has just answered."""
    mounted = list(filter(facts.has_pmxcfs, facts.members.by_node))
    source = sorted(mounted, key=lambda peer: (not facts.members.by_node[peer].quorate, peer == node))[:1]
    reads: dict[str, dict[NodeName, tuple[str, ...]]] = {
        "conf": dict.fromkeys(mounted, CorosyncConf.ARGV),
        "power": facts.views.bmc_reads(),
        "jobs": dict.fromkeys(facts.identity.by_node, ShutdownJobs.ARGV),
        "ha": dict.fromkeys(source, Ha.ARGV),
        "lrm": dict.fromkeys(source, Lrms.ARGV),
        "replication": dict.fromkeys(source, Replication.ARGV),
        "usage": dict.fromkeys(source, ClusterUsage.ARGV),
    }
    if unit := facts.first_down(node, units):
        reads["log"] = {node: DaemonLog.argv(unit)}
    if unit == PMXCFS:
        reads["stray_files"] = {node: StrayFiles.ARGV}
    if PMXCFS in units:
        reads["pmxcfs_log"] = {node: PmxcfsLog.ARGV}
        reads["files"] = dict.fromkeys((node, *source), Fingerprints.ARGV)
        reads["fence_log"] = dict.fromkeys(mounted, FenceLog.ARGV)
    return {**reads, **facts.failback.followup_reads(source)}


UNKNOWN = Text("The bot does not restart “{unit}”. Choose one of: {known}", code="daemon.unknown")
IS_COROSYNC = Text(
    "corosync has its own command, which checks quorum and HA first: /pve-cluster corosync restart --node NODE",
    code="daemon.corosync",
)
IS_PMXCFS = Text(
    "pve-cluster shows no fault on {node}. The bot restarts it only if /etc/pve hangs or rejects writes, and HA cannot "
    "reset the node",
    code="daemon.pmxcfs",
)
IS_HA = Text(
    "The bot does not restart {unit} while it is running: it takes part in fencing, and a failed restart can reset the node",
    code="daemon.ha",
)
