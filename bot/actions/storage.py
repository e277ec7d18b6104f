"""`/pve-cluster storage`: show the state and usage of each storage. A shared one is listed once."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, fields, replace
from functools import cached_property, partial
from typing import Self

from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.health import facts as health
from bot.cluster.health import failed_tasks, registry
from bot.cluster.health.ceph.storages import CephStorageFacts, is_on_local_ceph
from bot.cluster.health.declaration import with_reads
from bot.cluster.health.host.multipath import CHECK as _MULTIPATH
from bot.cluster.health.host.multipath import MultipathMaps
from bot.cluster.health.listing import ListingFacts, with_problems, with_table
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.health.snapshot_list import explain_snapshots, with_snapshots
from bot.cluster.health.storage.snapshots import ListedSnapshot, SnapshotFacts
from bot.cluster.health.storage.status import (
    ZFS_HUNG,
    find_shortages,
    server_reads,
    storages_sharing_space,
    usable_space,
)
from bot.cluster.pve.pools import StorageLog, ThinPool, ThinPools, ZfsErrors, ZfsPools
from bot.cluster.pve.storage.backup_server import ServerSpace
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.cluster.pve.usage import StorageUsage
from bot.cluster.recent_evidence.subjects import StorageEvidence, cluster_tasks
from bot.cluster.task_failures.findings import describe_failures
from bot.cluster.task_failures.tasks import FailureFacts
from bot.core.action import (
    NOT_QUERIED,
    Action,
    Cell,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Report,
    Severity,
    Subcommand,
    Subject,
    followups_in,
)
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.names import NodeName, abbreviate, truncate
from bot.core.reads import StagedReads
from bot.core.wording.evidence_links import resolve_links
from bot.core.wording.sizes import format_bytes

_ACTIVE, _INACTIVE, _UNKNOWN, _DISABLED = "active", "inactive", "unknown", "disabled"
_CHECKS = registry.select("storage", "multipath")
_ON_LUNS = frozenset({"iscsi", "lvm"})
_LOCAL = Storage("dir")  # `local` exists even if storage.cfg omits it (pve-storage, Plugin.pm: parse_config)


class StorageId(str):
    """A storage ID (`pve-storage-id`, JSONSchema.pm). Raises `UserError` if invalid."""

    def __new__(cls, word: str) -> Self:
        if not re.fullmatch(r"[A-Za-z][A-Za-z0-9._-]*", word):
            raise UserError(INVALID.format(word=truncate(word)))
        return super().__new__(cls, word)


@dataclass(frozen=True)
class StorageArgs:
    storage: StorageId | None = None
    _: KW_ONLY
    node: NodeName | None = None
    all: bool = False


@dataclass(frozen=True)
@with_reads(_CHECKS)
class _HealthFacts(health.Facts):
    """The health facts, with the reads that the checks of storages add."""


@dataclass(frozen=True)
class Facts(ListingFacts):
    storages: PerNode[Storages] = NO_ANSWERS
    zfs_pools: PerNode[ZfsPools] = NO_ANSWERS
    thin_pools: PerNode[ThinPools] = NO_ANSWERS
    storage_logs: PerNode[StorageLog] = NO_ANSWERS
    pmxcfs: PerNode[PmxcfsLog] = NO_ANSWERS
    zfs_errors: PerNode[ZfsErrors] = field(default=NO_ANSWERS, kw_only=True)
    multipath: PerNode[MultipathMaps] = field(default=NO_ANSWERS, kw_only=True)
    servers: PerNode[ServerSpace] = field(default=NOT_QUERIED, kw_only=True)
    ceph: CephStorageFacts = field(default_factory=CephStorageFacts, kw_only=True)
    failures: FailureFacts = field(default_factory=FailureFacts, kw_only=True)
    space: SnapshotFacts = field(default_factory=SnapshotFacts, kw_only=True)

    @cached_property
    def health(self) -> health.Facts:
        base = {fact.name: getattr(self.base, fact.name) for fact in fields(self.base)}
        base[health.field_of(ZfsErrors)] = self.zfs_errors
        base[health.field_of(MultipathMaps)] = self.multipath
        base[health.field_of(ServerSpace)] = self.servers
        return replace(
            _HealthFacts(**base),
            storages=self.storages,
            zfs_pools=self.zfs_pools,
            thin_pools=self.thin_pools,
            storage_logs=self.storage_logs,
            pmxcfs=self.pmxcfs,
        )


@dataclass(frozen=True)
class _Row:
    """A local storage on one node, or a shared or disabled one on all its nodes."""

    id: str
    storage: Storage
    states: Mapping[NodeName, str]
    usage: StorageUsage | None
    zfs_state: str | None
    thin_pool: ThinPool | None
    has_data_errors: bool = False
    ceph_problems: tuple[Finding, ...] = ()
    is_blocked: bool = False

    @property
    def state(self) -> str:
        """The worst state. A shared storage that works is not unknown because one node is offline."""
        states = self.states.values()
        return next((state for state in (_INACTIVE, _ACTIVE, _UNKNOWN) if state in states), _DISABLED)

    @property
    def metadata_percent(self) -> int | None:
        return int(self.thin_pool.metadata_percent) if self.thin_pool and self.thin_pool.has_usage else None


def followup_reads(_args: StorageArgs, facts: Facts) -> FollowupReads:
    reads = {**facts.followups(), **facts.failures.followup_reads()}
    for config in facts.storages.by_node.values():
        if any(map(is_on_local_ceph, config.by_id.values())):
            reads |= followups_in("ceph", facts.ceph.followups())
            break
    return StagedReads(reads, then=partial(_space_reads, _args))  # a released name


def _space_reads(args: StorageArgs, facts: Facts) -> FollowupReads:
    """Request what depends on the published usage."""
    snapshots = _snapshot_reads(args, facts) if args.storage else {}
    return {"servers": server_reads(facts.health), **snapshots}


def _snapshot_reads(args: StorageArgs, facts: Facts) -> FollowupReads:
    crowded = _find_crowded(args, facts)
    if not crowded:
        return {}
    sources = {_source_of(node, facts) for node in crowded}
    hung = {node for node, errors in facts.zfs_errors.by_node.items() if errors.is_hung}
    nodes = [node for node, storages in crowded.items() if node not in hung and _has_zfs(storages)]
    return followups_in("space", SnapshotFacts.followup_reads(facts.health, sources, nodes))


def _has_zfs(storages: Mapping[str, Storage]) -> bool:
    return any(storage.type == "zfspool" for storage in storages.values())


def _source_of(node: NodeName, facts: Facts) -> NodeName:
    return node if node in facts.base.standalone_hosts else facts.member or node


def _find_crowded(args: StorageArgs, facts: Facts) -> dict[NodeName, dict[str, Storage]]:
    """Return the nodes where the named storage is short of space, each with the guests' storages that share it."""
    if args.storage is None or args.node not in {None, *facts.health.active_storages}:
        return {}
    sources = facts.sources_for(args.node)
    crowded = {}
    for node in facts.health.active_storages:
        is_listed = args.node in {None, node} and _source_of(node, facts) in sources
        if is_listed and any(find_shortages(facts.health, node, [args.storage])):
            sharing = storages_sharing_space(facts.health, node, args.storage)
            crowded[node] = {id_: storage for id_, storage in sharing.items() if storage.can_hold_guests}
    return {node: storages for node, storages in crowded.items() if storages}


def _find_snapshots(crowded: Mapping[NodeName, Mapping[str, Storage]], facts: Facts) -> list[ListedSnapshot]:
    """Return the snapshots that take up the space, the largest first, and those of unknown size by their age."""
    snapshots = []
    for source in dict.fromkeys(_source_of(node, facts) for node in crowded):
        shared: set[str] = set()  # the guests of every node use these
        for node, storages in crowded.items():
            if _source_of(node, facts) == source:
                shared.update(id_ for id_, storage in storages.items() if storage.is_shared)
        for snapshot in facts.space.find(facts.health, facts.failures, source):
            local = crowded.get(NodeName(snapshot.node), {})
            if not snapshot.storages.isdisjoint((*shared, *local)):
                snapshots.append(snapshot)
    return sorted(snapshots, key=lambda snapshot: (-(snapshot.size or 0), snapshot.taken_s))


def report(args: StorageArgs, facts: Facts, _after: Facts) -> Report:
    sources = facts.sources_for(args.node)
    configs = {source: config for source in sources if (config := facts.health.from_member(facts.storages, source))}
    if not configs:
        return facts.unreadable_report(UNREADABLE, "storages", facts.storages)
    known = sorted({"local", *(id_ for config in configs.values() for id_ in config.by_id)})
    if args.storage is not None and args.storage not in known:
        raise UserError(NO_SUCH_STORAGE.format(word=truncate(args.storage), known=abbreviate(known, 20)))
    rows = [row for source, config in configs.items() for row in _list_rows(args, facts, source, config)]
    findings = [*_find_problems(args, facts, rows)]
    troubled = {(finding.subject.storage, node) for finding in findings for node in finding.subject.nodes}
    ranked = sorted(rows, key=lambda row: _rank(row, troubled))
    level = Severity.GOOD if rows else Severity.NOTE
    if not findings and any(row.state == _UNKNOWN for row in rows):  # pvestatd has not finished its round
        level = Severity.UNKNOWN
    listing = Report(level, _headline(rows), data={"storages": [*map(_row_to_json, rows)]})
    listing = with_table(listing, COLUMNS, [*map(_format_row, ranked)], "--node, STORAGE", show_all=args.all)
    if crowded := _find_crowded(args, facts):
        snapshots = _find_snapshots(crowded, facts)
        listing = _with_snapshots(listing, snapshots, facts, show_all=args.all)
        findings += explain_snapshots(snapshots, facts.space)
    if args.storage and rows:
        listing = replace(listing, evidence_request=_request_evidence(args.storage, facts, rows))
    listing = with_problems(listing, findings, show_all=args.all)
    return resolve_links(listing, "storage ") if args.storage else listing


def _with_snapshots(listing: Report, snapshots: Sequence[ListedSnapshot], facts: Facts, *, show_all: bool) -> Report:
    if facts.space.index.errors:
        return replace(listing, data={**listing.data, "snapshots": None})
    if not snapshots:
        pairs = () if facts.space.zfs.errors else ((_SNAPSHOTS, _NO_SNAPSHOT),)
        return replace(listing, pairs=pairs, data={**listing.data, "snapshots": []})
    # Slack draws only one table in a message, so the storage's rows become lines.
    lines = []
    for name, nodes, used, state in listing.tables[0].rows:
        lines.append((_ROW_LABEL.format(storage=name, nodes=nodes), _ROW_VALUE.format(used=used, state=state)))
    listing = replace(listing, pairs=tuple(lines), findings_first=True)
    return with_snapshots(listing, snapshots, facts.space, facts.health, show_all=show_all)


def _request_evidence(id_: str, facts: Facts, rows: Sequence[_Row]) -> StorageEvidence | None:
    nodes = tuple(node for row in rows for node, state in row.states.items() if state != _DISABLED)
    if not nodes:
        return None
    tasks = cluster_tasks(facts.health, facts.failures, nodes[0])
    return StorageEvidence(Subject(nodes, storage=id_), facts.health, tasks)


def _list_rows(args: StorageArgs, facts: Facts, source: NodeName, config: Storages) -> Iterator[_Row]:
    members = (source,) if source in facts.base.standalone_hosts else sorted(facts.base.views.ids) or (source,)
    published = facts.health.active_storages
    implicit = {"local": _LOCAL} if any("local" in published.get(node, ()) for node in members) else {}
    for id_, storage in sorted({**implicit, **config.by_id}.items()):
        nodes = [node for node in members if node in (storage.nodes or members) and args.node in {None, node}]
        if args.storage not in {None, id_} or (args.node and not nodes):
            continue
        is_one = storage.is_shared or storage.is_disabled or not nodes
        for group in [nodes] if is_one else ([node] for node in nodes):
            yield _build_row(facts, id_, storage, group)


def _build_row(facts: Facts, id_: str, storage: Storage, nodes: Sequence[NodeName]) -> _Row:
    published, pool = facts.health.active_storages, storage.pool_name
    if storage.is_disabled:
        return _Row(id_, storage, dict.fromkeys(nodes, _DISABLED), None, None, None)
    usages = {node: usable_space(facts.health, node)[id_] for node in nodes if id_ in published.get(node, ())}
    states = {node: _ACTIVE if node in usages else _INACTIVE if node in published else _UNKNOWN for node in nodes}
    zfs = (pools.states.get(pool) for node in nodes if (pools := facts.zfs_pools.by_node.get(node)))
    thin = (lvm.by_name.get(pool) for node in nodes if (lvm := facts.thin_pools.by_node.get(node)))
    usage = max(usages.values(), key=lambda node_usage: node_usage.percent, default=None)
    has_errors = any(pool in errors.pools for node in nodes if (errors := facts.zfs_errors.by_node.get(node)))
    row = _Row(id_, storage, states, usage, next(zfs, None), next(thin, None), has_errors)
    return replace(row, ceph_problems=facts.ceph.problems_of(storage), is_blocked=facts.ceph.blocks_writes(storage))


def _find_problems(args: StorageArgs, facts: Facts, rows: Sequence[_Row]) -> Iterator[Finding]:
    nodes = {node for row in rows for node, state in row.states.items() if state != _DISABLED}
    for finding in registry.run(_CHECKS, facts.health):
        is_here = args.node in finding.subject.nodes if args.node else not nodes.isdisjoint(finding.subject.nodes)
        if is_here and (args.storage is None or any(_concerns(finding, row, facts) for row in rows)):
            yield finding
    listed = {(row.id, node) for row in rows for node in row.states}
    failures = failed_tasks.find_persistent(facts.health, facts.failures)
    yield from describe_failures(
        failure for failure in failures if (failure.storage, failure.target or failure.node) in listed
    )
    for row in rows:
        yield from row.ceph_problems
    if not facts.ceph.status.by_node and any(is_on_local_ceph(row.storage) for row in rows):
        yield from facts.check_reads(ceph=(facts.ceph.status,))
    yield from facts.check_sources(nodes)
    reads = {**registry.reads_of(_CHECKS, facts.health), "storage": (facts.base.metrics,)}
    reads[failed_tasks.TOPIC] = (facts.failures.history, facts.failures.logs)
    for finding in facts.check_reads(**reads):
        if args.node is None or {args.node, facts.member}.intersection(finding.subject.nodes):
            yield finding


def _concerns(finding: Finding, row: _Row, facts: Facts) -> bool:
    """Match also the storages that share a pool or a file system with the finding's subject."""
    if row.id in (finding.subject.storage, *str(finding.text.values.get("storage", "")).split(", ")):
        return True
    if finding.code == ZFS_HUNG.code:
        return row.storage.type == "zfspool" and finding.subject.nodes[0] in row.states
    if _MULTIPATH.declares(finding.code):  # which storage uses which map is not read
        return row.storage.type in _ON_LUNS and finding.subject.nodes[0] in row.states
    first = facts.health.enabled_storages(finding.subject.nodes[0]).get(finding.subject.storage)
    return first is not None and first.pool_name == row.storage.pool_name != ""


def _rank(row: _Row, troubled: set[tuple[str, NodeName]]) -> tuple[bool, int, float]:
    is_fine = row.zfs_state in {None, "ONLINE"} and troubled.isdisjoint((row.id, node) for node in row.states)
    return is_fine and not row.ceph_problems, [*_COUNTS].index(row.state), -row.usage.percent if row.usage else 0


def _headline(rows: Sequence[_Row]) -> Text:
    counts = Counter(row.state for row in rows)
    parts = [text.format(n=counts[state]) for state, text in _COUNTS.items() if counts[state]]
    return HEADLINE.format(states=join_texts(parts, ", ")) if parts else NO_MATCH


def _format_row(row: _Row) -> tuple[Cell, ...]:
    nodes = SHARED if row.storage.is_shared and len(row.states) > 1 else abbreviate([*row.states], 2) or "–"
    used: Cell = "–"
    if row.usage and row.usage.total:
        used = USED.format(percent=int(row.usage.percent), total=format_bytes(row.usage.total))
    return f"{row.id} ({row.storage.type})", nodes, used, join_texts(_describe_state(row), ", ")


def _describe_state(row: _Row) -> Iterator[Text]:
    inactive = [node for node, state in row.states.items() if state == _INACTIVE]
    is_partial = 0 < len(inactive) < len(row.states)
    yield INACTIVE_ON.format(nodes=abbreviate(inactive, 2)) if is_partial else _STATES[row.state]
    if row.zfs_state:
        yield verbatim(row.zfs_state)
    if row.is_blocked:
        yield _WRITES_BLOCKED
    if row.has_data_errors:
        yield _DATA_ERRORS
    if row.thin_pool:
        percent = row.metadata_percent
        yield _METADATA_UNKNOWN if percent is None else METADATA.format(percent=percent)


def _row_to_json(row: _Row) -> Json:
    return {
        "id": row.id,
        "type": row.storage.type,
        "shared": row.storage.is_shared,
        "content": [*filter(None, row.storage.options.get("content", "").split(","))],
        "state": row.state,
        "nodes": {str(node): state for node, state in row.states.items()},
        "total_bytes": row.usage.total if row.usage else None,
        "used_bytes": row.usage.used if row.usage else None,
        "zfs_health": row.zfs_state,
        "thin_metadata_percent": row.metadata_percent,
    }


SUMMARY = Text("Show the state and usage of each storage")
HELP = Text(
    "Storages with problems come first, then the fullest. A shared storage is listed once, a local one once per node. "
    "Usage is what pvestatd last published, so a storage that hangs does not delay the report. "
    "If the storage that you name is short of space, the report lists its snapshots."
)
COLUMNS = (Text("Storage"), Text("Node"), Text("Space used"), Text("State"))
HEADLINE = Text("Storage: {states}")
_COUNTS = {
    _INACTIVE: Text("{n} inactive"),
    _UNKNOWN: Text("{n} unknown"),
    _ACTIVE: Text("{n} active"),
    _DISABLED: Text("{n} disabled"),
}
_STATES = {
    _INACTIVE: Text("inactive"),
    _UNKNOWN: Text("unknown"),
    _ACTIVE: Text("active"),
    _DISABLED: Text("disabled"),
}
INACTIVE_ON = Text("inactive on {nodes}")
SHARED = Text("shared")
USED = Text("{percent}% of {total}")
METADATA = Text("metadata {percent}%")
_ROW_LABEL, _ROW_VALUE = Text("{storage}, {nodes}"), Text("{used}, {state}")
_SNAPSHOTS, _NO_SNAPSHOT = Text("Snapshots"), Text("none")
_WRITES_BLOCKED = Text("writes blocked")
_DATA_ERRORS = Text("data errors")
_METADATA_UNKNOWN = Text("metadata usage unknown")
NO_MATCH = Text("No storage matches")
UNREADABLE = Text("Cannot read the storage configuration")
INVALID = Text("“{word}” is not a storage ID")
NO_SUCH_STORAGE = Text("This cluster has no storage “{word}”. Storages: {known}")

ACTION = Action(
    name="storage",
    group="guests",
    summary=SUMMARY,
    help=HELP,
    subcommands=(
        Subcommand(
            name="storage",
            summary=SUMMARY,
            examples=("storage", "storage local-lvm", "storage --node pve02"),
            args=StorageArgs,
            facts=Facts,
            followup_reads=followup_reads,
            report=report,
        ),
    ),
)
