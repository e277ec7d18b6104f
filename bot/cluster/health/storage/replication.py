"""Check for replication jobs that fail, stall or do not run."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import IntEnum, auto
from typing import Any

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
from bot.cluster.health.evidence import with_sentence, without_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.node_logins import LoginTest, find_login, judge_login
from bot.cluster.health.replication_evidence import takes_long
from bot.cluster.pve.remedies import login_remedy, transfer_remedy
from bot.cluster.pve.storage.replication import JobState, ReplicationJob
from bot.core.action import Finding, PerNode, Severity, Subject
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
    r"|Connection (refused|timed out|reset|closed)|No route to host|closed by remote host|Broken pipe"
)
_NO_BASE = "No common base snapshot"  # Replication.pm, find_common_replication_snapshot


# A run whose process lives may just have much to transfer, and a first one has whole disks.
_MAX_FIRST_RUN_S, _MAX_DELAY_S, _MAX_SLOWDOWN = 12 * HOUR_S, 2 * HOUR_S, 10


class _Trouble(IntEnum):
    """Worst first, because the health watch keeps one finding per source and target."""

    FAILED = auto()
    DIED = auto()
    SLOW = auto()
    OVERDUE = auto()


@dataclass(frozen=True)
class _Lag:
    """A job in trouble.

    Attributes:
        age_s: The age of its replica, or None if it has none.
        running_s: The age of its unfinished run, if any.
        cause: What its log says about its error, or "".
    """

    job: ReplicationJob
    state: JobState
    trouble: _Trouble
    age_s: int | None
    running_s: int | None
    cause: str

    @property
    def error(self) -> str:
        return self.cause or self.state.error

    @property
    def quote(self) -> str:
        return self.cause or self.state.short_error


def check(facts: Facts) -> Iterator[Finding]:
    """Yield one finding per source, target and kind of trouble, with each distinct error and the oldest replica's age."""
    groups: dict[tuple[NodeName, NodeName, _Trouble], list[_Lag]] = {}
    for source, lag in _lagging_jobs(facts):
        groups.setdefault((source, lag.job.target, lag.trouble), []).append(lag)
    for (source, target, _), lags in sorted(groups.items(), key=lambda group: group[0][2]):
        login = _test_login(facts, source, target, lags)
        finding = _finding(source, target, sorted(lags, key=lambda lag: lag.state.last_sync_s))
        finding = _with_advice(finding, facts, lags, login)
        sentences = _describe_evidence(facts, source, lags, login)
        yield with_sentence(finding, *sentences) if sentences else finding
    yield from _check_unseen_recovery(facts)


def _test_login(facts: Facts, source: NodeName, target: NodeName, lags: list[_Lag]) -> LoginTest | None:
    """Return the test of the login, unless it works and the jobs' errors are about something else."""
    for lag in lags:
        login = find_login(source, target, lag.state.error, facts.from_member(facts.members))
        if login is None:
            continue
        test = judge_login(login, facts.replication_evidence.logins, facts.views, lag.quote)
        if test and test.has_failed and login.is_default_address:  # every migration begins with this login
            return replace(test, text=join_texts((test.text, _MIGRATIONS_FAIL.format(target=target)), ". "))
        may_be_cause = not lag.cause or login_remedy(lag.cause, source, target)
        if test and (test.has_failed or may_be_cause):
            return test
    return None


def _describe_evidence(facts: Facts, source: NodeName, lags: list[_Lag], login: LoginTest | None) -> list[Text]:
    """Say what the follow-up reads have shown, and which of them failed."""
    evidence = facts.replication_evidence
    first = lags[0]
    sentences = [login.text] if login else []
    if why := evidence.log_error(source, first.state):
        sentences.append(_LOG_UNREAD.format(why=why))
    if first.trouble is _Trouble.SLOW and evidence.is_alive(source, first.job.guest, first.job.target):
        sentences.append(_STILL_RUNS)
    return sentences


def _with_advice(finding: Finding, facts: Facts, lags: list[_Lag], login: LoginTest | None) -> Finding:
    source, target = finding.subject.nodes
    is_target_down = _is_down(facts, target) and all(map(_is_interrupted, lags))
    has_restarted = any(facts.started_within(node, CATCH_UP_S) for node in (source, target))
    unsynced = [lag.job.id for lag in lags if _may_follow_recovery(facts, source, lag)]
    if unsynced:
        finding = _warn_of_overwrite(finding, facts, unsynced)
    elif has_restarted and finding.level is Severity.WARNING and all(map(_may_catch_up, lags)):
        is_unexplained = any(lag.state.error.strip().endswith("exit code 255") for lag in lags)
        finding = replace(finding, level=Severity.NOTE, fix=_MAY_CATCH_UP if is_unexplained else CATCHING_UP)
    elif is_target_down:
        finding = replace(finding, fix=None)  # a retry cannot succeed
    elif all(lag.cause for lag in lags):
        finding = replace(finding, fix=_RETRY.format(source=source, job=lags[0].job.id))

    remedies = [_TARGET_DOWN.format(target=target)] if is_target_down else _remedies(source, target, lags, login)
    if finding.level is not Severity.NOTE and remedies:
        finding = replace(finding, fix=join_texts(filter(None, (*remedies, finding.fix)), ". "))
    if diverged := [lag.job.id for lag in lags if _NO_BASE in lag.state.error]:
        fix = _CHECK_OLD_VOLUMES.format(jobs=abbreviate(diverged), n=len(diverged), target=target)
        is_all = len(diverged) == len(lags) and not unsynced
        finding = replace(finding, fix=fix if is_all else join_texts(filter(None, (fix, finding.fix)), ". "))
    return finding


def _may_follow_recovery(facts: Facts, source: NodeName, lag: _Lag) -> bool:
    """Return whether the job's first success may overwrite newer disks. The job of a new guest cannot."""
    if lag.state.last_sync_s:
        return False
    is_on_record = any(lag.job.id in disk.jobs for disk in facts.views.measures.disks_on(lag.job.target))
    if is_on_record or _NO_BASE in lag.state.error or _is_down(facts, lag.job.target):
        return True
    states = facts.replication_states.by_node[source]
    return not facts.replication_evidence.rules_out_recovery(source, lag.job.guest, states)


def _is_down(facts: Facts, node: NodeName) -> bool:
    members = facts.from_member(facts.members)
    entry = members.nodes.get(node) if members else None
    return entry is not None and not entry.online and node not in facts.members.by_node


def _is_interrupted(lag: _Lag) -> bool:
    return all(_INTERRUPTED.search(error.strip()) for error in (lag.state.error, lag.cause))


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


def _remedies(source: NodeName, target: NodeName, lags: list[_Lag], login: LoginTest | None) -> list[Text]:
    """Put the login's present state before what the errors say about it."""
    errors = [lag.error for lag in lags if lag.trouble is _Trouble.FAILED]
    remedies: list[Text | None] = [login_remedy(error, source, target) for error in errors]
    if login and login.has_failed:
        remedies = [login.fix]
    elif login and login.has_failed is False:
        remedies = [_IF_AGAIN.format(advice=advice) for advice in remedies if advice]
    remedies += [transfer_remedy(error, source, target) for error in errors]
    return [*{advice.render("en"): advice for advice in remedies if advice}.values()]


def _may_catch_up(lag: _Lag) -> bool:
    """Return whether a restart explains the trouble. An error that is not known to pass counts as permanent."""
    failures = lag.state.fail_count
    if lag.trouble is _Trouble.SLOW:
        return False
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
        now_s = facts.node_time_s(source, states.asked_at_us)
        age_s = now_s - state.last_sync_s if state.last_sync_s else None
        trouble = _Trouble.FAILED if state.fail_count else _find_stall(facts, source, job, state, now_s)
        # A node runs its jobs one after another, so a long transfer delays them all.
        grace_s = state.duration_s + (DAY_S if _is_busy(facts, source) else HOUR_S)
        is_overdue = age_s is not None and job.max_interval_s is not None and age_s > job.max_interval_s + grace_s
        if trouble or is_overdue:
            cause = facts.replication_evidence.find_cause(source, job, state)
            yield source, _Lag(job, state, trouble or _Trouble.OVERDUE, age_s, state.running_for_s(now_s), cause)


def _find_stall(facts: Facts, source: NodeName, job: ReplicationJob, state: JobState, now_s: int) -> _Trouble | None:
    if not takes_long(state, now_s):
        return None
    if facts.replication_evidence.is_alive(source, job.guest, job.target) is False:
        return _Trouble.DIED
    limit_s = _MAX_DELAY_S + _MAX_SLOWDOWN * state.duration_s if state.last_sync_s else _MAX_FIRST_RUN_S
    return _Trouble.SLOW if now_s - state.last_try_s > limit_s else None


def _is_busy(facts: Facts, source: NodeName) -> bool:
    for (guest, target), state in facts.replication_states.by_node[source].by_job.items():
        if state.is_running and facts.replication_evidence.is_alive(source, guest, target) is not False:
            return True
    return False


def _finding(source: NodeName, target: NodeName, lags: list[_Lag]) -> Finding:
    oldest = lags[0]
    values = {
        "n": len(lags),
        "jobs": abbreviate([lag.job.id for lag in lags]),
        "job": oldest.job.id,
        "source": source,
        "target": target,
        "last": NEVER if oldest.age_s is None else format_age(oldest.age_s),
        "error": oldest.quote,
        "began": format_age(oldest.running_s or 0),
        "failures": max(lag.state.fail_count for lag in lags),
    }
    is_far_behind = oldest.age_s is not None and oldest.age_s > (oldest.job.max_interval_s or 366 * DAY_S) + DAY_S
    text, fix = _TEXTS[oldest.trouble]
    if oldest.state.fail_count and len(errors := _distinct_errors(lags)) > 1:
        text, values["errors"] = _FAILING_DIFFERENTLY.with_code(FAILING.code), join_texts(errors, "; ")
    return Finding(
        Severity.BAD if is_far_behind else Severity.WARNING,
        text.format(**values),
        fix.format(**values),
        subject=Subject((source, target), tuple(sorted(lag.job.guest for lag in lags))),
    )


def _reads(facts: Facts) -> tuple[PerNode[Any], ...]:
    """Leave out the follow-ups that only explain a finding, which says so itself if they fail."""
    processes = facts.replication_evidence.processes
    return facts.replication, facts.replication_states, facts.metrics, *([processes] if processes.errors else [])


def _unknown(facts: Facts) -> Iterator[str]:
    yield from unread(facts, *_reads(facts))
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
        words = (word for word in lag.error.split() if not job_specific.search(word))
        kinds.setdefault(" ".join(words), []).append(lag)
    return [
        _JOB_ERROR.format(jobs=abbreviate([lag.job.id for lag in same]), error=same[0].quote) for same in kinds.values()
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
_RETRY = Text("To retry, on {source}: pvesr schedule-now {job}")
_IF_AGAIN = Text("If the error returns: {advice}")
_MIGRATIONS_FAIL = Text("A migration to {target} would fail too")
_LOG_UNREAD = Text("The job's log could not be read: {why}")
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
STALLED = for_delegates(
    Text(
        "Replication {n:job|jobs} {jobs} from {source} to {target} {n:has|have} stalled: the run began {began}, and its "
        "process no longer exists. Last success: {last}",
        code="replication.stalled",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
    Text("The replication of {n:guest|guests} {vmids} fails or is overdue"),
)
_SLOW = Text(
    "Replication {n:job|jobs} {jobs} from {source} to {target} {n:is|are} still syncing: the run began {began}. "
    "Last success: {last}"
).with_code(STALLED.code)
_STILL_RUNS = Text("Its process is alive, and the node's other jobs wait for it")
_RESTART_JOB = Text("To retry, on {source}: pvesr schedule-now {job}. If no run begins: {log_command}").suggest_log(
    "systemctl status pvescheduler"
)
_WATCH_PROGRESS = Text(
    "A large transfer can take that long. The job's log under {source} → Replication shows whether it advances. "
    "If not, check `zpool status` on both nodes, and the network between them"
)
CATCHING_UP = Text("This is normal after a node restarts: replication should catch up within minutes")
_MAY_CATCH_UP = Text("A node has just restarted, which can cause this. If the next run fails too, read the job's log")
NEVER = Text("never")
_BEFORE_RECOVERY = Text("before recovery")
_TEXTS = {
    _Trouble.FAILED: (FAILING, READ_LOG),
    _Trouble.DIED: (STALLED, _RESTART_JOB),
    _Trouble.SLOW: (_SLOW, _WATCH_PROGRESS),
    _Trouble.OVERDUE: (OVERDUE, CHECK_SCHEDULER),
}

CHECK = declare(
    "replication",
    check,
    Topic(
        "replication",
        Text("replication jobs"),
        _reads,
        unknown=_unknown,
    ),
    status=InStatus.ALL,
    rollout=InRollout.WAIT,
    traits=FindingTrait.CAN_FAIL_CHANGE | FindingTrait.ONLY_FOR_ITS_GUESTS | FindingTrait.IMPACT_REDUNDANCY,
    is_on_cards=True,
    alerts=(
        Alert(
            "replication",
            {("source", "target"): (FAILING, STALLED, OVERDUE)},
            explained_by=lambda parts: (f"{OFF} {parts[1]}", f"daemons {parts[0]} pvescheduler"),
            only_if=_is_lasting,
            updates_advice=True,
            resolved=Text("No replication job from {source} to {target} is failing or overdue"),
        ),
        Alert(
            "replication-reconnect",
            {(): (_OVERWRITES_ON_RECONNECT,)},
            resolved=Text("No replicated HA guest is cut off from a possible majority"),
        ),
    ),
)
