"""`guest unlock`: clear the lock that an interrupted backup left. `qm unlock` itself checks nothing."""

from bot.actions.guest import binding, checks, claims, outcome, scripts
from bot.actions.guest.facts import BACKUP_LOCK, HIBERNATED_LOCK, Args, Facts, Selected, select, state_reads
from bot.actions.guest.reads import config_path
from bot.cluster.operations.evacuate import refusals
from bot.core.action import Finding, Report, Severity, Step, Subcommand, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.parsed_command import GuestEffect
from bot.core.preconditions import precondition


def check(args: Args, facts: Facts) -> list[Finding]:
    guest = select(args, facts)
    return checks.check_node(guest) or _check_own_work(guest) or _check_lock(guest)


def _check_own_work(guest: Selected) -> list[Finding]:
    work = guest.views.work
    run = work.find_run(guest.node, guest.id)
    if run is None:
        return []
    text = _IN_BACKUP if work.is_backing_up(guest.node, guest.id) else _IN_USE
    return [blocker(text.format(guest=guest.label, id=run.request), _SEE_REQUEST.format(id=run.request))]


def _check_lock(guest: Selected) -> list[Finding]:
    lock, tasks, node = guest.entry.lock, guest.facts.backup_tasks, guest.node
    if not lock:
        return [blocker(NOT_LOCKED.format(guest=guest.label))]
    if lock not in {BACKUP_LOCK, HIBERNATED_LOCK}:
        return [blocker(OTHER_LOCK.format(guest=guest.label, lock=lock), checks.SEE_TASKS)]
    if node in tasks.errors:
        return [blocker(refusals.NOT_KNOWN.format(node=node, what=WHICH_TASKS, why=tasks.errors[node]))]
    if lock == HIBERNATED_LOCK or tasks.by_node[node].upids:
        return [*checks.check_lock(guest)]
    return [Finding(Severity.NOTE, NO_BACKUP.format(guest=guest.label, node=node), OTHER_SOFTWARE)]


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    guest = select(args, facts)
    is_idle = precondition(
        IDLE,
        scripts.LIST_BACKUPS,
        f"running=$(backups {guest.id})",
        '[ -z "$running" ] || { echo "running backups: $running" >&2; exit 1; }',
    )
    argv = ("sh", "-c", scripts.UNLOCK, scripts.UNLOCK_NAME, guest.tool, str(guest.id), config_path(guest.entry))
    title, guard = STEP.format(guest=guest.label), binding.guard(guest, is_idle)
    return (Step(guest.node, title, argv, guard, key_commands=(scripts.UNLOCK_COMMAND,)),)


def summarize(args: Args, facts: Facts) -> Text:
    guest = select(args, facts)
    return SUMMARY.format(guest=guest.label, node=guest.node)


def report(args: Args, _before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    return outcome.conclude(guest, DONE, is_done=not guest.entry.lock, failure=STILL_LOCKED)


SUMMARY = Text("Clear the backup lock of {guest} on {node}")
STEP = Text("Unlock {guest}")
DONE = Text("{guest} on {node} is unlocked")
STILL_LOCKED = Text("{guest} on {node} is still locked")
NO_UNDO = Text("Nothing to undo: the next backup sets its own lock")
IDLE = Text("no backup that may include it is running")
WHICH_TASKS = Text("the running backups")
NOT_LOCKED = Text("{guest} is not locked", code="guest.not-locked", traits=FindingTrait.SHOWN_TO_DELEGATES)
OTHER_LOCK = Text(
    "{guest} is locked ({lock}). The bot clears only backup locks, because other operations may have left changes half done",
    code="guest.other-lock",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_IN_BACKUP = Text(
    "{guest} is locked until the backup of request {id} ends",
    code="guest.in-backup",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_IN_USE = Text(
    "Request {id} is working on {guest}, and releases its own lock",
    code="guest.in-request",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SEE_REQUEST = Text("To see its progress or stop it: {suggestion}").suggest("requests {id}")
NO_BACKUP = Text(
    "No backup task on {node} includes {guest}", code="guest.no-backup-task", traits=FindingTrait.SHOWN_TO_DELEGATES
)
OTHER_SOFTWARE = Text("If other software backs up this guest, check that it is idle")

SUBCOMMAND = Subcommand(
    name="unlock",
    effect=GuestEffect.CHANGES_CONFIG,
    button_label=Text("Unlock", context="button"),
    summary=Text("Clear a stale backup lock"),
    form_title=Text("Unlock a guest"),
    help=Text("Clears only a backup lock, and only while no backup of the guest is running."),
    examples=("guest unlock 101",),
    args=Args,
    facts=Facts,
    followup_reads=state_reads,
    report=report,
    change=outcome.guest_change(
        summary=summarize,
        check=check,
        plan=plan,
        preconditions=binding.preconditions,
        claims=claims.claim_selected,
        undo=lambda _args, _facts: NO_UNDO,
    ),
)
