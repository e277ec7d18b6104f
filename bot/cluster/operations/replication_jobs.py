"""`replication disable` and `replication enable`. `recover` shares the step that stops a job."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import ClassVar

from bot.cluster.changes import guards
from bot.cluster.changes.ha_overwrites import warn_of_failback
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.checks import from_main_partition
from bot.cluster.ha.facts import HaFacts, followup_guests
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.measures import NewerDisk
from bot.cluster.overwrites import SAVE_FIRST, find_disk, with_loss
from bot.cluster.placement.newer_disks import describe_recorded
from bot.cluster.pve.storage.replication import JobIds, Replication, ReplicationJob, ReplicationStates, format_job_ids
from bot.cluster.quorum.votes import unchanged_votes
from bot.core import overrides
from bot.core.action import (
    NOT_QUERIED,
    Change,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Report,
    Severity,
    Step,
    Subcommand,
    Subject,
    blocker,
    inconclusive_blocker,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName
from bot.core.overrides import AcceptedRisks
from bot.core.step_intents import DeleteJob, DisableJob, EnableJob


@dataclass(frozen=True)
class _Args:
    ENABLES: ClassVar[bool] = False

    jobs: JobIds


@dataclass(frozen=True)
class _EnableArgs(_Args):
    ENABLES: ClassVar[bool] = True

    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class _Facts(HaFacts):
    replication: PerNode[Replication] = NO_ANSWERS
    states: PerNode[ReplicationStates] = NO_ANSWERS
    balancer: PerNode[LoadBalancer] = NOT_QUERIED

    @property
    def is_read(self) -> bool:
        return self.resources.any is not None and any(node in self.replication.by_node for node in self.views.ring)

    def selected(self, args: _Args) -> list[ReplicationJob]:
        config = from_main_partition(self.views, self.replication) or Replication()
        return [job for job in config.jobs if job.id in args.jobs.ids]

    def home(self, job: ReplicationJob) -> NodeName | None:
        """Return the node of the job's guest. An abandoned guest has none."""
        guest = self.resources.any.guests.get(job.guest) if self.resources.any else None
        return NodeName(guest.node) if guest else None

    def target(self, job: ReplicationJob) -> NodeName:
        return NodeName(job.target_from(self.home(job) or "") or job.target)

    def describe_overwrite(self, job: ReplicationJob) -> Text | None:
        """Name the job if its next run may overwrite newer disks."""
        home = self.home(job)
        if home is None or not job.has_synced_from(home, self.states.by_node.get(home)):
            return verbatim(job.id)
        return describe_recorded(self.views.measures.newer_disks, job, self.target(job))

    def disk_at_risk(self, job: ReplicationJob) -> NewerDisk:
        guest = self.resources.any.guests.get(job.guest) if self.resources.any else None
        return find_disk(self.views.measures.newer_disks, job.guest, self.target(job), guest.name if guest else "")


def stop_job_step(job: ReplicationJob, on: NodeName, guard: str) -> Step:
    """Disable the job. One that is marked for removal would still run, so it is deleted, which touches no disk."""
    if job.is_being_removed:
        return Step(
            on,
            _DELETE_JOB.format(job=job.id),
            ("pvesr", "delete", job.id, "--force"),
            guard,
            declares=DeleteJob(job.id),
        )
    return Step(on, DISABLE_JOB.format(job=job.id), ("pvesr", "disable", job.id), guard, declares=DisableJob(job.id))


def _find_routine_objection(args: _Args, facts: _Facts) -> Text | None:
    """`replication disable` is routine only with evidence of newer disks for every job that it stops."""
    jobs = [job for job in facts.selected(args) if job.will_run]
    if any(job.is_being_removed for job in jobs):
        return _DELETES_JOB
    if not all(_threatens_newer_disks(job, facts) for job in jobs):
        return _KEEPS_NOTHING
    return None


def _threatens_newer_disks(job: ReplicationJob, facts: _Facts) -> bool:
    home = facts.home(job)
    if home is None:
        return any(disk.guest == job.guest for disk in facts.views.measures.newer_disks)
    target = facts.target(job)
    if describe_recorded(facts.views.measures.newer_disks, job, target):
        return True
    if facts.views.online(home) is False or job.source == target:  # a recovery is due, or has just happened
        return True
    # A recovery that the bot did not see leaves a job without a sync. So does a new job, but its target is online.
    states = facts.states.by_node.get(home)
    return states is not None and not job.has_synced_from(home, states) and facts.views.online(target) is False


def _check_jobs(args: _Args, facts: _Facts) -> Iterator[Finding]:
    if not facts.command_nodes:
        yield inconclusive_blocker(_NOT_WRITABLE, command="diagnose quorum")
    elif not facts.is_read:
        yield inconclusive_blocker(_UNREAD, command="status")
    elif unknown := set(args.jobs.ids).difference(job.id for job in facts.selected(args)):
        yield blocker(_UNKNOWN.format(jobs=", ".join(sorted(unknown))), command="replication")


def _check_disable(args: _Args, facts: _Facts) -> list[Finding]:
    if refusals := list(_check_jobs(args, facts)):
        return refusals
    jobs = [job for job in facts.selected(args) if job.will_run]
    if not jobs:
        return [blocker(_ALREADY_DISABLED.format(jobs=args.jobs))]
    return [Finding(Severity.WARNING, _REPLICAS_AGE.format(jobs=format_job_ids(jobs))), *_warn_of_ha(jobs, facts)]


def _disable_reads(args: _Args, facts: _Facts) -> FollowupReads:
    readers = facts.command_nodes[:1] if facts.scheduler.config.by_sid else ()
    return {**followup_guests(args, facts), "balancer": dict.fromkeys(readers, LoadBalancer.ARGV)}


def _warn_of_ha(jobs: list[ReplicationJob], facts: _Facts) -> Iterator[Finding]:
    """Name the newer disks that HA can overwrite all the same. An offline node's guests are about to leave theirs."""
    jobs_by_holder: dict[NodeName, list[ReplicationJob]] = {}
    for job in jobs:
        home = facts.home(job)
        if home and not facts.views.online(home):
            jobs_by_holder.setdefault(home, []).append(job)
        elif facts.describe_overwrite(job):
            jobs_by_holder.setdefault(facts.target(job), []).append(job)
    scheduler = facts.scheduler.with_balancer(facts.balancer)
    for holder, held in jobs_by_holder.items():
        if not facts.views.online(holder) or facts.views.measures.disks_on(holder):
            yield from warn_of_failback(holder, facts.views, held, scheduler)


def _check_enable(args: _EnableArgs, facts: _Facts) -> list[Finding]:
    if refusals := list(_check_jobs(args, facts)):
        return refusals
    if removed := [job for job in facts.selected(args) if job.is_being_removed]:
        return [blocker(_BEING_REMOVED.format(jobs=format_job_ids(removed)))]
    jobs = [job for job in facts.selected(args) if not job.is_enabled]
    if not jobs:
        return [blocker(_ALREADY_ENABLED.format(jobs=args.jobs))]
    harmful = {job: why for job in jobs if (why := facts.describe_overwrite(job))}
    if not harmful:
        return []
    targets = ", ".join(sorted({facts.target(job) for job in harmful}))
    text = _OVERWRITES.format(jobs=join_texts(harmful.values(), ","), nodes=targets)
    refusal = with_loss(blocker(text, SAVE_FIRST, override=overrides.REPLICATION), map(facts.disk_at_risk, harmful))
    refusal = replace(refusal, subject=Subject(guests=tuple(sorted({job.guest for job in harmful}))))
    return overrides.with_offer([refusal], "replication enable", args)


def _plan(args: _Args, facts: _Facts) -> tuple[Step, ...]:
    member = facts.command_nodes[0]
    guard = guards.build_guard(guards.require_hostname(member), guards.require_cluster_name(facts.views.name))
    steps = []
    for job in facts.selected(args):
        if args.ENABLES and not job.is_enabled:
            argv = ("pvesr", "enable", job.id)
            steps.append(Step(member, _ENABLE_JOB.format(job=job.id), argv, guard, declares=EnableJob(job.id)))
        elif not args.ENABLES and job.will_run:
            steps.append(stop_job_step(job, member, guard))
    return tuple(steps)


def _preconditions(args: _Args, facts: _Facts) -> dict[str, Json]:
    """Bind only `enable` to each job's direction. A recovery by HA must not void a request that keeps its data."""
    jobs: list[Json] = [f"{job.id} → {facts.target(job)}" if args.ENABLES else job.id for job in facts.selected(args)]
    return {"cluster": facts.views.name, "config_version": facts.version, "replication": jobs}


def _report(args: _Args, _before: _Facts, after: _Facts) -> Report:
    if not after.is_read:
        return Report(Severity.UNKNOWN, _UNREAD)
    jobs = after.selected(args)
    data: dict[str, Json] = {"jobs": [{"id": job.id, "enabled": job.is_enabled} for job in jobs]}
    if unchanged := [job for job in jobs if job.will_run != args.ENABLES]:
        return Report(Severity.BAD, _UNCHANGED.format(jobs=format_job_ids(unchanged)), data=data)
    if args.ENABLES:
        return Report(Severity.GOOD, _ENABLED.format(jobs=args.jobs), next=(_SEE_JOBS,), data=data)
    ends = {job.source for job in jobs} | {job.target for job in jobs}
    advice = [CHECK_BOOT.format(node=node) for node in after.views.offline_nodes() if node in ends]
    advice.extend(_advise_resuming(jobs, after))
    return Report(Severity.GOOD, _DISABLED.format(jobs=args.jobs), next=tuple(advice), data=data)


def _undo_disable(args: _Args, facts: _Facts) -> Text:
    kept = [job for job in facts.selected(args) if not job.is_being_removed]
    return join_texts(_advise_resuming(kept, facts), ". ") if kept else _CREATE_AGAIN


def _advise_resuming(jobs: list[ReplicationJob], facts: _Facts) -> Iterator[Text]:
    """Name `return` for the job of a recovered guest, since a plain `replication enable` refuses it."""
    sources = {job: facts.views.measures.recovery_source(job.id) for job in jobs}
    for node in sorted(filter(None, set(sources.values()))):
        yield _RESUME_BY_RETURN.format(node=node)
    if others := [job for job in jobs if not sources[job]]:
        yield RESUME.format(jobs=format_job_ids(others))


DISABLE = Subcommand(
    name="disable",
    summary=Text("Disable replication jobs, to keep the disks on their targets"),
    form_title=Text("Disable replication"),
    examples=("replication disable 101-0",),
    args=_Args,
    facts=_Facts,
    followup_reads=_disable_reads,
    report=_report,
    change=Change(
        summary=lambda args, _facts: _DISABLE.format(jobs=args.jobs),
        check=_check_disable,
        plan=_plan,
        preconditions=_preconditions,
        guests=lambda args, facts: [job.guest for job in facts.selected(args)],
        votes=lambda _args, facts: unchanged_votes(facts.quorum),
        undo=_undo_disable,
        routine_objection=_find_routine_objection,
    ),
)
ENABLE = Subcommand(
    name="enable",
    summary=Text("Resume disabled replication jobs"),
    form_title=Text("Enable replication"),
    args=_EnableArgs,
    facts=_Facts,
    followup_reads=followup_guests,
    report=_report,
    change=Change(
        summary=lambda args, _facts: _ENABLE.format(jobs=args.jobs),
        check=_check_enable,
        plan=_plan,
        preconditions=_preconditions,
        guests=lambda args, facts: [job.guest for job in facts.selected(args)],
        votes=lambda _args, facts: unchanged_votes(facts.quorum),
        undo=lambda args, _facts: _UNDO_ENABLE.format(jobs=args.jobs),
    ),
)

DISABLE_JOB = Text("Disable replication job {job}")
CHECK_BOOT = Text("To see whether {node} can be powered on safely: {suggestion}").suggest("power status {node}")
# Without /pve-cluster, so that it gets no button.
RESUME = Text("Once the old disks hold nothing that you need, resume with `replication enable {jobs}`")
_RESUME_BY_RETURN = Text("Once the disks on {node} hold nothing that you need: {suggestion}").suggest(
    "return {node} --accept replication"
)
_DELETES_JOB = Text("a job is deleted")
_KEEPS_NOTHING = Text("the bot knows of no newer disks for at least one job")
_ENABLE_JOB = Text("Enable replication job {job}")
_DELETE_JOB = Text("Delete replication job {job} without its cleanup")
_DISABLE: Text = Text("Disable replication: {jobs}")
_ENABLE: Text = Text("Resume replication: {jobs}")
_UNDO_ENABLE: Text = Text("Run `replication disable {jobs}`. Overwritten data does not come back")
_CREATE_AGAIN = Text("Create the jobs again")
_NOT_WRITABLE = Text("No member that responds can write to /etc/pve", code="replication.not-writable")
_UNREAD = Text("Cannot read the replication jobs and their guests", code="replication.jobs-unread")
_UNKNOWN = Text("No such replication jobs: {jobs}", code="replication.unknown-job")
_ALREADY_DISABLED = Text("These jobs are already disabled: {jobs}", code="replication.already-disabled")
_ALREADY_ENABLED = Text("These jobs are already enabled: {jobs}", code="replication.already-enabled")
_BEING_REMOVED = Text("These jobs are marked for removal: {jobs}", code="replication.being-removed")
_REPLICAS_AGE = Text(
    "These jobs stop updating their replicas: {jobs}. A sync in progress continues, and a migration to the target "
    "still runs a disabled job",
    code="replication.replicas-age",
)
_OVERWRITES = Text(
    "Resuming overwrites or deletes disks on {nodes}, which may hold the only copy of newer data. Jobs: {jobs}",
    code="replication.enable-overwrites",
    traits=FindingTrait.LOSES_DATA,
)
_UNCHANGED = Text("These replication jobs did not change: {jobs}")
_ENABLED = Text("These replication jobs are enabled: {jobs}")
_DISABLED = Text("These replication jobs no longer run: {jobs}")
_SEE_JOBS = Text("To follow their next sync: {suggestion}").suggest("replication")
