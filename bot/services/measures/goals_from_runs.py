"""What an ended request leaves to be known about whether its guests should run."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions import recover
from bot.approvals.request import BUSY, NEVER_RAN, Request, State
from bot.cluster.measures import GuestGoal, OpenMeasures, Origin
from bot.commands.syntax.parser import parse
from bot.core.action import Step
from bot.core.names import NodeName
from bot.core.step_intents import MigrateGuest, MigrationMode, RecoverGuest, ReturnGuest, StartGuests
from bot.services.own_work import steps_by_guest

GOAL_ACTIONS = frozenset({"evacuate", "guest", "poweroff", "reboot", "recover", "return", "update"})
_RESTARTING = frozenset({"backup", "migrate", "reboot", "rollback"})
_SWITCHING = frozenset({"reboot", "shutdown", "start"})


def apply_goals(measures: OpenMeasures, request: Request) -> OpenMeasures:
    """Add the guests that the request may have left down, and drop those that it has started or shut down."""
    if request.state in BUSY or request.plan.action not in GOAL_ACTIONS or not request.may_have_begun:
        return measures
    if request.plan.action == "guest":
        new = [*_from_guest_change(request)]
    elif request.plan.action == "recover":
        new = [*_from_recovery(request)]
    else:
        new = [*_from_node_change(request)]
    replaced = {*(goal.guest for goal in new), *_list_switched(request)}
    kept = (goal for goal in measures.guest_goals if goal.guest not in replaced)
    return replace(measures, guest_goals=(*kept, *new))


def _list_switched(request: Request) -> Iterator[int]:
    if request.plan.action == "guest" and request.plan.subcommand in _SWITCHING and request.state is State.SUCCEEDED:
        yield from (guest.vmid for guest, _ in steps_by_guest(request))


def _from_guest_change(request: Request) -> Iterator[GuestGoal]:
    if request.state is State.SUCCEEDED or request.plan.subcommand not in _RESTARTING:
        return
    for guest, runs in steps_by_guest(request):
        begun = [run for run in runs if run.progress not in NEVER_RAN]
        is_restart_planned = guest.status == "running" and guest.start_repairs is None
        if not begun or not is_restart_planned or guest.is_ha:
            continue
        goal = _build_goal(request, guest.vmid, guest.node)
        if request.plan.subcommand != "rollback":  # which stops the guest with a task of its own
            goal = replace(goal, origin=Origin(begun[0].started_us or request.created_us, request.id))
        yield goal


def _from_recovery(request: Request) -> Iterator[GuestGoal]:
    """Count a guest that `--start` leaves out as meant to be off."""
    plan = request.plan
    args = parse(plan.line, {"recover": recover.ACTION}).args
    for run in request.steps:
        step = plan.steps[run.number]
        match step.intent:
            case StartGuests(vmids) if request.state is not State.SUCCEEDED:
                yield from (_build_goal(request, vmid, step.on) for vmid in vmids)
            case RecoverGuest(moved):
                if run.progress not in NEVER_RAN and not args.starts(moved, by_default=True):
                    yield replace(_build_goal(request, moved, step.on), should_run=False)


def _from_node_change(request: Request) -> Iterator[GuestGoal]:
    """Leave the guests that the run has not reached to its own record, from which `return` starts them."""
    if request.state is State.SUCCEEDED:
        return
    for run in request.steps:
        step = request.plan.steps[run.number]
        if run.progress not in NEVER_RAN:
            yield from (_build_goal(request, vmid, step.on) for vmid in _list_started_or_moved(step))


def _list_started_or_moved(step: Step) -> tuple[int, ...]:
    """Return the guests that should run after the step."""
    match step.intent:
        case MigrateGuest(vmid, mode) | ReturnGuest(vmid, mode) if mode is not MigrationMode.OFFLINE:
            return (vmid,)
        case StartGuests(vmids):
            return vmids
    return ()


def _build_goal(request: Request, vmid: int, node: str) -> GuestGoal:
    ended_us = request.ended_us or request.created_us
    return GuestGoal(Origin(ended_us, request.id), vmid, NodeName(node), ended_us)
