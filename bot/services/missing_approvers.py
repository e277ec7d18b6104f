"""The ways out for a request that too few people could approve."""

from collections.abc import Iterator, Sequence

from bot.approvals.decisions import BREAK_GLASS_ROLLOUT
from bot.approvals.request import Request
from bot.approvals.requirements import ANYONE, REQUESTER, ApproverQuota, describe_viewers
from bot.core.i18n import Text
from bot.core.identity import User


def list_ways_out(request: Request, missing: Sequence[ApproverQuota], who: User, glass_group: str) -> Iterator[Text]:
    """Yield one line each. `glass_group` is empty unless break-glass can be used now."""
    groups = dict.fromkeys(quota.group for quota in missing)
    for group in groups:
        yield _describe_addition(request, group)
    if glass_group in who.groups:
        yield BREAK_GLASS_ROLLOUT if request.is_rollout else _GLASS_IN_SLACK
    elif glass_group and not request.is_rollout:
        yield _GLASS_BY_OTHERS.format(group=glass_group)
    if request.cluster and REQUESTER not in groups:
        yield _BY_HAND


def _describe_addition(request: Request, group: str) -> Text:
    if group == REQUESTER:
        return _LINK_LOGIN
    if not request.requirements.seen_by:
        if group != ANYONE:
            return _ADD_TO_GROUP.format(group=group)
        return _INVITE if ANYONE in request.requirements.readers else _GIVE_ACCESS
    viewers = describe_viewers(request.requirements)
    if group == ANYONE:
        return _ADD_VIEWER.format(viewers=viewers)
    return _ADD_TO_RESTRICTED_GROUP.format(group=group, viewers=viewers)


_LINK_LOGIN = Text("You confirm in Slack. Type the command there, or link your login with `init --shell-user`.")
_INVITE = Text("Invite a colleague to the cluster's channel, then request it again.")
_GIVE_ACCESS = Text(
    "Have the bot's administrator add a colleague to the operators. "
    "If the cluster's channel is private, an invitation to it is enough."
)
_ADD_TO_GROUP = Text("Have the bot's administrator add a colleague to [groups.{group}] in the config.")
_ADD_VIEWER = Text("Have the bot's administrator add a colleague to these groups in the config: {viewers}.")
_ADD_TO_RESTRICTED_GROUP = Text(
    "Have the bot's administrator add a colleague to [groups.{group}] in the config. They must also be in: {viewers}."
)
_GLASS_IN_SLACK = Text("In an emergency, type the command in Slack and press Break-glass on its card.")
_GLASS_BY_OTHERS = Text("In an emergency, a member of {group} who may request it can use break-glass.")
_BY_HAND = Text("Or make the change in Proxmox VE itself, without the bot's checks and audit log.").with_web_link()
