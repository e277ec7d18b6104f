"""Answer `tasks dismiss`, and load a cluster's dismissals for every command and the health watch."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial

from bot.actions.tasks import dismiss
from bot.actions.tasks.facts import Facts
from bot.actions.tasks.report import describe_failure
from bot.cluster.parsing.results import no_answer_finding
from bot.commands import policy
from bot.commands.gather import FactCollector
from bot.commands.parser import Command, parse
from bot.commands.processor import Cluster, CommandProcessor
from bot.core.action import Json, Report, Severity
from bot.core.events import Event, EventType
from bot.core.i18n import Text, join_texts
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.timeparse import format_timestamp
from bot.core.units import SECOND_US
from bot.services.monitoring.snooze_actions import Reason
from bot.services.monitoring.snoozes import WITH_REASON, Snooze, SnoozeRepository

# Dismissals are rows of the snoozes' table. No cluster name has a colon, so no release takes them for snoozes.
_CLUSTER_PREFIX = "tasks:"
_KIND = "dismissal"
_KEPT_US = 366 * 86_400 * SECOND_US
_MAX_SHOWN = 10


def with_dismissals(
    clusters: Mapping[ClusterName, Cluster], repository: SnoozeRepository
) -> dict[ClusterName, Cluster]:
    return {
        name: replace(cluster, load_dismissals=partial(_load, repository, name)) for name, cluster in clusters.items()
    }


def _load(repository: SnoozeRepository, cluster: str) -> dict[str, Text]:
    return {row.about: _describe(row) for row in repository.active(_CLUSTER_PREFIX + cluster)}


def _describe(row: Snooze) -> Text:
    note = _DISMISSED_BY.format(name=row.name, moment=format_timestamp(row.since_us))
    return WITH_REASON.format(note=note, reason=row.reason) if row.reason else note


@dataclass(frozen=True)
class DismissalHandler:
    processor: CommandProcessor
    repository: SnoozeRepository
    now_us: Callable[[], int]

    def answer(self, command: Command, user: User, channel: str | None) -> Report:
        """Store the dismissal with its audit event. Raise `UserError` if it is forbidden or names no failure."""
        cluster = self.processor.cluster_for(command.cluster, channel)
        for needed in (command, parse("tasks", self.processor.actions)):  # the reply quotes the tasks
            policy.authorize(user, needed, cluster.name, self.processor.rules)
        reason = str(Reason(command.args.reason)) if command.args.reason else ""
        collector = FactCollector(cluster.nodes, load_dismissals=partial(_load, self.repository, cluster.name))
        facts = collector.gather(Facts, partial(dismiss.followup_reads, command.args))
        failures = dismiss.select_failures(command.args, facts)

        now_us = self.now_us()
        row = Snooze(
            _CLUSTER_PREFIX + cluster.name,
            _KIND,
            "",
            "",
            Severity.WARNING,
            user.name,
            reason,
            now_us,
            now_us + _KEPT_US,
        )
        keys = sorted({key for failure in failures for key in failure.keys})
        findings = [describe_failure(failure, facts.now_s) for failure in failures]
        upids: list[Json] = [*dict.fromkeys(failure.task.upid for failure in failures)]
        seen = "; ".join(finding.text.render("en") for finding in findings[:_MAX_SHOWN])
        detail: dict[str, Json] = {"upids": upids, "name": user.name, "reason": reason, "seen": seen}
        event = Event(
            EventType.TASK_DISMISSED, str(user.account), cluster.name, "tasks", outcome="dismissed", detail=detail
        )
        self.repository.put([replace(row, about=key) for key in keys], event)

        findings = findings[:_MAX_SHOWN] + [no_answer_finding(node, why) for node, why in facts.history.errors.items()]
        return Report(
            Severity.NOTE,
            join_texts((_COUNT.format(n=len(failures)), _describe(row)), ". "),
            findings=tuple(replace(finding, level=Severity.NOTE, fix=None, command="") for finding in findings),
            next=(_STILL_REPORTED,),
            data={"dismissed": upids},
        )


_COUNT = Text("{n} {n:failure no longer warns|failures no longer warn}")
_DISMISSED_BY = Text("Dismissed by {name} on {moment}")
_STILL_REPORTED = Text("A later failure warns again. Problems and overdue backups still alert, unless you snooze them")
