"""Set up the collector that gathers one command's facts."""

from collections.abc import Collection
from dataclasses import dataclass
from functools import partial
from typing import Any

from bot.cluster.operations.outage.record import POWERED_OFF_KEY
from bot.commands.cluster import Cluster
from bot.commands.reads.gather import FactCollector
from bot.commands.reads.read_log import find_refusal
from bot.commands.request_history import RequestHistory
from bot.commands.syntax.parser import Command
from bot.core.action import ROOT_PASSWORD, Json
from bot.core.i18n import UserError
from bot.core.names import ClusterName
from bot.core.plan import Plan
from bot.core.traits import Trait


@dataclass(frozen=True)
class Observation:
    """Gathered facts, with the cluster and collector they came from."""

    cluster: Cluster
    collector: FactCollector
    facts: Any


@dataclass(frozen=True)
class CollectorFactory:
    """Gives each collector what the configuration and the bot's earlier requests say about its cluster."""

    cluster_names: Collection[ClusterName]
    history: RequestHistory

    def build(self, cluster: Cluster, command: Command, approved: Plan | None = None) -> FactCollector:
        """Return a new collector. `approved` is the command's plan, once it has run."""
        other_clusters = tuple(name for name in self.cluster_names if name != cluster.name)
        is_for_change = command.subcommand.change is not None
        return FactCollector(
            cluster.nodes,
            cluster.api,
            command.subcommand.on(command.args),
            cluster.beside,
            other_clusters,
            approved=approved.preconditions if approved else {},
            protected=cluster.protected_guests,
            missing_secrets=frozenset({ROOT_PASSWORD}).difference(cluster.secrets),
            backup_exemptions=cluster.backup_exemptions,
            cache=None if is_for_change else cluster.cache,  # a plan never rests on a cached read
            outage=partial(self._load_outage, cluster, command),
            bmcs=cluster.bmcs,
            load_measures=cluster.load_measures,
            load_dismissals=cluster.load_dismissals,
            load_work=cluster.load_work,
            load_claimed_vmids=cluster.load_claimed_vmids,
            is_for_change=is_for_change,
            load_backup_record=cluster.load_backup_record,
            neighbors=cluster.neighbors,
        )

    def _load_outage(self, cluster: Cluster, command: Command) -> dict[str, Json]:
        outage: dict[str, Json] = {}
        request = self.history.find_outage(cluster.name)
        if request:
            outage.update(request.plan.preconditions, request=request.id)
        if cluster.bmcs and command.has(Trait.POWERS_ON):
            outage[POWERED_OFF_KEY] = self.history.find_power_offs(cluster.name)
        return outage


def gather_facts(collector: FactCollector, command: Command) -> Any:
    """Read the facts that the subcommand declares, with its follow-up reads.

    Raises:
        UserError: A read of a change is not allowed. Its checks could take the missing fact for an absent fault.
    """
    facts = collector.gather(command.subcommand.facts, partial(command.subcommand.followup_reads, command.args))
    if command.subcommand.change and (refusal := find_refusal(collector.seen)):
        raise UserError(refusal)
    return facts
