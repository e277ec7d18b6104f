"""Collect what `overview` shows: from the database where that is current, and otherwise from the nodes."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import TYPE_CHECKING

import structlog

from bot.approvals.request import OPEN, State
from bot.cluster.health.declaration import OFF
from bot.commands import policy
from bot.commands.processor import CommandProcessor
from bot.commands.reads.collectors import Observation
from bot.commands.reads.read_log import LoggedRead, collecting_reads, log_read
from bot.commands.replies.node_problems import find_subject_node, is_quorate_member
from bot.commands.syntax.parser import Command, parse
from bot.core.action import Report, Severity
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.units import MINUTE_US, SECOND_US
from bot.services.monitoring.figures import Figures
from bot.services.monitoring.snapshot import STATUS, HealthSnapshot
from bot.services.overview.action import NAME
from bot.services.overview.faults import DIAGNOSE
from bot.services.overview.guest_search import offer_lookup, search_guests
from bot.services.overview.hourly_facts import (
    STALE_US,
    HourlyFactRepository,
    HourlyFacts,
    catch_up,
    load_hourly_facts,
    read_hourly_facts,
)
from bot.services.overview.report import build_report
from bot.services.overview.state import GuestMatch, OverviewState
from bot.services.overview.stored_verdict import complete_diagnosis, complete_node_report, complete_status, contradicts
from bot.services.requests_command import is_listed

if TYPE_CHECKING:
    from bot.services.monitoring.health_monitor import HealthMonitor

_logger = structlog.get_logger()
_MAX_PARALLEL_READS = 32
_MAX_REQUESTS = 1000
_UNWATCHED_INTERVAL_US = 2 * MINUTE_US  # that of the Home tab
_PUBLISHED_US = 12 * SECOND_US  # pvestatd publishes the guests' states every 10 s
_UNWATCHED_REUSE_US = MINUTE_US  # so that `status` is as current as with the watch's default interval

Permissions = Callable[[str, ClusterName], bool]
"""Return whether the reader may run a command line on a cluster."""


@dataclass(frozen=True)
class OverviewService:
    """Serves the command, the Home tab and the posts.

    Attributes:
        monitor: Reads a cluster on demand, and has the stored snapshots, requests and snoozes. It sends no alert.
        watched: The interval of each watched cluster, in microseconds.
    """

    processor: CommandProcessor
    monitor: HealthMonitor
    hourly_facts: HourlyFactRepository
    watched: Mapping[ClusterName, int]

    def answer(self, command: Command, who: User, _channel: str | None) -> Report:
        """Raise `UserError` if the user may not read the named cluster, or any."""
        names = self._readable(who)
        if command.cluster:
            names = [self.processor.chooser.choose(command.cluster, None, who).name]
            policy.authorize(who, command, command.cluster, self.processor.rules)
        if not names:
            raise UserError(_NONE_READABLE)
        snapshots = self.monitor.snapshots.last()
        hourly_facts = self._load_hourly_facts()
        outdated = {name for name in names if self._is_outdated(name, snapshots.get(name), hourly_facts.get(name))}
        unread = [name for name in names if name not in self.watched or name in outdated]
        with ThreadPoolExecutor(_MAX_PARALLEL_READS, NAME) as pool:
            for name, (snapshot, reads) in zip(unread, pool.map(self._read_now, unread), strict=True):
                for _, read in reads:
                    log_read(read, name)
                if snapshot:
                    snapshots[name] = snapshot
        states = self._load_states(names, snapshots, self.permissions_of(who))
        return build_report(states, with_nodes=bool(command.cluster), is_kept=False)

    def complete_report(self, command: Command, observation: Observation, who: User, report: Report) -> Report:
        """Give `status` and `diagnose` the cluster's whole verdict. Any other read can show that it is outdated."""
        name = observation.cluster.name
        line = " ".join(dict.fromkeys((command.action.name, command.subcommand.name)))
        may_read = not (observation.collector.replays_reads or _is_in_outage(report, observation))
        try:
            if line != STATUS and may_read:
                self._expire_if_contradicted(name, line, report)
            if line not in {STATUS, DIAGNOSE}:
                return self._with_node_problems(command, observation, who, report)
            state = self._load_verdict(name, self.permissions_of(who), may_read=may_read)
        except UserError:  # without the database, the nodes' answers are still worth showing
            state = self._build_state(name, self.permissions_of(who), None, HourlyFacts())
        if line == STATUS:
            return complete_status(report, state)
        return complete_diagnosis(report, state) if line == DIAGNOSE else report

    def _with_node_problems(self, command: Command, observation: Observation, who: User, report: Report) -> Report:
        node = find_subject_node(command, observation, report)
        name = observation.cluster.name
        snapshot = self.monitor.snapshots.last().get(name) if node else None
        if node is None or snapshot is None or self._has_run_since(name, snapshot):  # that run may have been the repair
            return report
        was_out = any(issue.about == f"{OFF} {node}" for issue in snapshot.troubles)
        if was_out and is_quorate_member(node, observation):  # it has returned since that poll
            return report
        state = self._build_state(name, self.permissions_of(who), snapshot, HourlyFacts())
        return complete_node_report(report, node, state)

    def _load_verdict(self, name: ClusterName, may_run: Permissions, *, may_read: bool) -> OverviewState:
        snapshot = self.monitor.snapshots.last().get(name)
        hourly = self._load_hourly_facts().get(name)
        if may_read and self._is_outdated(name, snapshot, hourly):
            current, reads = self._read_now(name)
            for _, read in reads:
                log_read(read, name)
            snapshot = current or snapshot
            hourly = self._load_hourly_facts().get(name)
        return self._build_state(name, may_run, snapshot, hourly or HourlyFacts())

    def _expire_if_contradicted(self, name: ClusterName, line: str, report: Report) -> None:
        hourly = self._load_hourly_facts().get(name)
        if hourly is None or hourly.is_superseded:
            return
        state = self._build_state(name, lambda _line, _name: True, self.monitor.snapshots.last().get(name), hourly)
        if contradicts(report, line, state) and self.hourly_facts.claim(name, hourly.at_us):
            expired = replace(hourly, is_superseded=True, contradicted_us=self.monitor.now_us())
            self.hourly_facts.store(name, hourly.at_us, expired.encode())

    def _is_outdated(self, name: ClusterName, snapshot: HealthSnapshot | None, hourly: HourlyFacts | None) -> bool:
        """Return whether a person who is waiting should get a new read instead of the stored results."""
        if snapshot is None or self._is_stale(name, snapshot):
            return True
        if not snapshot.figures.responding:
            return name not in self.watched
        if hourly is None or hourly.is_superseded or hourly.is_older_than(STALE_US, self.monitor.now_us()):
            return True
        if snapshot.at_us < hourly.contradicted_us <= self.monitor.now_us():
            return True
        if name not in self.watched and self.monitor.now_us() - snapshot.at_us > _UNWATCHED_REUSE_US:
            return True
        return (name not in self.watched or bool(snapshot.slow_faults)) and self._has_run_since(name, snapshot)

    def _has_run_since(self, name: ClusterName, snapshot: HealthSnapshot) -> bool:
        return any(cluster == name for cluster, _, _ in self.hourly_facts.find_last_runs(snapshot.at_us + 1))

    def stored_report(
        self,
        names: Iterable[ClusterName],
        may_run: Permissions,
        *,
        with_nodes: bool = False,
        shown_requests: Collection[str] = (),
    ) -> Report:
        """Contact no node, and state times instead of ages. Repeat none of `shown_requests`, unless it is a fault."""
        allowed = [name for name in names if may_run(NAME, name)]
        states = self._load_states(allowed, self.monitor.snapshots.last(), may_run, shown_requests)
        return build_report(states, with_nodes=with_nodes, is_kept=True)

    def _readable(self, who: User) -> list[ClusterName]:
        return list(filter(partial(self.permissions_of(who), NAME), self.processor.clusters))

    def permissions_of(self, who: User) -> Permissions:
        return self._permissions(lambda command, name: policy.is_authorized(who, command, name, self.processor.rules))

    def permissions_in(self, channel: str) -> Permissions:
        """Keep what only some groups may read to the cluster's own channels, as with any shared report."""
        rules = self.processor.rules

        def is_allowed(command: Command, name: ClusterName) -> bool:
            if not policy.is_open_to_channel(command.action.name, name, channel, rules):
                return False
            for action in policy.governing_actions(command):
                if not policy.is_enabled(action, policy.risk_of(command), name, rules):
                    return False
            groups = policy.requester_groups(command.action.name, command.subcommand.name, name, rules)
            return not groups or channel in self.processor.clusters[name].channels

        return self._permissions(is_allowed)

    def _permissions(self, is_allowed: Callable[[Command, ClusterName], bool]) -> Permissions:
        parse_once = cache(partial(parse, actions=self.processor.actions))

        def may_run(line: str, name: ClusterName) -> bool:
            try:
                command = parse_once(line)
            except UserError:  # another release stored the suggestion
                return False
            return not (self.processor.is_read_only and command.subcommand.change) and is_allowed(command, name)

        return may_run

    def known_guests(self, name: ClusterName) -> dict[int, str]:
        """Return the names by VMID as last seen, without contacting a node."""
        lines = self._load_guest_lists([name], self.monitor.snapshots.last())[name]
        rows = (line.partition(" ") for line in lines.split("\n") if line)
        return {int(vmid): guest for vmid, _, guest in rows}

    def known_silent(self, name: ClusterName) -> list[str]:
        snapshot = self.monitor.snapshots.last().get(name)
        if snapshot is None or self._is_stale(name, snapshot):
            return []
        return [node.name for node in snapshot.figures.nodes if not node.responds]

    def find_guests(self, who: User, query: str, channel: str, limit: int) -> list[GuestMatch]:
        """Search the clusters whose guests the user may list, without contacting a node."""
        may_run = self.permissions_of(who)
        names = [name for name in self.processor.clusters if may_run("guests", name)]
        snapshots = self.monitor.snapshots.last()
        lists = self._load_guest_lists(names, snapshots)
        matches = search_guests(lists, query, self.processor.chooser.known_names(channel or None).default, limit)
        outdated = [name for name in names if self._is_stale(name, snapshots.get(name))]
        lookups = [offer_lookup(name, query) for name in outdated if not (matches and lists[name])]
        return [*matches, *lookups][:limit]

    def _load_guest_lists(
        self, names: Sequence[ClusterName], snapshots: Mapping[str, HealthSnapshot]
    ) -> dict[ClusterName, str]:
        """Fall back on the last hourly read for a cluster that does not respond."""
        hourly_facts = cache(self._load_hourly_facts)
        lists = {}
        for name in names:
            snapshot = snapshots.get(name)
            if snapshot and snapshot.figures.responding:
                lists[name] = snapshot.figures.guest_names
            else:
                lists[name] = hourly_facts().get(name, HourlyFacts()).guest_names
        return lists

    def list_due_refreshes(self) -> dict[str, Callable[[], None]]:
        """Return a job for each watched cluster whose hourly facts are due, or lag behind its last poll.

        Any other cluster that has a snapshot is read once after each of the bot's changes, which Home then shows.
        """
        jobs: dict[str, Callable[[], None]] = {}
        snapshots = self.monitor.snapshots.last()
        hourly_facts = self._load_hourly_facts()
        for name in self.watched.keys() & snapshots.keys():
            figures = snapshots[name].figures
            last = hourly_facts.get(name, HourlyFacts())
            is_due = last.is_due(figures, self.monitor.now_us()) or last.lags_behind(figures)
            if is_due and not self._is_stale(name, snapshots[name]):
                jobs[name] = partial(self._refresh, name, figures)
        now_us = self.monitor.now_us()
        for cluster, _, ended_us in self.hourly_facts.find_last_runs(now_us - _UNWATCHED_INTERVAL_US):
            name = ClusterName(cluster)
            is_shown = name in snapshots and name in self.monitor.clusters and name not in self.watched
            if is_shown and snapshots[name].at_us < ended_us + _PUBLISHED_US <= now_us:
                jobs[name] = partial(self._read_after_change, name)
        return jobs

    def _read_after_change(self, name: ClusterName) -> None:
        self._refresh(name, self.monitor.read_now(name, is_stored=True).figures)

    def refresh_hourly_facts(self, name: ClusterName) -> None:
        """Read them if they are due and no other process is reading them."""
        if snapshot := self.monitor.snapshots.last().get(name):
            self._refresh(name, snapshot.figures)

    def _refresh(self, name: ClusterName, figures: Figures) -> None:
        last = self._load_hourly_facts().get(name, HourlyFacts())
        at_us = self.monitor.now_us()
        is_due = last.is_due(figures, at_us)
        if not (is_due or last.lags_behind(figures)) or not self.hourly_facts.claim(name, last.at_us):
            return
        collector = self.monitor.clusters[name].background_collector()
        if is_due:
            facts = read_hourly_facts(collector, figures, at_us).following(last)
        else:
            facts = catch_up(last, collector, figures)
        self.hourly_facts.store(name, facts.at_us, facts.encode())

    def _load_hourly_facts(self) -> dict[str, HourlyFacts]:
        return load_hourly_facts(self.hourly_facts, self.monitor.now_us())

    def _read_now(self, name: ClusterName) -> tuple[HealthSnapshot | None, list[LoggedRead]]:
        snapshot = None
        with collecting_reads() as reads:
            try:
                # A stored snapshot would postpone the watch's next poll.
                snapshot = self.monitor.read_now(name, is_stored=name not in self.watched)
                self._refresh(name, snapshot.figures)
            except Exception:  # one cluster must not hide the others
                _logger.exception("cluster not read for the overview", cluster=name)
        return snapshot, reads

    def _is_stale(self, name: ClusterName, snapshot: HealthSnapshot | None) -> bool:
        """Allow for one missed poll and a slow one."""
        limit_us = 2 * self.watched.get(name, _UNWATCHED_INTERVAL_US) + MINUTE_US
        return snapshot is None or not -MINUTE_US <= self.monitor.now_us() - snapshot.at_us <= limit_us

    def _load_states(
        self,
        names: Sequence[ClusterName],
        snapshots: Mapping[str, HealthSnapshot],
        may_run: Permissions,
        shown_requests: Collection[str] = (),
    ) -> list[OverviewState]:
        hourly_facts = self._load_hourly_facts()
        requests = list(filter(is_listed, self.monitor.requests.find(OPEN, limit=_MAX_REQUESTS)))
        requests = [
            request for request in requests if request.id not in shown_requests or request.state is State.INDETERMINATE
        ]
        offline_since = self._load_offline_times(names, snapshots)
        states = []
        for name in names:
            state = replace(
                self._build_state(name, may_run, snapshots.get(name), hourly_facts.get(name, HourlyFacts())),
                requests=[request for request in requests if request.cluster == name],
                snoozes=self.monitor.snoozes(name),
                offline_since=offline_since.get(name, {}),
            )
            states.append(state)
        return states

    def _build_state(
        self, name: ClusterName, may_run: Permissions, snapshot: HealthSnapshot | None, hourly: HourlyFacts
    ) -> OverviewState:
        return OverviewState(
            name=name,
            now_us=self.monitor.now_us(),
            permissions=may_run,
            snapshot=snapshot,
            is_watched=name in self.watched,
            is_stale=self._is_stale(name, snapshot),
            hourly=hourly,
            requests=(),
            snoozes=(),
        )

    def _load_offline_times(
        self, names: Sequence[ClusterName], snapshots: Mapping[str, HealthSnapshot]
    ) -> dict[str, dict[str, int]]:
        """Return by cluster and issue since when the watch has seen a node offline."""
        watched = [name for name in names if name in self.watched and name in snapshots]
        affected = [name for name in watched if any(issue.kind == OFF for issue in snapshots[name].troubles)]
        memories = self.monitor.snapshots.states() if affected else {}
        times: dict[str, dict[str, int]] = {}
        for name in memories.keys() & affected:
            entries = [entry for incident in memories[name].incidents for entry in incident.lines]
            times[name] = {entry.trouble.about: entry.since_us for entry in entries if entry.over_us is None}
        return times


def _is_in_outage(report: Report, observation: Observation) -> bool:
    """Return whether the reply is too urgent to wait for further reads, which may hang."""
    if report.data.get("quorate") is False:
        return True
    return report.level in {Severity.BAD, Severity.UNKNOWN} and bool(observation.collector.silent_nodes())


_NONE_READABLE = Text("The policy does not let you read any cluster. Ask the bot's administrator.")
