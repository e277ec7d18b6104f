"""Who held an account when. A shell login can change hands, and a Slack user can be renamed."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Self

from bot.core.action import Json

_LOGIN_PREFIX = "os/"
_SELECTOR = re.compile(r"(?P<account>.+) (?P<since>\d+)-(?P<until>\d*)")


@dataclass(frozen=True)
class Tenure:
    """An account during a period, which excludes `until_us`. `name` is empty if nobody was linked to it."""

    account: str
    since_us: int = 0
    until_us: int | None = None
    name: str = ""

    @classmethod
    def parse(cls, selector: str) -> Self:
        match = _SELECTOR.fullmatch(selector)
        if match is None:
            return cls(selector)
        return cls(match["account"], int(match["since"]), int(match["until"]) if match["until"] else None)

    @property
    def selector(self) -> str:
        """The form in which queries, also stored ones, name it. For all time, that is the account alone."""
        if not self.since_us and self.until_us is None:
            return self.account
        return f"{self.account} {self.since_us}-{self.until_us or ''}"

    def covers(self, at_us: int) -> bool:
        is_begun = not self.since_us or at_us >= self.since_us
        return is_begun and (self.until_us is None or at_us < self.until_us)


type Holders = Mapping[str, Sequence[Tenure]]
"""Each account's tenures, oldest first and without gaps. An account about which nothing is recorded has none."""


def is_login(account: str) -> bool:
    return account.startswith(_LOGIN_PREFIX)


def login_account(login: str) -> str:
    return f"{_LOGIN_PREFIX}{login}"


def recorded_name(actor: str, detail: Mapping[str, Json]) -> str:
    """Return the name that an event itself gives its actor, or ""."""
    name = detail.get("name")
    return name if isinstance(name, str) and actor != "bot" else ""


def name_at(holders: Holders, account: str, at_us: int) -> str:
    if not isinstance(at_us, int):  # an altered row must still be shown
        return ""
    return next((tenure.name for tenure in holders.get(account, ()) if tenure.covers(at_us)), "")


def selects(selectors: Iterable[str], account: str, at_us: int) -> bool:
    return any(tenure.account == account and tenure.covers(at_us) for tenure in map(Tenure.parse, selectors))


def selectors_by_name(holders: Holders) -> dict[str, frozenset[str]]:
    """Return what each recorded name stands for. A Slack account is one person under all its names."""
    by_name: dict[str, frozenset[str]] = {}
    for account, tenures in holders.items():
        for tenure in tenures:
            if tenure.name:
                selector = tenure.selector if is_login(account) else account
                by_name[tenure.name] = by_name.get(tenure.name, frozenset()) | {selector}
    return by_name


def selectors_of(person: str, accounts: frozenset[str], holders: Holders) -> frozenset[str]:
    """Return a person's Slack accounts, and every login for as long as they held it.

    `accounts` are those that they have now. An unlinked login is a person of its own, named like its account.
    """
    selectors = {account for account in accounts if not (is_login(account) and holders.get(account))}
    for account, tenures in holders.items():
        if is_login(account):
            selectors.update(tenure.selector for tenure in tenures if _is_held_by(tenure, person, accounts))
    return frozenset(selectors)


def _is_held_by(tenure: Tenure, person: str, accounts: frozenset[str]) -> bool:
    # An unlinked login is recorded under its own name, which somebody else may have in `[people]`.
    may_be_unlinked = not tenure.name or login_account(tenure.name) == tenure.account
    if person == tenure.account:
        return may_be_unlinked
    return tenure.name == person and (not may_be_unlinked or tenure.account in accounts)
