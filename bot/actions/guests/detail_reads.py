"""The reads for a single guest, which follow once its VMID and node are known."""

from functools import partial

from bot.actions.guests import facts as listing
from bot.actions.guests.causes import cause_reads
from bot.actions.guests.facts import UNKNOWN, Facts, GuestsArgs, ListedGuest
from bot.actions.guests.frozen import freeze_reads, has_stale_lock
from bot.actions.guests.selection import select_guests
from bot.actions.guests.snapshots import snapshot_reads
from bot.actions.guests.space import file_system_reads, pool_reads
from bot.cluster.backups import facts as backups
from bot.cluster.backups.guest_files import BackupOptions
from bot.cluster.pve.guests.addresses import GuestAddresses
from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.rrd_history import RrdHistory
from bot.cluster.pve.vzdump_jobs import VzdumpJobs
from bot.core.action import FollowupReads
from bot.core.i18n import UserError
from bot.core.names import NodeName
from bot.core.reads import StagedReads

_LISTING_WAIT_S = 3  # pvesh takes about half of that to start


def followup_reads(args: GuestsArgs, facts: Facts) -> FollowupReads:
    if args.snapshots:
        return snapshot_reads(args, facts)
    reads = listing.followup_reads(args, facts)
    if args.guest is None:
        return reads
    if not args.graph:
        reads = {
            **reads,
            "job_files": dict.fromkeys(facts.sources, VzdumpJobs.ARGV),
            "backup_options": dict.fromkeys(facts.sources, BackupOptions.ARGV),
        }
    return StagedReads(reads, then=partial(_reads_for_guest, args))


def _can_ask_for_addresses(guest: ListedGuest, facts: Facts) -> bool:
    """Leave the agent of a locked VM alone: a backup, snapshot or clone needs it to freeze and thaw the guest."""
    is_agent_needed = guest.kind == "qemu" and bool(guest.lock) and not has_stale_lock(guest, facts)
    may_run = guest.state in {"running", UNKNOWN} and not guest.is_template
    return may_run and not is_agent_needed and guest.node in facts.members.by_node


def _reads_for_guest(args: GuestsArgs, facts: Facts) -> FollowupReads:
    try:
        everyone = [guest for source in facts.sources_for(args.node) for guest in facts.guests_of(source)]
        guests = select_guests(args, everyone)
    except UserError:  # the report says why
        return {}
    if len(guests) != 1:
        return {}
    guest = guests[0]
    node = NodeName(guest.node)
    if args.graph:
        # Its node has a gap for the time in which it was down, although the guest may have run elsewhere.
        peers = facts.base.readers if guest.source == facts.member else ()
        readers = [reader for reader in dict.fromkeys((node, guest.source, *peers)) if reader in facts.members.by_node]
        return {"history": dict.fromkeys(readers[:2], RrdHistory.argv("vm", str(guest.id)))}
    reads = {
        **cause_reads(guest, facts),
        **pool_reads(guest, facts),
        "addresses": {node: GuestAddresses.argv(guest.id)} if _can_ask_for_addresses(guest, facts) else {},
        "guest_snapshots": {guest.source: GuestSnapshots.argv(guest.id)},
        "listings": backups.listing_reads(facts.backups_of(guest.source), facts.tasks_of(guest), _LISTING_WAIT_S),
    }
    return StagedReads(reads, then=partial(_reads_after_agent, guest))


def _reads_after_agent(guest: ListedGuest, facts: Facts) -> FollowupReads:
    """Only a VM whose agent has not answered can be frozen."""
    return file_system_reads(guest, facts) or freeze_reads(guest, facts)
