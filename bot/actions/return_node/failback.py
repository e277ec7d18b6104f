"""What `return NODE` has to do after a fence or a recovery: which jobs resume, and which guests migrate back.

Everything is derived from the record of open measures and the present state, so an interrupted run can be repeated.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from bot.actions.return_node.plan import Args
from bot.actions.return_node.power import planned_nodes
from bot.actions.return_node.while_off import ReturnFacts
from bot.cluster.ha.arrivals import Arrivals, forecast_arrivals
from bot.cluster.ha.recovery import forecast_recovery
from bot.cluster.measures import NewerDisk
from bot.cluster.operations.guests.status import seen_from
from bot.cluster.operations.reboot import guests
from bot.cluster.overwrites import find_disk
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.messages import DETAIL
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.obstacles import departure_obstacles, host_obstacle
from bot.cluster.placement.risks import DATA_LOSS_CODES
from bot.cluster.placement.start_needs import arrival_obstacle
from bot.cluster.pve.guests import protected
from bot.cluster.pve.storage.replication import Replication, ReplicationJob
from bot.core import overrides
from bot.core.action import Finding, PerNode
from bot.core.i18n import Text
from bot.core.names import NodeName

LEFT_KEY = "guests_left"
"""The precondition that lists the guests which stay where they are for good. Only a failback's plan has it."""
MOVING_KEY = "guests_to_return"
RUNNING_KEY = "guests_running"
JOBS_KEY = "replication"
GIVEN_UP_KEY = "outdated_guests"
"""The precondition that lists the guests on outdated disks whose newer data on the node is given up, if there are any."""


def is_failback(args: Args, facts: ReturnFacts) -> bool:
    """Return whether the request is about an outage. Otherwise it undoes a reboot, a power-off or `evacuate`."""
    if approved := facts.approved or facts.rechecked:
        return LEFT_KEY in approved
    if args.no_migrate:
        return True
    node = args.node
    if args.guests or not awaits_return(node, facts):
        return False
    disks = facts.views.measures.disks_on(node)
    if not args.gives_up_disks and any(disk.due_jobs for disk in disks):  # only this plan disables the jobs
        return True
    if facts.lacks_output(node):
        return not facts.power_off_of(node)
    # An unfinished reboot comes first, unless its migrations would overwrite newer disks.
    run = facts.record_of(node)
    return run is None or any(disk.guest in run.moved for disk in disks)


def awaits_return(node: NodeName, facts: ReturnFacts) -> bool:
    views = facts.views
    is_outdated = node in views.ids and views.measures.missed_by([views.ids[node]]) is not None
    return views.measures.awaits_return(node) or (is_outdated and facts.lacks_output(node))


@dataclass(frozen=True)
class Failback:
    args: Args
    facts: ReturnFacts

    @property
    def node(self) -> NodeName:
        return self.args.node

    @cached_property
    def guest_facts(self) -> guests.Facts:
        return seen_from(self.node, self.facts.for_guests)

    @property
    def model(self) -> ClusterModel:
        return self.guest_facts.model

    @cached_property
    def boots(self) -> bool:
        """Whether the plan powers the node on. An approved plan stays valid while the node boots."""
        facts = self.facts
        is_off = facts.views.verdict(self.node).is_off or self.node in planned_nodes(facts.rechecked)
        return is_off and self.node in facts.bmcs and facts.lacks_output(self.node)

    @property
    def is_quorate(self) -> bool:
        """Without quorum, the members' /etc/pve may be outdated, so only the boot is planned."""
        best = self.facts.views.best
        return best is not None and best.quorate

    @property
    def skipped(self) -> Collection[int]:
        return self.args.skip.ids if self.args.skip else ()

    def host_of(self, vmid: int) -> NodeName:
        return self.model.resources.guests[vmid].node

    @property
    def online(self) -> list[NodeName]:
        views = self.facts.views
        return [*filter(views.online, views.ids)]

    @cached_property
    def arrivals(self) -> Arrivals:
        """The services that HA moves to the node, whatever the plan does."""
        return forecast_arrivals(self.model.ha, self.node, self.online)

    def _is_available(self, node: str) -> bool:
        return node == self.node or node in self.facts.views.ring

    @cached_property
    def _jobs(self) -> Mapping[ReplicationJob, Guest]:
        return {job: guest for job in self.model.replication.jobs if (guest := self.model.guest(job.guest))}

    @cached_property
    def reversed_jobs(self) -> list[ReplicationJob]:
        """The jobs that overwrite newer disks on the node, also after a recovery that the bot did not see."""
        jobs = []
        for job, guest in self._jobs.items():
            is_reversed = guest.node != self.node and job.target_from(guest.node) == self.node
            if is_reversed and self.model.describe_newer_disks(guest, self.node):
                jobs.append(job)
        return jobs

    @cached_property
    def jobs_left_to_ha(self) -> list[ReplicationJob]:
        """The jobs of the guests that HA has yet to recover from the node. It is usually faster than a boot."""
        views = self.facts.views
        if views.online(self.node) or not self.is_quorate:
            return []
        sids = {guest.sid for guest in self._jobs.values() if guest.node == self.node}
        forecast = forecast_recovery(self.model.ha, self.node, sids, self.online)
        leaving = {sid for sid, recovery in forecast.items() if recovery.candidates}
        return [job for job, guest in self._jobs.items() if guest.sid in leaving]

    @cached_property
    def outdated(self) -> list[NewerDisk]:
        """The node's newer disks whose guests use outdated ones. They need not have a job."""
        return [disk for disk in self.facts.views.measures.disks_on(self.node) if disk.outdated]

    @property
    def given_up(self) -> list[NewerDisk]:
        if not (self.args.gives_up_disks and self.is_quorate):
            return []
        return [disk for disk in self.outdated if disk.guest not in self.skipped]

    @property
    def deleted_replicas(self) -> list[NewerDisk]:
        """The newer replicas on other nodes that their jobs delete, once a migration has renamed the guests' disks."""
        renamed = {guest.id for guest in self.moving} & {disk.guest for disk in self.given_up if not disk.jobs}
        recorded = self.facts.views.measures.newer_disks
        return [disk for disk in recorded if disk.guest in renamed and disk.due_jobs]

    @cached_property
    def unsyncable_jobs(self) -> list[ReplicationJob]:
        """The jobs of outdated guests that fail while the node has its disks, since the two sides share no snapshot."""
        vmids = {disk.guest for disk in self.outdated}
        jobs = []
        for job in self.reversed_jobs:
            guest = self._jobs[job]
            has_snapshots = any(disk.in_snapshot for disk in guest.conditions.disks)  # a job can start from those too
            is_unrelated = self.model.disk_evidence.lacks_common_snapshot(guest.id, NodeName(guest.node), self.node)
            if guest.id in vmids and is_unrelated and not has_snapshots:
                jobs.append(job)
        return jobs

    @cached_property
    def resumed_jobs(self) -> list[ReplicationJob]:
        """The jobs to enable and sync. They include that of a guest which is back already, or never left."""
        disabled = self.facts.views.measures.jobs_protecting(self.node)
        jobs = []
        for job, guest in self._jobs.items() if self.is_quorate else ():
            target = NodeName(job.target_from(guest.node))
            if job in self.reversed_jobs:
                is_wanted = self.args.gives_up_disks and job not in self.unsyncable_jobs
            else:
                is_wanted = job.id in disabled and not self.model.describe_newer_disks(guest, target)
            can_sync = self._is_available(guest.node) and self._is_available(target) and not job.is_being_removed
            if is_wanted and can_sync and guest.id not in self.skipped and job not in self.jobs_left_to_ha:
                jobs.append(job)
        return jobs

    @property
    def held_jobs(self) -> list[ReplicationJob]:
        """The jobs that must not run, so that the node keeps its newer disks."""
        kept = [job for job in self.reversed_jobs if job not in self.resumed_jobs]
        return [*kept, *self.jobs_left_to_ha] if self.is_quorate else []

    @property
    def overwritten(self) -> list[NewerDisk]:
        recorded = self.facts.views.measures.newer_disks
        return [find_disk(recorded, job.guest, self.node) for job in self.resumed_jobs if job in self.reversed_jobs]

    @cached_property
    def recovered(self) -> list[Guest]:
        """The guests that are still where the recovery put them."""
        unmoved = []
        for entry in self.facts.views.measures.recovered_from(self.node):
            guest = self.model.guest(entry.guest)
            if guest and guest.node == entry.target:
                unmoved.append(guest)
        return sorted(unmoved, key=lambda guest: guest.id)

    @property
    def unstarted(self) -> list[Guest]:
        """The guests that `recover` meant to start or that may have run before, and that are still stopped."""
        progress = self.facts.recovery.any
        noted = filter(None, map(self.model.guest, sorted(progress.notes) if progress else ()))
        return [guest for guest in noted if not guest.runs]

    @property
    def without_disks(self) -> list[Guest]:
        """The guests that HA moved away while their disks stayed on the node."""
        entries = self.facts.views.measures.recovered
        guests = (
            self.model.guest(entry.guest) for entry in entries if entry.lacks_disks and entry.disk_holder == self.node
        )
        return [guest for guest in guests if guest]

    @property
    def left(self) -> list[Guest]:
        open_ids = {*self.skipped, *(guest.id for guest in self.without_disks)}
        return [guest for guest in self.recovered if self.args.no_migrate and guest.id not in open_ids]

    @cached_property
    def _candidates(self) -> list[Guest]:
        if self.args.no_migrate or not self.is_quorate:
            return []
        excluded = {*self.skipped, *(job.guest for job in self.held_jobs)}
        excluded.update(disk.guest for disk in self.outdated if disk not in self.given_up)
        return [guest for guest in self.recovered if guest.id not in excluded and self._is_available(guest.node)]

    @cached_property
    def moving(self) -> list[Guest]:
        return [guest for guest in self._candidates if guest.id not in self.obstacles]

    @cached_property
    def compared(self) -> list[Guest]:
        """The VMs that migrate only if the node proves to fit them after its boot. HA does not wait for that."""
        live = [guest for guest in self.moving if guest.migrates_live and guest.sid not in self.arrivals.drawn]
        return live if self.boots else []

    @cached_property
    def obstacles(self) -> dict[int, Text]:
        """Why guests cannot migrate now. That keeps neither the node nor the other guests from returning."""
        obstacles = {guest.id: why for guest in self._candidates if (why := next(self._find_obstacles(guest), None))}
        restore = self.restore([guest for guest in self._candidates if guest.id not in obstacles])
        for stranded in restore.warn_stranded():
            obstacles.update(dict.fromkeys(restore.stranded, stranded.text))

        remaining = [guest for guest in self._candidates if guest.id not in obstacles]
        managed = [guest.id for guest in remaining if guest.is_ha]
        for finding in self.check_moves(remaining):
            if finding.blocks:  # one that names no guest is about HA
                obstacles.update(dict.fromkeys(finding.subject.guests or managed, finding.text))

        returning = {guest.sid for guest in remaining if guest.id not in obstacles}
        for guest in remaining:
            partners = self.model.ha.colocated(guest.sid) - returning if guest.is_ha else set()
            if partners and guest.id not in obstacles:
                obstacles[guest.id] = _KEPT_TOGETHER.format(guest=guest.label, others=", ".join(sorted(partners)))
        return obstacles

    def _find_obstacles(self, guest: Guest) -> Iterator[Text]:
        model = self._synced_facts.model
        for text, detail in departure_obstacles(model, guest):
            label = DETAIL.format(guest=guest.label, why=detail) if detail else guest.label
            yield text.format(node=guest.node, guests=label)
        if guest.runs:
            yield from (finding.text for finding in protected.check_migration(self.facts.protected, [guest.sid]))
        if job := model.disabled_job(guest, self.node):
            yield _JOB_DISABLED.format(guest=guest.label, job=job.id)
        is_reporting = self.node in model.resources.nodes and not self.boots
        if is_reporting and (
            why := host_obstacle(model, guest, self.node) or arrival_obstacle(model, guest, self.node)
        ):
            yield DETAIL.format(guest=guest.label, why=why)

    @cached_property
    def _synced_facts(self) -> guests.Facts:
        """The facts as they will be after the syncs, when a migration copies only the latest changes."""
        synced = {}
        for job in self.resumed_jobs:
            host = self.host_of(job.guest)
            synced[job] = replace(job, is_enabled=True, source=host, target=NodeName(job.target_from(host)))
        config = Replication(tuple(synced.get(job, job) for job in self.model.replication.jobs))
        return replace(self.guest_facts, replication=PerNode(dict.fromkeys(self.facts.views.ring, config), {}))

    def restore(self, returning: Collection[Guest]) -> guests.Restore:
        return guests.Restore(
            self.node,
            self._synced_facts,
            [guest.id for guest in returning],
            minutes=self.args.minutes,
            accept=self.args.accept,
        )

    def check_moves(self, returning: Collection[Guest]) -> list[Finding]:
        """Check the migrations, except for the newer disks, which the syncs have overwritten by then."""
        findings = overrides.apply(self.restore(returning).check(), self.args.accept)
        return [finding for finding in findings if finding.code not in DATA_LOSS_CODES]


_KEPT_TOGETHER = Text("HA keeps {guest} together with guests that do not return: {others}")
_JOB_DISABLED = Text("Migrating {guest} would run the disabled replication job {job}")
