"""Decide whether a paused VM should be running.

It should if it is set to start at boot, if HA is to keep it started, or if one of the bot's changes failed to bring it
back. HA takes a paused VM for a running one, and so never reports or resumes it (pve-ha-manager 5.2.8, PVEVM.pm).

pvestatd publishes QEMU's run state. A pause through `qm suspend`, the API or the web interface leaves the task `qmpause`.
A backup, a clone, a migration and the monitor's `stop` pause a VM without one (qemu-server 9.2.26).
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from bot.cluster.health.declaration import Read
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.should_run import IdleGuest, list_possible_nodes
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.tasks.history import BACKUP, CONSOLE_TYPES, TaskEntry, TaskHistory
from bot.cluster.pve.tasks.migrations import find_migration_parts
from bot.cluster.pve.usage import RESUMABLE_STATES, GuestStatus
from bot.core.action import PerNode
from bot.core.names import NodeName

_PAUSE = "qmpause"
_STARTS = frozenset({"qmstart", "qmresume", "qmreboot", "qmrollback"})
_STOPS = frozenset({"qmstop", "qmshutdown", "qmsuspend"})
_NEVER_BOOTED = "prelaunch"  # as when a backup has started QEMU for a stopped VM
_ROUND_S = 10  # pvestatd stamps a round of queries with one time


@dataclass(frozen=True)
class PausedGuest(IdleGuest):
    """A paused VM that has a reason to run. `histories` are those of all nodes that were read."""

    entry: GuestEntry
    histories: PerNode[TaskHistory]

    @property
    def should_run(self) -> bool:
        return not (self.is_busy or self._is_paused_on_purpose)

    @property
    def is_busy(self) -> bool:
        """Whether a task or one of the bot's runs is working on it, or was when its state was published."""
        work = self.facts.views.work
        # A backup lists all its guests for hours, so only its lock shows whose turn it is.
        if self.vmid in work.vmids and not work.is_backing_up(self.node, self.vmid):
            return True
        if self.entry.lock and work.may_hold_lock(self.entry, self._histories.by_node.values()):
            return True
        return any(self._may_pause(task) for history in self._histories.by_node.values() for task in history.tasks)

    @property
    def can_resume(self) -> bool:
        return self.status.state in RESUMABLE_STATES and not self.entry.lock

    @property
    def last_ran_s(self) -> int:
        return max((task.started_s for task in self._orders if task.type in _STARTS), default=0)

    @property
    def status(self) -> GuestStatus:
        return self.facts.usage_by_node[self.node].guests[self.vmid]

    @property
    def _is_paused_on_purpose(self) -> bool:
        last = max(self._orders, key=lambda task: (task.started_s, task.upid), default=None)
        if last is None:
            return False
        # A backup in stop mode also leaves a shutdown as the last task, but boots the VM again.
        return last.type == _PAUSE or (last.type in _STOPS and self.status.state == _NEVER_BOOTED)

    def _may_pause(self, task: TaskEntry) -> bool:
        if task.ended_s is not None and task.ended_s < self.status.at_s - _ROUND_S:
            return False
        if task.type == BACKUP and task.vmid is None:
            return task.node == self.node and self.status.state == _NEVER_BOOTED
        return task.vmid == self.vmid and task.type not in CONSOLE_TYPES

    @cached_property
    def _orders(self) -> list[TaskEntry]:
        """The tasks that have started, stopped, paused or resumed it. A live migration keeps a pause."""
        parts = find_migration_parts(self._histories)
        orders = []
        for history in self._histories.by_node.values():
            for task in history.tasks:
                is_order = task.vmid == self.vmid and task.type in {_PAUSE, *_STARTS, *_STOPS}
                if is_order and not task.has_failed and task not in parts:
                    orders.append(task)
        return orders

    @cached_property
    def _histories(self) -> PerNode[TaskHistory]:
        return PerNode(
            {node: read for node, read in self.histories.by_node.items() if node in self._possible_nodes}, {}
        )


def list_paused(
    facts: Facts, exits: PerNode[GuestExits], indexes: PerNode[GuestIndex], histories: PerNode[TaskHistory]
) -> Iterator[PausedGuest]:
    """Yield the paused VMs that have a reason to run. `should_run` tells whether something excuses them."""
    for node, vmid in _list_published(facts):
        entry = (facts.from_member(indexes, node) or GuestIndex()).by_id.get(vmid)
        is_read = node in histories.by_node and node in exits.by_node
        if is_read and entry and entry.node == node and _has_reason_to_run(facts, node, entry):
            yield PausedGuest(facts, exits, node, vmid, entry, histories)


def list_unread(facts: Facts) -> Iterator[NodeName]:
    """Yield the nodes with a paused VM whose configuration or tasks could not be read."""
    for node, _ in _list_published(facts):
        if node in facts.read(TaskHistory).errors or facts.from_member(facts.read(GuestIndex), node) is None:
            yield node


def _list_published(facts: Facts) -> Iterator[tuple[NodeName, int]]:
    for node, usage in sorted(facts.usage_by_node.items()):
        processes = facts.processes.by_node.get(node)
        for vmid, guest in usage.guests.items():
            if guest.node == node and guest.is_paused and not guest.is_template and usage.current_state(vmid):
                has_ended = processes is not None and vmid not in processes.kinds  # the published status lags
                if not has_ended:
                    yield node, vmid


def _has_reason_to_run(facts: Facts, node: NodeName, entry: GuestEntry) -> bool:
    resources = facts.from_member(facts.resources, node)
    sid = f"vm:{entry.id}"
    if resources and resources.manages(sid):
        return resources.by_sid[sid].state in {"started", "enabled"}
    goal = facts.views.measures.goal_of(entry.id, list_possible_nodes(facts, node))
    return entry.starts_at_boot or bool(goal and goal.should_run)


def _index_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    sources: set[NodeName] = set()
    for node, _ in _list_published(facts):
        sources.update((node,) if node in facts.standalone_hosts else facts.readers[:1])
    return dict.fromkeys(sorted(sources), GuestIndex.ARGV)


def _history_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    """Ask all members, because a VM may have been paused on another one. For a nightly backup, its node is enough."""
    sources: set[NodeName] = set()
    for node, vmid in _list_published(facts):
        has_booted = facts.usage_by_node[node].current_state(vmid) != _NEVER_BOOTED
        sources.update(facts.readers if has_booted and node not in facts.standalone_hosts else (node,))
    return dict.fromkeys(sorted(sources), TaskHistory.ARGV)


READS = (Read(GuestIndex, _index_reads), Read(TaskHistory, _history_reads))
"""Nothing is read unless a VM is paused."""
