"""Keep a rollback or a snapshot's deletion from running once the backup or snapshot ahead of it has come to nothing."""

from bot.approvals.labels import STATE_LABELS
from bot.approvals.repository import QueueEntry, RequestRepository
from bot.approvals.request import BUSY, Progress, Request, State
from bot.cluster.changes.approved_guests import ApprovedGuest, ApprovedGuests
from bot.core.claims import guest_key
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.services.execution.task_results import with_task_results
from bot.services.own_work import steps_by_guest

_DISCARDING = frozenset({"rollback", "delsnapshot"})
_MAX_QUEUED = 1000


def find_failed_save(requests: RequestRepository, request: Request) -> Text | None:
    """Return why the request must not discard data, if a request ahead of it was meant to save that data first.

    A save that has yet to end is no reason. The queue makes the request wait for it, and this is asked again.
    """
    if request.plan.action != "guest" or request.plan.subcommand not in _DISCARDING:
        return None
    earlier = _find_earlier_requests(requests, request)
    for guest in _list_guests(request.plan):
        for subcommand, reason in _REASONS.items():
            last_save = _find_last_save(earlier, subcommand, request, guest.vmid)
            if last_save and _has_failed(*last_save):
                save, _ = last_save
                return reason.format(id=save.id, state=STATE_LABELS[save.state], vmid=str(guest.vmid))
    return None


def _find_earlier_requests(requests: RequestRepository, request: Request) -> list[Request]:
    """Return the requests that were approved before this one, and had not ended when it was made. The last is first."""
    # In this order, so that a request that ends between the queries is not missed.
    queued = requests.find({State.APPROVED, *BUSY}, cluster=request.cluster, limit=_MAX_QUEUED)
    ended = requests.ended_since(request.cluster, request.created_us)
    own_order = QueueEntry.of(request).approval_order
    earlier = {}
    for other in (*queued, *ended):
        if other.approved_us is not None and QueueEntry.of(other).approval_order < own_order:
            earlier[other.id] = other
    return sorted(earlier.values(), key=lambda other: QueueEntry.of(other).approval_order, reverse=True)


def _find_last_save(
    earlier: list[Request], subcommand: str, request: Request, vmid: int
) -> tuple[Request, ApprovedGuest] | None:
    """Return the last backup, or the last snapshot, of the guest. A repetition makes up for one that has failed."""
    own_guests = QueueEntry.of(request).guests
    for other in earlier:
        if other.plan.action != "guest" or other.plan.subcommand != subcommand:
            continue
        for guest in _list_guests(other.plan):
            if guest.vmid == vmid and _list_keys(guest) & own_guests:
                return other, guest
    return None


def _has_failed(save: Request, guest: ApprovedGuest) -> bool:
    if save.state is State.SUCCEEDED or _may_still_save(save, guest):
        return False
    if not _has_finished(save, guest):
        return True
    # If every guest's work has finished, the request has failed because the cluster does not show the result.
    return save.state is State.FAILED and all(_has_finished(save, other) for other in _list_guests(save.plan))


def _may_still_save(save: Request, guest: ApprovedGuest) -> bool:
    """Leave out a backup that goes on only on other nodes, because the queue no longer waits for it."""
    claims = QueueEntry.of(save).claims
    if not (save.is_open and save.is_background and claims):
        return save.is_open
    return any(step.guest in _list_keys(guest) for step in claims.steps)


def _has_finished(save: Request, guest: ApprovedGuest) -> bool:
    if save.plan.subcommand == "backup":
        tasks = ApprovedGuests.from_stored(with_task_results(save).preconditions).backup_tasks
        return guest.node in tasks and tasks[guest.node].has_finished(guest.vmid)
    # People can confirm a step with an unknown outcome.
    finished = {Progress.DONE, Progress.UNKNOWN} if save.did else {Progress.DONE}
    for listed, steps in steps_by_guest(save):
        if listed == guest:
            return all(step.progress in finished for step in steps)
    return False


def _list_guests(plan: Plan) -> tuple[ApprovedGuest, ...]:
    return ApprovedGuests.from_stored(plan.preconditions).guests


def _list_keys(guest: ApprovedGuest) -> set[str]:
    """Name the guest in both ways, since its node may be a host outside a cluster."""
    return {guest_key(guest.vmid), guest_key(guest.vmid, guest.node)}


_REASONS = {
    "backup": Text(
        "Request {id} ({state}) was to back up guest {vmid} first, but that backup is not confirmed. "
        "This change discards data. Back up the guest if needed, then submit the change again",
        code="request.backup-ahead-failed",
    ),
    "snapshot": Text(
        "Request {id} ({state}) was to take a snapshot of guest {vmid} first, but that snapshot is not confirmed. "
        "This change discards data. Take a snapshot if needed, then submit the change again",
        code="request.snapshot-ahead-failed",
    ),
}
