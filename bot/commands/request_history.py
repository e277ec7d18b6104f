"""What a command has to know about the bot's earlier requests."""

from collections.abc import Mapping, Sequence
from typing import Protocol

from bot.approvals.repository import QueueEntry
from bot.approvals.request import Request
from bot.commands.cluster import Cluster
from bot.commands.rollout.effects import RolloutSchedule
from bot.commands.syntax.parser import Command
from bot.core.action import Json, Report
from bot.core.names import ClusterName


class RequestHistory(Protocol):
    """`bot.services.request_history` implements it on the database."""

    def attach(self, clusters: Mapping[ClusterName, Cluster]) -> Mapping[ClusterName, Cluster]:
        """Return the clusters with the loaders of their open measures and of the bot's own runs."""

    def find_outage(self, cluster: ClusterName, /) -> Request | None:
        """Return the `poweroff --all` that has not been undone, if any."""

    def find_power_offs(self, cluster: ClusterName, /) -> dict[str, Json]:
        """Return the nodes that the bot has powered off, with what it stored of each."""

    def load_schedule(self, cluster: ClusterName, /) -> RolloutSchedule:
        """Return the approved rollouts and changes."""

    def load_queue(self) -> Sequence[QueueEntry]:
        """Return the approved and running requests."""

    def mark(self, command: Command, cluster: ClusterName, report: Report, /) -> Report:
        """Add the rollouts, recoveries and open runs that explain a read's report."""


class EmptyHistory:
    """The history for a caller without a database. It hides open measures, so its plans must never run."""

    def attach(self, clusters: Mapping[ClusterName, Cluster]) -> Mapping[ClusterName, Cluster]:
        return clusters

    def find_outage(self, _cluster: ClusterName, /) -> Request | None:
        return None

    def find_power_offs(self, _cluster: ClusterName, /) -> dict[str, Json]:
        return {}

    def load_schedule(self, _cluster: ClusterName, /) -> RolloutSchedule:
        return RolloutSchedule()

    def load_queue(self) -> Sequence[QueueEntry]:
        return ()

    def mark(self, _command: Command, _cluster: ClusterName, report: Report, /) -> Report:
        return report
