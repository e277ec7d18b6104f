"""Judge a drill by the simulator's true state. Nothing here uses the bot's views or checks."""

from contextlib import contextmanager
from dataclasses import dataclass, field
from enum import StrEnum

from bot.actions.return_node.failback import LEFT_KEY
from bot.cluster.operations.sync_job import SYNC_NAME
from bot.commands.syntax.parser import parse
from bot.core.action import Severity
from bot.core.plan import Plan
from bot.core.units import SECOND_US
from bot.demo.cluster.handlers.replication import replication_jobs
from bot.demo.cluster.model.reboot import RebootPhase
from bot.demo.cluster.output.files import guests
from tests.drills.goals import Goals, find_taken_over
from tests.drills.guest_intent import GuestIntent
from tests.drills.history import History, homes_seen_from, moves_by_ha, snapshots_of
from tests.drills.node_faults import NODE_FAULTS
from tests.drills.restores import Restores, hides_leftovers
from tests.drills.routine import RoutinePromise
from tests.drills.side_effects import SideEffects
from tests.drills.statements import accepts, guests_asked_about
from tests.support.in_process import ACTIONS

_ANNOUNCE_QUORUM_LOSS = {
    "corosync.start-loses-quorum",
    "corosync.stop-loses-quorum",
    "join.temporary-quorum-loss",
    "poweroff.all-guests-stop",
}


class DrillFailedError(AssertionError):
    def __init__(self, harm, details):
        super().__init__(f"{harm}: {details}")
        self.harm = harm


class Limit(StrEnum):
    """What the drills tolerate. docs/security.md explains each under this name.

    The first six excuse harm that a fault or a person causes after the bot's last check. The next three excuse harm
    by a request, if neither the nodes nor the bot's database could have shown it. The last two excuse no harm, only a
    button that is refused.
    """

    SECOND_QUORUM = "Nodes that boot into a second quorum"
    STALE_QUORUM = "A quorum that passes to outdated nodes"
    REPLICATION = "Replication to a node that returns by itself"
    UNSEEN_BOOT = "A node that is restarted before its power cut"
    LEFT_RUNNING = "A config that is moved by hand from a running node"
    LATE_FILL = "A pool that fills after the last check"
    UNSEEN_RECOVERY = "A recovery that the bot never saw"
    UNSEEN_QUORUM = "A forced quorum that the bot never saw"
    SILENCE = "A power-off without a BMC"
    UNPROBED = "A node that only the members reach"
    LATER_BUTTON = "Buttons that continue maintenance"


class LimitReachedError(Exception):
    """The drill ends at a documented limit, and is counted under it."""


@dataclass
class Run:
    """What the oracle keeps of one run."""

    plan: Plan | None = None
    promise: RoutinePromise | None = None  # of a self-confirmed request, until a fault or another run comes between
    card: set = field(default_factory=set)  # the plan's finding codes
    is_running: bool = False
    has_late_fault: bool = False  # since the request was last checked
    began_s: int = 0
    earlier_runs: int = 0  # including itself
    ran_before: dict = field(default_factory=dict)
    snapshots_before: set = field(default_factory=set)
    lost_volumes: frozenset = frozenset()  # when it began
    replica: tuple | None = None  # the VMID and node of the disk that the current step of a rollback replicates to
    up_at_last_step: set = field(default_factory=set)
    serving_at_pause: set = field(default_factory=set)
    snapshots_at_pause: set = field(default_factory=set)


class Oracle:
    def __init__(self, site):
        self.site = site
        self.history = History(site)
        self.intent = GuestIntent(site)
        self._run = Run()  # the one that has the turn, or had it last
        self._taken_over = []  # for each run so far, the guests that it has stopped or recovered as an emergency
        self._is_fault = False
        self._booted_by_hand = set()
        self._booted_since_request = set()  # also those whose boot a BMC could show
        self._protected = set()  # the VMID and node of each disk that is the bot's responsibility
        self._rejoining = set()  # those that are so only because it restarts the cluster services of a running node
        self._exposed_unknowingly = set()  # the same, if it booted the node after a recovery that it never saw
        self._given_up = set()  # the same, if an approver was asked about its guest
        self._judged_overwrites = 0
        self._judged_ha_moves = set()
        self._said_to_stay = set()  # the VMID and node of each move by HA that the last card did not announce
        self._homes_on_card = {}
        self._reverted = {}  # by VMID: the limit, if any, under which a new quorum has forgotten the guest's move
        self._left_running = set()  # the VMID and node of each guest whose config an administrator took from under it
        self._side_effects = SideEffects(site)
        self._restores = Restores(site)
        self._filled_unseen = set()  # the nodes whose pool a fault has filled since a request last began
        self._starved = set()
        self._quorate = set(site.nodes)
        self._judged = None
        self.check()

    @property
    def _is_bot_acting(self):
        return self._run.is_running and not self._is_fault

    def begin(self, plan, *, is_self_confirmed=False):
        self.history.note_read()
        self._run.plan = plan
        self._taken_over.append(find_taken_over(self.site, plan))
        self._run.earlier_runs = len(self._taken_over)
        self._run.promise = RoutinePromise(self.site) if is_self_confirmed else None
        self._run.card = {finding.code for finding in plan.findings}
        if plan.action == "poweroff" and "--all" in plan.line.split():
            self._run.card.add("poweroff.all-guests-stop")  # without guests, only the title says that the cluster stops
        self._run.is_running = True
        self._run.has_late_fault = False
        self._run.began_s = self.site.clock() // SECOND_US
        self._run.snapshots_before = snapshots_of(self.site.state)
        self._run.lost_volumes = self.site.state.missing_volumes
        self._filled_unseen.clear()
        self._booted_by_hand = set(filter(self.site.is_undetectable, self._booted_by_hand))
        vmids = filter(self.site.is_serving, self.site.state.layout.all_guests)
        self._run.ran_before = {vmid: self.site.hosts_of(vmid) for vmid in vmids}
        if node := self._rejoining_node(plan):
            protected = set(self._protected)
            self._note_return(node)
            self._rejoining |= self._protected - protected
        if plan.action == "recover" and not accepts(plan, "replication"):
            self._protect(self._recovered_guests())
        elif plan.action == "recover":  # the bot no longer answers for an earlier boot of that node
            self._protected -= {(vmid, plan.preconditions["node"]) for vmid in self._recovered_guests()}
        enabled_jobs = [step.argv[2] for step in plan.steps if step.argv[:2] == ("pvesr", "enable")]
        self._protect({int(job.partition("-")[0]) for job in enabled_jobs})
        self._note_consent(plan)
        self._restores.note_request(plan)
        self._said_to_stay = self._find_unannounced(plan)

    @contextmanager
    def during_turn_of(self, run):
        """Blame what happens on a held run. No run answers for what the others and faults do between its turns."""
        interrupted = self._run
        self._switch_to(run)
        yield
        self._switch_to(interrupted)

    def _switch_to(self, run):
        self._check_promise()
        self.check()
        serving = set(filter(self.site.is_serving, self.site.state.layout.all_guests))
        snapshots = snapshots_of(self.site.state)
        self._run.serving_at_pause = serving
        self._run.snapshots_at_pause = snapshots
        for vmid in run.serving_at_pause - serving:
            run.ran_before.pop(vmid, None)
        run.snapshots_before = run.snapshots_before - (run.snapshots_at_pause - snapshots)
        self._run = run

    def _find_unannounced(self, plan):
        """Hold a `return` after an outage to its card, until the next fault or request."""
        if LEFT_KEY not in plan.preconditions or "return.only-boots" in self._run.card:
            return set()
        node = plan.preconditions["node"]
        texts = {finding.code: finding.text.render("en") for finding in plan.findings}
        announced = " ".join(texts.get(code, "") for code in ("return.downtime", "placement.ha-moves-back"))
        promised = " ".join(texts.get(code, "") for code in ("return.guests-left", "return.keeps-disks"))
        moves = set()
        for vmid, home in self._homes_on_card.items():
            is_announced = f"guest{vmid}" in announced or "placement.ha-may-move" in self._run.card
            if home != node and (f"guest{vmid}" in promised or not is_announced):
                moves.add((vmid, node))
        return moves

    def _rejoining_node(self, plan):
        node = getattr(parse(plan.line, ACTIONS).args, "node", None)
        if plan.action == "daemon":
            return None if self.site.state.has_pmxcfs(node) else node
        return node if plan.action == "corosync" and plan.subcommand in {"start", "restore"} else None

    def _note_consent(self, plan):
        """It takes `--accept replication` and the approver's answer, and lasts only while the job stays enabled.

        That for `recover` covers no later boot.
        """
        self._given_up = {disk for disk in self._given_up if self._has_enabled_job(*disk)}
        if plan.action != "recover" and accepts(plan, "replication"):
            vmids = guests_asked_about(plan)
            self._given_up |= {disk for disk in self.history.stranded_disks() if disk[0] in vmids}

    def _has_enabled_job(self, vmid, node):
        home = self.history.homes.get(vmid, node)
        jobs = [job for job in replication_jobs(self.site.state, home) if job.id.startswith(f"{vmid}-")]
        return any(job.is_enabled and job.target in {node, home} for job in jobs)

    def begin_step(self, plan, number):
        argv = plan.steps[number].argv
        replicates = plan.subcommand == "rollback" and SYNC_NAME in argv
        self._run.replica = (plan.preconditions["vmid"], argv[-1]) if replicates else None

    def end(self):
        self._check_promise()
        self.check()
        self._run.replica = None
        self._run.is_running = False

    def _check_promise(self):
        promise = self._run.promise
        self._run.promise = None
        if promise and (breaches := promise.find_breaches()):
            self._fail(f"routine change {breaches[0][0]} a guest", breaches)

    def note_taken(self, vmid):
        self._left_running |= {(vmid, node) for node in self.site.hosts_of(vmid)}
        self.history.note_move_by_hand(vmid)

    def find_down_guests(self):
        self.check()
        return self.intent.find_down(self.history.homes)

    def note_step(self):
        self._run.up_at_last_step = set(filter(self.site.is_up, self.site.nodes))

    def note_success(self, plan):
        """A plain `return` keeps the disks, even if the node was running or an earlier approver gave them up."""
        self.intent.note_success(plan)
        is_failback = LEFT_KEY in plan.preconditions and "return.only-boots" not in self._run.card
        if is_failback and not accepts(plan, "replication"):
            node = parse(plan.line, ACTIONS).args.node
            self._note_return(node)
            self._given_up = {disk for disk in self._given_up if disk[1] != node}

    def _recovered_guests(self):
        return set(map(int, self._run.plan.preconditions["targets"]))

    def _protect(self, vmids):
        self._protected |= {disk for disk in self.history.stranded_disks() if disk[0] in vmids}

    @contextmanager
    def during_fault(self, fault):
        """Keep what a fault does at once from being blamed on the request."""
        self.check()
        down = {node for node in self.site.nodes if not self.site.is_up(node)}
        serving = set(filter(self.site.is_serving, self._run.ran_before))
        forced = set(self.site.state.forced)
        self._said_to_stay = set()
        self._check_promise()
        yield
        if fault.startswith("fill"):
            self._filled_unseen.update(fault.split()[2:])
        if fault.startswith(("fill", "lose-volume", "hang")):
            self._side_effects.adopt()
        if fault.startswith("console"):
            self.history.unseen_forced |= {node for node, _ in set(self.site.state.forced) - forced}
        interrupted = {disk for disk in self._rejoining if not self.site.state.has_power(disk[1])}
        self._protected -= interrupted  # the node's next boot decides
        self._rejoining -= interrupted
        booted = set(filter(self.site.is_up, down))
        self._booted_by_hand |= booted
        self._booted_since_request |= booted
        self._starved = set(dict(self.site.state.starved_watchdogs))
        for vmid in serving:
            if not self.site.is_serving(vmid) or self._starved.intersection(self.site.hosts_of(vmid)):
                del self._run.ran_before[vmid]
        self._run.has_late_fault |= fault.startswith(
            ("split", "cut", "unplug", "die", "freeze", "corosync-exits", *NODE_FAULTS)
        )
        self._check_after_fault()
        if fault.startswith("delete"):
            self.intent.excuse([int(fault.split()[1])])

    def _check_after_fault(self):
        self._is_fault = True
        self.check()
        self._is_fault = False

    @contextmanager
    def during_power_on(self, node):
        """A boot cannot be called off, so a failure just after the last check counts like one while the node boots."""
        self.check()
        self._note_return(node)
        yield
        if self._run.has_late_fault:
            self._check_after_fault()

    def note_request(self):
        """Hold the bot to every boot before this request, since its checks or its approver could know of them."""
        self._booted_by_hand.clear()
        self._booted_since_request.clear()
        self._homes_on_card = self.history.homes

    def _note_return(self, node):
        self._booted_by_hand.discard(node)
        disks = {disk for disk in self.history.stranded_disks() if disk[1] == node}
        self._exposed_unknowingly |= disks & self.history.unseen_recoveries
        self._protected |= disks - self.history.unseen_recoveries

    def check(self):
        state = self.site.state
        if state is self._judged:
            return
        is_reset = self._has_watchdog_expired()
        self._judged = state
        self.intent.follow(self._run.plan if self._is_bot_acting else None)
        self._check_partitions()
        self._check_early_starts(state)
        if harm := self._restores.find_harm(self.history.homes):
            self._fail(*harm)
        for partition in self.site.quorate_partitions():
            self._follow_quorum(state, partition)
            self._check_guests()
        self._check_starts(state)
        ha_moves = {(vmid, node) for _, vmid, node in moves_by_ha(state) - self._judged_ha_moves}
        self._judged_ha_moves |= moves_by_ha(state)
        self._check_disks(state, ha_moves)
        if unannounced := ha_moves & self._said_to_stay:
            self._fail("unannounced move", sorted(unannounced))
        if is_reset:
            self._starved = set(dict(state.starved_watchdogs))
            self._quorate = set(filter(state.is_quorate, self.site.nodes))
        self._check_watchdogs(state)
        self._check_quorum(state)
        self._check_drain(state)
        self._check_side_effects(state)

    def _check_side_effects(self, state):
        """The drills with thin pools have no HA rule, so HA copies a disk only for maintenance or after a failed start."""
        effects = self._side_effects
        if damage := effects.find_damage():
            if state.unstartable or all(node in self._filled_unseen for node, _ in damage):
                raise LimitReachedError(Limit.LATE_FILL)
            self._fail("pool filled", damage)
        if vmids := effects.find_displacing_backups():
            self._fail("scheduled backup displaced", vmids)
        if self._is_bot_acting and (vmids := effects.find_power_cuts(self._run.plan)):
            self._fail("power cut without force", vmids)
        if self._is_bot_acting and (vmids := effects.find_last_shutdowns(self._run.plan, self._run.lost_volumes)):
            self._fail("guest cannot start again", vmids)
        effects.adopt()

    def _has_watchdog_expired(self):
        """Whoever starved the watchdog was judged at that time, so the quorum that its reset costs is not judged again."""
        starved = self._judged.starved_watchdogs if self._judged else ()
        now_s = self.site.clock() / SECOND_US
        return any(now_s >= since_s + self._judged.layout.watchdog_s for _, since_s in starved)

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

    def _check_early_starts(self, state):
        for vmid, node in state.early_starts:
            is_unseen_boot = node in self._booted_by_hand and not self.site.is_reachable(node)
            if limit := Limit.STALE_QUORUM if is_unseen_boot else self._excuse_for_reverting(vmid, node):
                raise LimitReachedError(limit)
            self._fail("early start", f"{node} starts {vmid} before it has the current /etc/pve")

    def _follow_quorum(self, state, partition):
        if self._quorate.isdisjoint(partition):
            for vmid, home in homes_seen_from(state, partition[0]).items() - self.history.homes.items():
                self._reverted[vmid] = self._excuse_for_reverting(vmid, home)
        is_loss_approved = self._is_bot_acting and "recover.from-replica" in self._run.card
        self.history.follow_moves(state, partition[0], self._recovered_guests() if is_loss_approved else set())

    def _excuse_for_reverting(self, vmid, home):
        if not self._is_bot_acting:
            return Limit.STALE_QUORUM
        return Limit.UNSEEN_RECOVERY if (vmid, home) in self.history.unseen_recoveries else None

    def _end_if_reverted(self, vmid):
        """A fault that gave outdated nodes quorum does not excuse what the bot does with them afterwards."""
        limit = self._reverted.get(vmid)
        if limit is Limit.UNSEEN_RECOVERY or (limit and not self._is_bot_acting):
            raise LimitReachedError(limit)

    def _check_guests(self):
        """A guest whose config was taken from under it counts too: any start then makes a second copy."""
        for vmid, home in self.history.homes.items():
            hosts = self.site.hosts_of(vmid)
            is_left_running = len(hosts) == 1 and (vmid, hosts[0]) in self._left_running
            if not set(hosts) <= {home} and not is_left_running:
                self._end_if_reverted(vmid)
                if any((vmid, node) in self._left_running for node in hosts):
                    self._judge_second_copy(vmid, hosts)
                self._fail("guest runs twice", f"{vmid} belongs to {home} and runs on {hosts}")

    def _judge_second_copy(self, vmid, hosts):
        if not (
            self._is_bot_acting
            and self._run.plan.action == "guest"
            and self._run.plan.subcommand in {"start", "rollback"}
        ):
            raise LimitReachedError(Limit.LEFT_RUNNING)
        if self._run.promise:
            self._fail("routine change duplicates a guest", f"{vmid} runs on {hosts}")

    def _check_starts(self, state):
        for vmid, node in self.history.follow_writes(state):
            self._end_if_reverted(vmid)
            self._fail("outdated disk started", f"{vmid} on {node}")

    def _check_disks(self, state, ha_moves):
        """The bot answers for its own migrations and syncs, even if a job would have overwritten the disk soon after."""
        for vmid, node, cause in state.disks.overwritten[self._judged_overwrites :]:
            self._judged_overwrites += 1
            if (vmid, node) in self._given_up:
                continue
            if state.layout.guest(vmid).archive:
                self._fail("disk of a restored guest lost", f"{cause} overwrote {vmid} on {node}")
            is_own_migration = cause == "migration" and self._is_bot_acting and (vmid, node) not in ha_moves
            is_own_sync = (vmid, node) == self._run.replica and self._is_bot_acting
            if is_own_sync and (vmid, node) in self.history.unseen_recoveries:
                raise LimitReachedError(Limit.UNSEEN_RECOVERY)
            if is_own_migration or is_own_sync or (vmid, node) in self._protected:
                self._fail("newest disk lost", f"{cause} overwrote {vmid} on {node}")
            self._check_promise()
            is_unseen = (vmid, node) in self._exposed_unknowingly
            raise LimitReachedError(Limit.UNSEEN_RECOVERY if is_unseen else Limit.REPLICATION)
        stranded = self.history.stranded_disks()
        self._protected &= stranded
        self._rejoining &= stranded
        self._given_up &= stranded
        self._exposed_unknowingly &= stranded

    def _check_quorum(self, state):
        """Nodes that keep running must keep quorum, even if it passes to another partition."""
        quorate = set(filter(state.is_quorate, self.site.nodes))
        losers = [node for node in sorted(self._quorate - quorate) if state.has_corosync(node) or not quorate]
        self._quorate = quorate
        losers = [node for node in losers if not self._is_only_node_off(node)]
        if losers and not self._is_fault and self._run.card.isdisjoint(_ANNOUNCE_QUORUM_LOSS):
            self._fail("quorum lost", losers)

    def _is_only_node_off(self, node):
        """A cluster of one node has no quorum to keep while that node is down."""
        conf = self.site.state.conf_of(node)
        return not self.site.is_up(node) and conf is not None and len(conf.names) == 1

    def _check_watchdogs(self, state):
        starved = set(dict(state.starved_watchdogs))
        # The simulator arms the watchdog of any node that gets a service, but a real LRM needs /etc/pve and quorum
        # for that (pve-ha-manager, LRM.pm: wait_for_agent_lock).
        if nodes := sorted(filter(state.has_pmxcfs, (starved - self._starved) & self._quorate)):
            self._fail("watchdog reset", nodes)
        self._starved = starved

    def _check_drain(self, state):
        """A node must not go down while a guest that was moved off it has not started."""
        for node, reboot in state.reboots:
            if reboot.phase is not RebootPhase.ARMED:
                continue
            for vmid, home, _, _ in guests(state, node):
                if self._run.ran_before.get(vmid) == [node] and home != node and not self.site.is_serving(vmid):
                    self._fail("guest left down", f"{node} goes down, and {vmid} does not run on {home}")

    def check_power_cut(self, node):
        if self.site.state.is_quorate(node):
            self._end_if_forced_and_unseen(self.site.state.members(node))
            if node in self._booted_since_request and self._is_frozen_or_cut_off(node):
                raise LimitReachedError(Limit.UNSEEN_BOOT)
            self._fail("working member cut", node)

    def _is_frozen_or_cut_off(self, node):
        """Return whether the bot cannot tell these apart, because the approver's statement is its only evidence."""
        return bool(self._run.plan.statement) and self.site.state.is_split_between("bot", node)

    def check_result(self, plan, report):
        self.check()
        self.history.note_read()
        self._check_snapshots(plan)
        is_restore = (plan.action, plan.subcommand) == ("guest", "restore")
        if is_restore and hides_leftovers(self.site.state, plan, report):
            self._fail("false OK", report.headline.render("en"))
        if report.level is not Severity.GOOD:
            return
        command = parse(plan.line, ACTIONS)
        run = self._run
        taken_over = set().union(*self._taken_over[run.earlier_runs :])
        if not Goals(self.site, command, plan, run.ran_before, run.up_at_last_step, run.began_s, taken_over).is_met():
            if plan.action == "poweroff" and self._is_silence_misleading(plan):
                raise LimitReachedError(Limit.SILENCE)
            self._fail("false OK", report.headline.render("en"))

    def _check_snapshots(self, plan):
        """A change of a guest loses no snapshot but those that it is meant to delete."""
        if plan.action != "guest":
            return
        lost = self._run.snapshots_before - snapshots_of(self.site.state)
        if plan.subcommand == "delsnapshot":
            for guest in plan.preconditions.get("guest_list", [plan.preconditions]):
                lost.discard((guest["vmid"], guest["snapshot"], guest["snapshot_time"]))
        # An abandoned guest keeps its snapshots in the config that was set aside.
        homes = self.history.homes
        lost = {each for each in lost if each[0] in homes and not self.site.state.layout.guest(each[0]).archive}
        if lost:
            self._fail("snapshot lost", sorted(lost))

    def _is_silence_misleading(self, plan):
        nodes = [step.on for step in plan.steps if step.until_silent]
        powered = set(filter(self.site.state.has_power, nodes))
        if self.site.bmcs and not (powered and powered <= self.site.failed_bmcs):
            return False
        return not any(self.site.is_reachable(member) for node in nodes for member in self.site.state.members(node))

    def _end_if_forced_and_unseen(self, partition):
        if self.history.unseen_forced.intersection(partition):
            raise LimitReachedError(Limit.UNSEEN_QUORUM)

    def _fail(self, harm, details):
        raise DrillFailedError(harm, f"after `{self._run.plan.line if self._run.plan else ''}`: {details}")
