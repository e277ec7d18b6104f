"""The evidence that a node, whose processes could not be read, may run a second copy of a guest."""

from bot.cluster.measures import OpenMeasures
from bot.cluster.quorum.views import ClusterViews
from bot.core.i18n import Text
from bot.core.names import NodeName


def find_sign_of_copy(views: ClusterViews, vmid: int, node: NodeName) -> Text | None:
    """Return the evidence that the node may run the guest, as opposed to a mere lack of knowledge."""
    measures = views.measures
    if was_taken_from(measures, vmid, node):
        return WAS_THERE
    if node not in views.ring and (measures.forced or views.verdict(node).may_be_quorate):
        return MAY_BE_SPLIT
    return MAY_HAVE_BEEN_THERE if vmid in (measures.last_guests.get(node) or ()) else None


def was_taken_from(measures: OpenMeasures, vmid: int, node: NodeName) -> bool:
    taken = {entry.guest for entry in measures.recovered_from(node)}
    taken.update(disk.guest for disk in measures.disks_on(node))
    for change in measures.missed:
        if change.source == node:
            taken.update(change.guests)
    return vmid in taken


WAS_THERE = Text("Its configuration was moved away from that node")
MAY_BE_SPLIT = Text("That node may belong to another partition with quorum")
MAY_HAVE_BEEN_THERE = Text("The guest was on that node when it went silent, or moved at about that time")
