"""Plan a start or a shutdown for the power state and the node that the changes ahead in the queue give the guest.

This only decides what people approve. When the request's turn comes, its recheck has to pass on the real facts, so it
is superseded if the change ahead has failed or was cancelled.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from bot.actions.guest.facts import Args, Facts, Selected, ShutdownArgs, select
from bot.actions.guest.force import is_forced
from bot.actions.guest.reads import RUNNING, STOPPED, GuestProcess
from bot.actions.guest.timed_force import is_timed
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import Ha
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.resources import Resources
from bot.cluster.work import GuestChange, Stage
from bot.core.action import PerNode
from bot.core.guest_selector import GuestList
from bot.core.names import NodeName

_HA_STATES = {RUNNING: "started", STOPPED: "stopped"}


def foresee_start(args: Args, facts: Facts) -> Facts:
    return _foresee(args, facts, STOPPED)


def foresee_shutdown(args: ShutdownArgs, facts: Facts) -> Facts:
    """Leave a forced stop to the present: it is bound to a process, and does not wait for its turn."""
    if is_forced(args) or is_timed(args):
        return facts
    return _foresee(args, facts, RUNNING)


def _foresee(args: Args, facts: Facts, needed_status: str) -> Facts:
    """Count a change that a later one reverses too, so that a repeated command is recognized as a duplicate."""
    foreseen = facts
    selectors = GuestList(args.guest).selectors
    for selector in selectors:
        guest = select(Args(selector), facts)
        for change in reversed(facts.work.changes_to(guest.node, guest.id)):
            if change.final_status == needed_status:
                foreseen = _after(change, guest, foreseen)
                break
    if len(selectors) == 1:  # the reads of a list are filed under each guest's present node
        return _after_migration(select(args, foreseen), foreseen)
    return foreseen


def _after_migration(guest: Selected, facts: Facts) -> Facts:
    """Move the guest, with what its node has said of its state. The recheck asks the target."""
    targets = [
        change.target for change in facts.work.changes_to(guest.node, guest.id) if change.stage is not Stage.UNKNOWN
    ]
    target = NodeName(next(filter(None, reversed(targets)), guest.node))
    if target == guest.node or guest.state is None:
        return facts

    def move_entry(index: GuestIndex) -> GuestIndex:
        entry = index.by_id.get(guest.id)
        if entry is None or entry.node != guest.node:
            return index
        return replace(index, by_id={**index.by_id, guest.id: replace(entry, node=target)})

    def move_service(manager: Ha) -> Ha:
        if guest.sid not in manager.services:
            return manager
        return replace(manager, services={**manager.services, guest.sid: (target, guest.ha_state)})

    processes = {node: process for node, process in facts.processes.by_node.items() if node != target}
    processes[guest.node] = GuestProcess(is_running=False)
    return replace(
        facts,
        processes=replace(facts.processes, by_node=processes),
        index=_map(facts.index, move_entry),
        resources=_map(facts.resources, lambda listed: _with_resource(listed, guest, node=target)),
        ha=_map(facts.ha, move_service),
        states=PerNode({target: guest.state}, {}),
    )


def _map[T](read: PerNode[T], edit: Callable[[T], T]) -> PerNode[T]:
    return replace(read, by_node={node: edit(answer) for node, answer in read.by_node.items()})


def _after(change: GuestChange, guest: Selected, facts: Facts) -> Facts:
    status = change.final_status
    work = replace(facts.work, foreseen=(*facts.work.foreseen, change))
    lists = _map(facts.resources, lambda listed: _with_resource(listed, guest, status=status))
    facts = replace(facts, work=work, resources=lists)
    if not change.is_ha:
        return facts
    # HA ignores a resource while the bot shuts it down, and then takes it back.
    configs = _map(facts.services, lambda config: _with_request(config, guest, status))
    return replace(facts, services=configs, ha=_map(facts.ha, lambda manager: _with_service(manager, guest, status)))


def _with_resource(listed: Resources, guest: Selected, **changes: Any) -> Resources:
    resource = listed.guests.get(guest.id)
    if resource is None or resource.node != guest.node:
        return listed
    return replace(listed, guests={**listed.guests, guest.id: replace(resource, **changes)})


def _with_request(config: HaResources, guest: Selected, status: str) -> HaResources:
    resource = config.by_sid.get(guest.sid)
    if resource is None:
        return config
    return replace(config, by_sid={**config.by_sid, guest.sid: replace(resource, state=_HA_STATES[status])})


def _with_service(manager: Ha, guest: Selected, status: str) -> Ha:
    running = manager.running | {guest.sid} if status == RUNNING else manager.running - {guest.sid}
    return replace(manager, services={**manager.services, guest.sid: (guest.node, _HA_STATES[status])}, running=running)
