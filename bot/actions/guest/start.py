"""`guest start`: start a guest on its node, directly or through HA."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace

from bot.actions.guest import binding, checks, claims, copies, foresight, outcome
from bot.actions.guest.facts import (
    HIBERNATED_LOCK,
    Args,
    Facts,
    PowerFacts,
    Selected,
    ha_move_reads,
    select,
    start_reads,
)
from bot.actions.guest.reads import RUNNING, STOPPED
from bot.cluster.ha.checks import check_service_errors
from bot.cluster.ha.left_disks import with_left_disks
from bot.cluster.ha.status import ERROR, MAINTENANCE
from bot.cluster.health.ha.unrestored import check_half_rollback
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.health.task_reads import tasks_of
from bot.cluster.operations import failed_moves
from bot.cluster.operations.evacuate.plan import RUN
from bot.cluster.operations.guests import steps
from bot.cluster.placement.capacity import Intake
from bot.cluster.placement.checks import check_balancer
from bot.cluster.placement.damaged_disks import DamageEvidence
from bot.cluster.placement.ha_moves import check_ha_moves
from bot.cluster.placement.start_volumes import check_volumes
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.power_failures import explain_failures, failed_tasks, quote_failure
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.tasks.history import TaskHistory, TaskLogs
from bot.cluster.pve.tasks.operations import BY_TYPE, HA_REQUESTS, SHUTDOWN, START
from bot.cluster.task_failures.rollbacks import find_failed_rollbacks
from bot.core import overrides
from bot.core.action import (
    NOT_QUERIED,
    Finding,
    FollowupReads,
    PerNode,
    Report,
    Severity,
    Step,
    Subcommand,
    Subject,
    blocker,
)
from bot.core.bmc import BmcState
from bot.core.claims import Claims
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestList
from bot.core.i18n import Text, suggest
from bot.core.overrides import AcceptedRisks
from bot.core.parsed_command import GuestEffect
from bot.core.wording import guest_buttons
from bot.core.wording.sizes import format_bytes

_TIMEOUT_S = 600


@dataclass(frozen=True)
class _StartArgs(Args):
    guest: GuestList
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True, kw_only=True)
class _StartFacts(PowerFacts):
    """Also reads the tasks, because a step sees only that HA gave up, not why."""

    history: PerNode[TaskHistory] = NO_ANSWERS
    task_logs: PerNode[TaskLogs] = NOT_QUERIED
    power_states: PerNode[BmcState] = NOT_QUERIED


def _followup_reads(args: Args, facts: Facts) -> FollowupReads:
    if not (facts.approved and isinstance(facts, _StartFacts)):
        guest = select(args, facts)
        reads = {**start_reads(args, facts), **ha_move_reads(guest), "power_states": copies.bmc_reads(guest)}
        return {**reads, **_damage_reads(guest)} if guest.ha_state == ERROR else reads
    failed = failed_tasks(facts.history, {select(args, facts).id})
    logs = {node: TaskLogs.argv(tasks) for node, tasks in failed.items()}
    return {**start_reads(args, facts), "task_logs": logs, **_damage_reads(select(args, facts))}


def _damage_reads(guest: Selected) -> FollowupReads:
    """Request what shows whether HA has copied the guest into a full pool."""
    if not (guest.is_ha and guest.node in guest.views.ring):
        return {}
    return {"resources": {guest.node: Resources.ARGV}, **failed_moves.followup_reads(guest.views)}


def check(args: Args, facts: Facts) -> list[Finding]:
    guest = select(args, facts)
    refused = (
        checks.check_node(guest)
        or [*checks.check_template(guest), *checks.check_responsive(guest), *_check_not_running(guest)]
        or _check_disks(guest)
        or [*(() if guest.entry.lock == HIBERNATED_LOCK else checks.check_lock(guest))]
        or [*_check_ha(guest)]
    )
    if refused:
        return refused
    balanced = check_balancer(guest.facts.model)
    warnings = checks.boot_warnings(guest)
    return [*_check_risks(args, guest), *_quote_last_start(guest, warnings), *_describe(guest), *warnings, *balanced]


def _check_disks(guest: Selected) -> list[Finding]:
    """Refuse a missing disk ahead of the lock of the rollback that lost it, and without advice to free space."""
    if guest.entry.lock not in {"", "rollback"}:
        return []
    findings = check_volumes(guest.volumes, guest.resource, guest.label)
    missing = [finding for finding in findings if finding.code == "guest.volume-missing"]
    return [with_left_disks(finding, guest.views, guest.sid) for finding in missing]


def _quote_last_start(guest: Selected, warnings: Iterable[Finding]) -> Iterator[Finding]:
    """Quote the guest's last start if it failed. `warnings` does so once it has failed twice."""
    if any(
        guest.id in finding.subject.guests and finding.text.values.get("operation") == START for finding in warnings
    ):
        return
    tasks = tasks_of(guest.facts.health)
    if guest.is_standalone:  # another host's guest may have the same VMID
        tasks = tasks.on([guest.node])
    starts = (failure for failure in tasks.failures if failure.vmid == guest.id and failure.operation == START)
    last = next(starts, None)
    if last and not tasks.is_resolved(last):
        yield quote_failure(last.task, last.error, last.age_s, last.node)


def _check_risks(args: Args, guest: Selected) -> list[Finding]:
    power_states = guest.facts.power_states if isinstance(guest.facts, _StartFacts) else NOT_QUERIED
    findings = [*copies.check_unread_nodes(guest, power_states), *check_half_rollback(guest.views, guest.id)]
    if guest.is_ha:
        online = [node for node in guest.views.ids if guest.views.online(node)]
        findings += check_ha_moves(guest.facts.model, [guest.id], online)
    return overrides.with_offer(findings, "guest start", args) if isinstance(args, _StartArgs) else findings


def _check_ha(guest: Selected) -> Iterator[Finding]:
    model = guest.facts.model
    evidence = DamageEvidence(model.pools, model.facts.configs.any or GuestConfigs(), guest.facts.task_history.by_node)
    for refusal in checks.check_ha(guest, "stopped", "disabled"):
        if refusal.code == checks.HA_ERROR.code:
            yield evidence.without_start(replace(refusal, subject=Subject((guest.node,), (guest.id,))))
        else:
            yield refusal


def _check_not_running(guest: Selected) -> Iterator[Finding]:
    if guest.status == RUNNING:
        yield blocker(ALREADY_RUNNING.format(guest=guest.label, node=guest.node))
    else:
        yield from check_no_copy(guest)


def check_no_copy(guest: Selected) -> Iterator[Finding]:
    """Refuse a second copy. A node keeps running a guest whose configuration was moved away while it was isolated."""
    if nodes := [node for node, process in guest.facts.processes.by_node.items() if process.is_running]:
        yield blocker(RUNS_ELSEWHERE.format(guest=guest.label, nodes=", ".join(nodes), node=guest.node), STOP_COPY)


def _describe(guest: Selected) -> Iterator[Finding]:
    facts, values = guest.facts, {"guest": guest.label, "node": guest.node}
    if not any(check_half_rollback(guest.views, guest.id)):
        yield from _warn_of_failed_rollback(guest)
    if guest.is_ha:
        yield Finding(Severity.NOTE, BY_HA.format(guest=guest.label))
    yield from checks.warn_of_rearming(guest, will_run=True)
    if guest.entry.lock == HIBERNATED_LOCK:
        yield Finding(Severity.NOTE, checks.HIBERNATED.format(guest=guest.label))
    manager = facts.ha_facts.state
    if manager and guest.is_ha and guest.node not in manager.armed:
        yield Finding(Severity.NOTE, ARMS_WATCHDOG.format(node=guest.node, seconds=manager.WATCHDOG_S))
    if manager and manager.nodes.get(guest.node) == MAINTENANCE:
        yield Finding(Severity.WARNING, (HA_LEAVES if guest.is_ha else IN_MAINTENANCE).format(**values))
    placed, free = facts.model.guest(guest.id), Intake(facts.model, guest.node).free_memory
    if placed is None or guest.node not in facts.model.resources.nodes:
        yield Finding(Severity.WARNING, _MEMORY_UNREAD.format(**values))
    elif placed.memory > free:
        yield Finding(
            Severity.WARNING, LOW_MEMORY.format(**values, free=format_bytes(free), most=format_bytes(placed.memory))
        )


def _warn_of_failed_rollback(guest: Selected) -> Iterator[Finding]:
    """Warn unless the guest has been running since, as it does after a rollback that failed before it began."""
    rollback = find_failed_rollbacks(tasks_of(guest.facts.health), guest.views.ids, guest.node).get(guest.id)
    if rollback is None:
        return
    for task in tasks_of(guest.facts.health).history.by_node.get(guest.node, TaskHistory()).tasks:
        is_later = task.vmid == guest.id and task.started_s > rollback.started_s
        if (
            is_later
            and BY_TYPE.get(task.type) in {START, SHUTDOWN}
            and task.type not in HA_REQUESTS
            and not task.has_failed
        ):
            return
    yield Finding(Severity.WARNING, _AFTER_FAILED_ROLLBACK.format(guest=guest.label))


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    guest = select(args, facts)
    start = replace(steps.start_step(guest.resource, guest.facts, _TIMEOUT_S), guard=binding.guard(guest))
    by_ha = (steps.ha_start_wait(guest.node, [guest.sid], _TIMEOUT_S),) if guest.is_ha else ()
    return (start, *by_ha, steps.running_check(guest.node, [guest.resource], _TIMEOUT_S))


def _claim(args: Args, facts: Facts, planned: tuple[Step, ...]) -> Claims:
    return claims.claim_guest(select(args, facts), planned, boots=True)


def summarize(args: Args, facts: Facts) -> Text:
    guest = select(args, facts)
    return SUMMARY.format(guest=guest.label, node=guest.node)


def report(args: Args, _before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    result = outcome.conclude(guest, STARTED, is_done=guest.status == RUNNING)
    if guest.status != RUNNING:
        return _with_cause(result, guest)
    has_moved = guest.node != guest.facts.approved_guest.node  # as when HA relocates it after a failed start
    if has_moved and (damage := failed_moves.check_ha_damage(guest.facts.model, guest.facts.task_history, guest.sid)):
        return outcome.with_causes(replace(result, level=Severity.BAD, headline=damage[0].text), damage)
    return result


def _failure_report(args: Args, before: Facts, after: Facts, number: int) -> Report:
    guest = select(args, after)
    result = _with_cause(outcome.failure_report(args, before, after, number), guest)
    return replace(result, is_final=guest.status == STOPPED and not guest.is_ha)  # nothing else would start it


def _with_cause(result: Report, guest: Selected) -> Report:
    facts = guest.facts
    if not (guest.is_ha and isinstance(facts, _StartFacts)):
        return result
    causes = explain_failures(facts.history, facts.task_logs, {guest.id})
    damage = failed_moves.check_ha_damage(facts.model, facts.task_history, guest.sid)
    errors = [
        failed_moves.without_unsafe_advice(facts.model, facts.task_history, error)
        for error in check_service_errors(facts.model.ha.status)
        if guest.id in error.subject.guests
    ]
    others = [finding for finding in result.findings if not (errors and finding.code == outcome.HA_MAY_ACT.code)]
    return outcome.with_causes(replace(result, findings=(*errors, *others)), [*damage, *causes])


SUMMARY = Text("Start {guest} on {node}")
STARTED = Text("{guest} is running on {node}")
ALREADY_RUNNING = Text(
    "{guest} is already running on {node}", code="guest.already-running", traits=FindingTrait.SHOWN_TO_DELEGATES
)
RUNS_ELSEWHERE = Text(
    "{guest} is running on {nodes}, although its configuration is on {node}. A second copy would corrupt its disks",
    code="guest.runs-elsewhere",
    traits=FindingTrait.SECOND_COPY | FindingTrait.SHOWN_TO_DELEGATES,
)
STOP_COPY = Text(
    "Unless it is migrating, shut that copy down from inside the guest first. If a failed migration left it, see {suggestion}"
).suggest("diagnose")
BY_HA = Text(
    "HA starts {guest} and keeps it running: its requested state becomes started",
    code="guest.ha-start",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
ARMS_WATCHDOG = Text(
    "With an active HA resource, {node} resets {seconds} s after losing quorum",
    code="guest.arms-watchdog",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
IN_MAINTENANCE = Text(
    "{node} is in maintenance, so {guest} may soon be stopped again",
    code="guest.in-maintenance",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
HA_LEAVES = Text(
    "{node} is in maintenance, so HA may move {guest} to another node",
    code="guest.ha-leaves-node",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
LOW_MEMORY = for_delegates(
    Text("{node} has {free} of memory free, and {guest} may use up to {most}", code="guest.low-memory"),
    Text("The node may not have enough free memory if the guests use all of theirs"),
)
_AFTER_FAILED_ROLLBACK = Text(
    "The last rollback of {guest} failed. If it stopped halfway, repeat it before you start the guest",
    code="guest.start-after-failed-rollback",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_MEMORY_UNREAD = Text(
    "Not checked: whether {node} has enough free memory for {guest}",
    code="guest.memory-not-checked",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)

SUBCOMMAND = Subcommand(
    name="start",
    effect=GuestEffect.STARTS,
    button_label=guest_buttons.START,
    summary=Text("Start a guest"),
    form_title=Text("Start a guest"),
    help=Text(
        "Also resumes a hibernated VM. An HA resource is started through HA, which may move other guests; the "
        "card names them."
    ),
    examples=("guest start 101",),
    args=_StartArgs,
    facts=_StartFacts,
    followup_reads=_followup_reads,
    report=report,
    change=outcome.guest_change(
        summary=summarize,
        check=check,
        plan=plan,
        preconditions=binding.preconditions,
        claims=_claim,
        undo=lambda args, facts: RUN.format(line=suggest(select(args, facts).command("shutdown"))),
        failure_report=_failure_report,
        foresee=foresight.foresee_start,
    ),
)
