"""Why nodes cannot connect to qnetd. `qdevice setup`, `qdevice status` and the health checks all ask here."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field

from bot.cluster.conf.model import CorosyncConf, is_ip
from bot.cluster.host.logs.daemon_log import DaemonLog
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.network.reachability import Paths, Port, PortState
from bot.cluster.quorum.qdevice import QdeviceDaemon
from bot.cluster.quorum.qnetd import UNIT, Qnetd
from bot.core.action import NOT_QUERIED, FactGroup, FollowupReads, PerNode
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.supplied_facts import ExternalHosts

QNETD_PORT = 5403  # corosync-qnetd(8)
_CLEAN_STOP = re.compile(rf"Stopp(?:ing|ed) |{UNIT}\.service: (?:Deactivated successfully|Succeeded)")


def qnetd_port(conf: CorosyncConf | None) -> Port | None:
    if not (conf and conf.device and conf.device.host):
        return None
    setting = conf.root.last("quorum", "device", "net", "port")
    return Port(conf.device.host, int(setting.value) if setting and setting.value.isdecimal() else QNETD_PORT)


@dataclass(frozen=True)
class QnetdCause:
    """If qnetd `has_failed`, starting it is not enough."""

    text: Text
    fix: Text
    has_failed: bool = False


@dataclass(frozen=True)
class QnetdEvidence(FactGroup):
    """The nodes' probes of qnetd's port and, if the bot has a login on its host, the daemon's state there."""

    hosts: ExternalHosts = field(default_factory=ExternalHosts)
    paths: PerNode[Paths] = NOT_QUERIED
    addresses: PerNode[Addresses] = NOT_QUERIED
    daemon: PerNode[Qnetd] = NOT_QUERIED
    log: PerNode[DaemonLog] = NOT_QUERIED

    def followup_reads(self, conf: CorosyncConf | None, daemons: PerNode[QdeviceDaemon]) -> FollowupReads:
        """Request nothing while every running corosync-qdevice is connected."""
        nodes = unconnected_nodes(daemons)
        port = qnetd_port(conf) if nodes else None
        if port is None:
            return {}
        return {
            "paths": dict.fromkeys(nodes, Paths.argv((), (port,))),
            "addresses": dict.fromkeys(self.hosts, Addresses.ARGV),
            "daemon": dict.fromkeys(self.hosts, Qnetd.argv()),
            "log": dict.fromkeys(self.hosts, DaemonLog.argv(UNIT)),
        }

    def group_nodes(self, nodes: Iterable[NodeName], port: Port) -> dict[PortState | None, list[NodeName]]:
        """Group the nodes by the result of their probe, which is None if they have none."""
        groups: dict[PortState | None, list[NodeName]] = {}
        for node in nodes:
            state = self.paths.by_node.get(node, Paths()).port_state(port.address, port.number)
            groups.setdefault(state, []).append(node)
        return groups

    def explain(self, port: Port, state: PortState | None, nodes: list[NodeName]) -> QnetdCause | None:
        """Explain what these nodes' probes found. Return None if nothing was asked."""
        values = {"host": port.address, "port": str(port.number), "nodes": ", ".join(nodes)}
        if port.address in self.paths.by_node.get(nodes[0], Paths()).nameless:
            return QnetdCause(_NO_NAME.format(**values), _CHECK_NAME.format(**values))

        host = self._find_host(port.address)
        daemon = self.daemon.by_node.get(host) if host else None
        if host and daemon and not daemon.running and state is not PortState.OPEN:
            return self._explain_stopped(host, daemon)
        if state is None:
            why = self.paths.errors.get(nodes[0])
            return QnetdCause(_NOT_PROBED.format(why=why), CHECK_QNETD) if why else None

        text, fix = _WHILE_RUNNING[state] if daemon and daemon.running else _BY_PROBE[state]
        if daemon is None and state is not PortState.OPEN:
            return QnetdCause(join_texts((text.format(**values), self._describe_gap(host)), ". "), fix.format(**values))
        return QnetdCause(text.format(**values), fix.format(**values))

    def _find_host(self, address: str) -> NodeName | None:
        """Return the configured host, if it is the one that the nodes connect to."""
        for host, addresses in self.addresses.by_node.items():
            if addresses.has(address) if is_ip(address) else host == address.partition(".")[0]:
                return host
        return None

    def _explain_stopped(self, host: NodeName, daemon: Qnetd) -> QnetdCause:
        if not daemon.installed:
            return QnetdCause(_NOT_INSTALLED.format(host=host), _INSTALL.format(host=host))
        log = self.log.by_node.get(host, DaemonLog())
        # A daemon that someone stopped may have logged errors that it survived.
        if log.error and not any(_CLEAN_STOP.match(line.text) for line in log.lines):
            return QnetdCause(_FAILED.format(host=host, error=log.error), _REPAIR.format(host=host), has_failed=True)
        return QnetdCause(_STOPPED.format(host=host), SEE_UNIT.format(host=host))

    def _describe_gap(self, host: NodeName | None) -> Text:
        """Say why the daemon's own state is unknown."""
        errors = self.daemon.errors if host else self.addresses.errors
        why = next(iter(errors.values()), None)
        return _NOT_CHECKED.format(why=why) if why else _NO_LOGIN


def explain_dropped_packets(port: Port, nodes: list[NodeName]) -> QnetdCause:
    """Explain a port that is silent although its host is up, which even a stopped qnetd does not cause."""
    return QnetdCause(_DROPPED, _OPEN_PORT.format(host=port.address, port=str(port.number), nodes=", ".join(nodes)))


def unconnected_nodes(daemons: PerNode[QdeviceDaemon]) -> list[NodeName]:
    return sorted(node for node, daemon in daemons.by_node.items() if daemon.running and not daemon.connected)


CHECK_QNETD = Text("Check that the host is up, corosync-qnetd is running, and TCP 5403 is open from the nodes")
SEE_UNIT = Text("On {host}: journalctl -u corosync-qnetd; systemctl enable --now corosync-qnetd")
_NO_NAME = Text("The name {host} does not resolve on {nodes}")
_CHECK_NAME = Text("Check the DNS servers and /etc/hosts on {nodes}")
_NOT_PROBED = Text("The port of qnetd could not be tested: {why}")
_NOT_CHECKED = Text("The bot could not check qnetd on that host: {why}")
_NO_LOGIN = Text("The bot has no login on that host to check qnetd")
_NOT_INSTALLED = Text("corosync-qnetd is not installed on {host}")
_INSTALL = Text("On {host}: apt install corosync-qnetd")
_STOPPED = Text("corosync-qnetd is installed on {host}, but does not run")
_FAILED = Text("corosync-qnetd is installed on {host}, but does not run. Its last error: “{error}”")
_REPAIR = Text("Fix that error, then start it on {host}: systemctl start corosync-qnetd")
_DROPPED = Text("The host is up, but the network or a firewall drops the packets")
_OPEN_PORT = Text("Open TCP {port} from {nodes} to {host}, and check the network between them")
_OPEN = (
    Text("TCP port {port} on {host} accepts connections"),
    Text("Compare journalctl -u corosync-qnetd on {host} with the log of corosync-qdevice on {nodes}"),
)
# A firewall that rejects a connection gives the same answer as a closed port.
_BY_PROBE = {
    PortState.OPEN: _OPEN,
    PortState.REFUSED: (
        Text("The host answers, but nothing listens on TCP port {port}, or a firewall rejects it"),
        Text("On {host}, check that corosync-qnetd is installed and runs: systemctl status corosync-qnetd"),
    ),
    PortState.SILENT: (
        Text("The host does not answer on TCP port {port}: it is off, or the network or a firewall drops the packets"),
        Text("Check that the host is up, corosync-qnetd is running, and TCP {port} is open from {nodes}"),
    ),
}
_WHILE_RUNNING = {
    PortState.OPEN: _OPEN,
    PortState.REFUSED: (
        Text("corosync-qnetd runs, but connections to TCP port {port} are refused"),
        Text(
            "On {host}, check the address and port in /etc/default/corosync-qnetd, and that no firewall rejects {nodes}"
        ),
    ),
    PortState.SILENT: (
        Text("corosync-qnetd runs, but the network or a firewall drops the packets to TCP port {port}"),
        _OPEN_PORT,
    ),
}
