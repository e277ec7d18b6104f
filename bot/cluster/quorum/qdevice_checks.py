"""Checks of the QDevice daemons, the qnetd host and the node count."""

from dataclasses import replace

from bot.cluster.conf.model import Device
from bot.cluster.quorum import qdevice_votes
from bot.cluster.quorum.qdevice import QdeviceDaemon, QdeviceLog
from bot.cluster.quorum.qnetd_evidence import CHECK_QNETD, QnetdCause, QnetdEvidence, qnetd_port, unconnected_nodes
from bot.cluster.quorum.views import ClusterViews, errors_by_node
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName


def check_qdevice(
    views: ClusterViews,
    daemons: PerNode[QdeviceDaemon],
    device: Device,
    logs: PerNode[QdeviceLog],
    qnetd: QnetdEvidence,
) -> list[Finding]:
    findings = daemon_findings(views, daemons, logs, qnetd)
    known = errors_by_node(views.quorum, views.members)
    findings += [
        Finding(Severity.WARNING, DAEMON_UNKNOWN.format(node=node, why=reason), subject=Subject((node,)))
        for node, reasons in errors_by_node(daemons).items()
        if node not in known
        for reason in reasons
    ]
    inside = (
        [name for name, node in views.file.nodes.items() if device.host in node.addresses.values()]
        if views.file
        else []
    )
    findings += [
        Finding(Severity.BAD, HOST_IN_CLUSTER.format(host=device.host, node=node), MOVE_OUT, subject=Subject((node,)))
        for node in inside
    ]
    if len(views.ids) % 2:
        is_complete = not views.missing() and not qdevice_votes.unreachable_members(views)
        fix = REMOVE_IT if views.best and views.best.quorate and is_complete else None
        findings.append(
            Finding(
                Severity.WARNING, ODD_NODE_COUNT.format(nodes=len(views.ids), votes=format_device_votes(device)), fix
            )
        )
    return findings


def daemon_findings(
    views: ClusterViews, daemons: PerNode[QdeviceDaemon], logs: PerNode[QdeviceLog], qnetd: QnetdEvidence
) -> list[Finding]:
    """Report each daemon's state. Starting a stopped daemon is not enough while its votes are suspended."""
    summary, pending = qdevice_votes.restore_findings(views), qdevice_votes.nodes_to_restore(views)
    can_restore = not qdevice_votes.restore_refusals(views) and all(item.installed for item in daemons.by_node.values())
    findings = list(summary)
    for node in views.ids:
        for finding in _check_daemon(views, node, daemons.by_node.get(node), logs.by_node.get(node)):
            if finding.code != DAEMON_OFF.code or node not in pending:
                findings.append(finding)
            elif not summary:
                findings.append(replace(finding, command=qdevice_votes.RESTORE_COMMAND) if can_restore else finding)
    return [*_group_nodes(findings), *find_unconnected(views, daemons, logs, qnetd)]


def find_unconnected(
    views: ClusterViews, daemons: PerNode[QdeviceDaemon], logs: PerNode[QdeviceLog], qnetd: QnetdEvidence
) -> list[Finding]:
    """Return one finding for all nodes whose daemons fail to connect for the same reason."""
    dropped = {node for node, log in logs.by_node.items() if log.dropped}
    nodes = [node for node in unconnected_nodes(daemons) if node in views.ids and node not in dropped]
    port = qnetd_port(views.file)
    if port is None:
        return [_describe_unconnected(views, nodes, daemons.by_node[nodes[0]], None)] if nodes else []
    return [
        _describe_unconnected(views, group, daemons.by_node[group[0]], qnetd.explain(port, state, group))
        for state, group in qnetd.group_nodes(nodes, port).items()
    ]


def _describe_unconnected(
    views: ClusterViews, nodes: list[NodeName], daemon: QdeviceDaemon, cause: QnetdCause | None
) -> Finding:
    text = UNCONNECTED.format(node=", ".join(nodes), n=len(nodes), host=daemon.host, state=daemon.state)
    fix = CHECK_QNETD
    if cause:
        text = join_texts((text, cause.text), ". ").format(**text.values).with_code(UNCONNECTED.code)
        fix = cause.fix
    if _can_do_without(views):
        fix = _CHECK_OR_REMOVE.format(check=fix)
    return Finding(Severity.WARNING, text, fix, subject=Subject(tuple(nodes)))


def _group_nodes(findings: list[Finding]) -> list[Finding]:
    """Merge the findings about a stopped, missing or rejected daemon that differ only in their node."""
    groups: dict[object, list[Finding]] = {}
    for index, finding in enumerate(findings):
        key = (
            (finding.code, finding.command)
            if finding.code in {DAEMON_OFF.code, NO_PACKAGE.code, DROPPED.code}
            else index
        )
        groups.setdefault(key, []).append(finding)
    return [_merge(group) if len(group) > 1 else group[0] for group in groups.values()]


def _merge(group: list[Finding]) -> Finding:
    first, subject = group[0], Subject(tuple(node for finding in group for node in finding.subject.nodes))
    nodes = ", ".join(subject.nodes)
    return replace(
        first,
        text=first.text.format(node=nodes),
        fix=first.fix and first.fix.format(node=nodes, target="NODE"),
        subject=subject,
    )


def _check_daemon(
    views: ClusterViews, node: NodeName, daemon: QdeviceDaemon | None, log: QdeviceLog | None
) -> list[Finding]:
    if daemon is None or daemon.connected:
        return []
    if not daemon.installed:
        return [
            Finding(Severity.WARNING, NO_PACKAGE.format(node=node), INSTALL.format(node=node), subject=Subject((node,)))
        ]
    if not daemon.running:
        return [
            Finding(
                Severity.WARNING,
                DAEMON_OFF.format(node=node),
                START.format(node=node, target=node),
                subject=Subject((node,)),
            )
        ]
    if log and log.dropped:
        text = DROPPED.format(node=node, host=daemon.host, line=log.dropped)
        fix = SET_UP_LATER if views.missing() else SET_UP_AGAIN
        return [Finding(Severity.WARNING, text, fix, subject=Subject((node,)))]
    return []  # see `find_unconnected`


def _can_do_without(views: ClusterViews) -> bool:
    """Return whether the QDevice votes for no node, and its removal has the quorum and the nodes that it needs."""
    has_vote = any(view.qdevice and view.qdevice.cast for view in views.by_node.values())
    return views.best is not None and views.best.quorate and not has_vote and not views.missing()


def format_device_votes(device: Device) -> Text:
    return Text("{n} {n:vote|votes}").format(n=device.votes)


ODD_NODE_COUNT = Text(
    "{nodes} {nodes:node|nodes} is an odd number: the QDevice ({votes}) becomes nearly a single point of failure",
    code="qdevice.odd-node-count",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
REMOVE_IT = Text("Add a node, or remove the QDevice: {suggestion}").suggest("qdevice remove")
DAEMON_UNKNOWN = Text(
    "Cannot read the corosync-qdevice status on {node}: {why}",
    code="qdevice.daemon-unknown",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.RESTATES_ABSENCE
    | FindingTrait.NOT_CHECKED
    | FindingTrait.IMPACT_REDUNDANCY,
)
HOST_IN_CLUSTER = Text(
    "The QDevice host {host} is the node {node}: its vote fails together with that node",
    code="qdevice.host-in-cluster",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
MOVE_OUT = Text("Move qnetd to a machine outside the cluster")
NO_PACKAGE = Text(
    "The package corosync-qdevice is not installed on {node}",
    code="qdevice.package-missing",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
INSTALL = Text("On {node}: apt install corosync-qdevice")
DAEMON_OFF = Text(
    "corosync-qdevice is not running on {node}: the QDevice's vote is not counted there",
    code="qdevice.daemon-stopped",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.IMPACT_REDUNDANCY,
)
START = (
    Text("Run `{suggestion}` (in a shell on {node}: systemctl enable --now corosync-qdevice)")
    .suggest("daemon start corosync-qdevice --node {target}", has_button=False)
    .format(target="NODE")
)
UNCONNECTED = Text(
    "{node} {n:has|have} no connection to qnetd on {host} ({state})",
    code="qdevice.disconnected",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
DROPPED = Text(
    "qnetd on {host} accepts the connection from {node} and then drops it, probably because their certificates no longer "
    "match: “{line}”",
    code="qdevice.connection-dropped",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
SET_UP_AGAIN = Text(
    "Confirm it with journalctl -u corosync-qnetd on that host. To issue new certificates, run {suggestion}, then "
    "set the QDevice up again"
).suggest("qdevice remove")
SET_UP_LATER = Text(
    "Confirm it with journalctl -u corosync-qnetd on that host. To issue new certificates, bring all nodes online, then "
    "remove the QDevice and set it up again"
)
_CHECK_OR_REMOVE = Text("{check}. If that host is gone for good, remove the QDevice: `{suggestion}`").suggest(
    "qdevice remove", has_button=False
)
