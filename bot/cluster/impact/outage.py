"""The whole cost of losing one node: quorum, fencing, storage, its own guests and those of other nodes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.backups.facts import BackupFacts
from bot.cluster.ha.watchdog import armed_nodes
from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.impact.old_volumes import HaMove, OldVolumes
from bot.cluster.impact.reversal import find_reversed_jobs
from bot.cluster.impact.storage import CephImpact, StorageLoss
from bot.cluster.impact.targets import TargetFinder
from bot.cluster.impact.verdicts import GuestAssessor, GuestImpact, Verdict
from bot.cluster.placement.guest import Guest
from bot.cluster.pve.replicas import dataset_of
from bot.cluster.pve.replication import ReplicationJob
from bot.cluster.quorum.votes import as_votes, votes_without
from bot.core.action import Votes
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
    """

    id: int
    label: str
    node: str
    state: str
    sid: str = ""
    status: str = ""
    replica_nodes: tuple[NodeName, ...] = ()
    old_volumes: OldVolumes | None = None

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
        votes: The quorum without it; None if that is unknown.
        fenced: The other nodes that reset themselves for lack of quorum.
        fenced_guests: The guests that run on those.
        stalled_guests: The guests that run on other nodes with a disk on one of `storages`.
        crowded: The HA candidates whose memory suffices only if HA spreads the guests.
        unread: Why the guests could not be assessed, if so.
        reversed_jobs: The replication jobs that now replicate the node's former guests to it.
        is_replicated: Whether a job of its present or former guests would overwrite its disks after a recovery.
        has_silent_majority: Whether silent nodes, of which one is on, may have a quorum of their own.
    """

    node: NodeName
    is_member: bool
    is_down: bool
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
    is_replicated: bool = False
    has_silent_majority: bool = False

    def recover_command(self, *, fence: bool = False) -> str:
        """Return the `recover` command that keeps the node's newer data, without /pve-cluster."""
        command = f"recover {self.node} --fence" if fence else f"recover {self.node}"
        return f"{command} --disable-replication" if self.is_replicated else command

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
    finder, votes = TargetFinder(facts, node), _votes_left(facts, node)
    assessor = GuestAssessor(finder, votes.quorate if votes else None, backups)
    others = [other for other in facts.online if other != node]
    fenced = tuple(other for other in others if other in armed) if votes and not votes.quorate else ()
    failing = {id_ for id_, loss in finder.storage_losses.items() if not loss.is_unknown}
    stalled = (
        vmid
        for vmid in _running_on(facts, others if failing else ())
        if vmid in facts.model.needs
        and any(disk.storage in failing for disk in facts.model.needs[vmid].disks if disk.is_attached)
    )
    reversed_jobs = () if node in facts.online else tuple(find_reversed_jobs(facts, node))
    residents = {guest.id for guest in facts.model.residents(node)}
    outgoing_jobs = [job for job in facts.model.replication.jobs if job.guest in residents]
    return Outage(
        node,
        is_member=node in facts.online,
        is_down=facts.views.online(node) is False and not facts.responds(node),
        votes=votes,
        fenced=fenced,
        fenced_guests=tuple(_running_on(facts, fenced)),
        ceph=finder.ceph,
        storages=finder.storage_losses,
        stalled_guests=tuple(stalled),
        guests=assessor.assess(),
        recovered=() if node in facts.online else tuple(find_recovered(facts, node)),
        crowded=assessor.crowded_nodes(),
        unread=facts.unread,
        reversed_jobs=reversed_jobs,
        is_replicated=any(job.will_run for job in (*outgoing_jobs, *reversed_jobs)),
        has_silent_majority=any(facts.verdict(other).is_on_but_silent for other in facts.views.possible_majority),
    )


def _running_on(facts: ImpactFacts, nodes: Iterable[NodeName]) -> Iterator[int]:
    return (guest.id for node in nodes for guest in facts.model.residents(node) if guest.is_running)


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
    logged = (one for log in facts.fence_logs.by_node.values() for one in log.recoveries)
    moved = sorted((one.vmid, one.at_us // SECOND_US) for one in logged if one.source == node and one.at_us >= since_us)
    for vmid, moved_s in dict(moved).items():
        guest = facts.model.guest(vmid)
        if guest and guest.node != node:
            state = facts.scheduler.status.display_state(guest.sid) or ("started" if guest.runs else "stopped")
            status = guest.resource.status if guest.resource else ""
            move = HaMove(facts, guest, node, moved_s, lrm.at_s if lrm else moved_s)
            found = RecoveredGuest(vmid, guest.label, guest.node, state, guest.sid, status, (), move.old_volumes())
            if found.is_on_old_volumes:
                yield replace(found, replica_nodes=move.replica_nodes())
            else:
                yield found if found.is_running else replace(found, replica_nodes=_replicas_elsewhere(facts, guest))


def _replicas_elsewhere(facts: ImpactFacts, guest: Guest) -> tuple[NodeName, ...]:
    """Return the nodes with a replica if HA chose one without. It does not consider replication."""
    node, storages = NodeName(guest.node), facts.model.storages
    own = facts.datasets.by_node.get(node)
    disks = (disk for disk in facts.model.local_disks(guest) if disk.is_attached and not disk.is_cloudinit)
    if own is None or any(dataset_of(disk, storages, node) in own.written for disk in disks):
        return ()
    replicas = facts.replicas.get(guest.id, {})
    holders = (target for target, replica in replicas.items() if replica.synced_at_s and target != node)
    return tuple(sorted(holders, key=lambda target: -(replicas[target].synced_at_s or 0)))
