"""Say who can read each cluster in Slack, whom its alerts mention, and where every reader can silence them."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from bot.app.factories import base
from bot.app.factories.mentions import find_mentioned_groups, find_mentions
from bot.commands.policy import Rule, find_operators, requester_groups
from bot.config.loader import Config
from bot.core.action import Finding, Severity
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import ClusterName
from bot.services.clock import system_time_us
lazy from bot.slack.api.client import sync_client
lazy from bot.slack.api.directory import DirectorySnapshot, SlackDirectory


@dataclass(frozen=True)
class KnownChannel:
    label: str
    is_private: bool


def look_up_channels(config: Config) -> dict[str, KnownChannel]:
    """Return the clusters' channels by ID. One that Slack cannot show is left out: the checks of Slack report it."""
    settings = base.slack_settings(config)
    slack = DirectorySnapshot(SlackDirectory(sync_client(settings), settings, system_time_us))
    channels = {}
    for table in config.clusters.values():
        for id_ in table.own_channels:
            with suppress(UserError):
                channels[id_] = KnownChannel(f"#{slack.channel(id_).get('name', id_)}", slack.is_private(id_))
    return channels


def check_readers(config: Config, rules: Sequence[Rule], channels: Mapping[str, KnownChannel]) -> Iterator[Finding]:
    for name, table in config.clusters.items():
        cluster = ClusterName(name)
        readers = [_GROUP.format(group=group) for group in sorted(find_operators(cluster, rules))]
        for id_ in sorted(table.own_channels):
            if id_ not in channels:
                readers.append(_UNCHECKED_CHANNEL.format(channel=id_))
            elif channels[id_].is_private:
                readers.append(_CHANNEL.format(channel=id_))
            elif not table.workspace_reads:
                yield report_public_channel(channels[id_].label, name)
        if groups := requester_groups("status", "status", cluster, rules):
            yield Finding(Severity.GOOD, _RESTRICTED.format(cluster=name, groups=", ".join(sorted(groups))))
        elif table.workspace_reads:
            yield Finding(Severity.NOTE, _OPEN.format(cluster=name), _OPEN_FIX.format(cluster=name))
        elif readers:
            yield Finding(Severity.GOOD, _PRIVATE.format(cluster=name, readers=join_texts(readers, ", ")))
        else:
            yield Finding(Severity.WARNING, _NOBODY.format(cluster=name), _NOBODY_FIX.format(cluster=name))


def report_public_channel(label: str, cluster: str) -> Finding:
    text = _PUBLIC.format(channel=label, cluster=cluster)
    return Finding(Severity.WARNING, text, _PUBLIC_FIX.format(cluster=cluster))


def check_mentions(config: Config, rules: Sequence[Rule]) -> Iterator[Finding]:
    for name, table in config.clusters.items():
        if table.watch is None:
            continue
        cluster = ClusterName(name)
        if find_mentions(config, cluster, rules):
            groups = ", ".join(sorted(find_mentioned_groups(config, cluster, rules)))
            yield Finding(Severity.GOOD, _MENTIONS.format(cluster=name, groups=groups))
        else:
            yield Finding(Severity.WARNING, _NO_MENTION.format(cluster=name), _NO_MENTION_FIX.format(cluster=name))


def check_open_snoozes(config: Config, rules: Sequence[Rule]) -> Iterator[Finding]:
    """Skip a cluster without a watch, which has no alerts. A snooze also needs `status`, so its rules count too."""
    for name, table in config.clusters.items():
        cluster = ClusterName(name)
        groups = requester_groups("snooze", "set", cluster, rules) | requester_groups(
            "status", "status", cluster, rules
        )
        if table.watch and not groups:
            yield Finding(Severity.WARNING, _SNOOZE_OPEN.format(cluster=name), _SNOOZE_FIX)


_GROUP = Text("the group {group}")
_CHANNEL = Text("the members of channel {channel}")
_UNCHECKED_CHANNEL = Text("the members of channel {channel} if it is private")
_PUBLIC = Text(
    "{channel} is public, so it gives its members no access to {cluster}. "
    "The cards, alerts and reports posted there are public: the whole workspace can read them",
    code="check.channel-public",
)
_PUBLIC_FIX = Text(
    "Make the channel private. Or give its members access with a [[policy]] rule, "
    "or everyone with workspace_reads = true in [clusters.{cluster}]"
)
_PRIVATE = Text("{cluster} can be read by {readers}", code="check.reads-private")
_RESTRICTED = Text("A policy restricts the status of {cluster} to: {groups}", code="check.reads-restricted")
_OPEN = Text("Every full member of the workspace can read {cluster}", code="check.reads-open")
_OPEN_FIX = Text(
    "To keep it to its operators and its private channel, remove workspace_reads from [clusters.{cluster}]"
)
_NOBODY = Text(
    "{cluster} has no operators and no private channel, so nobody can read it in Slack", code="check.reads-closed"
)
_NOBODY_FIX = Text("Add a private channel to `channels` in [clusters.{cluster}]")
_MENTIONS = Text("Severe alerts of {cluster} mention: {groups}", code="check.watch-mentions")
_NO_MENTION = Text(
    "Severe alerts of {cluster} mention nobody, so phones may stay silent", code="check.watch-mentions-nobody"
)
_NO_MENTION_FIX = Text("In [clusters.{cluster}.watch], set `mention` to a group that has members in Slack")


_SNOOZE_OPEN = Text(
    "Anyone with access to {cluster} may snooze the alerts of the whole cluster", code="check.snooze-open"
)
_SNOOZE_FIX = Text('Add a [[policy]] with actions = ["snooze"], risks = ["change"] and the groups that may snooze')
