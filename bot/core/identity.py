"""Accounts, the users behind them and their group memberships."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum

from bot.core.i18n import Language, Text, UserError

_CHANNEL_MARK = "#"


class MembershipStatus(StrEnum):
    """An account's status in the workspace. In Slack, only full members may use the bot."""

    MEMBER = "member"
    GUEST = "guest"
    INVITED = "invited"
    BOT = "bot"
    DEACTIVATED = "deactivated"
    EXTERNAL = "external"
    OPERATOR = "operator"  # a CLI user (`do`) listed in [people]
    UNMAPPED = "unmapped"  # a CLI user not listed in [people]; read-only


@dataclass(frozen=True)
class Account:
    """A Slack account, or an OS login if `team` is `os`. Display names are never used as identifiers."""

    team: str
    user: str
    enterprise: str = ""

    def __str__(self) -> str:
        return f"{self.team}/{self.user}"


@dataclass(frozen=True)
class User:
    """The result of looking up an account.

    Attributes:
        person: An identifier shared by all accounts of one person.
        standing: The membership status.
        unknown_groups: Groups whose membership could not be read, each with the error.
        zone: The time zone, such as `Europe/Paris`; empty if unknown.
    """

    account: Account
    person: str
    name: str
    standing: MembershipStatus
    language: Language
    groups: frozenset[str] = frozenset()
    unknown_groups: Mapping[str, str] = field(default_factory=dict)
    zone: str = ""

    @property
    def is_member(self) -> bool:
        return self.standing is MembershipStatus.MEMBER


def channel_group(channel: str) -> str:
    """Return the name under which a channel's members count as a group, as long as the channel is private."""
    return f"{_CHANNEL_MARK}{channel}"


def assume_unknown_groups(who: User) -> User:
    """Return the user as a member of every group that could not be read."""
    return replace(who, groups=who.groups | who.unknown_groups.keys())


def check_membership(holds: Callable[..., bool], *people: User) -> bool:
    """Evaluate `holds(*people)`, raising `UserError` if the result depends on a group that could not be read."""
    if holds(*people):
        return True
    if holds(*map(assume_unknown_groups, people)):
        unknown = {group: why for who in people for group, why in who.unknown_groups.items()}
        raise UserError(_explain_unknown(unknown))
    return False


def _explain_unknown(reasons: Mapping[str, str]) -> Text:
    first = min(reasons)  # a channel, if there is one
    reason = reasons[first]
    if first.startswith(_CHANNEL_MARK):
        fix = _CHANNEL_REMEDIES.get(reason, _TRY_AGAIN)
        return CHANNEL_UNKNOWN.format(channel=first.removeprefix(_CHANNEL_MARK), reason=reason, fix=fix)
    groups = ", ".join(sorted(reasons))
    return permanent_group_error(groups, reason) or GROUP_UNKNOWN.format(groups=groups, reason=reason)


def permanent_group_error(groups: str, reason: str) -> Text | None:
    """Explain a user group error that retrying will not fix. Return None for any other error."""
    fix = GROUP_REMEDIES.get(reason)
    return MEMBERSHIP_UNREADABLE.format(groups=groups, reason=reason, fix=fix) if fix else None


MEMBERSHIP_UNREADABLE = Text("Cannot check membership of {groups} in Slack ({reason}). {fix}")
NEEDS_PAID_PLAN = Text("User groups need a paid Slack plan. List the people in [groups] of the configuration instead")
GROUP_REMEDIES: Mapping[str, Text] = {
    "plan_upgrade_required": NEEDS_PAID_PLAN,
    "no_such_subteam": Text("Correct the user group's ID (S…) in [groups] of the configuration"),
    "missing_scope": Text("Add the usergroups:read scope to the Slack app and reinstall it"),
}
CHANNEL_UNKNOWN = Text(
    "Cannot check access: Slack did not say whether channel {channel} is private and who is in it ({reason}). {fix}"
)
_CHANNEL_REMEDIES: Mapping[str, Text] = {
    "channel_not_found": Text("Add the bot to the channel with /invite, or correct its ID in the configuration"),
    "missing_scope": Text("Add the scopes channels:read and groups:read to the Slack app and reinstall it"),
}
_TRY_AGAIN = Text("Try again in a minute")
GROUP_UNKNOWN = Text(
    "This is for members of {groups}, but the Slack group lookup failed ({reason}). Try again in a minute."
)
