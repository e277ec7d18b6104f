"""Run a step on a node's BMC. A BMC has no ticket, so only the worker that recorded the start sends the request."""

from collections.abc import Callable
from dataclasses import dataclass, replace

from bot.approvals.request import Progress, Request, StepRun
from bot.core.action import NodeUnreachableError, Step
from bot.core.bmc import NODE_OFF, NOT_NEEDED, BmcCommand, BmcError, BmcUnconfirmedError, Power
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import ClusterName, NodeName, truncate
from bot.core.node_access import BmcClient
from bot.core.silence import is_silence
from bot.core.step_ticket import START_WITHIN_S
from bot.core.units import SECOND_US
from bot.services.execution.step_monitor import StepMonitor
from bot.services.execution.stopping import RunStoppedError, StopCheck, read_unless_stopped

_MAX_PAUSE_MIN = 15  # since the previous step began; by then, someone may be working on the machine
_RETRY_S = 5
_POWER_ON_WITHIN_S = 90  # iDRAC 10 rejects it for up to 60 s after a power-off. A takeover waits for 120 s
# These can pass, as when the BMC is busy or restarts. The client alone decides on repeating a refused login.
_PASSING_ERRORS = frozenset(
    {"bmc.rejected", "bmc.timeout", "bmc.unreachable", "bmc.connection-refused", "bmc.tls-failed", "bmc.malformed"}
)


@dataclass(frozen=True)
class BmcStep:
    """One started step.

    Attributes:
        clock_us: The clock of the request's stored times.
    """

    request: Request
    number: int
    monitor: StepMonitor
    clock_us: Callable[[], int]
    check_stop: StopCheck

    def run(self, *, must_send: bool) -> StepRun:
        """Return the ended step. After a takeover, `must_send` is false, and the power state alone decides."""
        if self._step.wait:
            return self._confirm()
        if not must_send:
            return self._await_state(max(self._left_s, self.monitor.pace.reconnect_s), _INTERRUPTED)
        return self._switch()

    def recheck(self) -> Text | None:
        """Return what the BMC reports now, unless that is still the state which this finished step reached."""
        until_us = self.monitor.now_us() + self.monitor.pace.reconnect_s * SECOND_US
        state = self._read()
        while _is_passing_error(state) and self.monitor.now_us() < until_us:
            self.monitor.sleep(self.monitor.pace.probe_s)
            state = self._read()
        return None if state is self._command.power else self._describe(state)

    def _switch(self) -> StepRun:
        try:
            was_sent = self._send()
        except BmcUnconfirmedError as error:
            return self._await_state(self._step.timeout_s, error.text)
        except RunStoppedError:
            return self._end(Progress.REFUSED, _STOPPED)
        except UserError as error:
            return self._end(Progress.REFUSED, error.text)
        if not was_sent:
            return self._end(Progress.DONE, NOT_NEEDED, self._describe(self._command.power))
        return self._await_state(self._step.timeout_s, _ACCEPTED)

    def _send(self) -> bool:
        """Repeat an attempt that changed nothing. Each one verifies the identity, the state and the guards anew."""
        until_us = self.monitor.now_us() + self._left_to_send_s * SECOND_US
        while True:
            try:
                return self._client.switch(self._step.on, self._command.bmc, self._command.power, self._check_guards)
            except BmcUnconfirmedError:
                raise
            except BmcError as error:
                has_time = self.monitor.now_us() + 2 * _RETRY_S * SECOND_US < until_us  # for a pause and an attempt
                if not _is_passing_error(error.text) or not has_time:
                    raise
            self.monitor.sleep(_RETRY_S)
            self.check_stop()

    def _check_guards(self) -> None:
        """Raise `UserError` unless the request may be sent. The deadline comes last, because the others take time."""
        if self._command.power is Power.OFF:
            self._require_same_boot()
        if self._step.guard:
            self._run_guard(NodeName(self._step.guard_on))
        self.check_stop()
        previous_us = self.request.steps[self.number - 1].started_us if self.number else None
        if previous_us and self.clock_us() > previous_us + _MAX_PAUSE_MIN * 60 * SECOND_US:
            raise UserError(_TOO_OLD.format(minutes=_MAX_PAUSE_MIN))
        if self._left_to_send_s < 0:
            raise UserError(_TOO_LATE.format(seconds=self._send_within_s))

    def _require_same_boot(self) -> None:
        node = self._step.on
        try:
            boot_id = self.monitor.executors[ClusterName(self.request.cluster)].boot_id(node)
        except NodeUnreachableError as error:
            has_witness = bool(self._step.guard)  # a member can tell whether the node is back
            if not (is_silence(error.text) or has_witness):
                raise
        else:
            if boot_id != self._command.boot_id:
                raise UserError(_CAME_BACK.format(node=node))

    def _run_guard(self, member: NodeName) -> None:
        executor = self.monitor.executors[ClusterName(self.request.cluster)]
        result = executor.probe(member, ("sh", "-c", self._step.guard), self.request.plan.hosts[member].fingerprint)
        if result.exit:
            output = truncate(self.monitor.sanitize(self.request, result.stderr or result.stdout).strip(), 500)
            raise UserError(_GUARD_FAILED.format(member=member, output=output))

    def _await_state(self, limit_s: float, context: Text) -> StepRun:
        """Poll, because an accepted request is not a result."""
        until_us = self.monitor.now_us() + limit_s * SECOND_US
        while True:
            is_last = self.monitor.now_us() >= until_us
            state = self._read()
            if state is self._command.power:
                return self._end(Progress.DONE, context, self._describe(state))
            if is_last:
                is_known = state is Power.ON or state is Power.OFF
                progress = Progress.FAILED if is_known else Progress.UNKNOWN
                return self._end(progress, context, self._describe(state))
            self.monitor.sleep(self.monitor.pace.probe_s)

    def _confirm(self) -> StepRun:
        """Wait for a BMC that does not answer, but not for one that reports another state."""
        until_us = self.monitor.now_us() + self._left_s * SECOND_US
        try:
            while True:
                is_last = self.monitor.now_us() >= until_us
                state = read_unless_stopped(self._read, self.check_stop)
                if state is self._command.power:
                    return self._end(Progress.DONE, self._describe(state))
                if isinstance(state, Power) or is_last:
                    return replace(self._end(Progress.FAILED, self._describe(state)), exit=1)
                self.monitor.sleep(self.monitor.pace.probe_s)
        except RunStoppedError:
            return replace(self.request.steps[self.number], progress=Progress.FAILED)

    def _read(self) -> Power | Text:
        try:
            return self._client.power(self._step.on, self._command.bmc)
        except BmcError as error:
            return error.text

    def _describe(self, state: Power | Text) -> Text:
        return _STATES[state].format(node=self._step.on) if isinstance(state, Power) else state

    def _end(self, progress: Progress, *parts: Text) -> StepRun:
        output = self.monitor.sanitize(self.request, join_texts(parts, ". ").render(self.monitor.language))
        exit_ = 0 if progress is Progress.DONE else None
        return replace(self.request.steps[self.number], progress=progress, exit=exit_, output=output)

    @property
    def _step(self) -> Step:
        return self.request.plan.steps[self.number]

    @property
    def _command(self) -> BmcCommand:
        return BmcCommand.of(self._step)

    @property
    def _left_s(self) -> float:
        started_us = self.request.steps[self.number].started_us or 0
        elapsed_s = (self.clock_us() - started_us) / SECOND_US
        return self._step.timeout_s - elapsed_s

    @property
    def _send_within_s(self) -> int:
        return _POWER_ON_WITHIN_S if self._command.power is Power.ON else START_WITHIN_S

    @property
    def _left_to_send_s(self) -> float:
        elapsed_s = self._step.timeout_s - self._left_s
        return self._send_within_s - elapsed_s

    @property
    def _client(self) -> BmcClient:
        if client := self.monitor.bmcs.get(ClusterName(self.request.cluster)):
            return client
        raise BmcError(_REMOVED.format(node=self._step.on))


def _is_passing_error(state: Power | Text) -> bool:
    return isinstance(state, Text) and state.code in _PASSING_ERRORS


_STATES = {
    Power.ON: Text("The BMC reports that {node} is on"),
    Power.OFF: NODE_OFF,
    Power.CHANGING: Text("The BMC reports that the power state of {node} is changing"),
}
_ACCEPTED = Text("The request was accepted")
_INTERRUPTED = Text("The bot was interrupted during this step, and did not repeat it")
_STOPPED = Text("The run was stopped")
_REMOVED = Text("The BMC of {node} is no longer configured", code="bmc.removed")
_CAME_BACK = Text("{node} has come back since the request was made")
_GUARD_FAILED = Text("A precondition no longer holds on {member}: {output}")
_TOO_LATE = Text("The request could not be sent within {seconds} s of the step's start")
_TOO_OLD = Text("The run was interrupted for over {minutes} minutes, so someone may be working on the machine")
