"""The node on which a declared command runs: the one that was typed, or else that of its guest."""

from dataclasses import dataclass

from bot.actions.run.arguments import Args
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.quorum.quorumtool import Quorum
from bot.core.action import PerNode
from bot.core.declared_command import DeclaredCommand
from bot.core.guest_selector import GuestSelector, resolve_guest
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName


@dataclass(frozen=True)
class Invocation:
    """The arguments, once the node is known."""

    node: NodeName
    values: tuple[str, ...]


def list_quorate(quorum: PerNode[Quorum]) -> list[NodeName]:
    return [node for node, answer in quorum.by_node.items() if answer.view and answer.view.quorate]


def find_guest_node(
    command: DeclaredCommand, args: Args, listings: PerNode[GuestIndex], quorum: PerNode[Quorum]
) -> NodeName:
    """Return the node of the first guest parameter, or raise `UserError`."""
    word = next(value for parameter, value in zip(command.parameters, args.values, strict=True) if parameter.guest)
    guests = _list_guests(listings, quorum)
    if not listings.by_node:
        raise UserError(_NOT_LISTED)
    guest = resolve_guest(GuestSelector(word), guests)
    nodes = sorted(other.node for other in guests if other.id == guest.id)
    if len(nodes) > 1 and GuestSelector(word).id is not None:
        raise UserError(_SEVERAL_NODES.format(id=guest.id, nodes=", ".join(nodes)))
    return NodeName(guest.node)


def _list_guests(listings: PerNode[GuestIndex], quorum: PerNode[Quorum]) -> list[GuestEntry]:
    """Believe a host without quorum only about its own guests."""
    quorate = list_quorate(quorum)
    guests = {}
    for node, index in listings.by_node.items():
        for guest in index.by_id.values():
            if node in quorate or guest.node == node:
                guests[guest.id, guest.node] = guest
    return list(guests.values())


_NOT_LISTED = Text("No node has listed its guests, so the guest's node is unknown")
_SEVERAL_NODES = Text("Several hosts have a guest {id}: {nodes}. Choose one with --node")
