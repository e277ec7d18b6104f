"""Reads that find the cause of a fault. Most are made only on the nodes that show the fault."""

from collections.abc import Collection
from dataclasses import dataclass

from bot.cluster.corosync.service import CorosyncPackage
from bot.cluster.ha.commands import CrmCommands
from bot.cluster.ha.package import HaPackage
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.host.candidates import Candidates
from bot.cluster.host.daemon_crashes import may_have_crashed
from bot.cluster.host.daemon_probe import PORTS, DaemonProbe
from bot.cluster.host.logs.daemon_log import DaemonLog
from bot.cluster.host.logs.daemon_starts import DaemonStarts
from bot.cluster.host.logs.error_log import ErrorLog
from bot.cluster.host.network.interfaces_file import ConfiguredPorts
from bot.cluster.host.services import Daemons, DisabledUnits, Services
from bot.cluster.quorum.qdevice import QdeviceDaemon, QdeviceLog, qdevice_log_queries
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, FactGroup, FollowupReads, PerNode
from bot.core.names import NodeName


@dataclass(frozen=True)
class CauseFacts(FactGroup):
    """A finding is still reported if one of the follow-up reads fails, only with less evidence.

    Attributes:
        daemon_log: The journal of each node's `Daemons.first_failed`.
        pvedaemon_log: Its journal where its port does not answer. Likewise for pveproxy and spiceproxy.
        errors: With `starts`, read where a daemon may have crashed.
    """

    commands: PerNode[CrmCommands] = NO_ANSWERS
    disabled: PerNode[DisabledUnits] = NOT_QUERIED
    daemon_log: PerNode[DaemonLog] = NOT_QUERIED
    ports: PerNode[ConfiguredPorts] = NOT_QUERIED
    qdevice_log: PerNode[QdeviceLog] = NOT_QUERIED
    ha_package: PerNode[HaPackage] = NOT_QUERIED
    candidates: PerNode[Candidates] = NOT_QUERIED
    pvedaemon_log: PerNode[DaemonLog] = NOT_QUERIED
    pveproxy_log: PerNode[DaemonLog] = NOT_QUERIED
    spiceproxy_log: PerNode[DaemonLog] = NOT_QUERIED
    errors: PerNode[ErrorLog] = NOT_QUERIED
    starts: PerNode[DaemonStarts] = NOT_QUERIED

    def log_of_silent(self, node: NodeName, unit: str) -> DaemonLog | None:
        logs = {"pvedaemon": self.pvedaemon_log, "pveproxy": self.pveproxy_log, "spiceproxy": self.spiceproxy_log}
        return logs[unit].by_node.get(node)

    def is_disabled(self, node: NodeName, unit: str) -> bool:
        return node in self.disabled.by_node and unit in self.disabled.by_node[node].names


def cause_followups(
    views: ClusterViews,
    *,
    daemons: PerNode[Daemons],
    services: PerNode[Services],
    qdevices: PerNode[QdeviceDaemon],
    packages: PerNode[CorosyncPackage],
    cut_off: Collection[NodeName],
    probes: PerNode[DaemonProbe],
) -> FollowupReads:
    """Request the follow-ups of `CauseFacts`. `cut_off` holds the ends of failed connections."""
    units = [(node, states.by_name) for node, states in daemons.by_node.items()]
    units += [(node, states.by_name) for node, states in services.by_node.items()]
    stopped = [node for node, by_name in units if not all(service.is_running for service in by_name.values())]
    crashed = [node for node, by_name in units if any(may_have_crashed(*unit) for unit in by_name.items())]
    outdated = [
        node for node, package in packages.by_node.items() if package.has_stale_rejoin_bug and node in views.ids
    ]
    return {
        "disabled": dict.fromkeys(stopped, DisabledUnits.ARGV),
        "daemon_log": {
            node: DaemonLog.argv(states.first_failed) for node, states in daemons.by_node.items() if states.first_failed
        },
        **{f"{unit}_log": dict.fromkeys(_silent_on(probes, unit), DaemonLog.argv(unit)) for unit in PORTS},
        "errors": dict.fromkeys(crashed, ErrorLog.ARGV),
        "starts": dict.fromkeys(crashed, DaemonStarts.ARGV),
        "ports": dict.fromkeys(sorted(cut_off), ConfiguredPorts.ARGV),
        "qdevice_log": qdevice_log_queries(qdevices),
        "ha_package": dict.fromkeys(outdated, HaPackage.ARGV),
        # apt-cache can take a second, and all nodes normally use the same repositories.
        "candidates": dict.fromkeys(outdated[:1], Candidates.ARGV),
    }


def _silent_on(probes: PerNode[DaemonProbe], unit: str) -> list[NodeName]:
    processes = {node: probe.by_name.get(unit) for node, probe in probes.by_node.items()}
    return [node for node, process in processes.items() if process and process.answers is False]
