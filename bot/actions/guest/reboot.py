"""`guest reboot`: shut a guest down and start it again. `--force` resets a VM instead.

It is one step, so the guest comes back even if the bot reaches the node only through that guest.
"""

from collections.abc import Iterator

from bot.actions.guest import binding, checks, claims, force, outcome, scripts, shutdown, timed_force
from bot.actions.guest.facts import Facts, PowerFacts, Selected, ShutdownArgs, boot_reads, ha_move_reads, select
from bot.actions.guest.reads import RUNNING, STOPPED
from bot.cluster.changes.approved_guests import ApprovedGuest
from bot.cluster.operations.guests import scripts as power
from bot.cluster.operations.guests.steps import longest_shutdown_s
from bot.cluster.operations.ha_effects import check_ha_effects
from bot.cluster.pve.guests import protected
from bot.cluster.pve.resources import LXC
from bot.core.action import Finding, FollowupReads, Report, Severity, Step, Subcommand, blocker
from bot.core.claims import Claims, ClaimType
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.parsed_command import GuestEffect
from bot.core.step_intents import ShutDownGuest

_MARGIN_S = 120


def _followup_reads(args: ShutdownArgs, facts: Facts) -> FollowupReads:
    guest = select(args, facts)
    is_released = guest.is_ha and (guest.entry.kind == LXC or timed_force.is_timed(args))
    reads = {**boot_reads(args, facts), **(ha_move_reads(guest) if is_released else {})}
    return force.with_freeze_read(args, facts, reads)


def check(args: ShutdownArgs, facts: Facts) -> list[Finding]:
    guest = select(args, facts)
    refused = (
        [*protected.check_shutdown(facts.protected, [guest.id])]
        or checks.check_node(guest)
        or [*checks.check_template(guest)]
        or force.check_lock(args, guest)
        or force.refuse_late_reset(args, guest)
        or [*_check_running(guest)]
    )
    if refused:
        return refused
    if force.is_forced(args):
        return force.check_reset(guest)
    refused = [
        *force.mention_force(checks.check_responsive(guest), guest, "reboot"),
        *checks.check_ha(guest, "started"),
    ]
    describe = _describe_timed if timed_force.is_timed(args) else _describe
    findings = refused or [*describe(guest, args.timeout_s), *checks.boot_warnings(guest)]
    return [*findings, *check_ha_effects(guest.facts.ha_facts, findings, lambda: plan(args, facts))]


def _check_running(guest: Selected) -> Iterator[Finding]:
    if guest.status == STOPPED:
        refusal = blocker(NOT_RUNNING.format(guest=guest.label))
        is_startable = not any(checks.check_ha(guest, "stopped", "disabled"))
        yield checks.offer(refusal, guest.command("start") if is_startable else "ha status")


def _describe(guest: Selected, timeout_s: int) -> Iterator[Finding]:
    longest_s = longest_shutdown_s(guest.tool, timeout_s)
    yield Finding(Severity.WARNING, DOWNTIME.format(guest=guest.label, seconds=longest_s))
    yield from checks.warn_of_held_lock(guest)
    if longest_s > timeout_s:
        yield Finding(Severity.NOTE, shutdown.WAITS_TWICE.format(seconds=timeout_s))
    if guest.is_ha:
        yield Finding(Severity.NOTE, HA_RELEASES if guest.entry.kind == LXC else BY_HA)


def _describe_timed(guest: Selected, timeout_s: int) -> Iterator[Finding]:
    yield from timed_force.describe(guest, timeout_s)
    yield Finding(Severity.WARNING, timed_force.BOOTS.format(guest=guest.label))
    if guest.is_ha:
        yield Finding(Severity.NOTE, timed_force.HA_RELEASES)


def plan(args: ShutdownArgs, facts: Facts) -> tuple[Step, ...]:
    guest = select(args, facts)
    if timed_force.is_timed(args):
        return (timed_force.plan_step(guest, args.timeout_s, restarts=True),)
    is_container = guest.entry.kind == LXC
    step = Step(
        guest.node,
        STEP.format(guest=guest.label),
        _argv(guest, args.timeout_s),
        binding.guard(guest),
        timeout_s=longest_shutdown_s(guest.tool, args.timeout_s) + scripts.RESTART_TIMEOUT_S + _MARGIN_S,
        key_commands=(power.SHUTDOWN_COMMAND, power.START_COMMAND) if is_container else (scripts.REBOOT_COMMAND,),
        kill_on_timeout=False,
        declares=ShutDownGuest(guest.id, guest.sid if is_container and guest.is_ha else "", restarts=True),
    )
    return (step,)


def _argv(guest: Selected, timeout_s: int) -> tuple[str, ...]:
    """Unlike `pct reboot`, `qm reboot` never forces its guest off (qemu-server 9.2.6, QemuServer.pm: vm_reboot)."""
    words = (guest.tool, str(guest.id), str(timeout_s))
    if guest.entry.kind != LXC:
        return ("sh", "-c", scripts.REBOOT, scripts.REBOOT_NAME, *words, str(scripts.RESTART_TIMEOUT_S))
    if guest.is_ha:
        return ("sh", "-c", power.HA_RESTART, power.HA_RESTART_NAME, *words, guest.sid)
    return ("sh", "-c", power.RESTART, power.RESTART_NAME, *words)


def _claim(args: ShutdownArgs, facts: Facts, planned: tuple[Step, ...]) -> Claims:
    return claims.claim_guest(select(args, facts), planned, ClaimType.CLEAN_STOP, boots=True)


def summarize(args: ShutdownArgs, facts: Facts) -> Text:
    guest = select(args, facts)
    if timed_force.is_timed(args):
        return timed_force.REBOOT_SUMMARY.format(guest=guest.label, node=guest.node, seconds=args.timeout_s)
    summary = force.RESET_SUMMARY if force.is_forced(args) else SUMMARY
    return summary.format(guest=guest.label, node=guest.node)


def report(args: ShutdownArgs, before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    if _has_same_process(args, before, after):
        result = _offer_force(outcome.conclude(guest, DONE, is_done=False, failure=NOT_RESTARTED), guest)
    else:
        result = outcome.conclude(guest, DONE, is_done=guest.status == RUNNING)
    return timed_force.with_outcome(result, args, guest, timed_force.RESTARTED)


def _failure_report(args: ShutdownArgs, before: Facts, after: Facts, number: int) -> Report:
    guest = select(args, after)
    result = outcome.failure_report(args, before, after, number)
    if _has_same_process(args, before, after):
        result = _offer_force(result, guest)
    return timed_force.with_outcome(result, args, guest, timed_force.RESTARTED)


def _has_same_process(args: ShutdownArgs, before: Facts, after: Facts) -> bool:
    state = select(args, after).state
    old_pid = ApprovedGuest.from_stored(after.approved or binding.process_preconditions(args, before)).pid
    return state is not None and state.status == RUNNING and state.pid == old_pid


def _offer_force(result: Report, guest: Selected) -> Report:
    """Offer a reset or, since a container has none, the forced stop."""
    return force.offer_force(result, guest, "shutdown" if guest.entry.kind == LXC else "reboot")


SUMMARY = Text("Reboot {guest} on {node}")
STEP = Text("Reboot {guest} and wait for its new process")
DONE = Text("{guest} has restarted and is running on {node}")
NOT_RESTARTED = Text("{guest} did not restart: the same process is still running on {node}")
NO_UNDO = Text("A reboot cannot be undone")
NOT_RUNNING = Text(
    "{guest} is stopped, so it cannot be rebooted", code="guest.not-running", traits=FindingTrait.SHOWN_TO_DELEGATES
)
DOWNTIME = Text(
    "{guest} is down until it has booted. If it does not shut down within {seconds} s, the run fails; it is not powered off",
    code="guest.reboot-downtime",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
HA_RELEASES = Text(
    "HA ignores the container until it has restarted",
    code="guest.ha-reboot-ignored",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
BY_HA = Text(
    "HA starts the VM again, which takes a little longer",
    code="guest.ha-reboot",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)

SUBCOMMAND = Subcommand(
    name="reboot",
    effect=GuestEffect.RESTARTS,
    button_label=Text("Reboot", context="button"),
    force_label=Text("Force reset", context="button"),
    summary=Text("Reboot a guest"),
    form_title=Text("Reboot a guest"),
    help=Text(
        "Shuts the guest down and starts it with its pending changes. It has 180 s to shut down, or as long as "
        "`--timeout` says. If it still runs then, the request fails.\n"
        "`--force` resets a VM at once, as in a power cut: unsaved data is lost. With `--timeout` too, a VM or "
        "container is forced off only if it has not shut down by then, and is started again."
    ),
    examples=("guest reboot web01",),
    args=force.ForceArgs,
    facts=PowerFacts,
    followup_reads=force.unless_forced(_followup_reads, force.reset_reads),
    report=force.unless_forced(report, force.report_reset),
    change=outcome.guest_change(
        summary=summarize,
        check=check,
        plan=force.unless_forced(plan, force.plan_reset),
        preconditions=force.unless_forced(binding.process_preconditions, force.reset_preconditions),
        claims=force.unless_forced(_claim, claims.claim_forced),
        undo=lambda _args, _facts: NO_UNDO,
        failure_report=force.unless_forced(_failure_report, force.report_failed_reset),
    ),
)
