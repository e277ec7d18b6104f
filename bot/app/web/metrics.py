"""Prometheus metrics, documented in docs/monitoring.md."""

from __future__ import annotations

from functools import partial

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

from bot.approvals.request import Request, State
from bot.core.events import Event
from bot.core.units import SECOND_US

RUN_END_STATES = frozenset({State.SUCCEEDED, State.FAILED, State.ABORTED, State.INDETERMINATE})
ACK_BUCKETS_S = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 1.5, 3)  # Slack waits for 3 s
APPROVAL_BUCKETS_S = (60, 300, 900, 3600, 4 * 3600, 24 * 3600, 7 * 24 * 3600)


class Metrics:
    """One instance's metrics, in their own registry so that instances in one process do not share counts."""

    def __init__(self) -> None:
        self.registry = CollectorRegistry()
        self._count()
        gauge = partial(Gauge, registry=self.registry)
        self.amiss = gauge("pve_cluster_bot_amiss", "1 while a part does not do its work", ["part"])
        self.requests = gauge("pve_cluster_bot_requests", "Requests that are not over", ["state"])
        self.outbox_behind = gauge("pve_cluster_bot_outbox_behind", "Messages that Slack has not taken yet")
        self.connections = gauge("pve_cluster_bot_database_connections", "Connections to the database", ["use"])
        self.feed_behind = gauge(
            "pve_cluster_bot_feed_behind", "Events of the ledger that a feed has not sent yet", ["feed"]
        )
        self.watch_age = gauge(
            "pve_cluster_bot_watch_age_seconds", "Since a watched cluster was last looked at", ["cluster"]
        )
        self.checkpoint_at = gauge("pve_cluster_bot_checkpoint_timestamp_seconds", "When the ledger was last signed")
        self.verified_at = gauge(
            "pve_cluster_bot_verified_timestamp_seconds", "When the whole ledger was last read again, and was whole"
        )
        self.config_taken = gauge("pve_cluster_bot_config_taken", "0 after a configuration that was not taken")
        self.config_taken.set(1)

    def _count(self) -> None:
        counter, histogram = partial(Counter, registry=self.registry), partial(Histogram, registry=self.registry)
        self._commands = counter(
            "pve_cluster_bot_commands", "Commands done, by action and outcome", ["action", "outcome"]
        )
        self._seconds = histogram("pve_cluster_bot_command_seconds", "From Slack's request to the recorded answer")
        self._acks = histogram(
            "pve_cluster_bot_ack_seconds",
            "From Slack's request to its acknowledgement",
            ["recorded"],
            buckets=ACK_BUCKETS_S,
        )
        self._waits = histogram(
            "pve_cluster_bot_approval_seconds",
            "From a request to the last approval it needed",
            buckets=APPROVAL_BUCKETS_S,
        )
        self._runs = counter("pve_cluster_bot_runs", "Runs that ended, by outcome", ["outcome"])
        # Start each series at 0, or Prometheus misses its first increase.
        for outcome in RUN_END_STATES:
            self._runs.labels(outcome)
        for recorded in ("yes", "no"):
            self._acks.labels(recorded)

    def record_command(self, event: Event) -> None:
        """Count the event that ends a command."""
        self._commands.labels(event.action or "none", event.outcome or "none").inc()
        took_us = event.detail.get("took_us")
        if isinstance(took_us, int):
            self._seconds.observe(took_us / SECOND_US)

    def record_ack(self, seconds: float, is_recorded: bool) -> None:  # noqa: FBT001 - callback signature
        """Count a command, a click or a form."""
        self._acks.labels("yes" if is_recorded else "no").observe(seconds)

    def record_transition(self, request: Request) -> None:
        """Record an approval's latency or a run's outcome."""
        if request.state is State.APPROVED and request.approved_us:
            self._waits.observe((request.approved_us - request.created_us) / SECOND_US)
        elif request.state in RUN_END_STATES:
            self._runs.labels(request.state).inc()
