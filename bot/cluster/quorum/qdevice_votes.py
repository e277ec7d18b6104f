"""Suspending and restoring the QDevice's votes in the running corosync.

Sources: corosync 3.1.9 (exec/votequorum.c, exec/icmap.c) and corosync-qdevice 3.0.3 (qdevices/).

- Expected votes never fall below the members' votes plus the device's, cast or not (recalculate_quorum).
- Changing a `quorum.` key resets the expected votes to the node list's sum (votequorum_refresh_config).
- Nodes keep the highest device votes announced, so every member needs the 0, and a joining node brings the
  configured votes back (message_handler_req_exec_votequorum_nodeinfo). The key stays 0.
- With ffsplit, the daemon exits and cannot start until the key is 1 again (qdevice-net-algo-ffsplit.c).
"""

from dataclasses import replace

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.quorum.outdated import check_current
from bot.cluster.quorum.qdevice import QdeviceDaemon
from bot.cluster.quorum.qnetd_choice import is_large_enough
from bot.cluster.quorum.quorumtool import QdeviceVotes, QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import min_expected_votes, suggest_expected, votes_needed
from bot.core.action import Finding, PerNode, Severity, Subject, blocker, inconclusive_blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

SUSPEND_NAME, RESTORE_NAME = "suspend-qdevice-votes", "restore-qdevice-votes"
RESTORE_COMMAND = "qdevice restore"
# Writing a key's current value notifies nobody (icmap_set_r), so a scratch key forces the recount.
_SET_VOTES = """corosync-cmapctl -s quorum.device.votes u32 {votes}
corosync-cmapctl -s quorum.recount u8 1
corosync-cmapctl -d quorum.recount
"""
SUSPEND_LINES = _SET_VOTES.format(votes=0)
SUSPEND_ARGV = ("sh", "-c", f"set -eu\n{SUSPEND_LINES}", SUSPEND_NAME)
_START_DAEMON = """systemctl reset-failed corosync-qdevice || true
systemctl start corosync-qdevice
"""


def restore_argv(votes: int) -> tuple[str, ...]:
    return ("sh", "-c", "set -eu\n" + _SET_VOTES.format(votes='"$1"') + _START_DAEMON, RESTORE_NAME, str(votes))


def blocks_quorum(view: QuorumView) -> bool:
    """Return whether the device's missing votes defeat every `pvecm expected`.

    `view` must come from `ClusterViews.with_configured_qdevice`.
    """
    return not view.quorate and view.total > 0 and suggest_expected(view) is None


def suspended(view: QuorumView) -> QuorumView:
    """Return `view` with the device worth no votes."""
    return replace(view, qdevice=QdeviceVotes(0, 0), total=sum(member.votes for member in view.members))


def restored(view: QuorumView, conf: CorosyncConf) -> QuorumView:
    """Predict `view` right after the restore. A daemon that has yet to start is not counted on for a vote."""
    worth = conf.device.votes if conf.device else 0
    cast = worth if is_voting(view) else 0
    after = replace(view, qdevice=QdeviceVotes(cast, worth), total=suspended(view).total + cast)
    if cast:  # qnetd votes for this partition, so it will for each member whose daemon starts
        after = replace(after, members=tuple(replace(member, cell=_own_flags(view)) for member in view.members))
    expected = max(conf.votes, min_expected_votes(after))
    return replace(
        after, expected=expected, needed=votes_needed(expected), quorate=after.total >= votes_needed(expected)
    )


def is_voting(view: QuorumView) -> bool:
    """Whether the device votes for this node, even if its vote is worth 0."""
    return _own_flags(view).startswith("A,V,")


def is_suspended(views: ClusterViews, view: QuorumView) -> bool:
    if not (views.file and views.file.device and views.file.device.votes):
        return False
    # Without a registered daemon there is no Qdevice row, and only the expected votes show it.
    return (
        view.qdevice.worth == 0
        if view.qdevice
        else view.expected < min_expected_votes(views.with_configured_qdevice(view))
    )


def nodes_to_restore(views: ClusterViews) -> tuple[NodeName, ...]:
    """Return the members where the votes are suspended or the daemon is down."""
    if not (views.file and views.file.device):
        return ()
    ring = sorted(views.ring.items())
    return tuple(node for node, view in ring if is_suspended(views, view) or not _own_flags(view).startswith("A,"))


def unreachable_members(views: ClusterViews) -> list[Finding]:
    nodes = [node for node in views.ids if views.online(node) and node not in views.ring]
    return [blocker(MEMBER_UNREACHABLE.format(node=node), REPAIR_ACCESS.format(node=node)) for node in nodes]


def is_eligible(views: ClusterViews, view: QuorumView) -> bool:
    """Whether qnetd would vote for this partition if there were no other.

    ffsplit never votes for fewer than half of the nodes (qnetd-algo-ffsplit.c, qnetd_algo_ffsplit_partition_cmp).
    """
    device = views.file.device if views.file else None
    return device is not None and is_large_enough(views, len(view.members))


def vote_denied(views: ClusterViews, daemons: PerNode[QdeviceDaemon]) -> list[Finding]:
    """Refuse to force quorum on a partition that qnetd hears and votes against."""
    nodes = [
        node
        for node, view in sorted(views.ring.items())
        if not view.quorate and not is_voting(view) and is_eligible(views, view)
        if node in daemons.by_node and daemons.by_node[node].connected
    ]
    return [blocker(VOTE_DENIED.format(nodes=", ".join(nodes)), LIST_CLIENTS)] if nodes else []


def blocking_findings(views: ClusterViews, daemons: PerNode[QdeviceDaemon]) -> list[Finding]:
    """Explain that the device's votes block quorum, and offer `expected` unless something forbids it."""
    view = views.with_configured_qdevice(views.best) if views.best else None
    if view is None or not blocks_quorum(view):
        return []
    text = BLOCKS_QUORUM.format(needed=votes_needed(min_expected_votes(view)), votes=view.total)
    obstacles = [
        replace(finding, blocks=False) for finding in (*vote_denied(views, daemons), *unreachable_members(views))
    ]
    verdicts = map(views.verdict, views.missing())
    if obstacles or any(verdict.is_running or verdict.is_on_but_silent for verdict in verdicts):
        return [Finding(Severity.BAD, text, BRING_BACK), *obstacles]
    if refusal := next(check_current(views), None):
        return [Finding(Severity.BAD, text, refusal.fix, command=refusal.command)]
    return [Finding(Severity.BAD, text, FORCE_QUORUM.format(n=view.total), command=f"expected {view.total}")]


def restore_refusals(views: ClusterViews) -> list[Finding]:
    conf = views.file
    if conf is None or not views.ring or any(node not in views.conf.by_node for node in views.ring):
        return [inconclusive_blocker(STATE_UNKNOWN, DIAGNOSE)]
    if conf.device is None:
        return [blocker(NOT_CONFIGURED)]
    if not nodes_to_restore(views):
        return unreachable_members(views) or [blocker(NOTHING_TO_RESTORE)]
    after = (restored(view, conf) for view in views.ring.values() if view.quorate)
    lost = next((view for view in after if not view.quorate), None)
    if lost is None:
        return unreachable_members(views)
    fix = NODES_FIRST.format(nodes=", ".join(views.missing())) if views.missing() else REMOVE_DEVICE
    return [blocker(WOULD_LOSE_QUORUM.format(votes=lost.total, needed=lost.needed), advise_device_first(views) or fix)]


def advise_device_first(views: ClusterViews) -> Text | None:
    """Advise restoring suspended lms votes before a node returns. It would bring them back uncast, and cost quorum."""
    device = views.file.device if views.file else None
    if not (device and device.algorithm == "lms" and views.best and views.missing()):
        return None
    if not is_suspended(views, views.best):
        return None
    return RESTORE if is_voting(views.best) else _DEVICE_FIRST.format(host=device.host)


def restore_findings(views: ClusterViews) -> list[Finding]:
    """Report suspended votes, or a daemon that died, and offer `qdevice restore` once it is safe."""
    pending = nodes_to_restore(views)
    zeroed = [node for node in pending if is_suspended(views, views.ring[node])]
    dead = [node for node in pending if _own_flags(views.ring[node]).startswith("NA,")]
    if not zeroed and not dead:
        return []
    text = (SUSPENDED if zeroed else NOT_COUNTED).format(nodes=", ".join(zeroed or dead))
    subject = Subject(tuple(zeroed or dead))
    if refusals := restore_refusals(views):
        return [Finding(Severity.WARNING, text, refusals[0].fix, subject=subject)]
    return [Finding(Severity.WARNING, text, RESTORE, command=RESTORE_COMMAND, subject=subject)]


def _own_flags(view: QuorumView) -> str:
    return next((member.cell for member in view.members if member.id == view.node_id), "")


BLOCKS_QUORUM = Text(
    "No number of expected votes restores quorum by itself: corosync also expects the votes of the QDevice, which is "
    "not voting. Even at the lowest setting, {needed} votes are needed; present: {votes}",
    code="qdevice.blocks-quorum",
    traits=FindingTrait.CAUSED_BY_PLANNED_OUTAGE | FindingTrait.IMPACT_REDUNDANCY,
)
BRING_BACK = Text("Bring back the missing nodes or the QDevice")
FORCE_QUORUM = Text(
    "Bring back the missing nodes or the QDevice. Only if all missing nodes are powered off: {suggestion}, which "
    "first suspends the QDevice's votes"
).suggest("expected {n}")
VOTE_DENIED = Text(
    "qnetd is connected to {nodes} but withholds its vote. Another partition may be running with that vote",
    code="qdevice.vote-denied",
    traits=FindingTrait.IMPACT_QUORUM,
)
LIST_CLIENTS = Text(
    "Run `corosync-qnetd-tool -l` on the QDevice host to see which nodes have the vote. If the failure has just "
    "happened, try again in a minute"
)
MEMBER_UNREACHABLE = Text(
    "{node} is a member but does not answer the bot. The QDevice's votes must be set on every member",
    code="qdevice.member-unreachable",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.IMPACT_REDUNDANCY,
)
REPAIR_ACCESS = Text("Restore the bot's SSH access to {node}")
STATE_UNKNOWN = Text(
    "Cannot read the quorum status and corosync.conf of every member",
    code="qdevice.restore-state-unknown",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.IMPACT_REDUNDANCY,
)
DIAGNOSE = Text("Find the cause: {suggestion}").suggest("diagnose")
NOT_CONFIGURED = Text("No QDevice is configured", code="qdevice.not-configured", traits=FindingTrait.IMPACT_REDUNDANCY)
NOTHING_TO_RESTORE = Text(
    "The QDevice's votes are not suspended, and corosync-qdevice runs on every member",
    code="qdevice.nothing-to-restore",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
WOULD_LOSE_QUORUM = Text(
    "Restoring the QDevice's votes now would lose quorum: {needed} needed, {votes} present",
    code="qdevice.restore-loses-quorum",
    traits=FindingTrait.IMPACT_REDUNDANCY,
)
NODES_FIRST = Text("Bring back {nodes} first, then run `qdevice restore`")
REMOVE_DEVICE = Text("The remaining nodes cannot keep quorum with this QDevice: {suggestion}").suggest("qdevice remove")
SUSPENDED = Text(
    "The QDevice's votes are suspended on {nodes}",
    code="qdevice.votes-suspended",
    traits=FindingTrait.ABOUT_QDEVICE_VOTE | FindingTrait.IMPACT_REDUNDANCY,
)
NOT_COUNTED = Text(
    "The QDevice's votes are not counted on {nodes}: corosync-qdevice is down there",
    code="qdevice.votes-not-counted",
    traits=FindingTrait.ABOUT_QDEVICE_VOTE | FindingTrait.IMPACT_REDUNDANCY,
)
RESTORE = Text("Restore them: {suggestion}").suggest("qdevice restore")
_DEVICE_FIRST = Text("Bring back the QDevice on {host} first: a node that rejoins without it can cost quorum")
