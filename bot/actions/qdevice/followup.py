"""Reads that depend on the first round of facts: port probes, SSH logins and the state of the qnetd host."""

from bot.actions.qdevice.facts import Facts, QdeviceState, RemoveArgs, SetupArgs
from bot.actions.qdevice.prepare import key_comment, required_packages
from bot.cluster.host.apt import INSTALL, QNETD_PACKAGE, AptTrial
from bot.cluster.host.logs.daemon_log import DaemonLog
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.network.reachability import Paths, Port
from bot.cluster.host.ssh_keys import HostKeys
from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.host.temporary_login import BriefLogins
from bot.cluster.quorum.qdevice import QdeviceUnit
from bot.cluster.quorum.qnetd import UNIT, Qnetd, QnetdCertificates
from bot.cluster.quorum.qnetd_evidence import QNETD_PORT
from bot.core.action import FollowupReads
from bot.core.names import NodeName
from bot.core.reads import LaterReads


def setup_followup_facts(args: SetupArgs, facts: Facts) -> FollowupReads:
    standing = QdeviceState(facts)
    if not standing.ring:
        return {}
    names: dict[str, str] = {**standing.ssh_addresses, args.address: ""}
    paths = Paths.argv((), (Port(args.address, QNETD_PORT),))
    return {
        "paths": dict.fromkeys(standing.nodes, paths),
        "trust": {standing.executor: SshTrust.argv(names)},
        **_qnetd_host_reads(standing.qnetd_host),
        "qnetd_log": LaterReads(_stopped_qnetd_reads),
        **(_preparation_reads(standing) if args.prepare else {}),
    }


def remove_followup_facts(args: RemoveArgs, facts: Facts) -> FollowupReads:
    standing = QdeviceState(facts)
    if not standing.ring:
        return {}
    return {
        "trust": {standing.executor: SshTrust.argv(standing.ssh_addresses)} if standing.device else {},
        "unit": {node: QdeviceUnit.ARGV for node in standing.nodes if node in facts.daemon.by_node},
        **_qnetd_host_reads(standing.qnetd_host),
        "apt": {standing.qnetd_host: AptTrial.argv("remove", QNETD_PACKAGE)}
        if args.server and standing.qnetd_host
        else {},
    }


def _stopped_qnetd_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    daemons = facts.qnetd.by_node.items()
    return {host: DaemonLog.argv(UNIT) for host, daemon in daemons if daemon.installed and not daemon.running}


def _preparation_reads(standing: QdeviceState) -> FollowupReads:
    brief = BriefLogins.argv(key_comment(standing.executor))
    return {"apt": _install_dry_runs(standing), "brief": {standing.qnetd_host: brief} if standing.qnetd_host else {}}


def _install_dry_runs(standing: QdeviceState) -> dict[NodeName, tuple[str, ...]]:
    """Return a dry run for every host: a package can be half installed even if its daemon is present."""
    return {host: AptTrial.argv(*INSTALL, package) for host, package in required_packages(standing).items()}


def _qnetd_host_reads(host: NodeName | None) -> FollowupReads:
    if host is None:
        return {}
    return {
        "host_keys": {host: HostKeys.ARGV},
        "outside": {host: Addresses.ARGV},
        "qnetd": {host: Qnetd.argv()},
        "certificates": {host: QnetdCertificates.argv()},
    }
