"""Keep quorum from passing to nodes that have missed a recovery or a forced quorum.

Their /etc/pve still places the recovered guests on the old node, so they would start them a second time, or from the
disks that the recovery left behind.
"""

from collections.abc import Collection, Iterator

from bot.cluster.measures import MissedChange
from bot.cluster.quorum.forced import can_gain_quorum
from bot.cluster.quorum.views import ClusterViews
from bot.core import overrides
from bot.core.action import Finding, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list


def check_current(views: ClusterViews) -> Iterator[Finding]:
    """Refuse to give the main partition quorum if all its members are outdated."""
    best = views.best
    if best is None or best.quorate:
        return
    if change := views.measures.missed_by(best.member_ids):
        yield refuse_outdated(views.names_of(best.member_ids), change, views)
    yield from check_record_read(views)


def check_record_read(views: ClusterViews) -> Iterator[Finding]:
    if views.measures.unread:
        yield blocker(_UNREAD.format(why=views.measures.unread), override=overrides.OUTDATED)


def refuse_outdated(nodes: Collection[NodeName], change: MissedChange, views: ClusterViews) -> Finding:
    guests = format_list([*map(str, change.guests)])
    text = _MISSED_RECOVERY if change.guests else _MISSED_QUORUM
    fix, command = advise_way_back(change, views)
    what = change.describe()
    if [change.source] == list(nodes):
        what = _OWN_RECOVERY.format(origin=change.origin.describe())
    values = {"nodes": ", ".join(sorted(nodes)), "n": len(nodes), "change": what, "guests": guests}
    return blocker(text.format(**values), fix, command, override=overrides.OUTDATED)


def check_early_start(node: NodeName, views: ClusterViews) -> Iterator[Finding]:
    """Refuse to let an up-to-date node complete the quorum for which a recovered node is waiting.

    Its corosync votes seconds before its pmxcfs passes on /etc/pve. In that gap, pve-guests on the waiting node starts
    the recovered guests (seen on pve-cluster 9.1.6). A node that joins a running pmxcfs has no such gap.

    pve-guests skips HA's guests, but the LRM can start them: its old lock has expired, it retries after a second, and
    then acts on the outdated manager status (pve-ha-manager 5.2.0, `get_protected_ha_agent_lock` in LRM.pm).
    """
    for change in reversed(views.measures.missed):
        if views.ids.get(node) in change.informed_ids and _ends_wait(node, change, views):
            values = {"node": node, "source": change.source, "guests": format_list([*map(str, change.guests)])}
            text = _STARTS_EARLY.format(**values, origin=change.origin.describe())
            fix = _STOP_FIRST if change.source in views.by_node else _POWER_OFF_FIRST
            yield blocker(text, fix.format(**values), override=overrides.OUTDATED)
            return


def find_own_recovery(node: NodeName, views: ClusterViews) -> MissedChange | None:
    """Return the recovery that took the node's guests, if it has not rejoined since and has no quorum now."""
    view = views.by_node.get(node)
    if view and view.quorate:
        return None
    for change in reversed(views.measures.missed):
        if change.source == node and views.ids.get(node) not in change.informed_ids:
            return change
    return None


def _ends_wait(node: NodeName, change: MissedChange, views: ClusterViews) -> bool:
    if views.file is None or change.source not in views.ids:
        return False
    source = NodeName(change.source)
    if views.ids[source] in change.informed_ids:
        return False
    if views.best and views.best.quorate and not views.forced:  # that leaves the waiting side no majority
        return False
    view = next((view for view in views.by_node.values() if views.ids[source] in view.member_ids), None)
    if view is None:
        return views.verdict(source).is_on_but_silent and can_gain_quorum([node, source], views.file)
    if view.quorate or view.member_ids.intersection(change.informed_ids):
        return False
    return can_gain_quorum([node, *views.names_of(view.member_ids)], views.file)


def advise_way_back(change: MissedChange, views: ClusterViews) -> tuple[Text, str]:
    """Name the way back for a node with the current /etc/pve."""
    informed = views.names_of(change.informed_ids)
    nodes = ", ".join(informed)
    if any(node in views.by_node for node in informed):
        return _QUORUM_THERE.format(nodes=nodes), "diagnose quorum"
    if waited_for := [node for node in informed if _ends_wait(node, change, views)]:
        if change.source not in views.by_node:
            return _POWER_OFF_FIRST.format(node=waited_for[0], source=change.source), ""
        return _STOP_FIRST.format(node=waited_for[0], source=change.source), f"corosync stop --node {change.source}"
    if stopped := [node for node in informed if node in views.quorum.by_node]:
        return _START_FIRST.format(node=stopped[0]), ""
    if off := [node for node in informed if views.verdict(node).is_off]:
        return _BOOT_FIRST.format(node=off[0]), f"power status {off[0]}"
    return _REACH_FIRST.format(nodes=nodes), ""


_MISSED_RECOVERY = Text(
    "{nodes} {n:has|have} missed {change}. With quorum, that side would start these guests a second time, or from "
    "outdated disks: {guests}",
    code="quorum.outdated-nodes",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
_MISSED_QUORUM = Text(
    "{nodes} {n:has|have} missed {change}. With quorum, that side would start guests from an outdated /etc/pve"
).with_code(_MISSED_RECOVERY.code)
_OWN_RECOVERY = Text("the recovery of its guests ({origin})")
_STARTS_EARLY = Text(
    "{source} has missed the recovery of its guests ({origin}). It would get the vote of {node} before the current "
    "/etc/pve, and could start them again: {guests}"
).with_code(_MISSED_RECOVERY.code)
_STOP_FIRST = Text(
    "The current /etc/pve is on {node}. Keep corosync stopped on {source} until {node} is back: {suggestion}"
).suggest("corosync stop --node {source}")
_POWER_OFF_FIRST = Text("The current /etc/pve is on {node}. Keep {source} powered off until {node} is back")
_UNREAD = Text(
    "Cannot check whether these nodes have missed a recovery: {why}",
    code="quorum.record-unread",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
_QUORUM_THERE = Text("The current /etc/pve is on {nodes}. Restore quorum there first: {suggestion}").suggest(
    "diagnose quorum"
)
_START_FIRST = Text("The current /etc/pve is on {node}. Start there: {suggestion}").suggest(
    "corosync start --node {node}"
)
_BOOT_FIRST = Text("The current /etc/pve is on {node}. Power it on first: {suggestion}").suggest("power status {node}")
_REACH_FIRST = Text(
    "The current /etc/pve is on {nodes}, where guests may still run. Check the console, and bring that side back first"
)
