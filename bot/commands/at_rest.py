"""Show a change the facts as they will be when the bot's own runs have released their guests.

Such a change waits in the queue, so it is planned for the time of its turn. This only decides what people approve:
the recheck has to pass on the real facts, and each step's guard still requires the guest to be unlocked.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import reduce
from typing import Any, get_args, get_origin

from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.migration import MoveConditions
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.running import Tasks
from bot.cluster.work import Work
from bot.commands.reads.fact_fields import declared_fields, with_field, with_value
from bot.commands.syntax.parser import Command
from bot.core.action import PerNode
from bot.core.traits import Trait


def at_rest(command: Command, facts: Any, work: Work) -> Any:
    """Return the facts as the work will leave them, or the same object if that makes no difference."""
    if not command.has(Trait.WAITS_FOR_GUESTS) or work.is_idle:
        return facts
    facts = _without_locks_and_tasks(facts, work)
    if command.subcommand.change is None or not work.changes:
        return facts
    with_queue = with_value(facts, Work, work)
    foreseen = command.subcommand.change.foresee(command.args, with_queue)
    return facts if foreseen is with_queue else foreseen


def _without_locks_and_tasks(facts: Any, work: Work) -> Any:
    for path, kind, _ in declared_fields(type(facts)):
        settle = _SETTLERS.get(get_args(kind)[0]) if get_origin(kind) is PerNode else None
        if settle is None or path.startswith("health."):  # the health checks describe the present
            continue
        read = reduce(getattr, path.split("."), facts)
        by_node = {node: settle(answer, node, work) for node, answer in read.by_node.items()}
        if by_node != read.by_node:
            facts = with_field(facts, path, replace(read, by_node=by_node))
    return facts


def _settle_index(index: GuestIndex, _node: str, work: Work) -> GuestIndex:
    by_id = dict(index.by_id)
    for vmid, guest in index.by_id.items():
        if guest.lock and work.find_lock_owner(guest.node, vmid, guest.lock):
            by_id[vmid] = replace(guest, lock="")
    return replace(index, by_id=by_id)


def _settle_resources(resources: Resources, _node: str, work: Work) -> Resources:
    guests = dict(resources.guests)
    for vmid in work.vmids & guests.keys():
        guest = guests[vmid]
        lock = "" if work.find_lock_owner(guest.node, vmid, guest.lock) else guest.lock
        guests[vmid] = replace(guest, lock=lock, status=work.status_at_rest(guest.node, vmid, guest.status))
    return replace(resources, guests=guests)


def _settle_configs(configs: GuestConfigs, node: str, work: Work) -> GuestConfigs:
    by_id = dict(configs.by_id)
    for vmid, guest in configs.by_id.items():
        if guest.lock and work.find_lock_owner(node, vmid, guest.lock):
            by_id[vmid] = replace(guest, lock="")
    return replace(configs, by_id=by_id)


def _settle_conditions(conditions: MoveConditions, node: str, work: Work) -> MoveConditions:
    """Treat the API's error about the lock as no answer, so that the guest's configuration decides."""
    by_id = dict(conditions.by_id)
    for vmid, guest in conditions.by_id.items():
        if guest.lock and work.find_lock_owner(node, vmid, guest.lock):
            runs = guest.runs and not work.has_borrowed_process(node, vmid)
            by_id[vmid] = replace(guest, lock="", said="", is_asked=guest.is_asked and not guest.said, runs=runs)
    return replace(conditions, by_id=by_id)


def _settle_processes(processes: GuestProcesses, node: str, work: Work) -> GuestProcesses:
    kinds = {vmid: kind for vmid, kind in processes.kinds.items() if not work.has_borrowed_process(node, vmid)}
    return replace(processes, kinds=kinds)


def _settle_cluster_tasks(tasks: Tasks, _node: str, work: Work) -> Tasks:
    others = (task for task in tasks.running if not work.find_task_owner(task.node, task.type, task.id, task.started_s))
    return replace(tasks, running=tuple(others))


def _settle_node_tasks(history: RecentTasks, node: str, work: Work) -> RecentTasks:
    own = [task for task in history.running if work.find_task_owner(node, task.type, task.id, task.started_s)]
    return replace(history, tasks=tuple(task for task in history.tasks if task not in own))


_SETTLERS: dict[type, Callable[[Any, str, Work], Any]] = {
    GuestIndex: _settle_index,
    Resources: _settle_resources,
    GuestConfigs: _settle_configs,
    MoveConditions: _settle_conditions,
    GuestProcesses: _settle_processes,
    Tasks: _settle_cluster_tasks,
    RecentTasks: _settle_node_tasks,
}
