"""The whole cost of losing one node: quorum, fencing, storage, its own guests and those of other nodes."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.backups.facts import BackupFacts
from bot.cluster.ha.left_disks import describe_left_disks
from bot.cluster.ha.watchdog import armed_nodes
from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.impact.found_disks import FoundDisks, OldVolumes, needed_disks
from bot.cluster.impact.reversal import find_reversed_jobs
from bot.cluster.impact.storage import CephImpact, StorageLoss
from bot.cluster.impact.targets import TargetFinder
from bot.cluster.impact.verdicts import GuestAssessor, GuestImpact, Verdict
from bot.cluster.placement.guest import Guest
from bot.cluster.pve.storage.replicas import dataset_of
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.cluster.quorum.votes import as_votes, votes_without
from bot.core.action import Finding, Votes
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.units import SECOND_US

_KEEP_RUNNING = frozenset({"migrate", "freeze", "ignore"})
_MEANT_TO_STOP = frozenset({"stopped", "request_stop", "disabled"})


@dataclass(frozen=True)
class RecoveredGuest:
    """A guest that HA has moved off the node. `node` and `state` are its present ones.

    Attributes:
        status: What its node reports, such as "running". HA still says "started" while it restarts a guest.
        replica_nodes: The nodes that have its disks, if `node` does not.
        old_volumes: The old volumes that `node` takes for its disks, or why that was not checked.
        left_disks: The finding, if its disks stayed on the failed node.
    """

    id: int
    label: str
    node: str
    state: str
    sid: str = ""
    status: str = ""
    replica_nodes: tuple[NodeName, ...] = ()
    old_volumes: OldVolumes | None = None
    left_disks: Finding | None = None

    @property
    def is_on_old_volumes(self) -> bool:
        return bool(self.old_volumes and self.old_volumes.volumes)

    @property
    def is_recovered(self) -> bool:
        """Whether it runs, and on its own data."""
        return self.is_running and self.old_volumes is None

    @property
    def is_running(self) -> bool:
        if self.state == "started":
            return self.status != "stopped"
        return self.status == "running" and self.state in _KEEP_RUNNING

    @property
    def is_down(self) -> bool:
        """Whether it should run and does not: HA is still trying to start it, or has given up."""
        return not self.is_running and self.state not in _MEANT_TO_STOP


@dataclass(frozen=True)
class Outage:
    """The loss of one node, past or hypothetical.

    Attributes:
        is_member: Whether the node is in the main partition now.
        is_down: Whether the node is outside the membership and does not respond either.
        is_planned: Whether the bot has powered the node off, and has not seen it since.
        votes: The quorum without it; None if that is unknown.
        fenced: The other nodes that reset themselves for lack of quorum.
        fenced_guests: The guests that run on those.
        stalled_guests: The guests that run on other nodes with a disk on one of `storages`.
        crowded: The HA candidates whose memory suffices only if HA spreads the guests.
        unread: Why the guests could not be assessed, if so.
        reversed_jobs: The replication jobs that now replicate the node's former guests to it.
        has_silent_majority: Whether silent nodes, of which one is on, may have a quorum of their own.
        without_disks: The guests that HA has moved away from their only disks.
    """

    node: NodeName
    is_member: bool
    is_down: bool
    is_planned: bool
    votes: Votes | None
    fenced: tuple[NodeName, ...]
    fenced_guests: tuple[int, ...]
    ceph: CephImpact | None
    storages: Mapping[str, StorageLoss]
    stalled_guests: tuple[int, ...]
    guests: tuple[GuestImpact, ...]
    recovered: tuple[RecoveredGuest, ...]
    crowded: tuple[NodeName, ...]
    unread: Text | None
    reversed_jobs: tuple[ReplicationJob, ...] = ()
    has_silent_majority: bool = False
    without_disks: tuple[GuestImpact, ...] = ()

    def recover_command(self, *, fence: bool = False) -> str:
        return f"recover {self.node} --fence" if fence else f"recover {self.node}"

    @property
    def unstarted(self) -> tuple[RecoveredGuest, ...]:
        """The guests that HA has moved, but not started."""
        return tuple(guest for guest in self.recovered if guest.is_down)

    @property
    def on_old_volumes(self) -> tuple[RecoveredGuest, ...]:
        return tuple(guest for guest in self.recovered if guest.is_on_old_volumes)

    @cached_property
    def counts(self) -> Counter[Verdict]:
        """The verdicts of the guests that are neither stopped nor templates."""
        return Counter(impact.verdict for impact in self.guests if not impact.is_idle)

    @property
    def loses_quorum(self) -> bool:
        return self.votes is not None and not self.votes.quorate

    @property
    def can_recover(self) -> bool:
        """Whether `recover` would find the cluster quorate, the node silent and a guest to move."""
        return self.allows_recover and any(impact.is_recoverable for impact in self.guests)

    @property
    def allows_recover(self) -> bool:
        return self.is_down and self.votes is not None and self.votes.quorate


def assess_outages(facts: ImpactFacts, nodes: Iterable[NodeName], backups: BackupFacts | None = None) -> list[Outage]:
    """Assess the loss of each of `nodes` on its own, in addition to the nodes that are offline already."""
    armed = armed_nodes(facts.ha, facts.lrm, facts.clocks)
    return [_assess(facts, node, backups, armed) for node in nodes]


def _assess(facts: ImpactFacts, node: NodeName, backups: BackupFacts | None, armed: frozenset[str]) -> Outage:
    finder = TargetFinder(facts, node)
    votes = _votes_left(facts, node)
    assessor = GuestAssessor(finder, votes.quorate if votes else None, backups)
    is_member = node in facts.online
    survivors = [other for other in facts.online if other != node]

    fenced: tuple[NodeName, ...] = ()
    if votes and not votes.quorate:  # a node without quorum resets only if its watchdog is armed
        fenced = tuple(survivor for survivor in survivors if survivor in armed)

    reversed_jobs: tuple[ReplicationJob, ...] = ()
    recovered: tuple[RecoveredGuest, ...] = ()
    if not is_member:
        reversed_jobs = tuple(find_reversed_jobs(facts, node))
        recovered = tuple(find_recovered(facts, node))

    return Outage(
        node,
        is_member=is_member,
        is_down=facts.views.online(node) is False and not facts.responds(node),
        is_planned=any(power_off.node == node for power_off in facts.views.measures.power_offs),
        votes=votes,
        fenced=fenced,
        fenced_guests=tuple(_running_on(facts, fenced)),
        ceph=finder.ceph,
        storages=finder.storage_losses,
        stalled_guests=tuple(_stalled_on(facts, survivors, finder.storage_losses)),
        guests=assessor.assess(),
        recovered=recovered,
        crowded=assessor.crowded_nodes(),
        unread=facts.unread,
        reversed_jobs=reversed_jobs,
        has_silent_majority=any(facts.verdict(other).is_on_but_silent for other in facts.views.possible_majority),
        without_disks=assessor.assess_without_disks(),
    )


def _running_on(facts: ImpactFacts, nodes: Iterable[NodeName]) -> Iterator[int]:
    for node in nodes:
        for guest in facts.model.residents(node):
            if guest.is_running:
                yield guest.id


def _stalled_on(facts: ImpactFacts, nodes: Iterable[NodeName], losses: Mapping[str, StorageLoss]) -> Iterator[int]:
    """Yield the running guests with a disk on a storage that is known to fail."""
    failing = {storage for storage, loss in losses.items() if not loss.is_unknown}
    if not failing:
        return
    for vmid in _running_on(facts, nodes):
        if vmid not in facts.model.needs:
            continue
        if any(disk.is_attached and disk.storage in failing for disk in facts.model.needs[vmid].disks):
            yield vmid


def _votes_left(facts: ImpactFacts, node: NodeName) -> Votes | None:
    views = facts.views
    if views.best is None:
        return None
    if node not in facts.online:
        return as_votes(views.best)
    device = views.file.device if views.file else None
    return votes_without(views, node, runs_qnetd=device is not None and device.host in facts.addresses_of(node))


def find_recovered(facts: ImpactFacts, node: NodeName) -> Iterator[RecoveredGuest]:
    """Yield the recoveries since the node's last sign of life, which rules out those of an earlier failure."""
    lrm = facts.lrm_statuses.by_node.get(node) if facts.lrm_statuses else None
    since_us = lrm.at_s * SECOND_US if lrm else 0
    for vmid, moved_s in _recovery_times(facts, node, since_us).items():
        guest = facts.model.guest(vmid)
        if guest and guest.node != node:
            found = FoundDisks(
                facts.disk_listings,
                vmid=vmid,
                created_s=guest.needs.created_s,
                disks=needed_disks(facts.model.local_disks(guest)),
                node=NodeName(guest.node),
                lost=node,
                moved_s=moved_s,
                last_seen_s=lrm.at_s if lrm else moved_s,
            )
            yield _assess_move(facts, guest, found)


def _recovery_times(facts: ImpactFacts, node: NodeName, since_us: int) -> dict[int, int]:
    """Return when HA last took each guest from `node`, in seconds and in the order of the VMIDs."""
    times = []
    for log in facts.fence_logs.by_node.values():
        for recovery in log.recoveries:
            if recovery.source == node and recovery.at_us >= since_us:
                moved_s = recovery.at_us // SECOND_US
                times.append((recovery.vmid, moved_s))
    return dict(sorted(times))


def _assess_move(facts: ImpactFacts, guest: Guest, found: FoundDisks) -> RecoveredGuest:
    state = facts.scheduler.status.display_state(guest.sid)
    if not state:
        state = "started" if guest.runs else "stopped"
    status = guest.resource.status if guest.resource else ""
    recovered = RecoveredGuest(
        guest.id, guest.label, guest.node, state, guest.sid, status, old_volumes=found.old_volumes()
    )
    if recovered.is_on_old_volumes:
        return replace(recovered, replica_nodes=found.replica_nodes(facts.online))
    if recovered.is_running:
        return recovered
    left_disks = describe_left_disks(facts.views, guest.sid)
    return replace(recovered, replica_nodes=_replicas_elsewhere(facts, guest), left_disks=left_disks)


def _replicas_elsewhere(facts: ImpactFacts, guest: Guest) -> tuple[NodeName, ...]:
    """Return the nodes with a replica if HA chose one without. It does not consider replication."""
    node = NodeName(guest.node)
    datasets = facts.datasets.by_node.get(node)
    if datasets is None:  # nothing shows that the node lacks the disks
        return ()
    for disk in facts.model.local_disks(guest):
        is_needed = disk.is_attached and not disk.is_cloudinit
        if is_needed and dataset_of(disk, facts.model.storages, node) in datasets.written:
            return ()
    synced_s = {}
    for target, replica in facts.replicas.get(guest.id, {}).items():
        if replica.synced_at_s and target != node:
            synced_s[target] = replica.synced_at_s
    return tuple(sorted(synced_s, key=lambda target: -synced_s[target]))
