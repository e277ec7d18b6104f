"""Describe what the bot's requests are doing to guests and nodes, for `bot.cluster.work`."""

from collections.abc import Iterator, Sequence

from bot.approvals.repository import QueueEntry, RequestRepository
from bot.approvals.request import BUSY, NEVER_RAN, OPEN, Progress, Request, State, StepRun
from bot.cluster.changes.approved_guests import ApprovedGuest, ApprovedGuests
from bot.cluster.operations.moved_guests import find_moved_guests
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.run_record import record_path
from bot.cluster.work import LAG_S, GuestWork, Operation, Run, Work
from bot.core.plan import Plan
from bot.core.supplied_facts import ClaimedVmids
from bot.core.units import SECOND_US
from bot.services.execution.background import find_tasks

_MAX_UNFINISHED = 1000
_IN_PROGRESS = frozenset({Progress.STARTED, Progress.UNKNOWN})
_OPERATIONS = {
    "snapshot": Operation.SNAPSHOT,
    "delsnapshot": Operation.DELETION,
    "rollback": Operation.ROLLBACK,
    "migrate": Operation.MIGRATION,
    "restore": Operation.RESTORE,
}


def load_work(requests: RequestRepository, cluster: str, read_us: int | None) -> Work:
    """Return the runs that reads made since `read_us`, or now, can show. Raise `UserError` if the database fails."""
    since_us = (read_us or requests.clock_us()) - LAG_S * SECOND_US
    # In this order, so that a run that ends between the queries is not missed.
    unfinished = requests.find(BUSY, cluster=cluster, limit=_MAX_UNFINISHED)
    ended = requests.ran_since(cluster, since_us)
    for newest in requests.find({State.SUCCEEDED}, cluster=cluster, limit=1):  # `ran_since` omits a rollout's nodes
        if (newest.ended_us or 0) >= since_us:
            ended.append(newest)
    by_id = {request.id: request for request in (*unfinished, *ended)}
    runs = sorted(map(describe_run, by_id.values()), key=lambda run: (run.started_us, run.request))
    return Work(tuple(runs), since_us)


def load_claimed_vmids(requests: RequestRepository, cluster: str) -> ClaimedVmids:
    open_requests = requests.find(OPEN, cluster=cluster, limit=_MAX_UNFINISHED)
    return ClaimedVmids(vmid for request in open_requests for vmid in request.plan.effects.guests)


def describe_run(request: Request) -> Run:
    plan = request.plan
    entry = QueueEntry.of(request)
    begun = [plan.steps[run.number] for run in request.steps if run.progress not in NEVER_RAN]
    nodes = {node for step in begun for node in (step.on, *step.disrupts)}
    guests = _describe_guests(request) if plan.action == "guest" else _describe_drain(request)
    return Run(
        request.id,
        plan.summary,
        line=plan.line,
        action=plan.action,
        subcommand=plan.subcommand,
        started_us=(request.steps[0].started_us or 0) if request.steps else 0,
        is_unknown=request.state is State.INDETERMINATE,
        is_background=request.is_background,
        has_ended=request.state not in BUSY,
        guests=tuple(guests),
        nodes=frozenset(nodes),
        serviced_nodes=find_serviced_nodes(plan),
        claims=entry.claims,
        step=plan.steps[min(entry.started_steps)] if entry.started_steps else None,
    )


def find_serviced_nodes(plan: Plan) -> frozenset[str]:
    """Return the nodes whose run record the plan writes or clears. After a recovery, `return` has none to clear."""
    nodes = set()
    for step in plan.steps:
        for file in step.key_files:
            node = file.removeprefix(f"{NODES_DIR}/").partition("/")[0]
            if file == record_path(node):
                nodes.add(node)
    if plan.action == "return" and "node" in plan.preconditions:
        nodes.add(str(plan.preconditions["node"]))
    return frozenset(nodes)


def _describe_drain(request: Request) -> Iterator[GuestWork]:
    """Count every guest for the whole run, because HA chooses when it moves which."""
    if not request.may_have_begun:
        return
    has_ended = request.state not in BUSY
    for vmid in sorted(find_moved_guests(request.plan)):
        yield GuestWork(
            vmid,
            Operation.MIGRATION,
            ended_us=(request.ended_us or 0) if has_ended else None,
            has_failed=has_ended and request.state is not State.SUCCEEDED,
        )


def _describe_guests(request: Request) -> Iterator[GuestWork]:
    """Of several deletions for one guest, describe only the latest: any lock that the guest has is that one's."""
    latest = {}
    for guest, steps in steps_by_guest(request):
        if begun := [run for run in steps if run.progress not in NEVER_RAN]:
            latest[guest.node, guest.vmid] = guest, steps, begun
    for guest, steps, begun in latest.values():
        is_active = _is_active(request, steps)
        ended_us = None if is_active else max(run.finished_us or 0 for run in begun)
        has_failed = not is_active and any(run.progress is not Progress.DONE for run in steps)
        operation = _choose_operation(request.plan.subcommand, guest)
        nodes = frozenset(filter(None, (guest.node, guest.target)))
        yield GuestWork(guest.vmid, operation, nodes, guest.status, ended_us, has_failed, guest.snapshot)
        for vmid, runs in guest.partners.items():
            yield GuestWork(vmid, operation, nodes, "running" if runs else "stopped", ended_us, has_failed)


def steps_by_guest(request: Request) -> Iterator[tuple[ApprovedGuest, Sequence[StepRun]]]:
    """Yield each guest with its steps. The guests of a list take turns, but those of a backup share their node's."""
    plan = request.plan
    first = 0
    for guest in ApprovedGuests.from_stored(plan.preconditions).guests:
        if plan.subcommand == "backup":
            yield guest, [run for run in request.steps if plan.steps[run.number].on == guest.node]
        else:
            count = guest.step_count or len(plan.steps)
            yield guest, request.steps[first : first + count]
            first += count


def _is_active(request: Request, steps: Sequence[StepRun]) -> bool:
    if request.state not in BUSY:
        return False
    if any(run.progress in _IN_PROGRESS for run in steps):
        return True
    unsent = {run.number for run in steps if run.progress is Progress.TODO}
    if request.state is State.INDETERMINATE:  # it sends no further step, but a task that it has started goes on
        return not unsent.isdisjoint(find_tasks(request))
    return bool(unsent) and all(run.progress in {Progress.TODO, Progress.DONE} for run in steps)


def _choose_operation(subcommand: str, guest: ApprovedGuest) -> Operation:
    if subcommand == "backup":
        return Operation.CONTAINER_BACKUP if guest.kind == LXC else Operation.VM_BACKUP
    return _OPERATIONS.get(subcommand, Operation.POWER)
