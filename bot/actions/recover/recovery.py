"""Decide what happens to each guest of the dead node."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from bot.actions.recover.args import Args
from bot.actions.recover.facts import TARGETS, TO_STOP, WAS_RUNNING, Facts
from bot.cluster.backups.latest import LatestBackup, latest_backup
from bot.cluster.changes.absence import Absence
from bot.cluster.ha.recovery import HaRecovery, expects_master, forecast_recovery
from bot.cluster.impact.reversal import find_reversed_jobs
from bot.cluster.impact.targets import Options, Target, TargetFinder
from bot.cluster.placement.capacity import Intake
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.transfer import ZFS
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.guests.onboot import Startup
from bot.cluster.pve.recovery_state import RecoveryState
from bot.cluster.pve.storage.replicas import Replica
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.core import overrides
from bot.core.bmc import Power
from bot.core.i18n import Text
from bot.core.names import NodeName

BACKUP_LOCK = "backup"
# A backup only reads the disks, and a start resumes a hibernated VM. Any other operation may have left the disks half
# changed, or a second process on the target of a migration.
_STARTABLE_LOCKS = frozenset({"", BACKUP_LOCK, "suspended"})


@dataclass(frozen=True)
class Move:
    """One guest's recovery. `is_moved`: an earlier run has moved it, so only the start remains."""

    guest: Guest
    target: Target
    starts: bool
    lock: str = ""
    unlocks: bool = False
    is_moved: bool = False

    @property
    def is_locked(self) -> bool:
        """Whether a lock that `recover` does not clear prevents the start."""
        return self.lock not in _STARTABLE_LOCKS or (self.lock == BACKUP_LOCK and self.is_moved and not self.unlocks)


@dataclass(frozen=True)
class Recovery:
    """The facts, interpreted for one command."""

    args: Args
    facts: Facts

    @property
    def node(self) -> NodeName:
        return self.args.node

    @cached_property
    def absence(self) -> Absence[Facts]:
        return Absence(self.node, self.facts)

    @property
    def power(self) -> Power | None:
        """What the node's BMC reports, if it has one that answers."""
        return self.facts.power.power(self.node)

    @property
    def progress(self) -> RecoveryState:
        return self.facts.progress.any or RecoveryState()

    @property
    def startup(self) -> Startup:
        return self.facts.startup.any or Startup()

    @cached_property
    def hosts(self) -> tuple[NodeName, ...]:
        """The members on which the bot can run a step."""
        return tuple(node for node in self.facts.command_nodes if node != self.node)

    @cached_property
    def guests(self) -> tuple[Guest, ...]:
        """The guests and templates that are still on the node."""
        return self.facts.guests_on(self.node)

    def impact_command(self, otherwise: str) -> str:
        """Return `impact NODE`, unless the node has been removed: `impact` covers only the nodes in corosync.conf."""
        is_removed = bool(self.facts.views.ids) and not self.absence.is_listed
        return otherwise if is_removed else f"impact {self.node}"

    def entry(self, guest: Guest) -> GuestEntry:
        index = self.facts.index.any or GuestIndex()
        return index.by_id.get(guest.id) or GuestEntry(guest.id, guest.kind, guest.node)

    @cached_property
    def was_running(self) -> Mapping[int, bool]:
        """Whether each guest ran when the node failed, if known. The plan keeps this: .rrd forgets in five minutes."""
        if planned := self.facts.approved or self.facts.rechecked:
            saved = planned.get(WAS_RUNNING)
            return {int(vmid): bool(ran) for vmid, ran in saved.items()} if isinstance(saved, dict) else {}
        published = self.facts.model.resources.on(self.node)
        return {guest.id: guest.is_running for guest in published if guest.status != "unknown"}

    def may_have_run(self, guest: Guest) -> bool:
        return self.was_running.get(guest.id, True) and not self.entry(guest).is_template

    def is_ha(self, guest: Guest) -> bool:
        """Whether HA manages the guest or has yet to release it. An ignored resource that HA has released is free."""
        return guest.is_ha or guest.sid in self._ha_services

    @cached_property
    def _ha_services(self) -> frozenset[str]:
        services: set[str] = set()
        for node, ha in self.facts.ha.by_node.items():
            if node in self.absence.ring:  # the state of any other node may be stale
                services.update(ha.services)
        return frozenset(services)

    @cached_property
    def ha_forecasts(self) -> Mapping[str, HaRecovery]:
        """What HA will do with each of its resources on the node."""
        facts = self.facts
        sids = [guest.sid for guest in self.guests if self.is_ha(guest)]
        has_master = expects_master(facts.master_problem)
        return forecast_recovery(facts.scheduler, self.node, sids, facts.online, has_master=has_master)

    @cached_property
    def affected(self) -> tuple[Guest, ...]:
        """The node's guests, and those that HA has moved away from their disks. These can only be abandoned."""
        return (*self.guests, *self.facts.guests_without_disks(self.node))

    @cached_property
    def abandoned(self) -> tuple[Guest, ...]:
        return tuple(guest for guest in self.affected if guest.id in self.args.abandoned_ids and not self.is_ha(guest))

    @cached_property
    def finder(self) -> TargetFinder:
        return TargetFinder(self.facts, self.node)

    def backup_of(self, guest: Guest) -> LatestBackup:
        """Return the guest's newest good backup that survives the node."""
        return latest_backup(self.facts.backups, guest.id, lost=self.node, without=self.finder.lost_storages)

    @property
    def is_off_as_planned(self) -> bool:
        return any(power_off.node == self.node for power_off in self.facts.views.measures.power_offs)

    @cached_property
    def options(self) -> Mapping[int, Options]:
        """The possible targets of each guest that HA does not manage."""
        return {guest.id: self.finder.options(guest) for guest in self.affected if not self.is_ha(guest)}

    def _targets(self, guest: Guest) -> list[Target]:
        options = self.options[guest.id]
        if guest.id not in self.progress.digests:  # a change to its config could not be detected
            return []
        offered = options.targets
        if not offered and self.args.detaches(guest.id):
            offered = options.partial
        return [target for target in offered if target.node in self.hosts and self.args.to in {None, target.node}]

    @cached_property
    def _selected(self) -> list[Guest]:
        return [guest for guest in self.guests if guest.id in self.options and self.args.selects(guest.id)]

    @cached_property
    def stranded(self) -> tuple[Guest, ...]:
        """The selected guests that have no target."""
        return tuple(guest for guest in self._selected if not self._targets(guest))

    def reasons(self, guest: Guest) -> tuple[Text, ...]:
        """Return why a stranded guest has no target."""
        options = self.options[guest.id]
        requested = self.args.to
        if requested and requested in options.obstacles:
            return (options.obstacles[requested],)
        reasons = [NO_ACCESS.format(node=target.node) for target in options.targets if target.node not in self.hosts]
        reasons.extend(options.reasons)
        return tuple(reasons) or (NOT_READ,)

    @cached_property
    def unstarted(self) -> tuple[Guest, ...]:
        """The guests that an earlier run moved, and did not get to start."""
        notes = self.progress.notes
        guests = []
        for vmid in sorted(notes.keys() & self.progress.digests.keys()):
            guest = self.facts.model.guest(vmid)
            # A guest that has moved on or joined HA since is no longer for `recover` to start.
            if guest and guest.node == notes[vmid].target and not self.is_ha(guest):
                guests.append(guest)
        return tuple(guests)

    @cached_property
    def moves(self) -> tuple[Move, ...]:
        """The guests to move or start, in startup order."""
        moves = [*self._pending_starts(), *self._place_guests()]
        return tuple(sorted(moves, key=lambda move: self.startup.position(move.guest.id)))

    def _pending_starts(self) -> Iterator[Move]:
        for guest in self.unstarted:
            is_wanted = self.args.selects(guest.id) and self.args.starts(guest.id, by_default=True)
            if is_wanted and guest.node in self.hosts:
                yield self._resume(guest)

    def _place_guests(self) -> Iterator[Move]:
        intakes = {node: Intake(self.facts.model, node) for node in self.hosts}
        # Guests with the fewest choices go first, then the largest.
        for guest in sorted(self._selected, key=lambda guest: (len(self._targets(guest)), -guest.memory)):
            targets = self._targets(guest)
            if not targets:
                continue
            target = self._choose(guest, targets, intakes)
            move = self._move(guest, target)
            if move.starts:  # a guest that stays stopped takes no memory
                intakes[target.node] = intakes[target.node].plus([_as_running(guest)])
            yield move

    def _move(self, guest: Guest, target: Target) -> Move:
        entry = self.entry(guest)
        is_wanted = self.args.starts(guest.id, by_default=entry.starts_at_boot) and not entry.is_template
        starts = is_wanted and entry.lock in _STARTABLE_LOCKS
        return Move(guest, target, starts, entry.lock, unlocks=starts and entry.lock == BACKUP_LOCK)

    def _resume(self, guest: Guest) -> Move:
        """Plan the pending start. A backup lock is stale only if the config has not changed since it moved."""
        lock = self.entry(guest).lock
        unlocks = lock == BACKUP_LOCK and self.progress.digests[guest.id] == self.progress.notes[guest.id].digest
        move = Move(guest, Target(NodeName(guest.node)), True, lock, unlocks, is_moved=True)
        return replace(move, starts=not move.is_locked)

    def _choose(self, guest: Guest, targets: Sequence[Target], intakes: Mapping[NodeName, Intake]) -> Target:
        """Choose among the best targets by memory. Allocations decide: usage would change the plan by the minute.

        A recheck keeps the approved target while the guest fits there, since HA is still moving its own guests.
        """
        model = self.facts.model
        best = targets[0]
        starts = self._move(guest, best).starts
        approved_targets = self.facts.rechecked.get(TARGETS)
        approved_node = approved_targets.get(str(guest.id)) if isinstance(approved_targets, dict) else None

        def preference(target: Target) -> tuple[bool, bool, int]:
            intake = intakes[target.node].plus([_as_running(guest)])
            capacity = model.resources.nodes.get(target.node)
            installed = capacity.memory if capacity else 0
            allocated = model.allocated_memory(target.node, stopped_too=True) + intake.memory_limits
            is_approved = target.node == approved_node
            fits = intake.expected_memory <= intake.free_memory or (is_approved and not starts)
            return fits, is_approved, installed - allocated

        best_targets = [target for target in targets if target.rank == best.rank]
        return max(best_targets, key=preference)

    @property
    def intakes(self) -> list[Intake]:
        """The guests that start on each target."""
        starting: dict[NodeName, list[Guest]] = {}
        for move in self.moves:
            if move.starts:
                starting.setdefault(move.target.node, []).append(_as_running(move.guest))
        return [Intake(self.facts.model, node, tuple(starting[node])) for node in sorted(starting)]

    def reversed_jobs(self, move: Move) -> list[ReplicationJob]:
        """Return the jobs that will replicate to the dead node (pve-guest-common 6.0.2, ReplicationState.pm)."""
        return [job for job in self.jobs_of(move.guest) if job.target in {move.target.node, self.node}]

    def jobs_of(self, guest: Guest) -> list[ReplicationJob]:
        return [job for job in self.facts.model.replication.jobs if job.guest == guest.id]

    @cached_property
    def overwriting_jobs(self) -> tuple[ReplicationJob, ...]:
        """The jobs that may replicate a guest of the node to it: after this plan, an earlier one or HA's recovery."""
        jobs = []
        for move in self.moves:
            jobs.extend(self.reversed_jobs(move))
        for guest in self.guests:
            if self.is_ha(guest):  # HA may choose the target of any of its jobs
                jobs.extend(self.jobs_of(guest))
        jobs.extend(find_reversed_jobs(self.facts, self.node))
        return _due(jobs)

    @property
    def args_keeping_data(self) -> Args:
        """The arguments from which to derive a command that the bot suggests."""
        return replace(self.args, accept=overrides.without(self.args.accept, overrides.REPLICATION))

    @cached_property
    def jobs_to_stop(self) -> tuple[ReplicationJob, ...]:
        """The jobs that the plan disables, or deletes if they are marked for removal.

        A job also deletes the volumes on its target that its guest no longer has (pve-manager 9.2.11, pvesr.pm:
        prepare_local_job). That would hit a detached disk, and an abandoned guest's disks after a restore.
        """
        jobs = []
        for guest in self.abandoned:
            jobs.extend(self.jobs_of(guest))
        for move in self.moves:
            jobs.extend(self._deleting_jobs(move))
        if not self.args.gives_up_disks:
            jobs.extend(job for job in self.overwriting_jobs if self.args.selects(job.guest))
        approved_ids = self.facts.rechecked.get(TO_STOP)  # HA may have chosen among several targets since
        if isinstance(approved_ids, list):
            jobs.extend(job for job in self.facts.model.replication.jobs if job.id in approved_ids)
        return _due(jobs)

    def _deleting_jobs(self, move: Move) -> Iterator[ReplicationJob]:
        """Yield the jobs whose target may have a volume that the guest leaves behind."""
        detached = {disk.volume for disk in move.target.missing}
        if detached or self._leaves_zfs_volume(move):
            yield from self.reversed_jobs(move)
        replicas = self.facts.replicas.get(move.guest.id, {})
        for job in self.jobs_of(move.guest):
            # A job is harmless only if its target is known to lack every detached volume.
            replica = replicas.get(job.target, Replica())
            if not detached.issubset(replica.missing):
                yield job

    def _leaves_zfs_volume(self, move: Move) -> bool:
        replica = move.target.replica
        if replica is None:
            return False
        return any(self.facts.model.storage_of(Disk(volume)).type == ZFS for volume in replica.left_behind)

    @property
    def configured_votes(self) -> int:
        file = self.absence.views.file
        return file.votes if file else 0

    @property
    def is_quorum_forced(self) -> bool:
        return self.absence.view in self.absence.views.forced

    @property
    def has_work(self) -> bool:
        return bool(self.abandoned or self.jobs_to_stop) or any(move.starts or not move.is_moved for move in self.moves)


def _due(jobs: Iterable[ReplicationJob]) -> tuple[ReplicationJob, ...]:
    return tuple(sorted({job for job in jobs if job.will_run}, key=lambda job: job.id))


def _as_running(guest: Guest) -> Guest:
    return replace(guest, conditions=replace(guest.conditions, runs=True))


NO_ACCESS = Text("{node}: the bot cannot run commands there")
NOT_READ = Text("its config or disks could not be read")
