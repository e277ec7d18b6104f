"""The backup that a rollback's card names. The approver relies on it, so it must still exist when the rollback runs."""

from collections.abc import Iterator
from dataclasses import asdict

from bot.cluster.backups import facts as backups
from bot.cluster.backups.facts import BackupFacts, Location
from bot.cluster.backups.latest import Backup, explain_ambiguity, latest_backup, latest_backup_on
from bot.cluster.backups.listing import BackupListings
from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.core.action import Finding, FollowupReads, Json, blocker, followups_in
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US


def _named_backup(rechecked: ApprovedGuests) -> Backup | None:
    return rechecked.guests[0].last_backup if rechecked.guests else None  # a rollback takes one guest


def followup_reads(facts: BackupFacts, rechecked: ApprovedGuests) -> FollowupReads:
    """Request the listings. They are slow, so a recheck asks only the storage that the card named."""
    if not rechecked.guests:
        return backups.followup_facts(facts)
    backup = _named_backup(rechecked)
    lister = facts.listers.get(Location(backup.storage, backup.node)) if backup else None
    if backup is None or lister is None or isinstance(lister, Text):
        return {}
    listing = {"listings": {lister: BackupListings.argv(lister, backup.storage)}}
    return {**backups.followup_facts(facts), **followups_in(backups.FIELD, listing)}


def preconditions(facts: BackupFacts, vmid: int, rechecked: ApprovedGuests) -> dict[str, Json]:
    backup = _named_backup(rechecked) if rechecked.guests else latest_backup(facts, vmid).backup
    return {"last_backup": asdict(backup)} if backup else {}


def check(facts: BackupFacts, vmid: int, rechecked: ApprovedGuests) -> Iterator[Finding]:
    """Require that backup, or a newer one in its place, which has more of what the rollback discards."""
    approved = _named_backup(rechecked)
    if approved is None:
        return
    latest = latest_backup_on(facts, vmid, approved.storage).backup
    if latest and latest.at_s >= approved.at_s:
        return
    location = Location(approved.storage, approved.node)
    is_ambiguous = approved.storage in facts.ambiguous_s.get(vmid, ())
    why = explain_ambiguity(facts, approved.storage) if is_ambiguous else facts.unlisted.get(location, _GONE)
    yield blocker(_VANISHED.format(time=format_timestamp(approved.at_s * SECOND_US), storage=str(location), why=why))


_VANISHED = for_delegates(
    Text(
        "The backup of {time} on {storage}, which the card named, was not found again: {why}",
        code="guest.backup-vanished",
        traits=FindingTrait.NEVER_MERGED,
    ),
    READ_FAILED,
)
_GONE = Text("it was removed, or has failed verification")
