"""Turn a node's changes into audit records, and count those beyond its hourly allowance."""

import re
from collections import Counter
from collections.abc import Sequence

from bot.cluster.pve.tasks.history import TaskEntry
from bot.cluster.task_records.descriptions import describe_actor, describe_task
from bot.cluster.task_records.follower import Change
from bot.core.i18n import Text
from bot.core.units import HOUR_S
from bot.ledger.outside import OutsideEdit, OutsideFlood, OutsideTask
from bot.services.outside.progress import Allowance

# The first limit keeps one busy token from crowding out everybody else.
MAX_PER_ACCOUNT = 200
MAX_PER_NODE = 500
_MAX_ACCOUNTS = 20
_MAX_GUESTS = 1000
_OTHERS = "(others)"
# qemu-server 9.2.6, API2/Qemu.pm: move_vm_disk, and pve-container 6.1.10, API2/LXC.pm: move_volume
_REASSIGNMENT = re.compile(r"([0-9]{1,9})-\w+>([0-9]{1,9})-\w+")
_VOLUME_OWNER = re.compile(r"([0-9]{1,9})@.+")  # pve-storage, API2/Storage/Content.pm: delete


def build_records(
    changes: Sequence[Change], allowance: Allowance, now_s: int
) -> tuple[list[OutsideTask | OutsideEdit | OutsideFlood], Allowance]:
    """Return the records for one node's changes, and what is left of its allowance."""
    if not 0 <= now_s - allowance.since_s < HOUR_S:
        allowance = Allowance(now_s)
    used = Counter(allowance.used)
    records: list[OutsideTask | OutsideEdit | OutsideFlood] = []
    excess = []
    for change in changes:
        account = change.record.task.user
        if used[account] < MAX_PER_ACCOUNT and used.total() < MAX_PER_NODE:
            used[account] += 1
            records.append(_build_record(change))
        else:
            excess.append(change)
    if excess:
        records.append(_count(excess))
    return records, Allowance(allowance.since_s, dict(used))


def _build_record(change: Change) -> OutsideTask | OutsideEdit:
    record = change.record
    task = record.task
    title = describe_task(record)
    if change.keys:
        title = _WITH_KEYS.format(title=title, keys=", ".join(change.keys))
    edit = OutsideEdit(
        node=record.node,
        at_s=task.started_s,
        account=task.user,
        operation=record.operation,
        title=title,
        actor=describe_actor(record),
        guests=_find_guests(task),
        keys=change.keys,
    )
    if not task.upid:
        return edit
    return OutsideTask(**vars(edit), upid=task.upid, outcome=record.outcome, ended_s=task.ended_s, target=record.target)


def _find_guests(task: TaskEntry) -> tuple[int, ...]:
    if task.vmid is not None:
        return (task.vmid,)
    pattern = {"qmmove": _REASSIGNMENT, "move_volume": _REASSIGNMENT, "imgdel": _VOLUME_OWNER}.get(task.type)
    match = pattern.fullmatch(task.id) if pattern else None
    return tuple(map(int, match.groups())) if match else ()


def _count(changes: Sequence[Change]) -> OutsideFlood:
    tasks = [change.record.task for change in changes]
    accounts = dict(Counter(task.user for task in tasks).most_common(_MAX_ACCOUNTS))
    if unnamed := len(tasks) - sum(accounts.values()):
        accounts[_OTHERS] = unnamed
    guests = sorted({vmid for task in tasks for vmid in _find_guests(task)})
    return OutsideFlood(
        node=changes[0].record.node,
        since_s=min(task.started_s for task in tasks),
        until_s=max(task.started_s for task in tasks),
        count=len(tasks),
        accounts=accounts,
        operations=Counter(change.record.operation for change in changes),
        guests=tuple(guests[:_MAX_GUESTS]),
    )


_WITH_KEYS = Text("{title} ({keys})")
