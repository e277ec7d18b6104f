"""Decide whether a stopped guest should be running.

It should if it is set to start at boot, if it crashed, or if one of the bot's changes failed to bring it back. Only
evidence that someone meant to stop this guest excuses it. HA decides about its own resources, and its checks report them.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from bot.cluster.health.facts import Facts
from bot.cluster.health.node_health import STARTUP_S
from bot.cluster.host.logs.kernel_log import KernelLog, OomKill
from bot.cluster.measures import GuestGoal
from bot.cluster.parsing.journal import LogLine
from bot.cluster.pve.guests.exits import EXIT_LAG_S, SETTLE_S, GuestExits
from bot.cluster.pve.guests.sightings import guest_name
from bot.cluster.pve.tasks.history import TaskEntry
from bot.core.action import PerNode
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.names import NodeName, truncate
from bot.core.units import SECOND_US
from bot.core.wording.guest_label import guest_label

_DISMISSAL_PREFIX = "guest "
# Any other process of a guest can be killed without stopping it, so it counts only if the guest then ended.
_MAIN_PROCESSES = {"VM": ("kvm",), "CT": ("systemd", "init")}
_SAME_EVENT_US = 60 * SECOND_US


@dataclass(frozen=True)
class Death:
    """The line that shows why a guest's process ended, and the kernel's kill if that was the cause."""

    line: LogLine
    kill: OomKill | None = None


@dataclass(frozen=True)
class IdleGuest(ABC):
    """A guest that does not execute. Times are by the nodes' clocks."""

    facts: Facts
    exits: PerNode[GuestExits]
    node: NodeName
    vmid: int

    @property
    @abstractmethod
    def should_run(self) -> bool:
        """Whether it is down, or would be without its `dismissal`."""

    @property
    @abstractmethod
    def last_ran_s(self) -> int:
        """When it was last known to run or to be tried, or 0."""

    @property
    def dismissal(self) -> Text | None:
        """Who said that it is meant to be off, unless it has been started since."""
        names = {guest_name(node, self.vmid) for node in self._possible_nodes}
        for key, note in self.evidence.dismissals.items():
            if dismissed_guest(key) in names and self.last_ran_s <= int(key.rpartition(" ")[2]):
                return note
        return None

    @property
    def dismissal_key(self) -> str:
        return f"{_DISMISSAL_PREFIX}{guest_name(self.node, self.vmid)} {self.now_s}"

    @property
    def now_s(self) -> int:
        usage = self.facts.usage_by_node[self.node]
        return usage.asked_at_s + usage.offsets_s.get(self.node, 0)

    @property
    def evidence(self) -> GuestExits:
        return self.exits.by_node[self.node]

    @property
    def kind(self) -> str:
        return guest_type(self.facts.usage_by_node[self.node].guests[self.vmid].kind)

    @property
    def label(self) -> str:
        name = self.facts.usage_by_node[self.node].guests[self.vmid].name
        return f"{self.kind} {guest_label(self.vmid, truncate(name))}"

    @cached_property
    def _possible_nodes(self) -> set[NodeName]:
        return list_possible_nodes(self.facts, self.node)


@dataclass(frozen=True)
class StoppedGuest(IdleGuest):
    """A stopped guest that is no template, and that HA does not manage."""

    log: KernelLog

    @property
    def should_run(self) -> bool:
        if self.is_busy:
            return False
        if self.death or self.unmet_goal:
            return True
        if self.vmid not in self.evidence.onboot or self._is_stopped_on_purpose:
            return False
        return not (self._awaits_bulk_start or self._may_have_unread_stop)

    @property
    def is_busy(self) -> bool:
        """Whether a task or one of the bot's runs is working on it, and has yet to leave it running or stopped."""
        if any(self.vmid in history.busy for history in self._histories):
            return True
        for run in self.facts.views.work.runs:
            if run.has_ended or run.is_unknown:
                continue
            if run.action == "recover" and self._was_recovered:
                return True
            # A backup lists all its guests for hours, so only its lock shows whose turn it is.
            is_switching = run.action == "guest" and not self.facts.views.work.is_backing_up(self.node, self.vmid)
            if is_switching and any(guest.vmid == self.vmid and guest.ended_us is None for guest in run.guests):
                return True
        return False

    @property
    def failed_start(self) -> TaskEntry | None:
        task = self.evidence.failed_starts.get(self.vmid)
        if task is None:
            return None
        # Its own node omits the failure once a later task has succeeded there.
        others = [history for history in self._histories if history is not self.evidence]
        is_superseded = any(history.stops_s.get(self.vmid, 0) > task.started_s for history in others)
        return None if is_superseded else task

    @cached_property
    def death(self) -> Death | None:
        """Its crash, unless someone has started or stopped it since."""
        line = self.evidence.crashes.get(self.vmid)
        kill = self._find_fatal_kill()
        if kill and (line is None or line.at_us - kill.at_us < _SAME_EVENT_US):
            death = Death(kill.line, kill)
        elif line:
            death = Death(line)
        else:
            return None
        is_latest = death.line.at_us // SECOND_US > max(self._started_s, self._stopped_s + SETTLE_S)
        return death if is_latest else None

    @property
    def unmet_goal(self) -> GuestGoal | None:
        """The failed change after which it should have run, unless someone has stopped it since."""
        goal = self._goal
        if goal is None or not goal.should_run:
            return None
        is_overruled = self._stopped_s > self._node_time_s(goal.origin.at_us) and not self.failed_start
        return None if is_overruled else goal

    @property
    def last_ran_s(self) -> int:
        tried_s = self.failed_start.started_s if self.failed_start else 0
        return max(self._started_s, self._exited_s, tried_s)

    @property
    def has_missed_boot(self) -> bool:
        """Whether it has not run since its node booted, although the node should have started it."""
        was_due = self.vmid in self.evidence.starts_s or self.evidence.has_startall_failed
        return was_due and self.last_ran_s < self.evidence.booted_s

    @property
    def _is_stopped_on_purpose(self) -> bool:
        if self.failed_start:
            return False
        if self._goal and not self._goal.should_run:
            return True
        if not self._stopped_s or self._started_s > self._stopped_s:
            return False
        if self._exited_s > self._stopped_s + EXIT_LAG_S:  # a rollback with RAM starts a VM without a task
            return False
        # A node shuts its guests down before a reboot, and only its bulk start undoes that.
        return not (self.evidence.has_startall_failed and self._stopped_s < self.evidence.booted_s)

    @property
    def _awaits_bulk_start(self) -> bool:
        if self.last_ran_s < self.evidence.startall_s:
            return True
        return self.facts.started_within(self.node, STARTUP_S) and self.last_ran_s <= self.evidence.booted_s

    @property
    def _may_have_unread_stop(self) -> bool:
        """Whether it may have been stopped on a node that was not read, and have been migrated here afterwards."""
        has_run_here = self.vmid in self.evidence.starts_s or self._exited_s or self.failed_start
        if has_run_here or self.has_missed_boot or self._was_recovered:
            return False
        return len(self._histories) < len(self._possible_nodes)

    @property
    def _goal(self) -> GuestGoal | None:
        """The bot's record, unless the guest has run since without the bot seeing it."""
        goal = self.facts.views.measures.goal_of(self.vmid, self._possible_nodes)
        if goal is None:
            return None
        ended_s = self._node_time_s(goal.ended_us)
        later_exits = (end for end in self.evidence.recent if end.at_s > ended_s + EXIT_LAG_S)
        has_run = self._started_s > ended_s or any(end.vmid == self.vmid for end in later_exits)
        return None if has_run else goal

    @property
    def _was_recovered(self) -> bool:
        return any(entry.guest == self.vmid for entry in self.facts.views.measures.recovered)

    @cached_property
    def _started_s(self) -> int:
        return max(history.starts_s.get(self.vmid, 0) for history in self._histories)

    @cached_property
    def _stopped_s(self) -> int:
        return max(history.stops_s.get(self.vmid, 0) for history in self._histories)

    @property
    def _exited_s(self) -> int:
        return self.evidence.last_exits_s.get(self.vmid, 0)

    @cached_property
    def _histories(self) -> list[GuestExits]:
        return [self.exits.by_node[node] for node in self._possible_nodes if node in self.exits.by_node]

    def _node_time_s(self, bot_time_us: int) -> int:
        return self.facts.node_time_s(self.node, bot_time_us)

    def _find_fatal_kill(self) -> OomKill | None:
        last_exit = next((end for end in reversed(self.evidence.recent) if end.vmid == self.vmid), None)
        for kill in reversed(self.log.oom_kills):
            has_ended = last_exit is not None and last_exit.follows(kill.line)
            if kill.vmid == self.vmid and (has_ended or kill.process in _MAIN_PROCESSES[self.kind]):
                return kill
        return None


def list_possible_nodes(facts: Facts, node: NodeName) -> set[NodeName]:
    """Return where a guest of this node may have been. A standalone host has VMIDs of its own."""
    return {node} if node in facts.standalone_hosts else {node, *facts.views.ids}


def list_candidates(facts: Facts, exits: PerNode[GuestExits], logs: PerNode[KernelLog]) -> Iterator[StoppedGuest]:
    """Yield the stopped guests that have a reason to run. `should_run` tells whether something excuses them."""
    with_goal = {goal.guest for goal in facts.views.measures.guest_goals}
    for node, evidence in sorted(exits.by_node.items()):
        log = logs.by_node.get(node, KernelLog())
        killed = {kill.vmid for kill in log.oom_kills if kill.vmid}
        for vmid in sorted({*evidence.onboot, *evidence.crashes, *killed, *with_goal}):
            if _is_stopped_outside_ha(facts, node, vmid):
                yield StoppedGuest(facts, exits, node, vmid, log)


def _is_stopped_outside_ha(facts: Facts, node: NodeName, vmid: int) -> bool:
    usage = facts.usage_by_node.get(node)
    resources = facts.from_member(facts.resources, node)
    if usage is None or resources is None or usage.current_state(vmid) != "stopped":
        return False
    processes = facts.processes.by_node.get(node)
    if processes and vmid in processes.kinds:  # the published status lags behind a start
        return False
    guest = usage.guests[vmid]
    is_managed = resources.manages(f"{guest_type(guest.kind).lower()}:{vmid}")
    return guest.node == node and not guest.is_template and not is_managed


def dismissed_guest(key: str) -> str:
    """Return the `guest_name` in the key of a dismissal, or "" if it is that of a task."""
    return key.removeprefix(_DISMISSAL_PREFIX).rpartition(" ")[0] if key.startswith(_DISMISSAL_PREFIX) else ""
