"""Link a reply to Proxmox VE, if it has a guest's or a node's details or tells the user to go there."""

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.members import Members
from bot.commands import policy
from bot.commands.cluster import Cluster
from bot.commands.phrases.reading import read_phrase
from bot.commands.processor import CommandProcessor
from bot.commands.reads.gather import FactCollector
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.commands.syntax.known_names import KnownNames
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.attachments import WebTarget
from bot.core.identity import User
from bot.core.names import ClusterName, NodeName

_QUANTITY = re.compile(r" (?:to|by|à) \d+\b", re.IGNORECASE)  # as in `resize the disk of web to 100`


def needs_links(response: Response) -> bool:
    if response.report:
        return response.report.web_target is not None or response.report.refers_to_web
    return response.refusal is not None and response.refusal.refers_to_web


def add_links(processor: CommandProcessor, response: Response, typed: str, who: User, channel: str | None) -> Response:
    """Link to the report's own target, or else to the guest or node that was typed, or else to the cluster."""
    known = processor.for_user(who).chooser.known_names(channel)
    name = response.cluster or _named_cluster(typed, known) or known.default
    if name is None:
        return response
    cluster = processor.clusters[name]
    lookup = _Lookup(cluster, _nodes_to_ask(cluster, response, processor.known_silent(name)))
    if target := response.report and response.report.web_target:
        target = target if target.via else lookup.find_node(target.node)
        return replace(response, links=cluster.web_interface.links(target)) if target else response

    def may_read(action: str) -> bool:
        return policy.is_authorized(who, parser.parse(action, processor.actions), name, processor.rules)

    if not any(map(may_read, ("guests", "nodes", "status"))):  # a link reveals a node's address
        return response
    may_see_guests = may_read("guests")
    words = _QUANTITY.sub("", typed.partition(" --")[0])  # a reason may name other guests
    reading = read_phrase(
        words, replace(known, default=name), lambda _cluster: lookup.guest_names if may_see_guests else None
    )
    guests = reading.values.get("GUEST", []) if may_see_guests else []
    nodes = reading.values.get("NODE", [])
    target = lookup.find_guest(guests) or (lookup.find_node(nodes[0]) if len(nodes) == 1 else None)
    return replace(response, links=cluster.web_interface.links(target or lookup.find_cluster()))


def _named_cluster(typed: str, known: KnownNames) -> ClusterName | None:
    """Return the cluster that the line names, also through one of its nodes."""
    clusters = read_phrase(typed.replace("=", " "), known, lambda _cluster: None).values.get("CLUSTER")
    return ClusterName(clusters[0]) if clusters else None


def _nodes_to_ask(cluster: Cluster, response: Response, silent: Collection[str]) -> tuple[NodeName, ...]:
    """Do not wait again for a node that was silent for this command, or else for the last poll."""
    asked = {*silent, *(read.node for read in response.outputs)}
    answered = {read.node for read in response.outputs if read.exit is not None}
    return tuple(node for node in cluster.nodes.names if node in answered or node not in asked)


@dataclass(frozen=True)
class _Facts:
    members: PerNode[Members] = NOT_QUERIED
    index: PerNode[GuestIndex] = NOT_QUERIED


@dataclass
class _Lookup:
    """Finds a target and a node that serves it. It reads only what a question needs, and only from `nodes`."""

    cluster: Cluster
    nodes: tuple[NodeName, ...]

    def find_cluster(self) -> WebTarget:
        if self.cluster.web_url:
            return WebTarget()
        return WebTarget(via=next(iter(self._online), ""))

    def find_node(self, node: str) -> WebTarget | None:
        """Return the node, also if it is down and only the other members can show it."""
        for via, members in self._online.items():
            if via == node or node in members.nodes:
                return self._served_by(via, WebTarget(node=node))
        return None

    def find_guest(self, words: list[str]) -> WebTarget | None:
        """Return None unless exactly one guest has one of these names or VMIDs."""
        if not words:
            return None
        wanted = {word.lower() for word in words}
        matches = [(via, guest) for via, guest in self._guests if wanted & {str(guest.id), guest.name.lower()}]
        if len(matches) != 1:
            return None
        via, guest = matches[0]
        online = {via, *(node for node, member in self._online[via].nodes.items() if member.online)}
        target = WebTarget(node=guest.node, vmid=guest.id, kind=guest.kind)
        return self._served_by(via, replace(target, has_console=guest.node in online and not guest.is_template))

    @property
    def guest_names(self) -> list[str]:
        return [guest.name for _, guest in self._guests if guest.name]

    def _served_by(self, via: NodeName, target: WebTarget) -> WebTarget:
        return replace(target, via=via, is_standalone=not self._online[via].cluster)

    @cached_property
    def _online(self) -> dict[NodeName, Members]:
        """The nodes that answer and have /etc/pve: the quorate ones first, and standalone hosts last."""
        facts = self._read({"members": dict.fromkeys(self.nodes, Members.ARGV)})
        mounted = [(node, members) for node, members in facts.members.by_node.items() if members.mounted]
        return dict(sorted(mounted, key=lambda pair: (not pair[1].quorate, not pair[1].cluster)))

    @cached_property
    def _guests(self) -> list[tuple[NodeName, GuestEntry]]:
        sources = dict.fromkeys(self._list_sources(), GuestIndex.ARGV)
        facts = self._read({"index": sources})
        return [(via, guest) for via, index in facts.index.by_node.items() for guest in index.by_id.values()]

    def _list_sources(self) -> Iterator[NodeName]:
        """Yield one member of the cluster, and each standalone host, which has guests of its own."""
        for number, (node, members) in enumerate(self._online.items()):
            if number == 0 or not members.cluster:
                yield node

    def _read(self, reads: FollowupReads) -> _Facts:
        facts: _Facts = FactCollector(self.cluster.nodes).gather(_Facts, lambda _none: reads)
        return facts
