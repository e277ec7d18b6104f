"""Decide whether a stopped guest's disks on LVM-thin may be damaged. No report may then advise its start."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory
from bot.cluster.room import Pools
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

STARTS = frozenset({"qmstart", "vzstart"})
MIGRATIONS = frozenset({"qmigrate", "vzmigrate"})
_RESTORES = frozenset({"qmrestore", "vzrestore"})
CODE = "guest.disks-in-doubt"


@dataclass(frozen=True)
class DamageEvidence:
    """Unlike a run's result, this has no time limit: the disks stay as they are while the guest is down."""

    pools: Pools
    configs: GuestConfigs
    histories: Mapping[NodeName, TaskHistory]

    def describe(self, vmid: int, node: NodeName) -> Finding | None:
        needs = self.configs.by_id.get(vmid)
        if needs is None and not self._was_migrated(vmid):  # nothing ties it to a pool
            return None
        thin = list_thin_storages(self.pools, {disk.storage for disk in needs.disks} if needs else None)
        if full := [id_ for id_ in thin if is_full(self.pools, node, id_)]:
            text = _ON_FULL_POOL.format(storage=full[0])
        elif thin and (first := self._find_earlier_failure(vmid, node)):
            text = _STARTED_NOWHERE.format(first=first)
        else:
            return None
        text = text.format(vmid=str(vmid), node=node)
        return Finding(Severity.BAD, text, _KEEP_STOPPED.format(vmid=vmid), subject=Subject((node,), (vmid,)))

    def without_start(self, finding: Finding) -> Finding:
        """Replace the advice of a finding that would have its guest started, if the disks may be damaged."""
        subject = finding.subject
        damage = self.describe(subject.guests[0], subject.nodes[0]) if subject.guests and subject.nodes else None
        if damage is None:
            return finding
        fix = _WHY_AND_FIX.format(why=damage.text, fix=damage.fix)
        return replace(finding, fix=fix, command=f"backups {subject.guests[0]}")

    def _find_earlier_failure(self, vmid: int, node: NodeName) -> NodeName | None:
        """Return another node on which the copied guest did not start. Leaving that node has freed its pool."""
        failures = find_failures(self.histories, vmid, STARTS)
        if node not in failures or not self._was_migrated(vmid):
            return None
        intact_s = max((task.started_s for task in self._list_successes(vmid, STARTS | _RESTORES)), default=0)
        others = [other for other, task in failures.items() if other != node and task.started_s >= intact_s]
        return min(others, default=None)

    def _was_migrated(self, vmid: int) -> bool:
        return bool(self._list_successes(vmid, MIGRATIONS))

    def _list_successes(self, vmid: int, types: Collection[str]) -> list[TaskEntry]:
        tasks = (task for history in self.histories.values() for task in history.tasks if task.vmid == vmid)
        return [task for task in tasks if task.type in types and not (task.is_running or task.has_failed)]


def list_thin_storages(pools: Pools, used: Collection[str] | None) -> list[str]:
    """Return the LVM-thin storages among those that a guest uses, or all if its disks are unknown."""
    thin = (id_ for id_, storage in pools.storages.by_id.items() if storage.type == "lvmthin")
    return sorted(id_ for id_ in thin if used is None or id_ in used)


def is_full(pools: Pools, node: NodeName, storage: str) -> bool:
    pool = pools.find(node, storage)
    return pool is not None and not pool.free


def find_failures(
    histories: Mapping[NodeName, TaskHistory], vmid: int, types: Collection[str]
) -> dict[NodeName, TaskEntry]:
    """Return each node's failure that no later attempt there has made good."""
    failures: dict[NodeName, TaskEntry] = {}
    for node, history in histories.items():
        attempts = (task for task in history.tasks if task.type in types and task.id == str(vmid))
        last = next((task for task in attempts if not task.is_running), None)
        if last and last.has_failed:
            failures[node] = last
    return failures


_ON_FULL_POOL = Text(
    "The disks of guest {vmid} may be damaged: {storage} on {node} is full",
    code=CODE,
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STARTED_NOWHERE = Text(
    "The disks of guest {vmid} may be damaged: it did not start on {first} or on {node} after they were copied"
).with_code(CODE)
_KEEP_STOPPED = Text(
    "Do not start the guest until its disks are verified or restored. Its backups: {suggestion}"
).suggest("backups {vmid}")
_WHY_AND_FIX = Text("{why}. {fix}")
