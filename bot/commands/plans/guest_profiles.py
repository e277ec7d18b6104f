"""Add the pool, tags and last backup of its guests to a new plan, and word them for its approvers.

Listing backups can take minutes, so they come from the health watch's last poll, unless the change has read them itself.
A recheck does not come here, so a new backup or tag never supersedes a request.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from bot.cluster.backups import facts as backups
from bot.cluster.backups.latest import with_latest_backup
from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.commands.reads.gather import find_known_results
from bot.core.action import Cell
from bot.core.guest_profile import GuestProfile
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, abbreviate, truncate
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


def with_guest_profiles(plan: Plan, facts: Any, load_polled: Callable[[], Mapping[int, GuestProfile]]) -> Plan:
    """Prefer what the planning has read anyway. Nothing is read for the profiles alone."""
    vmids = _list_affected(plan)
    if not vmids:
        return plan
    polled = load_polled()
    profiles = {vmid: polled.get(vmid, GuestProfile(vmid)) for vmid in vmids}

    known = find_known_results([GuestIndex, PoolMembers], facts)
    for guest in ApprovedGuests.from_stored(plan.preconditions).guests:
        index = known[GuestIndex].by_node.get(NodeName(guest.node))
        if index and guest.vmid in index.by_id:
            profiles[guest.vmid] = replace(profiles[guest.vmid], tags=index.by_id[guest.vmid].tags)
        if pools := known[PoolMembers].by_node.get(NodeName(guest.node)):
            profiles[guest.vmid] = replace(profiles[guest.vmid], pool=pools.by_id.get(guest.vmid, ""))

    listed = vars(facts).get(backups.FIELD)
    if isinstance(listed, backups.BackupFacts) and listed.listings.by_node:
        profiles = {vmid: with_latest_backup(profile, listed) for vmid, profile in profiles.items()}
    return replace(plan, profiles=tuple(profiles.values()))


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
        vmids.update(impact.shutdown, impact.restarted, impact.copied)
    for finding in plan.findings:
        if finding.code in _UNDRAINED:
            vmids.update(finding.subject.guests)
    return sorted(vmids)


def summarize_profiles(plan: Plan) -> Text | None:
    """Sum up the guests in one line, however many they are. The title of a `guest` command already names them."""
    profiles = plan.profiles
    if not profiles:
        return None
    summary = _describe(profiles)
    if plan.action == "guest":
        return summary
    return _GUESTS.format(n=len(profiles), guests=_list_vmids(profiles), summary=summary)


def profile_rows(plan: Plan) -> tuple[tuple[Text, Cell], ...]:
    """Give each guest a line of its own, for the full plan."""
    lines = [_LINE.format(vmid=profile.vmid, summary=_describe([profile])) for profile in plan.profiles]
    return ((_AS_REQUESTED, join_texts(lines, "\n")),) if lines else ()


def _describe(profiles: Sequence[GuestProfile]) -> Text:
    return join_texts([*_describe_pools(profiles), *_describe_tags(profiles), *_describe_backups(profiles)], " · ")


def _describe_pools(profiles: Sequence[GuestProfile]) -> list[Text]:
    members = defaultdict(list)
    for profile in profiles:
        if profile.pool:
            members[truncate(profile.pool, _NAME_LENGTH_MAX)].append(profile)
    parts = []
    if members:
        pools = [_about(verbatim(pool), members[pool], profiles).render("en") for pool in sorted(members)]
        parts.append(_POOLS.format(n=len(pools), pools=abbreviate(pools, _NAMED_MAX)))
    if unknown := [profile for profile in profiles if profile.pool is None]:
        parts.append(_about(_POOL_UNKNOWN, unknown, profiles))
    return parts or [_NO_POOL]


def _describe_tags(profiles: Sequence[GuestProfile]) -> list[Text]:
    tags = sorted({truncate(tag, _NAME_LENGTH_MAX) for profile in profiles for tag in profile.tags or ()})
    parts = [_TAGS.format(n=len(tags), tags=abbreviate(tags, _TAGS_MAX))] if tags else []
    if unknown := [profile for profile in profiles if profile.tags is None]:
        parts.append(_about(_TAGS_UNKNOWN, unknown, profiles))
    return parts or [_NO_TAGS]


def _describe_backups(profiles: Sequence[GuestProfile]) -> list[Text]:
    """Lead with the worst: no backup, then an unknown one, then the oldest of the others."""
    without = [profile for profile in profiles if not profile.backup_s]
    backed_up = [profile for profile in profiles if profile.backup_s]
    parts = []
    if missing := [profile for profile in without if profile.are_backups_listed]:
        parts.append(_about(_NO_BACKUP, missing, profiles))
    if unknown := [profile for profile in without if not profile.are_backups_listed]:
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
_POOL_UNKNOWN = Text("Pool unknown")
_TAGS = Text("{n:Tag|Tags} {tags}")
_NO_TAGS = Text("No tags")
_TAGS_UNKNOWN = Text("Tags unknown")
_BACKUP = Text("Last backup {time}")
_BACKUP_OR_NEWER = Text("Last backup {time} or newer")
_NO_BACKUP = Text("No backup")
_BACKUP_UNKNOWN = Text("Last backup unknown")
_EXCLUDES_DISKS = Text("Some disks are not backed up")
