"""Keep quorum from passing to nodes that have missed a recovery or a forced quorum.

Their /etc/pve still places the recovered guests on the old node, so they would start them a second time, or from the
disks that the recovery left behind.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from bot.cluster.measures import MissedChange
from bot.cluster.quorum.views import ClusterViews
from bot.core import overrides
from bot.core.action import Finding, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName

_MAX_GUESTS = 12


def check_current(views: ClusterViews) -> Iterator[Finding]:
    """Refuse to give the main partition quorum if all its members are outdated."""
    best = views.best
    if best is None or best.quorate:
        return
    if views.measures.unread:
        yield blocker(_UNREAD.format(why=views.measures.unread), override=overrides.OUTDATED)
    elif change := views.measures.missed_by(best.member_ids):
        yield refuse_outdated(views.names_of(best.member_ids), change, views)


def refuse_outdated(nodes: Collection[NodeName], change: MissedChange, views: ClusterViews) -> Finding:
    guests = ", ".join(map(str, change.guests[:_MAX_GUESTS])) + "…" * (len(change.guests) > _MAX_GUESTS)
    text = _MISSED_RECOVERY if change.guests else _MISSED_QUORUM
    fix, command = _advise(change, views)
    what = change.describe()
    if [change.source] == list(nodes):
        what = _OWN_RECOVERY.format(origin=change.origin.describe())
    values = {"nodes": ", ".join(sorted(nodes)), "n": len(nodes), "change": what, "guests": guests}
    return blocker(text.format(**values), fix, command, override=overrides.OUTDATED)


def _advise(change: MissedChange, views: ClusterViews) -> tuple[Text, str]:
    """Name the way back for a node with the current /etc/pve."""
    informed = views.names_of(change.informed_ids)
    nodes = ", ".join(informed)
    if any(node in views.by_node for node in informed):
        return _QUORUM_THERE.format(nodes=nodes), "diagnose quorum"
    if stopped := [node for node in informed if node in views.quorum.by_node]:
        return _START_FIRST.format(node=stopped[0]), ""
    if off := [node for node in informed if views.verdict(node).is_off]:
        return _BOOT_FIRST.format(node=off[0]), f"power status {off[0]}"
    return _REACH_FIRST.format(nodes=nodes), ""


_MISSED_RECOVERY = Text(
    "{nodes} {n:has|have} missed {change}. With quorum, that side would start these guests a second time, or from "
    "outdated disks: {guests}",
    code="quorum.outdated-nodes",
)
_MISSED_QUORUM = Text(
    "{nodes} {n:has|have} missed {change}. With quorum, that side would start guests from an outdated /etc/pve"
).with_code(_MISSED_RECOVERY.code)
_OWN_RECOVERY = Text("the recovery of its guests ({origin})")
_UNREAD = Text("Cannot check whether these nodes have missed a recovery: {why}", code="quorum.record-unread")
_QUORUM_THERE = Text("The current /etc/pve is on {nodes}. Restore quorum there first: /pve-cluster diagnose quorum")
_START_FIRST = Text("The current /etc/pve is on {node}. Start there: /pve-cluster corosync start --node {node}")
_BOOT_FIRST = Text("The current /etc/pve is on {node}. Power it on first: /pve-cluster power status {node}")
_REACH_FIRST = Text(
    "The current /etc/pve is on {nodes}, where guests may still run. Check the console, and bring that side back first"
)
