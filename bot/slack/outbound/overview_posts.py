"""The overview as a whole channel sees it: the daily post, and a shared report. No node is contacted."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from bot.approvals.messages import OutboundMessage
from bot.commands import policy
from bot.commands.syntax import parser
from bot.core.i18n import Language, Text, UserError
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.times.parsing import format_timestamp
from bot.core.units import MINUTE_US
from bot.services.history.outside import OutsideHistory
from bot.services.monitoring.snapshot import CERTS, LINKS, STATUS, HealthSnapshot
from bot.services.overview.action import NAME
from bot.services.overview.outside_changes import OUTSIDE_COMMAND, count_outside_changes
from bot.services.overview.service import OverviewService, Permissions
from bot.slack.outbound.replies import render_report, split_messages
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block
from bot.slack.views.overview import DIVIDER, render_dated, render_sections

# The watch posts the findings of these commands in its channel, whatever the policy says.
_SHOWN_BY_ALERTS = frozenset({NAME, STATUS, LINKS, CERTS, "backups"})
_READS_US = 5 * MINUTE_US  # a backup listing can take 150 s, and each replica makes its own


@dataclass(frozen=True)
class OverviewPosts:
    overview: OverviewService
    watch_channels: Mapping[ClusterName, str]
    now_us: Callable[[], int]

    def render_daily(self, channel: str, language: Language, outside: OutsideHistory) -> list[OutboundMessage]:
        may_share = self.overview.permissions_in(channel)
        report = self.overview.stored_report(
            self._watched_in(channel), lambda line, name: line in _SHOWN_BY_ALERTS or may_share(line, name)
        )
        blocks = [*render_report(report, language, "")]
        if counted := [name for name in self._watched_in(channel) if may_share(OUTSIDE_COMMAND, name)]:
            blocks += [DIVIDER, *render_sections([count_outside_changes(outside, counted, self.now_us())], language)]
        footer = _DAILY.format(moment=format_timestamp(self.now_us())).render(language)
        return self._pack(channel, [*blocks, render_dated(footer)], language)

    def is_polled(self, channel: str) -> bool:
        return len(self._current_snapshots(channel)) == len(self._watched_in(channel))

    def is_reading(self, channel: str) -> bool:
        """Return whether hourly facts are due or backups are unknown: a poll does not wait for backup listings."""
        for snapshot in self._current_snapshots(channel):
            if snapshot.figures.backups and snapshot.figures.backups["unknown"]:
                return True
        return not self.overview.list_due_refreshes().keys().isdisjoint(self._watched_in(channel))

    def max_wait_us(self, channel: str) -> int:
        """Allow for the reads, and for the poll that stores their results."""
        return _READS_US + max(self.overview.watched[name] for name in self._watched_in(channel))

    def render_shared(self, line: str, who: User, channel: str) -> list[OutboundMessage]:
        """Raise `UserError` if the command covers no cluster that the user may share in the channel."""
        processor = self.overview.processor
        command = parser.parse(line, processor.actions)
        policy.authorize(who, command, command.cluster, processor.rules)
        may_run = self._shared_permissions(who, channel)
        names = [name for name in self._clusters_of(channel) if command.cluster in {None, name} and may_run(NAME, name)]
        if not names:
            raise UserError(_NOTHING_TO_SHARE)
        report = self.overview.stored_report(names, may_run, with_nodes=bool(command.cluster))
        return self._pack(channel, render_report(report, who.language, ""), who.language)

    def _current_snapshots(self, channel: str) -> list[HealthSnapshot]:
        snapshots = self.overview.monitor.snapshots.last()
        return [
            snapshots[name]
            for name in self._watched_in(channel)
            if name in snapshots and self.now_us() - snapshots[name].at_us <= self.overview.watched[name] + MINUTE_US
        ]

    def _shared_permissions(self, who: User, channel: str) -> Permissions:
        may_read = self.overview.permissions_of(who)
        may_share = self.overview.permissions_in(channel)
        return lambda line, name: may_read(line, name) and may_share(line, name) and may_share(STATUS, name)

    def _watched_in(self, channel: str) -> list[ClusterName]:
        return [name for name, watch_channel in self.watch_channels.items() if watch_channel == channel]

    def _clusters_of(self, channel: str) -> set[ClusterName]:
        """Fall back to the default cluster, as commands do."""
        processor = self.overview.processor
        names = {name for name, cluster in processor.clusters.items() if channel in cluster.channels}
        names.update(self._watched_in(channel))
        if not names and (default := processor.chooser.find(None, channel)):
            names.add(default)
        return names

    def _pack(self, channel: str, blocks: list[Block], language: Language) -> list[OutboundMessage]:
        return [block_kit.build_message(channel, part, self.now_us()) for part in split_messages(blocks, language)]


_DAILY = Text("Daily overview · {moment}")
_NOTHING_TO_SHARE = Text(
    "This overview has no cluster that you can share here. Run the command in the cluster's own channel, then share it."
)
