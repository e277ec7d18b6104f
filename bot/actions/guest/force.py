"""`--force` of `guest shutdown` and `guest reboot`: stop a guest or reset a VM, without asking its system."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import wraps
from typing import cast

from bot.actions.guest import binding, checks, outcome, paused
from bot.actions.guest.facts import Facts, PowerFacts, Selected, ShutdownArgs, ha_move_reads, select, state_reads
from bot.actions.guest.reads import RUNNING, STOPPED, GuestState
from bot.actions.guest.thaw.scripts import FreezeState, GuestFreeze
from bot.cluster.changes.approved_guests import ApprovedGuest
from bot.cluster.ha.status import DISARMED, ERROR, IGNORE_MODE
from bot.cluster.operations.guests import force as scripts
from bot.cluster.operations.guests import steps
from bot.cluster.operations.ha_effects import check_ha_effects
from bot.cluster.placement.checks import check_balancer
from bot.cluster.pve.guests.freeze import FROZEN, offer_thaw
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.usage import FAILED_STATES
from bot.cluster.work import Operation
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, Json, Report, Severity, Step, blocker
from bot.core.attachments import WebTarget
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.reads import StagedReads
from bot.core.run_result import NEVER_RAN_KEY
from bot.core.step_intents import ForceOff, ResetVm
from bot.core.timed_force import was_force_cancelled
from bot.core.wording.evidence_links import guest_report, link_evidence

_TIMEOUT_S = 600  # two waits for HA, and the SIGTERM and SIGKILL after a `quit` that QEMU ignores
# The states in which HA leaves a resource on its node. "" is one that it has yet to add.
# It does not rebalance a guest that is already running (pve-ha-manager 5.2.0, LRM.pm: exec_resource_agent).
_AT_HOME = ("", "started", "request_start", "request_start_balance", "request_stop", "stopped", "disabled", "freeze")
_STOP_STATES = frozenset({"request_stop", "stopped", "disabled"})
# The other side of the migration may be running.
_MIGRATION_STATES = frozenset({"inmigrate", "finish-migrate", "postmigrate"})


@dataclass(frozen=True)
class ForceArgs(ShutdownArgs):
    force: bool = field(default=False, kw_only=True)


def is_forced(args: object) -> bool:
    """Return whether the guest is forced at once. With `--timeout`, it is asked first: see `timed_force`."""
    return isinstance(args, ForceArgs) and args.force and args.timeout is None


def unless_forced[T](clean: Callable[..., T], forced: Callable[..., T]) -> Callable[..., T]:
    """Choose between two functions of a subcommand by their first argument."""

    @wraps(clean)
    def call(args: ShutdownArgs, *others: object) -> T:
        return forced(args, *others) if is_forced(args) else clean(args, *others)

    return call


def mention_force(refusals: Iterable[Finding], guest: Selected, subcommand: str) -> Iterator[Finding]:
    """Add the forced command to the advice for a paused or halted VM. The button stays with the safe way."""
    for refusal in refusals:
        if refusal.fix is None or guest.status in _MIGRATION_STATES:
            yield refusal
        else:
            command = suggest(_command(guest, subcommand), has_button=False)
            yield replace(refusal, fix=_OR_FORCE.format(advice=refusal.fix, command=command))


def offer_force(result: Report, guest: Selected, subcommand: str) -> Report:
    """Add the forced command to the report of a clean one that left the guest running."""
    # On another node, the guest runs because it was recovered or migrated, and not because it hangs.
    has_moved = guest.facts.approved_guest.node not in {"", guest.node}
    if guest.status != RUNNING or guest.entry.lock or has_moved or guest.facts.approved.get(NEVER_RAN_KEY):
        return result
    if guest.facts.approved_guest.emergencies or was_force_cancelled(guest.facts.approved_guest.step_output):
        return result
    offer = steps.offer_force(guest.label, _command(guest, subcommand))
    target = WebTarget(
        node=guest.node,
        vmid=guest.id,
        kind=guest.entry.kind,
        has_console=True,
        via=guest.node,
        is_standalone=guest.is_standalone,
    )
    findings = (*_offer_thaw(guest), offer, *result.findings)
    return replace(result, headline=findings[0].text, findings=findings, web_target=target)


def with_freeze_read(args: ShutdownArgs, facts: Facts, reads: FollowupReads) -> FollowupReads:
    """After a run, ask the agent of a VM that has not shut down whether it is frozen."""

    def ask_agent(later: Facts) -> FollowupReads:
        guest = select(args, later)
        is_same_process = later.approved_guest.pid in {None, _state(guest).pid}
        if guest.entry.kind == LXC or guest.status != RUNNING or not is_same_process:
            return {}
        return {"freezes": {guest.node: GuestFreeze.argv(guest.id)}}

    return StagedReads(reads, ask_agent) if facts.approved else reads


def _offer_thaw(guest: Selected) -> Iterator[Finding]:
    freeze = cast("PowerFacts", guest.facts).freezes.by_node.get(guest.node)
    if freeze and freeze.state is FreezeState.FROZEN:
        yield replace(offer_thaw(FROZEN, guest.entry), level=Severity.WARNING)


def _command(guest: Selected, subcommand: str) -> str:
    return f"{guest.command(subcommand)} --force"


def _state(guest: Selected) -> GuestState:
    return guest.state or GuestState(guest.status)


def _requested_state(guest: Selected) -> str:
    resource = guest.facts.ha_config.by_sid.get(guest.sid)
    return resource.state if resource else ""


def _is_frozen(guest: Selected) -> bool:
    """Return whether HA is disarmed, and holds the guest in a state from which it can be released."""
    manager = guest.facts.ha_facts.state
    is_disarmed = bool(manager and manager.disarm == DISARMED and manager.disarm_mode != IGNORE_MODE)
    return is_disarmed and guest.ha_state in _AT_HOME


def check_lock(args: ShutdownArgs, guest: Selected) -> list[Finding]:
    """Add the ways out of a hung snapshot. Stopping its task is none: the VM could freeze later, and stay frozen."""
    refusals = [*checks.check_lock(guest)]
    if guest.entry.lock != "snapshot" or not is_forced(args) or not _may_hang_in_snapshot(guest):
        return refusals
    fix = _describe_hung_snapshot(guest)
    return [replace(refusal, fix=fix) if refusal.code == checks.LOCKED.code else refusal for refusal in refusals]


def _warn_of_wait(guest: Selected) -> Iterator[Finding]:
    """Say that the bot's own snapshot or backup has to end first, and give the way out."""
    work = guest.work_ahead
    if work and work.operation is Operation.SNAPSHOT and _may_hang_in_snapshot(guest):
        yield Finding(Severity.WARNING, _AWAITS_SNAPSHOT.format(guest=guest.label), _describe_hung_snapshot(guest))
    has_backup_lock = guest.facts.backup_tasks != NOT_QUERIED  # they are read only for that lock
    if has_backup_lock and guest.views.work.is_backing_up(guest.node, guest.id):
        yield Finding(Severity.WARNING, _AWAITS_BACKUP.format(guest=guest.label))


def _may_hang_in_snapshot(guest: Selected) -> bool:
    return guest.entry.kind != LXC and guest.status == RUNNING


def _describe_hung_snapshot(guest: Selected) -> Text:
    # For an HA resource, `qm stop` only asks HA, which does not skip the lock (qemu-server 9.2.6, API2/Qemu.pm).
    stop = (_STOP_HA_BY_HAND if guest.is_ha else _STOP_BY_HAND).format(node=guest.node, vmid=str(guest.id))
    return _HUNG_SNAPSHOT.format(stop=stop, diagnose=suggest("diagnose", has_button=False))


def _check_release(guest: Selected) -> list[Finding]:
    """Check that HA can let go of the guest."""
    return [] if _is_frozen(guest) else [*checks.check_ha(guest, *_AT_HOME)]


def _planned_process(guest: Selected) -> dict[str, Json]:
    """At the recheck of a guest that has gone down since the request, return the preconditions on its process."""
    for planned in guest.facts.rechecked_guests.guests:
        if guest.status == STOPPED and (planned.vmid, planned.node) == (guest.id, guest.node):
            return {
                "guest_status": planned.status,
                "guest_pid": planned.pid,
                "pending_options": [*planned.pending_options],
            }
    return {}


def _would_ha_start(guest: Selected) -> bool:
    return guest.is_ha and _requested_state(guest) not in _STOP_STATES


def outlasts_shutdown(args: ShutdownArgs, guest: Selected) -> bool:
    """Return whether a forced stop still runs, although its guest has gone down since the request.

    That can follow an overruled shutdown. HA would start the guest again, and a list has its other guests to stop.
    """
    if not (is_forced(args) and _planned_process(guest)):
        return False
    return _would_ha_start(guest) or guest.facts.rechecked_guests.is_list


def refuse_late_reset(args: ShutdownArgs, guest: Selected) -> list[Finding]:
    """Say that the guest stays off. A superseded request shows only the text of its blocker."""
    if not (is_forced(args) and _planned_process(guest)) or _would_ha_start(guest):
        return []
    return [blocker(_WENT_DOWN.format(guest=guest.label, start=suggest(guest.command("start"), has_button=False)))]


def preconditions(args: ShutdownArgs, facts: Facts) -> dict[str, Json]:
    """Bind the plan to one process. It outlasts a clean shutdown by the bot, during which HA ignores the guest."""
    guest = select(args, facts)
    has_resource = bool(_requested_state(guest))
    current = binding.preconditions(args, facts) | {"by_ha": has_resource, "guest_pid": _state(guest).pid}
    return current | _planned_process(guest)


def check_stop(guest: Selected) -> list[Finding]:
    """Check a running guest that has no lock. The step clears an error of HA."""
    refused = [finding for finding in _check_release(guest) if finding.code != checks.HA_ERROR.code]
    return refused or [*_describe_stop(guest), *check_balancer(guest.facts.model, without=[guest.sid])]


def _describe_stop(guest: Selected) -> Iterator[Finding]:
    values = {"guest": guest.label}
    yield from _warn_of_wait(guest)
    yield from paused.warn_of_force(guest)
    yield Finding(Severity.WARNING, _LOSES_DATA.format(**values))
    yield Finding(Severity.WARNING, _STAYS_OFF.format(**values))
    yield from checks.warn_of_rearming(guest, will_run=False)
    if guest.ha_state == ERROR:
        yield Finding(Severity.NOTE, _CLEARS_ERROR.format(**values))
    if guest.is_ha and _requested_state(guest) != "disabled":
        yield Finding(Severity.NOTE, _HA_KEEPS_OFF.format(**values))
    elif _requested_state(guest) == "ignored":
        yield Finding(Severity.NOTE, _HA_MAY_RESUME.format(**values))


def plan_stop(args: ShutdownArgs, facts: Facts) -> tuple[Step, ...]:
    guest = select(args, facts)
    sid = guest.sid if _requested_state(guest) else ""
    pid = _planned_process(guest).get("guest_pid", _state(guest).pid)
    step = Step(
        guest.node,
        _STOP_STEP.format(guest=guest.label),
        ("sh", "-c", scripts.STOP, scripts.STOP_NAME, guest.tool, str(guest.id), str(pid), sid or scripts.NONE),
        binding.guard(guest),
        timeout_s=_TIMEOUT_S,
        key_commands=(scripts.STOP_COMMAND,),
        declares=ForceOff(sid),
    )
    return (step,)


def report_stop(args: ShutdownArgs, before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    is_settled = guest.ha_state in {"stopped", "disabled"} or _is_frozen(guest)
    ha_agrees = not guest.is_ha or (is_settled and _requested_state(guest) in _STOP_STATES)
    if guest.status == STOPPED and not ha_agrees:
        return outcome.conclude(guest, FORCED_OFF, is_done=False, failure=outcome.HA_DISAGREES)
    rechecked = ApprovedGuest.from_stored(before.placement.rechecked)
    was_down = rechecked.vmid == guest.id and select(args, before).status == STOPPED
    result = outcome.conclude(guest, _KEPT_OFF if was_down else FORCED_OFF, is_done=guest.status == STOPPED)
    return outcome.offer_start(result, guest)


def _is_being_stopped_by_ha(guest: Selected) -> bool:
    return guest.is_ha and not _STOP_STATES.isdisjoint({guest.ha_state, _requested_state(guest)})


def reset_reads(args: ShutdownArgs, facts: Facts) -> FollowupReads:
    guest = select(args, facts)
    ha_reads = ha_move_reads(guest) if _is_being_stopped_by_ha(guest) else {}
    return {**state_reads(args, facts), **paused.storage_reads(guest), **ha_reads}


def check_reset(guest: Selected) -> list[Finding]:
    """Check a running guest that has no lock. A reset needs HA only to cancel a stop."""
    if refused := [*_check_resettable(guest)]:
        return refused
    needs_ha = _is_being_stopped_by_ha(guest) or guest.ha_state not in _AT_HOME
    if needs_ha and (refused := _check_release(guest)):
        return refused
    findings = [*_describe_reset(guest)]
    if not needs_ha:
        return findings
    return [*findings, *check_ha_effects(guest.facts.ha_facts, findings, lambda: [_reset_step(guest)])]


def _check_resettable(guest: Selected) -> Iterator[Finding]:
    stop = suggest(_command(guest, "shutdown"), has_button=False)
    start = suggest(guest.command("start"), has_button=False)
    if guest.entry.kind == LXC:
        fix = _REBOOT_INSTEAD.format(reboot=suggest(guest.command("reboot")), stop=stop, start=start)
        yield blocker(_CONTAINER.format(guest=guest.label), fix)
    elif not _state(guest).has_monitor:
        yield blocker(_NO_MONITOR.format(guest=guest.label), _STOP_AND_START.format(stop=stop, start=start))
    elif guest.status in _MIGRATION_STATES:
        yield checks.offer(blocker(_MIGRATING.format(guest=guest.label, status=guest.status)), "tasks")


def _describe_reset(guest: Selected) -> Iterator[Finding]:
    values = {"guest": guest.label, "status": guest.status}
    yield from _warn_of_wait(guest)
    yield from paused.warn_of_force(guest)
    yield Finding(Severity.WARNING, _LOSES_DATA.format(**values))
    yield Finding(Severity.WARNING, _BOOTS.format(**values))
    if guest.status in FAILED_STATES:
        details = guest_report(guest.id, guest.node if guest.is_standalone else "")
        yield link_evidence(Finding(Severity.WARNING, _MAY_HALT_AGAIN.format(**values)), details)
    elif guest.status != RUNNING:
        yield Finding(Severity.NOTE, _RESUMES.format(**values))
    if _is_being_stopped_by_ha(guest):
        yield Finding(Severity.WARNING, _CANCELS_HA_STOP.format(**values))
    if pending := _state(guest).pending:
        yield Finding(Severity.NOTE, _STAYS_PENDING.format(**values, options=", ".join(pending)))


def plan_reset(args: ShutdownArgs, facts: Facts) -> tuple[Step, ...]:
    return (_reset_step(select(args, facts)),)


def _reset_step(guest: Selected) -> Step:
    state = _state(guest)
    sid = guest.sid if _is_being_stopped_by_ha(guest) else ""
    new_state = "started" if sid else scripts.NONE
    words = (str(guest.id), str(state.pid), state.last_reset or scripts.NONE, new_state)
    return Step(
        guest.node,
        _RESET_STEP.format(guest=guest.label),
        ("sh", "-c", scripts.RESET, scripts.RESET_NAME, *words),
        binding.guard(guest),
        timeout_s=_TIMEOUT_S,
        key_commands=(scripts.RESET_COMMAND,),
        declares=ResetVm(sid),
    )


def reset_preconditions(args: ShutdownArgs, facts: Facts) -> dict[str, Json]:
    return preconditions(args, facts) | {"guest_reset": _state(select(args, facts)).last_reset}


def report_reset(args: ShutdownArgs, before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    planned = ApprovedGuest.from_stored(after.approved or reset_preconditions(args, before))
    state = _state(guest)
    has_restarted = (state.pid, state.last_reset) != (planned.pid, planned.last_reset)
    if guest.status == RUNNING and not has_restarted:
        return outcome.conclude(guest, _RESET, is_done=False, failure=_NOT_RESET)
    result = outcome.conclude(guest, _RESET, is_done=guest.status == RUNNING)
    return replace(result, findings=(*_explain_halt(guest), *result.findings))


def report_failed_reset(args: ShutdownArgs, before: Facts, after: Facts, number: int) -> Report:
    result = outcome.failure_report(args, before, after, number)
    return replace(result, findings=(*_explain_halt(select(args, after)), *result.findings))


def _explain_halt(guest: Selected) -> Iterator[Finding]:
    if guest.state:
        for refusal in (*checks.check_responsive(guest), *_check_resettable(guest)):
            yield replace(refusal, level=Severity.WARNING, blocks=False)


STOP_SUMMARY = Text("Force {guest} off on {node}")
RESET_SUMMARY = Text("Reset {guest} on {node}")
_STOP_STEP = Text("Force {guest} off")
_RESET_STEP = Text("Reset {guest}")
FORCED_OFF = Text("{guest} was forced off on {node}")
_KEPT_OFF = Text("{guest} had already shut down, and stays off on {node}")
_RESET = Text("{guest} was reset and is running on {node}")
_NOT_RESET = Text("{node} has recorded no reset of {guest}")
_LOSES_DATA = Text(
    "Unsaved data in {guest} is lost, as in a power cut. Its file systems and databases may need repair",
    code="guest.force-loses-data",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_STAYS_OFF = Text(
    "{guest} is down until someone starts it. A pending shutdown or reboot is cancelled",
    code="guest.force-downtime",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_BOOTS = Text(
    "{guest} is down until it has booted. A pending shutdown or reboot is cancelled",
    code="guest.reset-downtime",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_HA_KEEPS_OFF = Text(
    "HA's requested state of {guest} becomes stopped",
    code="guest.force-ha-stopped",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_HA_MAY_RESUME = Text(
    "HA ignores {guest} now. If HA manages it again before the run, its requested state becomes stopped",
    code="guest.force-ha-ignored",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_CLEARS_ERROR = Text(
    "This also clears HA's error state of {guest}",
    code="guest.force-clears-error",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_CANCELS_HA_STOP = Text(
    "HA has been asked to stop {guest}. That is cancelled: the requested state becomes started",
    code="guest.reset-cancels-ha-stop",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_RESUMES = Text(
    "{guest} is paused ({status}), and is resumed after the reset",
    code="guest.reset-resumes",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_MAY_HALT_AGAIN = Text(
    "{guest} has halted with an error ({status}). Unless the cause is fixed, it halts again",
    code="guest.reset-may-halt",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STAYS_PENDING = Text(
    "A reset does not apply the pending changes of {guest}: {options}",
    code="guest.reset-keeps-pending",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_CONTAINER = Text(
    "{guest} cannot be reset: only a VM can", code="guest.reset-container", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_REBOOT_INSTEAD = Text("{reboot} restarts it cleanly. If that fails, run `{stop}`, then `{start}`")
_NO_MONITOR = Text(
    "The QEMU monitor of {guest} does not answer, so it cannot be reset",
    code="guest.reset-no-monitor",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STOP_AND_START = Text("Run `{stop}`, then `{start}`")
_MIGRATING = Text(
    "A migration has paused {guest} ({status}). It may be running on another node",
    code="guest.reset-migrating",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_WENT_DOWN = Text(
    "{guest} has shut down since the request, so it was not reset. To start it: `{start}`",
    code="guest.reset-too-late",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_AWAITS_BACKUP = Text(
    "{guest} cannot be forced until its backup has ended or is stopped",
    code="guest.force-awaits-backup",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_AWAITS_SNAPSHOT = Text(
    "{guest} cannot be forced until its snapshot has ended",
    code="guest.force-awaits-snapshot",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_HUNG_SNAPSHOT = Text(
    "Check {suggestion}. If the snapshot hangs, end any stuck fsfreeze hook inside the VM. Do not stop the task: "
    "the VM could freeze later. As a last resort, which loses unsaved data, {stop}. "
    "The VM stays locked, and after a minute `{diagnose}` shows the repair"
).suggest("tasks")
_STOP_BY_HAND = Text("run `qm stop {vmid} --skiplock 1` on {node}")
_STOP_HA_BY_HAND = Text(
    "run `ha-manager set vm:{vmid} --state ignored` on {node}, wait 30 s, run `qm stop {vmid} --skiplock 1`, "
    "and then `ha-manager set vm:{vmid} --state stopped`"
)
_OR_FORCE = Text("{advice}. To force it, which loses unsaved data: `{command}`")
