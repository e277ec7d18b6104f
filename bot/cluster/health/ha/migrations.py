"""Check for migrations that HA retries without end, as when a rule prefers a node that the guest cannot move to.

HA shuts a container down for the first attempt, and does not start it between the attempts (pve-ha-manager 5.2.8,
PVECT.pm and Manager.pm). It treats a VM that it relocates likewise.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import pairwise

from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import INACTIVE_STATES, Ha
from bot.cluster.health.declaration import EVERYWHERE, Alert, InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.health.task_reads import by_node_clocks, recent_tasks, without_tasks
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory, TaskLogs
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.times.ages import format_age
from bot.core.wording.evidence_links import guest_report, link_evidence

_PREFIXES = {"qmigrate": "vm", "vzmigrate": "ct"}
_STARTS = frozenset({"qmstart", "vzstart"})
_MIN_FAILURES = 5
_MIN_ATTEMPTS_IF_DOWN = 2  # after a migration that someone requested has failed, HA starts the guest again
FAILURES_IN_RUN = 3  # after which a wait for HA gives up
MAX_PAUSE_S = 120  # HA tries again after 10 s (recorded on pve-ha-manager 5.2.0)
_BALANCER_PAUSE_S = 30  # by default, the load balancer waits for three rounds
_MAX_LOGS = 40  # per node

_Histories = Mapping[NodeName, TaskHistory]


@dataclass(frozen=True)
class _Series:
    """The unbroken failed migrations of an HA resource, up to now. `attempts` are newest first, and one may be running."""

    sid: str
    node: NodeName
    history: TaskHistory
    attempts: tuple[TaskEntry, ...]

    @property
    def vmid(self) -> int:
        return int(self.attempts[0].id)

    @property
    def failures(self) -> list[TaskEntry]:
        return [task for task in self.attempts if task.has_failed]

    def continues(self, ha: Ha) -> bool:
        """Return False once HA has let the resource rest. It goes from one attempt to the next within a round."""
        state = ha.display_state(self.sid)
        if state in INACTIVE_STATES or ha.services.get(self.sid, (self.node,))[0] != self.node:
            return False
        return self._is_paced or not (state == "started" or self._was_started_since)

    def is_down(self, ha: Ha, status: str) -> bool:
        """Without a status, go by HA's state: every relocation begins with a shutdown."""
        if status in {"", "unknown"}:
            return ha.display_state(self.sid) == "relocate"
        return status == "stopped"

    @property
    def _was_started_since(self) -> bool:
        starts = (task for task in self.history.tasks if task.type in _STARTS and task.vmid == self.vmid)
        return any(not task.has_failed and task.started_s > self.failures[0].started_s for task in starts)

    @property
    def _is_paced(self) -> bool:
        """Whether the attempts are as far apart as the load balancer's, between which the resource is started."""
        pauses_s = [later.started_s - (earlier.ended_s or 0) for later, earlier in pairwise(self.attempts)]
        return len(self.failures) >= _MIN_FAILURES and min(pauses_s) >= _BALANCER_PAUSE_S


def last_attempts(histories: _Histories, resources: HaResources | None) -> dict[NodeName, list[TaskEntry]]:
    """Return the tasks whose logs `find_loops` may need, by node."""
    attempts: dict[NodeName, list[TaskEntry]] = {}
    for series in _list_series(histories, resources):
        attempts.setdefault(series.node, []).append(series.failures[0])
    return {node: tasks[:_MAX_LOGS] for node, tasks in attempts.items()}


def find_loops(
    histories: _Histories,
    resources: HaResources | None,
    ha: Ha,
    statuses: Mapping[int, str],
    logs: PerNode[TaskLogs],
    min_failures: int = _MIN_FAILURES,
) -> Iterator[Finding]:
    """Yield a Problem for each guest that is stopped meanwhile, and a warning for each that keeps running."""
    for series in _list_series(histories, resources):
        is_down = series.is_down(ha, statuses.get(series.vmid, ""))
        if series.continues(ha) and (is_down or len(series.failures) >= min_failures):
            yield _describe(series, ha, logs.by_node.get(series.node, TaskLogs()), is_down=is_down)


def find_guests_kept_down(facts: Facts, tasks: PerNode[RecentTasks], logs: PerNode[TaskLogs]) -> Iterator[Finding]:
    return filter(keeps_guest_down, _find_in_facts(facts, by_node_clocks(facts, tasks), logs))


def keeps_guest_down(finding: Finding) -> bool:
    return finding.code == _LOOP.code and finding.level is Severity.BAD


def _describe(series: _Series, ha: Ha, logs: TaskLogs, *, is_down: bool) -> Finding:
    node = series.node
    text = (_DOWN if is_down else _LOOP).format(
        kind=series.sid.partition(":")[0].upper(),
        vmid=str(series.vmid),
        node=node,
        n=len(series.failures),
        age=format_age(series.history.asked_at_s - series.failures[-1].started_s),
        error=logs.explain(series.failures[0]),
    )
    level = Severity.BAD if is_down else Severity.WARNING
    finding = Finding(level, text, _FIX.format(node=node), subject=Subject((node,), (series.vmid,)))
    if is_down and node in ha.asked and not ha.disarm:
        return replace(finding, fix=_END_MAINTENANCE.format(node=node), command=f"maintenance leave {node}")
    return link_evidence(finding, guest_report(series.vmid))


def _list_series(histories: _Histories, resources: HaResources | None) -> Iterator[_Series]:
    for node, history in histories.items():
        migrations: dict[str, list[TaskEntry]] = {}
        for task in history.tasks:
            if task.type in _PREFIXES and task.vmid:
                migrations.setdefault(f"{_PREFIXES[task.type]}:{task.id}", []).append(task)
        for sid, tasks in migrations.items():
            series = _Series(sid, node, history, tuple(_take_unbroken(tasks, history.asked_at_s)))
            is_repeated = series.failures and len(series.attempts) >= _MIN_ATTEMPTS_IF_DOWN
            if is_repeated and resources and resources.manages(sid):
                yield series


def _take_unbroken(tasks: list[TaskEntry], now_s: int) -> Iterator[TaskEntry]:
    next_s = now_s
    for task in tasks:
        if task.ended_s is not None and (not task.has_failed or next_s - task.ended_s > MAX_PAUSE_S):
            return
        yield task
        next_s = task.started_s


def _check(facts: Facts) -> Iterator[Finding]:
    return _find_in_facts(facts, recent_tasks(facts), facts.read(TaskLogs))


def _find_in_facts(facts: Facts, histories: _Histories, logs: PerNode[TaskLogs]) -> Iterator[Finding]:
    usage = facts.cluster_usage
    statuses = {vmid: usage.current_state(vmid) for vmid in usage.guests}
    for node, processes in facts.processes.by_node.items():
        if node not in facts.standalone_hosts:
            statuses |= dict.fromkeys(processes.kinds, "running")  # the published status lags behind a start
    return find_loops(histories, facts.from_member(facts.resources), facts.scheduler.status, statuses, logs)


def _task_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    """Ask only the nodes on which HA is moving or starting a resource. The health watch reads all in any case."""
    ha = facts.scheduler.status
    settled = {"started", "ignore", *INACTIVE_STATES}
    busy = {node for sid, (node, _) in ha.services.items() if ha.display_state(sid) not in settled}
    return {node: RecentTasks.ARGV for node in facts.readers if node in busy}


def _log_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    attempts = last_attempts(recent_tasks(facts), facts.from_member(facts.resources))
    return {node: TaskLogs.argv(tasks) for node, tasks in attempts.items()}


def _unknown(facts: Facts) -> Iterator[str]:
    yield from without_tasks(facts)
    if facts.from_member(facts.resources) is None:
        yield EVERYWHERE


_LOOP = Text(
    "HA keeps trying to migrate guest {vmid} away from {node}. {n} attempts have failed, the first {age}: “{error}”",
    code="ha.migration-loop",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_UPKEEP | FindingTrait.SHOWN_TO_DELEGATES,
)
_DOWN = Text(
    "{kind} {vmid} is down while HA keeps trying to migrate it away from {node}. "
    "{n} {n:attempt has|attempts have} failed, the first {age}: “{error}”"
).with_code(_LOOP.code)
_END_MAINTENANCE = Text(
    "It stays down until the migration succeeds or maintenance ends. To start it on {node} again: {suggestion}"
).suggest("maintenance leave {node}")
_FIX = Text("Fix that error, or change the HA rule or maintenance mode that moves the guest away from {node}")

CHECK = declare(
    "ha-migrations",
    _check,
    Topic("ha-migrations", Text("HA migrations"), lambda facts: (facts.read(RecentTasks),), unknown=_unknown),
    reads=(Read(RecentTasks, _task_reads), Read(TaskLogs, _log_reads)),
    status=InStatus.ALL,
    rollout=InRollout.IGNORE,
    alerts=(
        Alert(
            "ha-migration",
            {("vmid",): (_LOOP,)},
            updates_advice=True,
            resolved=Text("HA no longer retries a failed migration of guest {vmid}"),
        ),
    ),
)
