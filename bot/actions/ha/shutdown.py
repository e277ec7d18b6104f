"""Shut a guest down before HA is asked to keep it stopped.

HA's own stop powers a VM off after 60 s. A container is not killed, but its resource ends in the error state
(pve-ha-manager 5.2.0, Resources/PVEVM.pm and PVECT.pm: shutdown).
"""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.ha import steps
from bot.actions.ha.facts import AddArgs, Facts, MoveFacts, SetArgs
from bot.actions.ha.reporting import as_failure_report
from bot.cluster.changes.guards import build_guard
from bot.cluster.ha.checks import suggest_arming
from bot.cluster.ha.config import IGNORED
from bot.cluster.ha.facts import followup_guests, service_id
from bot.cluster.operations.guests import steps as power
from bot.cluster.operations.start_check import warn_of_no_start
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.resources import QEMU, Resource
from bot.core.action import Finding, FollowupReads, Report, Severity, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.run_result import NEVER_RAN_KEY
from bot.core.wording.evidence_links import guest_report, link_evidence

_STOP_STATES = frozenset({"stopped", "disabled"})
_AT_HOME = frozenset({"", "started", "request_start"})  # "" is a resource that HA has yet to add


def _is_released(guest: Resource, facts: Facts) -> bool:
    """Return whether `qm` and `pct` act on the guest themselves, instead of asking HA."""
    config = facts.scheduler.config.by_sid.get(service_id(guest))
    return config is None or config.state == IGNORED or facts.scheduler.status.ignores_guests_on(guest.node)


def _find_obstacle(guest: Resource, facts: Facts) -> Finding | None:
    """Return a refusal if the bot cannot reach the guest, or HA would not let go of it."""
    sid, manager = service_id(guest), facts.scheduler.status
    _, state = manager.services.get(sid, ("", ""))
    if guest.node not in facts.command_nodes:
        return blocker(_OUT_OF_REACH.format(sid=sid, node=guest.node), command="diagnose")
    if _is_released(guest, facts):
        return None
    if manager.disarm:
        return suggest_arming(blocker(_DISARMED.format(sid=sid)), facts.views, manager)
    if state not in _AT_HOME:
        return blocker(_BUSY.format(sid=sid, state=state), command="ha status")
    return None


def _guest_to_stop(args: AddArgs | SetArgs, facts: Facts) -> Resource | None:
    """Return the guest that the bot has to shut down, if any."""
    guest = facts.guest(args.sid)
    if args.state != "stopped" or guest is None or guest.id in facts.failed_guests:
        return None
    is_released = _is_released(guest, facts)
    is_ha_stopping = not is_released and facts.scheduler.config.by_sid[service_id(guest)].state in _STOP_STATES
    if is_ha_stopping or not facts.views.online(guest.node):
        return None
    if _find_obstacle(guest, facts):  # HA can safely stop any guest but a running VM, which `check` refuses
        return guest if guest.kind == QEMU and facts.may_run(guest) else None
    # HA may start a guest that it manages at any moment.
    return guest if facts.may_run(guest) or not is_released else None


def check(args: AddArgs | SetArgs, facts: Facts) -> Iterator[Finding]:
    guest = _guest_to_stop(args, facts)
    if guest is None:
        return
    sid = service_id(guest)
    if obstacle := _find_obstacle(guest, facts):
        yield obstacle
        return
    if not facts.may_run(guest):
        return
    lock = facts.lasting_lock(guest)
    if lock or guest.status not in {"running", "unknown"}:
        refusal = blocker(_CANNOT_SHUT_DOWN.format(sid=sid, state=lock or guest.status))
        yield link_evidence(refusal, guest_report(guest.id))
        return
    longest_s = power.longest_shutdown_s(power.TOOLS[guest.kind], power.DEFAULT_SHUTDOWN_S)
    yield Finding(Severity.WARNING, _SHUTS_DOWN.format(sid=sid, seconds=longest_s))
    if isinstance(facts, MoveFacts):
        yield from warn_of_no_start(facts.model, guest, facts.volumes.any or GuestVolumes(), sid)


def plan(args: AddArgs | SetArgs, facts: Facts, request: Step) -> tuple[Step, ...]:
    """Put the shutdown before `request`, which sets the state. For a guest that HA manages, one step does both."""
    guest = _guest_to_stop(args, facts)
    if guest is None:
        return (request,)
    config = facts.service_config(args.sid)
    guard = steps.resource_guard(args, facts, config.state if config else None, guest.node)
    if not _is_released(guest, facts):
        return (power.clean_shutdown_step(guest, power.DEFAULT_SHUTDOWN_S, guard, is_ha=True),)
    if config and config.state != IGNORED:
        guard = build_guard(guard, power.require_ignore_mode())
    return power.clean_shutdown_step(guest, power.DEFAULT_SHUTDOWN_S, guard, is_ha=False), request


def arming_reads(args: object, facts: Facts) -> FollowupReads:
    """Request the guest list only if HA is to keep a resource stopped."""
    has_stopped = any(resource.state in _STOP_STATES for resource in facts.scheduler.config.by_sid.values())
    return followup_guests(args, facts) if has_stopped else {}


def check_arming(facts: Facts) -> Iterator[Finding]:
    """Refuse to arm HA while a VM runs that it would then stop."""
    for sid, resource in facts.scheduler.config.by_sid.items():
        guest = facts.model.guest_of(sid)
        if resource.state not in _STOP_STATES or guest is None or guest.resource is None or guest.kind != QEMU:
            continue
        if guest.id in facts.failed_guests or not facts.may_run(guest.resource):
            continue
        advice = _SHUT_DOWN_FIRST if _is_released(guest.resource, facts) else _RELEASE_FIRST
        yield blocker(
            _STOPS_ON_ARMING.format(sid=sid, state=resource.state), advice.format(sid=sid, vmid=str(guest.id))
        )


def report_failure(result: Report, args: AddArgs | SetArgs, before: Facts, after: Facts) -> Report:
    """Adapt the report for a failed step. Force is offered if the shutdown has left the guest running."""
    if after.approved.get(NEVER_RAN_KEY):
        return as_failure_report(result)
    planned, guest = _guest_to_stop(args, before), after.guest(args.sid)
    config = after.service_config(args.sid)
    if planned is None or guest is None or (config and config.state == "stopped"):
        return as_failure_report(result)
    if guest.node != planned.node or guest.lock or not (guest.is_running and after.may_run(guest)):
        return as_failure_report(result)
    offer = power.offer_force(service_id(guest), f"guest shutdown {guest.id} --force")
    return replace(result, level=Severity.WARNING, headline=offer.text, findings=(offer, *result.findings))


_SHUTS_DOWN = Text(
    "{sid} is shut down first. If it does not shut down within {seconds} s, the run fails; it is not powered off",
    code="ha.clean-shutdown",
    traits=FindingTrait.DOWNTIME,
)
_OUT_OF_REACH = Text(
    "The bot cannot run commands on {node}, so {sid} cannot be shut down cleanly", code="ha.guest-out-of-reach"
)
_DISARMED = Text("HA is disarmed and holds {sid}, so the VM cannot be shut down cleanly", code="ha.holds-guest")
_BUSY = Text(
    "HA is still working on {sid} (state: {state}), so the VM cannot be shut down cleanly", code="ha.guest-busy"
)
_CANNOT_SHUT_DOWN = Text("{sid} cannot shut down cleanly in its current state: {state}", code="ha.cannot-shut-down")
_STOPS_ON_ARMING = Text(
    "{sid} is running, but its requested state is {state}. HA would power it off if it took over 60 s to shut down",
    code="ha.arming-stops-guest",
)
_SHUT_DOWN_FIRST = Text(
    "To keep it running: `ha set {sid} --state started`. Or shut it down first: {suggestion}"
).suggest("guest shutdown {vmid}")
_RELEASE_FIRST = Text("Shut it down from inside the guest first. To keep it running: {suggestion}").suggest(
    "ha set {sid} --state started"
)
