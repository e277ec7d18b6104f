"""The runner's `RunSupport`: the checks, wording and follow-up that need to know Proxmox."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from bot.approvals.repository import CorruptRequestError, RequestRepository
from bot.approvals.request import Request
from bot.commands.processor import CommandProcessor
from bot.core.i18n import Text, UserError
from bot.services.execution.failed_saves import find_failed_save
from bot.services.execution.finisher import Finisher
from bot.services.execution.pending_requests import recheck_pending
from bot.services.execution.polling import Sleep
from bot.services.execution.restored_ha_states import observe_ha_states
from bot.services.execution.run_store import RunStore
from bot.services.execution.runner import SupportFactory
from bot.services.execution.slow_steps import SlowStepWatch
from bot.services.execution.unprotected_disks import report_unprotected, with_disk_warning
from bot.services.measures.record import load_record
from bot.services.waits.expiry import explain_missed_start


def support_for(processor: CommandProcessor) -> SupportFactory:
    return partial(ClusterSupport, processor)


@dataclass(frozen=True)
class ClusterSupport:
    """`RunSupport` describes the methods."""

    processor: CommandProcessor
    store: RunStore
    sleep: Sleep

    @property
    def finisher(self) -> Finisher:
        return Finisher(self._requests, self.store, self.processor, self.store.step_monitor, self.sleep)

    def find_failed_save(self, request: Request) -> Text | None:
        return find_failed_save(self._requests, request)

    def has_node_failed(self, request: Request, number: int) -> bool:
        """Return whether guests were recovered from the node during this run. Silence alone proves nothing."""
        measures = load_record(self._requests, request.cluster).measures
        recovered = measures.recovered_from(request.plan.steps[number].on)
        return any(entry.origin.at_us >= (request.steps[0].started_us or 0) for entry in recovered)

    def explain_stale(self, request: Request, reason: Text) -> Text:
        return with_disk_warning(reason, self._requests, request)

    def explain_missed_start(self, request: Request) -> Text | None:
        return explain_missed_start(self._requests, request)

    def watch_step(self, request: Request, number: int, due_us: float) -> Callable[[str], None]:
        return SlowStepWatch(self.store, request, number, self.store.step_monitor.now_us, due_us).on_output

    def warn_of_disks(self, request: Request) -> None:
        if request.is_open:
            return
        report = report_unprotected(self._requests, self.processor, request)
        if report:
            self.store.post(request, report)

    def follow_up(self, request: Request, ended: Request) -> None:
        self.finisher.after_run(ended, partial(self._follow_up, request))

    def _follow_up(self, request: Request) -> None:
        # The run has ended, so an error here must not make the dispatcher try it again.
        with suppress(UserError, CorruptRequestError):
            ended = self._requests.get(request.id) or request
            self.warn_of_disks(ended)
            observe_ha_states(self.processor, ended)
        recheck_pending(self._requests, self.processor, request, self.sleep, on_stale=self.warn_of_disks)

    @property
    def _requests(self) -> RequestRepository:
        return self.store.requests
