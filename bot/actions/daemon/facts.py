"""The arguments and facts of `daemon restart`."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.certs.facts import ServedCertificate
from bot.cluster.health.facts import LOOPBACK
from bot.cluster.host.clock import Clock
from bot.cluster.host.daemon_log import DaemonLog
from bot.cluster.host.daemon_probe import PROBED, DaemonProbe, DaemonProcess
from bot.cluster.host.identity import Identity
from bot.cluster.host.services import COROSYNC, HA_UNITS, PMXCFS, RESTARTABLE, RestartableDaemons, Service
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.quorum.quorumtool import Quorum
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate


class DaemonName(str):
    """One of `RESTARTABLE`. Raises `UserError` for any other unit, with the safe way if there is one."""

    SHOWN: ClassVar = "|".join(RESTARTABLE)

    def __new__(cls, word: str) -> Self:
        unit = word.lower().removesuffix(".service")
        if unit not in RESTARTABLE:
            text = _EXCLUDED.get(unit, UNKNOWN)
            raise UserError(text.format(unit=truncate(unit), known=", ".join(RESTARTABLE)))
        return super().__new__(cls, unit)


@dataclass(frozen=True)
class Args:
    unit: DaemonName
    node: NodeName = field(kw_only=True)


@dataclass(frozen=True)
class Facts:
    identity: PerNode[Identity]
    daemons: PerNode[RestartableDaemons]
    members: PerNode[Members]
    metrics: PerNode[NodeMetrics]
    clocks: PerNode[Clock]
    quorum: PerNode[Quorum]
    log: PerNode[DaemonLog] = NOT_QUERIED
    served: PerNode[ServedCertificate] = NOT_QUERIED
    probes: PerNode[DaemonProbe] = NOT_QUERIED

    def service(self, args: Args) -> Service | None:
        """Return the unit's state, or None if the node did not tell or lacks the unit."""
        daemons = self.daemons.by_node.get(args.node)
        return daemons.by_name.get(args.unit) if daemons else None

    def process(self, args: Args) -> DaemonProcess | None:
        """Return the daemon's main process, or None if it was not probed or has none."""
        probe = self.probes.by_node.get(args.node)
        return probe.by_name.get(args.unit) if probe else None

    def is_hung(self, args: Args) -> bool:
        process = self.process(args)
        return process is not None and process.is_hung


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    service, members = facts.service(args), facts.members.by_node.get(args.node)
    if service and not service.is_running:
        return {"log": {args.node: DaemonLog.argv(args.unit)}}
    probes = {args.node: DaemonProbe.ARGV} if service and args.unit in PROBED else {}
    if service and args.unit == "pveproxy":
        listed = members.nodes.get(args.node) if members else None
        address = (listed and listed.address) or LOOPBACK
        return {"probes": probes, "served": {args.node: ServedCertificate.argv(address)}}
    return {"probes": probes}


UNKNOWN = Text("The bot does not restart “{unit}”. Choose one of: {known}", code="daemon.unknown")
IS_COROSYNC = Text(
    "corosync has its own command, which checks quorum and HA first: /pve-cluster corosync restart --node NODE",
    code="daemon.corosync",
)
IS_PMXCFS = Text(
    "The bot does not restart pve-cluster: with HA armed, the node is fenced unless /etc/pve is back within a minute. "
    "First find the cause with /pve-cluster diagnose, which gives the command to run on the node",
    code="daemon.pmxcfs",
)
IS_HA = Text(
    "The bot does not restart {unit}: it takes part in fencing, and a failed restart can reset the node. "
    "If it is not running, /pve-cluster diagnose gives the command to run on the node",
    code="daemon.ha",
)
_EXCLUDED = {COROSYNC: IS_COROSYNC, PMXCFS: IS_PMXCFS, **dict.fromkeys(HA_UNITS, IS_HA)}
