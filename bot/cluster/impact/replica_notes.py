"""Why a guest cannot start from a replica, and what is wrong with one that it can start from."""

from collections.abc import Iterator

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.impact.found_disks import OVERDUE_AFTER_S
from bot.cluster.placement.guest import Guest
from bot.cluster.pve.storage.replicas import Replica, dataset_of
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.core.i18n import Text
from bot.core.names import NodeName


def describe_obstacle(node: NodeName, replica: Replica) -> Text | None:
    if replica.unknown:
        return REPLICA_UNKNOWN.format(target=node, why=replica.unknown)
    if replica.foreign:
        return _FOREIGN.format(target=node, volumes=", ".join(replica.foreign))
    if replica.missing:
        return REPLICA_INCOMPLETE.format(target=node, volumes=", ".join(replica.missing))
    if replica.receiver_pids:  # it has no timeout, and TCP keepalive takes two hours (ZFSPoolPlugin.pm: volume_import)
        return _ORPHANED.format(target=node, pids=" ".join(map(str, replica.receiver_pids)))
    return RECEIVING.format(target=node) if replica.is_receiving else None


def describe_caveats(facts: ImpactFacts, guest: Guest, node: NodeName, replica: Replica) -> Iterator[Text]:
    job = facts.model.replication.find(guest.id, node)
    yield from _describe_pools(facts, guest, node)
    if replica.ahead:
        text = _UNEVEN_WITH_FIX if replica.rollbacks else UNEVEN
        commands = "; ".join(f"zfs rollback -r {snapshot}" for snapshot in replica.rollbacks)
        yield text.format(target=node, volumes=", ".join(replica.ahead), commands=commands)
    if replica.changed:
        yield _CHANGED.format(target=node, volumes=", ".join(replica.changed))
    if job and not job.is_enabled:
        yield _DISABLED.format(target=node, job=job.id)
    elif job and _was_overdue(facts, guest, job, replica):
        yield _OVERDUE.format(target=node, job=job.id, node=guest.node)


def _describe_pools(facts: ImpactFacts, guest: Guest, node: NodeName) -> Iterator[Text]:
    """Warn of data errors anywhere in the replica's pools. Listing the damaged volumes can take minutes."""
    errors = facts.pool_errors.by_node.get(node)
    if errors is None:
        if why := facts.pool_errors.errors.get(node):
            yield _POOL_NOT_CHECKED.format(target=node, why=why)
    elif errors.is_hung:
        yield _POOL_NOT_CHECKED.format(target=node, why=_ZPOOL_HANGS)
    else:
        disks = (disk for disk in guest.conditions.disks if disk.is_attached)
        used = {dataset_of(disk, facts.model.storages, node).partition("/")[0] for disk in disks}
        yield from (_DATA_ERRORS.format(target=node, pool=pool) for pool in errors.pools if pool in used)


def _was_overdue(facts: ImpactFacts, guest: Guest, job: ReplicationJob, replica: Replica) -> bool:
    """Return whether the job had stopped syncing before its source died, as it does for a reused ID."""
    lrm = facts.lrm_statuses.by_node.get(guest.node) if facts.lrm_statuses else None
    if guest.node in facts.online or lrm is None or job.max_interval_s is None or replica.synced_at_s is None:
        return False
    return lrm.at_s - replica.synced_at_s > job.max_interval_s + OVERDUE_AFTER_S


REPLICA_UNKNOWN = Text("{target}: cannot list the replicas ({why})")
REPLICA_INCOMPLETE = Text("{target}: no replica of {volumes}")
_FOREIGN = Text("{target}: {volumes} is left from an earlier guest or disk with that name, and is no replica")
RECEIVING = Text("{target}: a replication is still being received")
_ORPHANED = Text(
    "{target}: zfs recv is still waiting for the dead node, for up to two hours. To end it and return to the last "
    "complete replica, run there: `kill {pids}`"
)
UNEVEN = Text(
    "{target}: after an interrupted replication, {volumes} is newer than the other disks, so data that spans them may "
    "be inconsistent"
)
_UNEVEN_WITH_FIX = Text(
    "{target}: after an interrupted replication, {volumes} is newer than the other disks, so data that spans them may "
    "be inconsistent. To discard the newer part, run there before the guest starts: `{commands}`"
)
_CHANGED = Text("{target}: {volumes} was written there after the last sync, so it differs from the replicated state")
_DATA_ERRORS = Text(
    "{target}: ZFS pool {pool} has permanent data errors, so the replica may be damaged. To list the affected volumes, "
    "run there: `zpool status -v {pool}`"
)
_POOL_NOT_CHECKED = Text("{target}: ZFS data errors not checked ({why})")
_ZPOOL_HANGS = Text("zpool status does not respond")
_DISABLED = Text("{target}: replication job {job} is disabled")
_OVERDUE = Text(
    "{target}: job {job} had stopped syncing before {node} failed. If the ID was reused, these may be an earlier "
    "guest's disks"
)
