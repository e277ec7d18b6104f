"""Find a rollback that may have stopped halfway. Proxmox VE undoes nothing, and someone may have cleared its lock."""

from collections.abc import Collection, Sequence

from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.storage.snapshot_support import rolls_back_atomically
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.tasks.excuses import Excuse
from bot.cluster.pve.tasks.history import TaskEntry
from bot.cluster.task_failures.tasks import FailureFacts, TaskFailure
from bot.core.names import NodeName


def find_failed_rollbacks(facts: FailureFacts, members: Collection[NodeName], node: NodeName) -> dict[int, TaskEntry]:
    """Return the last such task of each guest in the node's cluster, unless a rollback has succeeded since.

    Every member counts, because HA clears the lock when it recovers the guest on another node.
    """
    tasks = facts.on(members if node in members else [node])
    failed: dict[int, TaskEntry] = {}
    for failure in tasks.all_failures:
        if failure.vmid and failure.operation == "rollback" and _has_begun(failure) and not tasks.is_resolved(failure):
            failed.setdefault(failure.vmid, failure.task)
    return failed


def may_be_only_copy(rollback: TaskEntry, taken_s: int, disks: Sequence[Disk], storages: Storages) -> bool:
    """Return whether a snapshot of these disks may hold what the failed rollback has destroyed."""
    return taken_s <= rollback.started_s and not rolls_back_atomically(disks, storages)


def _has_begun(failure: TaskFailure) -> bool:
    """Rule out the refusals before the first disk (pve-guest-common 6.0.2, AbstractConfig.pm: snapshot_rollback)."""
    if "got lock request timeout" in failure.error:  # a shared storage is locked for each disk in turn
        return True
    is_refused = failure.excuse in {Excuse.REFUSED, Excuse.LOCKED}
    return not (is_refused or failure.error.startswith(("can't rollback", "unable to rollback")))
