"""qdevice restore: give the QDevice its configured votes back after `expected N` suspended them."""

from dataclasses import dataclass, field, replace

from bot.actions.qdevice import status
from bot.actions.qdevice.common import conf_change_refusals
from bot.cluster.changes import guards
from bot.cluster.changes.conf_lock import ConfChange
from bot.cluster.quorum import qdevice_checks, qdevice_votes
from bot.cluster.quorum.outdated import check_current
from bot.cluster.quorum.qnetd_evidence import QnetdEvidence
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import as_votes
from bot.core import overrides
from bot.core.action import NOT_QUERIED, Finding, Json, NoArgs, PerNode, Report, Severity, Step, Votes, blocker
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName
from bot.core.overrides import AcceptedRisks

SETTLE_S = 20


@dataclass(frozen=True)
class Args(NoArgs):
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts(status.Facts):
    change: PerNode[ConfChange]


def check(_args: NoArgs, facts: Facts) -> list[Finding]:
    views = facts.build_views()
    if refusals := qdevice_votes.restore_refusals(views):
        return refusals
    missing_packages = [
        blocker(qdevice_checks.NO_PACKAGE.format(node=node), qdevice_checks.INSTALL.format(node=node))
        for node, daemon in facts.daemon.by_node.items()
        if node in views.ring and not daemon.installed
    ]
    findings = [
        *missing_packages,
        *conf_change_refusals(facts.change.by_node.get(views.lowest_node)),
        *check_current(views),
    ]
    return overrides.with_offer(findings, "qdevice restore", _args if isinstance(_args, Args) else Args())


def summarize(_args: NoArgs, facts: Facts) -> Text:
    views = facts.build_views()
    return SUMMARY.format(cluster=views.name, nodes=", ".join(qdevice_votes.nodes_to_restore(views)))


def plan(_args: NoArgs, facts: Facts) -> tuple[Step, ...]:
    views = facts.build_views()
    nodes = qdevice_votes.nodes_to_restore(views)
    return tuple(_step(views, node, is_first=node == nodes[0]) for node in nodes)


def _step(views: ClusterViews, node: NodeName, *, is_first: bool) -> Step:
    """Return one node's step. The first changes all vote counts, so later ones check only the membership."""
    conf, view = views.conf.by_node[node], views.ring[node]
    worth = conf.device.votes if conf.device else 0
    state = (
        (*guards.require_ring(view), guards.require_qdevice_flags(view))
        if is_first
        else guards.require_membership(view)
    )
    script = guards.build_guard(guards.require_hostname(node), *guards.require_conf(conf.name, conf.version), *state)
    commands = ('corosync-cmapctl -s quorum.device.votes u32 "$1"', "systemctl start corosync-qdevice")
    return Step(
        node, STEP.format(node=node, votes=worth), qdevice_votes.restore_argv(worth), script, key_commands=commands
    )


def preconditions(_args: NoArgs, facts: Facts) -> dict[str, Json]:
    views = facts.build_views()
    view = views.ring[views.lowest_node]
    return {
        "cluster": views.name,
        "config_version": views.conf.by_node[views.lowest_node].version,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "expected": view.expected,
        "quorate": view.quorate,
        "nodes": [*qdevice_votes.nodes_to_restore(views)],
    }


def predict_votes(_args: NoArgs, facts: Facts) -> tuple[Votes, Votes]:
    """Predict the votes. If qnetd votes for one member, it will for the others once their daemons run."""
    views = facts.build_views()
    before = views.ring[qdevice_votes.nodes_to_restore(views)[0]]
    voting = next(filter(qdevice_votes.is_voting, views.ring.values()), before)
    return as_votes(before), as_votes(qdevice_votes.restored(voting, views.conf.by_node[views.lowest_node]))


def describe_undo(_args: NoArgs, _facts: Facts) -> Text:
    return UNDO


def report(_args: NoArgs, before: Facts, after: Facts) -> Report:
    views, commands = after.build_views(), (suggest("qdevice status"),)
    if views.best is None or views.file is None or qdevice_votes.unreachable_members(views):
        return Report(Severity.UNKNOWN, qdevice_votes.STATE_UNKNOWN, next=commands, data={"restored": None})
    pending = qdevice_votes.nodes_to_restore(views)
    lost = [node for node in before.build_views().ring if node not in views.ring]
    if pending:
        level, text = Severity.BAD, INCOMPLETE
    elif not views.best.quorate:
        level, text = Severity.BAD, NO_QUORUM
    elif lost:
        level, text = Severity.WARNING, _NODES_LEFT
        commands = (suggest("status"),)
    elif all(map(qdevice_votes.is_voting, views.ring.values())):
        level, text = Severity.GOOD, RESTORED
    else:
        level, text = Severity.WARNING, NOT_VOTING
    return Report(
        level,
        text.format(nodes=", ".join(pending or lost), votes=views.best.total, expected=views.best.expected),
        findings=tuple(qdevice_checks.daemon_findings(views, after.daemon, NOT_QUERIED, QnetdEvidence())),
        next=commands,
        data={"restored": not pending, "pending": [*pending]},
    )


def failure_report(args: NoArgs, before: Facts, after: Facts, number: int) -> Report:
    result = report(args, before, after)
    return replace(result, data={**result.data, "step": number + 1})


SUMMARY = Text("Restore the QDevice's votes in {cluster} (on {nodes})")
STEP = Text("Set the QDevice's votes to {votes} on {node} and start corosync-qdevice")
UNDO = Text("Nothing to undo: this returns to the votes configured in corosync.conf")
RESTORED = Text("The QDevice votes again: {votes} of {expected} votes")
_NODES_LEFT = Text("The QDevice's votes are restored, but these nodes have left the cluster meanwhile: {nodes}")
NOT_VOTING = Text("The QDevice's votes are restored, but it is not voting for every member yet")
NO_QUORUM = Text("The QDevice's votes are restored, but there is no quorum: {votes} of {expected} votes")
INCOMPLETE = Text("The QDevice's votes are not restored on {nodes}")
