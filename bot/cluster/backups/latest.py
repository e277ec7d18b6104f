"""Find a guest's newest good backup among all storages."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace

from bot.cluster.backups.facts import BackupFacts, Location
from bot.cluster.backups.listing import Listing
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.guest_profile import GuestProfile
from bot.core.i18n import Text

_FRESH_S = 60


@dataclass(frozen=True)
class Backup:
    """One backup, started at `at_s`. `node` holds it if the storage is local, and is "" otherwise."""

    at_s: int
    storage: str
    node: str = ""


@dataclass(frozen=True)
class LatestBackup:
    """What is known of one guest's backups.

    Attributes:
        backup: The newest one that is complete and has not failed verification.
        unknown: Why a storage could not be searched, or its backups attributed. It may hold a newer backup, or the only one.
        excluded_disks: The disks that backups leave out under the guest's current configuration.
        corrupt: A newer backup that failed verification.
    """

    backup: Backup | None = None
    unknown: Text | None = None
    excluded_disks: tuple[str, ...] = ()
    corrupt: Backup | None = None


def latest_backup(
    facts: BackupFacts, vmid: int, lost: str | None = None, without: Collection[str] = ()
) -> LatestBackup:
    """Search every storage except the local ones of the node `lost` and those in `without`.

    Backups of an earlier guest with this VMID do not count, if its type or the VM's creation time gives that away.
    """
    guest, options = facts.guests.get(vmid), facts.options.any
    if guest is None:
        return LatestBackup(unknown=NO_GUESTS)
    created_s = options.created_s.get(vmid, 1) if options else 1
    candidates = [
        (location, listing.by_guest[vmid, guest.kind])
        for location, listing in facts.listed_by_guest.get((vmid, guest.kind), ())
        if location.node != lost and location.storage not in without
    ]
    good = _newest(((location, newest.good_s) for location, newest in candidates), created_s)
    corrupt = _newest(
        ((location, newest.corrupt_s) for location, newest in candidates), good.at_s + 1 if good else created_s
    )
    # Another node's local storage has a backup only from before a migration, so its absence casts no doubt.
    doubts = [
        UNLISTED.format(storage=str(location), why=why)
        for location, why in facts.unlisted.items()
        if location.node in {"", guest.node} and location.node != lost and location.storage not in without
    ]
    doubts += (explain_ambiguity(facts, id_) for id_ in facts.ambiguous_s.get(vmid, ()) if id_ not in without)
    excluded_disks = options.excluded_disks.get(vmid, ()) if options else ()
    return LatestBackup(good, next(iter(doubts), None), excluded_disks, corrupt)


def explain_ambiguity(facts: BackupFacts, storage: str) -> Text:
    return (AMBIGUOUS if facts.shared_namespaces[storage].is_certain else MAY_BE_AMBIGUOUS).format(storage=storage)


def latest_backup_on(facts: BackupFacts, vmid: int, storage: str) -> LatestBackup:
    """Search one storage, on every node if it is local. Search them all if `storage` is ""."""
    return latest_backup(facts, vmid, without=facts.storage_ids - {storage} if storage else ())


def with_latest_backup(profile: GuestProfile, facts: BackupFacts) -> GuestProfile:
    latest = latest_backup(facts, profile.vmid)
    has_unlisted_dumps = any(job.has_dumpdir and not job.storage for job in facts.jobs or ())
    is_complete = latest.unknown is None and not has_unlisted_dumps
    is_unanswered = any(has_trait(why.code, FindingTrait.SSH_SILENCE) for why in facts.unlisted.values())
    return replace(
        profile,
        backup_s=latest.backup.at_s if latest.backup else 0,
        are_backups_listed=is_complete,
        has_search_failed=not (is_complete or is_unanswered),
        excludes_disks=bool(latest.excluded_disks),
    )


def _newest(times: Iterator[tuple[Location, int]], since_s: int) -> Backup | None:
    backups = (Backup(at_s, location.storage, location.node) for location, at_s in times if at_s >= max(since_s, 1))
    return max(backups, key=lambda backup: (backup.at_s, not backup.node), default=None)


def listing_age_s(facts: BackupFacts) -> int:
    """Return the age of the oldest listing."""
    times = [listing.listed_s for listing in facts.contents.values() if isinstance(listing, Listing)]
    return max(0, facts.now_s - min(times, default=facts.now_s))


def listing_age_note(facts: BackupFacts) -> Text | None:
    """Say how old the listings are, unless they are from the last minute."""
    age_s = listing_age_s(facts)
    return CACHED.format(n=age_s // 60) if age_s >= _FRESH_S else None


NO_GUESTS = Text("the guest's configuration could not be read")
UNLISTED = for_delegates(
    Text("Cannot list the backups on {storage}: {why}", code="backup.not-listed", traits=FindingTrait.NOT_CHECKED),
    READ_FAILED,
)
AMBIGUOUS = Text(
    "The backups on {storage} may be another cluster's, which uses the same namespace and VMID",
    code="backup.ambiguous",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
MAY_BE_AMBIGUOUS = Text(
    "The backups on {storage} may be another cluster's, which uses the same server and VMID. Update the reader of "
    "every cluster, so that the bot can compare their namespaces",
    code="backup.namespace-masked",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
CACHED = Text("Backups were listed {n} min ago", code="backup.cached-listing")
