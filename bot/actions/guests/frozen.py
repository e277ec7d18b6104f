"""Notice that one guest is frozen. Unlike the health check, the details ask its agent whatever its logs say."""

from collections.abc import Iterator
from functools import partial

from bot.actions.guests.facts import Facts, ListedGuest
from bot.cluster.pve.guests.addresses import AddressGap, GuestAddresses
from bot.cluster.pve.guests.freeze import FailedThaw, FreezeLogs
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.resources import QEMU
from bot.cluster.pve.tasks.history import BACKUP, TaskEntry
from bot.core.action import Finding, FollowupReads, Severity
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.reads import StagedReads
from bot.core.silence import is_reader_error

_LOGGING_TASKS = frozenset({"qmsnapshot", "vzsnapshot", BACKUP})
_FREEZING_TASKS = frozenset({*_LOGGING_TASKS, "qmclone"})
_BOOTING_TASKS = frozenset({"qmstart", "qmreset", "qmreboot", "qmrollback", "vzstart", "vzreboot", "vzrollback"})
_FREEZING_LOCKS = frozenset({"backup", "snapshot"})
_MAX_LOGS = 20


def has_stale_lock(guest: ListedGuest, facts: Facts) -> bool:
    """Return whether a backup or snapshot has left its lock, as one does that is killed during its freeze."""
    if guest.lock not in _FREEZING_LOCKS or NodeName(guest.node) not in facts.failures.history.by_node:
        return False
    return not any(task.is_running and task.type in _FREEZING_TASKS for task in facts.tasks_of(guest))


def freeze_reads(guest: ListedGuest, facts: Facts) -> FollowupReads:
    """Request the logs, unless the guest's agent has shown that it is thawed."""
    tasks = [*_tasks_since_boot(guest, facts)][:_MAX_LOGS]
    if not (tasks and _may_be_frozen(guest, facts)):
        return {}
    reads = {"freeze_logs": {NodeName(guest.node): FreezeLogs.argv(tasks)}}
    return StagedReads(reads, then=partial(_agent_reads, guest))


def _agent_reads(guest: ListedGuest, facts: Facts) -> FollowupReads:
    """Ask a locked VM after all if its task is done with the agent. A backup goes on for hours after a failed thaw."""
    task, _ = _find_failed_thaw(guest, facts)
    if guest.kind == QEMU and guest.lock and task and task.is_running:
        return {"addresses": {NodeName(guest.node): GuestAddresses.argv(guest.id)}}
    return {}


def check_frozen(guest: ListedGuest, facts: Facts) -> Iterator[Finding]:
    if not _may_be_frozen(guest, facts):
        return
    node = NodeName(guest.node)
    entry = GuestEntry(guest.id, guest.kind, node, guest.name)
    unasked = GuestAddresses(gap=AddressGap.BUSY if guest.kind == QEMU else None)
    gap = facts.addresses.by_node.get(node, unasked).gap
    _, errors = _find_failed_thaw(guest, facts)
    if errors or not _is_being_copied(guest, facts):
        yield from FailedThaw(errors, gap).describe(entry)
    if (why := facts.freeze_logs.errors.get(node)) and not is_reader_error(why):
        yield Finding(Severity.NOTE, _NOT_CHECKED.format(why=why))


def _may_be_frozen(guest: ListedGuest, facts: Facts) -> bool:
    if guest.is_template or guest.state == "stopped":
        return False
    answer = facts.addresses.by_node.get(NodeName(guest.node))
    if answer is None or guest.kind != QEMU:
        return True
    return answer.gap in {AddressGap.FROZEN, AddressGap.NO_ANSWER, AddressGap.BUSY}


def _is_being_copied(guest: ListedGuest, facts: Facts) -> bool:
    """Use the lock that was read together with the agent's answer. A clone does not lock its source."""
    listed = facts.guest_snapshots.by_node.get(guest.source)
    if listed and listed.current.options.get("lock") and not has_stale_lock(guest, facts):
        return True
    return any(task.is_running and task.type in _FREEZING_TASKS and task.id for task in facts.tasks_of(guest))


def _tasks_since_boot(guest: ListedGuest, facts: Facts) -> Iterator[TaskEntry]:
    for task in facts.tasks_of(guest):
        if task.type in _BOOTING_TASKS and not task.has_failed:
            return
        if task.type in _LOGGING_TASKS:
            yield task


def _find_failed_thaw(guest: ListedGuest, facts: Facts) -> tuple[TaskEntry | None, tuple[str, ...]]:
    """Return the last task whose thaw failed, with its errors, unless a later one has found the agent in order."""
    logs = facts.freeze_logs.by_node.get(NodeName(guest.node), FreezeLogs())
    for task in _tasks_since_boot(guest, facts):
        logged = logs.of(task, guest.id)
        if logged is None:
            continue
        if logged.thaw_errors:
            return task, logged.thaw_errors
        if not (logged.freeze_error or logged.disabled or task.has_failed):
            break
    return None, ()


_NOT_CHECKED = for_delegates(
    Text(
        "Not checked: whether a snapshot or backup left the guest frozen: {why}",
        code="guest.thaw-not-checked",
        traits=FindingTrait.IMPACT_GUESTS,
    ),
    READ_FAILED,
)
