"""What becomes of each guest of a lost node."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property

from bot.cluster.backups.facts import BackupFacts
from bot.cluster.backups.latest import LatestBackup, latest_backup
from bot.cluster.fitness import Part
from bot.cluster.ha.recovery import HaOutcome, HaRecovery, expects_master, forecast_recovery
from bot.cluster.impact.found_disks import OldVolumes
from bot.cluster.impact.old_volumes import forecast_old_volumes
from bot.cluster.impact.targets import Options, TargetFinder
from bot.cluster.placement.capacity import Intake
from bot.cluster.placement.guest import Guest
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.wording.sizes import format_bytes

# The memory that a target keeps for itself: this share, up to this size.
_HEADROOM_SHARE, _MAX_HEADROOM = 0.05, 4 * 1024**3
# HA removes these locks when it recovers a guest (pve-ha-manager 5.2.0, Manager.pm: fence_recovery_cleanup).
_CLEARED_LOCKS = frozenset(
    {"", "backup", "mounted", "migrate", "clone", "rollback", "snapshot", "snapshot-delete", "suspending", "suspended"}
)
_INCOMPLETE_LOCK = "create"  # of a guest whose disks are still being restored or cloned
_STARTING = frozenset({HaOutcome.STARTED, HaOutcome.CONTESTED})


class Verdict(StrEnum):
    """Worst first. The values appear in `--json`."""

    NO_COPY = "no-known-copy"
    BACKUP_ONLY = "backup-only"
    UNKNOWN = "unknown"
    MAY_FAIL = "may-fail"
    MANUAL = "manual"
    RESTARTS = "restarts"


_RANKS = {verdict: rank for rank, verdict in enumerate(Verdict)}


@dataclass(frozen=True)
class GuestImpact:
    """One guest's verdict.

    Attributes:
        nodes: HA's candidates if HA moves the guest, otherwise the nodes that could start it.
        has_data: Whether its disks survive, on shared storage or in a replica.
        replica_s: The Unix time of the replica that it would start from; the oldest if HA has a choice.
        backup: Its newest surviving backup, looked up only if its disks do not survive.
        is_idle: Whether it is a template or known to be stopped.
        is_unchecked: Whether a failed read leaves open where it could start.
        is_recoverable: Whether `recover` has a target for it. It leaves alone whatever HA has not released.
        caveats: What is wrong with the replica that it would start from.
        lost: The options of its configuration whose disks are lost, and `surviving` those of the others.
        is_partly_recoverable: Whether `recover` has a target for it without the lost disks.
        waits_for_quorum: Whether HA restarts it once the other nodes have quorum.
        old_volumes: HA's candidates that have, or may have, old volumes with the names of its disks.
        offline_targets: Its offline replication targets, if no replica is known elsewhere.
        is_restorable: Whether all its disks are lost, a backup can replace them, and it is not protected.
    """

    guest: Guest
    verdict: Verdict
    reasons: tuple[Text, ...] = ()
    nodes: tuple[NodeName, ...] = ()
    has_data: bool = False
    replica_s: int | None = None
    backup: LatestBackup | None = None
    ha: HaOutcome | None = None
    is_idle: bool = False
    is_template: bool = False
    is_unchecked: bool = False
    is_recoverable: bool = False
    caveats: tuple[Text, ...] = ()
    lost: tuple[str, ...] = ()
    surviving: tuple[str, ...] = ()
    is_partly_recoverable: bool = False
    waits_for_quorum: bool = False
    old_volumes: tuple[OldVolumes, ...] = ()
    offline_targets: tuple[NodeName, ...] = field(default=(), kw_only=True)
    is_restorable: bool = field(default=False, kw_only=True)

    @property
    def rank(self) -> tuple[bool, bool, int, int]:
        return self.is_idle, self.is_template, _RANKS[self.verdict], self.guest.id


@dataclass(frozen=True)
class GuestAssessor:
    """The verdicts for the guests of `finder.lost`.

    Attributes:
        keeps_quorum: Whether the other nodes have quorum without it; None if that is unknown.
        backups: None to skip the backups, so that a guest whose disks are lost is `UNKNOWN`.
        assumes_master: Whether to assume an HA master, which cannot be elected without quorum.
    """

    finder: TargetFinder
    keeps_quorum: bool | None
    backups: BackupFacts | None = None
    assumes_master: bool = field(default=False, kw_only=True)
    _judged: dict[tuple[NodeName, ...], tuple[list[Text], NodeName | None]] = field(
        default_factory=dict, init=False, repr=False, compare=False
    )

    def assess(self) -> tuple[GuestImpact, ...]:
        """Return the verdicts, worst first, with stopped guests and templates last."""
        return tuple(sorted(map(self._assess, self._guests), key=lambda impact: impact.rank))

    def assess_without_disks(self) -> tuple[GuestImpact, ...]:
        """Return the verdicts of the guests that HA has moved away from their disks."""
        return tuple(map(self._assess, self.finder.facts.guests_without_disks(self.finder.lost)))

    @cached_property
    def _guests(self) -> tuple[Guest, ...]:
        return self.finder.facts.guests_on(self.finder.lost)

    @cached_property
    def _recoveries(self) -> Mapping[str, HaRecovery]:
        facts = self.finder.facts
        return forecast_recovery(
            facts.scheduler,
            self.finder.lost,
            [guest.sid for guest in self._guests],
            frozenset(facts.online),
            has_master=self.assumes_master or expects_master(facts.master_problem),
            quorate=self.keeps_quorum is not False,
        )

    @cached_property
    def _with_quorum(self) -> GuestAssessor:
        return replace(self, keeps_quorum=True, assumes_master=True)

    def _assess(self, guest: Guest) -> GuestImpact:
        options, recovery = self.finder.options(guest), self._recoveries.get(guest.sid)
        index = self.finder.facts.index.any
        entry = index.by_id.get(guest.id) if index else None
        is_template = entry is not None and entry.is_template
        is_stopped = guest.resource is not None and guest.resource.status == "stopped"
        if recovery and recovery.outcome in {*_STARTING, HaOutcome.MOVED, HaOutcome.DISABLED}:
            is_stopped = recovery.outcome not in _STARTING
        impact = GuestImpact(
            guest,
            Verdict.UNKNOWN,
            options.reasons,
            has_data=options.has_data,
            replica_s=options.replica_s,
            ha=recovery.outcome if recovery else None,
            is_idle=is_template or is_stopped,
            is_template=is_template,
            is_unchecked=options.is_unknown,
            old_volumes=forecast_old_volumes(self.finder.facts, guest, recovery.candidates) if recovery else (),
        )
        if guest.conditions.lock == _INCOMPLETE_LOCK and not recovery:
            return self._from_backup(replace(impact, reasons=(INCOMPLETE,), has_data=False, replica_s=None))
        if options.is_unknown:
            return impact if options.has_data else replace(impact, offline_targets=self._offline_targets(guest))
        if not options.has_data:
            is_movable = bool(options.partial) and not self._is_ha(guest)
            impact = replace(impact, lost=options.lost, surviving=options.surviving, is_partly_recoverable=is_movable)
            return self._from_backup(impact)
        if recovery and recovery.candidates:
            return self._by_ha(impact, options, recovery)
        impact = self._by_hand(impact, options, recovery)
        if impact.ha is HaOutcome.NO_QUORUM and not is_stopped:
            later = self._with_quorum._assess(guest)
            if later.ha is HaOutcome.STARTED:
                return replace(later, verdict=Verdict.MANUAL, ha=impact.ha, waits_for_quorum=True)
        return impact

    def _offline_targets(self, guest: Guest) -> tuple[NodeName, ...]:
        facts = self.finder.facts
        targets = facts.replicas.get(guest.id, {})
        return tuple(node for node in targets if node != self.finder.lost and node not in facts.online)

    def _is_ha(self, guest: Guest) -> bool:
        return guest.is_ha or guest.sid in self.finder.facts.scheduler.status.services

    def _from_backup(self, impact: GuestImpact) -> GuestImpact:
        if self.backups is None:
            return impact
        latest = latest_backup(self.backups, impact.guest.id, lost=self.finder.lost, without=self.finder.lost_storages)
        reasons = [*impact.reasons]
        if latest.backup and latest.excluded_disks:
            reasons.append(NOT_BACKED_UP.format(disks=", ".join(latest.excluded_disks)))
        if _leaves_out_all(latest, impact.guest, impact.lost):
            latest = LatestBackup(excluded_disks=latest.excluded_disks)
        if latest.unknown:
            reasons.append((NEWER_BACKUP if latest.backup else BACKUP_UNKNOWN).format(why=latest.unknown))
        verdict = Verdict.BACKUP_ONLY if latest.backup else Verdict.UNKNOWN if latest.unknown else Verdict.NO_COPY
        is_kept = bool(impact.surviving) or impact.guest.id in self.finder.facts.protected
        is_restorable = not is_kept and can_replace_disks(latest, impact.guest, impact.lost)
        return replace(impact, verdict=verdict, reasons=tuple(reasons), backup=latest, is_restorable=is_restorable)

    def _by_hand(self, impact: GuestImpact, options: Options, recovery: HaRecovery | None) -> GuestImpact:
        best = next(iter(options.targets), None)
        reasons = best.risks if best else options.reasons or (NO_OTHER_NODE,)
        if recovery:
            why = (
                _NOT_RECOVERED[recovery.outcome] if recovery.rules or recovery.outcome is not HaOutcome.STUCK else None
            )
            reasons = ((why or NO_HA_NODE).format(rules=", ".join(recovery.rules)), *reasons)
        return replace(
            impact,
            verdict=Verdict.MANUAL,
            is_recoverable=best is not None and not self._is_ha(impact.guest),
            caveats=best.caveats if best else (),
            reasons=reasons,
            nodes=tuple(target.node for target in options.targets),
            replica_s=best.replica_s if best else options.replica_s,
        )

    def _by_ha(self, impact: GuestImpact, options: Options, recovery: HaRecovery) -> GuestImpact:
        """HA checks nothing on the node that it chooses, so every candidate must be able to start the guest."""
        targets = {target.node: target for target in options.targets}
        usable = [targets[node] for node in recovery.candidates if node in targets]
        all_reasons = (
            *options.blockers,
            *(options.obstacles[node] for node in recovery.candidates if node in options.obstacles),
            *(risk for target in usable for risk in target.risks),
            *(self._start_risks(impact.guest, recovery) if recovery.outcome in _STARTING else ()),
        )
        reasons = tuple({id(reason): reason for reason in all_reasons}.values())
        impact = replace(
            impact,
            verdict=Verdict.MAY_FAIL if reasons else Verdict.RESTARTS,
            reasons=reasons,
            nodes=recovery.candidates,
            caveats=tuple(caveat for target in usable for caveat in target.caveats),
            replica_s=min(
                (target.replica_s for target in usable if target.replica_s is not None), default=options.replica_s
            ),
        )
        if self.keeps_quorum is None:
            return replace(impact, verdict=Verdict.UNKNOWN, reasons=(QUORUM_UNKNOWN, *reasons), is_unchecked=True)
        return impact

    def _start_risks(self, guest: Guest, recovery: HaRecovery) -> Iterator[Text]:
        if recovery.outcome is HaOutcome.CONTESTED:
            yield CONTESTED.format(rules=", ".join(recovery.rules))
        if guest.conditions.lock not in _CLEARED_LOCKS:
            yield LOCKED.format(lock=guest.conditions.lock)
        unready, tightest = self._judge_candidates(recovery.candidates)
        yield from unready
        if tightest:
            # The guest itself, and an even share of the others that may go to the same node.
            needed = self._memory_shares[tightest] + guest.expected_memory * (1 - 1 / len(recovery.candidates))
            if needed > (free := self._free_memory[tightest]):
                yield LOW_MEMORY.format(target=tightest, needed=format_bytes(needed), free=format_bytes(free))

    def _judge_candidates(self, candidates: tuple[NodeName, ...]) -> tuple[list[Text], NodeName | None]:
        """Return why some are not ready, and which of the others has the least memory to spare."""
        if candidates not in self._judged:
            ready = (node for node in candidates if node not in self._unready)
            self._judged[candidates] = (
                [self._unready[node] for node in candidates if node in self._unready],
                min(ready, key=lambda node: self._free_memory[node] - self._memory_shares[node], default=None),
            )
        return self._judged[candidates]

    @cached_property
    def _unready(self) -> Mapping[NodeName, Text]:
        facts = self.finder.facts
        reporting = facts.model.resources.nodes
        stale = (node for node in facts.online if facts.model.fitness.find(node, Part.LRM))
        return {
            **{node: MEMORY_UNKNOWN.format(target=node) for node in facts.online if node not in reporting},
            **{node: NO_LRM.format(target=node) for node in stale},
        }

    @cached_property
    def _free_memory(self) -> Mapping[NodeName, float]:
        model = self.finder.facts.model
        return {
            node: max(0, Intake(model, node).free_memory - min(_MAX_HEADROOM, room.memory * _HEADROOM_SHARE))
            for node, room in model.resources.nodes.items()
        }

    @cached_property
    def _memory_shares(self) -> Mapping[NodeName, float]:
        return self._sum_memory(is_spread=True)

    def crowded_nodes(self) -> tuple[NodeName, ...]:
        """Return the candidates whose memory would not suffice if HA sent them every guest that it may."""
        free = self._free_memory
        return tuple(node for node, size in self._sum_memory(is_spread=False).items() if size > free.get(node, size))

    def _sum_memory(self, *, is_spread: bool) -> dict[NodeName, float]:
        by_candidates: Counter[tuple[NodeName, ...]] = Counter()
        for guest in self._guests:
            if (recovery := self._recoveries.get(guest.sid)) and recovery.outcome in _STARTING:
                by_candidates[recovery.candidates] += guest.expected_memory
        sums: dict[NodeName, float] = {}
        for candidates, size in by_candidates.items():
            for node in candidates:
                sums[node] = sums.get(node, 0) + size / (len(candidates) if is_spread else 1)
        return sums


def can_replace_disks(latest: LatestBackup, guest: Guest, lost: Collection[str]) -> bool:
    """Return whether the guest has a good backup with its boot disk, and with some of the `lost` disks."""
    has_boot_disk = guest.needs.boot_disk not in latest.excluded_disks
    return latest.backup is not None and has_boot_disk and not _leaves_out_all(latest, guest, lost)


def _leaves_out_all(latest: LatestBackup, guest: Guest, lost: Collection[str]) -> bool:
    firmware = {disk.key for disk in guest.needs.disks if not disk.holds_data}
    wanted = set(lost) - firmware
    return bool(wanted) and wanted.issubset(latest.excluded_disks)


INCOMPLETE = Text("its restore or creation has not finished")
NOT_BACKED_UP = Text("the backup leaves out {disks}")
NEWER_BACKUP = Text("a newer backup may exist ({why})")
BACKUP_UNKNOWN = Text("its backups are unknown ({why})")
NO_OTHER_NODE = Text("no other node is online")
NO_HA_NODE = Text("HA has no node available")
QUORUM_UNKNOWN = Text("quorum is unknown")
CONTESTED = Text("other recovered guests may take all the nodes that HA rule {rules} leaves it")
LOCKED = Text("HA does not remove its lock ({lock})")
LOW_MEMORY = Text("{target}: about {needed} of memory needed, {free} available")
MEMORY_UNKNOWN = Text("{target}: free memory is unknown")
NO_LRM = Text("{target}: pve-ha-lrm is not reporting")
_NOT_RECOVERED = {
    HaOutcome.STUCK: Text("HA rule or group {rules} allows no other node"),
    HaOutcome.IGNORED: Text("HA ignores it"),
    HaOutcome.DISABLED: Text("HA does not move a disabled resource"),
    HaOutcome.ERROR: Text("HA does not recover a resource in the error state"),
    HaOutcome.FROZEN: Text("HA does not recover a frozen resource"),
    HaOutcome.MAINTENANCE: Text("HA leaves a stopped resource on a node in maintenance"),
    HaOutcome.DISARMED: Text("HA is disarmed"),
    HaOutcome.NO_MASTER: Text("HA has no active master"),
    HaOutcome.NO_QUORUM: Text("HA cannot act without quorum"),
}
