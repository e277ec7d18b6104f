"""Give each cluster's collectors its `BackupRecord`, and a way to ask the other clusters about their backups."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from bot.cluster.backups.record import BackupRecord
from bot.commands.cluster import Cluster
from bot.commands.reads.backup_neighbors import Neighbor
from bot.core.i18n import UserError
from bot.core.names import ClusterName
from bot.services.monitoring.backup_record import decode_record
from bot.services.monitoring.repository import SnapshotRepository


def with_backup_records(
    clusters: Mapping[ClusterName, Cluster], snapshots: SnapshotRepository
) -> dict[ClusterName, Cluster]:
    loaders = {name: partial(_load_record, snapshots, name) for name in clusters}
    neighbors = {name: Neighbor(cluster.nodes, cluster.cache, loaders[name]) for name, cluster in clusters.items()}
    attached = {}
    for name, cluster in clusters.items():
        others = tuple(neighbor for other, neighbor in neighbors.items() if other != name)
        attached[name] = replace(cluster, load_backup_record=loaders[name], neighbors=others)
    return attached


def _load_record(snapshots: SnapshotRepository, name: ClusterName) -> BackupRecord:
    try:
        snapshot = snapshots.last().get(name)
    except UserError:  # reads work without the database
        return BackupRecord()
    return decode_record(snapshot.backup_record if snapshot else "")
