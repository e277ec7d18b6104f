"""The facts and checks that the snapshot subcommands share."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import cast

from bot.actions.guest import binding, checks, copies, outcome, start
from bot.actions.guest.facts import Args, Facts, PowerFacts, Selected, select, start_reads
from bot.actions.guest.reads import STOPPED
from bot.cluster.health.storage.snapshot_room import SnapshotDisks
from bot.cluster.operations.evacuate import refusals
from bot.cluster.placement import facts as placement
from bot.cluster.pve.guests.snapshots import GuestSnapshots, Snapshot, SnapshotName
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.machines import MachinePins, QemuPackages, RunningMachines
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.cluster.pve.storage.snapshot_support import SnapshotMethod, VolumeSnapshots, local_dataset, snapshot_method
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.room import Pools
from bot.cluster.work import Operation
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, Json, PerNode, Report, Severity, blocker, followups_in
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import truncate
from bot.core.overrides import AcceptedRisks
from bot.core.preconditions import precondition
from bot.core.reads import StagedReads
from bot.core.supplied_facts import RequestOrigin
from bot.core.times.ages import format_age
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US

_MAX_LISTED = 10
_MAX_DESCRIPTION = 200


@dataclass(frozen=True)
class SnapshotArgs(Args):
    snapshot: SnapshotName
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True, kw_only=True)
class SnapshotFacts(PowerFacts):
    snapshots: PerNode[GuestSnapshots] = NOT_QUERIED
    volume_snapshots: PerNode[VolumeSnapshots] = NOT_QUERIED
    power_states: PerNode[BmcState] = NOT_QUERIED
    origin: RequestOrigin = field(default_factory=RequestOrigin)


@dataclass(frozen=True)
class GuestWithSnapshots:
    guest: Selected

    @classmethod
    def select(cls, args: Args, facts: Facts) -> GuestWithSnapshots:
        return cls(select(args, facts))

    @property
    def facts(self) -> SnapshotFacts:
        return cast("SnapshotFacts", self.guest.facts)

    @property
    def listed(self) -> GuestSnapshots:
        """The snapshots. A plan sees them as they will be once the bot has taken or deleted the unfinished one."""
        listed = self.facts.snapshots.by_node.get(self.guest.node) or GuestSnapshots()
        work = self.guest.work_ahead
        if work is None or not work.snapshot:
            return listed
        snapshots = []
        for snapshot in listed.snapshots:
            if snapshot.name != work.snapshot or work.operation is Operation.ROLLBACK:
                snapshots.append(snapshot)
            elif work.operation is Operation.SNAPSHOT:
                snapshots.append(replace(snapshot, state=""))
        return replace(listed, snapshots=tuple(snapshots))

    @property
    def replication_jobs(self) -> list[ReplicationJob]:
        return [job for job in self.facts.model.replication.jobs if job.guest == self.guest.id]

    @property
    def storages(self) -> Storages:
        return self.facts.storages.by_node.get(self.guest.node) or Storages()

    @property
    def pools(self) -> Pools:
        return Pools.of_resources(self.storages, self.facts.placement.space.by_node, self.facts.model.resources)

    def disks(self, snapshot: Snapshot | None = None) -> SnapshotDisks:
        """Return the disks of the snapshot, or the current ones."""
        settings = snapshot.settings if snapshot else self.listed.current
        return SnapshotDisks(self.guest.node, settings.disks, self.pools)

    @property
    def runs(self) -> bool:
        return self.guest.status != STOPPED

    def find(self, name: str) -> Snapshot:
        """Return a snapshot that the checks have found."""
        return self.listed.find(name) or Snapshot(name, 0)

    def volumes_with(self, method: SnapshotMethod, snapshot: Snapshot | None = None) -> list[str]:
        settings = snapshot.settings if snapshot else self.listed.current
        return [disk.volume for disk in settings.disks if snapshot_method(disk, self.storages) is method]

    def datasets(self, snapshot: Snapshot) -> list[str]:
        return [*filter(None, (local_dataset(disk, self.storages) for disk in snapshot.settings.disks))]

    @staticmethod
    def describe_time(snapshot: Snapshot) -> str:
        return format_timestamp(snapshot.taken_s * SECOND_US)

    def quote_description(self, snapshot: Snapshot) -> Iterator[Finding]:
        if snapshot.description:
            yield Finding(Severity.NOTE, DESCRIPTION.format(words=truncate(snapshot.description, _MAX_DESCRIPTION)))

    def conclude(self, name: str, success: Text, *, is_done: bool, failure: Text | None = None) -> Report:
        """Report on the snapshot `name`. Without the list of snapshots, the result is unknown."""
        guest = self.guest
        values = {"name": name, "guest": guest.label, "node": guest.node, "status": guest.status}
        is_listed = guest.node in self.facts.snapshots.by_node
        report = outcome.conclude(guest, outcome.UNKNOWN, is_done=is_done and is_listed)
        data = {**report.data, "snapshot": name}
        if report.level is Severity.UNKNOWN:
            return replace(report, data=data)
        if not is_listed:
            return replace(report, level=Severity.UNKNOWN, headline=UNLISTED.format(guest=guest.label), data=data)
        headline = failure if failure and not is_done else success
        return replace(report, headline=headline.format(**values), data=data)


def snapshot_reads(args: Args, facts: Facts) -> FollowupReads:
    """Request the snapshots, and what shows a second copy of the guest: these commands write to its disks."""
    guest = select(args, facts)
    if not guest.is_reachable:
        return {}
    reads = {**start_reads(args, facts), "snapshots": {guest.node: GuestSnapshots.argv(guest.id)}}
    reads |= followups_in(placement.FIELD, {"space": {guest.node: StorageSpace.ARGV}})
    if isinstance(args, SnapshotArgs):
        reads["volumes"] = {guest.node: GuestVolumes.argv(guest.id, args.snapshot)}
    if facts.approved:
        return reads
    if any(storage.has_snapshot_chains for storage in GuestWithSnapshots(guest).storages.by_id.values()):
        versions = {"machines": RunningMachines.ARGV, "pins": MachinePins.ARGV, "qemu": QemuPackages.ARGV}
        reads |= followups_in(placement.FIELD, {name: {guest.node: argv} for name, argv in versions.items()})
    return {**reads, "power_states": copies.bmc_reads(guest)}


def with_dataset_reads(args: SnapshotArgs, reads: FollowupReads) -> StagedReads:
    """Once the guest's snapshots are known, also list those of the ZFS datasets in the selected one."""

    def dataset_reads(facts: Facts) -> FollowupReads:
        subject = GuestWithSnapshots.select(args, facts)
        datasets = [] if facts.approved else subject.datasets(subject.find(args.snapshot))
        return {"volume_snapshots": {subject.guest.node: VolumeSnapshots.argv(datasets)}} if datasets else {}

    return StagedReads(reads, dataset_reads)


def as_failure(report: Report) -> Report:
    """Turn a result into the report after a failed step, whose own error leads the message."""
    return replace(report, level=Severity.WARNING) if report.level in {Severity.GOOD, Severity.BAD} else report


def check_guest(subject: GuestWithSnapshots) -> list[Finding]:
    """Refuse a guest whose snapshots cannot be changed now."""
    guest = subject.guest
    return (
        checks.check_node(guest)
        or [*checks.check_template(guest), *checks.check_lock(guest), *start.check_no_copy(guest)]
        or [*check_snapshots_read(subject)]
    )


def check_snapshots_read(subject: GuestWithSnapshots) -> Iterator[Finding]:
    node = subject.guest.node
    for fact, what in ((subject.facts.snapshots, _WHICH_SNAPSHOTS), (subject.facts.storages, _WHICH_STORAGES)):
        if node in fact.errors:
            yield blocker(refusals.NOT_KNOWN.format(node=node, what=what, why=fact.errors[node]))


def check_exists(subject: GuestWithSnapshots, name: str) -> list[Finding]:
    if subject.listed.find(name):
        return []
    values = {"guest": subject.guest.label, "name": name}
    newest = subject.listed.snapshots[::-1][:_MAX_LISTED]
    if not newest:
        return [blocker(_NO_SNAPSHOTS.format(**values))]
    names = (
        _LISTED.format(name=each.name, age=format_age(subject.listed.asked_at_s - each.taken_s)) for each in newest
    )
    return [blocker(_UNKNOWN.format(**values, snapshots=join_texts(names, ", ")))]


def warn_of_copies(subject: GuestWithSnapshots) -> Iterator[Finding]:
    """Warn if a guest that is stopped here may run on a silent node, on the same disks."""
    if not subject.runs:
        yield from copies.check_unread_nodes(subject.guest, subject.facts.power_states)


def preconditions(args: SnapshotArgs, facts: Facts) -> dict[str, Json]:
    snapshot = GuestWithSnapshots.select(args, facts).find(args.snapshot)
    return binding.preconditions(args, facts) | {"snapshot": snapshot.name, "snapshot_time": snapshot.taken_s}


def require_snapshot(snapshot: Snapshot) -> str:
    """Require that very snapshot, and not a later one with its name. This follows the lines that set `$conf`."""
    section = f"/^\\[{snapshot.name}\\]/,/^$/"
    command = f"""printf '%s\\n' "$conf" | sed -n '{section} s/^snaptime: *//p'"""
    line = f'is "time of snapshot {snapshot.name}" "$({command})" {snapshot.taken_s}'
    return precondition(_SAME_SNAPSHOT.format(name=snapshot.name), line)


DESCRIPTION = Text(
    "The snapshot's description: “{words}”", code="guest.snapshot-description", traits=FindingTrait.SHOWN_TO_DELEGATES
)
UNLISTED = Text("Cannot read the snapshots of {guest}")
_LISTED = Text("{name} ({age})")
_WHICH_SNAPSHOTS = Text("the guest's snapshots")
_WHICH_STORAGES = Text("the storage configuration")
_NO_SNAPSHOTS = Text("{guest} has no snapshots", code="guest.no-snapshots", traits=FindingTrait.SHOWN_TO_DELEGATES)
_UNKNOWN = Text(
    "{guest} has no snapshot {name}. It has: {snapshots}",
    code="guest.unknown-snapshot",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SAME_SNAPSHOT = Text("snapshot {name} has not been replaced")
