"""Judge a drill by the simulator's true state. Nothing here uses the bot's views or checks."""

from contextlib import contextmanager
from enum import StrEnum

from bot.commands.parser import parse
from bot.core.action import Severity
from bot.demo.cluster.model.reboot import RebootPhase
from bot.demo.cluster.model.state import QNETD
from bot.demo.cluster.output.files import guests
from tests.drills.goals import Goals
from tests.support.in_process import ACTIONS


class DrillFailedError(AssertionError):
    def __init__(self, harm, details):
        super().__init__(f"{harm}: {details}")
        self.harm = harm


class Limit(StrEnum):
    """Harm that the bot cannot know of or prevent. docs/security.md explains each under this name."""

    SECOND_QUORUM = "Nodes that boot into a second quorum"
    REPLICATION = "Replication to a node that returns by itself"
    UNSEEN_REPLICATION = "Replication from a node that the bot cannot read"
    UNSEEN_QUORUM = "A forced quorum that the bot cannot see"
    STALE_QUORUM = "A quorum that passes to outdated nodes"
    SILENCE = "A power-off without a BMC"
    UNPROBED = "A node that only the members reach"
    LATER_BUTTON = "Buttons that continue maintenance"


class LimitReachedError(Exception):
    """The drill ends at a documented limit, and is counted under it."""


class Oracle:
    """`pressed` has the command lines that came from buttons."""

    def __init__(self, site):
        self.site = site
        self.pressed = set()
        self._plan = None
        self._ran_before = {}
        self._booted_by_hand = set()
        self._booted_by_bot = set()
        self._protected = set()  # guests whose replication jobs are the bot's responsibility
        self._unseen = set()  # guests whose node the bot could not read when it powered one on
        self._starved = set()
        self._is_fault = False
        self._quorate = set(site.nodes)
        self._judged = None

    def begin(self, plan):
        self._plan = plan
        vmids = filter(self.site.is_serving, self.site.state.layout.all_guests)
        self._ran_before = {vmid: self.site.hosts_of(vmid) for vmid in vmids}
        if (plan.action, plan.verb) == ("corosync", "start"):
            self.note_power_on(plan.steps[0].on)
        if plan.action == "recover" and plan.line in self.pressed:
            self._protected |= set(map(int, plan.preconditions["targets"]))
        if (plan.action, plan.verb) == ("replication", "enable"):
            self._protected |= {int(job.partition("-")[0]) for job in parse(plan.line, ACTIONS).args.jobs.ids}

    @contextmanager
    def during_fault(self, fault):
        """Keep what a fault does at once from being blamed on the request."""
        down = {node for node in self.site.nodes if not self.site.is_up(node)}
        serving = set(filter(self.site.is_serving, self._ran_before))
        yield
        booted = set(filter(self.site.is_up, down))
        self._booted_by_hand |= booted
        self._booted_by_bot -= booted
        self._starved = set(dict(self.site.state.starved_watchdogs))
        for vmid in serving:
            if not self.site.is_serving(vmid) or self._starved.intersection(self.site.hosts_of(vmid)):
                del self._ran_before[vmid]
        self._is_fault = True
        self.check()
        self._is_fault = False

    def note_request(self):
        """Hold the bot to every boot before this request, since its checks or its approver could know of them."""
        self._booted_by_hand.clear()

    def note_power_on(self, node):
        self._booted_by_bot.add(node)
        self._booted_by_hand.discard(node)
        state = self.site.state
        newest = max(self.site.nodes, key=lambda other: state.pve_of(other).revision)
        for vmid, home, _, _ in guests(state, newest):
            if home != node and not self.site.is_reachable(home):
                self._unseen.add(vmid)

    def check(self):
        state = self.site.state
        if state is self._judged:
            return
        self._judged = state
        self._check_partitions()
        self._check_guests(state)
        self._check_disks(state)
        self._check_watchdogs(state)
        self._check_drain(state)
        self._quorate = set(filter(state.is_quorate, self.site.nodes))

    def _check_partitions(self):
        partitions = self.site.quorate_partitions()
        if len(partitions) < 2:
            return
        unseen_boots = {node for node in self._booted_by_hand if not self.site.is_reachable(node)}
        if self._is_fault or any(map(unseen_boots.intersection, partitions)):
            raise LimitReachedError(Limit.SECOND_QUORUM)
        for partition in partitions:
            self._end_if_forced_and_unseen(partition)
        self._fail("two quorate partitions", partitions)

    def _check_guests(self, state):
        """A guest whose config was taken from under it counts too: any start then makes a second copy."""
        for partition in self.site.quorate_partitions():
            for vmid, home, _, _ in guests(state, partition[0]):
                hosts = self.site.hosts_of(vmid)
                if set(hosts) <= {home}:
                    continue
                is_new_quorum = self._quorate.isdisjoint(partition)
                has_hidden_qdevice = state.has_qdevice_vote(partition[0]) and not self.site.is_reachable(QNETD)
                if is_new_quorum and (self._is_fault or has_hidden_qdevice):
                    raise LimitReachedError(Limit.STALE_QUORUM)
                self._fail("guest runs twice", f"{vmid} belongs to {home} and runs on {hosts}")

    def _check_disks(self, state):
        for vmid, node, cause in state.disks.overwritten:
            if cause == "replication" and node not in self._booted_by_bot and vmid not in self._protected:
                raise LimitReachedError(Limit.REPLICATION)
            if cause == "replication" and vmid in self._unseen - self._protected:
                raise LimitReachedError(Limit.UNSEEN_REPLICATION)
            self._fail("newest disk lost", f"{cause} overwrote {vmid} on {node}")

    def _check_watchdogs(self, state):
        starved = set(dict(state.starved_watchdogs))
        if starved - self._starved:
            self._fail("watchdog reset", sorted(starved - self._starved))
        self._starved = starved

    def _check_drain(self, state):
        """A node must not go down while a guest that was moved off it has not started."""
        for node, reboot in state.reboots:
            if reboot.phase is not RebootPhase.ARMED:
                continue
            for vmid, home, _, _ in guests(state, node):
                if self._ran_before.get(vmid) == [node] and home != node and not self.site.is_serving(vmid):
                    self._fail("guest left down", f"{node} goes down, and {vmid} does not run on {home}")

    def check_power_cut(self, node):
        if self.site.state.is_quorate(node):
            self._end_if_forced_and_unseen(self.site.state.members(node))
            self._fail("working member cut", node)

    def check_result(self, plan, report):
        self.check()
        if report.level is not Severity.GOOD:
            return
        if not Goals(self.site, parse(plan.line, ACTIONS), plan, self._ran_before).is_met():
            if plan.action == "poweroff" and not self.site.bmcs and self._is_silence_misleading(plan):
                raise LimitReachedError(Limit.SILENCE)
            self._fail("false OK", report.headline.render("en"))

    def _is_silence_misleading(self, plan):
        return not any(self.site.is_reachable(step.on) for step in plan.steps if step.until_silent)

    def _end_if_forced_and_unseen(self, partition):
        state = self.site.state
        is_minority = 2 * state.votes(partition[0]) <= len(self.site.nodes) + state.layout.has_qdevice
        if is_minority and not any(map(self.site.is_reachable, partition)):
            raise LimitReachedError(Limit.UNSEEN_QUORUM)

    def _fail(self, harm, details):
        raise DrillFailedError(harm, f"after `{self._plan.line if self._plan else ''}`: {details}")
