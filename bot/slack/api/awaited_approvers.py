"""Look up the people whose approval a request is waiting for, to name or remind them."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from bot.approvals.reminders import GroupMembers
from bot.approvals.request import Request
from bot.approvals.requirements import REQUESTER, SPECIAL_GROUP_LABELS
from bot.approvals.waiting import is_awaited, waits_for_others
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.names import truncate
from bot.services.approval_service import PolicySource
from bot.services.request_intake import MAX_DIRECT_MESSAGES
from bot.services.request_timers import CardLocator
from bot.slack.api.directory import ENOUGH_APPROVERS, DirectorySnapshot, SlackDirectory

_NAMES_MAX = 6  # of each group
_NAME_LENGTH = 40


@dataclass(frozen=True)
class AwaitedApprovers:
    """Both methods may call Slack, so neither may run inside a transaction."""

    directory: SlackDirectory
    card_places: CardLocator
    rules: PolicySource

    def describe(self, request: Request) -> Text | None:
        """Return their names, which unlike mentions notify nobody. None if there are none, or Slack cannot tell."""
        try:
            groups = dict(self._by_group(request))
        except UserError:
            return None
        lines = []
        for group, members in groups.items():
            names = _list_names(members)
            if len(groups) > 1:
                names = _OF_GROUP.format(names=names, group=SPECIAL_GROUP_LABELS.get(group, verbatim(group)))
            lines.append(names)
        return join_texts(lines, " · ") if lines else None

    def recipients(self, request: Request) -> tuple[str, ...]:
        """Return the users to remind directly: none if there are many, and the card's holders if Slack cannot tell."""
        try:
            groups = dict(self._by_group(request))
        except UserError:
            return tuple(self.card_places(request.id))
        users = {user.account.user for members in groups.values() for user in members.people}
        return tuple(sorted(users)) if len(users) <= MAX_DIRECT_MESSAGES else ()

    def _by_group(self, request: Request) -> Iterator[tuple[str, GroupMembers]]:
        current = self.rules.current_requirements(request.plan) if waits_for_others(request) else None
        if current is None:
            return
        requirements = replace(request.requirements, readers=current.readers)  # a stored request has none
        snapshot = DirectorySnapshot(self.directory, requirements.groups)
        for slot in requirements.slots:
            if slot.group == REQUESTER:
                continue
            candidates = snapshot.approvers(requirements.with_quotas((slot,)), request.channel)
            awaited = tuple(user for user in candidates if is_awaited(request, user))
            if awaited:
                yield " / ".join(slot.groups), GroupMembers(awaited, is_all=len(candidates) < ENOUGH_APPROVERS)


def _list_names(members: GroupMembers) -> Text:
    name_by_person = {user.person: truncate(user.name, _NAME_LENGTH) for user in members.people}
    names = sorted(name_by_person.values(), key=str.casefold)
    shown = ", ".join(names[:_NAMES_MAX])
    if len(names) <= _NAMES_MAX:
        return verbatim(shown)
    return (_AND_OTHERS if members.is_all else _AND_AT_LEAST).format(names=shown, n=len(names) - _NAMES_MAX)


_OF_GROUP = Text("{names} ({group})")
_AND_OTHERS = Text("{names} and {n} {n:other|others}")
_AND_AT_LEAST = Text("{names} and at least {n} {n:other|others}")
