"""Add the pool, tags and last backup to a new plan that stops guests or can lose their data, and word them.

Listing backups can take minutes, so the health watch's last poll is used where it is complete.
A recheck does not come here, so a new backup or tag never supersedes a request.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from bot.cluster.backups import facts as backups
from bot.cluster.backups.latest import with_latest_backup
from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.cluster.operations.rollout.plan import Rollout
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.commands.cluster import Cluster
from bot.commands.plans.profile_facts import read_profiles
from bot.commands.reads.gather import FactCollector, find_known_results
from bot.core.action import Cell
from bot.core.declared_command import RUN_ACTION
from bot.core.finding_traits import FindingTrait
from bot.core.guest_profile import GuestProfile
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, abbreviate, truncate
from bot.core.parsed_command import GuestEffect
from bot.core.plan import Plan
from bot.core.step_intents import RestoreGuest
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US

_NAMED_MAX = 3
_TAGS_MAX = 5
_NAME_LENGTH_MAX = 32
# A plan that takes a node's power or reboots it undrained has no step for its guests. Only these findings have them.
_UNDRAINED = frozenset(
    {"power.guests-killed", "reboot.kills-guests", "reboot.kills-ha-guests", "reboot.undrained-guests"}
)


def with_guest_profiles(plan: Plan, facts: Any, cluster: Cluster, collector: FactCollector) -> Plan:
    """Prefer what the planning has read anyway, then the poll. Read only if these leave a gap."""
    vmids = _list_affected(plan) if _puts_guests_at_stake(plan) else []
    if not vmids:
        return plan
    facts = facts.facts if isinstance(facts, Rollout) else facts
    polled = cluster.load_profiles()
    profiles = {vmid: polled.get(vmid, GuestProfile(vmid)) for vmid in vmids}

    listed = vars(facts).get(backups.FIELD)
    if isinstance(listed, backups.BackupFacts) and listed.listings.by_node:
        profiles = {vmid: with_latest_backup(profile, listed) for vmid, profile in profiles.items()}
    profiles = _with_known_labels(profiles, plan, facts)

    if _has_deciding_gap(plan, profiles.values()):
        read = read_profiles(collector, cluster.cache, facts, _list_nodes(plan), lists_backups=_may_lose_data(plan))
        profiles = {vmid: _fill_gaps(profile, read.get(vmid)) for vmid, profile in profiles.items()}
    return replace(plan, profiles=tuple(profiles.values()))


def _puts_guests_at_stake(plan: Plan) -> bool:
    """Return whether the plan stops guests or can lose their data. A team's own command may do either."""
    if _may_lose_data(plan):
        return True
    if plan.guest_effect is GuestEffect.MOVES:  # a container cannot migrate live
        guests = ApprovedGuests.from_stored(plan.preconditions).guests
        return any(guest.kind == "lxc" and guest.status == "running" for guest in guests)
    if plan.guest_effect is not GuestEffect.UNDECLARED:
        return plan.guest_effect in {GuestEffect.STOPS, GuestEffect.RESTARTS}
    if plan.scope:
        return bool(plan.scope.guests.shutdown or plan.scope.guests.restarted)
    return _has_own_finding(plan, FindingTrait.DOWNTIME)


def _has_deciding_gap(plan: Plan, profiles: Collection[GuestProfile]) -> bool:
    """Return whether to read. The last backup decides only if data can be lost, and listing it starts Perl tools.

    A node's clean shutdown of its guests is left to the poll, because reading costs three more rounds.
    """
    lacks_labels = any(profile.pool is None or profile.tags is None for profile in profiles)
    if _may_lose_data(plan):
        return lacks_labels or not all(map(_was_searched, profiles))
    return lacks_labels and plan.guest_effect is not GuestEffect.UNDECLARED


def _may_lose_data(plan: Plan) -> bool:
    return plan.action == RUN_ACTION or _has_own_finding(plan, FindingTrait.LOSES_DATA)


def _has_own_finding(plan: Plan, trait: FindingTrait) -> bool:
    return any(finding.has(trait) and not finding.is_context for finding in plan.findings)


def _with_known_labels(profiles: Mapping[int, GuestProfile], plan: Plan, facts: Any) -> dict[int, GuestProfile]:
    """Take the pools and tags that a `guest` command has read."""
    labelled = dict(profiles)
    known = find_known_results([GuestIndex, PoolMembers], facts)
    for guest in ApprovedGuests.from_stored(plan.preconditions).guests:
        index = known[GuestIndex].by_node.get(NodeName(guest.node))
        if index and guest.vmid in index.by_id:
            labelled[guest.vmid] = replace(labelled[guest.vmid], tags=index.by_id[guest.vmid].tags)
        if pools := known[PoolMembers].by_node.get(NodeName(guest.node)):
            labelled[guest.vmid] = replace(labelled[guest.vmid], pool=pools.by_id.get(guest.vmid, ""))
    return labelled


def _was_searched(profile: GuestProfile) -> bool:
    return profile.are_backups_listed or profile.has_search_failed


def _fill_gaps(profile: GuestProfile, read: GuestProfile | None) -> GuestProfile:
    if read is None:
        return profile
    is_search_better = not _was_searched(profile) and (_was_searched(read) or read.backup_s > profile.backup_s)
    return replace(
        read if is_search_better else profile,
        pool=profile.pool if read.pool is None else read.pool,
        tags=read.tags,
    )


def _list_nodes(plan: Plan) -> list[NodeName]:
    """Return the nodes that the plan is about, starting with its guests' own."""
    nodes = [guest.node for guest in ApprovedGuests.from_stored(plan.preconditions).guests]
    nodes += [work.node for work in plan.scope.nodes] if plan.scope else []
    nodes += [step.on for step in plan.steps]
    return [NodeName(node) for node in dict.fromkeys(nodes)]


def _list_affected(plan: Plan) -> list[int]:
    """Return the guests that a `guest` command names or, for another change, those that it moves, stops or edits."""
    if any(isinstance(step.intent, RestoreGuest) for step in plan.steps):  # its guest does not exist yet
        return []
    if named := ApprovedGuests.from_stored(plan.preconditions).guests:
        return [guest.vmid for guest in named]
    vmids = set(plan.guests)
    if plan.claims:
        vmids.update(int(key.partition("@")[0]) for key in plan.claims.guests)
    if plan.scope:
        impact = plan.scope.guests
        vmids.update(impact.shutdown, impact.restarted)
    for finding in plan.findings:
        if finding.code in _UNDRAINED:
            vmids.update(finding.subject.guests)
    return sorted(vmids)


def summarize_profiles(plan: Plan) -> Text | None:
    """Sum up the guests in one line, however many they are. The title of a `guest` command already names them."""
    profiles = plan.profiles
    summary = _describe(profiles)
    if summary is None or plan.action == "guest":
        return summary
    return _GUESTS.format(n=len(profiles), guests=_list_vmids(profiles), summary=summary)


def profile_rows(plan: Plan) -> tuple[tuple[Text, Cell], ...]:
    """Give each guest a line of its own, for the full plan."""
    lines = []
    for profile in plan.profiles:
        if summary := _describe([profile]):
            lines.append(_LINE.format(vmid=profile.vmid, summary=summary))
    return ((_AS_REQUESTED, join_texts(lines, "\n")),) if lines else ()


def _describe(profiles: Sequence[GuestProfile]) -> Text | None:
    """Leave out what was not read."""
    parts = [*_describe_pools(profiles), *_describe_tags(profiles), *_describe_backups(profiles)]
    return join_texts(parts, " · ") if parts else None


def _describe_pools(profiles: Sequence[GuestProfile]) -> list[Text]:
    members = defaultdict(list)
    for profile in profiles:
        if profile.pool:
            members[truncate(profile.pool, _NAME_LENGTH_MAX)].append(profile)
    if members:
        pools = [_about(verbatim(pool), members[pool], profiles).render("en") for pool in sorted(members)]
        return [_POOLS.format(n=len(pools), pools=abbreviate(pools, _NAMED_MAX))]
    read = [profile for profile in profiles if profile.pool is not None]
    return [_about(_NO_POOL, read, profiles)] if read else []


def _describe_tags(profiles: Sequence[GuestProfile]) -> list[Text]:
    tags = sorted({truncate(tag, _NAME_LENGTH_MAX) for profile in profiles for tag in profile.tags or ()})
    if tags:
        return [_TAGS.format(n=len(tags), tags=abbreviate(tags, _TAGS_MAX))]
    read = [profile for profile in profiles if profile.tags is not None]
    return [_about(_NO_TAGS, read, profiles)] if read else []


def _describe_backups(profiles: Sequence[GuestProfile]) -> list[Text]:
    """Lead with the worst: no backup, then a failed search, then the oldest of the others."""
    without = [profile for profile in profiles if not profile.backup_s]
    backed_up = [profile for profile in profiles if profile.backup_s]
    parts = []
    if missing := [profile for profile in without if profile.are_backups_listed]:
        parts.append(_about(_NO_BACKUP, missing, profiles))
    if unknown := [profile for profile in without if profile.has_search_failed]:
        parts.append(_about(_BACKUP_UNKNOWN, unknown, profiles))
    if backed_up:
        oldest_s = min(profile.backup_s for profile in backed_up)
        is_exact = all(profile.are_backups_listed and profile.backup_s == oldest_s for profile in backed_up)
        text = (_BACKUP if is_exact else _BACKUP_OR_NEWER).format(time=format_timestamp(oldest_s * SECOND_US))
        parts.append(_about(text, backed_up, profiles))
    if partial := [profile for profile in backed_up if profile.excludes_disks]:
        parts.append(_about(_EXCLUDES_DISKS, partial, profiles))
    return parts


def _about(text: Text, some: Sequence[GuestProfile], profiles: Sequence[GuestProfile]) -> Text:
    """Name the guests that a statement is about, unless that is all of them."""
    return text if len(some) == len(profiles) else _ABOUT.format(text=text, guests=_list_vmids(some))


def _list_vmids(profiles: Sequence[GuestProfile]) -> str:
    vmids = [str(profile.vmid) for profile in profiles]
    rest = f", +{len(vmids) - _NAMED_MAX}" if len(vmids) > _NAMED_MAX else ""
    return ", ".join(vmids[:_NAMED_MAX]) + rest


_GUESTS = Text("{n:Guest|Guests} {guests} · {summary}")
_LINE = Text("{vmid} · {summary}")
_ABOUT = Text("{text} ({guests})")
_AS_REQUESTED = Text("Guests, as last seen before the request")
_POOLS = Text("{n:Pool|Pools} {pools}")
_NO_POOL = Text("No pool")
_TAGS = Text("{n:Tag|Tags} {tags}")
_NO_TAGS = Text("No tags")
_BACKUP = Text("Last backup {time}")
_BACKUP_OR_NEWER = Text("Last backup {time} or newer")
_NO_BACKUP = Text("No backup")
_BACKUP_UNKNOWN = Text("Last backup unknown")
_EXCLUDES_DISKS = Text("Some disks are not backed up")
