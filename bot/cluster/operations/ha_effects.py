"""Read from a plan's steps what they ask of HA, and check what HA does to other guests as a result."""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import wraps
from typing import Protocol

from bot.cluster.changes import guards
from bot.cluster.ha.config import IGNORED
from bot.cluster.ha.requests import Arm, Boot, HaRequest, Migrate, Remove, SetMaintenance, SetState, WaitForHa
from bot.cluster.operations.disk_copies import plan_copies
from bot.cluster.placement.ha_reactions import (
    check_reactions,
    find_running_arrivals,
    find_unplanned_arrivals,
    may_react,
)
from bot.cluster.placement.model import ClusterModel
from bot.cluster.quorum.views import ClusterViews
from bot.core import overrides
from bot.core import step_intents as intents
from bot.core.action import Finding, Step, Subcommand
from bot.core.bmc import powered_on
from bot.core.names import NodeName


class _HaView(Protocol):
    """The facts of a change, as far as HA's reaction depends on them."""

    @property
    def model(self) -> ClusterModel: ...
    @property
    def views(self) -> ClusterViews: ...
    @property
    def protected(self) -> Collection[int]: ...


def with_ha_effects[A, F](
    subcommand: Subcommand[A, F], command: str, view: Callable[[A, F], _HaView]
) -> Subcommand[A, F]:
    """Extend the check and the steps of a change. `command` is how it is typed, for the offer of `--accept`."""
    change = subcommand.change
    if change is None:
        raise TypeError(f"{command} changes nothing")

    @wraps(change.check)
    def check(args: A, facts: F) -> list[Finding]:
        findings = change.check(args, facts)
        if _is_refused_for_good(findings):
            return findings
        effects = check_ha_effects(view(args, facts), findings, lambda: change.plan(args, facts))
        if not (hasattr(args, "accept") and any(effect.blocks for effect in effects)):
            return [*findings, *effects]
        without_offer = (finding for finding in findings if finding.code != overrides.CAN_ACCEPT.code)
        return overrides.with_offer([*without_offer, *effects], command, args)

    @wraps(change.plan)
    def plan(args: A, facts: F) -> tuple[Step, ...]:
        return _with_room_checks(view(args, facts), tuple(change.plan(args, facts)), getattr(args, "accept", None))

    return replace(subcommand, change=replace(change, check=check, plan=plan))


def _with_room_checks(
    facts: _HaView, steps: tuple[Step, ...], accept: overrides.AcceptedRisks | None
) -> tuple[Step, ...]:
    """Measure the pools to which HA may copy disks: before the first step that asks anything of it, and at the end."""
    asking = [at for at, step in enumerate(steps) if read_ha_requests([step]) and not (step.wait or step.on_bmc)]
    if not (asking and may_react(facts.model.ha)):
        return steps
    requests = read_ha_requests(steps)
    copies = plan_copies(facts.model, find_unplanned_arrivals(facts.model, _online_nodes(facts), requests), accept)
    first = steps[asking[0]]
    if lines := copies.guard_lines():
        first = replace(first, guard=guards.extend_guard(first.guard, *lines))
    changed = {request.sid for request in requests if isinstance(request, SetState | Remove)}
    checks = (replace(step, phase=steps[-1].phase) for step in copies.check_steps_after_ha(first.on, changed))
    return (*steps[: asking[0]], first, *steps[asking[0] + 1 :], *checks)


def check_ha_effects(facts: _HaView, findings: Sequence[Finding], plan: Callable[[], Iterable[Step]]) -> list[Finding]:
    """Return what the change's own `findings` lack."""
    if not may_react(facts.model.ha) or _is_refused_for_good(findings):
        return []
    requests = read_ha_requests(plan())
    return check_reactions(facts.model, _online_nodes(facts), requests, facts.protected, findings) if requests else []


def forecast_ha_arrivals(facts: _HaView, steps: Iterable[Step]) -> set[tuple[str, int]]:
    """Return the node and VMID of each guest that HA's rules may take elsewhere to run, because of the steps."""
    requests = read_ha_requests(steps) if may_react(facts.model.ha) else []
    return find_running_arrivals(facts.model, _online_nodes(facts), requests) if requests else set()


def read_ha_requests(steps: Iterable[Step]) -> list[HaRequest]:
    return [request for step in steps for request in _read_requests(step)]


def _online_nodes(facts: _HaView) -> list[NodeName]:
    return [node for node in facts.views.ids if facts.views.online(node)]


def _is_refused_for_good(findings: Iterable[Finding]) -> bool:
    """Such a change has no steps. One that `--accept` would allow does, and its offer must cover HA's moves too."""
    return any(finding.blocks and not finding.override for finding in findings)


def _read_requests(step: Step) -> Iterator[HaRequest]:
    yield from map(Boot, powered_on([step]))
    match step.intent:
        case intents.AddToHa(sid, state) | intents.SetHaState(sid, state):
            yield SetState(sid, state)
        case intents.StartByHa(sids):
            yield from (SetState(sid, "started") for sid in sids)
        case intents.RemoveFromHa(sid):
            yield Remove(sid)
        case intents.MigrateByHa(sids, target):
            yield from (Migrate(sid, target) for sid in sids)
        case intents.SetHaMaintenance(node, is_on):
            yield SetMaintenance(node, is_on)
        case intents.ArmHa():
            yield Arm()
        case intents.AwaitHa(sids, source, target):
            yield WaitForHa(sids, source, target)
        case intent:
            yield from _read_power_change(intent)


def _read_power_change(intent: intents.StepIntent | None) -> Iterator[HaRequest]:
    match intent:
        case intents.ShutDownGuest(sid=sid, restarts=restarts) | intents.TimedForce(sid=sid, restarts=restarts) if sid:
            yield from _release(sid, "started" if restarts else "stopped")
        case intents.ForceOff(sid=sid) if sid:
            yield from _release(sid, "stopped")
        case intents.ResetVm(sid=sid) if sid:
            yield from _release(sid, "started")
        case intents.RollBackGuest(sid=sid, runs_after=runs_after) if sid:
            final_state = "started" if runs_after else "stopped"
            yield from (SetState(sid, "stopped"), WaitForHa((sid,)), SetState(sid, final_state))


def _release(sid: str, state: str) -> tuple[HaRequest, ...]:
    """HA ignores the resource while a script acts on it, and then takes it back in `state`."""
    return SetState(sid, IGNORED), WaitForHa((sid,)), SetState(sid, state)
