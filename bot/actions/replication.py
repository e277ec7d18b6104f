"""`/pve-cluster replication`: show each replication job with the age of its replica."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import KW_ONLY, dataclass, field, replace
from functools import cached_property

from bot.cluster.changes.return_offers import OVERWRITES
from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.health import facts as health
from bot.cluster.health import open_measures, registry
from bot.cluster.health.listing import ListingFacts, with_problems, with_table
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.health.replication_evidence import ReplicationEvidence
from bot.cluster.health.storage import outdated
from bot.cluster.health.storage.replication import NEVER, OVERDUE, STALLED
from bot.cluster.host.versions import Booted
from bot.cluster.operations import replication_jobs
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.storage.replication import JobState, Replication, ReplicationJob, ReplicationStates
from bot.core.action import (
    NOT_QUERIED,
    Action,
    Cell,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Report,
    Severity,
    Subcommand,
)
from bot.core.guest_selector import GuestSelector, resolve_guest
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, truncate
from bot.core.output.redact import redact_log
from bot.core.times.ages import format_age
from bot.core.traits import Trait
from bot.core.wording.guest_label import given_name

_HEALTHY = frozenset({"ok", "syncing"})
_CHECKS = registry.select("replication", "recovery", "outdated-disks", "leftovers")


@dataclass(frozen=True)
class ReplicationArgs:
    guest: GuestSelector | None = None
    _: KW_ONLY
    node: NodeName | None = None
    all: bool = False


@dataclass(frozen=True)
class Facts(ListingFacts):
    replication: PerNode[Replication] = NO_ANSWERS
    states: PerNode[ReplicationStates] = NO_ANSWERS
    pmxcfs: PerNode[PmxcfsLog] = NO_ANSWERS
    index: PerNode[GuestIndex] = NOT_QUERIED
    booted: PerNode[Booted] = NO_ANSWERS
    replication_evidence: ReplicationEvidence = field(default_factory=ReplicationEvidence)

    @cached_property
    def health(self) -> health.Facts:
        return replace(
            self.base,
            replication=self.replication,
            replication_states=self.states,
            pmxcfs=self.pmxcfs,
            replication_evidence=self.replication_evidence,
        )


@dataclass(frozen=True)
class _Row:
    """One job. `source` is its guest's node, where it runs; `runs` is None if that node's state was not read."""

    job: ReplicationJob
    name: str
    source: str
    state: str
    runs: JobState | None
    age_s: int | None
    running_s: int | None  # the age of an unfinished run
    is_recovered: bool  # the time of its last sync stayed on the failed node


def followup_reads(_args: ReplicationArgs, facts: Facts) -> FollowupReads:
    return {**facts.followups(index=GuestIndex.ARGV), **facts.health.replication_reads}


def report(args: ReplicationArgs, facts: Facts, _after: Facts) -> Report:
    sources = facts.sources_for(args.node)
    config = facts.health.from_member(facts.replication, sources[0]) if sources else None
    if config is None:
        return facts.unreadable_report(UNREADABLE, "jobs", facts.replication)
    index, vmid = facts.index.by_node.get(sources[0]), args.guest.id if args.guest else None
    if args.guest is not None and index is not None:
        vmid = resolve_guest(args.guest, index.by_id.values()).id
    elif args.guest is not None and vmid is None:
        return facts.unreadable_report(NO_NAMES, "jobs", facts.index)
    findings = registry.run(_CHECKS, facts.health)
    rows = [
        row
        for row in _list_rows(facts, config, index or GuestIndex(), findings)
        if vmid in {None, row.job.guest} and args.node in {None, row.source, row.job.target}
    ]
    if not rows:
        empty = Report(Severity.NOTE, NO_MATCH if config.jobs else NONE, data={"jobs": []})
        return with_problems(empty, facts.check_sources(()))
    ranked = sorted(rows, key=lambda row: ([*_STATES].index(row.state), -(row.age_s or 0)))
    states = {row.state for row in rows}
    level = Severity.UNKNOWN if "unknown" in states else Severity.GOOD if states <= _HEALTHY else Severity.NOTE
    listing = Report(level, _headline(rows), data={"jobs": [*map(_row_to_json, rows)]})
    listing = with_table(listing, COLUMNS, [*map(_format_row, ranked)], "--node, GUEST", show_all=args.all)
    return with_problems(listing, _select_problems(facts, rows, findings), show_all=args.all)


def _list_rows(facts: Facts, config: Replication, index: GuestIndex, findings: Sequence[Finding]) -> Iterator[_Row]:
    overdue = _jobs_with(OVERDUE, findings)
    stalled = _jobs_with(STALLED, findings)
    interrupted = {job for disk in facts.health.views.measures.newer_disks for job in disk.jobs}
    for stored in sorted(config.jobs, key=lambda job: (job.guest, job.id)):
        status, entry = facts.health.cluster_usage.guests.get(stored.guest), index.by_id.get(stored.guest)
        source = NodeName(status.node) if status else None
        job = stored.as_run_from(source) if source else stored
        states = facts.states.by_node.get(source) if source else None
        runs = states.by_job.get((job.guest, job.target), JobState()) if states else None
        age_s = running_s = None
        if source and states and runs and runs.last_sync_s:
            age_s = max(0, facts.health.node_time_s(source, states.asked_at_us) - runs.last_sync_s)
        if source and states and runs and runs.last_try_s and (boot := facts.booted.by_node.get(source)):
            booted_s = facts.health.node_time_s(source, states.asked_at_us) - boot.uptime_s
            runs = replace(runs, is_running=runs.is_running and runs.last_try_s >= booted_s)  # a crash leaves its pid
        if source and states and runs:
            running_s = runs.running_for_s(facts.health.node_time_s(source, states.asked_at_us))
        key = job.guest, job.target
        state = _judge(job, runs, is_stalled=key in stalled, is_overdue=key in overdue)
        name = entry.name if entry else status.name if status else ""
        yield _Row(job, name, source or job.source, state, runs, age_s, running_s, is_recovered=job.id in interrupted)


def _jobs_with(text: Text, findings: Sequence[Finding]) -> set[tuple[int, NodeName]]:
    """Return the guest and target of the jobs that have this kind of finding."""
    subjects = [finding.subject for finding in findings if finding.code == text.code]
    return {(vmid, subject.nodes[-1]) for subject in subjects for vmid in subject.guests}


def _judge(job: ReplicationJob, runs: JobState | None, *, is_stalled: bool, is_overdue: bool) -> str:
    if job.is_being_removed:
        return "removing"
    if not job.is_enabled:
        return "disabled"
    if runs is None:
        return "unknown"
    if runs.fail_count:
        return "failing"
    if is_stalled or is_overdue:
        return "stalled" if is_stalled else "overdue"
    return "syncing" if runs.is_running else "ok" if runs.last_sync_s else "pending"


def _select_problems(facts: Facts, rows: Sequence[_Row], findings: Sequence[Finding]) -> Iterator[Finding]:
    jobs, sources = {(row.job.guest, row.job.target) for row in rows}, {row.source for row in rows}
    targets = {row.job.target for row in rows}
    has_orphans = not targets <= facts.base.views.ids.keys()
    for finding in findings:
        subject = finding.subject
        if open_measures.CHECK.declares(finding.code):
            is_about_jobs = finding.level is Severity.WARNING or finding.code == OVERWRITES.code
            if is_about_jobs and any(row.job.guest in subject.guests for row in rows):
                yield _with_next_step(finding, facts)
        elif outdated.CHECK.declares(finding.code):
            if any(row.job.guest in subject.guests for row in rows):
                yield finding
        elif any((vmid, subject.nodes[-1]) in jobs for vmid in subject.guests) if subject.guests else has_orphans:
            yield finding
    yield from facts.check_sources({*sources, *targets}, uses_status=False)
    for finding in facts.check_reads(
        replication=(facts.base.metrics, facts.states, facts.replication_evidence.processes)
    ):
        if {*sources, facts.member}.intersection(finding.subject.nodes):
            yield finding


def _with_next_step(warning: Finding, facts: Facts) -> Finding:
    """Lead to `status` for a node that is not back, because this command does not ask its BMC."""
    node = warning.subject.nodes[0]
    if node not in facts.base.views.ids:
        return replace(warning, command="")
    return warning if warning.command else replace(warning, fix=_BRING_BACK.format(node=node), command="status")


def _headline(rows: Sequence[_Row]) -> Text:
    counts = Counter(row.state for row in rows)
    parts = [COUNT.format(state=text, n=counts[state]) for state, text in _STATES.items() if counts[state]]
    return HEADLINE.format(n=len(rows), states=join_texts(parts, ", "))


def _format_row(row: _Row) -> tuple[Cell, ...]:
    unsynced = _BEFORE_RECOVERY if row.is_recovered else NEVER
    last: Cell = "?" if row.runs is None else unsynced if row.age_s is None else format_age(row.age_s)
    label = f"{row.job.id} {truncate(given_name(row.job.guest, row.name), 20)}".rstrip()
    state = _STATES[row.state]
    if row.state in {"syncing", "stalled"} and row.running_s is not None:
        state = _SINCE.format(state=state, began=format_age(row.running_s))
    return label, state, last, f"{row.source or '?'} → {row.job.target}", truncate(row.job.schedule, 20)


def _row_to_json(row: _Row) -> Json:
    job, runs = row.job, row.runs
    return {
        "id": job.id,
        "guest": job.guest,
        "name": row.name,
        "source": row.source or None,
        "target": job.target,
        "schedule": job.schedule,
        "max_interval_s": job.max_interval_s,
        "state": row.state,
        "last_sync_s": (runs.last_sync_s or None) if runs else None,
        "age_s": row.age_s,
        "running_s": row.running_s,
        "duration_s": runs.duration_s if runs else None,
        "fail_count": runs.fail_count if runs else None,
        "error": redact_log(runs.error) if runs else None,
    }


SUMMARY = Text("Show the replication jobs and the age of each replica")
HELP = Text(
    "Failing and overdue jobs come first. A job's state is kept on its guest's node, so it is unknown while that node "
    "is offline. `impact NODE` then reads the age of the replicas from their targets."
)
COLUMNS = (Text("Job"), Text("State"), Text("Last sync"), Text("Nodes"), Text("Schedule"))
HEADLINE = Text("{n} replication {n:job|jobs}: {states}")
COUNT = Text("{n} {state}")
_STATES = {
    "failing": Text("failing"),
    "stalled": Text("stalled"),
    "overdue": Text("overdue"),
    "unknown": Text("unknown"),
    "pending": Text("not synced yet"),
    "disabled": Text("disabled"),
    "removing": Text("being removed"),
    "syncing": Text("syncing"),
    "ok": Text("OK"),
}
_SINCE = Text("{state} (began {began})")
_BEFORE_RECOVERY = Text("before recovery")
_BRING_BACK = Text("To see how {node} can return: {suggestion}").suggest("status")
NONE = Text("No replication job is configured")
NO_MATCH = Text("No replication job matches")
UNREADABLE = Text("Cannot read the replication jobs")
NO_NAMES = Text("Cannot read the guests' names. Use the VMID")

ACTION = Action(
    name="replication",
    group="guests",
    summary=SUMMARY,
    help=HELP,
    traits=Trait.TRIES_SUMMARY_BUTTONS,
    subcommands=(
        Subcommand(
            name="replication",
            summary=SUMMARY,
            examples=("replication", "replication 101", "replication --node pve02"),
            args=ReplicationArgs,
            facts=Facts,
            followup_reads=followup_reads,
            report=report,
        ),
        replication_jobs.DISABLE,
        replication_jobs.ENABLE,
    ),
)
