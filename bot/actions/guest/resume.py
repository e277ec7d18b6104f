"""`guest resume`: continue a VM that someone, or a disk error, has paused. Its memory and pending writes are kept."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from bot.actions.guest import binding, checks, claims, copies, outcome, paused, start
from bot.actions.guest.facts import BACKUP_LOCK, Args, Facts, PowerFacts, Selected, config_reads, select, state_reads
from bot.actions.guest.reads import RUNNING, STOPPED, GuestProcess
from bot.cluster.health.guests.paused import IO_ERROR_STATE
from bot.cluster.pve.guests.state import GUEST_PID, GUEST_STATUS
from bot.cluster.pve.guests.volumes import CURRENT, VolumeKind, fault_pattern, require_no_fault
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.usage import RESUMABLE_STATES
from bot.core import overrides
from bot.core.action import (
    NOT_QUERIED,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Report,
    Severity,
    Step,
    Subcommand,
    blocker,
)
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestList
from bot.core.i18n import Text
from bot.core.overrides import AcceptedRisks
from bot.core.parsed_command import GuestEffect
from bot.core.script_files import load_script
from bot.core.wording import guest_buttons
from bot.core.wording.evidence_links import guest_report

SCRIPT_NAME = "resume-vm"
_COMMAND = 'qm resume "$id"'
_SCRIPT = load_script(__name__, "resume.sh", GUEST_STATUS=GUEST_STATUS, GUEST_PID=GUEST_PID, RESUME=_COMMAND)
_TIMEOUT_S = 120  # `qm resume` gives the monitor 60 s
_BUSY_HA_STATES = frozenset({"migrate", "relocate", "request_stop", "fence", "recovery"})


@dataclass(frozen=True)
class _ResumeArgs(Args):
    guest: GuestList
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True, kw_only=True)
class _ResumeFacts(PowerFacts):
    power_states: PerNode[BmcState] = NOT_QUERIED


def _followup_reads(args: Args, facts: Facts) -> FollowupReads:
    guest = select(args, facts)
    if facts.approved or not guest.is_reachable:
        return state_reads(args, facts)
    others = [node for node in guest.other_nodes if node in facts.quorum.by_node]
    return {
        **state_reads(args, facts),
        **config_reads(guest),
        "processes": dict.fromkeys(others, GuestProcess.argv(guest.id)),
        "power_states": copies.bmc_reads(guest),
    }


def _check(args: _ResumeArgs, facts: Facts) -> list[Finding]:
    guest = select(args, facts)
    refused = _find_refusals(guest)
    if refused:
        return refused
    power_states = facts.power_states if isinstance(facts, _ResumeFacts) else NOT_QUERIED
    findings = [*copies.check_before_resume(guest, power_states), *_describe(guest)]
    return overrides.with_offer(findings, "guest resume", args)


def _find_refusals(guest: Selected) -> list[Finding]:
    for check in (checks.check_node, checks.check_template, _check_lock, _check_state):
        refusals = list(check(guest))
        if refusals:
            return refusals  # each check relies on the earlier ones
    return [*_check_ha(guest), *start.check_no_copy(guest), *_check_storages(guest)]


def _check_lock(guest: Selected) -> list[Finding]:
    """Allow a disk error during a backup, which pauses a VM only as `paused` or `prelaunch`."""
    if guest.entry.lock == BACKUP_LOCK and guest.status == IO_ERROR_STATE:
        return []
    return [] if guest.status == RUNNING else [*checks.check_lock(guest)]


def _check_state(guest: Selected) -> Iterator[Finding]:
    values = {"guest": guest.label, "status": guest.status, "node": guest.node, "vmid": guest.id}
    details = guest_report(guest.id, guest.node if guest.is_standalone else "")
    if guest.status == STOPPED:
        yield checks.offer(blocker(_STOPPED.format(**values)), details)
    elif guest.entry.kind == LXC:
        yield blocker(_CONTAINER.format(**values))
    elif guest.state and not guest.state.has_monitor:
        yield checks.offer(blocker(_NO_MONITOR.format(**values)), "diagnose")
    elif guest.status == RUNNING:
        yield blocker(_NOT_PAUSED.format(**values))
    elif guest.status in paused.LEFT_BY_TASKS:
        yield checks.offer(blocker(_BY_TASK.format(**values)), f"tasks {guest.id}")
    elif guest.status not in RESUMABLE_STATES:
        yield checks.offer(blocker(_HALTED.format(**values)), details)


def _check_ha(guest: Selected) -> Iterator[Finding]:
    """HA counts a paused VM as running, so a resume needs nothing from it."""
    if guest.ha_state in _BUSY_HA_STATES:
        yield checks.offer(blocker(checks.HA_BUSY.format(guest=guest.label, state=guest.ha_state)), "ha status")


def _check_storages(guest: Selected) -> Iterator[Finding]:
    faults = paused.find_faults(guest)
    if faults and guest.status == IO_ERROR_STATE:
        text = _WOULD_PAUSE.format(guest=guest.label, storages=", ".join(fault.storage for fault in faults))
        yield paused.with_advice(blocker(text), guest)


def _describe(guest: Selected) -> Iterator[Finding]:
    storages = ", ".join(paused.storages_of(guest))
    if guest.status != IO_ERROR_STATE:
        yield Finding(Severity.NOTE, _CONTINUES.format(guest=guest.label))
        for fault in paused.find_faults(guest):
            yield Finding(Severity.WARNING, _MAY_PAUSE.format(guest=guest.label, why=fault.text))
    elif not paused.has_unchecked_disks(guest):
        yield Finding(Severity.NOTE, _REPEATS_WRITES.format(guest=guest.label, storages=storages))
    else:
        yield Finding(Severity.WARNING, _STORAGE_UNCHECKED.format(guest=guest.label))


def _plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    guest = select(args, facts)
    words = (str(guest.id), str(guest.state.pid if guest.state else 0), guest.status)
    conditions = [_require_working_pools(guest)] if guest.status == IO_ERROR_STATE else []
    step = Step(
        guest.node,
        _STEP.format(guest=guest.label),
        ("sh", "-c", _SCRIPT, SCRIPT_NAME, *words),
        binding.guard(guest, *conditions),
        timeout_s=_TIMEOUT_S,
        key_commands=(_COMMAND,),
    )
    return (step,)


def _require_working_pools(guest: Selected) -> str:
    """Check the pools, since a full one holds a write for a minute, and the step would not see the next pause."""
    pattern = fault_pattern(CURRENT, VolumeKind.DISK, paused.UNWRITABLE)
    return require_no_fault(guest.id, CURRENT, _POOLS_WORK, pattern)


def _preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    guest = select(args, facts)
    return binding.describe(guest) | {"guest_pid": guest.state.pid if guest.state else 0}


def _summarize(args: Args, facts: Facts) -> Text:
    guest = select(args, facts)
    return SUMMARY.format(guest=guest.label, node=guest.node)


def _report(args: Args, _before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    if guest.state and not guest.state.has_monitor:
        return outcome.conclude(guest, start.STARTED, is_done=False, failure=_UNCONFIRMED)
    return _with_cause(outcome.conclude(guest, start.STARTED, is_done=guest.status == RUNNING), guest)


def _failure_report(args: Args, before: Facts, after: Facts, number: int) -> Report:
    return _with_cause(outcome.failure_report(args, before, after, number), select(args, after))


def _with_cause(result: Report, guest: Selected) -> Report:
    if guest.status != IO_ERROR_STATE:
        return result
    details = guest_report(guest.id, guest.node if guest.is_standalone else "")
    cause = checks.offer(Finding(Severity.WARNING, _STILL_PAUSED.format(guest=guest.label)), details)
    return replace(result, findings=(cause, *result.findings))


SUMMARY = Text("Resume {guest} on {node}")
NO_UNDO = Text("Pause the VM in Proxmox VE")
_STEP = Text("Resume {guest}")
_POOLS_WORK = Text("no thin pool under its disks is full or has failed")
_STOPPED = Text("{guest} is stopped, not paused", code="guest.resume-stopped", traits=FindingTrait.SHOWN_TO_DELEGATES)
_CONTAINER = Text(
    "{guest} is a container. Only a VM can be resumed",
    code="guest.resume-container",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NO_MONITOR = Text(
    "The QEMU monitor of {guest} does not answer, so it cannot be resumed. Its storage may hang",
    code="guest.resume-no-monitor",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_PAUSED = Text("{guest} is running, not paused", code="guest.not-paused", traits=FindingTrait.SHOWN_TO_DELEGATES)
_BY_TASK = Text(
    "{guest} is in a state that a migration, backup or snapshot leaves ({status}). The bot does not resume it: "
    "it may run on another node, or be meant to stay off",
    code="guest.paused-by-task",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_HALTED = Text(
    "{guest} has halted ({status}), and resuming does not repair that",
    code="guest.resume-halted",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_WOULD_PAUSE = Text(
    "{guest} would pause again, because it still cannot write to {storages}",
    code="guest.resume-storage",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_CONTINUES = Text(
    "{guest} continues where it was paused", code="guest.resume-continues", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_REPEATS_WRITES = Text(
    "{guest} continues, and repeats the writes that failed. Not full or offline now: {storages}",
    code="guest.resume-repeats-writes",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_MAY_PAUSE = Text(
    "{guest} may pause again when it writes. {why}",
    code="guest.resume-may-pause",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STORAGE_UNCHECKED = Text(
    "Not checked: whether the disks of {guest} work again. If they do not, it pauses again",
    code="guest.resume-storage-not-checked",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_UNCONFIRMED = Text("The QEMU monitor of {guest} on {node} does not answer, so the VM may not be running")
_STILL_PAUSED = Text(
    "{guest} is paused by a disk error. It keeps its data while it waits",
    code="guest.still-paused",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)

SUBCOMMAND = Subcommand(
    name="resume",
    effect=GuestEffect.STARTS,
    button_label=guest_buttons.RESUME,
    summary=Text("Resume a paused VM"),
    form_title=Text("Resume a VM"),
    help=Text("Continues a VM that someone or a disk error has paused, without loss of data."),
    examples=("guest resume 101",),
    args=_ResumeArgs,
    facts=_ResumeFacts,
    followup_reads=_followup_reads,
    report=_report,
    change=outcome.guest_change(
        summary=_summarize,
        check=_check,
        plan=_plan,
        preconditions=_preconditions,
        claims=claims.claim_selected,
        undo=lambda _args, _facts: NO_UNDO,
        failure_report=_failure_report,
    ),
)
