"""The people of a drill, and what the delegates among them may do."""

from bot.commands.policy import DENY_BY_DEFAULT, Rule
from bot.core.action import Risk
from bot.core.delegation import DELEGABLE, Delegation
from tests.support.builders import make_user
from tests.support.rollout_harness import CHANNEL

GLASS_GROUP = "ops"
REQUESTER, APPROVER = (make_user(name, GLASS_GROUP, "operators") for name in ("alice", "bob"))
DELEGATE, TEAMMATE = (make_user(name, "devs") for name in ("dana", "erin"))
OPERATORS = (REQUESTER, APPROVER)
EVERYONE = (*OPERATORS, DELEGATE, TEAMMATE)
TEAM_TAG = "dev"
OTHER_TEAMS_GUEST = 100
# Without these, a delegate's results and Undo lines lead to commands that only an operator may request.
_WAYS_BACK = frozenset({"guest start", "guest delsnapshot", "guest rollback"})
_ACTIONS = {"delegates": frozenset(DELEGABLE), "few-rights": frozenset(DELEGABLE) - _WAYS_BACK}
DELEGATION_FEATURES = tuple(_ACTIONS)
CLOSED_TO_OTHERS = (
    Rule(risks=frozenset({Risk.CHANGE, Risk.DESTRUCTIVE}), groups=frozenset({"operators"})),
    DENY_BY_DEFAULT,
)


def build_delegations(features):
    delegations = []
    for feature in _ACTIONS.keys() & features:
        actions = _ACTIONS[feature]
        alone = actions & {"guest start", "guest snapshot"}
        delegations.append(
            Delegation(groups=DELEGATE.groups, tags=frozenset({TEAM_TAG}), actions=actions, confirm_alone=alone)
        )
    return tuple(delegations)


def is_operator(user):
    return user in OPERATORS


def channel_of(user):
    """Return where the user types. A delegate is no member of the cluster's channel."""
    return CHANNEL if is_operator(user) else f"D{user.account.user}"
