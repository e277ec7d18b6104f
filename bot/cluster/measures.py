"""The record of what is still open in a cluster after an emergency.

Requests open its entries (`services/measures/from_runs.py`). Observations end them, and add what HA or an
administrator did (`operations/measures/observed_measures.py`). Checks read it as `ClusterViews.measures`.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Self

from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.times.parsing import format_timestamp
from bot.core.wording.guest_label import guest_label


@dataclass(frozen=True)
class Origin:
    """When an entry was opened, and by which request. Without a request, the bot only observed it."""

    at_us: int
    request: str = ""

    def describe(self) -> Text:
        text = _BY_REQUEST if self.request else _OBSERVED
        return text.format(id=self.request, at=format_timestamp(self.at_us))


@dataclass(frozen=True)
class ForcedQuorum:
    """A partition that is quorate with `needed` votes, which are no majority."""

    origin: Origin
    member_ids: tuple[int, ...]
    needed: int


@dataclass(frozen=True)
class MissedChange:
    """A recovery or a forced quorum. The /etc/pve of every node outside `informed_ids` predates it.

    Attributes:
        source: The node from which `guests` were recovered, or "" for a forced quorum.
        clock_lead_s: How far any node's clock was ahead of the bot's, once that has been read.
    """

    origin: Origin
    informed_ids: tuple[int, ...]
    source: str = ""
    guests: tuple[int, ...] = ()
    clock_lead_s: int | None = None

    def describe(self) -> Text:
        text = _RECOVERY if self.source else _FORCED_QUORUM
        return text.format(source=self.source, origin=self.origin.describe())


@dataclass(frozen=True)
class OutdatedDisks:
    """The `volumes` that a recovered guest uses, although they were no current replica of its disks.

    Attributes:
        since_s: When the guest came to its present node. A volume that is created later has other data.
        source: The failed node, which has the guest's newest data.
    """

    volumes: tuple[str, ...]
    since_s: int
    source: NodeName


@dataclass(frozen=True)
class NewerDisk:
    """A guest's disks on `node`, with writes that its disks on `home`, from which it was recovered, lack.

    Attributes:
        jobs: The replication jobs from `home` to `node`. Empty until replication.cfg has been read.
        due_jobs: Those that the scheduler runs.
        name: The guest's name, once that has been read.
        synced_s: The time of the replica. None until the snapshots on `home` have been read, and 0 if they do not tell.
        last_seen_s: When `node` last wrote to /etc/pve before the recovery, or 0 if that is unknown.
        is_given_up: Whether an approved request has accepted their loss.
        is_abandoned: Whether the guest was given up, so that it can only have returned from a backup.
        outdated: Set if the guest lacks more than the writes since its last sync. The entry then needs no job, `node`
            can also be one with a current replica, and `home` equals `node` if a migration put a copy beside the disks.
    """

    origin: Origin
    guest: int
    node: NodeName
    home: NodeName
    jobs: tuple[str, ...] = ()
    due_jobs: tuple[str, ...] = ()
    name: str = ""
    synced_s: int | None = None
    last_seen_s: int = 0
    is_given_up: bool = False
    outdated: OutdatedDisks | None = None
    is_abandoned: bool = False


class DiskCheck(StrEnum):
    """Whether the disks that a recovered guest found on its new node have been compared with those that it left."""

    PENDING = "pending"
    UNKNOWN = "unknown"  # it has local disks, which could not be listed
    DONE = "done"


@dataclass(frozen=True)
class RecoveredGuest:
    """A guest that is still on `target`, where it was put after `source` had failed.

    Attributes:
        name: "" until it is read.
        last_host: The node that ran it in between, if it was recovered twice.
        lacks_disks: Whether HA has given it up, and `target` lacks one of its local disks.
        is_released: Whether it has been taken out of HA since.
    """

    origin: Origin
    guest: int
    source: NodeName
    target: NodeName
    name: str = ""
    last_host: str = ""
    lacks_disks: bool = False
    disk_check: DiskCheck = DiskCheck.PENDING
    is_released: bool = False

    @property
    def disk_holder(self) -> NodeName:
        """The node that has the guest's newest local disks."""
        return NodeName(self.last_host or self.source)


@dataclass(frozen=True)
class AbandonedGuest:
    """A guest whose config was set aside after `source` had failed.

    Attributes:
        kind: "qemu" or "lxc".
        volumes: Its local volumes that are left on `source`. `are_volumes_seen` if the last observation listed them.
        is_awaited: Whether it may have a backup, and is not back yet.
        is_restored: Whether a request has restored it. Otherwise it is recognized by its name.
        host: The node of the guest that has its VMID now, or "".
        is_restoring: Whether that guest is still being created.
        successor: The name of that guest, if it seems to be another one.
    """

    origin: Origin
    guest: int
    source: NodeName
    kind: str
    name: str = ""
    volumes: tuple[str, ...] = ()
    should_run: bool = True
    is_awaited: bool = True
    is_restored: bool = False
    are_volumes_seen: bool = False
    host: str = ""
    is_restoring: bool = False
    successor: str = ""

    @property
    def label(self) -> str:
        return guest_label(self.guest, self.name)


@dataclass(frozen=True)
class DisabledJob:
    """A replication job.

    Attributes:
        protects: If it was disabled for a recovery, the node whose disks it would overwrite.
        ends: The node of its guest and its target, once they have been read.
    """

    origin: Origin
    id: str
    protects: str = ""
    has_guest: bool = True
    ends: tuple[NodeName, ...] = ()

    @property
    def guest(self) -> int:
        return int(self.id.partition("-")[0])


@dataclass(frozen=True)
class Fence:
    """A power cut, with the command line and the requester's reason."""

    origin: Origin
    node: NodeName
    command: str
    reason: str


@dataclass(frozen=True)
class HardwareFault:
    """What the BMC of a silent node reported. It may stop reporting that once the power is cut."""

    origin: Origin
    node: NodeName
    messages: tuple[str, ...]


@dataclass(frozen=True)
class PowerOff:
    """A planned shutdown, with the guests that `recover` has taken from the node since.

    Attributes:
        down_us: The time by which the shutdown was over, or 0 if its request did not see it through.
    """

    origin: Origin
    node: NodeName
    recovered: tuple[int, ...] = ()
    down_us: int = 0


@dataclass(frozen=True)
class TemporaryHaState:
    """An HA resource whose requested state a step has changed for a while, and may not have restored.

    Attributes:
        node: The step's node, and the guest's once that has been read.
        states: The requested states that the step can have left. Any other ends the entry.
        should_run: Whether the request wanted the guest to run in the end.
        snapshot: That of a rollback which has not succeeded yet.
        is_half_rolled_back: Whether that rollback may have changed only some disks. It outlasts the guest's lock.
        held_by: The running or unresolved request that may still change the state.
        state: The one of `states` that was last observed, or "", also while the guest does not exist.
        status: The guest's status, or "" unless the last observation has read both that and `lock`.
    """

    origin: Origin
    sid: str
    node: NodeName
    states: tuple[str, ...]
    should_run: bool = False
    snapshot: str = ""
    is_half_rolled_back: bool = False
    held_by: str = ""
    is_step_running: bool = False
    state: str = ""
    name: str = ""
    status: str = ""
    lock: str = ""

    @property
    def guest(self) -> int:
        return int(self.sid.partition(":")[2])


@dataclass(frozen=True)
class GuestGoal:
    """Whether a guest should run, according to a request that may have left it stopped. It ends when the guest runs.

    Attributes:
        origin: Its time is that from which a stop is somebody else's decision, and not a part of the request.
        node: Where the guest was. It tells apart standalone hosts, which can share a VMID.
    """

    origin: Origin
    guest: int
    node: NodeName
    ended_us: int
    should_run: bool = True


@dataclass(frozen=True)
class RecordDamage:
    """The stored record was found damaged. It is settled once all nodes have been seen in one quorum."""

    at_us: int
    is_settled: bool = False

    def describe(self) -> Text:
        return _DAMAGED.format(at=format_timestamp(self.at_us))


@dataclass(frozen=True)
class OpenMeasures:
    """The open entries, oldest first. All but `unread`, `last_guests` and `outage_request` are stored by name.

    Attributes:
        last_recovery_us: The time of the latest recovery that was added, so that HA's log reopens no entry.
        unread: Why the record could not be read, or may lack entries.
        overwritten: The newer disks that were lost without an approval. Their origin is when the bot saw that.
        back_from_power_off: The nodes that have run since their last planned power-off, whose record in /etc/pve
            stays until `return`.
        last_guests: The guests that each absent or removed node may have had when it went silent, or None if the bot
            did not see them shortly before.
        outage_request: The last `poweroff --all` that no `return --all` has undone, or "".
    """

    forced: tuple[ForcedQuorum, ...] = ()
    missed: tuple[MissedChange, ...] = ()
    newer_disks: tuple[NewerDisk, ...] = ()
    recovered: tuple[RecoveredGuest, ...] = ()
    disabled_jobs: tuple[DisabledJob, ...] = ()
    fences: tuple[Fence, ...] = ()
    faults: tuple[HardwareFault, ...] = ()
    power_offs: tuple[PowerOff, ...] = ()
    last_recovery_us: int = field(default=0, compare=False)
    unread: Text | None = None
    damage: RecordDamage | None = None
    overwritten: tuple[NewerDisk, ...] = ()
    back_from_power_off: tuple[NodeName, ...] = field(default=(), compare=False)
    last_guests: Mapping[str, tuple[int, ...] | None] = field(default_factory=dict, compare=False)
    ha_states: tuple[TemporaryHaState, ...] = field(default=(), kw_only=True)
    guest_goals: tuple[GuestGoal, ...] = field(default=(), kw_only=True)
    abandoned: tuple[AbandonedGuest, ...] = field(default=(), kw_only=True)
    outage_request: str = field(default="", kw_only=True, compare=False)

    def goal_of(self, vmid: int, nodes: Collection[str]) -> GuestGoal | None:
        return next((goal for goal in self.guest_goals if goal.guest == vmid and goal.node in nodes), None)

    def ha_state_of(self, vmid: int) -> TemporaryHaState | None:
        """Return the guest's entry, if it was seen in a state that a step has left."""
        return next((entry for entry in self.ha_states if entry.guest == vmid and entry.state), None)

    def is_off_with_cluster(self, node: str) -> bool:
        """Return whether `poweroff --all` has shut the node down, which only `return --all` undoes."""
        requests = [entry.origin.request for entry in self.power_offs if entry.node == node]
        return bool(self.outage_request) and self.outage_request in requests

    def without_power_off(self, node: str) -> Self:
        """End the node's planned power-off, so that its next absence counts as a failure."""
        ended = [entry.node for entry in self.power_offs if entry.node == node]
        return replace(
            self,
            power_offs=tuple(entry for entry in self.power_offs if entry.node != node),
            back_from_power_off=tuple(sorted({*self.back_from_power_off, *ended})),
        )

    def with_damage(self, damage: RecordDamage | None) -> Self:
        return replace(self, damage=damage, unread=damage.describe() if damage and not damage.is_settled else None)

    def missed_by(self, node_ids: Collection[int]) -> MissedChange | None:
        """Return the latest change of which none of these nodes knows."""
        for change in reversed(self.missed):
            if set(change.informed_ids).isdisjoint(node_ids):
                return change
        return None

    def fence_of(self, node: NodeName) -> Fence | None:
        return next((fence for fence in self.fences if fence.node == node), None)

    def fault_of(self, node: NodeName) -> HardwareFault | None:
        return next((fault for fault in self.faults if fault.node == node), None)

    def recovered_from(self, node: str) -> list[RecoveredGuest]:
        return [entry for entry in self.recovered if entry.source == node]

    def without_disks(self, vmid: int) -> RecoveredGuest | None:
        """Return the guest's entry, if HA has moved it without its disks."""
        return next((entry for entry in self.recovered if entry.guest == vmid and entry.lacks_disks), None)

    def disks_on(self, node: str) -> list[NewerDisk]:
        return [disk for disk in self.newer_disks if disk.node == node]

    def outdated_guests(self) -> dict[int, list[NewerDisk]]:
        """Return the newer disks of each guest that uses outdated ones, by VMID."""
        by_guest: dict[int, list[NewerDisk]] = {}
        for disk in self.newer_disks:
            if disk.outdated:
                by_guest.setdefault(disk.guest, []).append(disk)
        return by_guest

    def jobs_protecting(self, node: str) -> list[str]:
        return [job.id for job in self.disabled_jobs if job.protects == node]

    def recovery_source(self, job: str) -> str:
        """Return the node whose `return` resumes this job once it is disabled, or "" if its guest has no newer disks."""
        guest = int(job.partition("-")[0])
        disks = [disk for disk in self.newer_disks if disk.guest == guest]
        overwritten = [disk for disk in disks if job in disk.jobs]
        return next((disk.node for disk in overwritten or disks), "")

    def awaits_return(self, node: NodeName) -> bool:
        """Return whether a fence or a recovery has left something that `return NODE` finishes."""
        return bool(
            self.fence_of(node) or self.recovered_from(node) or self.disks_on(node) or self.jobs_protecting(node)
        )

    def with_recovery(self, disk: NewerDisk, member_ids: tuple[int, ...]) -> Self:
        """Add a guest that these members have recovered. Its disk is dropped again if it has no replication job."""
        change = MissedChange(disk.origin, member_ids, disk.node, (disk.guest,))
        missed = list(self.missed)
        if missed and (missed[-1].source, missed[-1].informed_ids) == (disk.node, member_ids):
            change = replace(change, guests=tuple(dict.fromkeys((*missed.pop().guests, disk.guest))))
        disks = []
        for earlier in self.newer_disks:
            if earlier.guest != disk.guest:
                disks.append(earlier)
            elif earlier.node not in {disk.node, disk.home}:
                disks.append(replace(earlier, home=disk.home))
        return replace(
            self,
            missed=(*missed, change),
            newer_disks=(*disks, disk),
            recovered=self._with_guest(disk),
            last_recovery_us=max(self.last_recovery_us, disk.origin.at_us),
        )

    def _with_guest(self, disk: NewerDisk) -> tuple[RecoveredGuest, ...]:
        """Keep the first source of a guest that is recovered twice."""
        others = tuple(entry for entry in self.recovered if entry.guest != disk.guest)
        hosts = {disk.node, disk.home}  # the second if the move was observed before its step ended
        earlier = next((entry for entry in self.recovered if entry.guest == disk.guest and entry.target in hosts), None)
        moved = RecoveredGuest(disk.origin, disk.guest, disk.node, disk.home)
        if earlier:
            has_run_there = earlier.target == disk.node and not earlier.lacks_disks
            moved = replace(moved, source=earlier.source, last_host=disk.node if has_run_there else earlier.last_host)
        return others if moved.source == disk.home else (*others, moved)


NO_MEASURES = OpenMeasures()
_DAMAGED = Text("The bot's record of recoveries and forced quorums was found damaged ({at})")
_BY_REQUEST = Text("request {id}, {at}")
_OBSERVED = Text("observed by the bot, {at}")
_RECOVERY = Text("the recovery of the guests of {source} ({origin})")
_FORCED_QUORUM = Text("a forced quorum ({origin})")
