"""Tell the report of a guest change which emergencies have come after it, so that it neither blames nor undoes them."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace

from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State
from bot.cluster.changes.approved_guests import (
    EMERGENCIES_KEY,
    FINISHED_KEY,
    LIST_KEY,
    ApprovedGuest,
    Emergency,
    EmergencyType,
    split_preconditions,
)
from bot.cluster.work import Run
from bot.core.action import Json
from bot.core.claims import ClaimType, guest_key
from bot.core.plan import Plan
from bot.services.own_work import describe_run, load_work

_TYPES = {
    ("guest", "shutdown"): EmergencyType.STOP,
    ("guest", "reboot"): EmergencyType.RESET,
    ("recover", "recover"): EmergencyType.RECOVERY,
    ("power", "off"): EmergencyType.POWER_CUT,
    ("power", "cycle"): EmergencyType.POWER_CUT,
}


def with_later_emergencies(plan: Plan, request: Request, requests: RequestRepository) -> Plan:
    """Return the plan for a report on `request`. Raise `UserError` if the database fails."""
    if plan.action != "guest":
        return plan
    own = describe_run(request)
    urgent = _find_urgent_runs(requests, request.cluster, own)
    if not urgent:
        return plan
    guests: list[dict[str, Json]] = []
    for stored in split_preconditions(plan.preconditions):
        guest = ApprovedGuest.from_stored(stored)
        is_finished = _has_finished(own, guest)
        node = guest.target if is_finished and guest.target else guest.node
        emergencies: list[Json] = [asdict(emergency) for emergency in _find_emergencies(urgent, guest, node)]
        guests.append({**stored, FINISHED_KEY: is_finished, EMERGENCIES_KEY: emergencies})
    if LIST_KEY in plan.preconditions:
        return replace(plan, preconditions={**plan.preconditions, LIST_KEY: [*guests]})
    return replace(plan, preconditions=guests[0])


def _find_urgent_runs(requests: RequestRepository, cluster: str, own: Run) -> list[Run]:
    """Include the approved ones, because an emergency stops a run before its own first step."""
    # In this order, so that one that is claimed between the queries is not missed.
    approved = {request.id: describe_run(request) for request in requests.find({State.APPROVED}, cluster=cluster)}
    claimed = {}
    for run in load_work(requests, cluster, own.started_us).runs:
        is_later = run.started_us > own.started_us if run.nodes else not run.has_ended
        if is_later and run.request != own.request:
            claimed[run.request] = run
    return [run for run in (approved | claimed).values() if run.claims and run.claims.is_urgent]


def _has_finished(own: Run, guest: ApprovedGuest) -> bool:
    works = [work for work in own.guests if work.vmid == guest.vmid and work.is_on(guest.node)]
    return any(work.snapshot == guest.snapshot and work.ended_us is not None and not work.has_failed for work in works)


def _find_emergencies(urgent: Sequence[Run], guest: ApprovedGuest, node: str) -> Iterator[Emergency]:
    """Yield those that concern the guest on `node`, or a guest that HA moves along with it."""
    for run in urgent:
        type_ = _TYPES.get((run.action, run.subcommand))
        if type_ is None:  # `expected` and `power on` change no guest
            continue
        for vmid in (guest.vmid, *guest.partners):
            if _has_acted(run, vmid, node):
                yield Emergency(run.request, run.line, type_, vmid, has_acted=True)
            elif _may_act(run, vmid, node):
                yield Emergency(run.request, run.line, type_, vmid, has_acted=False)


def _has_acted(run: Run, vmid: int, node: str) -> bool:
    if run.claims and run.claims.type is ClaimType.FORCE:
        return any(work.vmid == vmid and work.is_on(node) for work in run.guests)
    return bool(run.nodes) and _may_act(run, vmid, node)


def _may_act(run: Run, vmid: int, node: str) -> bool:
    if run.claims is None:
        return False
    if run.claims.type is ClaimType.EMERGENCY:
        return node in run.claims.nodes
    is_open = not (run.has_ended and run.nodes)  # a request that is only approved also counts as ended
    return is_open and any(step.guest in {guest_key(vmid), guest_key(vmid, node)} for step in run.claims.steps)
