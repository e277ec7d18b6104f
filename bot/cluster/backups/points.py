"""One guest's restore points on all storages: whose they are, and which one a restore takes by default."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any, ClassVar, Self

from bot.cluster.backups.archive_config import VOLUME, BackupConfig, BackupConfigs
from bot.cluster.backups.facts import FIELD, NOT_LISTED, BackupFacts, Location, guest_reads
from bot.cluster.backups.guest_files import BackupOptions
from bot.cluster.backups.listing import (
    Archive,
    BackupListings,
    GuestListing,
    GuestListings,
    Listing,
    Newest,
    Verification,
)
from bot.cluster.pve.guests.index import GuestEntry
from bot.core.action import READ_TIMEOUT_S, FollowupReads, PerNode, followups_in
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestSelector, guest_type, resolve_guest
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, abbreviate, truncate
from bot.core.reads import PromptReads, StagedReads
from bot.core.wording.guest_label import guest_label

_MAX_CANDIDATES = 3  # each costs a read of its configuration
_VMIDS = range(100, 1_000_000_000)  # pve-common, JSONSchema.pm: pve-vmid


class BackupSelector(str):
    """A backup's volume ID, as an argument."""

    __slots__ = ()
    SHOWN: ClassVar = "BACKUP"
    LABEL: ClassVar = Text("Backup", context="argument")

    def __new__(cls, word: str) -> Self:
        if not _is_volume(word):
            raise UserError(_INVALID.format(word=truncate(word)))
        return super().__new__(cls, word)


class Flaw(StrEnum):
    """Why a backup is never the default, worst first."""

    INCOMPLETE = "incomplete"
    CORRUPT = "failed-verification"
    UNUSUAL_NAME = "unusual-name"
    OTHER_TYPE = "other-type"
    EARLIER_GUEST = "earlier-guest"
    OTHER_CLUSTER = "maybe-other-cluster"

    @property
    def text(self) -> Text:
        return _FLAWS[self]


@dataclass(frozen=True)
class RestorePoint:
    """A backup and its place.

    Attributes:
        lister: A node that can read it. If `location` has a node, no other can.
        config: None unless it was requested and could be read.
        config_error: Why it could not.
    """

    archive: Archive
    location: Location
    lister: NodeName
    flaws: tuple[Flaw, ...] = ()
    config: BackupConfig | None = None
    config_error: Text | None = None

    @property
    def volume(self) -> str:
        return self.archive.volume

    @property
    def is_restorable(self) -> bool:
        """Whether someone may choose it. A backup of another guest can be what they need."""
        return not {Flaw.INCOMPLETE, Flaw.CORRUPT, Flaw.UNUSUAL_NAME}.intersection(self.flaws)


@dataclass(frozen=True)
class RestorePoints:
    """The backups of a VMID, newest first.

    Attributes:
        guest: The guest that has the VMID now, even on a dead node; None if it was deleted or abandoned.
        name: Its name, or the one in its newest backup; "" if unknown.
        newest_good: The default. If its configuration cannot be read, it is not passed over for an older backup.
        unlisted: The places that may hold more, each with the reason.
        listings: What the other places answered.
    """

    vmid: int
    guest: GuestEntry | None
    name: str
    points: tuple[RestorePoint, ...]
    newest_good: RestorePoint | None
    unlisted: Mapping[Location, Text]
    listings: Mapping[Location, GuestListing]

    @property
    def selector(self) -> str:
        """The GUEST argument that leads to the same points. A guest that is gone has the type that was asked for."""
        own = [point.archive.kind for point in self.points if Flaw.OTHER_TYPE not in point.flaws]
        if self.guest or not own or len(own) == len(self.points):
            return str(self.vmid)
        return f"{guest_type(own[0]).lower()}:{self.vmid}"

    @property
    def label(self) -> str:
        return guest_label(self.vmid, self.name)

    def find(self, volume: str, node: str | None = None) -> RestorePoint | None:
        """Several nodes' local storages can hold the same volume ID. Prefer the one on `node`."""
        matches = [point for point in self.points if point.volume == volume]
        return min(matches, key=lambda point: point.location.node != node, default=None)


def point_reads(
    selector: GuestSelector,
    facts: BackupFacts,
    wanted: Callable[[RestorePoints], Iterable[RestorePoint | None]],
    then: Callable[[Any], FollowupReads] = lambda _facts: {},
) -> StagedReads:
    """Request all that `find_points` needs, for facts whose field `backups` is `facts`. A change may use this.

    `wanted` selects the points whose configuration to read, besides that of the default. `then` is the caller's next
    stage, once all is known. More first reads can be added to the result.
    """

    def search_notes(gathered: Any) -> FollowupReads:
        backups = getattr(gathered, FIELD)
        if selector.id is not None or _has_namesake(selector, backups):
            return list_archives(gathered)
        return StagedReads(_listing_reads("named", backups, selector), list_archives)

    def list_archives(gathered: Any) -> FollowupReads:
        backups = getattr(gathered, FIELD)
        try:
            vmid = _find_vmid(selector, backups)
        except UserError:  # `find_points` raises it again, after the caller's own checks
            return {}
        return StagedReads(_listing_reads("archives", backups, str(vmid)) if vmid in _VMIDS else {}, read_configs)

    def read_configs(gathered: Any) -> FollowupReads:
        points = _list_points(selector, getattr(gathered, FIELD))
        volumes: dict[NodeName, dict[str, None]] = {}
        for point in (*_witnesses(points.points), *wanted(points)):
            if point and point.archive.is_complete and _is_volume(point.volume):
                volumes.setdefault(point.lister, {})[point.volume] = None
        reads = {node: BackupConfigs.argv(*of_node) for node, of_node in volumes.items()}
        return StagedReads(followups_in(FIELD, {"archive_configs": reads}), then)

    return StagedReads(guest_reads(facts), search_notes)


def _listing_reads(field: str, facts: BackupFacts, guest: str) -> FollowupReads:
    """List afresh: a backup may have been made, verified or removed a moment ago."""
    reads = {node: GuestListings.argv(node, guest, *ids) for node, ids in facts.storages_by_lister.items()}
    return followups_in(FIELD, {field: PromptReads(reads, READ_TIMEOUT_S, max_age_s=0)})


def find_points(selector: GuestSelector, facts: BackupFacts) -> RestorePoints:
    """Judge the backups that `point_reads` has found. A VMID without a guest or backups has no points.

    Raises:
        UserError: The name is ambiguous, or belongs to no guest and no backup.
    """
    listed = _list_points(selector, facts)
    points = [_with_config(point, facts) for point in listed.points]
    witnesses = {(point.location, point.volume) for point in _witnesses(listed.points)}
    if listed.guest:
        options = facts.options.any or BackupOptions()
        name, uid, created_s = listed.name, options.uids.get(listed.vmid, ""), options.created_s.get(listed.vmid, 0)
    else:
        configs = (point.config for point in points if (point.location, point.volume) in witnesses)
        last = next(filter(None, configs), BackupConfig({}))
        name, uid, created_s = last.name, last.uid, last.needs.created_s
        # A note can mention any guest.
        if selector.id is None and name.lower() != selector.lower():
            raise UserError(_UNSURE_NAME.format(name=truncate(selector), vmids=str(listed.vmid)))
    points = [_with_owner(point, uid, created_s) for point in points]
    good = (point for point in points if not point.flaws and (point.location, point.volume) in witnesses)
    return replace(listed, name=name, points=tuple(points), newest_good=next(good, None))


def with_fresh_listings(facts: BackupFacts, points: RestorePoints) -> PerNode[BackupListings]:
    """Return `facts.listings` with the guest's entries taken from its points, so that its state agrees with them."""
    by_node: dict[NodeName, dict[str, Listing | Text]] = {}
    for node, listings in facts.listings.by_node.items():
        by_node[node] = dict(listings.by_storage)
    for location, fresh in points.listings.items():
        of_node = by_node.setdefault(NodeName(str(facts.listers[location])), {})
        cached = of_node.get(location.storage)
        listing = cached if isinstance(cached, Listing) else Listing(0)
        by_guest = {key: newest for key, newest in listing.by_guest.items() if key[0] != points.vmid}
        for point in reversed(points.points):
            archive = point.archive
            if point.location == location and {Flaw.INCOMPLETE, Flaw.EARLIER_GUEST}.isdisjoint(point.flaws):
                newest = by_guest.get((archive.vmid, archive.kind), Newest())
                is_corrupt = Flaw.CORRUPT in point.flaws
                newest = Newest(newest.good_s, archive.at_s) if is_corrupt else Newest(archive.at_s, newest.corrupt_s)
                by_guest[archive.vmid, archive.kind] = newest
        of_node[location.storage] = replace(listing, listed_s=fresh.listed_s, by_guest=by_guest)
    return PerNode({node: BackupListings(of_node) for node, of_node in by_node.items()}, facts.listings.errors)


def _has_namesake(selector: GuestSelector, facts: BackupFacts) -> bool:
    return any(guest.name.lower() == selector.lower() for guest in facts.guests.values())


def _find_vmid(selector: GuestSelector, facts: BackupFacts) -> int:
    """Find a guest that is gone by the notes of its backups, which Proxmox VE fills with its name by default."""
    if selector.id is not None and selector.id not in facts.guests:
        return selector.id
    vmids: set[int] = set()
    for listing in _listings(facts, facts.named).values():
        if isinstance(listing, GuestListing):
            vmids.update(archive.vmid for archive in listing.archives)
    vmids -= facts.guests.keys()
    if len(vmids) > 1:
        raise UserError(_UNSURE_NAME.format(name=truncate(selector), vmids=abbreviate([*map(str, sorted(vmids))])))
    return vmids.pop() if vmids else resolve_guest(selector, facts.guests.values()).id


def _listings(facts: BackupFacts, read: PerNode[GuestListings]) -> dict[Location, GuestListing | Text]:
    listings: dict[Location, GuestListing | Text] = {}
    for location, lister in facts.listers.items():
        if isinstance(lister, Text):
            listings[location] = lister
        elif lister in read.by_node:
            listings[location] = read.by_node[lister].by_storage.get(location.storage, NOT_LISTED)
        else:
            listings[location] = read.errors.get(lister, NOT_LISTED)
    return listings


def _list_points(selector: GuestSelector, facts: BackupFacts) -> RestorePoints:
    """Return the points with the flaws that show without their configurations."""
    vmid = _find_vmid(selector, facts)
    guest = facts.guests.get(vmid)
    points, unlisted, listings = [], {}, {}
    for location, listing in _listings(facts, facts.archives).items() if vmid in _VMIDS else ():
        if isinstance(listing, Text):
            unlisted[location] = listing
            continue
        listings[location] = listing
        lister = NodeName(str(facts.listers[location]))
        points += [RestorePoint(archive, location, lister) for archive in listing.archives if archive.vmid == vmid]
    # Of two copies, prefer the one that every node can read.
    points.sort(key=lambda point: (-point.archive.at_s, point.location.node, point.volume))

    complete = [point for point in points if point.archive.is_complete]
    own = [point for point in complete if not _may_be_foreign(point, facts)]
    last_kind = next((point.archive.kind for point in (*own, *complete, *points)), "")
    kind = guest.kind if guest else selector.kind or last_kind
    created_s = (facts.options.any or BackupOptions()).created_s.get(vmid, 0)
    judged = tuple(replace(point, flaws=_find_flaws(point, kind, created_s, facts)) for point in points)
    return RestorePoints(vmid, guest, guest.name if guest else "", judged, None, unlisted, listings)


def _find_flaws(point: RestorePoint, kind: str, created_s: int, facts: BackupFacts) -> tuple[Flaw, ...]:
    archive = point.archive
    applies = {
        Flaw.INCOMPLETE: not archive.is_complete,
        Flaw.CORRUPT: archive.verification is Verification.FAILED,
        Flaw.UNUSUAL_NAME: not _is_volume(archive.volume),
        Flaw.OTHER_TYPE: archive.kind != kind,
        Flaw.EARLIER_GUEST: archive.kind == kind and archive.at_s < created_s,
        Flaw.OTHER_CLUSTER: _may_be_foreign(point, facts),
    }
    return tuple(flaw for flaw in Flaw if applies[flaw])


def _may_be_foreign(point: RestorePoint, facts: BackupFacts) -> bool:
    """In a shared namespace, a VMID that neither cluster uses any more may have been either's."""
    shared, archive = facts.shared_namespaces.get(point.location.storage), point.archive
    if shared is None:
        return False
    return archive.vmid not in facts.guests or shared.is_ambiguous((archive.vmid, archive.kind))


def _witnesses(points: Sequence[RestorePoint]) -> list[RestorePoint]:
    """Return the candidates for the default, after a newer damaged backup, which still tells whose VMID it last was."""
    candidates = [point for point in points if not point.flaws][:_MAX_CANDIDATES]
    newest = next((point for point in points if point.flaws in {(), (Flaw.CORRUPT,)}), None)
    return [newest, *candidates] if newest and newest.flaws else candidates


def _with_config(point: RestorePoint, facts: BackupFacts) -> RestorePoint:
    config = facts.archive_configs.by_node.get(point.lister, BackupConfigs()).by_volume.get(point.volume)
    return replace(point, config_error=config) if isinstance(config, Text) else replace(point, config=config)


def _with_owner(point: RestorePoint, uid: str, created_s: int) -> RestorePoint:
    """Compare the identity, or else the creation time. A restore keeps both (pve-guest-common, GuestIdentity.pm)."""
    if Flaw.OTHER_TYPE in point.flaws:
        return point
    config = point.config or BackupConfig({})
    if uid and config.uid:
        is_earlier = uid != config.uid
    elif created_s and config.needs.created_s:
        is_earlier = created_s != config.needs.created_s
    else:
        is_earlier = point.archive.at_s < created_s
    flaws = {*point.flaws, Flaw.EARLIER_GUEST} if is_earlier else set(point.flaws) - {Flaw.EARLIER_GUEST}
    return replace(point, flaws=tuple(flaw for flaw in Flaw if flaw in flaws))


def _is_volume(word: str) -> bool:
    return re.fullmatch(VOLUME, word, re.ASCII) is not None


_FLAWS = {
    Flaw.INCOMPLETE: Text("incomplete or still running"),
    Flaw.CORRUPT: Text("failed verification"),
    Flaw.UNUSUAL_NAME: Text("its file name has unusual characters"),
    Flaw.OTHER_TYPE: Text("of another guest type"),
    Flaw.EARLIER_GUEST: Text("of an earlier guest with this VMID"),
    Flaw.OTHER_CLUSTER: Text("may be another cluster's"),
}
_INVALID = Text(
    "“{word}” is not a backup's volume ID, such as local:backup/vzdump-qemu-100-2027_01_31-02_00_00.vma.zst",
    code="backup.invalid-volume",
)
_UNSURE_NAME = Text(
    "No guest is named “{name}”, but the notes of these VMIDs' backups mention it: {vmids}. Use the VMID",
    code="backup.name-in-notes",
    traits=FindingTrait.BAD_GUEST_ARGUMENT,
)
