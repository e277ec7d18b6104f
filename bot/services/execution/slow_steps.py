"""Warn about a step that is never killed, while it takes longer than it should."""

from collections.abc import Callable

from bot.approvals import outcomes
from bot.approvals.request import Request
from bot.core.action import Report, Severity
from bot.core.i18n import UserError
from bot.core.units import SECOND_US
from bot.services.execution.run_store import RunStore
from bot.services.waits import snapshot_freeze


class SlowStepWatch:
    """Records a step's output. It warns once if the step is overdue, and once if a guest agent hangs."""

    def __init__(
        self, store: RunStore, request: Request, number: int, now_us: Callable[[], int], due_us: float
    ) -> None:
        self._store = store
        self._request = request
        self._number = number
        self._now_us = now_us
        self._due_us = due_us
        self._started_us = due_us - request.plan.steps[number].timeout_s * SECOND_US
        self._recorded_output = ""
        self._has_warned = False
        # After a takeover, the previous worker has already named the agent.
        self._has_named_agent = bool(snapshot_freeze.check_run(request, store.requests.clock_us()))

    def on_output(self, output: str) -> None:
        """Handle one poll of the step, whether or not its output has changed."""
        if output != self._recorded_output:
            self._recorded_output = output
            self._store.record_output(self._request, self._number, output)

        elapsed_s = (self._now_us() - self._started_us) / SECOND_US
        if not self._has_named_agent:
            agent = snapshot_freeze.check_step(self._request.plan, self._number, output, elapsed_s)
            if agent:
                self._has_named_agent = self._post(Report(agent.level, agent.text, findings=(agent,)))

        if not self._has_warned and self._now_us() >= self._due_us:
            overdue = outcomes.overdue_message(self._request, self._number)
            self._has_warned = self._post(Report(Severity.WARNING, overdue))

    def _post(self, report: Report) -> bool:
        try:
            self._store.post(self._request, report)
        except UserError:
            return False  # database outage; the next poll tries again
        return True
