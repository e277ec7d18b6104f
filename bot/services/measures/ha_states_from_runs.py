"""Which temporary HA states a request may have left behind.

Only a step that the bot saw succeed has surely restored its state. The approvers' answer on a lost step does not
count, because neither "ran" nor "did not run" describes half a step.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace

from bot.approvals.request import BUSY, NEVER_RAN, Progress, Request, State, StepRun
from bot.cluster.ha.config import IGNORED
from bot.cluster.measures import OpenMeasures, Origin, TemporaryHaState
from bot.core.action import Step
from bot.core.step_intents import ForceOff, ResetVm, RollBackGuest, SetHaState, ShutDownGuest, TimedForce

HA_ACTIONS = frozenset({"guest", "ha", "poweroff", "reboot", "update"})
_Entries = dict[str, TemporaryHaState]


def apply_ha_steps(measures: OpenMeasures, request: Request, unmanaged: Mapping[str, str]) -> OpenMeasures:
    """Apply all steps so far. This is repeated until the request has ended. `unmanaged` is from the baseline."""
    entries = {entry.sid: entry for entry in release_ha_states(measures, {request.id}).ha_states}
    for run in request.steps:
        step = request.plan.steps[run.number]
        if run.progress is Progress.DONE:
            _apply_success(entries, step, run)
        entry = _read_step(request, run)
        if entry is None:
            continue
        earlier = entries.get(entry.sid)
        needs_further_step = isinstance(step.intent, SetHaState)
        is_restored = run.progress is Progress.DONE and not needs_further_step
        if is_restored or run.progress in NEVER_RAN:
            if earlier and earlier.origin.request == request.id:
                del entries[entry.sid]
            continue
        opened = _merge(earlier, entry) if earlier else _without_chosen_state(entry, unmanaged.get(entry.sid, ""))
        if opened:
            held_by = request.id if request.state in BUSY else ""
            entries[entry.sid] = replace(opened, held_by=held_by, is_step_running=request.state is State.RUNNING)
    return replace(measures, ha_states=tuple(entries.values()))


def release_ha_states(measures: OpenMeasures, request_ids: Collection[str]) -> OpenMeasures:
    """Let observations end the entries that these requests hold."""
    entries = (
        replace(entry, held_by="", is_step_running=False) if entry.held_by in request_ids else entry
        for entry in measures.ha_states
    )
    return replace(measures, ha_states=tuple(entries))


def _apply_success(entries: _Entries, step: Step, run: StepRun) -> None:
    match step.intent:
        case SetHaState(sid, state) if state != "disabled":  # a person has chosen it
            # A forced stop can follow this step while the rest of its list is still running.
            is_newer = sid in entries and run.finished_us and entries[sid].origin.at_us > run.finished_us
            if not is_newer:
                entries.pop(sid, None)
        case RollBackGuest(vmid):
            for sid, entry in entries.items():
                if entry.guest == vmid:
                    entries[sid] = replace(entry, snapshot="", is_half_rolled_back=False)


def _read_step(request: Request, run: StepRun) -> TemporaryHaState | None:
    """Return the entry for a step that changes an HA state temporarily."""
    plan = request.plan
    step = plan.steps[run.number]
    origin = Origin(run.started_us or request.created_us, request.id)
    match step.intent:
        case SetHaState(sid, "disabled"):  # to clear an error, before the step that sets the new state
            should_run = any(other.intent == SetHaState(sid, "started") for other in plan.steps)
            return TemporaryHaState(origin, sid, step.on, ("disabled",), should_run=should_run)
        case ShutDownGuest(sid=sid, restarts=restarts) | TimedForce(sid=sid, restarts=restarts) if sid:
            starts_again = restarts or plan.action not in {"guest", "ha"}
            return TemporaryHaState(origin, sid, step.on, (IGNORED,), should_run=starts_again)
        case ForceOff(sid=sid) if sid:
            return TemporaryHaState(origin, sid, step.on, ("disabled", IGNORED))
        case ResetVm(sid=sid) if sid:
            return TemporaryHaState(origin, sid, step.on, ("disabled", IGNORED), should_run=True)
        case RollBackGuest(sid=sid, snapshot=snapshot) as rollback if sid:
            restarts = rollback.runs_before and rollback.runs_after  # with `--accept no-start`, `stopped` is the goal
            states = ["stopped"] if restarts else []
            if rollback.resumes_ha_guest:
                states.append(IGNORED)
            return TemporaryHaState(origin, sid, step.on, tuple(states), should_run=restarts, snapshot=snapshot)
    return None


def _without_chosen_state(entry: TemporaryHaState, chosen: str) -> TemporaryHaState | None:
    """Leave out the state that a person had set before the step. No step touches a resource that is ignored."""
    if chosen == IGNORED:
        return None
    return replace(entry, states=tuple(state for state in entry.states if state != chosen))


def _merge(earlier: TemporaryHaState, later: TemporaryHaState) -> TemporaryHaState:
    """Keep the goal of the first request, since the second found the guest as the first had left it."""
    if earlier.origin.request == later.origin.request:
        return earlier
    states = tuple(sorted({*earlier.states, *later.states}))
    return replace(earlier, states=states, snapshot=later.snapshot or earlier.snapshot)
