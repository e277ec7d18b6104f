"""File a plan under its nodes and guests, from its effects and the types of its arguments. No action is known here."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import fields, replace
from typing import Any

from msgspec.structs import asdict

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.pve.args import NodeNames
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.members import Members
from bot.cluster.pve.resources import Resources
from bot.commands.plans.planner import change_of
from bot.commands.reads.gather import find_known_results
from bot.commands.syntax.parser import Command
from bot.core.claims import ClaimType
from bot.core.filing import Filing
from bot.core.guest_selector import GuestSelector
from bot.core.names import NodeName
from bot.core.plan import Plan
from bot.core.step_intents import StepIntent


def with_filing(plan: Plan, command: Command, facts: Any, configured: Collection[str]) -> Plan:
    """Record what the plan concerns. `configured` are the cluster's nodes in the bot's config."""
    values = [getattr(command.args, field.name) for field in fields(command.args)]
    named_nodes = [names for value in values if (names := _list_nodes(value))]
    changed = plan.effects.guests | plan.guests | (plan.command.guests if plan.command else frozenset())
    is_whole_cluster = any(each.whole_cluster is command.subcommand for each in command.action.subcommands)

    nodes: Sequence[str] = ()
    guests: Collection[int] = ()
    affected_nodes: set[str] = {node for named in named_nodes for node in named}
    affected_nodes.update(_list_disrupted(plan))
    if any(isinstance(value, GuestSelector) for value in values):
        guests = changed
        affected_nodes.update(step.on for step in plan.steps)
    elif plan.scope:
        nodes = [work.node for work in plan.scope.nodes]
    elif named_nodes:
        nodes = named_nodes[0]  # a later argument is a destination
        if plan.claims and plan.claims.type is ClaimType.EMERGENCY:
            guests = changed
    elif changed and not is_whole_cluster:
        guests = changed
        if not any(_find_homes(guests, facts)):  # otherwise a step's node may be just where the command is run
            affected_nodes.update(step.on for step in plan.steps)
    else:
        affected_nodes.update(_list_members(facts) or configured)
        affected_nodes.update(step.on for step in plan.steps)
    affected_nodes.update(_find_homes(guests, facts))

    affected_guests = {*changed, *_list_affected_guests(plan), *change_of(command).moved_guests(command.args, facts)}
    filing = Filing(
        nodes=tuple(map(str, nodes)),
        guests=tuple(sorted(guests)),
        other_nodes=tuple(sorted(map(str, affected_nodes.difference(nodes)))),
        other_guests=tuple(sorted(affected_guests.difference(guests))),
    )
    return replace(plan, filing=filing)


def _list_nodes(value: object) -> list[NodeName]:
    """Return the nodes that an argument names, also as a part of its value, as in `pve01=10.0.2.11`."""
    match value:
        case NodeName():
            return [value]
        case NodeNames():
            return [*value.names]
        case tuple():
            return [node for item in value for node in _list_nodes(item)]
        case object(node=NodeName() as node):
            return [node]
    return []


def _list_members(facts: Any) -> set[str]:
    """Return the cluster's members, if they were read. The bot's config may also list hosts outside the cluster."""
    members: set[str] = set()
    for node_lists in find_known_results([CorosyncConf, Members], facts).values():
        for node_list in node_lists.by_node.values():
            members.update(node_list.nodes)
    return members


def _find_homes(vmids: Collection[int], facts: Any) -> Iterator[str]:
    """Yield each guest's node, unless hosts outside a cluster each have a guest with that VMID."""
    known = find_known_results([GuestIndex, Resources], facts)
    listings = [index.by_id for index in known[GuestIndex].by_node.values()]
    listings += [resources.guests for resources in known[Resources].by_node.values()]
    for vmid in vmids:
        homes = {listing[vmid].node for listing in listings if vmid in listing}
        if len(homes) == 1:
            yield from homes


def _list_disrupted(plan: Plan) -> Iterator[str]:
    if plan.claims:
        yield from plan.claims.nodes
    for step in plan.steps:
        yield from step.disrupts
        if step.on_bmc:
            yield step.on


def _list_affected_guests(plan: Plan) -> Iterator[int]:
    yield from plan.effects.other_guests
    if plan.scope:
        impact = plan.scope.guests
        yield from (*impact.shutdown, *impact.restarted, *impact.copied)
    for step in plan.steps:
        if step.intent:
            yield from _list_guests_of(step.intent)


def _list_guests_of(intent: StepIntent) -> Iterator[int]:
    """Read the fields by which intents name guests: VMIDs, HA resources (vm:100) and replication jobs (100-0)."""
    for name, value in asdict(intent).items():
        if name in {"vmid", "vmids", "sid", "sids", "job"}:
            for item in filter(None, value if isinstance(value, tuple) else (value,)):
                yield int(str(item).rpartition(":")[2].partition("-")[0])
