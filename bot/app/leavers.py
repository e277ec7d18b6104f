"""Name what still gives access to a person who was taken out of the config's groups."""

from collections.abc import Iterator
from dataclasses import replace

from bot.app.factories import base
from bot.app.factories.people import person_of, short_account
from bot.commands import policy
from bot.config.loader import Config
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, MembershipStatus, User, channel_group
from bot.core.names import ClusterName
from bot.ledger.config_events import FlatConfig, list_group_members
from bot.services.audit.permissions import ReadPermissions
from bot.services.audit.service import READING
from bot.services.clock import system_time_us
lazy from bot.slack.api.client import sync_client
lazy from bot.slack.api.directory import DirectorySnapshot, SlackDirectory, SlackLookupError


def find_leavers(before: FlatConfig | None, config: Config) -> list[str]:
    """Return the people whom a group listed `before`, and lists no more."""
    leavers = set()
    for name, entries in list_group_members(before or {}).items():
        remaining = config.groups[name].people if name in config.groups else ()
        leavers |= {person_of(config, entry) for entry in entries} - {person_of(config, entry) for entry in remaining}
    return sorted(leavers)


def list_accounts(config: Config, person: str) -> list[Account]:
    """Return the Slack accounts of a name in `[people]`, or of an account."""
    names = config.people[person].accounts if person in config.people else {person}
    return [Account(*short_account(name).split("/")) for name in sorted(names) if "/" in name]


def list_remaining_access(config: Config, person: str) -> list[Text]:
    """Return one line for each source of access, and for each that Slack could not rule out."""
    lines = []
    listing = set()
    for name, group in sorted(config.groups.items()):
        if person in {person_of(config, entry) for entry in group.people}:
            listing.add(name)
            lines.append(_LISTED.format(group=name))
    if person in config.people and config.people[person].logins:
        lines.append(_LOGINS.format(logins=", ".join(sorted(config.people[person].logins)), person=person))

    for account in list_accounts(config, person):
        try:
            for line in _SlackAccess(config, account, listing).describe():
                if line not in lines:  # a person can have several accounts
                    lines.append(line)
        except UserError as error:
            lines.append(_describe_unasked(config, account, error))
    return lines


def _list_channels(config: Config) -> list[str]:
    channels = set(base.oversight_channels(config))
    for table in config.clusters.values():
        channels.update(table.own_channels)
    return sorted(channels)


def _describe_unasked(config: Config, account: Account, error: UserError) -> Text:
    places = _list_channels(config)
    for group in config.groups.values():
        places += sorted(group.usergroups)
    why = error.reason if isinstance(error, SlackLookupError) else error.text
    return _NOT_ASKED.format(account=str(account), why=why, places=", ".join(places) or "-")


class _SlackAccess:
    """The access of one Slack account. Each step adds the groups that it finds, on which the later ones depend."""

    def __init__(self, config: Config, account: Account, listing_groups: set[str]) -> None:
        settings = base.slack_settings(config)
        self._slack = DirectorySnapshot(SlackDirectory(sync_client(settings), settings, system_time_us))
        self._config = config
        self._user = self._slack.who(account)
        self._groups = set(listing_groups)

    def describe(self) -> Iterator[Text]:
        if self._user.standing is MembershipStatus.DEACTIVATED:
            return
        yield from self._describe_channels()
        if self._user.is_member:
            yield from self._describe_usergroups()
            yield from _describe_rights(self._config, replace(self._user, groups=frozenset(self._groups)))

    def _describe_channels(self) -> Iterator[Text]:
        for id_ in _list_channels(self._config):
            try:
                label = f"#{self._slack.channel(id_).get('name', id_)}"
                is_private = self._slack.is_private(id_)
                is_inside = self._slack.is_in_channel(self._user.account, id_)
            except SlackLookupError as error:
                yield _CHANNEL_UNKNOWN.format(channel=id_, why=error.reason)
                continue
            if is_private and is_inside:
                self._groups.add(channel_group(id_))
                yield _PRIVATE_CHANNEL.format(channel=label)
            elif not is_private and (is_inside or self._user.is_member):
                yield _PUBLIC_CHANNEL.format(channel=label)

    def _describe_usergroups(self) -> Iterator[Text]:
        for name, group in sorted(self._config.groups.items()):
            for usergroup in sorted(group.usergroups):
                try:
                    is_inside = self._user.account.user in self._slack.members(usergroup)
                except SlackLookupError as error:
                    yield _USERGROUP_UNKNOWN.format(usergroup=usergroup, group=name, why=error.reason)
                    continue
                if is_inside:
                    self._groups.add(name)
                    yield _USERGROUP.format(usergroup=usergroup, group=name)


def _describe_rights(config: Config, user: User) -> Iterator[Text]:
    rules = base.build_rules(config)
    for name, table in config.clusters.items():
        if table.workspace_reads:
            yield _WORKSPACE_READS.format(cluster=name)
        elif policy.has_any_access(user, ClusterName(name), rules):
            yield _CLUSTER.format(cluster=name)
    for delegation in base.build_delegations(config):
        if groups := delegation.groups & user.groups:
            yield _DELEGATION.format(groups=", ".join(sorted(groups)), commands=", ".join(sorted(delegation.actions)))
    if config.break_glass and config.break_glass.group in user.groups:
        yield _BREAK_GLASS.format(group=config.break_glass.group)
    if policy.is_authorized(user, READING, None, rules):
        reading = config.audit.reading
        yield _AUDIT.format(level=ReadPermissions(reading.everybody, reading.groups).scope(user).value)


_LISTED = Text("Is listed in [groups.{group}]", code="leaver.group")
_LOGINS = Text("Has shell logins in [people.{person}]: {logins}", code="leaver.logins")
_PRIVATE_CHANNEL = Text("Is in the private channel {channel}. Remove them in Slack", code="leaver.private-channel")
_PUBLIC_CHANNEL = Text("Can read what the bot posts in the public channel {channel}", code="leaver.public-channel")
_USERGROUP = Text(
    "Is in the Slack user group {usergroup}, and so in the group {group}. Remove them in Slack", code="leaver.usergroup"
)
_WORKSPACE_READS = Text(
    "Can read {cluster} like every full member, because of workspace_reads", code="leaver.workspace-reads"
)
_CLUSTER = Text("Has access to {cluster}", code="leaver.cluster")
_DELEGATION = Text("Can request under the delegation to {groups}: {commands}", code="leaver.delegation")
_BREAK_GLASS = Text("Can use break-glass as a member of {group}", code="leaver.break-glass")
_AUDIT = Text("Can read the audit log at the level `{level}`", code="leaver.audit")
_CHANNEL_UNKNOWN = Text("Not checked: the members of channel {channel} ({why})", code="leaver.channel-unchecked")
_USERGROUP_UNKNOWN = Text(
    "Not checked: the Slack user group {usergroup} of the group {group} ({why})", code="leaver.usergroup-unchecked"
)
_NOT_ASKED = Text(
    "Not checked: Slack could not be asked about {account} ({why}). Unless the account is deactivated, it may still "
    "read clusters and the audit log. Check these channels and user groups in Slack: {places}",
    code="leaver.slack-unchecked",
)
