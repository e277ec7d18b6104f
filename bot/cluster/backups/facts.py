"""The reads behind backup coverage and age. Only the listings start a Proxmox VE program, once per storage."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from bot.cluster.backups.archive_config import BackupConfigs
from bot.cluster.backups.guest_files import BackupOptions
from bot.cluster.backups.listing import BackupListings, GuestListings, Listing
from bot.cluster.backups.neighbors import BackupNeighbors, GuestKey, SharedNamespace
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.cluster.pve.tasks.history import BACKUP, TaskEntry
from bot.cluster.pve.usage import ClusterUsage
from bot.cluster.pve.vzdump_jobs import VzdumpJob, VzdumpJobs
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, READ_TIMEOUT_S, FollowupReads, PerNode, followups_in
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.reads import PromptReads
from bot.core.supplied_facts import BackupExemptions

FIELD = "backups"
"""The name of the facts field that holds `BackupFacts`."""
_EMPTY: PerNode[Any] = PerNode({}, {})


@dataclass(frozen=True)
class Location:
    """Where backups are kept: a shared storage, with `node` empty, or one node's local storage."""

    storage: str
    node: str = ""

    def __str__(self) -> str:
        return f"{self.storage} ({self.node})" if self.node else self.storage


@dataclass(frozen=True)
class BackupFacts(Membership):
    """The jobs, guests and storages in one member's /etc/pve, and the listings of those storages.

    Only a command about one guest's restore points reads `named`, `archives` and `archive_configs` (`points`).
    """

    metrics: PerNode[NodeMetrics] = _EMPTY
    storages: PerNode[Storages] = _EMPTY
    job_files: PerNode[VzdumpJobs] = _EMPTY
    exemptions: BackupExemptions = field(default_factory=BackupExemptions)
    index: PerNode[GuestIndex] = NOT_QUERIED
    options: PerNode[BackupOptions] = NOT_QUERIED
    listings: PerNode[BackupListings] = NOT_QUERIED
    neighbors: BackupNeighbors = field(default_factory=BackupNeighbors, kw_only=True)
    named: PerNode[GuestListings] = field(default=NOT_QUERIED, kw_only=True)
    archives: PerNode[GuestListings] = field(default=NOT_QUERIED, kw_only=True)
    archive_configs: PerNode[BackupConfigs] = field(default=NOT_QUERIED, kw_only=True)

    @cached_property
    def views(self) -> ClusterViews:
        return self.build_views()

    @cached_property
    def readers(self) -> tuple[NodeName, ...]:
        """The responding nodes of the main partition. Without one, a single host: each has its own /etc/pve."""
        ring = self.views.ring
        usable = {node for node, state in self.members.by_node.items() if state.mounted} & self.storages.by_node.keys()
        nodes = tuple(sorted(usable & (ring or self.members.by_node).keys()))
        return nodes if ring else nodes[:1]

    def from_member[T](self, fact: PerNode[T]) -> T | None:
        return next((fact.by_node[node] for node in self.readers if node in fact.by_node), None)

    @cached_property
    def usage(self) -> ClusterUsage:
        """The published states. Without them, as on a very large cluster, every storage is taken to be active."""
        metrics = self.from_member(self.metrics)
        return (metrics.usage if metrics else None) or ClusterUsage()

    @cached_property
    def now_s(self) -> int:
        """The time of the reads, by the bot's clock."""
        files = self.from_member(self.job_files)
        return files.asked_at_s if files else self.usage.asked_at_s

    @cached_property
    def jobs(self) -> tuple[VzdumpJob, ...] | None:
        """All jobs, or None if they could not be read."""
        files = self.from_member(self.job_files)
        return files.jobs if files else None

    @cached_property
    def guests(self) -> Mapping[int, GuestEntry]:
        """The guests that exist now. Backups and jobs may also name deleted ones."""
        listed = {id_: GuestEntry(id_, guest.kind, guest.node) for id_, guest in self.usage.guests.items()}
        return dict(sorted({**listed, **(self.index.any.by_id if self.index.any else {})}.items()))

    @cached_property
    def listers(self) -> dict[Location, NodeName | Text]:
        """The node to ask for each place that may hold backups, or the reason why none can be asked."""
        config = self.from_member(self.storages) or Storages()
        active = {node: self.usage.active_storages(node) for node in self.readers}
        return {
            location: _choose_lister(location, nodes, active)
            for id_, storage in config.by_id.items()
            if _holds_backups(storage)
            for location, nodes in self._locations(id_, storage)
        }

    @cached_property
    def storages_by_lister(self) -> dict[NodeName, list[str]]:
        storages: dict[NodeName, list[str]] = {}
        for location, lister in self.listers.items():
            if not isinstance(lister, Text):
                storages.setdefault(lister, []).append(location.storage)
        return storages

    @cached_property
    def backed_up_vmids(self) -> frozenset[int]:
        """The VMIDs with a complete backup, of whatever guest or cluster, on the storages that are not `unlisted`."""
        vmids: set[int] = set()
        for listing in self._complete_contents.values():
            if isinstance(listing, Listing):
                vmids.update(vmid for vmid, _ in listing.by_guest)
        return frozenset(vmids)

    @cached_property
    def storage_ids(self) -> frozenset[str]:
        """The storages that may hold backups."""
        return frozenset(location.storage for location in self.listers)

    def _locations(self, id_: str, storage: Storage) -> Iterator[tuple[Location, list[NodeName]]]:
        nodes = [node for node in sorted(self.views.ids or self.readers) if node in (storage.nodes or (node,))]
        if not storage.is_shared:
            yield from ((Location(id_, node), [node]) for node in nodes)
        elif nodes:
            yield Location(id_), nodes

    @cached_property
    def shared_namespaces(self) -> dict[str, SharedNamespace]:
        """By storage ID, those that another configured cluster uses too."""
        config = self.from_member(self.storages) or Storages()
        sharing = {id_: self.neighbors.sharing(config.by_id[id_]) for id_ in sorted(self.storage_ids)}
        return {id_: shared for id_, shared in sharing.items() if shared}

    @cached_property
    def contents(self) -> dict[Location, Listing | Text]:
        """The listing of each place, or the reason why there is none. No other cluster's backups are among them."""
        contents = dict(self._complete_contents)
        for id_, shared in self.shared_namespaces.items():
            listing = contents[Location(id_)]
            if isinstance(listing, Listing):
                own = {key for key in self._guest_keys if not shared.is_ambiguous(key)}
                contents[Location(id_)] = replace(
                    listing,
                    by_guest={key: newest for key, newest in listing.by_guest.items() if key in own},
                    protected_s={key: times_s for key, times_s in listing.protected_s.items() if key in own},
                )
        return contents

    @cached_property
    def ambiguous_s(self) -> dict[int, dict[str, int]]:
        """By VMID and storage ID, when the newest backup started that may be of another cluster's guest instead."""
        by_guest: dict[int, dict[str, int]] = {}
        for id_, shared in self.shared_namespaces.items():
            listing = self._complete_contents[Location(id_)]
            if not isinstance(listing, Listing):
                continue
            for key in filter(shared.is_ambiguous, self._guest_keys & listing.by_guest.keys()):
                newest = listing.by_guest[key]
                by_guest.setdefault(key[0], {})[id_] = max(newest.good_s, newest.corrupt_s)
        return by_guest

    @cached_property
    def _guest_keys(self) -> set[GuestKey]:
        return {(guest.id, guest.kind) for guest in self.guests.values()}

    @cached_property
    def _complete_contents(self) -> dict[Location, Listing | Text]:
        return {
            location: lister if isinstance(lister, Text) else self._listing(lister, location.storage)
            for location, lister in self.listers.items()
        }

    def _listing(self, node: NodeName, storage: str) -> Listing | Text:
        listings = self.listings.by_node.get(node)
        return listings.by_storage.get(storage, NOT_LISTED) if listings else self.listings.errors.get(node, NOT_LISTED)

    @cached_property
    def unlisted(self) -> dict[Location, Text]:
        return {location: why for location, why in self.contents.items() if isinstance(why, Text)}

    @cached_property
    def listed_by_guest(self) -> dict[tuple[int, str], list[tuple[Location, Listing]]]:
        """The listings that have each VMID and guest type."""
        by_guest: dict[tuple[int, str], list[tuple[Location, Listing]]] = {}
        for location, listing in self.contents.items():
            if isinstance(listing, Listing):
                for guest in listing.by_guest:
                    by_guest.setdefault(guest, []).append((location, listing))
        return by_guest


def _holds_backups(storage: Storage) -> bool:
    content = storage.options.get("content", "backup" if storage.type == "pbs" else "")
    return not storage.is_disabled and "backup" in content.replace(" ", "").split(",")


def _choose_lister(
    location: Location, nodes: list[NodeName], active: Mapping[NodeName, Mapping[str, object] | None]
) -> NodeName | Text:
    """Avoid nodes on which the storage is inactive: a listing would try to activate it, and could hang."""
    responding = [node for node in nodes if node in active]
    certain = [node for node in responding if location.storage in (active[node] or ())]
    possible = [node for node in responding if active[node] is None]
    return next(iter(certain or possible), INACTIVE if responding else NO_NODE)


def followup_facts(facts: BackupFacts, tasks: Iterable[TaskEntry] = ()) -> FollowupReads:
    """Request the guests and the listings. A listing may be slow, and a change gets no cache."""
    if not facts.readers:
        return {}
    return {**guest_reads(facts), **followups_in(FIELD, {"listings": listing_reads(facts, tasks, READ_TIMEOUT_S)})}


def listing_reads(facts: BackupFacts, tasks: Iterable[TaskEntry], wait_s: float) -> PromptReads:
    """Let a command reuse no listing from before the end of a backup among `tasks`, whoever started that."""
    ends_s = [task.ended_s for task in tasks if task.type == BACKUP and task.ended_s]
    max_age_s = max(0, facts.now_s - max(ends_s) - 1) if ends_s else float("inf")
    reads = {node: BackupListings.argv(node, *ids) for node, ids in facts.storages_by_lister.items()}
    return PromptReads(reads, wait_s, max_age_s)


def guest_reads(facts: BackupFacts) -> FollowupReads:
    first = facts.readers[:1]
    reads = {"index": dict.fromkeys(first, GuestIndex.ARGV), "options": dict.fromkeys(first, BackupOptions.ARGV)}
    return followups_in(FIELD, reads)


INACTIVE = Text("the storage is not active")
NO_NODE = Text("no node with this storage could be read")
NOT_LISTED = Text("the storage was not listed")
