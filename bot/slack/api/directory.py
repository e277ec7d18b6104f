"""Lookup of Slack users: membership status, language, groups, and who can approve a request."""

import time
from collections.abc import Callable, Collection, Iterable, Iterator
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from http import HTTPStatus
from http.client import HTTPException
from itertools import islice
from typing import Any

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError, SlackClientError

from bot.approvals.reminders import GroupMembers
from bot.approvals.requirements import ANYONE, REQUESTER, ApprovalRequirements, ApproverQuota, can_view, matches_quota
from bot.core.i18n import Language, Text, UserError
from bot.core.identity import GROUP_REMEDIES, Account, MembershipStatus, User
from bot.slack.api.advice import NO_TOKEN_FIX, advise_manifest_update
from bot.slack.api.channel_kinds import DM_PREFIXES, SHARED_FLAGS
from bot.slack.api.errors import TOKEN_ERRORS, parse_failure
from bot.slack.api.lookup_cache import CACHE_TTL_US, Key, LookupCache
from bot.slack.api.settings import Group, SlackSettings

Object = dict[str, Any]
SLACKBOT = "USLACKBOT"  # whose is_bot is false
BOT_FLAGS = ("is_bot", "is_app_user", "is_workflow_bot", "is_connector_bot")
UNKNOWN_USER_ERRORS = {"user_not_found", "user_not_visible"}
ENOUGH_APPROVERS = 12  # the requester, plus one more approver than the limit for direct-message cards
SINGLE_LOOKUPS = 2 * ENOUGH_APPROVERS  # users.info allows 100 a minute; beyond this, users.list is read instead
USER_PAGES = 10  # users.list allows 20 a minute
PAGE_SIZE = 200
RETRY_PAUSES_S = (0.2, 0.5)
GUEST_FLAGS = ("is_restricted", "is_ultra_restricted")


class SlackLookupError(UserError):
    """A Slack lookup failed or got no response."""

    def __init__(self, method: str, reason: str, subject: str = "") -> None:
        super().__init__(_explain_failure(method, reason, subject))
        self.reason = reason


def _explain_failure(method: str, reason: str, subject: str) -> Text:
    if reason in TOKEN_ERRORS:
        return TOKEN_REJECTED.format(reason=reason, fix=NO_TOKEN_FIX)
    if reason == "missing_scope":
        return SCOPE_MISSING.format(method=method, fix=advise_manifest_update())
    if reason == "channel_not_found":
        return CHANNEL_NOT_FOUND.format(channel=subject)
    if reason in GROUP_REMEDIES:
        return GROUP_UNREADABLE.format(group=subject, reason=reason, fix=GROUP_REMEDIES[reason])
    return (USER_LOOKUP_FAILED if method == "users.info" else LOOKUP_FAILED).format(method=method, reason=reason)


@dataclass
class SlackDirectory:
    """The user directory, for worker threads. Answers are cached for a minute; votes and runs bypass the cache."""

    client: WebClient
    settings: SlackSettings
    now_us: Callable[[], int]
    cache: LookupCache = field(init=False)
    locales: dict[str, tuple[int, str]] = field(default_factory=dict, init=False)  # user: when seen, locale

    def __post_init__(self) -> None:
        self.cache = LookupCache(self.now_us)

    def who(self, account: Account) -> User:
        """Look up a user, using the cache. Raise `UserError` on failure."""
        return DirectorySnapshot(self, self._used_groups()).who(account)

    def look_up_user(self, account: Account) -> User:
        """Look up a user, bypassing the cache. Raise `UserError` on failure."""
        return DirectorySnapshot(self, self._used_groups(), fresh=True).who(account)

    def start_lookups(self, accounts: Iterable[Account], groups: frozenset[str]) -> Callable[[Account], User]:
        """Start uncached lookups of these accounts and groups, and return a function that reads the results."""
        snapshot = DirectorySnapshot(self, groups, fresh=True)
        snapshot.prefetch(accounts)
        return snapshot.who

    def of(self, requirements: ApprovalRequirements, channel: str) -> list[User]:
        """Return the possible approvers: all of them if there are few, otherwise enough to fill every slot.

        Raise `UserError` if they cannot be determined, or if a card must not or cannot be posted in `channel`.
        """
        snapshot = DirectorySnapshot(self, requirements.groups)
        snapshot.prefetch(())
        if snapshot.posting_problem(channel):  # the bot may have been invited since the answer was cached
            problem = DirectorySnapshot(self, fresh=True).posting_problem(channel)
            if problem:
                raise UserError(problem)
        return snapshot.approvers(requirements, channel)

    def called(self, group: str) -> GroupMembers:
        """Return a group's members for escalation. An unreadable Slack user group does not hide the other members."""
        known = self.settings.groups.get(group, Group())
        snapshot = DirectorySnapshot(self, self._used_groups())
        names = [*known.accounts]
        is_complete = True
        for usergroup in known.usergroups:
            try:
                names += snapshot.members(usergroup)
            except SlackLookupError:
                is_complete = False
        if len(names) > SINGLE_LOOKUPS:
            snapshot.list_users()
        members: list[User] = []
        for name in dict.fromkeys(names):
            try:
                members.append(snapshot.who(_account(name, snapshot.own_team())))
            except SlackLookupError:
                is_complete = False
        return GroupMembers(tuple(_without_repeats(members)), is_complete)

    def require_internal(self, channel: str) -> None:
        """Raise `UserError` unless an uncached lookup shows that the channel is internal. Used for votes."""
        if channel.startswith(DM_PREFIXES):
            return
        if _is_shared(DirectorySnapshot(self, fresh=True).channel(channel)):
            raise UserError(SHARED_CHANNEL.format(channel=channel))

    def language_of(self, user: str) -> Language:
        """Return a user's language, refreshing it from Slack if possible."""
        if user not in self.locales or self.now_us() - self.locales[user][0] >= CACHE_TTL_US:
            with suppress(UserError):
                DirectorySnapshot(self).user(user)
        return self.remembered_language_of(user)

    def remembered_language_of(self, user: str) -> Language:
        """Return a user's last known language without calling Slack."""
        by_locale: dict[str, Language] = {"fr": "fr", "en": "en"}
        _, locale = self.locales.get(user, (0, ""))
        return by_locale.get(locale[:2], self.settings.language)

    def _used_groups(self) -> frozenset[str]:
        return frozenset(self.settings.groups) - self.settings.unused_groups


@dataclass
class DirectorySnapshot:
    """The lookups of one operation. Each call is made at most once; failures raise `SlackLookupError`.

    Attributes:
        groups: The configured groups whose Slack user groups are read.
        fresh: Whether to bypass the directory's cache.
    """

    directory: SlackDirectory
    groups: frozenset[str] = frozenset()
    fresh: bool = False
    _calls: dict[Key, Future[Any]] = field(default_factory=dict)
    _listed: dict[str, Object] = field(default_factory=dict)

    def prefetch(self, accounts: Iterable[Account]) -> None:
        """Start, in parallel, every call that `who` needs for `accounts`."""
        for account in accounts:
            if account.user not in self._listed:
                self._start("users.info", user=account.user, include_locale=1)
        self._start("auth.test")
        if len(self._usergroups) > 1:
            self._start("usergroups.list", include_users=1)
        elif self._usergroups:
            self._start("usergroups.users.list", usergroup=min(self._usergroups))

    @property
    def _usergroups(self) -> set[str]:
        return {usergroup for name in self.groups for usergroup in self._group(name).usergroups}

    def who(self, account: Account) -> User:
        self.prefetch([account])
        user = self.user(account.user)
        workspaces = self.directory.settings.teams | {self.own_team()}
        own_teams = workspaces
        if enterprise := self._read("auth.test").get("enterprise_id"):
            own_teams = workspaces | {enterprise}
        joined = _grid_teams(user)
        # Where Slack lists a user's workspaces, belonging to the organisation alone is not enough.
        standing = membership_status(user, account, workspaces if joined else own_teams)
        aliases = _account_aliases(user, account, own_teams)

        groups: frozenset[str] = frozenset()
        unknown_groups: dict[str, str] = {}
        if standing is MembershipStatus.MEMBER:
            groups, unknown_groups = self._groups_of(aliases)
            shared = joined & workspaces
            if shared and account.team not in workspaces:
                team = self.own_team() if self.own_team() in shared else min(shared)
                account = replace(account, team=team)

        name = _display_name(user) or account.user
        language = self.directory.remembered_language_of(account.user)
        zone = str(user.get("tz") or "")
        return User(account, self._find_person(aliases), name, standing, language, groups, unknown_groups, zone)

    def _find_person(self, aliases: tuple[str, ...]) -> str:
        """Return the configured person who has one of these accounts. Any other user is a person of their own."""
        people = self.directory.settings.people
        for alias in aliases:
            if alias in people:
                return people[alias]
        return aliases[0]

    def user(self, id_: str) -> Object:
        try:
            user = self._listed.get(id_) or dict(self._read("users.info", user=id_, include_locale=1)["user"])
        except SlackLookupError as error:
            if error.reason not in UNKNOWN_USER_ERRORS:
                raise
            return {"deleted": True}  # a deleted voter or requester must not keep a request from finishing
        self.directory.locales[id_] = (self.directory.now_us(), str(user.get("locale") or ""))
        return user

    def list_users(self) -> None:
        """Read users in bulk. Anyone missing from the list is still looked up individually."""
        with suppress(SlackLookupError):
            for page in islice(self._pages("users.list", include_locale="1"), USER_PAGES):
                self._listed |= {user["id"]: user for user in page}

    def own_team(self) -> str:
        return str(self._read("auth.test")["team_id"])

    def members(self, usergroup: str) -> list[str]:
        """Return a user group's members. Several groups share one call, because each method allows 20 a minute."""
        if len(self._usergroups) > 1:
            with suppress(SlackLookupError):  # the single read may still work, or gives the group's own error
                for listed in self._read("usergroups.list", include_users=1)["usergroups"]:
                    if listed["id"] == usergroup and "users" in listed and not listed.get("date_delete"):
                        return list(listed["users"])
        return list(self._read("usergroups.users.list", usergroup=usergroup)["users"])

    def channel(self, id_: str) -> Object:
        return dict(self._read("conversations.info", channel=id_)["channel"])

    def is_private(self, channel: str) -> bool:
        """Return whether only invited people can enter the channel. Its ID does not tell, and its admins can change it."""
        return bool(self.channel(channel).get("is_private"))

    def is_in_channel(self, account: Account, channel: str) -> bool:
        return any(account.user in page for page in self._pages("conversations.members", channel=channel))

    def posting_problem(self, id_: str) -> Text | None:
        """Return why an approval card must not or cannot be posted in the channel."""
        if id_.startswith(DM_PREFIXES):
            return None
        channel = self.channel(id_)
        name = f"#{channel.get('name', id_)}"
        if _is_shared(channel):
            return SHARED_CHANNEL.format(channel=id_)
        if channel.get("is_archived"):
            return CHANNEL_ARCHIVED.format(channel=name)
        if channel.get("is_member") is False:
            return NOT_INVITED.format(channel=name, bot=self._read("auth.test")["user"])
        return None

    def approvers(self, requirements: ApprovalRequirements, channel: str) -> list[User]:
        """Look up candidates until each quota has more eligible people than the total number of approvals needed.

        Every quota can then be met, whoever the requester is and however the groups overlap.
        """
        seats = sum(slot.count for slot in requirements.slots)
        approvers: list[User] = []
        checked: set[Account] = set()

        def has_enough(slot: ApproverQuota) -> bool:
            eligible = {who.person for who in approvers if matches_quota(who, slot, "")}
            return len(eligible) > seats and len({who.person for who in approvers}) >= ENOUGH_APPROVERS

        for slot in requirements.slots:
            candidates = iter(self._candidates(slot, requirements, channel))
            size = None if slot.group == REQUESTER else ENOUGH_APPROVERS  # any configured person may be the requester
            while not has_enough(slot) and (batch := list(islice(candidates, size))):
                checked.update(batch)
                if len(checked) > SINGLE_LOOKUPS and size and not self._listed:
                    self.list_users()
                self.prefetch(batch)
                for user in map(self.who, batch):
                    may_decide = user.is_member and can_view(user, requirements)
                    if may_decide and (slot.group == REQUESTER or matches_quota(user, slot, "")):
                        approvers.append(user)
        return _without_repeats(approvers)

    def _candidates(self, slot: ApproverQuota, requirements: ApprovalRequirements, channel: str) -> Iterable[Account]:
        """Return the accounts that might fill `slot`, without looking any of them up."""
        team = self.own_team()
        if slot.group == REQUESTER:  # includes requesters who used the CLI
            return [_account(name, team) for name in sorted(self.directory.settings.people)]
        if slot.group == ANYONE and not requirements.seen_by:
            return self._possible_readers(requirements.readers, channel)
        accounts = self._accounts_in(requirements.seen_by[0] if slot.group == ANYONE else slot.groups)
        for groups in requirements.seen_by:
            with suppress(SlackLookupError):  # this only saves lookups: `sees` decides
                viewers = {account.user for account in self._accounts_in(groups)}
                accounts = [account for account in accounts if account.user in viewers]
        return accounts

    def _possible_readers(self, readers: Collection[str], channel: str) -> Iterator[Account]:
        """Yield the members of the card's channel or, if it gives them no access, the accounts that have access."""
        team = self.own_team()
        if ANYONE in readers or channel.startswith(DM_PREFIXES) or self.is_private(channel):
            for page in self._pages("conversations.members", channel=channel):
                yield from (Account(team, user) for user in page)
            return
        yield from self._accounts_in(readers)
        for name in readers:
            for page in self._admitted_by(self._group(name)):
                yield from (Account(team, user) for user in page)

    def _admitted_by(self, group: Group) -> Iterator[list[str]]:
        """Yield the members of a group's channel, page by page. A public one admits nobody, since anyone can join it."""
        if group.channel and self.is_private(group.channel):
            yield from self._pages("conversations.members", channel=group.channel)

    def _accounts_in(self, names: Iterable[str]) -> list[Account]:
        listed: set[str] = set()
        for group in map(self._group, names):
            listed.update(group.accounts)
            for usergroup in group.usergroups:
                listed.update(self.members(usergroup))
        accounts = {_account(name, self.own_team()) for name in listed}
        return sorted(accounts, key=str)

    def _groups_of(self, aliases: tuple[str, ...]) -> tuple[frozenset[str], dict[str, str]]:
        """Return the account's groups, and the error of each group whose membership could not be read."""
        ids = {name.rpartition("/")[2] for name in aliases}
        memberships = self._list_naming_groups(aliases)
        unknown: dict[str, str] = {}
        for name in self.groups - memberships:
            for usergroup in self._group(name).usergroups:
                try:
                    if ids.intersection(self.members(usergroup)):
                        memberships.add(name)
                except SlackLookupError as error:
                    unknown[name] = error.reason
        for name in self.groups:
            group = self._group(name)
            if group.outranked_by.isdisjoint(memberships):
                try:
                    if any(ids.intersection(page) for page in self._admitted_by(group)):
                        memberships.add(name)
                except SlackLookupError as error:
                    unknown[name] = error.reason
        undecided = {name: reason for name, reason in unknown.items() if name not in memberships}
        return frozenset(memberships), undecided

    def _list_naming_groups(self, aliases: tuple[str, ...]) -> set[str]:
        groups = self.directory.settings.groups
        return {name for name, group in groups.items() if not group.accounts.isdisjoint(aliases)}

    def _group(self, name: str) -> Group:
        return self.directory.settings.groups.get(name, Group())

    def _pages(self, method: str, **params: str) -> Iterator[list[Any]]:
        while True:
            page = self._read(method, **params, limit=PAGE_SIZE)
            yield page["members"]
            params["cursor"] = (page.get("response_metadata") or {}).get("next_cursor", "")
            if not params["cursor"]:
                return

    def _read(self, method: str, **params: str | int) -> Any:
        try:
            return self._start(method, **params).result()
        except (SlackApiError, SlackClientError, HTTPException, OSError) as error:
            subject = params.get("channel") or params.get("usergroup", "")
            raise SlackLookupError(method, parse_failure(error).reason, str(subject)) from error

    def _start(self, method: str, **params: str | int) -> Future[Any]:
        key = (method, *map(str, params.values()))
        if key not in self._calls:
            call = partial(self.directory.client.api_call, method, params=params)
            fresh = self.fresh and method != "auth.test"  # a token's workspace does not change
            self._calls[key] = self.directory.cache.start(key, partial(_retry, call) if fresh else call, fresh=fresh)
        return self._calls[key]


def _retry(call: Callable[[], Any]) -> Any:
    """Repeat a lookup after a server error, so that a single one does not cost a vote."""
    for pause_s in RETRY_PAUSES_S:
        try:
            return call()
        except SlackApiError as error:
            if parse_failure(error).status < HTTPStatus.INTERNAL_SERVER_ERROR:
                raise
        time.sleep(pause_s)
    return call()


def _without_repeats(users: Iterable[User]) -> list[User]:
    by_account = {user.account: user for user in users}
    return list(by_account.values())


def _display_name(user: Object) -> str:
    profile = user.get("profile") or {}
    return str(profile.get("display_name") or user.get("real_name") or user.get("name") or "")


def _is_shared(channel: Object) -> bool:
    return any(channel.get(flag) for flag in SHARED_FLAGS)


def _grid_teams(user: Object) -> frozenset[str]:
    """Return the user's workspaces in an Enterprise Grid organisation."""
    return frozenset((user.get("enterprise_user") or {}).get("teams") or ())


def _account(name: str, own_team: str) -> Account:
    team, slash, user = name.rpartition("/")
    return Account(team if slash else own_team, user)


def _account_aliases(user: Object, account: Account, own_teams: frozenset[str]) -> tuple[str, ...]:
    """Return every `TEAM/USER` name of a user. On Enterprise Grid, one user appears under several teams."""
    grid_user = user.get("enterprise_user") or {}
    workspace_alias = f"{user.get('team_id') or account.team}/{user.get('id') or account.user}"
    first = f"{grid_user['enterprise_id']}/{grid_user['id']}" if grid_user.get("id") else workspace_alias
    # The order must not depend on the payload's workspace, or one user could map to two people.
    teams = (*sorted(own_teams), *sorted(_grid_teams(user)))
    ids = sorted({account.user, *filter(None, (user.get("id"), grid_user.get("id")))})
    return (first, workspace_alias, *(f"{team}/{id_}" for team in teams for id_ in ids))


def membership_status(user: Object, account: Account, own_teams: frozenset[str]) -> MembershipStatus:
    """Return the first disqualifying status, or MEMBER. Absent Slack flags count as false."""
    if user.get("deleted"):
        return MembershipStatus.DEACTIVATED
    if account.user == SLACKBOT or any(user.get(flag) for flag in BOT_FLAGS):
        return MembershipStatus.BOT
    joined = _grid_teams(user)
    teams = {user.get("team_id"), *joined}
    # On Enterprise Grid a payload may name any workspace of the user, or the organisation (slackapi/bolt-js#1875).
    aliases = {*teams, user["enterprise_user"].get("enterprise_id")} if joined & own_teams else set()
    is_from_elsewhere = account.team not in own_teams | aliases
    if user.get("is_stranger") or teams.isdisjoint(own_teams) or is_from_elsewhere:
        return MembershipStatus.EXTERNAL
    if any(user.get(flag) for flag in GUEST_FLAGS):
        return MembershipStatus.GUEST
    if user.get("is_invited_user"):
        return MembershipStatus.INVITED
    return MembershipStatus.MEMBER


USER_LOOKUP_FAILED = Text(
    "Cannot look up your Slack account ({method}: {reason}), so nothing was done. Try again in a minute"
)
SHARED_CHANNEL = Text("Channel {channel} is shared with another organization and cannot be used for approvals")
LOOKUP_FAILED = Text("A call to Slack failed ({method}: {reason}), so nothing was done. Try again in a minute")
TOKEN_REJECTED = Text("Slack rejected the bot token ({reason}), so nothing was done. {fix}")
SCOPE_MISSING = Text("The Slack app lacks a scope for {method} (missing_scope), so nothing was done. {fix}")
GROUP_UNREADABLE = Text("Cannot read the Slack user group {group} ({reason}), so nothing was done. {fix}")
CHANNEL_NOT_FOUND = Text(
    "The bot cannot see channel {channel} (channel_not_found), so nothing was done. "
    "If the channel is private, add the bot with /invite. Otherwise correct its ID in the configuration"
)
CHANNEL_ARCHIVED = Text(
    "{channel} is archived, so no request was created. Unarchive it, or configure another channel for the cluster"
)
NOT_INVITED = Text(
    "The bot is not in {channel} and cannot post the approval card. No request was created. "
    "Type /invite @{bot} there and try again"
)
