"""What each step of a request opens or ends in the record of open measures. It reads the plans of every release."""

from collections.abc import Collection
from dataclasses import replace
from operator import attrgetter
from typing import Any

from bot.actions.recover.facts import ABANDONED_DETAILS
from bot.actions.return_node.failback import GIVEN_UP_KEY, JOBS_KEY, LEFT_KEY, MOVING_KEY
from bot.approvals.lost_step import switches_power_off
from bot.approvals.request import NEVER_RAN, Progress, Request, State, StepRun
from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.cluster.measures import (
    AbandonedGuest,
    DisabledJob,
    Fence,
    ForcedQuorum,
    MissedChange,
    NewerDisk,
    OpenMeasures,
    Origin,
    PowerOff,
)
from bot.cluster.operations.outage.record import OUTAGE_KEY
from bot.core import overrides
from bot.core.action import Step
from bot.core.bmc import was_not_needed
from bot.core.legacy.plans import accepts_without_subject, overwrites_without_accept
from bot.core.names import NodeName
from bot.core.plan import Plan
from bot.core.step_intents import AbandonGuest, DisableJob, EnableJob, RecoverGuest, RestoreGuest, SetExpectedVotes
from bot.core.units import MINUTE_US

IN_DOUBT = frozenset({Progress.STARTED, Progress.UNKNOWN})
OPENING_ACTIONS = frozenset({"expected", "power", "poweroff", "recover", "replication", "return"})
_AFTER_SILENCE_US = 3 * MINUTE_US
_SYNC_OVERWRITES = "replication.overwrites-newer-data"
_SEES_NODE_RUN = frozenset({"poweroff", "power", "reboot", "recover", "remove", "return", "update"})


def resolved_steps(request: Request) -> tuple[StepRun, ...]:
    """Return the steps, with the approvers' answer in place of an unknown outcome. "Cannot tell" leaves it unknown."""
    if request.state is not State.RECONCILED or request.did is None:
        return request.steps
    runs = []
    for run in request.steps:
        if run.progress not in IN_DOUBT:
            runs.append(run)
        elif request.did:
            runs.append(replace(run, progress=Progress.DONE, exit=0))
        else:
            runs.append(replace(run, progress=Progress.NEVER))
    return tuple(runs)


def apply_step(measures: OpenMeasures, request: Request, run: StepRun) -> OpenMeasures:
    """Apply a step. One that may or may not have taken effect, such as a killed one, only adds entries."""
    applied = _apply_as_done(measures, request, run)
    is_certain = run.progress is Progress.DONE or run.progress in NEVER_RAN or run.exit
    return applied if is_certain else combine(measures, applied)


def combine(earlier: OpenMeasures, later: OpenMeasures) -> OpenMeasures:
    """Return the entries of both. Of two about the same thing, the later one counts."""
    return replace(
        later,
        forced=_merge(earlier.forced, later.forced, "member_ids"),
        missed=_merge(earlier.missed, later.missed, "source", "informed_ids", "guests"),
        newer_disks=_merge(earlier.newer_disks, later.newer_disks, "guest", "node"),
        recovered=_merge(earlier.recovered, later.recovered, "guest"),
        disabled_jobs=_merge(earlier.disabled_jobs, later.disabled_jobs, "id"),
        fences=_merge(earlier.fences, later.fences, "node"),
        faults=_merge(earlier.faults, later.faults, "node"),
        power_offs=_merge(earlier.power_offs, later.power_offs, "node"),
        overwritten=_merge(earlier.overwritten, later.overwritten, "guest", "node"),
        ha_states=_merge(earlier.ha_states, later.ha_states, "sid"),
        guest_goals=_merge(earlier.guest_goals, later.guest_goals, "guest"),
        abandoned=_merge(earlier.abandoned, later.abandoned, "guest", "source"),
    )


def _merge[Entry](earlier: tuple[Entry, ...], later: tuple[Entry, ...], *key_fields: str) -> tuple[Entry, ...]:
    key = attrgetter(*key_fields)
    return tuple({key(entry): entry for entry in (*earlier, *later)}.values())


def apply_to_outage(outage_request: str, request: Request) -> str:
    """Return the ID of the `poweroff --all` that is open after this request, or ""."""
    plan = request.plan
    if not isinstance(plan.preconditions.get(OUTAGE_KEY), dict):
        return outage_request
    runs = resolved_steps(request)
    if plan.action == "poweroff" and any(
        run.progress not in NEVER_RAN and not plan.steps[run.number].wait for run in runs
    ):
        return request.id
    if plan.action == "return" and all(run.progress is Progress.DONE for run in runs):
        return ""
    return outage_request


def _apply_as_done(measures: OpenMeasures, request: Request, run: StepRun) -> OpenMeasures:
    plan = request.plan
    step = plan.steps[run.number]
    origin = Origin(run.started_us or request.created_us, request.id)
    if plan.action in _SEES_NODE_RUN and _shows_node_running(step, run):
        measures = _without_power_entries(measures, step.on)
    if plan.action == "return" and run.number == len(plan.steps) - 1 and run.progress is Progress.DONE:
        left: Any = plan.preconditions.get(LEFT_KEY, ())
        measures = _without_recovered(measures, left)
    if plan.action == "poweroff" and run.number == len(plan.steps) - 1 and run.progress is Progress.DONE:
        measures = _with_finished_shutdowns(measures, request, run)
    if run.progress is Progress.DONE:
        measures = _with_accepted_losses(measures, request)
    if step.wait or run.progress in NEVER_RAN or run.exit:
        return measures

    if step.until_silent:
        measures = _without_power_entries(measures, step.on)
        back = tuple(node for node in measures.back_from_power_off if node != step.on)
        return replace(measures, power_offs=(*measures.power_offs, PowerOff(origin, step.on)), back_from_power_off=back)
    if is_power_cut(step, run) or (switches_power_off(step) and _stays_in_doubt(request, run)):
        others = (fence for fence in measures.fences if fence.node != step.on)
        return replace(measures, fences=(*others, Fence(origin, step.on, plan.line, request.reason)))
    return _apply_command(measures, request, run, origin)


def _with_finished_shutdowns(measures: OpenMeasures, request: Request, last: StepRun) -> OpenMeasures:
    if not last.finished_us:
        return measures
    is_only_silent = request.plan.steps[last.number].until_silent  # otherwise the members saw the node leave
    down_us = last.finished_us + (_AFTER_SILENCE_US if is_only_silent else 0)
    power_offs = (
        replace(entry, down_us=down_us) if entry.origin.request == request.id else entry
        for entry in measures.power_offs
    )
    return replace(measures, power_offs=tuple(power_offs))


def _with_accepted_losses(measures: OpenMeasures, request: Request) -> OpenMeasures:
    """Keep the loss of the disks that the request gives up from being reported as news."""
    disks = []
    for disk in measures.newer_disks:
        is_accepted = _gives_up(request, disk) and not _was_overtaken(request, disk.origin.at_us)
        if _dismisses(request.plan, disk):
            disks.append(replace(disk, is_given_up=True, outdated=None))
        else:
            disks.append(replace(disk, is_given_up=True) if is_accepted else disk)
    measures = replace(measures, newer_disks=tuple(disks))
    if _was_overtaken(request, measures.last_recovery_us):  # an overwritten disk does not say which recovery left it
        return measures
    news = (disk for disk in measures.overwritten if not (_gives_up(request, disk) or _follows_loss(request, disk)))
    return replace(measures, overwritten=tuple(news))


def _dismisses(plan: Plan, disk: NewerDisk) -> bool:
    """Return whether the approvers of a `return` have left the guest on its outdated disks for good."""
    vmids: Any = plan.preconditions.get(GIVEN_UP_KEY, ())
    return disk.guest in vmids and plan.preconditions.get("node") == disk.node


def _follows_loss(request: Request, disk: NewerDisk) -> bool:
    """Return whether someone asked for the node's `return` after its disk was reported as overwritten."""
    is_return = request.plan.action == "return" and request.plan.preconditions.get("node") == disk.node
    return is_return and disk.origin.at_us <= request.created_us


def _was_overtaken(request: Request, recovery_us: int) -> bool:
    """Return whether a recovery came after a guest run began, whose approvers thus never saw the disks that it left."""
    return request.is_shared and recovery_us > (request.steps[0].started_us or request.created_us)


def _gives_up(request: Request, disk: NewerDisk) -> bool:
    plan = request.plan
    if disk.outdated and not disk.jobs:  # only a migration to the node replaces it, and needs `--accept replication`
        is_accepted = any(finding.override == overrides.REPLICATION for finding in plan.findings)
        moves = {(guest.vmid, guest.target) for guest in ApprovedGuests.from_stored(plan.preconditions).guests}
        return is_accepted and (disk.guest, disk.node) in moves
    if plan.action == "return" and plan.preconditions.get("node") == disk.node:
        return _return_gives_up(plan, disk)
    if any(step.intent == EnableJob(job) for step in plan.steps for job in disk.jobs):
        return True
    # `recover` accepts only a risk, which can still be averted.
    accepted = [finding for finding in plan.findings if finding.override == overrides.REPLICATION]
    if plan.action == "recover" or not accepted:
        return False
    # Only a finding with a question has told the approvers what is lost.
    subjects = [finding.subject for finding in accepted if finding.question]
    if any(disk.node in subject.nodes or disk.guest in subject.guests for subject in subjects):
        return True
    return accepts_without_subject(plan, disk.node, disk.guest)


def _return_gives_up(plan: Plan, disk: NewerDisk) -> bool:
    """Go by the card that people approved, not by the command line."""
    codes = {finding.code for finding in plan.findings}
    synced: Any = plan.preconditions.get(JOBS_KEY, ())
    if _SYNC_OVERWRITES in codes and any(job.startswith(f"{disk.guest}-") for job in synced):
        return True
    accepted = {finding.code for finding in plan.findings if finding.override == overrides.REPLICATION}
    return bool(accepted - {_SYNC_OVERWRITES}) or overwrites_without_accept(plan)


def _apply_command(measures: OpenMeasures, request: Request, run: StepRun, origin: Origin) -> OpenMeasures:
    plan = request.plan
    step = plan.steps[run.number]
    may_be_done = run.progress is Progress.DONE or _stays_in_doubt(request, run)
    match plan.action, step.intent:
        case "expected", SetExpectedVotes(votes):
            measures = _with_forced_quorum(measures, ForcedQuorum(origin, _ring(request), votes // 2 + 1))
        case "recover", (RecoverGuest(vmid) | AbandonGuest(vmid)) as intent:
            disk = NewerDisk(origin, vmid, NodeName(str(plan.preconditions["node"])), step.on)
            measures = _note_after_power_off(measures.with_recovery(disk, _ring(request)), disk)
            # The disks that stayed behind would be in the way of its return.
            if isinstance(intent, AbandonGuest) or intent.leaves_disks:
                measures = _without_recovered(measures, {vmid})
            if isinstance(intent, AbandonGuest):
                measures = _with_abandoned(measures, plan, disk)
        case "recover" | "replication" | "return", DisableJob(job) if may_be_done:
            protects = (
                measures.recovery_source(job) if plan.action == "replication" else str(plan.preconditions["node"])
            )
            measures = _with_job(measures, job, DisabledJob(origin, job, protects))
        case "replication" | "return", EnableJob(job):
            measures = _with_job(measures, job, None)
        case "guest", RestoreGuest(vmid, is_copy=False):
            entries = (
                replace(entry, is_restored=True) if entry.guest == vmid else entry for entry in measures.abandoned
            )
            measures = replace(measures, abandoned=tuple(entries))
        case "remove", _:
            measures = _without_power_entries(measures, str(plan.preconditions.get("node")))
    return measures


def _with_abandoned(measures: OpenMeasures, plan: Plan, disk: NewerDisk) -> OpenMeasures:
    by_guest: Any = plan.preconditions.get(ABANDONED_DETAILS, {})
    details = by_guest.get(str(disk.guest))
    if details is None:  # a plan of 0.11.0 or earlier
        return measures
    entry = AbandonedGuest(
        disk.origin,
        disk.guest,
        disk.node,
        details["kind"],
        details["name"],
        tuple(details["volumes"]),
        should_run=details["should_run"],
        is_awaited=details["may_have_backup"],
    )
    return replace(measures, abandoned=_merge(measures.abandoned, (entry,), "guest", "source"))


def apply_membership(measures: OpenMeasures, request: Request) -> OpenMeasures:
    """Use the quorate membership on which a request ran, in place of the observations that older releases did not keep."""
    before = request.plan.before
    if before is None or not before.quorate:
        return measures
    ring = set(_ring(request))
    missed = []
    for change in measures.missed:
        informed = ring.union(change.informed_ids) if ring.intersection(change.informed_ids) else change.informed_ids
        missed.append(replace(change, informed_ids=tuple(sorted(informed))))
    forced = (entry for entry in measures.forced if before.needed <= entry.needed or ring.isdisjoint(entry.member_ids))
    return replace(measures, missed=tuple(missed), forced=tuple(forced))


def apply_failback(measures: OpenMeasures, request: Request) -> OpenMeasures:
    """End what a successful `return` has synced or migrated. In a derived record, it would hide a later recovery."""
    approved: Any = request.plan.preconditions
    if request.plan.action != "return" or request.state is not State.SUCCEEDED or LEFT_KEY not in approved:
        return measures
    synced = {(int(job.partition("-")[0]), approved["node"]) for job in approved[JOBS_KEY]}
    disks = (disk for disk in measures.newer_disks if not (disk.is_given_up and (disk.guest, disk.node) in synced))
    return _without_recovered(replace(measures, newer_disks=tuple(disks)), approved[MOVING_KEY])


def is_power_cut(step: Step, run: StepRun) -> bool:
    return switches_power_off(step) and run.exit == 0 and not was_not_needed(run.output)


def _stays_in_doubt(request: Request, run: StepRun) -> bool:
    """Return whether people could not tell if the step ran. Only an observation can then end what it may have opened."""
    return request.state is State.RECONCILED and run.progress in IN_DOUBT


def _ring(request: Request) -> tuple[int, ...]:
    member_ids: Any = request.plan.preconditions.get("ring")
    return tuple(member_ids or ())


def _shows_node_running(step: Step, run: StepRun) -> bool:
    if step.until_silent:
        return run.exit == 1
    return run.progress is Progress.DONE and not step.on_bmc


def _without_power_entries(measures: OpenMeasures, node: str) -> OpenMeasures:
    return replace(
        measures.without_power_off(node),
        fences=tuple(entry for entry in measures.fences if entry.node != node),
    )


def _with_forced_quorum(measures: OpenMeasures, forced: ForcedQuorum) -> OpenMeasures:
    """Make this side the current one. Its approver has accepted what it missed, and the other nodes are off."""
    missed = []
    reverted: set[tuple[str, int]] = set()
    for change in measures.missed:
        if set(change.informed_ids).isdisjoint(forced.member_ids):
            reverted.update((change.source, guest) for guest in change.guests)
        else:
            missed.append(change)
    disks = []
    for disk in measures.newer_disks:
        if (disk.node, disk.guest) in reverted:  # the guest is back on its old disks, and the newer ones stay behind
            disks.append(NewerDisk(forced.origin, disk.guest, node=disk.home, home=disk.node))
        else:
            disks.append(disk)
    missed.append(MissedChange(forced.origin, forced.member_ids))
    return replace(measures, forced=(forced,), missed=tuple(missed), newer_disks=tuple(disks))


def _note_after_power_off(measures: OpenMeasures, disk: NewerDisk) -> OpenMeasures:
    power_offs = []
    for power_off in measures.power_offs:
        taken = (disk.guest,) if power_off.node == disk.node else ()
        power_offs.append(replace(power_off, recovered=power_off.recovered + taken))
    return replace(measures, power_offs=tuple(power_offs))


def _without_recovered(measures: OpenMeasures, guests: Collection[int]) -> OpenMeasures:
    return replace(measures, recovered=tuple(entry for entry in measures.recovered if entry.guest not in guests))


def _with_job(measures: OpenMeasures, job: str, now_disabled: DisabledJob | None) -> OpenMeasures:
    disabled = [entry for entry in measures.disabled_jobs if entry.id != job]
    if now_disabled:
        disabled.append(now_disabled)
    disks = []
    for disk in measures.newer_disks:
        due_jobs = [other for other in disk.due_jobs if other != job]
        if job in disk.jobs and not now_disabled:
            due_jobs.append(job)
        is_kept = job in disk.jobs and now_disabled is not None
        disks.append(replace(disk, due_jobs=tuple(due_jobs), is_given_up=disk.is_given_up and not is_kept))
    return replace(measures, disabled_jobs=tuple(disabled), newer_disks=tuple(disks))
