"""`--force --timeout` of `guest shutdown` and `guest reboot`: ask the guest first, and cut its power only after that.

Until then it is a clean change. It has the same checks and claims, so a plain `--force` can still take over.
"""

from collections.abc import Iterator
from dataclasses import replace
from math import ceil

from bot.actions.guest import binding, outcome
from bot.actions.guest.facts import Selected, ShutdownArgs
from bot.actions.guest.force import ForceArgs
from bot.actions.guest.reads import STOPPED
from bot.actions.guest.side_effects import is_done, with_side_effects
from bot.cluster.operations.guests import force as scripts
from bot.cluster.operations.guests.scripts import SHUTDOWN_COMMAND, START_COMMAND
from bot.cluster.operations.guests.steps import startup_of
from bot.cluster.pve.resources import LXC
from bot.core.action import Finding, Report, Severity, Step
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.step_intents import TimedForce
from bot.core.timed_force import was_force_cancelled

_MARGIN_S = 600  # for HA's release, the stop and the start


def is_timed(args: ShutdownArgs) -> bool:
    return isinstance(args, ForceArgs) and args.force and args.timeout is not None


def describe(guest: Selected, timeout_s: int) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, LOSES_DATA.format(guest=guest.label, seconds=timeout_s))
    down_s = startup_of(guest.facts).of(guest.id).down_s
    if down_s > timeout_s:
        yield Finding(Severity.WARNING, _NEEDS_LONGER.format(guest=guest.label, seconds=down_s))


def plan_step(guest: Selected, timeout_s: int, *, restarts: bool) -> Step:
    words = (
        guest.tool,
        str(guest.id),
        str(_tool_timeout_s(guest, timeout_s)),
        str(timeout_s),
        str(guest.state.pid if guest.state else None),
        "started" if restarts else "stopped",
        guest.sid if guest.is_ha else scripts.NONE,
    )
    commands = (SHUTDOWN_COMMAND, scripts.STOP_COMMAND)
    return Step(
        guest.node,
        (_REBOOT_STEP if restarts else _SHUTDOWN_STEP).format(guest=guest.label, seconds=timeout_s),
        ("sh", "-c", scripts.TIMED, scripts.TIMED_NAME, *words),
        binding.guard(guest),
        timeout_s=timeout_s + _MARGIN_S,
        key_commands=(*commands, START_COMMAND) if restarts else commands,
        kill_on_timeout=not restarts,
        declares=TimedForce(guest.id, guest.sid if guest.is_ha else "", restarts),
    )


def _tool_timeout_s(guest: Selected, timeout_s: int) -> int:
    """Return the `--timeout` that ends the tool's wait after `timeout_s`: the inverse of `longest_shutdown_s`."""
    if guest.entry.kind == LXC:
        return max(1, ceil((timeout_s - 5) / 2))
    return timeout_s


def with_outcome(result: Report, args: ShutdownArgs, guest: Selected, forced_headline: Text) -> Report:
    """Say whether the power was cut. The guest looks the same either way, so the step's output decides."""
    if not is_timed(args):
        return result
    values = {"guest": guest.label, "node": guest.node, "seconds": args.timeout_s}
    approved = guest.facts.approved_guest
    lines = approved.step_output.splitlines()
    was_forced: bool | None
    if scripts.FORCED_MARK in lines:
        was_forced = True
        findings = [Finding(Severity.WARNING, _WAS_FORCED.format(**values))]
        if approved.is_run_stopped:
            findings.append(Finding(Severity.NOTE, _STOPPED_TOO_LATE.format(**values)))
    elif was_force_cancelled(approved.step_output):
        was_forced = False
        findings = [_describe_cancelled(guest)]
    elif scripts.CLEAN_MARK in lines:
        was_forced = False
        findings = [Finding(Severity.NOTE, _WAS_CLEAN.format(**values))]
    elif is_done(result):
        was_forced = None
        findings = [Finding(Severity.WARNING, _NOT_KNOWN.format(**values))]
    else:
        return result
    if was_forced and is_done(result):
        result = outcome.offer_start(replace(result, headline=forced_headline.format(**values)), guest)
    result = replace(result, data={**result.data, "forced": was_forced}, is_final=is_done(result))
    return with_side_effects(result, findings)


def _describe_cancelled(guest: Selected) -> Finding:
    if guest.status == STOPPED:
        return Finding(Severity.NOTE, _SPARED.format(guest=guest.label))
    text = _SPARED_HA_MAY_START if guest.is_ha else _SPARED_MAY_STOP
    return Finding(Severity.WARNING, text.format(guest=guest.label))


SHUTDOWN_SUMMARY = Text("Shut down {guest} on {node}, by force after {seconds} s")
REBOOT_SUMMARY = Text("Reboot {guest} on {node}, by force after {seconds} s")
_SHUTDOWN_STEP = Text("Shut down {guest}, and force it off if it still runs after {seconds} s")
_REBOOT_STEP = Text("Shut down {guest}, force it off if it still runs after {seconds} s, and start it")
LOSES_DATA = Text(
    "{guest} is forced off if it has not shut down after {seconds} s. Unsaved data is then lost, as in a power cut",
    code="guest.timed-force-loses-data",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_NEEDS_LONGER = Text(
    "The startup settings of {guest} allow it {seconds} s to shut down, so it may be forced off although it is healthy",
    code="guest.timed-force-early",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
STAYS_OFF = Text(
    "{guest} is down until someone starts it",
    code="guest.timed-shutdown-downtime",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
BOOTS = Text(
    "{guest} is down until it has booted",
    code="guest.timed-reboot-downtime",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
HA_RELEASES = Text(
    "HA ignores the guest until it has restarted",
    code="guest.timed-reboot-ignored",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
RESTARTED = Text("{guest} was forced off, and is running again on {node}")
_WAS_FORCED = Text(
    "{guest} had not shut down after {seconds} s, so its power was cut. Its file systems and databases may need repair",
    code="guest.was-forced",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_WAS_CLEAN = Text(
    "{guest} shut down in time, and was not forced off",
    code="guest.was-not-forced",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_STOPPED_TOO_LATE = Text(
    "The Stop did not reach {node} in time to spare {guest}",
    code="guest.force-stopped-too-late",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SPARED = Text(
    "{guest} was not forced off, because the request was stopped",
    code="guest.force-cancelled",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SPARED_MAY_STOP = Text(
    "{guest} was not forced off, because the request was stopped. It may still shut down, and then stays off",
    code="guest.force-cancelled-may-stop",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SPARED_HA_MAY_START = Text(
    "{guest} was not forced off, because the request was stopped. If it still shuts down, HA may start it again",
    code="guest.force-cancelled-ha",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_KNOWN = Text(
    "Cannot tell whether {guest} shut down cleanly or was forced off",
    code="guest.force-unknown",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
