"""Word who may do what, and report the changes that nobody can request or approve."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from bot.app.factories.people import person_of
from bot.approvals.requirements import ANYONE, RESTRICTED_TO, ApprovalRequirements, ApproverQuota, describe_viewers
from bot.cli.check.access import KnownChannel
from bot.cli.check.rights_survey import Holders, Right, RightsSurvey
from bot.config.loader import Config
from bot.core.action import Finding, Severity
from bot.core.delegation import Delegation
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.identity import channel_group
from bot.core.names import ClusterName
from bot.ledger.query import Scope


def check_rights(config: Config, channels: Mapping[str, KnownChannel]) -> Iterator[Finding]:
    """Leave out the commands that are off, or that no rule gives to a group: other checks report those."""
    survey = RightsSurvey(config)
    writer = _RightsWriter(config, channels, survey)
    yield from _list_groups(config)
    for cluster in map(ClusterName, config.clusters):
        place = _ON_CLUSTER.format(cluster=cluster)
        yield from writer.describe(place, [*survey.list_rights(cluster)])
        for delegation in survey.delegations:
            if delegation.applies_to(cluster):
                place = _ON_GUESTS.format(cluster=cluster, guests=_describe_guests(delegation))
                yield from writer.describe(place, [*survey.list_delegated(delegation, cluster)])
        yield writer.describe_break_glass(cluster)
    if survey.delegations:
        yield Finding(Severity.NOTE, _DELEGATION_LIMIT)
    yield Finding(Severity.GOOD, _ON_REQUESTS)
    yield from writer.describe_log_readers()
    yield from writer.describe(_FOR_LOG, [*survey.list_rights(None)])


def _list_groups(config: Config) -> Iterator[Finding]:
    for name, group in config.groups.items():
        members = [verbatim(person) for person in sorted({person_of(config, entry) for entry in group.people})]
        members += [_USERGROUP.format(id=id_) for id_ in sorted(group.usergroups)]
        if members:
            yield Finding(Severity.GOOD, _GROUP.format(group=name, members=join_texts(members, ", ")))


def _describe_guests(delegation: Delegation) -> Text:
    selectors = [_POOL.format(name=pool) for pool in sorted(delegation.pools)]
    selectors += [_TAG.format(name=tag) for tag in sorted(delegation.tags)]
    return join_texts(selectors, ", ")


@dataclass(frozen=True)
class _RightsWriter:
    config: Config
    channels: Mapping[str, KnownChannel]
    survey: RightsSurvey

    def describe(self, place: Text, rights: Sequence[Right]) -> Iterator[Finding]:
        """Yield one finding for each set of commands with the same people and approvers."""
        alike: dict[object, list[Right]] = {}
        for right in sorted(rights, key=lambda right: (not right.is_read, right.requirements is not None)):
            approvers = right.requirements and (right.requirements.slots, right.requirements.seen_by)
            alike.setdefault((right.is_read, right.holders, approvers), []).append(right)
        for same in alike.values():
            yield self._judge(place, same[0], self._name_commands(same))
        yield from self._describe_routine(place, rights)

    def _judge(self, place: Text, right: Right, commands: str) -> Finding:
        values = {"place": place, "who": self._describe_holders(right.holders), "commands": commands}
        if right.is_read:
            return Finding(Severity.GOOD, _READ.format(**values))
        members = _list_members(self.config)
        requesters = _find_people(right.holders, members)
        if requesters == set():
            return Finding(Severity.WARNING, _NO_REQUESTER.format(**values), _JOIN)
        if right.requirements is None:
            return Finding(Severity.GOOD, _AT_ONCE.format(**values))
        if right.requirements.needs_only_requester:
            return Finding(Severity.GOOD, _CONFIRMED.format(**values))
        approvers = _describe_approvers(right.requirements)
        if not any(_can_approve(right.requirements.slots, members, requester) for requester in requesters or {""}):
            return Finding(Severity.WARNING, _NO_APPROVER.format(approvers=approvers, **values), _ADD_APPROVERS)
        return Finding(Severity.GOOD, _APPROVED.format(approvers=approvers, **values))

    def _describe_routine(self, place: Text, rights: Sequence[Right]) -> Iterator[Finding]:
        alone = []
        overridden: dict[tuple[ApproverQuota, ...], list[Right]] = {}
        for right in rights:
            if right.if_routine is None or (right.requirements and right.requirements.needs_only_requester):
                continue
            if right.if_routine.needs_only_requester:
                alone.append(right)
            else:
                overridden.setdefault(right.if_routine.slots, []).append(right)
        if alone:
            yield Finding(Severity.NOTE, _ROUTINE.format(place=place, commands=self._name_commands(alone)))
        for quotas, same in overridden.items():
            approvers = join_texts(map(_describe_quota, quotas), " + ")
            text = _ROUTINE_OVERRIDDEN.format(place=place, approvers=approvers, commands=self._name_commands(same))
            yield Finding(Severity.NOTE, text)

    def describe_break_glass(self, cluster: ClusterName) -> Finding:
        glass = self.config.break_glass
        if glass is None:
            return Finding(Severity.GOOD, _NO_GLASS.format(cluster=cluster))
        reviewers = self._describe_holders(self.survey.find_viewers(cluster))
        text = _GLASS.format(cluster=cluster, group=glass.group, channel=self._label(glass.channel), who=reviewers)
        if glass.window_min:
            text = join_texts((text, _GLASS_WINDOW.format(minutes=glass.window_min)), ". ").with_code(text.code)
        return Finding(Severity.NOTE, text)

    def describe_log_readers(self) -> Iterator[Finding]:
        readers = self.survey.find_log_readers()
        for level, events in _LEVELS.items():
            if level in readers:
                who = self._describe_holders(readers[level])
                yield Finding(Severity.GOOD, _LOG_READERS.format(who=who, level=level.value, events=events))

    def _describe_holders(self, holders: Holders) -> Text:
        if frozenset() in holders:
            return _EVERYONE
        channel_ids = {channel_group(id_): id_ for table in self.config.clusters.values() for id_ in table.own_channels}
        public = {channel_group(id_) for id_, channel in self.channels.items() if not channel.is_private}
        alternatives = []
        for groups in sorted(map(sorted, holders), key=lambda groups: (groups[0] in channel_ids, groups)):
            if public.isdisjoint(groups):
                names = [self._name_channel(channel_ids[name]) if name in channel_ids else name for name in groups]
                alternatives.append(_name_intersection(names))
        return _MEMBERS.format(groups=join_texts(alternatives, ", ")) if alternatives else _NOBODY

    def _name_channel(self, id_: str) -> Text:
        return verbatim(self._label(id_)) if id_ in self.channels else _UNCHECKED_CHANNEL.format(channel=id_)

    def _label(self, channel: str) -> str:
        return self.channels[channel].label if channel in self.channels else channel

    def _name_commands(self, rights: Sequence[Right]) -> str:
        """Name an action alone only if all of its subcommands are meant."""
        plain = {(right.command.action.name, right.command.subcommand.name) for right in rights if not right.variant}
        names = set()
        for right in rights:
            action = right.command.action
            subcommand = right.command.subcommand.name
            if not right.variant and all((action.name, other.name) in plain for other in action.subcommands):
                names.add(action.name if len(action.subcommands) == 1 else f"{action.name} *")
            else:
                names.add(" ".join(filter(None, dict.fromkeys((action.name, subcommand, right.variant)))))
        return ", ".join(sorted(names))


def _name_intersection(names: Sequence[str | Text]) -> Text:
    first, *others = names
    described = verbatim(first) if isinstance(first, str) else first
    for name in others:
        described = _AND_ALSO.format(members=described, groups=name)
    return described


def _list_members(config: Config) -> dict[str, set[str]]:
    """Return the people in each group, except those with a Slack user group, which can hold anyone."""
    members = {}
    for name, group in config.groups.items():
        if not group.usergroups:
            members[name] = {person_of(config, entry) for entry in group.people}
    return members


def _find_people(holders: Iterable[frozenset[str]], members: Mapping[str, set[str]]) -> set[str] | None:
    """Return the people who may have the right, or None if only Slack knows."""
    people: set[str] = set()
    for groups in holders:
        listed = [members[group] for group in groups if group in members]
        if not listed:
            return None
        people |= set.intersection(*listed)
    return people


def _can_approve(quotas: Sequence[ApproverQuota], members: Mapping[str, set[str]], requester: str) -> bool:
    """Each person counts once, and the requester never."""
    needed = 0
    available: set[str] = set()
    for quota in quotas:
        if all(group in members for group in quota.groups):
            others = set[str]().union(*(members[group] for group in quota.groups)) - {requester}
            if len(others) < quota.count:
                return False
            needed += quota.count
            available |= others
    return len(available) >= needed


def _describe_approvers(requirements: ApprovalRequirements) -> Text:
    quotas = join_texts(map(_describe_quota, requirements.slots), " + ")
    return (
        RESTRICTED_TO.format(needed=quotas, groups=describe_viewers(requirements)) if requirements.seen_by else quotas
    )


def _describe_quota(quota: ApproverQuota) -> Text:
    return (_ANY_MEMBERS if quota.group == ANYONE else _GROUP_MEMBERS).format(
        n=quota.count, group="/".join(quota.groups)
    )


_ON_CLUSTER = Text("On {cluster}")
_ON_GUESTS = Text("On {cluster}, only for {guests}")
_FOR_LOG = Text("For the events that they can read")
_POOL = Text("pool {name}")
_TAG = Text("tag {name}")
_EVERYONE = Text("all full members of the workspace")
_NOBODY = Text("no members of the workspace")
_MEMBERS = Text("members of {groups}")
_UNCHECKED_CHANNEL = Text("channel {channel} (if it is private)")
_AND_ALSO = Text("{members} who are also in {groups}")
_ANY_MEMBERS = Text("{n} other {n:member|members} with access")
_GROUP_MEMBERS = Text("{n} other {n:member|members} of {group}")
_USERGROUP = Text("the Slack user group {id}")
_GROUP = Text("The group {group} has: {members}", code="check.group-members")
_READ = Text("{place}, {who} can read: {commands}", code="check.rights-read")
_AT_ONCE = Text("{place}, {who} need no approval or confirmation for: {commands}", code="check.rights-no-approval")
_CONFIRMED = Text("{place}, {who} request and confirm: {commands}", code="check.rights-confirmed")
_APPROVED = Text("{place}, {who} request, with the approval of {approvers}: {commands}", code="check.rights-approved")
_ROUTINE = Text("{place}, the requester confirms these alone if the plan is routine: {commands}", code="check.routine")
_ROUTINE_OVERRIDDEN = Text(
    "{place}, another rule makes these need the approval of {approvers} even if the plan is routine: {commands}",
    code="check.routine-overridden",
)
_NO_REQUESTER = Text("{place}, there are no {who}, so nobody can request: {commands}", code="check.no-requester")
_JOIN = Text(
    "A requester must satisfy every matching [[policy]]. Add people to these groups, or give a team its own guests "
    "with [[delegation]] instead of a second rule."
)
_NO_APPROVER = Text(
    "{place}, {who} request, but too few people can give the approval of {approvers}: {commands}",
    code="check.no-approver",
)
_ADD_APPROVERS = Text("Add people to these groups. To add an operator, run init with --operator NAME.")
_DELEGATION_LIMIT = Text(
    "A delegate's request needs an operator's approval if it may affect other guests or requests. "
    "For confirm_alone, a clean shutdown or reboot counts as routine",
    code="check.rights-delegation-limit",
)
_ON_REQUESTS = Text(
    "Ending a request needs no approval: its requester can cancel it, an approver can deny it, and either can press "
    "Stop. A change that is confirmed alone can be stopped by anyone who may request it",
    code="check.rights-on-requests",
)
_NO_GLASS = Text("On {cluster}, break-glass is off", code="check.break-glass-off")
_GLASS = Text(
    "On {cluster}, members of {group} can use break-glass: with a reason, they run any request of their own except a "
    "rollout, without approval, cooldown or allowed hours. The alarm goes to {channel}. Until one other person has "
    "reviewed the use, only the follow-up that its result offers is possible. Reviewers: {who}",
    code="check.break-glass",
)
_GLASS_WINDOW = Text("For {minutes} min after a use, the same person need not wait for that review")
_LOG_READERS = Text("In the audit log, {who} have the level `{level}`: {events}", code="check.rights-audit")
_LEVELS = {
    Scope.ALL: Text("every event, except those of a cluster that a rule bars them from"),
    Scope.CLUSTERS: Text("their own events, and those of the clusters on which they can read `audit`"),
    Scope.OWN: Text("their own events and requests"),
}
