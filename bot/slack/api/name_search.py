"""Find channels and members by name, for `init`."""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from difflib import get_close_matches
from functools import cached_property
from http.client import HTTPException
from itertools import count
from typing import Any

from slack_sdk import WebClient

from bot.core.i18n import Text, UserError
from bot.core.identity import Account, MembershipStatus
from bot.slack.api.channel_kinds import SHARED_FLAGS
from bot.slack.api.check import SHARED
from bot.slack.api.directory import PAGE_SIZE, Object, SlackLookupError, membership_status
from bot.slack.api.errors import CALL_ERRORS, parse_failure

_CHANNEL_ID = re.compile(r"[CG][A-Z0-9]{4,}")
_USER_ID = re.compile(r"[UW][A-Z0-9]{4,}")
_LONG_LIST_PAGES = 5  # Slack guarantees only 20 pages a minute


@dataclass(frozen=True)
class Match:
    """A channel or member. `id` has the form that the config uses."""

    id: str
    label: str
    needs_invite: bool = False
    username: str = ""
    is_public: bool = False


@dataclass
class NameSearch:
    """Exact, case-insensitive lookups. An unknown, ambiguous or unsuitable name raises `UserError`.

    An ID takes one call. A name needs the workspace's whole list, and `notify` is told if that is long.
    """

    client: WebClient
    notify: Callable[[Text], None] = lambda _text: None

    @cached_property
    def identity(self) -> Any:
        """The bot's user and workspace."""
        return self._call("auth.test")

    def channel(self, typed: str) -> Match:
        """Find a channel by name or ID. Not cached: a private channel appears once the bot is invited."""
        name, names = typed.strip().removeprefix("#").casefold(), []
        for channel in self._channel_candidates(typed.strip().removeprefix("#")):
            if name in {channel["name"].casefold(), channel["id"].casefold()}:
                label = f"#{channel['name']}"
                if any(channel.get(flag) for flag in SHARED_FLAGS):
                    raise UserError(SHARED.format(channel=label))
                is_public = not channel.get("is_private")
                return Match(channel["id"], label, needs_invite=not channel.get("is_member"), is_public=is_public)
            names.append(channel["name"])
        raise UserError(_with_similar(NO_CHANNEL.format(name=name, bot=self.identity["user"]), name, names))

    def member(self, typed: str) -> Match:
        """Find a full member by ID, username, display name or full name."""
        members = [user for user in self._named(typed) if self._is_member(user)]
        if not members:
            raise UserError(NOT_FULL_MEMBER.format(name=typed))
        if len(members) > 1:
            candidates = ", ".join(f"{user['id']} {_label(user)}" for user in members)
            raise UserError(AMBIGUOUS.format(name=typed, candidates=candidates))
        [user] = members
        username = "".join(filter(str.isprintable, user.get("name", "")))
        return Match(f"{self.identity['team_id']}/{user['id']}", _label(user), username=username)

    def accounts(self, typed: str) -> list[str]:
        """Return every account of that name, whatever its standing."""
        return [f"{self.identity['team_id']}/{user['id']}" for user in self._named(typed)]

    def _named(self, typed: str) -> list[Object]:
        name = typed.strip().removeprefix("@").casefold()
        users = self._user_candidates(typed.strip().removeprefix("@"))
        # Anyone can choose any display name, so only an ID takes precedence.
        named = [user for user in users if user["id"].casefold() == name]
        named = named or [user for user in users if name in _names(user)]
        if not named:
            names = {other for user in users if self._is_member(user) for other in _names(user)}
            raise UserError(_with_similar(NO_MEMBER.format(name=typed), name, names))
        return named

    def _channel_candidates(self, word: str) -> Iterable[Object]:
        if _CHANNEL_ID.fullmatch(word) and (channel := self._look_up("conversations.info", "channel", word)):
            return [] if channel.get("is_archived") else [channel]
        types = "public_channel,private_channel"
        return self._list("conversations.list", "channels", types=types, exclude_archived="true")

    def _user_candidates(self, word: str) -> list[Object]:
        if _USER_ID.fullmatch(word) and (user := self._look_up("users.info", "user", word)):
            return [user]
        return self._users

    def _look_up(self, method: str, kind: str, id_: str) -> Any:
        """Return None for an unknown ID, which may be a name in capitals."""
        try:
            return self.client.api_call(method, params={kind: id_})[kind]
        except (*CALL_ERRORS, HTTPException) as error:
            reason = parse_failure(error).reason
            if reason == f"{kind}_not_found":
                return None
            raise SlackLookupError(method, reason) from error

    @cached_property
    def _users(self) -> list[Object]:
        return list(self._list("users.list", "members"))

    def _is_member(self, user: Object) -> bool:
        team = self.identity["team_id"]
        return membership_status(user, Account(team, user["id"]), frozenset({team})) is MembershipStatus.MEMBER

    def _list(self, method: str, key: str, **params: str) -> Iterator[Object]:
        for number in count(1):
            if number == _LONG_LIST_PAGES:
                self.notify(_LONG_LIST)
            page = self._call(method, **params, limit=str(PAGE_SIZE))
            yield from page[key]
            params["cursor"] = (page.get("response_metadata") or {}).get("next_cursor", "")
            if not params["cursor"]:
                return

    def _call(self, method: str, **params: str) -> Any:
        try:
            return self.client.api_call(method, params=params)
        except (*CALL_ERRORS, HTTPException) as error:
            raise SlackLookupError(method, parse_failure(error).reason) from error


def _names(user: Object) -> set[str]:
    profile = user.get("profile") or {}
    names = (user.get("name"), profile.get("display_name"), profile.get("real_name"))
    return {name.casefold() for name in names if name}


def _label(user: Object) -> str:
    label = f"{(user.get('profile') or {}).get('real_name', '')} (@{user.get('name', user['id'])})"
    return "".join(filter(str.isprintable, label)).strip()


def _with_similar(problem: Text, name: str, names: Iterable[str]) -> Text:
    similar = get_close_matches(name, sorted(filter(str.isprintable, names)))
    return SIMILAR.format(problem=problem, names=", ".join(similar)) if similar else problem


_LONG_LIST = Text("Searching a large workspace by name can take minutes. A channel or member ID is found at once.")
NO_CHANNEL = Text("No active channel is named #{name}. If it is private, type /invite @{bot} there first.")
NO_MEMBER = Text("No member is named “{name}”.")
SIMILAR = Text("{problem} Similar names: {names}")
NOT_FULL_MEMBER = Text("{name} is not an active full member of this workspace and cannot be an operator")
AMBIGUOUS = Text("Several members are named “{name}”. Use an ID: {candidates}")
