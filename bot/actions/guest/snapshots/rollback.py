"""`guest rollback`: return a guest's disks and configuration to a snapshot. No other snapshot is deleted for it."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from shlex import join
from typing import cast

from bot.actions.guest import binding, checks, outcome
from bot.actions.guest import claims as guest_claims
from bot.actions.guest.facts import Facts, ha_move_reads
from bot.actions.guest.reads import RUNNING, STOPPED
from bot.actions.guest.side_effects import with_side_effects
from bot.actions.guest.snapshots import facts as shared
from bot.actions.guest.snapshots import last_backup, room, storage
from bot.actions.guest.snapshots.effects import check_health
from bot.actions.guest.snapshots.facts import GuestWithSnapshots, SnapshotArgs, SnapshotFacts
from bot.actions.guest.snapshots.losses import check_other_users, describe_downtime, describe_losses
from bot.actions.guest.snapshots.startable import SnapshotStart, start_check_reads
from bot.cluster.backups.facts import BackupFacts
from bot.cluster.changes.approved_guests import ApprovedGuest
from bot.cluster.changes.guards import require_output
from bot.cluster.ha.status import ERROR
from bot.cluster.health.ceph.storages import CephStorageFacts
from bot.cluster.operations.evacuate import refusals
from bot.cluster.operations.evacuate.plan import replication_wait
from bot.cluster.operations.guests import steps
from bot.cluster.operations.rollback import ROLLBACK_COMMAND, rollback_argv
from bot.cluster.operations.sync_job import sync_job_step
from bot.cluster.placement.checks import check_balancer
from bot.cluster.placement.ha_moves import check_ha_moves
from bot.cluster.placement.start_needs import CANNOT_START
from bot.cluster.placement.start_volumes import format_commands
from bot.cluster.pve.guests import protected
from bot.cluster.pve.guests.snapshots import Snapshot
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.cluster.pve.storage.snapshot_support import REPLICATION_PREFIX, VolumeSnapshots, find_newer_blockers
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, Json, Report, Severity, Step, Subcommand, blocker, followups_in
from bot.core.claims import Claims
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, format_list
from bot.core.parsed_command import GuestEffect
from bot.core.step_intents import RollBackGuest
from bot.core.wording.evidence_links import guest_report, link_evidence

_OVERDUE_S = 1800
_START_S = 600


@dataclass(frozen=True, kw_only=True)
class _Facts(SnapshotFacts):
    backups: BackupFacts = field(kw_only=True)
    ceph_storages: CephStorageFacts = field(default_factory=CephStorageFacts)


@dataclass(frozen=True)
class _Rollback:
    subject: GuestWithSnapshots
    snapshot: Snapshot

    @classmethod
    def select(cls, args: SnapshotArgs, facts: Facts) -> _Rollback:
        subject = GuestWithSnapshots.select(args, facts)
        return cls(subject, subject.find(args.snapshot))

    @property
    def facts(self) -> _Facts:
        return cast("_Facts", self.subject.facts)

    @cached_property
    def start(self) -> SnapshotStart:
        return SnapshotStart(self.subject, self.snapshot)

    @property
    def stops_or_starts(self) -> bool:
        return self.subject.runs or self.snapshot.has_ram

    @property
    def will_run(self) -> bool:
        """A start that must fail is not tried: HA would relocate the guest, or put it into `error`."""
        return self.stops_or_starts and not self.start.obstacles

    @property
    def requested_state(self) -> str:
        guest = self.subject.guest
        return guest.facts.ha_config.by_sid[guest.sid].state if guest.is_ha else ""

    def find_sync_obstacle(self, job: ReplicationJob) -> Text | None:
        """Return why the job is not run afterwards, or None if it is."""
        guest, model = self.subject.guest, self.subject.facts.model
        target, placed = NodeName(job.target_from(guest.node)), model.guest(guest.id)
        if not job.is_enabled or job.is_being_removed:
            return _JOB_DISABLED
        if not guest.views.online(target):
            return _TARGET_OFFLINE.format(node=target)
        if placed is None or model.describe_newer_disks(placed, target):
            return _TARGET_NEWER.format(node=target)
        return None


def _followup_reads(args: SnapshotArgs, facts: Facts) -> FollowupReads:
    guest = GuestWithSnapshots.select(args, facts).guest
    reads = shared.snapshot_reads(args, facts)
    if facts.approved or not reads:
        return reads
    rollback_facts = cast("_Facts", guest.facts)
    reads = {
        **reads,
        **start_check_reads(guest),
        **ha_move_reads(guest),
        **facts.disk_evidence.followup_reads(guest.views),
        **last_backup.followup_reads(rollback_facts.backups, facts.rechecked_guests),
        **followups_in("ceph_storages", rollback_facts.ceph_storages.followups()),
    }
    return shared.with_dataset_reads(args, reads)


def _check(args: SnapshotArgs, facts: Facts) -> list[Finding]:
    rollback = _Rollback.select(args, facts)
    subject, guest = rollback.subject, rollback.subject.guest
    refused = (
        checks.check_node(guest)
        or storage.check_repair(subject, args.snapshot)
        or shared.check_guest(subject)
        or [*protected.check_shutdown(facts.protected, [guest.id] if subject.runs else [])]
        or shared.check_exists(subject, args.snapshot)
        or [*_check_snapshot(rollback)]
        or [*_check_ha(rollback)]
        or [*last_backup.check(rollback.facts.backups, guest.id, facts.rechecked_guests)]
    )
    if refused:
        return refused
    risks = [
        *storage.check_rollback(subject, rollback.snapshot, rollback.facts.ceph_storages),
        *check_other_users(subject, rollback.snapshot),
        *_check_start(rollback),
    ]
    if any(risk.blocks for risk in overrides.apply(risks, args.accept)):
        return overrides.with_offer(risks, "guest rollback", args)
    findings = [
        *risks,
        *describe_losses(subject, rollback.snapshot, rollback.facts.backups),
        *describe_downtime(subject, rollback.snapshot, will_run=rollback.will_run),
        *(rollback.start.warn() if rollback.will_run else ()),
        *_describe_replication(rollback),
        *_describe_ha(rollback),
        *shared.warn_of_copies(subject),
    ]
    return overrides.with_offer([*findings, *check_health(subject, findings)], "guest rollback", args)


def _check_start(rollback: _Rollback) -> Iterator[Finding]:
    obstacles = rollback.start.obstacles
    if not obstacles:
        return
    reasons = join_texts((obstacle.why for obstacle in obstacles), "; ")
    fix = next((obstacle.fix for obstacle in obstacles if obstacle.fix and not obstacle.command), None)
    text = _CANNOT_START.format(guest=rollback.subject.guest.label, name=rollback.snapshot.name, why=reasons)
    yield blocker(text, fix, override=overrides.NO_START)
    yield from _describe_repairs(rollback, _list_repairs(rollback))


def _list_repairs(rollback: _Rollback) -> list[str]:
    return [*dict.fromkeys(obstacle.command for obstacle in rollback.start.obstacles if obstacle.command)]


def _describe_repairs(rollback: _Rollback, commands: Sequence[str]) -> Iterator[Finding]:
    if commands:
        yield Finding(
            Severity.WARNING, _REPAIR.format(node=rollback.subject.guest.node, commands=format_commands(commands))
        )


def is_incomplete(subject: GuestWithSnapshots, snapshot: Snapshot) -> bool:
    """Include the temporary snapshot of a container's backup, which leaves some mount points out."""
    return bool(snapshot.state) or (snapshot.name == "vzdump" and subject.guest.entry.kind == LXC)


def _check_snapshot(rollback: _Rollback) -> Iterator[Finding]:
    subject, snapshot = rollback.subject, rollback.snapshot
    node, on_zfs = subject.guest.node, subject.facts.volume_snapshots
    values = {"guest": subject.guest.label, "name": snapshot.name}
    listed = on_zfs.by_node.get(node, VolumeSnapshots())
    newer = [*find_newer_blockers(subject.listed, snapshot, subject.storages), *listed.newer_than(snapshot.name)]
    if is_incomplete(subject, snapshot):
        yield blocker(_INCOMPLETE.format(**values))
    elif newer:
        yield blocker(_NOT_NEWEST.format(**values, newer=format_list([*dict.fromkeys(newer)])), _KEEPS_NEWER)
    elif subject.datasets(snapshot) and node in on_zfs.errors:
        yield blocker(refusals.NOT_KNOWN.format(node=node, what=_WHICH_ZFS, why=on_zfs.errors[node]))
    elif lacking := [
        name for name in subject.datasets(snapshot) if snapshot.name not in listed.by_dataset.get(name, ())
    ]:
        yield blocker(storage.SNAPSHOT_MISSING.format(**values, datasets=", ".join(lacking)))


def _check_ha(rollback: _Rollback) -> Iterator[Finding]:
    """Require HA to be ready, unless the guest stays stopped and HA does not try to start it."""
    guest = rollback.subject.guest
    is_left_alone = guest.ha_state == ERROR or rollback.requested_state in {"stopped", "disabled"}
    if rollback.subject.runs:
        yield from checks.check_ha(guest, "started")
    elif rollback.stops_or_starts or not is_left_alone:
        yield from checks.check_ha(guest, *(["stopped", "disabled"] if is_left_alone else []))


def _describe_ha(rollback: _Rollback) -> list[Finding]:
    guest, model = rollback.subject.guest, rollback.subject.facts.model
    if guest.ha_state == ERROR:
        fix = checks.CLEAR_ERROR.format(node=guest.node, sid=guest.sid)
        warning = Finding(Severity.WARNING, _STAYS_IN_ERROR.format(guest=guest.label), fix)
        return [link_evidence(warning, guest_report(guest.id))]
    if not rollback.will_run:
        return [*checks.warn_of_rearming(guest, will_run=False)] if rollback.stops_or_starts else []
    findings = [*checks.warn_of_rearming(guest, will_run=True), *check_balancer(model)]
    if guest.is_ha:
        online = [node for node in guest.views.ids if guest.views.online(node)]
        findings += [Finding(Severity.NOTE, _BY_HA), *check_ha_moves(model, [guest.id], online)]
    return findings


def _describe_replication(rollback: _Rollback) -> Iterator[Finding]:
    for job in rollback.subject.replication_jobs:
        values = {"job": job.id, "node": job.target_from(rollback.subject.guest.node)}
        if obstacle := rollback.find_sync_obstacle(job):
            yield Finding(Severity.WARNING, _NOT_REPLICATED.format(**values, why=obstacle))
        else:
            yield Finding(Severity.WARNING, _REPLICATED.format(**values))


def _plan(args: SnapshotArgs, facts: Facts) -> tuple[Step, ...]:
    rollback = _Rollback.select(args, facts)
    guest = rollback.subject.guest
    jobs = [job for job in rollback.subject.replication_jobs if not rollback.find_sync_obstacle(job)]
    planned = []
    if jobs:
        target = NodeName(jobs[0].target_from(guest.node))
        planned.append(replication_wait(guest.node, guest.id, guest.label, target, _OVERDUE_S))
    planned.append(_rollback_step(args, rollback))
    if rollback.will_run:  # these report why the guest did not start
        by_ha = steps.ha_start_wait(guest.node, [guest.sid], _START_S)
        planned.append(by_ha if guest.is_ha else steps.start_step(guest.resource, guest.facts, _START_S))
        planned.append(steps.running_check(guest.node, [guest.resource], _START_S))
    # The snapshot may have another name for the guest, so later guards cannot ask for the approved one.
    planned += [sync_job_step(job, guest.label, guest.node, steps.host_guard(guest.node, guest.facts)) for job in jobs]
    return tuple(planned)


def _rollback_step(args: SnapshotArgs, rollback: _Rollback) -> Step:
    subject, snapshot, guest = rollback.subject, rollback.snapshot, rollback.subject.guest
    sid = guest.sid if guest.is_ha and rollback.stops_or_starts else ""
    intent = RollBackGuest(
        guest.id,
        snapshot.name,
        runs_before=subject.runs,
        runs_after=not rollback.start.obstacles and (subject.runs or snapshot.has_ram),
        sid=sid,
        resumes_ha_guest=bool(sid) and snapshot.has_ram,
    )
    has_room = storage.require_for_rollback(subject, snapshot, args.accept)
    is_newest = [_require_newest(dataset, snapshot.name) for dataset in subject.datasets(snapshot)]
    return Step(
        guest.node,
        _STEP.format(guest=guest.label, name=snapshot.name),
        rollback_argv(guest.tool, intent, rollback.requested_state),
        binding.guard(guest, shared.require_snapshot(snapshot), *is_newest, *has_room),
        timeout_s=_OVERDUE_S,
        key_commands=(ROLLBACK_COMMAND,),
        kill_on_timeout=False,
        declares=intent,
    )


def _require_newest(dataset: str, name: str) -> str:
    """Proxmox VE checks this too, but by then HA has stopped the guest."""
    command = f"{join(VolumeSnapshots.argv([dataset]))} | grep -v @{REPLICATION_PREFIX} | tail -n 1"
    return require_output("newest ZFS snapshot", command, f"{dataset}@{name}", _IS_NEWEST)


def _preconditions(args: SnapshotArgs, facts: Facts) -> dict[str, Json]:
    rollback = _Rollback.select(args, facts)
    state = rollback.subject.guest.state
    number = next(number for number, step in enumerate(_plan(args, facts)) if isinstance(step.intent, RollBackGuest))
    repairs: dict[str, Json] = {"start_repairs": [*_list_repairs(rollback)]} if rollback.start.obstacles else {}
    return shared.preconditions(args, facts) | {
        **repairs,
        **last_backup.preconditions(rollback.facts.backups, rollback.subject.guest.id, facts.rechecked_guests),
        "reverted_options": [*rollback.snapshot.changed],
        "guest_pid": state.pid if state else None,
        "told": rollback.requested_state,
        "rollback_step": number,
    }


def _claim(args: SnapshotArgs, facts: Facts, planned: tuple[Step, ...]) -> Claims:
    rollback = _Rollback.select(args, facts)
    subject, guest = rollback.subject, rollback.subject.guest
    claims = guest_claims.claim_guest(guest, planned, boots=rollback.will_run)
    claims = guest_claims.with_memory(claims, facts, {guest.id: rollback.start.memory})
    storages = [write.storage for write in subject.disks(rollback.snapshot).rollback_writes()]
    return guest_claims.with_space(claims, facts.model, subject.pools, guest.node, needs=storages)


def _summarize(args: SnapshotArgs, facts: Facts) -> Text:
    guest = GuestWithSnapshots.select(args, facts).guest
    return _SUMMARY.format(guest=guest.label, node=guest.node, name=args.snapshot)


def _report(args: SnapshotArgs, before: Facts, after: Facts) -> Report:
    subject = GuestWithSnapshots.select(args, after)
    result = _judge(args, before, after)
    if subject.guest.entry.lock == storage.ROLLBACK_LOCK:  # the repair names the pool
        return result
    return with_side_effects(result, [*room.check_filled_pools(subject, subject.listed.find(args.snapshot))])


def _judge(args: SnapshotArgs, before: Facts, after: Facts) -> Report:
    rollback = _Rollback.select(args, after)
    subject, guest = rollback.subject, rollback.subject.guest
    approved = ApprovedGuest.from_stored(after.approved or _preconditions(args, before))
    ran = approved.status != STOPPED
    has_old_process = ran and guest.state is not None and guest.state.pid == approved.pid
    if guest.entry.lock == storage.ROLLBACK_LOCK:
        return _report_half_done(rollback)
    if has_old_process or subject.listed.current.options.get("parent") != args.snapshot:
        return subject.conclude(args.snapshot, _RUNS, is_done=False, failure=_NOT_DONE)
    if approved.start_repairs is not None and guest.status != RUNNING:
        result = subject.conclude(args.snapshot, _NEEDS_REPAIR, is_done=True)
        repairs = _describe_repairs(rollback, approved.start_repairs)
        return shared.as_failure(replace(result, findings=tuple(repairs), is_final=result.level is Severity.GOOD))
    if ran or rollback.snapshot.has_ram:
        result = subject.conclude(args.snapshot, _RUNS, is_done=guest.status == RUNNING, failure=_NOT_RUNNING)
        return outcome.merge_down(result)
    return subject.conclude(args.snapshot, _STOPPED, is_done=True)


def _report_half_done(rollback: _Rollback) -> Report:
    subject = rollback.subject
    name = rollback.snapshot.name
    if missing := storage.check_repair(subject, name):
        result = subject.conclude(name, _RUNS, is_done=False, failure=_LOST_DISK)
        return replace(result, findings=tuple(replace(finding, blocks=False) for finding in missing))
    return subject.conclude(name, _RUNS, is_done=False, failure=_HALF_DONE)


def _failure_report(args: SnapshotArgs, before: Facts, after: Facts, number: int) -> Report:
    rollback = _Rollback.select(args, after)
    subject = rollback.subject
    step = after.approved_guest.rollback_step
    may_be_done = number > step or (number == step and rollback.snapshot.has_ram)
    if number > step:
        result = _report(args, before, after)
    elif subject.guest.entry.lock == storage.ROLLBACK_LOCK:
        result = _report_half_done(rollback)
        if result.headline.is_from(
            _LOST_DISK
        ):  # worse than the step's error, and nothing else matters until the repair
            return result
    else:  # the facts cannot tell: the snapshot may have been the parent before, and a failed step restarts the guest
        failure = _MAY_BE_DONE if may_be_done else _FAILED
        result = outcome.merge_down(subject.conclude(args.snapshot, _RUNS, is_done=False, failure=failure))
        is_read = subject.guest.node in subject.facts.volumes.by_node
        causes = storage.check_rollback(subject, rollback.snapshot, CephStorageFacts()) if is_read else ()
        warnings = [replace(cause, level=Severity.WARNING, blocks=False, override="") for cause in causes]
        result = replace(result, findings=(*warnings, *result.findings))
    findings = [*_describe_ha_leftovers(rollback), *result.findings]
    if may_be_done and subject.replication_jobs:
        findings.append(checks.offer(Finding(Severity.WARNING, _REPLICA_STALE), "replication"))
    return shared.as_failure(replace(result, findings=tuple(findings)))


def _describe_ha_leftovers(rollback: _Rollback) -> Iterator[Finding]:
    guest = rollback.subject.guest
    if guest.ha_state == ERROR:
        yield from (replace(error, level=Severity.WARNING, blocks=False) for error in checks.check_ha(guest))
    elif guest.facts.approved_guest.requested_state == "started" and rollback.requested_state == "stopped":
        left_stopped = Finding(Severity.WARNING, _LEFT_STOPPED.format(guest=guest.label))
        # HA removes the lock when it recovers the guest on another node.
        may_be_half_done = guest.entry.lock or guest.node != guest.facts.approved_guest.node
        yield left_stopped if may_be_half_done else checks.offer(left_stopped, guest.command("start"))


_SUMMARY = Text("Roll back {guest} on {node} to snapshot {name}")
_STEP = Text("Roll back {guest} to {name}")
_RUNS = Text("{guest} is rolled back to {name} and is running on {node}")
_STOPPED = Text("{guest} is rolled back to {name}, and stays stopped")
_NOT_RUNNING = Text("{guest} is rolled back to {name}, but has status {status}")
_NOT_DONE = Text("{guest} was not rolled back to {name}")
_FAILED = Text("The rollback of {guest} to {name} did not complete. The guest has status {status}")
_MAY_BE_DONE = Text(
    "The rollback of {guest} to {name} did not complete, but its disks may already be rolled back. "
    "The guest has status {status}"
)
_LEFT_STOPPED = Text(
    "HA keeps {guest} stopped until someone starts it",
    code="guest.rollback-left-stopped",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_HALF_DONE = Text(
    "The rollback of {guest} to {name} did not finish, so only some of its disks may be rolled back. "
    "Repeat the rollback before you start the guest"
)
_LOST_DISK = Text("The rollback of {guest} to {name} failed after Proxmox VE had deleted a disk")
_NEEDS_REPAIR = Text("{guest} is rolled back to {name}, and stays stopped because it cannot start yet")
_CANNOT_START = Text("{guest} cannot start with the settings of snapshot {name}. {why}").with_code(CANNOT_START.code)
_REPAIR = Text(
    "Once rolled back, the guest stays stopped. Before you start it, run on {node}: {commands}",
    code="guest.rollback-repair",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NO_UNDO = Text("A rollback cannot be undone")
_INCOMPLETE = Text(
    "Snapshot {name} of {guest} is incomplete, and cannot be rolled back to",
    code="guest.snapshot-incomplete",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_NEWEST = Text(
    "The storage of {guest} can roll back only to its newest snapshot, and these are newer than {name}: {newer}",
    code="guest.newer-snapshots",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_KEEPS_NEWER = Text(
    "The bot deletes no snapshot to make a rollback possible. Delete them first, or restore a backup as a copy: "
    "/pve-cluster guest restore GUEST"
)
_WHICH_ZFS = Text("the ZFS snapshots")
_IS_NEWEST = Text("the snapshot is the newest on its ZFS volumes")
_BY_HA = Text(
    "HA keeps the guest stopped during the rollback, and runs it afterwards",
    code="guest.rollback-by-ha",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STAYS_IN_ERROR = Text(
    "{guest} stays stopped, in HA's error state", code="guest.stays-in-ha-error", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_REPLICATED = Text(
    "Job {job} then rolls back the replica on {node} too",
    code="guest.rollback-replica",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_REPLICATED = Text(
    "The replica on {node} is not rolled back until job {job} runs, because {why}. "
    "A recovery from it would undo the rollback",
    code="guest.rollback-replica-stale",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_JOB_DISABLED = Text("the job is disabled or being removed")
_TARGET_OFFLINE = Text("{node} is offline")
_TARGET_NEWER = Text("{node} may have newer disks")
_REPLICA_STALE = Text(
    "A replica may still hold the data from before the rollback, and a recovery would bring that back",
    code="guest.rollback-not-replicated",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)

SUBCOMMAND = Subcommand(
    name="rollback",
    effect=GuestEffect.RESTARTS,
    summary=Text("Roll a guest back to a snapshot"),
    form_title=Text("Roll back a guest"),
    help=Text(
        "Discards everything that the guest has written since the snapshot, and reverts its settings. A running "
        "guest is stopped without a shutdown, and runs again afterwards. A newer snapshot is never deleted."
    ),
    examples=("guest rollback web01 before-upgrade",),
    args=SnapshotArgs,
    facts=_Facts,
    followup_reads=_followup_reads,
    report=_report,
    change=outcome.guest_change(
        summary=_summarize,
        check=_check,
        plan=_plan,
        preconditions=_preconditions,
        claims=_claim,
        undo=lambda _args, _facts: _NO_UNDO,
        failure_report=_failure_report,
    ),
)
