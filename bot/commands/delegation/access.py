"""What a delegate may ask for without access to the cluster. `answer` builds what they then read.

Everything that is not listed here stays closed, because `policy.authorize` knows nothing of delegations.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from bot.commands import policy
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.core.action import Action
from bot.core.delegation import Delegation, Grant, find_grant
from bot.core.identity import User
from bot.core.names import ClusterName

# Each has a view that is built from the delegate's guests alone. `decide` authorizes what ends a request.
_READS = frozenset(
    {"guests guests", "history list", "requests list", "requests cancel", "requests deny", "requests stop", "help help"}
)


@dataclass(frozen=True)
class DelegateAccess:
    """Applies one configuration's delegations to reads, forms and buttons."""

    actions: Mapping[str, Action]
    rules: Sequence[policy.Rule]
    delegations: Sequence[Delegation]

    def opens(self, user: User, command: Command, cluster: ClusterName | None) -> bool:
        """Return whether only a delegation lets the user type the command. `cluster` is None if it is not yet chosen."""
        grant = find_grant(user, cluster, self.delegations)
        name = f"{command.action.name} {command.subcommand.name}"
        if not (grant and user.is_member and name in _READS | grant.actions):
            return False
        return not policy.is_authorized(user, command, cluster, self.rules)

    def authorize(self, user: User, command: Command, cluster: ClusterName | None) -> None:
        """Raise `UserError` unless the policy or a delegation lets the user type the command, for some guests."""
        if not self.opens(user, command, cluster):
            policy.authorize(user, command, cluster, self.rules)

    def is_authorized(self, user: User, command: Command, cluster: ClusterName | None) -> bool:
        return self.opens(user, command, cluster) or policy.is_authorized(user, command, cluster, self.rules)

    def sees_all_guests(self, user: User, cluster: ClusterName) -> bool:
        return policy.is_authorized(user, parser.parse("guests", self.actions), cluster, self.rules)

    def find_limit(self, user: User, cluster: ClusterName) -> Grant:
        """Return the grant that limits which guests the user sees. It is false for a user who sees all, or none."""
        is_limited = bool(self.delegations) and self.opens(user, parser.parse("guests", self.actions), cluster)
        return find_grant(user, cluster, self.delegations) if is_limited else Grant()
