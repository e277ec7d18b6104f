"""Check for storages that are inactive or run out of space, and for unhealthy ZFS and thin pools."""

import math
import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field, replace

from bot.cluster.health.declaration import (
    NODE,
    Alert,
    InRollout,
    InStatus,
    Read,
    Topic,
    declare,
    members,
    unread,
)
from bot.cluster.health.evidence import log_evidence, with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.margins import is_near
from bot.cluster.health.node_health import LOW_KIB, LOW_PERCENT, STARTUP_S
from bot.cluster.host.file_systems import FileSystems
from bot.cluster.pve.pools import ThinPool, ZfsErrors, ZfsPools
from bot.cluster.pve.remedies import Remedy, space_remedy, storage_remedy
from bot.cluster.pve.storage.backup_server import Datastore, ServerSpace
from bot.cluster.pve.storage.storages import Storage
from bot.cluster.pve.usage import StorageUsage
from bot.cluster.room import METADATA_FULL_PERCENT
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.wording.evidence_links import link_evidence
from bot.core.wording.sizes import format_bytes

_LOCAL_PATH = "/var/lib/vz"
FULL_PERCENT = 99
METADATA_LOW_PERCENT = 80
_RESERVED_PERCENT = 5  # of ext4, by default. Proxmox Backup Server counts it as free, but cannot write to it
_CROWDED_PERCENT = LOW_PERCENT - 2 * _RESERVED_PERCENT
_MAX_ERRORS = 3
_HEALTHY_POOL_STATES = frozenset({"ONLINE", "TRANSITIONING"})
# The errors that pvestatd logs without the storage's ID, by storage type.
_UNNAMED_ERRORS = {
    "cifs": r"^(session setup|tree connect) failed: NT_STATUS_",
    "nfs": r"^mount error: mount\.nfs",
    "pbs": r"^proxmox-backup-client failed: ",
    **dict.fromkeys(("rbd", "cephfs"), r"^rados_connect failed - "),
}


@dataclass
class _Pool:
    """The storages that share their free space, and the nodes that see it."""

    storages: dict[str, Storage] = field(default_factory=dict)
    nodes: dict[NodeName, StorageUsage] = field(default_factory=dict)


def check(facts: Facts) -> Iterator[Finding]:
    yield from _check_zfs(facts)
    yield from _check_zfs_errors(facts)
    yield from _check_zfs_devices(facts)
    yield from _check_inactive(facts)
    yield from _check_space(facts)
    yield from _check_thin_pools(facts)


def find_shortages(facts: Facts, node: NodeName, storages: Collection[str]) -> Iterator[Finding]:
    """Yield the findings that these storages are short of space on the node, or that their thin pool has failed."""
    enabled = facts.enabled_storages(node)
    for finding in _check_space(facts):
        is_named = any(id_ in storages for id_ in str(finding.text.values["storage"]).split(", "))
        if is_named and node in finding.subject.nodes and finding.code != ALLOCATED.code:
            yield finding
    pools = {enabled[id_].pool_name for id_ in storages if id_ in enabled}
    for finding in _check_thin_pools(facts):
        if node in finding.subject.nodes and finding.text.values["pool"] in pools:
            yield finding


def storages_sharing_space(facts: Facts, node: NodeName, id_: str) -> dict[str, Storage]:
    """Return the node's active storages that have the same free space as this one, including it."""
    active, enabled = facts.active_storages.get(node, {}), facts.enabled_storages(node)
    names = {other: _name_space(other, storage, active[other]) for other, storage in enabled.items() if other in active}
    return {other: enabled[other] for other, name in names.items() if name == names.get(id_)}


def _name_space(id_: str, storage: Storage, usage: StorageUsage) -> object:
    """Directories on one file system report the same size."""
    return storage.pool_name or (usage.total if storage.type == "dir" else f"storage {id_}")


def _check_thin_pools(facts: Facts) -> Iterator[Finding]:
    for node, pools in facts.thin_pools.by_node.items():
        for name, pool in pools.by_name.items():
            if storage := _first_on_pool(facts, node, name):
                yield from _check_thin_pool(name, pool, Subject((node,), storage=storage))


def _first_on_pool(facts: Facts, node: NodeName, pool: str) -> str:
    return next((id_ for id_, storage in facts.enabled_storages(node).items() if storage.pool_name == pool), "")


def _check_zfs(facts: Facts) -> Iterator[Finding]:
    for node, pools in facts.zfs_pools.by_node.items():
        for pool, state in pools.states.items():
            if state not in _HEALTHY_POOL_STATES:
                values = {"node": node, "pool": pool, "state": state}
                yield Finding(
                    Severity.BAD,
                    (ZFS_DEGRADED if state == "DEGRADED" else ZFS_FAILED).format(**values),
                    ZFS_FIX.format(**values),
                    subject=Subject((node,), storage=_first_on_pool(facts, node, pool)),
                )


def _check_zfs_errors(facts: Facts) -> Iterator[Finding]:
    for node, errors in facts.read(ZfsErrors).by_node.items():
        if errors.is_hung:
            yield Finding(
                Severity.WARNING,
                ZFS_HUNG.format(node=node),
                _SEE_KERNEL_LOG.format(node=node),
                subject=Subject((node,)),
            )
        states = facts.zfs_pools.by_node.get(node, ZfsPools()).states
        for pool in errors.pools:
            if states.get(pool) != "SUSPENDED":  # its count includes I/O that can succeed once it resumes
                yield Finding(
                    Severity.BAD,
                    ZFS_DATA_ERRORS.format(node=node, pool=pool),
                    _RESTORE.format(node=node, pool=pool),
                    subject=Subject((node,), storage=_first_on_pool(facts, node, pool)),
                )


def _check_zfs_devices(facts: Facts) -> Iterator[Finding]:
    """Warn of error counters, unless the pool has a Problem, whose advice leads to the same devices."""
    for node, errors in facts.read(ZfsErrors).by_node.items():
        states = facts.zfs_pools.by_node.get(node, ZfsPools()).states
        for pool, devices in errors.devices.items():
            if pool not in errors.pools and states.get(pool, "ONLINE") in _HEALTHY_POOL_STATES:
                yield Finding(
                    Severity.WARNING,
                    ZFS_DEVICE_ERRORS.format(node=node, pool=pool, devices=abbreviate([*devices], _MAX_ERRORS)),
                    _CHECK_DEVICES.format(node=node, pool=pool),
                    subject=Subject((node,), storage=_first_on_pool(facts, node, pool)),
                )


def _pools_with_device_errors(facts: Facts) -> Iterator[tuple[str, str]]:
    for node, errors in facts.read(ZfsErrors).by_node.items():
        for pool in errors.devices:
            yield node, pool


def _check_inactive(facts: Facts) -> Iterator[Finding]:
    """Report each storage or pool once, with all the nodes on which it is inactive."""
    groups: dict[tuple[str, bool, bool], tuple[dict[str, Storage], dict[NodeName, None]]] = {}
    for node, inactive in facts.inactive_storages.items():
        for id_, storage in inactive.items():
            is_starting = storage.is_shared and facts.started_within(node, STARTUP_S)
            key = storage.pool_name or f"storage {id_}", is_starting, _has_inactive_thin_pool(facts, node, storage)
            storages, nodes = groups.setdefault(key, ({}, {}))
            storages[id_], nodes[node] = storage, None
    for (pool, is_starting, is_pool_inactive), (storages, nodes) in groups.items():
        id_, first = next(iter(storages.items()))
        has_guests = any(storage.can_hold_guests for storage in storages.values())
        values = {"storage": ", ".join(storages), "node": ", ".join(nodes)}
        subject = Subject(tuple(nodes), storage=id_)
        if is_starting:  # the network, Ceph or a guest that serves the storage may still be starting
            yield Finding(Severity.NOTE, STARTING.format(**values), subject=subject)
            continue
        hint = _HINTS.get(first.type, CHECK_SERVER if first.is_shared else CHECK_MOUNT)
        fix = ACTIVATE.format(node=next(iter(nodes)), hint=hint)
        impact = NO_GUESTS if has_guests else NO_BACKUPS
        errors = _distinct_errors(facts, nodes, id_, pool if first.type == "lvmthin" else "")
        remedies = [remedy for remedy, _ in errors if remedy]
        may_be_off = all(remedy.is_unreachable for remedy in remedies)
        if remedies:
            fix = join_texts((*(remedy.advice for remedy in remedies), *([_RESTRICT] if may_be_off else [])), ". ")
        if is_pool_inactive:
            impact = _POOL_INACTIVE.format(pool=pool, impact=impact)
            fix = _ACTIVATE_POOL.format(node=next(iter(nodes)), pool=pool)
        if has_guests:
            fix = join_texts((fix, _CHECK_GUESTS), ". ")
        finding = Finding(
            Severity.BAD if has_guests else Severity.WARNING,
            INACTIVE.format(**values, impact=impact),
            join_texts((fix, DISABLE.format(storage=id_)), ". ") if may_be_off and not has_guests else fix,
            subject=subject,
        )
        if not (remedies or is_pool_inactive):  # the advice does not name the cause
            finding = link_evidence(finding, _storage_report(facts, id_, subject.nodes[0]))
        yield with_evidence(finding, *(quote for _, quote in errors))


def _storage_report(facts: Facts, id_: str, node: NodeName) -> str:
    return f"storage {id_} --node {node}" if node in facts.standalone_hosts else f"storage {id_}"


def _distinct_errors(
    facts: Facts, nodes: Iterable[NodeName], id_: str, volume: str
) -> list[tuple[Remedy | None, Text]]:
    """Quote the first node's error for each remedy. Nodes can fail for different reasons."""
    errors: dict[str, tuple[Remedy | None, Text]] = {}
    for node in nodes:
        log, inactive = facts.storage_logs.by_node.get(node), facts.inactive_storages[node]
        if log and id_ in inactive and (line := log.last_error(id_, volume, unnamed=_unnamed_errors(id_, inactive))):
            remedy = storage_remedy(line.text, inactive, id_)
            errors.setdefault(remedy.advice.render("en") if remedy else "", (remedy, log_evidence(node, line)))
    return [*errors.values()][:_MAX_ERRORS]


def _unnamed_errors(id_: str, inactive: dict[str, Storage]) -> str:
    """Match the errors that name the storage's export or target, and those of its type if no other can be meant."""
    storage, patterns = inactive[id_], []
    if export := storage.options.get("export"):
        patterns.append(rf" \[?{re.escape(storage.options.get('server', ''))}]?:{re.escape(export)}(?!\S)")
    if target := storage.options.get("target"):
        patterns.append(rf"--targetname {re.escape(target)} --login")
    type_pattern = _UNNAMED_ERRORS.get(storage.type)
    if (
        type_pattern
        and sum(_UNNAMED_ERRORS.get(candidate.type) == type_pattern for candidate in inactive.values()) == 1
    ):
        patterns.append(type_pattern)
    return "|".join(patterns)


def _has_inactive_thin_pool(facts: Facts, node: NodeName, storage: Storage) -> bool:
    pools = facts.thin_pools.by_node.get(node)
    pool = pools.by_name.get(storage.pool_name) if pools else None
    return pool is not None and not pool.is_active


def find_crowded_servers(facts: Facts, node: NodeName) -> list[str]:
    """Return the node's storages on Proxmox Backup Server that may be short of space. Only the server can tell."""
    active = facts.active_storages.get(node, {})
    servers = (id_ for id_, storage in facts.enabled_storages(node).items() if storage.type == "pbs")
    return [id_ for id_ in servers if id_ in active and active[id_].percent >= _CROWDED_PERCENT]


def server_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    """Ask one member about each storage, and every standalone host about its own."""
    reads = {}
    asked: set[str] = set()
    for node in dict.fromkeys((*facts.readers, *facts.standalone_hosts)):
        ids = find_crowded_servers(facts, node)
        if node not in facts.standalone_hosts:
            ids = [id_ for id_ in ids if id_ not in asked]
            asked.update(ids)
        if ids:
            reads[node] = ServerSpace.argv(ids)
    return reads


def _find_datastore(facts: Facts, node: NodeName, id_: str) -> Datastore | None:
    for asked, answer in facts.read(ServerSpace).by_node.items():
        is_same_storage = asked == node or {asked, node}.isdisjoint(facts.standalone_hosts)
        if is_same_storage and id_ in answer.by_storage:
            return answer.by_storage[id_]
    return None


def usable_space(facts: Facts, node: NodeName) -> dict[str, StorageUsage]:
    """Return the node's active storages, with a backup server's own figures in place of pvestatd's."""
    active = dict(facts.active_storages[node])
    for id_ in find_crowded_servers(facts, node):
        if datastore := _find_datastore(facts, node, id_):
            active[id_] = replace(active[id_], total=datastore.size, used=datastore.used)
    return active


def _check_space(facts: Facts) -> Iterator[Finding]:
    pools: dict[tuple[str, object], _Pool] = {}
    for node in facts.active_storages:
        active = usable_space(facts, node)
        for id_, storage in facts.enabled_storages(node).items():
            usage = active.get(id_)
            if usage and usage.percent >= LOW_PERCENT and not _is_on_low_disk(facts, node, storage, usage):
                name = _name_space(id_, storage, usage)
                is_common = storage.is_shared and node not in facts.standalone_hosts
                pool = pools.setdefault(("" if is_common else node, name), _Pool())
                pool.storages[id_] = storage
                pool.nodes[node] = max(usage, pool.nodes.get(node, usage), key=lambda space: space.percent)
    for (node_name, _), pool in pools.items():
        finding = _space_finding(pool)
        has_guests = any(storage.can_hold_guests for storage in pool.storages.values())
        yield _link_snapshots(finding, node_name) if has_guests and finding.fix else finding


def _link_snapshots(finding: Finding, node: str) -> Finding:
    """Lead to the storage's report, which lists its snapshots. There, `resolve_links` leaves only the advice."""
    line = f"storage {finding.subject.storage} --node {node}" if node else f"storage {finding.subject.storage}"
    return replace(finding, fix=_SEE_SNAPSHOTS.format(advice=finding.fix, line=line, then=()), command=line)


def _is_on_low_disk(facts: Facts, node: NodeName, storage: Storage, usage: StorageUsage) -> bool:
    """Return whether the check of the root disk, or of a separate /var, reports this already."""
    if storage.options.get("path") != _LOCAL_PATH:
        return False
    disk = facts.disks.by_node.get(node)
    file_systems = facts.read(FileSystems).by_node.get(node)
    for other in file_systems.others if file_systems else ():
        if _LOCAL_PATH.startswith(f"{other.mount}/"):
            # With another size, the storage has a file system of its own.
            disk = other.blocks if math.isclose(other.blocks.size_kib * 1024, usage.total, rel_tol=0.01) else None
    return disk is not None and disk.used_percent >= LOW_PERCENT and disk.available_kib < LOW_KIB


def _space_finding(pool: _Pool) -> Finding:
    usage, (id_, first) = max(pool.nodes.values(), key=lambda space: space.percent), next(iter(pool.storages.items()))
    values = {
        "storage": ", ".join(pool.storages),
        "node": ", ".join(pool.nodes),
        "percent": int(usage.percent),
        "free": format_bytes(max(0, usage.total - usage.used)),
    }
    subject = Subject(tuple(pool.nodes), storage=id_)
    if first.type == "lvm":  # volumes are allocated in full, so guests can still write
        return Finding(Severity.NOTE, ALLOCATED.format(**values), subject=subject)
    fix = space_remedy(first.type)
    if usage.percent < FULL_PERCENT:
        return Finding(Severity.WARNING, NEARLY_FULL.format(**values), fix, subject=subject)
    level = Severity.BAD if any(storage.can_hold_guests for storage in pool.storages.values()) else Severity.WARNING
    return Finding(level, FULL.format(**values), fix, subject=subject)


def _check_thin_pool(name: str, pool: ThinPool, subject: Subject) -> Iterator[Finding]:
    values = {"pool": name, "node": subject.nodes[0], "percent": int(pool.metadata_percent)}
    if pool.metadata_percent >= METADATA_FULL_PERCENT:
        yield Finding(Severity.BAD, METADATA_FULL.format(**values), GROW_METADATA.format(**values), subject=subject)
    elif pool.health in "FM":
        yield Finding(Severity.BAD, THIN_FAILED.format(**values), INSPECT_THIN.format(**values), subject=subject)
    elif pool.metadata_percent >= METADATA_LOW_PERCENT:
        low = Finding(Severity.WARNING, METADATA_LOW.format(**values), GROW_METADATA.format(**values), subject=subject)
        yield _link_snapshots(low, subject.nodes[0])


def _storages_near(facts: Facts, limit_percent: int) -> Iterator[tuple[str, str]]:
    for node in facts.active_storages:
        active = usable_space(facts, node)
        # Without the server's answer, an alert that rests on it must not end.
        unanswered = [id_ for id_ in find_crowded_servers(facts, node) if not _find_datastore(facts, node, id_)]
        for id_ in facts.enabled_storages(node):
            if id_ not in active:
                continue
            if is_near(active[id_].percent + (_RESERVED_PERCENT if id_ in unanswered else 0), limit_percent):
                yield node, id_


def _metadata_near(facts: Facts, limit_percent: int) -> Iterator[tuple[str, str]]:
    for node, pools in facts.thin_pools.by_node.items():
        for name, pool in pools.by_name.items():
            if is_near(pool.metadata_percent, limit_percent) and _first_on_pool(facts, node, name):
                yield node, name


def _zfs_error_reads(facts: Facts) -> tuple[PerNode[ZfsErrors], ...]:
    """Count a `zpool` that hangs as a failed read."""
    read = facts.read(ZfsErrors)
    hung = {node: _NO_RESPONSE for node, errors in read.by_node.items() if errors.is_hung}
    answered = {node: errors for node, errors in read.by_node.items() if node not in hung}
    return (PerNode(answered, {**read.errors, **hung}) if hung else read,)


def _unknown_zfs_errors(facts: Facts) -> Iterator[str]:
    """Include the nodes where a pool is no longer imported: it may still have its errors."""
    yield from unread(facts, *_zfs_error_reads(facts))
    for node, inactive in facts.inactive_storages.items():
        if any(storage.type == "zfspool" for storage in inactive.values()):
            yield node


def _unknown_pools(facts: Facts) -> Iterator[str]:
    yield from unread(facts, facts.zfs_pools, facts.thin_pools)
    yield from _without_config(facts)


def _unknown_thin_pools(facts: Facts) -> Iterator[str]:
    """LVM reports neither the usage nor the health of an inactive pool."""
    yield from _unknown_pools(facts)
    for node, pools in facts.thin_pools.by_node.items():
        if any(not pool.has_usage and _first_on_pool(facts, node, name) for name, pool in pools.by_name.items()):
            yield node


def _without_config(facts: Facts) -> set[NodeName]:
    return {node for node in members(facts) if facts.from_member(facts.storages, node) is None}


def _unknown_states(facts: Facts) -> set[NodeName]:
    starting = {node for node in members(facts) if facts.started_within(node, STARTUP_S)}
    unknown = members(facts) - facts.active_storages.keys()
    return unknown | starting | _without_config(facts) | facts.health.unavailable


INACTIVE = Text(
    "Storage {storage} is inactive on {node}: {impact}",
    code="storage.inactive",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN | FindingTrait.DATA_RISK,
)
NO_GUESTS = Text("guests with disks on it cannot run there")
# By default, QEMU pauses a VM only if a write finds no space, and passes on other errors (block-backend.c, blk_new).
_CHECK_GUESTS = Text("Afterwards, check the guests that kept running on it: their file systems may be read-only")
NO_BACKUPS = Text("its backups, images and templates are unavailable there")
ACTIVATE = Text(
    "On {node}, pvesm status shows the error. {hint}. If a node is not meant to have this storage, restrict its nodes "
    "under Datacenter → Storage"
)
_RESTRICT = Text("If a node is not meant to have this storage, restrict its nodes under Datacenter → Storage")
_POOL_INACTIVE = Text("its thin pool {pool} exists but is not active, so {impact}")
_ACTIVATE_POOL = Text(
    "On {node}, `lvchange -ay {pool}` shows why LVM does not activate it. If the pool needs a repair, copy its disks "
    "first, then follow “Metadata check and repair” in `man lvmthin`"
)
DISABLE = Text("If it is switched off on purpose or gone for good, disable it: pvesm set {storage} --disable 1")
STARTING = Text("Storage {storage} is not active yet on {node}, just after a restart", code="storage.starting")
CHECK_SERVER = Text("Check the storage server and the network to it")
CHECK_MOUNT = Text("Check that its disk is present and mounted")
_HINTS = {
    "zfspool": Text("zpool import lists the pools that can be imported"),
    **dict.fromkeys(("lvm", "lvmthin"), Text("vgs and lvs show whether its volume group is present")),
}
FULL = Text(
    "Storage {storage} is full on {node} ({percent}% used, {free} free): writes to it can fail",
    code="storage.full",
    traits=FindingTrait.DATA_RISK | FindingTrait.SHOWN_TO_DELEGATES,
)
NEARLY_FULL = Text(
    "Storage {storage} is nearly full on {node} ({percent}% used, {free} free)",
    code="storage.nearly-full",
    traits=FindingTrait.DATA_RISK | FindingTrait.SHOWN_TO_DELEGATES,
)
ALLOCATED = Text(
    "Storage {storage} on {node} has {free} left for new disks ({percent}% allocated)",
    code="storage.allocated",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SEE_SNAPSHOTS = Text("{advice}. To list its snapshots: {suggestion}").suggest("{line:words}")
METADATA_FULL = Text(
    "The metadata of thin pool {pool} on {node} is {percent}% full: at 100%, its guests can no longer write",
    code="storage.thin-metadata-full",
    traits=FindingTrait.DATA_RISK | FindingTrait.SHOWN_TO_DELEGATES,
)
METADATA_LOW = Text(
    "The metadata of thin pool {pool} on {node} is {percent}% full",
    code="storage.thin-metadata-nearly-full",
    traits=FindingTrait.DATA_RISK | FindingTrait.SHOWN_TO_DELEGATES,
)
GROW_METADATA = Text("On {node}, if vgs shows free space: lvextend --poolmetadatasize +1G {pool}")
THIN_FAILED = Text(
    "Thin pool {pool} on {node} has failed or is read-only",
    code="storage.thin-pool-failed",
    traits=FindingTrait.DATA_RISK | FindingTrait.SHOWN_TO_DELEGATES,
)
INSPECT_THIN = Text(
    "On {node}, see lvs -a and {log_command}. Back up its guests before a repair or a reboot"
).suggest_log("journalctl -k")
ZFS_DEGRADED = Text(
    "ZFS pool {pool} on {node} is DEGRADED: it has lost redundancy",
    code="storage.zfs-degraded",
    traits=FindingTrait.DATA_RISK,
)
ZFS_FAILED = Text(
    "ZFS pool {pool} on {node} is {state}: its data is unavailable",
    code="storage.zfs-failed",
    traits=FindingTrait.DATA_RISK,
)
ZFS_FIX = Text("On {node}, zpool status -v {pool} names the failed devices")
ZFS_DATA_ERRORS = Text(
    "ZFS pool {pool} on {node} has permanent data errors: some of its data cannot be read",
    code="storage.zfs-data-errors",
    traits=FindingTrait.DATA_RISK,
)
_RESTORE = Text(
    "On {node}, zpool status -v {pool} names the damaged volumes and files. Check the disks, and restore that data "
    "from a backup. Once no damaged data is left, zpool scrub {pool} clears the errors"
)
ZFS_DEVICE_ERRORS = Text(
    "ZFS pool {pool} on {node} has read, write or checksum errors on {devices}. No data is known to be lost, but a "
    "disk may be failing",
    code="storage.zfs-device-errors",
    traits=FindingTrait.DATA_RISK,
)
_CHECK_DEVICES = Text(
    "On {node}, zpool status {pool} shows the counts. Check the disks with smartctl, and their cables. Then replace "
    "the disk, or reset the counts with zpool clear {pool}"
)
ZFS_HUNG = Text(
    "ZFS does not respond on {node}: a disk or pool may hang",
    code="storage.zfs-unresponsive",
    traits=FindingTrait.DATA_RISK,
)
_SEE_KERNEL_LOG = Text("On {node}, {log_command} shows disk errors and blocked tasks").suggest_log("journalctl -k")
_NO_RESPONSE = Text("zpool status does not respond")

_STORAGE, _POOL = ("node", "storage"), ("node", "pool")
CHECK = declare(
    "storage",
    check,
    Topic(
        "storage",
        Text("storage state and space"),
        lambda facts: (facts.storages, facts.metrics),
        unknown=_unknown_states,
    ),
    Topic(
        "pools",
        Text("ZFS and thin pools"),
        lambda facts: (facts.zfs_pools, facts.thin_pools),
        unknown=_unknown_pools,
    ),
    Topic("zfs-errors", Text("ZFS data errors"), _zfs_error_reads),
    reads=(Read(ZfsErrors), Read(ServerSpace, server_reads)),
    status=InStatus.ALL,
    advice=(ALLOCATED.code,),
    rollout=InRollout.HALT,
    traits=FindingTrait.CAN_FAIL_CHANGE
    | FindingTrait.ONLY_FOR_ITS_NODES
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS,
    rollout_for=dict.fromkeys((STARTING.code, ZFS_HUNG.code), InRollout.WAIT),
    is_on_cards=True,
    alerts=(
        Alert(
            "storage",
            {_STORAGE: (INACTIVE,)},
            topic="storage",
            is_severe=True,
            resolved=Text("Storage {storage} is no longer reported as inactive on {node}"),
        ),
        Alert(
            "space",
            {_STORAGE: (NEARLY_FULL,)},
            topic="storage",
            worse="space-full",
            explained_by=lambda parts: [" ".join(["storage", *parts])],
            near_limit=lambda facts: _storages_near(facts, LOW_PERCENT),
            resolved=Text("Storage {storage} is no longer nearly full on {node}"),
        ),
        Alert(
            "space-full",
            {_STORAGE: (FULL,)},
            topic="storage",
            explained_by=lambda parts: [" ".join(["storage", *parts])],
            near_limit=lambda facts: _storages_near(facts, FULL_PERCENT),
            resolved=Text("Storage {storage} is no longer full on {node}"),
        ),
        Alert(
            "metadata",
            {_POOL: (METADATA_LOW,)},
            topic="pools",
            unknown=_unknown_thin_pools,
            worse="metadata-full",
            near_limit=lambda facts: _metadata_near(facts, METADATA_LOW_PERCENT),
            resolved=Text("The metadata of thin pool {pool} on {node} is no longer nearly full"),
        ),
        Alert(
            "metadata-full",
            {_POOL: (METADATA_FULL,)},
            topic="pools",
            unknown=_unknown_thin_pools,
            near_limit=lambda facts: _metadata_near(facts, METADATA_FULL_PERCENT),
            resolved=Text("The metadata of thin pool {pool} on {node} is no longer full"),
        ),
        Alert(
            "thin-pool",
            {_POOL: (THIN_FAILED,)},
            topic="pools",
            unknown=_unknown_thin_pools,
            resolved=Text("{node} no longer reports thin pool {pool} as failed or read-only"),
        ),
        Alert(
            "zfs",
            {_POOL: (ZFS_DEGRADED,)},
            topic="pools",
            worse="zfs-failed",
            is_severe=True,
            resolved=Text("{node} no longer reports ZFS pool {pool} as degraded"),
        ),
        Alert(
            "zfs-failed",
            {_POOL: (ZFS_FAILED,)},
            topic="pools",
            resolved=Text("{node} no longer reports ZFS pool {pool} as unavailable"),
        ),
        Alert(
            "zfs-errors",
            {_POOL: (ZFS_DATA_ERRORS,)},
            topic="zfs-errors",
            unknown=_unknown_zfs_errors,
            worse="zfs-failed",
            resolved=Text("{node} no longer reports data errors in ZFS pool {pool}"),
        ),
        Alert(
            "zfs-devices",
            {_POOL: (ZFS_DEVICE_ERRORS,)},
            topic="zfs-errors",
            unknown=_unknown_zfs_errors,
            worse="zfs",
            near_limit=_pools_with_device_errors,
            resolved=Text("{node} no longer reports device errors in ZFS pool {pool}"),
        ),
        Alert("zfs-hung", {NODE: (ZFS_HUNG,)}, topic="zfs-errors", resolved=Text("ZFS no longer hangs on {node}")),
    ),
    without_alert=(STARTING.code, ALLOCATED.code),
)
