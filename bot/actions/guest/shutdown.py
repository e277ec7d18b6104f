"""`guest shutdown`: shut a guest down cleanly. Only `--force` powers it off."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.guest import binding, checks, claims, force, foresight, outcome, paused, timed_force
from bot.actions.guest.facts import (
    Facts,
    PowerFacts,
    Selected,
    ShutdownArgs,
    config_reads,
    ha_move_reads,
    select,
    start_check_reads,
    state_reads,
)
from bot.actions.guest.reads import STOPPED
from bot.cluster.operations.evacuate.plan import RUN
from bot.cluster.operations.guests import steps
from bot.cluster.operations.start_check import warn_of_no_start
from bot.cluster.placement.checks import check_balancer
from bot.cluster.pve.guests import protected
from bot.cluster.pve.tasks.operations import STOP
from bot.cluster.task_failures.findings import describe_failures, select_persistent
from bot.core.action import Finding, FollowupReads, Json, Report, Severity, Step, Subcommand, as_context, blocker
from bot.core.claims import Claims, ClaimType
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.parsed_command import GuestEffect
from bot.core.wording import guest_buttons

_SETTLE_S = 60  # HA takes up to three rounds to record a resource that it has taken back as stopped


def _followup_reads(args: ShutdownArgs, facts: Facts) -> FollowupReads:
    guest = select(args, facts)
    configs = paused.storage_reads(guest) if force.is_forced(args) else config_reads(guest)
    reads = {**state_reads(args, facts), **start_check_reads(guest), **configs, **ha_move_reads(guest)}
    return reads if force.is_forced(args) else force.with_freeze_read(args, facts, reads)


def check(args: ShutdownArgs, facts: Facts) -> list[Finding]:
    guest = select(args, facts)
    refused = (
        [*protected.check_shutdown(facts.protected, [guest.id])]
        or checks.check_node(guest)
        or [*checks.check_template(guest)]
        or [*_check_running(args, guest)]
        or force.check_lock(args, guest)
    )
    if refused:
        return refused
    no_start = warn_of_no_start(guest.facts.model, guest.resource, guest.volumes, guest.label)
    if force.is_forced(args):
        findings = force.check_stop(guest)
        return findings if any(finding.blocks for finding in findings) else [*findings, *no_start]
    refused = [
        *force.mention_force(checks.check_responsive(guest), guest, "shutdown"),
        *checks.check_ha(guest, "started"),
    ]
    if refused:
        return refused
    balanced = check_balancer(guest.facts.model, without=[guest.sid])
    held = [] if timed_force.is_timed(args) else checks.warn_of_held_lock(guest)
    return [*no_start, *_describe(guest, args), *held, *_check_earlier_shutdowns(guest), *balanced]


def _check_earlier_shutdowns(guest: Selected) -> list[Finding]:
    failures = select_persistent(guest.facts.placement.failures.on([guest.node]).unresolved)
    shutdowns = [failure for failure in failures if (failure.vmid, failure.operation) == (guest.id, STOP)]
    return as_context(describe_failures(shutdowns))


def _check_running(args: ShutdownArgs, guest: Selected) -> Iterator[Finding]:
    if guest.status == STOPPED and not force.outlasts_shutdown(args, guest):
        fix = KEEP_STOPPED.format(sid=guest.sid) if guest.ha_state == "started" else None
        yield blocker(ALREADY_STOPPED.format(guest=guest.label), fix)


def _describe_wait(guest: Selected, args: ShutdownArgs) -> Iterator[Finding]:
    if timed_force.is_timed(args):
        yield from timed_force.describe(guest, args.timeout_s)
        yield Finding(Severity.WARNING, timed_force.STAYS_OFF.format(guest=guest.label))
        return
    timeout_s = steps.shutdown_timeout_s(guest.resource, guest.facts, args.timeout_s)
    longest_s = steps.longest_shutdown_s(guest.tool, timeout_s)
    yield Finding(Severity.WARNING, DOWNTIME.format(guest=guest.label, seconds=longest_s))
    if longest_s > timeout_s:
        yield Finding(Severity.NOTE, WAITS_TWICE.format(seconds=timeout_s))


def _describe(guest: Selected, args: ShutdownArgs) -> Iterator[Finding]:
    yield from _describe_wait(guest, args)
    yield from checks.warn_of_rearming(guest, will_run=False)
    if guest.is_ha:
        yield Finding(Severity.NOTE, BY_HA)
    elif guest.entry.starts_at_boot:
        yield Finding(Severity.NOTE, STARTS_AT_BOOT.format(node=guest.node))


def plan(args: ShutdownArgs, facts: Facts) -> tuple[Step, ...]:
    guest = select(args, facts)
    if timed_force.is_timed(args):
        return (timed_force.plan_step(guest, args.timeout_s, restarts=False),)
    return (replace(steps.shutdown_step(guest.resource, guest.facts, args.timeout_s), guard=binding.guard(guest)),)


def _preconditions(args: ShutdownArgs, facts: Facts) -> dict[str, Json]:
    """Only the process that the approvers saw may lose its power."""
    if timed_force.is_timed(args):
        return binding.process_preconditions(args, facts)
    return binding.preconditions(args, facts)


def _claim(args: ShutdownArgs, facts: Facts, planned: tuple[Step, ...]) -> Claims:
    return claims.claim_guest(select(args, facts), planned, ClaimType.CLEAN_STOP)


def summarize(args: ShutdownArgs, facts: Facts) -> Text:
    guest = select(args, facts)
    if timed_force.is_timed(args):
        return timed_force.SHUTDOWN_SUMMARY.format(guest=guest.label, node=guest.node, seconds=args.timeout_s)
    summary = force.STOP_SUMMARY if force.is_forced(args) else SUMMARY
    return summary.format(guest=guest.label, node=guest.node)


def report(args: ShutdownArgs, _before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    if guest.status == STOPPED and after.approved_guest.is_ha and guest.ha_state != "stopped":
        result = outcome.conclude(guest, DONE, is_done=False, failure=outcome.HA_DISAGREES)
    else:
        result = force.offer_force(outcome.conclude(guest, DONE, is_done=guest.status == STOPPED), guest, "shutdown")
    return timed_force.with_outcome(result, args, guest, force.FORCED_OFF)


def _failure_report(args: ShutdownArgs, before: Facts, after: Facts, number: int) -> Report:
    guest = select(args, after)
    result = force.offer_force(outcome.failure_report(args, before, after, number), guest, "shutdown")
    return timed_force.with_outcome(result, args, guest, force.FORCED_OFF)


SUMMARY = Text("Shut down {guest} on {node}")
DONE = Text("{guest} is stopped on {node}")
ALREADY_STOPPED = Text(
    "{guest} is already stopped", code="guest.already-stopped", traits=FindingTrait.SHOWN_TO_DELEGATES
)
KEEP_STOPPED = Text("HA is about to start it. To prevent that: {suggestion}").suggest("ha set {sid} --state stopped")
DOWNTIME = Text(
    "{guest} is down until someone starts it. If it does not shut down within {seconds} s, the run fails; it is not powered off",
    code="guest.shutdown-downtime",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
WAITS_TWICE = Text(
    "For a container, Proxmox VE waits twice the timeout of {seconds} s, plus 5 s",
    code="guest.container-timeout",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
BY_HA = Text(
    "HA would force a power-off after its timeout, so it ignores the guest during the shutdown. The requested state then becomes stopped",
    code="guest.ha-shutdown",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
STARTS_AT_BOOT = Text(
    "The guest starts again when {node} boots (onboot)",
    code="guest.starts-at-boot",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)

SUBCOMMAND = Subcommand(
    name="shutdown",
    effect=GuestEffect.STOPS,
    button_label=Text("Shut down", context="button"),
    force_label=guest_buttons.FORCE_OFF,
    summary=Text("Shut a guest down"),
    form_title=Text("Shut down a guest"),
    help=Text(
        "The guest has 180 s to shut down, or as long as `--timeout` says. If it still runs then, the request "
        "fails.\n"
        "`--force` stops it at once, as in a power cut: unsaved data is lost. With `--timeout` too, the guest is "
        "forced off only if it has not shut down by then."
    ),
    args=force.ForceArgs,
    facts=PowerFacts,
    followup_reads=_followup_reads,
    report=force.unless_forced(report, force.report_stop),
    change=outcome.guest_change(
        summary=summarize,
        check=check,
        plan=force.unless_forced(plan, force.plan_stop),
        preconditions=force.unless_forced(_preconditions, force.preconditions),
        claims=force.unless_forced(_claim, claims.claim_forced),
        undo=lambda args, facts: RUN.format(line=suggest(select(args, facts).command("start"))),
        settle_s=_SETTLE_S,
        foresee=foresight.foresee_shutdown,
        failure_report=force.unless_forced(_failure_report, outcome.failure_report),
    ),
)
