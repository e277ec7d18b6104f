"""Poll watched clusters and announce incidents; refresh other clusters on demand."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace

import structlog

from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State
from bot.cluster.host.services import PMXCFS
from bot.commands.cluster import Cluster
from bot.commands.policy import Rule, is_enabled
from bot.commands.reads.followups import INTERACTIVE
from bot.core.action import Risk
from bot.core.bmc import BmcState
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName, NodeName
from bot.core.times.windows import is_within
from bot.core.units import MINUTE_US, SECOND_US
from bot.services.clock import host_clock
from bot.services.measures.record import with_measures
from bot.services.monitoring import early_polls, orphaned_alerts, sightings, snapshot
from bot.services.monitoring.button_trials import ButtonTrials
from bot.services.monitoring.contact import Contact
from bot.services.monitoring.flapping import follow_failures
from bot.services.monitoring.incidents import (
    Incident,
    MonitorState,
    expected_issues,
    transition_events,
    update_incidents,
)
from bot.services.monitoring.network_alert import CHANNEL_PREFIX, Fleet, cluster_of, follow_recurrences, ledger_events
from bot.services.monitoring.node_impact import add_impacts
from bot.services.monitoring.node_power import add_power
from bot.services.monitoring.open_runs import find_open_runs, find_planned_outage, find_power_offs
from bot.services.monitoring.planned_outage import RETURNED
from bot.services.monitoring.repository import MonitorLease, SnapshotRepository
from bot.services.monitoring.run_effects import active_steps
from bot.services.monitoring.shutdowns import follow_shutdowns
from bot.services.monitoring.snapshot import HealthIssue, HealthSnapshot
from bot.services.monitoring.snoozed_alerts import apply_snoozes
from bot.services.monitoring.snoozes import Snooze, is_snoozed
from bot.services.monitoring.stopped_guests import follow_guests, list_stopped
from bot.services.monitoring.unstable_link import count_drops, is_unstable
from bot.services.monitoring.witnesses import OVERDUE_US, Witnesses
from bot.services.periodic import JOB_FAILED

log = structlog.get_logger()
STALE_AFTER_S = 120.0
ENDED = (State.SUCCEEDED, State.FAILED, State.ABORTED, State.RECONCILED)
MAX_RECENT_REQUESTS = 20
_EARLIER_MESSAGES_MAX = 5
_LATE_MESSAGES_MAX = 5
_BMC_HEAD_START_US = 8 * SECOND_US
_SLOW_POLL_S = 60  # with rarer polls, the answer of a slow BMC expires before the next one


class MessageNotEditableError(UserError):
    """Slack will never accept an edit of an incident's message."""


@dataclass(frozen=True)
class WatchSettings:
    """The `[clusters.<name>.watch]` table.

    Attributes:
        hours: When minor findings are posted; "" means always.
        mentions: The Slack IDs of the users and user groups that a severe alert mentions.
    """

    channel: str
    every_s: float = 60
    hours: str = ""
    mentions: tuple[str, ...] = ()

    @property
    def every_us(self) -> int:
        return round(self.every_s * SECOND_US)


IncidentNotifier = Callable[[str, str, Incident], str]
"""Post or update an incident's message, given channel and cluster. Return its ts or raise `UserError`.

A `MessageNotEditableError` makes the monitor post a new message.
"""


@dataclass
class HealthMonitor:
    """The poller of cluster health.

    Attributes:
        seen: Called after each poll.
        why: The error that currently blocks polling or alerting, by cluster.
        rules: The policy, which decides what an alert shows and offers.
        snoozes: Returns a cluster's unexpired snoozes and acknowledgements.
        heartbeats: By cluster, returns the silent nodes, each with the time from which it counts as lost.
        hosts_of: Returns the host keys of a cluster's nodes.
        end_dismissals: Ends the dismissals of a cluster's running guests that predate the poll.
    """

    clusters: Mapping[ClusterName, Cluster]
    watched: Mapping[ClusterName, WatchSettings]
    snapshots: SnapshotRepository
    requests: RequestRepository
    notify: IncidentNotifier
    now_us: Callable[[], int]
    seen: Callable[[], object] = lambda: None
    why: dict[str, Text] = field(default_factory=dict)
    rules: Sequence[Rule] = ()
    snoozes: Callable[[str], Sequence[Snooze]] = lambda _cluster: ()
    heartbeats: Mapping[ClusterName, Callable[[], Mapping[NodeName, int]]] = field(default_factory=dict, kw_only=True)
    hosts_of: Callable[[str], Collection[str]] = field(default=lambda _cluster: (), kw_only=True)
    end_dismissals: Callable[[str, Collection[str], int], None] = field(default=lambda *_: None, kw_only=True)
    buttons: ButtonTrials = field(default_factory=ButtonTrials, kw_only=True)
    _schedules: dict[str, early_polls.Schedule] = field(default_factory=dict, init=False)
    _unreleased: dict[str, MonitorLease] = field(default_factory=dict, init=False)
    _unwatched_at_start: set[str] | None = field(default=None, init=False)
    _bmc_asked: dict[ClusterName, set[NodeName]] = field(default_factory=dict, init=False)

    def refresh(self, name: ClusterName) -> None:
        """Replace a stale snapshot. Incidents are not updated, because that needs consecutive polls."""
        lease = self._take(name, round(STALE_AFTER_S * SECOND_US))
        if lease is not None:
            try:
                now, _, _ = self._apply_outage(lease, self._take_snapshot(name))
                self.snapshots.keep(lease, now)
            finally:
                self._release(lease)
            self.seen()

    def read_now(self, name: ClusterName, *, is_stored: bool) -> HealthSnapshot:
        """Take a snapshot for a user who is waiting. The read holds no lease and updates no incident."""
        unleased = MonitorLease(name, 0, self.snapshots.states().get(name, MonitorState()))
        now, _, _ = self._apply_outage(unleased, self._take_snapshot(name, is_awaited=True))
        if is_stored:
            with self._leased(name) as lease:
                if lease:
                    self.snapshots.keep(lease, now)
        return now

    def watch(self, name: ClusterName) -> None:
        """Poll a cluster if it is due and no other replica is polling it. Record errors in `why`."""
        watched = self.watched[name]
        with self._recording_errors(name):
            if lease := self._take(name, watched.every_us):
                try:
                    if not early_polls.must_postpone(lease.memory, self.now_us(), watched.every_us):
                        self._poll(lease, watched)
                finally:
                    self._release(lease)
            elif name in self.why:
                # Another replica may win every poll, so only the stored incidents can show that the error is over.
                with self._leased(name) as lease:
                    if lease:
                        self._notify(lease, watched)

    def check_heartbeat(self, name: ClusterName) -> None:
        """Poll at once if a node has just been lost. Until then, this does not touch the database."""
        schedule = self._schedule(name)
        if self._cut_off_since(name):
            schedule.cut_off_us = self.now_us()
        losses = self._losses(name)
        self._start_bmc_reads(name, losses)
        schedule.handled &= losses
        due = early_polls.due_losses(losses - schedule.handled, self.now_us())
        if not due or schedule.is_paused(self.now_us()):
            return
        with self._recording_errors(name):
            try:
                self._poll_early(name, due)
            except Exception:
                schedule.note_failure(self.now_us())
                raise

    def tend_alerts(self) -> None:
        """Update the alerts that belong to no watched cluster: those of a channel, and orphaned ones."""
        states = self.snapshots.states()
        channels = {state.contact.channel for state in states.values() if _concerns_channel(state.contact)}
        orphans = {}
        for name, state in states.items():
            if name in self.watched:
                continue
            if not (state.incidents or state.judged_us):
                self.why.pop(name, None)  # another replica has finished the work
            elif name.startswith(CHANNEL_PREFIX):
                channels.add(name.removeprefix(CHANNEL_PREFIX))
            else:
                orphans[name] = state
        if self._unwatched_at_start is None:
            self._unwatched_at_start = set(orphans)
        for name, state in orphans.items():
            if name in self._unwatched_at_start or orphaned_alerts.is_abandoned(state, self.now_us()):
                with self._recording_errors(name), self._leased(name) as lease:
                    if lease:
                        self._close_alerts(lease)
                        self._unwatched_at_start.discard(name)
        for channel in sorted(channels):
            self._update_network_alert(channel)

    @contextmanager
    def _leased(self, name: str) -> Iterator[MonitorLease | None]:
        lease = self._take(name, 0)
        try:
            yield lease
        finally:
            if lease:
                self._release(lease)

    def _take(self, name: str, every_us: int) -> MonitorLease | None:
        if unreleased := self._unreleased.pop(name, None):
            self._release(unreleased)
        return self.snapshots.take(name, every_us)

    def _release(self, lease: MonitorLease) -> None:
        """If the database fails, try again before the next poll, which would otherwise wait for the lease to expire."""
        try:
            self.snapshots.release(lease)
        except Exception:
            self._unreleased[lease.cluster] = lease
            raise

    def _poll_early(self, name: ClusterName, due: Sequence[early_polls.Loss]) -> None:
        watched = self.watched[name]
        schedule = self._schedule(name)
        with self._leased(name) as lease:
            if lease is None:
                return  # try again, because the poll under way may have begun too soon
            memory = lease.memory
            schedule.membership_timeout_us = memory.contact.membership_timeout_us
            # A poll that failed may have been stored, but not announced.
            is_needed = schedule.failures or any(loss.awaits_poll(memory) for loss in due)
            if is_needed and early_polls.may_poll_early(memory, watched.every_us):
                self._poll(lease, watched, is_early=self.now_us() - memory.judged_us < watched.every_us)
        schedule.note_handled(due)

    def _schedule(self, name: str) -> early_polls.Schedule:
        return self._schedules.setdefault(name, early_polls.Schedule())

    def _losses(self, name: ClusterName) -> set[early_polls.Loss]:
        if name not in self.heartbeats:
            return set()
        node_count = len(self.clusters[name].nodes.names)
        return self._schedule(name).list_losses(self.heartbeats[name](), self.watched[name].every_us, node_count)

    def _silent_since(self, name: ClusterName) -> dict[str, int]:
        starts = early_polls.silent_since(self.heartbeats[name]() if name in self.heartbeats else {})
        return {node: since_us for node, since_us in starts.items() if self.now_us() - since_us >= OVERDUE_US}

    def _cut_off_since(self, name: ClusterName) -> int:
        """Return since when no node has answered its heartbeat, or 0."""
        starts = self._silent_since(name)
        return max(starts.values()) if starts and len(starts) == len(self.clusters[name].nodes.names) else 0

    def _start_bmc_reads(self, name: ClusterName, losses: set[early_polls.Loss]) -> None:
        """Ask ahead of the poll, which does not wait for a slow BMC."""
        bmcs = self.clusters[name].bmcs
        if bmcs is None:
            return
        soon_us = self.now_us() + _BMC_HEAD_START_US
        nodes = {loss.node for loss in losses if loss.node and loss.due_us <= soon_us and loss.node in bmcs.configured}
        if new_nodes := nodes - self._bmc_asked.get(name, set()):
            bmcs.start_reads(dict.fromkeys(new_nodes, BmcState.DETAILS), is_fresh=False)
        self._bmc_asked[name] = nodes

    @contextmanager
    def _recording_errors(self, name: str) -> Iterator[None]:
        try:
            yield
        except UserError as refused:
            log.warning("health watch stalled", cluster=name, reason=str(refused))
            self.why[name] = refused.text
        except Exception:
            self.why[name] = JOB_FAILED
            raise

    def _poll(self, lease: MonitorLease, watched: WatchSettings, *, is_early: bool = False) -> None:
        name = ClusterName(lease.cluster)
        if orphaned_alerts.is_of_other_cluster(lease.memory, self.hosts_of(name)):
            lease = self._close_alerts(lease)
        before = lease.memory
        self._schedule(name).membership_timeout_us = before.contact.membership_timeout_us
        silent_since = self._silent_since(name)  # a node may be back by the end of the poll that missed it
        now, is_in_outage, returned = self._apply_outage(lease, self._take_snapshot(name))
        now, shutdowns = follow_shutdowns(before.shutdowns, now)
        nodes = self.clusters[name].nodes.names if now.observed else ()
        witnesses = Witnesses(before, now, nodes, silent_since | self._silent_since(name), watched.every_us)
        snoozes = self.snoozes(name)
        held = self._held_keys(name, witnesses, snoozes) | _too_recent_keys(before, now)
        lease = self._with_sightings(lease, now, held, is_early=is_early)
        memory = self._evaluate(lease, now, is_in_outage=is_in_outage).memory
        suspected = sightings.suspected_after(before, memory, witnesses)
        missed = sightings.missed_after(before, memory, witnesses)
        contact = self._contact(name, witnesses, is_held=not _silence_keys(witnesses, snoozes).isdisjoint(suspected))
        contact = replace(contact, drops=count_drops(before, now, snoozes))
        ahead_us = early_polls.time_ahead_us(before, now.at_us, watched.every_us)
        if contact.open_silence or before.contact.open_silence:  # keep the early polls for real failures
            ahead_us = min(ahead_us, before.ahead_us)
        intended = (*(key for key in memory.meant if key.split()[0] != RETURNED), *returned)
        memory = replace(memory, meant=intended, suspected=suspected, missed=missed, ahead_us=ahead_us, contact=contact)
        memory = replace(memory, shutdowns=shutdowns)
        lease = replace(lease, memory=memory)
        if not self.snapshots.keep(lease, now, [*transition_events(name, before, memory)]):
            return
        self.seen()
        if now.observed and now.observed.guests.running:
            self.end_dismissals(name, now.observed.guests.running, now.at_us)
        memory = apply_snoozes(memory, snoozes, now)
        if not contact.held_silence:  # otherwise the open alerts keep what was last known
            memory = follow_failures(memory, now)
            memory = add_impacts(add_power(memory, now), now, self._cluster(name), self.rules)
        self._notify(replace(lease, memory=memory), watched)
        if _concerns_channel(contact) or _concerns_channel(before.contact):
            self._update_network_alert(watched.channel)

    def _with_sightings(
        self, lease: MonitorLease, now: HealthSnapshot, held: Collection[str], *, is_early: bool
    ) -> MonitorLease:
        """Select what this poll may confirm: a dead node, and what was first seen a whole interval ago."""
        name = ClusterName(lease.cluster)
        witnessed = early_polls.witnessed_issues(lease.memory, now, self._losses(name))
        latest_us = now.at_us - self.watched[name].every_us
        earlier = {key: at_us for key, at_us in lease.memory.suspected.items() if not is_early or at_us <= latest_us}
        suspected = {key: at_us for key, at_us in {**earlier, **witnessed}.items() if key not in held}
        # On a link that keeps dropping, the polls after a reconnection may be the only ones that see anything.
        missed = () if is_early and not lease.memory.contact.open_silence else lease.memory.missed
        return replace(lease, memory=replace(lease.memory, suspected=suspected, missed=missed))

    def _held_keys(self, name: ClusterName, witnesses: Witnesses, snoozes: Sequence[Snooze]) -> set[str]:
        """Return the issues that may be due to the bot's network, as a short interruption or one of several clusters."""
        silence = witnesses.silence
        if silence is None or silence.ended_us or not silence.is_lasting:
            return witnesses.doubtful_keys()
        if _silence_keys(witnesses, snoozes) and self._fleet().holds_back(name, silence, witnesses.every_us):
            return {issue.about for issue in witnesses.current.troubles if snapshot.follows_from_outage(issue)}
        return set()

    def _contact(self, name: ClusterName, witnesses: Witnesses, *, is_held: bool) -> Contact:
        silence = witnesses.silence
        return Contact(
            channel=self.watched[name].channel,
            every_us=witnesses.every_us,
            hosts=tuple(sorted(self.hosts_of(name))),
            membership_timeout_us=self._schedule(name).membership_timeout_us,
            absent=witnesses.absent,
            silence=replace(silence, is_held=is_held) if silence and not silence.ended_us else silence,
        )

    def _fleet(self) -> Fleet:
        silent_since = {str(name): self._cut_off_since(name) for name in self.heartbeats}
        return Fleet(self.snapshots.states(), silent_since, self.now_us())

    def _update_network_alert(self, channel: str) -> None:
        """If another thread or replica is at it, `tend_alerts` catches up."""
        name = CHANNEL_PREFIX + channel
        with self._recording_errors(name), self._leased(name) as lease:
            if lease is None:
                return
            updated = replace(lease, memory=self._fleet().update_alerts(channel, lease.memory))
            if self.snapshots.keep(updated, events=[*ledger_events(lease.memory, updated.memory)]):
                memory = follow_recurrences(updated.memory, self.now_us())
                self._notify(replace(lease, memory=memory), self._channel_settings(channel, memory))

    def _channel_settings(self, channel: str, memory: MonitorState) -> WatchSettings:
        """Include the clusters whose next poll adds them to the message, because that edit notifies nobody."""
        pending = [incident for incident in memory.incidents if incident.unannounced or not incident.ts]
        named = {cluster_of(line) for incident in pending for line in incident.lines}
        mentions: list[str] = []
        hours = set()
        for name, watched in self.watched.items():
            if watched.channel == channel and (name in named or self._cut_off_since(name)):
                mentions += watched.mentions
                hours.add(watched.hours)
        return WatchSettings(channel, hours=min(hours, default=""), mentions=tuple(dict.fromkeys(mentions)))

    def _close_alerts(self, lease: MonitorLease) -> MonitorLease:
        """End all incidents, and keep those whose messages are still to be edited."""
        memory = orphaned_alerts.close_incidents(lease.memory, self.now_us())
        events = [*transition_events(lease.cluster, lease.memory, memory)]
        lease = replace(lease, memory=memory)
        if not self.snapshots.keep(lease, events=events):
            return lease
        with self._recording_errors(lease.cluster):
            for incident in memory.incidents:
                for ts in filter(None, (incident.ts, *_unretired(incident))):
                    self._edit_orphan(lease, replace(incident, ts=ts))
            lease = replace(lease, memory=MonitorState())
            self.snapshots.keep(lease)
            self.why.pop(lease.cluster, None)
        return lease

    def _edit_orphan(self, lease: MonitorLease, incident: Incident) -> None:
        """Search the configured channels if need be, because 0.7.0 did not store that of a message."""
        channels = [lease.memory.contact.channel, *(watched.channel for watched in self.watched.values())]
        channels += sorted(channel for cluster in self.clusters.values() for channel in cluster.channels)
        for channel in dict.fromkeys(filter(None, channels)):
            with suppress(MessageNotEditableError):
                self.notify(channel, lease.cluster, incident)
                return
        log.warning("orphaned alert not found", cluster=lease.cluster)

    def _cluster(self, name: str) -> Cluster:
        return with_measures(self.clusters[ClusterName(name)], self.requests)

    def _take_snapshot(self, name: ClusterName, *, is_awaited: bool = False) -> HealthSnapshot:
        at_us = self.now_us()
        collector = self._cluster(name).background_collector()
        if is_awaited:
            collector = replace(collector, cache_policy=INTERACTIVE)
        if name in self.watched and self.watched[name].every_s > _SLOW_POLL_S:
            collector = replace(collector, awaits_bmcs=True)
        facts = collector.gather(snapshot.Facts, snapshot.followup_reads)
        runs = [*find_open_runs(self.requests, name), *find_power_offs(self.requests, name)]
        built = snapshot.with_reader_errors(snapshot.build_snapshot(facts, at_us, runs), collector.reader_errors)
        if built.observed and (conf := facts.views.file):
            self._schedule(name).membership_timeout_us = early_polls.membership_timeout_us(conf.timeouts)
        built = replace(built, troubles=tuple(self._without_disabled_fix(issue, name) for issue in built.troubles))
        is_changing = any(run.state is State.RUNNING for run in runs)
        return self.buttons.apply(name, built, collector.verdicts(facts), is_changing=is_changing)

    def _apply_outage(self, lease: MonitorLease, now: HealthSnapshot) -> tuple[HealthSnapshot, bool, tuple[str, ...]]:
        """Return the snapshot, whether a planned outage is in effect, and the keys of the nodes that have been back."""
        outage = find_planned_outage(self.requests, ClusterName(lease.cluster))
        if outage is None or outage.is_overtaken(now.mute):
            return now, False, ()
        outage = replace(outage, can_power_on=now.can_power_on)
        returned = outage.returned_keys(now.at_us, now.mute, lease.memory.meant)
        is_in_effect = outage.is_in_effect(now.mute, returned)
        return snapshot.with_outage(now, outage.finding, is_in_effect=is_in_effect), is_in_effect, returned

    def _without_disabled_fix(self, issue: HealthIssue, cluster: ClusterName) -> HealthIssue:
        action = "logs" if issue.command.startswith("tasks log ") else issue.command.partition(" ")[0]
        risks = (Risk.READ,) if action == "logs" else (Risk.CHANGE, Risk.DESTRUCTIVE)
        is_offered = any(is_enabled(action, risk, cluster, self.rules) for risk in risks)
        if "--fence" in issue.command.split():
            is_offered = is_offered and is_enabled("power", Risk.DESTRUCTIVE, cluster, self.rules)
        if action == "daemon" and not is_offered and is_enabled("logs", Risk.READ, cluster, self.rules):
            return replace(issue, command=_logs_command(issue))
        return issue if is_offered else replace(issue, command="")

    def _evaluate(self, lease: MonitorLease, current: HealthSnapshot, *, is_in_outage: bool = False) -> MonitorLease:
        """Update the incidents, excusing the effects of a run in progress and issues that a plan predicted."""
        # In this order, so that a run that ends between the two queries is not missed.
        running = self.requests.find((State.RUNNING,), cluster=lease.cluster)
        latest_us = self.now_us() + MINUTE_US  # a later end predates a reset of the clock
        ended = [
            request
            for request in self._finished_requests(lease.cluster)
            if min(lease.memory.judged_us, current.at_us) <= (request.ended_us or 0) <= latest_us
        ]
        just_ended = [request for request in ended if (request.ended_us or 0) >= current.at_us]
        steps = [step for request in (*running, *just_ended) for step in active_steps(request, current)]
        expected = expected_issues([request.plan for request in ended if _is_done(request)])

        def is_excused(issue: HealthIssue) -> bool:
            return (is_in_outage and snapshot.follows_from_outage(issue)) or any(step.explains(issue) for step in steps)

        followed = follow_guests(lease.memory, current)
        stopped = list_stopped(current)
        expected |= {key for key, guest in stopped.items() if guest not in followed}
        meant = tuple(key for key in lease.memory.meant if stopped.get(key) not in followed)
        memory = replace(lease.memory, meant=meant, running_guests=followed)
        return replace(lease, memory=update_incidents(memory, current, expected, is_excused))

    def _finished_requests(self, cluster: str) -> list[Request]:
        return self.requests.find(ENDED, cluster=cluster, limit=MAX_RECENT_REQUESTS)

    def _notify(self, lease: MonitorLease, watched: WatchSettings) -> None:
        """Deliver each incident on its own, new alerts first, and update `why`.

        During quiet hours only severe issues are posted. An incident that ends before it may be posted is skipped.
        """
        is_quiet = bool(watched.hours) and not is_within(watched.hours, host_clock(self.now_us)())
        errors: list[Text] = []
        has_delivered = False
        for incident in sorted(filter(_is_pending, lease.memory.incidents), key=_urgency):
            if not self.snapshots.keep(lease):
                return  # the replica that took the lease delivers the rest
            try:
                updated = self._deliver(lease.cluster, incident, watched, is_quiet=is_quiet)
                has_delivered |= updated is not incident
            except UserError as refused:
                log.warning("alert not delivered", cluster=lease.cluster, reason=str(refused))
                errors.append(refused.text)
                updated = _as_overdue(incident)
            except Exception:
                log.exception("alert delivery failed", cluster=lease.cluster)
                errors.append(JOB_FAILED)
                updated = _as_overdue(incident)
            lease = replace(lease, memory=_replace_incident(lease.memory, incident, updated))
        for incident in filter(_unretired, lease.memory.incidents):
            if not self.snapshots.keep(lease):
                return
            updated = self._retire_earlier(lease.cluster, incident, watched)
            lease = replace(lease, memory=_replace_incident(lease.memory, incident, updated))
        self.snapshots.keep(replace(lease, memory=_drop_resolved(lease.memory)))
        if errors:
            self.why[lease.cluster] = errors[0]
        elif has_delivered or not any(map(_is_overdue, lease.memory.incidents)):
            self.why.pop(lease.cluster, None)

    def _deliver(self, cluster: str, incident: Incident, watched: WatchSettings, *, is_quiet: bool) -> Incident:
        """Return the incident as delivered, or the same object if it must wait for the end of the quiet hours."""

        def send(message: Incident) -> Incident:
            return replace(message, ts=self.notify(watched.channel, cluster, message), is_told=True)

        is_severe = any(issue.is_severe for issue in incident.unannounced)
        if is_severe or (incident.unannounced and not is_quiet):
            return send(_as_new_message(incident, watched.mentions if is_severe else ()))
        if incident.ts:
            with suppress(MessageNotEditableError):
                return incident if incident.is_told else send(incident)
        shown = [line for line in incident.lines if not line.is_snoozed]
        if not shown:
            return replace(incident, is_told=True)  # a snoozed problem posts nothing
        if is_quiet and not any(line.trouble.is_severe for line in shown):
            return incident
        return send(_as_new_message(incident, ()))

    def _retire_earlier(self, cluster: str, incident: Incident, watched: WatchSettings) -> Incident:
        """Make the replaced messages point to the current one. After a failure, the next poll tries again."""
        for ts in _unretired(incident):
            try:
                with suppress(MessageNotEditableError):
                    self.notify(watched.channel, cluster, replace(incident, ts=ts, replaced_by=incident.ts))
            except UserError as refused:
                log.warning("replaced alert not edited", cluster=cluster, reason=str(refused))
                break
            incident = replace(incident, retired=(*incident.retired, ts))
        return incident


def _concerns_channel(contact: Contact) -> bool:
    """Return whether a cluster may belong in an alert about the bot's network."""
    return bool(contact.held_silence) or is_unstable(contact)


def _too_recent_keys(memory: MonitorState, current: HealthSnapshot) -> set[str]:
    """Return the issues that have not lasted long enough to alert."""
    keys = set()
    for issue in current.troubles:
        if 0 <= current.at_us - memory.suspected.get(issue.about, current.at_us) < issue.delay_us:
            keys.add(issue.about)
    return keys


def _silence_keys(witnesses: Witnesses, snoozes: Sequence[Snooze]) -> set[str]:
    """Return the issues that would alert. A snooze in advance covers the loss of all nodes only for a single host."""
    if len(witnesses.nodes) == 1 and any(snooze.is_for_cluster or snooze.node for snooze in snoozes):
        return set()
    return {issue.about for issue in witnesses.member_issues if not is_snoozed(issue, snoozes)}


def _unretired(incident: Incident) -> list[str]:
    return [ts for ts in incident.earlier if ts not in incident.retired]


def _is_pending(incident: Incident) -> bool:
    return bool(incident.unannounced) or _is_overdue(incident) or bool(incident.ts and not incident.is_told)


def _urgency(incident: Incident) -> tuple[bool, bool]:
    return not incident.unannounced, not any(issue.is_severe for issue in incident.unannounced)


def _as_overdue(incident: Incident) -> Incident:
    """Mark an alert that could not be posted, so that it still arrives if the incident ends first."""
    if incident.ts:
        return incident
    return replace(incident, lines=tuple(replace(line, is_due=not line.is_snoozed) for line in incident.lines))


def _is_overdue(incident: Incident) -> bool:
    return not incident.ts and any(line.is_due for line in incident.lines)


def _as_new_message(incident: Incident, mentions: tuple[str, ...]) -> Incident:
    recent = (*incident.earlier, incident.ts)[-_EARLIER_MESSAGES_MAX:] if incident.ts else ()
    earlier = tuple(dict.fromkeys((*_unretired(incident), *recent)))
    lines = tuple(replace(line, is_due=False) for line in incident.lines)
    return replace(incident, lines=lines, ts="", mentions=mentions, earlier=earlier, retired=())


def _is_done(request: Request) -> bool:
    return request.state is State.SUCCEEDED or (request.state is State.RECONCILED and request.did is True)


def _replace_incident(memory: MonitorState, old: Incident, new: Incident) -> MonitorState:
    return replace(memory, incidents=tuple(new if incident is old else incident for incident in memory.incidents))


def _drop_resolved(memory: MonitorState) -> MonitorState:
    """Forget resolved incidents that need no message, and the oldest that were never posted. The ledger has them."""
    resolved = [incident for incident in memory.incidents if incident.over_us is not None]
    late = [*filter(_is_overdue, resolved)][-_LATE_MESSAGES_MAX:]
    unedited = [incident for incident in resolved if (incident.ts and not incident.is_told) or _unretired(incident)]
    left = tuple(incident for incident in memory.incidents if incident.over_us is None or incident in late + unedited)
    return replace(memory, incidents=left)


def _logs_command(issue: HealthIssue) -> str:
    """Return the command that shows the log of the service which the issue's `daemon` command repairs."""
    node = issue.command.split()[-1]
    units = [PMXCFS] if issue.kind == "files" else issue.subjects[1:]
    return f"logs {node} --unit {units[0]}" if units else f"logs {node}"
