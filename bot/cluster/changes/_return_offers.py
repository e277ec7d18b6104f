"""The `return NODE` buttons of reports about a node that awaits its return."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.changes._way_back import can_return, next_to_return
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName


def leads_to_return(node: NodeName, views: ClusterViews) -> bool:
    """Return whether the node awaits its return, and is a quorate member or can be booted."""
    if views.possible_majority:
        return False
    if node in views.ring:
        return views.ring[node].quorate and views.measures.awaits_return(node)
    return can_return(node, views)


def find_predecessor(node: NodeName, views: ClusterViews) -> NodeName | None:
    """Return the node that comes back before this one. Under a forced quorum, they boot one at a time."""
    first = next_to_return(views) if views.forced and node not in views.ring else None
    return None if first == node else first


def offer_return(node: NodeName, views: ClusterViews) -> Iterator[Finding]:
    """Yield a note with a button for each form of `return` that has something to do."""
    if not leads_to_return(node, views):
        return
    is_member = node in views.ring
    subject = Subject((node,))
    text = (_FINISH if is_member else _BOOT).format(node=node)
    has_newer_disks = bool(views.measures.disks_on(node))
    caution = OVERWRITES.format(node=node) if has_newer_disks else None
    yield Finding(Severity.NOTE, text, caution, command=f"return {node}", subject=subject)
    if has_newer_disks and (not is_member or guests_without_newer_disks(node, views)):
        yield Finding(Severity.NOTE, _KEEP_DISKS, command=f"return {node} --keep-disks", subject=subject)


def guests_without_newer_disks(node: NodeName, views: ClusterViews) -> list[int]:
    """Return the recovered guests that can go back to the node without overwriting anything."""
    with_disks = {disk.guest for disk in views.measures.disks_on(node)}
    return sorted(entry.guest for entry in views.measures.recovered_from(node) if entry.guest not in with_disks)


OVERWRITES = Text("Resuming replication overwrites the last writes on {node}, which the recovered guests lack")
_BOOT = Text("{node} is off. Once it is repaired, it can be returned to service", code="remedy.return")
_FINISH = Text("The recovery from {node} is not finished").with_code(_BOOT.code)
_KEEP_DISKS = Text("To save that data first, return the node without replication", code="remedy.return-keep-disks")
