"""Find the node that `create` or `join` is meant for when the command gives only its link addresses."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from bot.cluster.host.network.addresses import Addresses
from bot.cluster.links.args import LinkAddress, NodeLinkArgs
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import Command
from bot.commands.syntax.usage import positionals
from bot.core.action import PerNode
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.core.wording.enrollment import enroll_new_host


@dataclass(frozen=True)
class _Facts:
    addresses: PerNode[Addresses]


def takes_node_from_links(command: Command) -> bool:
    return issubclass(command.subcommand.args, NodeLinkArgs)


def typed_links(begun: Command) -> list[str]:
    """Return the link addresses of a partial command that names no node."""
    if not takes_node_from_links(begun) or "node" in begun.args:
        return []
    return [value.address for _, value in sorted(begun.args.items()) if isinstance(value, LinkAddress)]


def lacks_only_node(begun: Command) -> bool:
    """Return whether the node of its link addresses would complete a partial command."""
    return bool(typed_links(begun)) and all(word.name in begun.args for word in positionals(begun.subcommand))


def owners(links: Iterable[str], addresses: Mapping[str, Iterable[str]]) -> list[str]:
    """Return the nodes that have any of the link addresses."""
    wanted = set(links)
    return sorted(node for node, ips in addresses.items() if wanted.intersection(ips))


def find_owner(begun: Command, collector: FactCollector) -> NodeName:
    """Ask the nodes for their addresses. Raise `UserError` unless exactly one has any of the command's links."""
    links, addresses = typed_links(begun), collector.gather(_Facts).addresses
    nodes = owners(links, {node: node_addresses.reachable for node, node_addresses in addresses.by_node.items()})
    if len(nodes) == 1:
        return NodeName(nodes[0])
    if nodes:
        raise UserError(SEVERAL.format(addresses=", ".join(links), nodes=", ".join(nodes)))
    text = NO_RESPONDING_OWNER.format(nodes=", ".join(addresses.errors)) if addresses.errors else NO_OWNER
    raise UserError(text.format(address=links[0], fix=enroll_new_host(links[0])))


SEVERAL = Text("Several nodes use {addresses}: {nodes}. Check the link addresses, and name the node with --node")
NO_OWNER = Text("No enrolled node has the address {address}. {fix}")
NO_RESPONDING_OWNER = Text("No responding node has the address {address}. No response from: {nodes}. {fix}")
