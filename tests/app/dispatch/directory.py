"""A user directory in which everyone is a full member and may approve."""

from collections.abc import Callable, Iterable, Sequence

from bot.approvals.reminders import GroupMembers
from bot.approvals.requirements import ApprovalRequirements
from bot.core.i18n import Language
from bot.core.identity import Account, MembershipStatus, User


class OpenDirectory:
    """A stand-in for `SlackDirectory`."""

    def who(self, account: Account) -> User:
        return User(account, account.user, account.user, MembershipStatus.MEMBER, "en", frozenset({"ops"}))

    def look_up_user(self, account: Account) -> User:
        return self.who(account)

    def start_lookups(self, _accounts: Iterable[Account], _groups: frozenset[str]) -> Callable[[Account], User]:
        return self.who

    def of(self, requirements: ApprovalRequirements, channel: str) -> Sequence[User]:
        return [self.who(Account("T1", "bob"))]

    def called(self, _group: str) -> GroupMembers:
        return GroupMembers()

    def require_internal(self, _channel: str) -> None:
        """No channel is shared."""

    def language_of(self, user: str) -> Language:
        return "en"

    def remembered_language_of(self, user: str) -> Language:
        return self.language_of(user)
