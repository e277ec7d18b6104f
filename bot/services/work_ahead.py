"""List the guest changes that are running or queued, for the plans and reports that come after them."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.approvals.repository import QueueEntry, RequestRepository
from bot.approvals.request import BUSY, NEVER_RAN, Progress, Request, State, StepRun
from bot.cluster.work import GuestChange, Stage, Work
from bot.services.own_work import load_work, steps_by_guest

_MAX_REQUESTS = 1000
_GOING_WELL = frozenset({Progress.TODO, Progress.STARTED, Progress.DONE})


def load_work_ahead(requests: RequestRepository, cluster: str, read_us: int | None) -> Work:
    """Return the bot's runs, with the changes to guests in the order in which they take effect."""
    work = load_work(requests, cluster, read_us)
    queue = requests.find({*BUSY, State.APPROVED}, cluster=cluster, limit=_MAX_REQUESTS)
    guest_requests = sorted((request for request in queue if request.plan.action == "guest"), key=_order)
    return replace(work, changes=tuple(change for request in guest_requests for change in _list_changes(request)))


def _order(request: Request) -> tuple[object, ...]:
    entry = QueueEntry.of(request)
    return request.state is State.APPROVED, not entry.is_urgent, entry.approval_order


def _list_changes(request: Request) -> Iterator[GuestChange]:
    plan = request.plan
    for guest, steps in steps_by_guest(request):
        if stage := _find_stage(request, steps):
            yield GuestChange(
                request.id,
                request.plan_hash,
                plan.summary,
                plan.subcommand,
                plan.guest_effect,
                stage,
                vmid=guest.vmid,
                node=guest.node,
                target=guest.target or "",
                is_ha=guest.is_ha,
                snapshot=guest.snapshot,
            )


def _find_stage(request: Request, steps: Sequence[StepRun]) -> Stage | None:
    """Return None if the guest's steps have failed, or will not be sent."""
    progress = {run.progress for run in steps}
    if request.state is State.INDETERMINATE:
        return None if progress <= {*NEVER_RAN, Progress.DONE} else Stage.UNKNOWN
    if not progress <= _GOING_WELL:
        return None
    if progress <= {Progress.TODO}:
        return Stage.QUEUED
    return Stage.DONE if progress == {Progress.DONE} else Stage.RUNNING
