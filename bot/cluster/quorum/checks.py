"""Checks for lost quorum, lack of failure margin, offline nodes and a QDevice that is not voting."""

from bot.cluster.quorum import qdevice_votes
from bot.cluster.quorum.forced import admits_minority, configured_votes, holds_majority
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import failure_tolerance
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def check_margin(views: ClusterViews, view: QuorumView) -> list[Finding]:
    if views.unknown_nodes:
        apart = describe_sides(views)
        return [
            Finding(
                Severity.BAD,
                BLOCKED_ON_REACHABLE.format(heard=apart["heard"]),
                FIND_OUT.format(unheard=apart["unheard"]),
            )
        ]
    if not view.quorate:
        return [Finding(Severity.BAD, BLOCKED, advise_rejoin(views) or SEE_EXPECTED)]
    return (
        [Finding(Severity.WARNING, NO_MARGIN, _margin_fix(views))]
        if failure_tolerance(view) == 0 and view.expected > 1
        else []
    )


def advise_rejoin(views: ClusterViews) -> Text | None:
    """Return the step toward quorum if the cluster is split, or if corosync is stopped on every missing node."""
    missing = views.missing()
    if apart := [node for node in missing if node in views.by_node]:
        members = [node for node in views.ids if node not in missing]
        return _RECONNECT.format(nodes=", ".join(apart), members=", ".join(members))
    can_rejoin = [node for node in missing if not views.verdict(node).is_listed_standalone]
    if missing and not can_rejoin:
        return _CANNOT_REJOIN.format(nodes=", ".join(missing), n=len(missing))
    if can_rejoin and all(node in views.quorum.by_node for node in can_rejoin):
        return _REJOIN.format(nodes=", ".join(can_rejoin), n=len(can_rejoin), first=can_rejoin[0])
    return None


def check_wait_for_all(view: QuorumView) -> list[Finding]:
    """Explain why enough votes give no quorum (corosync 3.1, votequorum(5), `wait_for_all`)."""
    is_waiting = not view.quorate and "WaitForAll" in view.flags and view.total >= view.needed
    return [Finding(Severity.BAD, WAITS_FOR_ALL)] if is_waiting else []


def _margin_fix(views: ClusterViews) -> Text:
    """Suggest how to gain a margin. If all nodes are online, only an extra vote helps."""
    if missing := views.missing():
        needs_power_off = any(views.verdict(node).is_listed_standalone for node in missing)
        return (_STOP_NO_OTHER if needs_power_off else _STOP_NONE_UNTIL).format(
            nodes=", ".join(missing), n=len(missing)
        )
    if views.file is None:
        return BRING_BACK
    return ONE_MORE_VOTE if views.file.device is None and len(views.ids) % 2 == 0 else STOP_NO_NODE


def check_forced_quorum(views: ClusterViews, view: QuorumView) -> list[Finding]:
    """Report expected votes that let a minority be quorate, as `pvecm expected` leaves them."""
    if views.file is None or not admits_minority(view, views.file) or not views.missing():
        return []
    if holds_majority(view, views.file):
        text = _LOWERED.format(needed=view.needed, configured=configured_votes(views.file))
        return [Finding(Severity.NOTE, text, _margin_fix(views))]
    text = FORCED.format(
        expected=view.expected, configured=configured_votes(views.file), nodes=", ".join(views.missing())
    )
    return [Finding(Severity.WARNING, text, END_FORCED)]


def check_offline_nodes(views: ClusterViews) -> list[Finding]:
    # A node that responded is stopped or in another partition, which is reported separately.
    unreachable = [node for node in views.offline_nodes() if node not in views.quorum.by_node]
    return [views.explain_reinstalled(node) or _offline_finding(views, node) for node in unreachable]


def _offline_finding(views: ClusterViews, node: NodeName) -> Finding:
    verdict = views.verdict(node)
    fix = _RESTORE_LOGIN if verdict.responds and not verdict.has_output else POWER
    return Finding(Severity.BAD, OFFLINE.format(node=node), fix.format(node=node), subject=Subject((node,)))


def check_qdevice_vote(views: ClusterViews, view: QuorumView) -> list[Finding]:
    if views.file is None or views.file.device is None:
        return []
    if suspended := qdevice_votes.restore_findings(views):
        return suspended
    if not views.unknown_nodes and (view.qdevice is None or view.qdevice.cast == 0):
        return [Finding(Severity.WARNING, QDEVICE_NOT_VOTING, SEE_QDEVICE)]
    lacking_ids = {member.id for member in view.members if member.lacks_qdevice_vote}
    nodes = tuple(node for node, node_id in views.ids.items() if node_id in lacking_ids)
    if nodes and not views.unknown_nodes:
        text = _NOT_VOTING_FOR.format(nodes=", ".join(nodes))
        return [Finding(Severity.WARNING, text, SEE_QDEVICE, subject=Subject(nodes))]
    return []


def check_qdevice_after_boot(views: ClusterViews) -> list[Finding]:
    """Report a QDevice vote that has not come back with the nodes, and whether that leaves no failure tolerated."""
    best = views.best
    if best is None or not best.quorate:
        return []
    missing = check_qdevice_vote(views, best)
    return [*missing, *check_margin(views, best)] if missing else []


def describe_sides(views: ClusterViews) -> dict[str, str]:
    """Return message values listing the nodes whose state is known and those that may still have quorum."""
    return {"heard": ", ".join(views.known_nodes), "unheard": ", ".join(views.unknown_nodes)}


BLOCKED = Text(
    "Quorum is lost: /etc/pve is read-only, so guests cannot be started or changed",
    code="quorum.blocked",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_QUORUM,
)
BLOCKED_ON_REACHABLE = Text(
    "Without quorum on {heard}, /etc/pve is read-only there, so guests cannot be started or changed",
    code="quorum.blocked-on-reachable-nodes",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_QUORUM,
)
FIND_OUT = Text("First check {unheard} at the console: unreachable nodes may still be quorate and running guests")
SEE_EXPECTED = Text("Bring missing nodes back first. For vote counts: {suggestion}").suggest("expected")
_RECONNECT = Text(
    "Both sides are running, so do not force quorum. Reconnect {nodes} to {members}; failing that, power one side "
    "off. See the links: {suggestion}"
).suggest("links status")
_REJOIN = Text(
    "{nodes} {n:is|are} up with corosync stopped, so do not force quorum. To see how {first} can rejoin: {suggestion}"
).suggest("diagnose corosync {first}")
_CANNOT_REJOIN = Text(
    "{nodes} {n:is|are} standalone and cannot vote. Once {n:it is|they are} off, see how to restore quorum: "
    "`{suggestion}`"
).suggest("expected", has_button=False)
NO_MARGIN = Text(
    "One more failure would lose quorum",
    code="quorum.no-margin",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_QUORUM_MARGIN,
)
BRING_BACK = Text("Do not stop any node. Bring the missing nodes back online")
_STOP_NONE_UNTIL = Text("Do not stop any node until {nodes} {n:has|have} rejoined")
_STOP_NO_OTHER = Text("Do not stop any other node until {nodes} {n:has|have} rejoined")
STOP_NO_NODE = Text("Do not stop any node")
FORCED = Text(
    "Quorum is forced: corosync expects {expected} of the {configured} configured votes. If cut off, {nodes} could "
    "start guests twice (split brain)",
    code="quorum.forced",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_REDUNDANCY,
)
_LOWERED = Text(
    "The members have a real majority again. Until more nodes rejoin, {needed} of the {configured} configured votes "
    "are still enough for quorum",
    code="quorum.lowered",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
END_FORCED = Text(
    "The expected votes rise again as the missing nodes rejoin: start them one at a time, connected to the cluster network, "
    "and remove those that are gone for good. Reloading corosync.conf also resets the value, which can lose quorum"
)
ONE_MORE_VOTE = Text("All nodes are online. Add a QDevice or a node to tolerate a failure: {suggestion}").suggest(
    "help qdevice"
)
OFFLINE = Text(
    "{node} is offline: it is not in the corosync membership",
    code="node.offline",
    traits=FindingTrait.NODE_ABSENT
    | FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.NODE_SILENT
    | FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.RESTATES_ABSENCE
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE
    | FindingTrait.IMPACT_NODE_DOWN,
)
POWER = Text("Check power and network on {node}. For its guests: {suggestion}").suggest("impact {node}")
_RESTORE_LOGIN = Text(
    "{node} answers over SSH, but the bot cannot log in. Check pve-cluster and corosync at its console. If it was "
    "reinstalled, enroll it again with `pve-cluster-bot init`. For its guests: {suggestion}"
).suggest("impact {node}")
QDEVICE_NOT_VOTING = Text(
    "The QDevice is not voting",
    code="quorum.qdevice-vote-missing",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.ABOUT_QDEVICE_VOTE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_REDUNDANCY,
)
_NOT_VOTING_FOR = Text("The QDevice is not voting for {nodes}").with_code(QDEVICE_NOT_VOTING.code)
SEE_QDEVICE = Text("See why: {suggestion}").suggest("qdevice status")
WAITS_FOR_ALL = Text(
    "After a start, corosync waits for all nodes to be online once before it grants quorum (wait_for_all, implied by two_node)",
    code="quorum.waiting-for-all",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
