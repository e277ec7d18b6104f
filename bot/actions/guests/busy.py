"""What is changing a guest or about to, and the state in which that leaves it."""

from dataclasses import replace

from bot.actions.guests.details import HEADLINE, describe_state, name_guest
from bot.actions.guests.facts import Facts, ListedGuest
from bot.cluster.pve.tasks.history import BACKUP, CONSOLE_TYPES, TaskEntry
from bot.cluster.pve.tasks.operations import HA_REQUESTS
from bot.cluster.task_records.facts import OPERATIONS
from bot.cluster.work import GuestChange, Stage, Work
from bot.core.action import Finding, Report, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, truncate
from bot.core.parsed_command import GuestEffect

_MAX_NAMED = 3
_FORESEEING = frozenset({"start", "shutdown"})  # these are planned for the power state and node that are ahead
# A snapshot or a deletion ahead decides whether the guest can roll back or migrate.
_INDEPENDENT_OF_SNAPSHOTS = _FORESEEING | {"reboot", "backup"}


def with_activity(details: Report, guest: ListedGuest, facts: Facts) -> Report:
    """Lead the state with what is happening to the guest, and name the requests behind that."""
    work = facts.base.views.work
    changes = [change for change in work.changes_to(guest.node, guest.id) if change.stage is not Stage.DONE]
    activities = [_STAGES[change.stage].format(change=_name(change.subcommand)) for change in changes[:1]]
    is_own = any(change.stage is not Stage.QUEUED for change in changes)
    if not is_own and (task := _find_task(guest, facts)):
        activities.insert(0, _STAGES[Stage.RUNNING].format(change=_name_task(task)))
    if not activities:
        return details

    state = join_texts((*activities, describe_state(guest, facts)), " · ")
    lock_owner = work.find_lock_owner(guest.node, guest.id, guest.lock)  # the finding about the lock names it
    others = [change for change in changes if lock_owner is None or change.request != lock_owner.request]
    findings = facts.screen(_describe(change, guest) for change in others[:_MAX_NAMED])
    return replace(
        details,
        level=Severity.NOTE if details.level is Severity.GOOD else details.level,
        headline=HEADLINE.format(guest=name_guest(guest), node=guest.node, state=state),
        findings=(*findings, *details.findings),
    )


def _find_task(guest: ListedGuest, facts: Facts) -> TaskEntry | None:
    """Return a running task of the guest. A backup of several guests has reached it once it holds its lock."""
    tasks = facts.tasks.by_node.get(NodeName(guest.node))
    for task in tasks.running if tasks else ():
        is_shared_backup = task.type == BACKUP and not task.id and guest.lock == "backup"
        if (task.vmid == guest.id or is_shared_backup) and task.type not in {*CONSOLE_TYPES, *HA_REQUESTS}:
            return task
    return None


def _name_task(task: TaskEntry) -> Text:
    return _NAMES.get(OPERATIONS.get(task.type, "")) or _TASK.format(type=truncate(task.type, 20))


def _name(subcommand: str) -> Text:
    return _NAMES.get(subcommand, _CHANGE)


def _describe(change: GuestChange, guest: ListedGuest) -> Finding:
    text = {Stage.QUEUED: _QUEUED, Stage.UNKNOWN: _UNKNOWN}.get(change.stage, _RUNNING)
    subject = Subject((NodeName(guest.node),), (guest.id,))
    return Finding(Severity.NOTE, text.format(id=change.request, summary=change.summary), subject=subject)


def settle(guest: ListedGuest, work: Work) -> ListedGuest:
    """Return the guest as the bot's changes will leave it."""
    changes = work.changes_to(guest.node, guest.id)
    if not changes or any(change.stage is Stage.UNKNOWN for change in changes):
        return guest
    guest = replace(guest, state=work.status_at_rest(guest.node, guest.id, guest.state))
    if guest.config and work.find_lock_owner(guest.node, guest.id, guest.lock):
        guest = replace(guest, config=replace(guest.config, lock=""))
    if work.has_borrowed_process(guest.node, guest.id):
        guest = replace(guest, state="stopped")
    for change in changes:
        if change.target and guest.ha_state in {"migrate", "relocate"}:
            guest = replace(guest, ha_state="stopped" if guest.state == "stopped" else "started")
        if change.final_status and guest.state in {"running", "stopped"}:
            ha_state = "started" if change.final_status == "running" else "stopped"
            guest = replace(guest, state=change.final_status, ha_state=ha_state if change.is_ha else guest.ha_state)
    return guest


def is_shutting_down(guest: ListedGuest, work: Work) -> bool:
    """Return whether the bot is waiting for the guest to shut down."""
    running = (change for change in work.changes_to(guest.node, guest.id) if change.stage is Stage.RUNNING)
    return guest.state == "running" and any(change.effect is GuestEffect.STOPS for change in running)


def can_follow(subcommand: str, guest: ListedGuest, work: Work) -> bool:
    """Return whether a request that is made now would still fit when its turn comes."""
    changes = [change for change in work.changes_to(guest.node, guest.id) if change.stage is not Stage.UNKNOWN]
    if changes and changes[-1].subcommand == subcommand:
        return False
    return all(_outlasts(subcommand, change) for change in changes)


def _outlasts(subcommand: str, ahead: GuestChange) -> bool:
    if ahead.effect is GuestEffect.USES_DISKS:
        return ahead.subcommand == "backup" or subcommand in _INDEPENDENT_OF_SNAPSHOTS
    return bool(ahead.final_status or ahead.target) and subcommand in _FORESEEING


_STAGES = {
    Stage.QUEUED: Text("{change} queued"),
    Stage.RUNNING: Text("{change} in progress"),
    Stage.UNKNOWN: Text("{change} with an unknown outcome"),
}
_CHANGE, _TASK = Text("change", context="activity"), Text("task {type}")
_NAMES = {
    "start": Text("start", context="activity"),
    "shutdown": Text("shutdown", context="activity"),
    "stop": Text("forced stop", context="activity"),
    "reboot": Text("reboot", context="activity"),
    "migrate": Text("migration", context="activity"),
    "snapshot": Text("snapshot", context="activity"),
    "delsnapshot": Text("snapshot deletion", context="activity"),
    "rollback": Text("rollback", context="activity"),
    "backup": Text("backup", context="activity"),
    "restore": Text("restore", context="activity"),
}
# A summary can name other guests, and a request can be another team's.
_RUNNING = for_delegates(
    Text("Request {id} is running: {summary}", code="guest.request-running", traits=FindingTrait.ABOUT_GUEST),
    Text("A request is changing guest {vmids}"),
)
_QUEUED = for_delegates(
    Text("Request {id} is queued: {summary}", code="guest.request-queued", traits=FindingTrait.ABOUT_GUEST),
    Text("An approved request for guest {vmids} is queued"),
)
_UNKNOWN = for_delegates(
    Text(
        "Request {id} has an unknown outcome: {summary}", code="guest.request-unknown", traits=FindingTrait.ABOUT_GUEST
    ),
    Text("A request for guest {vmids} has an unknown outcome"),
)
