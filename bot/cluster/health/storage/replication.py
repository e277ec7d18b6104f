"""Check for replication jobs that fail or do not run."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

from bot.cluster.health.declaration import (
    OFF,
    Alert,
    InRollout,
    InStatus,
    Topic,
    declare,
    members,
    unread,
    without_status,
)
from bot.cluster.health.evidence import without_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.pve.remedies import replication_remedy
from bot.cluster.pve.storage.replication import JobState, ReplicationJob
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.times.ages import format_age
from bot.core.units import DAY_S, HOUR_S

CATCH_UP_S = 600  # a failed job is retried 5 minutes later, once its target is online (ReplicationState.pm, job_status)
# The errors that a restart of either node can cause. ssh exits with 255 if it loses its connection, but also if the
# remote tool dies.
_INTERRUPTED = re.compile(
    r"^$|^command '.*\bssh .*' failed: exit code 255$|interrupted by signal|received interrupt|no quorum"
    r"|Connection (refused|timed out|reset|closed)|No route to host"
)
_NO_BASE = "No common base snapshot"  # Replication.pm, find_common_replication_snapshot


@dataclass(frozen=True)
class _Lag:
    """A job in trouble. `age_s` is the age of its replica, or None if it has none."""

    job: ReplicationJob
    state: JobState
    age_s: int | None


def check(facts: Facts) -> Iterator[Finding]:
    """Yield one finding per source, target and kind of trouble, with each distinct error and the oldest replica's age."""
    groups: dict[tuple[NodeName, NodeName, bool], list[_Lag]] = {}
    for source, lag in _lagging_jobs(facts):
        groups.setdefault((source, lag.job.target, bool(lag.state.fail_count)), []).append(lag)
    # Failures come first, because the health watch keeps one finding per source and target.
    for (source, target, _), lags in sorted(groups.items(), key=lambda group: not group[0][2]):
        finding = _finding(source, target, sorted(lags, key=lambda lag: lag.state.last_sync_s))
        is_target_down = _is_down(facts, target) and all(map(_is_interrupted, lags))
        has_restarted = any(facts.started_within(node, CATCH_UP_S) for node in (source, target))
        if unsynced := [lag.job.id for lag in lags if not lag.state.last_sync_s]:  # as after a recovery from `target`
            finding = _warn_of_overwrite(finding, facts, unsynced)
        elif has_restarted and finding.level is Severity.WARNING and all(map(_may_catch_up, lags)):
            is_unexplained = any(lag.state.error.strip().endswith("exit code 255") for lag in lags)
            finding = replace(finding, level=Severity.NOTE, fix=_MAY_CATCH_UP if is_unexplained else CATCHING_UP)
        elif is_target_down:
            finding = replace(finding, fix=None)  # a retry cannot succeed
        remedies = [_TARGET_DOWN.format(target=target)] if is_target_down else _remedies(source, target, lags)
        if finding.level is not Severity.NOTE and remedies:
            finding = replace(finding, fix=join_texts(filter(None, (*remedies, finding.fix)), ". "))
        if diverged := [lag.job.id for lag in lags if _NO_BASE in lag.state.error]:
            fix = _CHECK_OLD_VOLUMES.format(jobs=abbreviate(diverged), n=len(diverged), target=target)
            is_all = len(diverged) == len(lags) and not unsynced
            finding = replace(finding, fix=fix if is_all else join_texts(filter(None, (fix, finding.fix)), ". "))
        yield finding
    yield from _check_unseen_recovery(facts)


def _is_down(facts: Facts, node: NodeName) -> bool:
    members = facts.from_member(facts.members)
    entry = members.nodes.get(node) if members else None
    return entry is not None and not entry.online and node not in facts.members.by_node


def _is_interrupted(lag: _Lag) -> bool:
    return bool(_INTERRUPTED.search(lag.state.error.strip()))


def _warn_of_overwrite(finding: Finding, facts: Facts, jobs: list[str]) -> Finding:
    """Advise on jobs that have not synced yet. A recovery that is not on record may still have happened."""
    source, target = finding.subject.nodes
    is_writable = any(members.quorate for members in facts.members.by_node.values())
    reversed_jobs = {job for disk in facts.views.measures.disks_on(target) for job in disk.jobs}
    if reversed_jobs.issuperset(jobs):
        finding = replace(finding, text=finding.text.format(last=_BEFORE_RECOVERY))
        advice = _OVERWRITES if is_writable else _OVERWRITES_WITHOUT_QUORUM
    else:
        advice = _MAY_OVERWRITE if is_writable else _MAY_OVERWRITE_WITHOUT_QUORUM
    return replace(finding, fix=advice.format(source=source, target=target, job=",".join(jobs)))


def _check_unseen_recovery(facts: Facts) -> Iterator[Finding]:
    """Warn if the bot is on the smaller side of a split. Only the other side can disable a job."""
    views = facts.views
    config = facts.from_member(facts.replication)
    if config is None or not (views.unknown_nodes and views.possible_majority):
        return
    jobs = []
    for job in config.jobs:
        guest = facts.cluster_usage.guests.get(job.guest)
        if guest is None or guest.node not in views.known_nodes or not _is_ha_resource(facts, job.guest):
            continue
        if job.will_run and job.target_from(guest.node) in views.possible_majority:
            jobs.append(job)
    if jobs:
        nodes = ", ".join(views.possible_majority)
        text = _OVERWRITES_ON_RECONNECT.format(nodes=nodes, jobs=", ".join(job.id for job in jobs))
        subject = Subject(views.known_nodes, tuple(sorted({job.guest for job in jobs})))
        yield Finding(Severity.WARNING, text, subject=subject)


def _is_ha_resource(facts: Facts, vmid: int) -> bool:
    ha = facts.from_member(facts.ha)
    return ha is not None and (f"vm:{vmid}" in ha.services or f"ct:{vmid}" in ha.services)


def find_overwriting_jobs(facts: Facts, node: NodeName) -> Iterator[ReplicationJob]:
    """Yield the jobs that may overwrite newer disks on the offline node, now or once HA has recovered their guests."""
    config = facts.from_member(facts.replication)
    for job in config.jobs if config else ():
        guest = facts.cluster_usage.guests.get(job.guest)
        if guest is None or not job.will_run:
            continue
        states = facts.replication_states.by_node.get(NodeName(guest.node))
        will_reverse = guest.node == node and _is_ha_resource(facts, job.guest)
        has_reversed = job.target_from(guest.node) == node and not job.has_synced_from(guest.node, states)
        if will_reverse or has_reversed:
            yield job


def _remedies(source: NodeName, target: NodeName, lags: list[_Lag]) -> list[Text]:
    remedies = (replication_remedy(lag.state.error, source, target) for lag in lags if lag.state.fail_count)
    return [*{advice.render("en"): advice for advice in remedies if advice}.values()]


def _may_catch_up(lag: _Lag) -> bool:
    """Return whether a restart explains the trouble. An error that is not known to pass counts as permanent."""
    failures = lag.state.fail_count
    return not failures or (failures == 1 and _is_interrupted(lag))


def _lagging_jobs(facts: Facts) -> Iterator[tuple[NodeName, _Lag]]:
    """Judge each job by the state on its guest's node, where it runs. Other nodes may hold an outdated one."""
    config, guests = facts.from_member(facts.replication), facts.cluster_usage.guests
    for job in config.jobs if config else ():
        if not job.is_enabled or job.is_being_removed or job.guest not in guests:
            continue
        source = NodeName(guests[job.guest].node)
        states = facts.replication_states.by_node.get(source)
        if states is None or (state := states.by_job.get((job.guest, job.target))) is None:
            continue
        age_s = facts.node_time_s(source, states.asked_at_us) - state.last_sync_s if state.last_sync_s else None
        # A node runs its jobs one after another, so a long transfer delays them all.
        grace_s = state.duration_s + (DAY_S if states.is_busy else HOUR_S)
        is_overdue = age_s is not None and job.max_interval_s is not None and age_s > job.max_interval_s + grace_s
        if state.fail_count or is_overdue:
            yield source, _Lag(job, state, age_s)


def _finding(source: NodeName, target: NodeName, lags: list[_Lag]) -> Finding:
    oldest = lags[0]
    values = {
        "n": len(lags),
        "jobs": abbreviate([lag.job.id for lag in lags]),
        "job": oldest.job.id,
        "source": source,
        "target": target,
        "last": NEVER if oldest.age_s is None else format_age(oldest.age_s),
        "error": oldest.state.short_error,
        "failures": max(lag.state.fail_count for lag in lags),
    }
    is_far_behind = oldest.age_s is not None and oldest.age_s > (oldest.job.max_interval_s or 366 * DAY_S) + DAY_S
    text, fix = (FAILING, READ_LOG) if oldest.state.fail_count else (OVERDUE, CHECK_SCHEDULER)
    if oldest.state.fail_count and len(errors := _distinct_errors(lags)) > 1:
        text, values["errors"] = _FAILING_DIFFERENTLY.with_code(FAILING.code), join_texts(errors, "; ")
    return Finding(
        Severity.BAD if is_far_behind else Severity.WARNING,
        text.format(**values),
        fix.format(**values),
        subject=Subject((source, target), tuple(sorted(lag.job.guest for lag in lags))),
    )


def _unknown(facts: Facts) -> Iterator[str]:
    yield from unread(facts, facts.replication, facts.replication_states, facts.metrics)
    yield from without_status(facts)
    has_no_jobs = facts.from_member(facts.replication) is None
    yield from (node for node in members(facts) if has_no_jobs or facts.started_within(node, CATCH_UP_S))


def _is_lasting(finding: Finding) -> bool:
    # A job fails once whenever its target reboots, and is retried five minutes later.
    is_first_failure = finding.code == FAILING.code and without_evidence(finding.text).values.get("failures") == 1
    return finding.level is Severity.BAD or not is_first_failure


def _distinct_errors(lags: list[_Lag]) -> list[Text]:
    """Quote each error once. Errors that differ only in the guest's own volumes, job ID and times are the same."""
    kinds: dict[str, list[_Lag]] = {}
    for lag in lags:
        job_specific = re.compile(rf"(?<![\d.]){lag.job.guest}(?!\d)|\d{{10}}|^0'?$")
        words = (word for word in lag.state.error.split() if not job_specific.search(word))
        kinds.setdefault(" ".join(words), []).append(lag)
    return [
        _JOB_ERROR.format(jobs=abbreviate([lag.job.id for lag in same]), error=same[0].state.short_error)
        for same in kinds.values()
    ]


FAILING = for_delegates(
    Text(
        "Replication {n:job|jobs} {jobs} from {source} to {target} {n:fails|fail}. Last success: {last}. Error: “{error}”",
        code="replication.failing",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
    Text("The replication of {n:guest|guests} {vmids} fails or is overdue"),
)
_FAILING_DIFFERENTLY = Text(
    "Replication jobs {jobs} from {source} to {target} fail. Last success: {last}. Errors: {errors}"
)
_JOB_ERROR = Text("{jobs}: “{error}”")
_CHECK_OLD_VOLUMES = Text(
    "Retrying does not help {n:job|jobs} {jobs}: the volumes on {target} share no snapshot with the guest's disks. They "
    "may hold newer data or an earlier guest's, so copy off what you need before you remove them or re-create a job"
)
READ_LOG = Text("Read the job's log under {source} → Replication. To retry, on {source}: pvesr schedule-now {job}")
_TARGET_DOWN = Text("{target} is offline. Replication resumes once it is back")
_OVERWRITES = Text(
    "The first sync overwrites the newer data that the recovery left on {target}. To keep that data: {suggestion}"
).suggest("replication disable {job}")
_OVERWRITES_WITHOUT_QUORUM = Text(
    "The first sync overwrites the newer data that the recovery left on {target}. To keep that data, restore "
    "quorum without {target}, then run `replication disable {job}`"
)
_MAY_OVERWRITE = Text(
    "Read the job's log under {source} → Replication. If the guest was recovered from {target}, the job's first "
    "success overwrites the newer data there. To keep that data: {suggestion}"
).suggest("replication disable {job}")
_MAY_OVERWRITE_WITHOUT_QUORUM = Text(
    "If the guest was recovered from {target}, the job's first success overwrites the newer data there. To keep that "
    "data, restore quorum without {target}, then run `replication disable {job}`"
)
_OVERWRITES_ON_RECONNECT = Text(
    "If HA has recovered guests on {nodes}, replication overwrites their newer disks on this side once the network is "
    "repaired. To keep that data, first run `pvesr disable JOB` at the console there. Jobs: {jobs}",
    code="replication.overwrites-on-reconnect",
    traits=FindingTrait.LOSES_DATA | FindingTrait.DATA_RISK,
)
OVERDUE = for_delegates(
    Text(
        "Replication {n:job|jobs} {jobs} from {source} to {target} {n:is|are} overdue. Last success: {last}",
        code="replication.overdue",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
    Text("The replication of {n:guest|guests} {vmids} fails or is overdue"),
)
CHECK_SCHEDULER = Text("On {source}: pvesr status; {log_command}").suggest_log("systemctl status pvescheduler")
CATCHING_UP = Text("This is normal after a node restarts: replication should catch up within minutes")
_MAY_CATCH_UP = Text("A node has just restarted, which can cause this. If the next run fails too, read the job's log")
NEVER = Text("never")
_BEFORE_RECOVERY = Text("before recovery")

CHECK = declare(
    "replication",
    check,
    Topic(
        "replication",
        Text("replication jobs"),
        lambda facts: (facts.replication, facts.replication_states, facts.metrics),
        unknown=_unknown,
    ),
    status=InStatus.ALL,
    rollout=InRollout.WAIT,
    traits=FindingTrait.CAN_FAIL_CHANGE | FindingTrait.ONLY_FOR_ITS_GUESTS | FindingTrait.IMPACT_REDUNDANCY,
    is_on_cards=True,
    alerts=(
        Alert(
            "replication",
            {("source", "target"): (FAILING, OVERDUE)},
            explained_by=lambda parts: (f"{OFF} {parts[1]}", f"daemons {parts[0]} pvescheduler"),
            only_if=_is_lasting,
            resolved=Text("No replication job from {source} to {target} is failing or overdue"),
        ),
        Alert(
            "replication-reconnect",
            {(): (_OVERWRITES_ON_RECONNECT,)},
            resolved=Text("No replicated HA guest is cut off from a possible majority"),
        ),
    ),
)
