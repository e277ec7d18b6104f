"""Supersede the pending requests that a run has made stale, so that nobody approves them in vain."""

from collections.abc import Callable
from contextlib import suppress

import structlog

from bot.approvals.repository import RequestRepository, RequestUpdate
from bot.approvals.request import Request, State, Transition, Trigger
from bot.approvals.staleness import stale_reason
from bot.commands.processor import CommandProcessor
from bot.core.claims import conflicts
from bot.core.i18n import UserError
from bot.services.execution.failed_saves import find_failed_save
from bot.services.execution.polling import Sleep
from bot.services.execution.turns import is_behind_run
from bot.services.execution.unprotected_disks import with_disk_warning
from bot.services.periodic import ShutdownRequestedError

log = structlog.get_logger()
_MAX_RECHECKED = 10_000


def recheck_pending(
    requests: RequestRepository,
    processor: CommandProcessor,
    run: Request,
    sleep: Sleep,
    on_stale: Callable[[Request], None],
) -> None:
    """Recheck the pending requests that conflict with a run that has ended.

    Call this outside any lock, since nodes may be slow. A request that cannot be checked now is skipped, because
    it is checked again before it runs.
    """
    with suppress(ShutdownRequestedError):
        for request in requests.find({State.PENDING}, cluster=run.cluster, limit=_MAX_RECHECKED):
            sleep(0)  # raises if the bot is shutting down
            if request.is_rollout:
                continue  # its scope allows for drift, and is checked node by node
            if not conflicts(run.plan.claims, request.plan.claims):
                continue
            try:
                _recheck(requests, processor, request, on_stale)
            except UserError as error:
                log.info("cannot recheck a queued request", request_id=request.id, reason=str(error))
            except Exception:
                log.exception("cannot recheck a queued request", request_id=request.id)


def _recheck(
    requests: RequestRepository, processor: CommandProcessor, request: Request, on_stale: Callable[[Request], None]
) -> None:
    if is_behind_run(requests, request):
        return
    stale = find_failed_save(requests, request)
    if stale is None:
        replanned = processor.replanner.replan(request.plan, request.requirements)
        stale = stale_reason(request.plan, replanned.plan)
    if stale is None:
        return
    if is_behind_run(requests, request):
        return  # a run has begun during the reads, which may have seen its passing locks
    reason = with_disk_warning(stale, requests, request)

    def edit(current: Request, _at_us: int) -> RequestUpdate | None:
        if current.state is not State.PENDING:
            return None
        return RequestUpdate(moved=Transition(Trigger.SUPERSEDE, reason))

    on_stale(requests.change(request.id, edit))
