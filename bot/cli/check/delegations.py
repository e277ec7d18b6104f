"""For `check`: whether the administrator of any guest can add that guest to a delegation, by tagging it."""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress

from bot.app.factories.base import ReadResults
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.members import Members
from bot.cluster.pve.tag_access import TagAccess
from bot.core.action import CommandResult, Fact, Finding, ParseError, Severity
from bot.core.delegation import Delegation
from bot.core.i18n import Text


def check_delegated_tags(
    cluster: str, delegations: Sequence[Delegation], nodes: Collection[ReadResults]
) -> Iterator[Finding]:
    """Judge by every node's answers, because each standalone host has its own datacenter.cfg."""
    by_tags = [delegation for delegation in delegations if delegation.tags and delegation.applies_to(cluster)]
    settings = list(_read_settings(nodes)) if by_tags else []
    for delegation in by_tags:
        groups = ", ".join(sorted(delegation.groups))
        if not settings:
            yield Finding(Severity.WARNING, _UNCHECKED.format(groups=groups))
        open_tags = []
        for tag in sorted(delegation.tags):
            if any(access.is_settable(tag, in_use) for access, in_use in settings):
                open_tags.append(tag)
        if open_tags:
            text = _OPEN.format(groups=groups, tags=", ".join(open_tags), n=len(open_tags))
            yield Finding(Severity.WARNING, text, _OPEN_FIX)


def _read_settings(nodes: Collection[ReadResults]) -> Iterator[tuple[TagAccess, set[str]]]:
    """Yield each node's settings, with the tags of the guests that it knows."""
    for answers in nodes:
        access = _parse(TagAccess, answers)
        index = _parse(GuestIndex, answers)
        # While pmxcfs is down, datacenter.cfg seems absent, which would read as the default settings.
        members = _parse(Members, answers)
        if access and index is not None and members and members.mounted:
            yield access, {tag for guest in index.by_id.values() for tag in guest.tags}


def _parse[F: Fact](fact: type[F], answers: ReadResults) -> F | None:
    for read, answer in answers.items():
        if fact in read.facts and isinstance(answer, CommandResult):
            with suppress(ParseError):  # reported as an unparsable read
                return fact.parse(answer)
    return None


_OPEN = Text(
    "Anyone with VM.Config.Options on a guest can delegate it to {groups}, by setting the {n:tag|tags} {tags}",
    code="check.delegation-tags-open",
)
_OPEN_FIX = Text(
    "Delegate by pools instead. Or, under Datacenter → Options, set User Tag Access to `list`, and leave the delegated "
    "tags out of its list. Registered Tags are not enough, because Proxmox VE accepts them in another case"
)
_UNCHECKED = Text(
    "Not checked: who can set the tags that delegate guests to {groups}. No node returned its tag settings and guests",
    code="check.delegation-tags-unchecked",
)
