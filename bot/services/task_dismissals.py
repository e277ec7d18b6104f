"""Answer `tasks dismiss` and `guests dismiss`, and load a cluster's dismissals for every command and the health watch."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from functools import partial

from bot.actions.guests import dismiss as dismiss_guests
from bot.actions.guests.facts import Facts as GuestFacts
from bot.actions.tasks import dismiss
from bot.actions.tasks.facts import Facts
from bot.actions.tasks.report import describe_failure
from bot.approvals.repository import BOT
from bot.cluster.health.guests.should_run import dismissed_guest
from bot.cluster.parsing.results import no_answer_finding
from bot.cluster.pve.guests.sightings import guest_name
from bot.commands import policy
from bot.commands.cluster import Cluster
from bot.commands.processor import CommandProcessor
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import Command
from bot.core.action import Json, Report, Severity
from bot.core.events import Event, EventType
from bot.core.i18n import Text, join_texts
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.times.parsing import format_timestamp
from bot.core.units import DAY_US
from bot.services.monitoring.snooze_actions import Reason
from bot.services.monitoring.snoozes import WITH_REASON, Snooze, SnoozeRepository

# Dismissals are rows of the snoozes' table. No cluster name has a colon, so no release takes them for snoozes.
_CLUSTER_PREFIX = "tasks:"
_KIND = "dismissal"
_KEPT_US = 366 * DAY_US
_GUEST_KEPT_US = 100 * _KEPT_US  # until the guest runs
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


def end_guest_dismissals(repository: SnoozeRepository, cluster: str, running: Collection[str], seen_us: int) -> None:
    """End the dismissals of the guests that were seen running after them, with an audit event."""
    rows = repository.active(_CLUSTER_PREFIX + cluster)
    if ended := [row for row in rows if dismissed_guest(row.about) in running and row.since_us < seen_us]:
        detail = _name_guests([dismissed_guest(row.about) for row in ended])
        repository.end(
            ended, Event(EventType.GUEST_UNDISMISSED, BOT, cluster, "guests", outcome="ended", detail=detail)
        )


def _name_guests(names: Collection[str]) -> dict[str, Json]:
    """Return the part of an event's detail that names the guests."""
    places = [name.split() for name in sorted(set(names))]
    return {
        "guests": [int(vmid) for _, vmid in places],
        "seen": ", ".join(f"guest {vmid} on {node}" for node, vmid in places),
    }


@dataclass(frozen=True)
class DismissalHandler:
    processor: CommandProcessor
    repository: SnoozeRepository
    now_us: Callable[[], int]

    def answer(self, command: Command, user: User, channel: str | None) -> Report:
        """Store the dismissal with its audit event. Raise `UserError` if it is forbidden or names no failure."""
        cluster = self._authorized_cluster(command, user, channel)
        row = self._build_row(command, user, cluster, _KEPT_US)
        reason = row.reason
        facts = self._collector(cluster).gather(Facts, partial(dismiss.followup_reads, command.args))
        failures = dismiss.select_failures(command.args, facts)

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

    def dismiss_guests(self, command: Command, user: User, channel: str | None) -> Report:
        """Store that guests are meant to be off. Raise `UserError` if it is forbidden, or the bot warns of none."""
        cluster = self._authorized_cluster(command, user, channel)
        facts = self._collector(cluster).gather(GuestFacts, partial(dismiss_guests.followup_reads, command.args))
        guests, skipped = dismiss_guests.select_guests(command.args, facts)

        row = self._build_row(command, user, cluster, _GUEST_KEPT_US)
        detail = _name_guests([guest_name(guest.node, guest.vmid) for guest in guests])
        detail |= {"name": user.name, "reason": row.reason}
        event = Event(
            EventType.GUEST_DISMISSED, str(user.account), cluster.name, "guests", outcome="dismissed", detail=detail
        )
        self.repository.put([replace(row, about=guest.dismissal_key) for guest in guests], event)
        return dismiss_guests.report_dismissal(guests, skipped, _describe(row))

    def _authorized_cluster(self, command: Command, user: User, channel: str | None) -> Cluster:
        cluster = self.processor.chooser.choose(command.cluster, channel, user)
        policy.authorize(user, command, cluster.name, self.processor.rules)
        return cluster

    def _collector(self, cluster: Cluster) -> FactCollector:
        return replace(cluster.passive_collector(), load_dismissals=partial(_load, self.repository, cluster.name))

    def _build_row(self, command: Command, user: User, cluster: Cluster, kept_us: int) -> Snooze:
        reason = str(Reason(command.args.reason)) if command.args.reason else ""
        now_us = self.now_us()
        owner = _CLUSTER_PREFIX + cluster.name
        return Snooze(owner, _KIND, "", "", Severity.WARNING, user.name, reason, now_us, now_us + kept_us)


_COUNT = Text("{n} {n:failure no longer warns|failures no longer warn}")
_DISMISSED_BY = Text("Dismissed by {name} on {moment}")
_STILL_REPORTED = Text("A later failure warns again. Problems and overdue backups still alert, unless you snooze them")
