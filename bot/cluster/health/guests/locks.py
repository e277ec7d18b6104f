"""Check for guests that an interrupted operation left locked."""

from collections.abc import Iterator, Mapping

from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.health.declaration import EVERYWHERE, NODE, Alert, InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.quorum_effects import without_refused_changes
from bot.cluster.health.task_reads import recent_tasks, without_tasks
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.guests.snapshots import UnfinishedSnapshots
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.work import LOCKS_OF_COPIES, Work
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate
from bot.core.units import HOUR_S

_HIBERNATED = "suspended"
_WITHOUT_TASK = frozenset({"mounted", "fstrim"})  # set by `pct mount`, `pct df` and `pct fstrim`
_WITHOUT_TASK_S = 12 * HOUR_S
_ACROSS_NODES = LOCKS_OF_COPIES | {"migrate"}


def find_stale_locks(
    index: GuestIndex,
    work: Work,
    histories: Mapping[NodeName, TaskHistory],
    snapshots: UnfinishedSnapshots | None,
    times: ChangeTimes | None,
    *,
    has_all_nodes: bool,
) -> Iterator[Finding]:
    """Yield the locks of any kind that nobody holds. `has_all_nodes` says that no online node's tasks are missing."""
    yield from check_backup_locks(index, work, histories)
    for guest in index.by_id.values():
        node = NodeName(guest.node)
        if guest.lock in {"", "backup", _HIBERNATED} or node not in histories:
            continue
        if guest.lock in _WITHOUT_TASK:
            now_s = histories[node].asked_at_s
            is_stale = times is not None and now_s - times.guests_s.get(guest.id, now_s) >= _WITHOUT_TASK_S
        elif guest.lock in _ACROSS_NODES:
            is_stale = has_all_nodes and not work.may_hold_lock(guest, histories.values())
        else:
            is_stale = not work.may_hold_lock(guest, [histories[node]])
        if is_stale:
            yield _stale_lock(guest, snapshots.by_id.get(guest.id, "") if snapshots else "")


def describe_own_locks(index: GuestIndex, work: Work) -> Iterator[Finding]:
    """Name the request behind each lock that the bot holds. One with an unknown outcome needs a person."""
    for guest in index.by_id.values():
        run = work.find_lock_owner(guest.node, guest.id, guest.lock)
        if run is None or run.has_ended:
            continue
        values = {"vmid": str(guest.id), "node": guest.node, "lock": guest.lock, "id": run.request}
        subject = Subject((NodeName(guest.node),), (guest.id,))
        if run.is_unknown:
            fix = _RESOLVE.format(id=run.request)
            yield Finding(Severity.WARNING, _OF_UNKNOWN_RUN.format(**values), fix, subject=subject)
        else:
            yield Finding(Severity.NOTE, _OF_RUN.format(**values, summary=run.summary), subject=subject)


def advise_unlock(kind: str, vmid: int, node: str, lock: str, snapshot: str = "") -> Text:
    """Return the repair for a lock that no task holds. `snapshot` is the unfinished one, if its name is known."""
    is_of_snapshot = snapshot and lock.startswith("snapshot")
    advice = _DELETE_SNAPSHOT if is_of_snapshot else _FIXES.get(lock, _CLEAR)
    return advice.format(vmid=str(vmid), node=node, tool="pct" if kind == "lxc" else "qm", snapshot=snapshot)


def _stale_lock(guest: GuestEntry, snapshot: str) -> Finding:
    values = {"vmid": str(guest.id), "node": guest.node, "lock": guest.lock}
    return Finding(
        Severity.WARNING,
        (_OLD if guest.lock in _WITHOUT_TASK else _STALE).format(**values, hours=_WITHOUT_TASK_S // 3600),
        advise_unlock(guest.kind, guest.id, guest.node, guest.lock, snapshot),
        subject=Subject((NodeName(guest.node),), (guest.id,)),
    )


def check_backup_locks(
    index: GuestIndex | None, work: Work, histories: Mapping[NodeName, TaskHistory]
) -> Iterator[Finding]:
    """Yield one finding per node. Nothing is concluded for a node whose tasks are unknown."""
    stale: dict[NodeName, list[int]] = {}
    for guest in index.by_id.values() if index else ():
        if (
            guest.lock == "backup"
            and (node := NodeName(guest.node)) in histories
            and not work.may_hold_lock(guest, [histories[node]])
        ):
            stale.setdefault(node, []).append(guest.id)
    for node, vmids in stale.items():
        yield Finding(
            Severity.WARNING,
            STALE_LOCK.format(n=len(vmids), guests=abbreviate([*map(str, vmids)], 10), node=node),
            UNLOCK.format(n=len(vmids), vmid=vmids[0]),
            command=f"guest unlock {vmids[0]}",
            subject=Subject((node,), tuple(vmids)),
        )


def _sources(facts: Facts) -> list[NodeName]:
    """Return one node for each distinct /etc/pve."""
    hosts = [node for node in facts.readers if node in facts.standalone_hosts]
    return [*[node for node in facts.readers if node not in hosts][:1], *hosts]


def _on_sources(fact: type[GuestIndex | UnfinishedSnapshots | ChangeTimes]) -> Read:
    return Read(fact, lambda facts: dict.fromkeys(_sources(facts), fact.ARGV))


def _check(facts: Facts) -> Iterator[Finding]:
    histories = recent_tasks(facts)
    work = facts.views.work
    has_all_nodes = all(node in histories for node in facts.views.ids if facts.views.online(node))
    for source, index in facts.read(GuestIndex).by_node.items():
        relevant_histories = (
            {source: histories[source]} if source in facts.standalone_hosts and source in histories else histories
        )
        details = facts.read(UnfinishedSnapshots).by_node.get(source), facts.read(ChangeTimes).by_node.get(source)
        findings = [*find_stale_locks(index, work, relevant_histories, *details, has_all_nodes=has_all_nodes)]
        yield from without_refused_changes(findings, facts.members)
        yield from (lock for lock in describe_own_locks(index, work) if lock.level is Severity.WARNING)


def _locked_nodes(facts: Facts, *, by_backup: bool) -> Iterator[str]:
    """Yield the nodes with a lock that is not reported. An alert ends with its lock, which a new task merely hides."""
    stale = (finding for finding in _check(facts) if finding.code != _OF_UNKNOWN_RUN.code)
    reported = {vmid for finding in stale for vmid in finding.subject.guests}
    indexes = facts.read(GuestIndex)
    if indexes.errors or not indexes.by_node:
        yield EVERYWHERE
    for guest in (guest for index in indexes.by_node.values() for guest in index.by_id.values()):
        if guest.lock not in {"", _HIBERNATED} and (guest.lock == "backup") == by_backup and guest.id not in reported:
            yield guest.node


STALE_LOCK = Text(
    "{n:Guest|Guests} {guests} on {node} {n:is|are} locked for a backup, but no backup task is running. "
    "The lock prevents starts, migrations and further backups",
    code="guest.stale-backup-lock",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
UNLOCK = Text("To clear {n:the|the first} lock: {suggestion}").suggest("guest unlock {vmid}")
_STALE = Text(
    "Guest {vmid} on {node} is locked ({lock}), but no task is working on it. The lock blocks backups, snapshots and "
    "migrations",
    code="guest.left-locked",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_OLD = Text(
    "Guest {vmid} on {node} has been locked ({lock}) for over {hours} h. The lock blocks backups, snapshots and migrations",
    code="guest.long-locked",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_OF_RUN = for_delegates(
    Text(
        "Guest {vmid} is locked ({lock}) while request {id} runs: {summary}",
        code="guest.locked-by-request",
        traits=FindingTrait.ABOUT_GUEST | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    ),
    Text("Guest {vmids} is locked while a request runs"),
)
_OF_UNKNOWN_RUN = Text(
    "Guest {vmid} on {node} is locked ({lock}) by request {id}, whose outcome is unknown. Its step may still be running",
    code="guest.locked-by-unknown-request",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.SHOWN_TO_DELEGATES,
)
_RESOLVE = Text("Leave the lock in place, and resolve the request first: {suggestion}").suggest("requests {id}")
_CLEAR = Text("Check on {node} that the operation has ended, then run `{tool} unlock {vmid}`")
_DELETE_SNAPSHOT = Text(
    "On {node}, run `{tool} unlock {vmid}`, then delete the unfinished snapshot: `{tool} delsnapshot {vmid} {snapshot}`. "
    "If that fails, unlock it again and add `--force`, which may leave the snapshot's data on the storage"
)
_FIXES = {
    **dict.fromkeys(
        ("snapshot", "snapshot-delete"),
        Text(
            "On {node}, run `{tool} unlock {vmid}`, then delete any snapshot that has a `snapstate` in the guest's file. "
            "If that fails, unlock it again and run `{tool} delsnapshot {vmid} NAME --force`"
        ),
    ),
    **dict.fromkeys(
        (*LOCKS_OF_COPIES, "import"),
        Text(
            "The guest's disks may be incomplete, so do not start it. Unless an import is still running on {node}, run "
            "`{tool} unlock {vmid}` there. If the restore, clone or import has created the guest, remove it before you "
            "try again"
        ),
    ),
    "migrate": Text("Make sure that no other node runs the guest, then run `{tool} unlock {vmid}` on {node}"),
    "rollback": Text(
        "A disk may be partly rolled back or missing, so do not start the guest or delete a snapshot. On {node}, run "
        "`{tool} unlock {vmid}`. Then request the rollback from the bot, which checks the disks and shows any repair"
    ),
    "mounted": Text("Once nobody needs its files, run `pct unmount {vmid}` on {node}"),
}

CHECK = declare(
    "locks",
    _check,
    Topic("backup-locks", Text("backup locks"), lambda facts: (facts.read(GuestIndex), facts.read(RecentTasks))),
    Topic(
        "locks",
        Text("guest locks"),
        lambda facts: (facts.read(GuestIndex), facts.read(RecentTasks), facts.read(ChangeTimes)),
        unknown=lambda facts: {*without_tasks(facts), *_locked_nodes(facts, by_backup=False)},
    ),
    reads=(
        Read(RecentTasks),
        *map(_on_sources, (GuestIndex, UnfinishedSnapshots, ChangeTimes)),
    ),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    traits=FindingTrait.ABOUT_GUEST | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    alerts=(
        Alert(
            "backup-lock",
            {NODE: (STALE_LOCK,)},
            unknown=lambda facts: _locked_nodes(facts, by_backup=True),
            resolved=Text("No guest on {node} has a stale backup lock"),
        ),
        Alert(
            "lock", {("vmid",): (_STALE, _OLD)}, topic="locks", resolved=Text("Guest {vmid} no longer has a stale lock")
        ),
    ),
    without_alert=(_OF_UNKNOWN_RUN.code,),  # the request's card asks for its outcome
)
