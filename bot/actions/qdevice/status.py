"""`qdevice status`: report the QDevice's state on every node."""

from dataclasses import dataclass, field

from bot.cluster.conf.model import CorosyncConf, Device
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.quorum import qdevice_checks
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.qdevice import QdeviceDaemon, QdeviceLog, describe_qdevice_flags, qdevice_log_queries
from bot.cluster.quorum.qdevice_checks import format_device_votes
from bot.cluster.quorum.qnetd_evidence import QnetdEvidence
from bot.cluster.quorum.views import ClusterViews, check_views
from bot.cluster.quorum.votes import tally, tally_with_qdevice
from bot.core.action import (
    NOT_QUERIED,
    Cell,
    Finding,
    FollowupReads,
    Json,
    NoArgs,
    PerNode,
    Report,
    Severity,
    Table,
    followups_in,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName


@dataclass(frozen=True)
class Facts(Membership):
    daemon: PerNode[QdeviceDaemon]
    logs: PerNode[QdeviceLog] = field(default=NOT_QUERIED, kw_only=True)
    qnetd: QnetdEvidence = field(default_factory=QnetdEvidence, kw_only=True)


def followup_facts(_args: NoArgs, facts: Facts) -> FollowupReads:
    qnetd = facts.qnetd.followup_reads(facts.build_views().file, facts.daemon)
    return {"logs": qdevice_log_queries(facts.daemon), **followups_in("qnetd", qnetd)}


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    views = facts.build_views()
    if views.file is None:
        standalone = views.standalone
        headline = STANDALONE if standalone else CONF_UNREADABLE
        level = Severity.NOTE if standalone else Severity.UNKNOWN
        return Report(level, headline, findings=check_views(views), data={"configured": False if standalone else None})
    device = views.file.device
    if device is None:
        return _not_configured(views.file, check_views(views))
    findings = (
        *qdevice_checks.check_qdevice(views, facts.daemon, device, facts.logs, facts.qnetd),
        *check_views(views),
    )
    cast = _votes_cast(views)
    result = Report(
        level=_level(cast, findings),
        headline=UNKNOWN_STATE
        if cast is None
        else (WORKS if cast else NOT_VOTING).format(votes=format_device_votes(device), host=device.host),
        pairs=_summary_fields(facts, device, cast),
        findings=findings,
        tables=(_table(facts, views),),
        next=tuple(suggest(command) for command in ("status", "expected")),
        data=_data(facts, views, device),
    )
    return lead_with_cause(result) if cast else result


def _not_configured(conf: CorosyncConf, findings: tuple[Finding, ...]) -> Report:
    nodes = len(conf.nodes)
    advice = TWO_NODES if nodes == 2 else EVEN if nodes % 2 == 0 else ODD
    level = Severity.WARNING if nodes == 2 else Severity.NOTE
    if advice is not EVEN or _gains_margin(conf):
        findings = (Finding(level, advice.format(nodes=nodes)), *findings)
    return Report(level, NOT_CONFIGURED, findings=findings, data={"configured": False, "nodes": nodes})


def _gains_margin(conf: CorosyncConf) -> bool:
    """Return whether a QDevice would help. With unequal votes, it may not."""
    votes = [node.votes for node in conf.nodes.values()]
    return tally_with_qdevice(votes, conf.votes).survives > tally(votes, conf.votes).survives


def _votes_cast(views: ClusterViews) -> int | None:
    """Return the votes that the QDevice casts, or None if unknown: it may vote for an unreachable partition."""
    if views.best is None:
        return None
    cast = views.best.qdevice.cast if views.best.qdevice else 0
    return None if views.unknown_nodes and not cast else cast


def _level(cast: int | None, findings: tuple[Finding, ...]) -> Severity:
    if cast is None:
        return Severity.UNKNOWN
    if any(finding.level is Severity.BAD for finding in findings):
        return Severity.BAD
    return Severity.GOOD if cast and not any(f.level is Severity.WARNING for f in findings) else Severity.WARNING


def _summary_fields(facts: Facts, device: Device, cast: int | None) -> tuple[tuple[Text, Cell], ...]:
    algorithms = [daemon.algorithm for daemon in facts.daemon.by_node.values() if daemon.algorithm]
    return (
        (MODEL, device.model or UNKNOWN),
        (HOST, device.host or UNKNOWN),
        (ALGORITHM, next(iter(algorithms), device.algorithm) or UNKNOWN),
        (VOTES, UNKNOWN if cast is None else VOTES_CAST.format(cast=cast, worth=device.votes)),
    )


def _table(facts: Facts, views: ClusterViews) -> Table:
    rows = tuple(
        (node, _daemon_cell(facts.daemon.by_node.get(node)), _corosync_cell(views, node)) for node in views.ids
    )
    return Table((NODE, DAEMON, COLUMN), rows)


def _daemon_cell(daemon: QdeviceDaemon | None) -> Cell:
    if daemon is None:
        return NO_ANSWER
    if not daemon.installed:
        return NOT_INSTALLED
    return daemon.state or UNKNOWN if daemon.running else STOPPED


def _corosync_cell(views: ClusterViews, node: NodeName) -> Cell:
    cell = views.qdevice_flags(node)
    if cell is None:
        return UNKNOWN if views.online(node) is None else NOT_A_MEMBER
    return describe_qdevice_flags(cell)


def _data(facts: Facts, views: ClusterViews, device: Device) -> dict[str, Json]:
    return {
        "configured": True,
        "model": device.model,
        "host": device.host,
        "algorithm": device.algorithm,
        "worth": device.votes,
        "votes": _votes_cast(views),
        "nodes": {node: _node_data(facts, views, node) for node in views.ids},
    }


def _node_data(facts: Facts, views: ClusterViews, node: NodeName) -> dict[str, Json]:
    daemon, view = facts.daemon.by_node.get(node), views.by_node.get(node) or views.best
    cells = [m.cell for m in view.members if m.id == views.ids[node]] if view else []
    return {
        "running": daemon.running if daemon else None,
        "state": daemon.state if daemon else None,
        "cell": cells[0] if cells else None,
    }


WORKS = Text("The QDevice on {host} works and provides {votes}")
NOT_VOTING = Text("The QDevice on {host} is not voting (normally {votes})")
UNKNOWN_STATE = Text("Cannot check whether the QDevice is voting: corosync did not respond")
NOT_CONFIGURED = Text("No QDevice is configured")
STANDALONE = Text("Not in a cluster, so there is no QDevice")
CONF_UNREADABLE = Text("Cannot check whether a QDevice is configured")
TWO_NODES = Text(
    "Two nodes lose quorum as soon as one stops: a QDevice outside the cluster is recommended",
    code="qdevice.recommended",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
EVEN = Text(
    "With {nodes} nodes, a QDevice would let the cluster tolerate 1 more failure",
    code="qdevice.would-add-margin",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
ODD = Text(
    "With {nodes} {nodes:node|nodes}, an odd number, a QDevice is not advised",
    code="qdevice.not-recommended",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
MODEL = Text("Model")
HOST = Text("Host")
ALGORITHM = Text("Algorithm")
VOTES = Text("Votes")
VOTES_CAST = Text("{cast} of {worth}")
UNKNOWN = Text("unknown")
NODE = Text("Node")
DAEMON = Text("Daemon")
COLUMN = Text("corosync flags")
NO_ANSWER = Text("no response")
NOT_INSTALLED = Text("not installed")
STOPPED = Text("not running")
NOT_A_MEMBER = Text("offline")
