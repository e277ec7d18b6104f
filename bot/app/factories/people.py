"""Map shell users and Slack accounts to the people of the configuration."""

import os
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Protocol

from bot.config.logins import login_of, resolve_login
from bot.core.i18n import Language
from bot.core.identity import Account, MembershipStatus, User

SHELL_TEAM = "os"


class _Person(Protocol):
    @property
    def logins(self) -> Collection[str]: ...
    @property
    def accounts(self) -> frozenset[str]: ...


class _Group(Protocol):
    @property
    def people(self) -> frozenset[str]: ...


class PeopleConfig(Protocol):
    """The config's `[people]` and `[groups]`."""

    @property
    def people(self) -> Mapping[str, _Person]: ...
    @property
    def groups(self) -> Mapping[str, _Group]: ...


@dataclass(frozen=True)
class ShellDirectory:
    """Shell users, mapped to people by `[people]`. Slack user groups are unknown here and grant nothing."""

    config: PeopleConfig
    language: Language = "en"

    def who(self, account: Account) -> User:
        name = self._find_person(account.user)
        if name is None:
            return User(account, str(account), account.user, MembershipStatus.UNMAPPED, self.language)
        groups = frozenset(group for group in self.config.groups if self._is_in(name, group))
        return User(account, name, name, MembershipStatus.OPERATOR, self.language, groups)

    def look_up_user(self, account: Account) -> User:
        return self.who(account)

    def _find_person(self, login: str) -> str | None:
        """Prefer the person who has the login itself to one who has its `uid:NUMBER`."""
        by_login: dict[str, str] = {}
        for name, person in self.config.people.items():
            by_login |= dict.fromkeys(person.logins, name)
        by_resolved_login = {resolve_login(configured): name for configured, name in by_login.items()}
        return by_login.get(login, by_resolved_login.get(login))

    def _is_in(self, name: str, group: str) -> bool:
        members = self.config.groups[group].people
        return name in members or bool(self.config.people[name].accounts & members)


def shell_account() -> Account:
    """Return the invoking user's account. SUDO_UID is trusted only when running as root."""
    uid = os.getuid()
    invoker = os.environ.get("SUDO_UID", "")
    is_root = uid == os.geteuid() == 0
    if is_root and invoker.isascii() and invoker.isdecimal():
        uid = int(invoker)
    return Account(SHELL_TEAM, login_of(uid))


def actors_by_person(config: PeopleConfig) -> dict[str, frozenset[str]]:
    """Return every actor name under which each person can appear in the ledger."""
    return {name: _actors(person) for name, person in config.people.items()}


def _actors(person: _Person) -> frozenset[str]:
    logins = {*person.logins, *map(resolve_login, person.logins)}
    return frozenset(map(short_account, person.accounts)) | {f"os/{login}" for login in logins}


def person_of(config: PeopleConfig, member: str) -> str:
    """Return the same name for each way in which a group can list one person."""
    account = short_account(member)
    for name, person in config.people.items():
        if account in map(short_account, person.accounts):
            return name
    return account


def short_account(account: str) -> str:
    """Reduce `ENTERPRISE/TEAM/USER` to `TEAM/USER`."""
    return "/".join(account.split("/")[-2:])
