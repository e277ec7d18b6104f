"""Start a step on its node and poll it, across lost connections, until it ends or its outcome is unknown."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial

from bot.approvals.request import Progress, Request, StepRun
from bot.approvals.step_output import last_message, tail, with_first_error_last
from bot.core.action import NOT_YET, NodeUnreachableError, ParseError, Step
from bot.core.backoff import backoff_s
from bot.core.bmc import NODE_OFF
from bot.core.i18n import Language, Text, UserError, replace_surrogates
from bot.core.legacy.sentences import STEP_UNREADABLE
from bot.core.names import ClusterName, Secret
from bot.core.node_access import BmcClient, StepExecutor
from bot.core.output.redact import redact, redact_log
from bot.core.silence import is_silence
from bot.core.step_intents import AwaitHa
from bot.core.step_ticket import (
    START_WITHIN_S,
    StepOutcome,
    StepResult,
    StepStatus,
    StepTicket,
    interpret_status,
    ticket_id,
)
from bot.core.units import SECOND_US
from bot.services.execution.silent_node import NodeOffError, PowerWatch, StopGate, expects_power_off
from bot.services.execution.stopping import RunStoppedError, StopCheck, read_unless_stopped

# PostgreSQL cannot store NUL, and node output must not control a terminal.
_NO_TEXT = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]")
# Exit codes that say nothing about a probe's condition: timeout(1), and the HUP, KILL and TERM of a shutdown.
_INTERRUPTED = frozenset({124, 129, 137, 143})
_PAUSE_SHARE = 1 / 60
_POLL_GROWTH = 1.2  # a step's end is then noticed within a fifth of its run time
_NOTE_LINES = 3  # an error of SSH can have several
_ROUTINE_FAILURES = 2  # polls that may fail without comment, for example while sshd restarts
PROBE_OUTPUT_MAX = 4_000  # characters
_TASK_OUTPUT_MAX = 32_000  # several lines for each guest of a backup; a request keeps little more
PROGRESS: Mapping[StepOutcome, Progress] = {
    StepOutcome.SUCCEEDED: Progress.DONE,
    StepOutcome.FAILED: Progress.FAILED,
    StepOutcome.TIMED_OUT: Progress.FAILED,
    StepOutcome.REFUSED: Progress.REFUSED,
    StepOutcome.NEVER: Progress.NEVER,
    StepOutcome.UNKNOWN: Progress.UNKNOWN,
}


class UnreadableStatusError(NodeUnreachableError):
    """The node responds, but the result of a step would be lost."""


@dataclass
class _LastResponse:
    """What a node that goes down last answered. If it hangs after sshd has stopped, that is the only clue."""

    line: str = ""


@dataclass(frozen=True)
class PollTiming:
    """Polling intervals and timeouts.

    Attributes:
        look_s: The initial interval between polls of a running step.
        look_max_s: The longest such interval.
        silent_s: The delay after an unanswered poll. It doubles each time, because logins fail while a node joins
            and sshd blocks repeated failures (PerSourcePenalties, sshd_config(5)).
        silent_max_s: The longest such delay.
        grace_s: How long past the step's timeout a node may be unreachable before the outcome is unknown.
        database_s: How long to retry storing a result.
        probe_s: The interval between the probes of a wait. The SSH connector spaces out failed logins. A wait for HA
            starts at a quarter of it.
        reconnect_s: How long to retry a node that does not respond between two steps, or after a Stop.
    """

    look_s: float = 0.1
    look_max_s: float = 2.0
    silent_s: float = 2.0
    silent_max_s: float = 20.0
    grace_s: float = 120.0
    database_s: float = 300.0
    probe_s: float = 2.0
    reconnect_s: float = 30.0


@dataclass(frozen=True)
class StepMonitor:
    """The runner's interface to steps on nodes.

    Attributes:
        executors: Each cluster's step executor.
        now_us: A monotonic clock, for timeouts.
        secret: Resolves a secret reference.
        language: The language of notes stored in place of a step's output.
        bmcs: The BMCs of each cluster that has any.
    """

    executors: Mapping[ClusterName, StepExecutor]
    now_us: Callable[[], int]
    sleep: Callable[[float], None]
    secret: Callable[[str], Secret]
    pace: PollTiming = PollTiming()
    language: Language = "en"
    bmcs: Mapping[ClusterName, BmcClient] = field(default_factory=dict)

    def boot_id(self, request: Request, number: int) -> str:
        """Return the boot ID of the step's node. Raise `UserError` if the step could not be started or followed."""
        self._secret(request, number)
        executor = self._executor(request)
        boot_id = executor.boot_id(request.plan.steps[number].on)
        try:
            executor.check_status(build_ticket(request, number))
        except ParseError as error:
            raise UnreadableStatusError(STATUS_UNREADABLE.format(error=error)) from error
        return boot_id

    def can_execute(self, request: Request) -> bool:
        """Return whether the request needs no cluster, or one that the configuration lets the bot change."""
        return not request.cluster or request.cluster in self.executors

    def start(self, request: Request, number: int) -> str:
        """Start a step and return the node's error, or "". After a lost reply, `follow` finds the outcome."""
        try:
            ticket = replace(build_ticket(request, number), secret=self._secret(request, number))
            return self.sanitize(request, self._executor(request).start(ticket))
        except NodeUnreachableError:
            node = request.plan.steps[number].on
            return NO_ANSWER.format(node=node).render(self.language)

    def follow(
        self,
        request: Request,
        number: int,
        on_output: Callable[[str], object],
        check_stop: StopCheck = lambda: None,
        age_s: float = 0,
        on_active: Callable[[], object] = lambda: None,
    ) -> StepRun:
        """Poll a step until it ends, passing its output to `on_output` whenever it grows.

        For a step that is never killed, `on_output` is called on every poll, so that it can report the step as overdue.
        While polls keep failing, the output ends with the last error.
        `check_stop` is called only once the node is lost. `age_s` is the time since the step's recorded start, and
        `on_active` is called after each poll that finds it running.
        """
        run = request.steps[number]
        step = request.plan.steps[number]
        ticket = build_ticket(request, number)
        until_us = self._deadline(ticket.timeout_s + self.pace.grace_s)
        grace_s = self.pace.grace_s
        if not ticket.kill_on_timeout:
            # An upgrade can keep sshd or root's authorized keys away for much of its duration.
            grace_s = max(grace_s, ticket.timeout_s)
        stop = self._stop_gate(step, check_stop, age_s)
        power = self.watch_power(request, number)

        printed = ""  # by the step, as of the last poll that was answered
        reported = ""  # to `on_output`
        pause_s = self.pace.look_s
        failures = 0
        while True:
            status, error = self._poll(request, ticket)
            has_responded = status is not None
            stop.note_poll(error, is_spent=status is not None and status.spent)
            power.note_poll(has_responded=has_responded)
            result = self._outcome(request, ticket, status, run.boot_id)
            if status is not None:
                printed = self._combined_output(request, status)
            elif why := _find_reason_to_give_up(stop, power, POLL_FAILED.format(why=error)):
                output = self._with_note(request, printed or run.output, why)
                return replace(run, progress=Progress.UNKNOWN, output=output)
            if result is None and self.now_us() >= until_us:
                result = StepResult(StepOutcome.UNKNOWN)

            output = printed
            is_error_lasting = error and (result is not None or failures >= _ROUTINE_FAILURES)
            if is_error_lasting:
                output = self._with_note(request, printed or run.output, POLL_FAILED.format(why=error))
            if result is not None and result.fate is not StepOutcome.ACTIVE:
                return _finished_run(replace(run, output=output or run.output), result, status, step.marker)

            if result is not None:  # the node shows that the step still runs
                until_us = max(until_us, self._deadline(grace_s))
                on_active()
            if output != reported or (has_responded and not ticket.kill_on_timeout):
                reported = output
                on_output(output)

            retry_s = backoff_s(failures, first_s=self.pace.silent_s, max_s=self.pace.silent_max_s)
            delay_s = pause_s if has_responded else retry_s
            self.sleep(min(delay_s, self._seconds_until(until_us)))
            pause_s = min(pause_s * _POLL_GROWTH, self.pace.look_max_s)
            failures = 0 if has_responded else failures + 1

    def _stop_gate(self, step: Step, check_stop: StopCheck, age_s: float) -> StopGate:
        grace_s = self.pace.grace_s
        may_restart_network = step.on in step.disrupts
        silent_s = grace_s if may_restart_network else min(self.pace.reconnect_s, grace_s)
        return StopGate(check_stop, self.now_us, silent_s, grace_s, self.now_us(), self._deadline(grace_s - age_s))

    def watch_power(self, request: Request, number: int) -> PowerWatch:
        bmcs = None if expects_power_off(request.plan, number) else self.bmcs.get(ClusterName(request.cluster))
        return PowerWatch(request.plan.steps[number].on, bmcs, self.now_us)

    def _with_note(self, request: Request, output: str, note: Text) -> str:
        return f"{output.rstrip()}\n{self.sanitize(request, note.render(self.language))}".lstrip()

    def wait(
        self, request: Request, number: int, on_output: Callable[[str], object], check_stop: StopCheck, left_s: float
    ) -> StepRun:
        """Repeat a wait's probe for `left_s`, but at least once. A timeout or Stop fails it without an exit code.

        An unplanned power-off fails it with `NOT_YET`.
        """
        run = request.steps[number]
        step = request.plan.steps[number]
        ticket = build_ticket(request, number)
        until_us = self._deadline(left_s)
        is_cheap = isinstance(step.intent, AwaitHa) and step.intent.is_cheap
        began_us = self.now_us()
        last = _LastResponse() if step.on in step.disrupts else None
        power = self.watch_power(request, number)
        probe = partial(self._probe, request, ticket, last, power)
        if step.until_silent:
            probe = partial(self._probe_for_silence, request, ticket, last)
        try:
            while True:
                is_last = self.now_us() >= until_us
                exit_, output = read_unless_stopped(probe, check_stop)
                if exit_ != NOT_YET:
                    progress = Progress.FAILED if exit_ else Progress.DONE
                    return replace(run, progress=progress, exit=exit_, output=output)
                if output != run.output:
                    run = replace(run, output=output)
                    on_output(output)
                if is_last:
                    return replace(run, progress=Progress.FAILED)
                power.check(check_stop)
                pause_s = self._short_pause_s(began_us) if is_cheap else self.pace.probe_s
                self._pause(check_stop, pause_s)
        except NodeOffError:
            return replace(run, progress=Progress.FAILED, exit=NOT_YET, output="")
        except RunStoppedError:
            return replace(run, progress=Progress.FAILED)

    def probe_task(self, request: Request, number: int, *arguments: str) -> tuple[int | None, str]:
        """Run a step's command as a probe, with further arguments. The exit code is None if the node gave no result."""
        ticket = build_ticket(request, number)
        executor = self._executor(request)
        try:
            result = executor.probe(ticket.node, (*ticket.argv, *arguments), ticket.fingerprint)
        except NodeUnreachableError as reason:
            return None, AWAY.format(node=ticket.node, why=reason.text).render(self.language)
        output = self.sanitize(request, f"{result.stderr.rstrip()}\n{result.stdout}".strip())
        exit_ = None if result.exit in _INTERRUPTED else result.exit
        return exit_, tail(output, _TASK_OUTPUT_MAX)

    def wait_out_absence(self, request: Request, number: int, check_stop: StopCheck) -> bool:
        """Wait until the result of a step that takes its node away can be read. Return False on a timeout.

        Raises:
            RunStoppedError: The run was stopped while the node was away.
            NodeOffError: The node is off, which the plan does not expect.
        """
        ticket = build_ticket(request, number)
        until_us = self._deadline(request.plan.absence_s(number))
        is_back = partial(self._probe, request, replace(ticket, argv=("true",)))
        power = self.watch_power(request, number)
        while self.now_us() < until_us:
            status = self._read_status(request, ticket)
            power.note_poll(has_responded=status is not None)
            if status is None:
                power.check(check_stop)
                self._pause(check_stop, self.pace.probe_s)
                read_unless_stopped(is_back, check_stop)  # unlike a status read, this reconnects without a backoff
            elif status.is_active and not status.result:
                self.sleep(self.pace.look_s)
            else:
                return True
        return self._read_status(request, ticket) is not None

    def is_unsent(self, request: Request, number: int) -> bool:
        """Return whether the node proves that a step recorded as started has not reached it."""
        return self.read_outcome(request, number) is StepOutcome.NEVER

    def read_outcome(self, request: Request, number: int) -> StepOutcome:
        """Ask the step's node once. The outcome is unknown if it does not respond."""
        status = self._read_status(request, build_ticket(request, number))
        if status is None:
            return StepOutcome.UNKNOWN
        return interpret_status(status, request.steps[number].boot_id).fate

    def _probe(
        self, request: Request, ticket: StepTicket, last: _LastResponse | None = None, power: PowerWatch | None = None
    ) -> tuple[int, str]:
        """Return a probe's exit code and output. No result counts as `NOT_YET`."""
        result = None
        try:
            result = self._executor(request).probe(ticket.node, ticket.argv, ticket.fingerprint)
        except NodeUnreachableError as reason:
            exit_ = NOT_YET
            output = self._with_last(AWAY.format(node=ticket.node, why=reason.text), last)
        else:
            exit_ = NOT_YET if result.exit in _INTERRUPTED else result.exit
            output = f"{result.stderr.rstrip()}\n{result.stdout}".strip()
            if last and output:
                last.line = last_message(self.sanitize(request, output))
        if power:
            power.note_poll(has_responded=result is not None)
        return exit_, tail(self.sanitize(request, output), PROBE_OUTPUT_MAX)

    def _with_last(self, text: Text, last: _LastResponse | None) -> str:
        if last and last.line:
            text = _WITH_LAST.format(text=text, line=last.line)
        return text.render(self.language)

    def _probe_for_silence(self, request: Request, ticket: StepTicket, last: _LastResponse | None) -> tuple[int, str]:
        """Like `_probe`, but succeed if the node fails to respond twice in a row."""
        if self._is_silent(request, ticket):
            self.sleep(self.pace.probe_s)
            if self._is_silent(request, ticket):
                return 0, self._with_last(_SILENT.format(node=ticket.node), last)
        return self._probe(request, ticket, last)

    def _is_silent(self, request: Request, ticket: StepTicket) -> bool:
        try:
            self._executor(request).probe(ticket.node, ("true",), ticket.fingerprint)
        except NodeUnreachableError as reason:
            return is_silence(reason.text)
        return False

    def stays_silent(self, request: Request, number: int) -> bool:
        """Return whether the step's node fails to respond twice in a row."""
        ticket = build_ticket(request, number)
        for pause_s in (self.pace.probe_s, 0):
            _status, error = self._poll(request, ticket)
            if error is None or not is_silence(error):
                return False
            self.sleep(pause_s)
        return True

    def accept_silence(self, request: Request, ended: StepRun) -> StepRun:
        """Count a step that silences its node as done if the node fell silent before the result was read."""
        ticket = build_ticket(request, ended.number)
        is_due = request.plan.steps[ended.number].until_silent and ended.progress is Progress.UNKNOWN
        if not (is_due and self._is_silent(request, ticket)):
            return ended
        note = _SILENT_EARLY.format(node=ticket.node).render(self.language)
        return replace(ended, progress=Progress.DONE, output=note)

    def _pause(self, check_stop: StopCheck, seconds: float) -> None:
        half_s = seconds / 2
        self.sleep(half_s)
        check_stop()
        self.sleep(half_s)

    def _short_pause_s(self, began_us: int) -> float:
        """Return a pause that grows with the wait, so that it stays a small part of it."""
        waited_s = (self.now_us() - began_us) / SECOND_US
        return min(max(waited_s * _PAUSE_SHARE, self.pace.probe_s / 4), self.pace.probe_s)

    def retry_write[T](self, write: Callable[[], T]) -> T:
        """Retry a write during a database outage, since no other process has the data.

        The database may commit a write and fail before it confirms that, so `write` must be safe to repeat.
        """
        until_us = self._deadline(self.pace.database_s)
        while True:
            try:
                return write()
            except UserError:
                if self.now_us() >= until_us:
                    raise
                self.sleep(self.pace.look_max_s)

    def _outcome(
        self, request: Request, ticket: StepTicket, status: StepStatus | None, boot_id: str
    ) -> StepResult | None:
        """Return the step's outcome, or None if it is not yet known."""
        if status is None:
            return None
        result = interpret_status(status, boot_id)
        is_unknown_and_unspent = result.fate is StepOutcome.UNKNOWN and not status.spent
        may_still_start = result.fate is StepOutcome.NEVER or is_unknown_and_unspent
        if not may_still_start:
            return result
        # Void an unused ticket even if the outcome is unknown, so that a stalled worker cannot start it later.
        try:
            is_burnt = self._executor(request).burn(ticket)
        except NodeUnreachableError:
            return None
        return result if is_burnt else None

    def _seconds_until(self, at_us: int) -> float:
        """Return the time remaining, but at least one polling interval."""
        return max((at_us - self.now_us()) / SECOND_US, self.pace.look_s)

    def _deadline(self, seconds: float) -> int:
        return self.now_us() + round(seconds * SECOND_US)

    def _read_status(self, request: Request, ticket: StepTicket) -> StepStatus | None:
        return self._poll(request, ticket)[0]

    def _poll(self, request: Request, ticket: StepTicket) -> tuple[StepStatus | None, Text | None]:
        """Return the step's status, or the reason why there is none."""
        try:
            return self._executor(request).trace(ticket), None
        except NodeUnreachableError as reason:
            return None, reason.text

    def _executor(self, request: Request) -> StepExecutor:
        return self.executors[ClusterName(request.cluster)]

    def sanitize(self, request: Request, printed: str) -> str:
        """Remove secrets and control characters. All step output must pass through here.

        If a secret can no longer be resolved it cannot be redacted, so the whole output is withheld.
        """
        try:
            secrets = [self.secret(step.secret) for step in request.plan.steps if step.secret]
        except UserError as reason:
            return NOT_READ.format(why=reason.text).render(self.language) if printed else ""
        output = redact_log(redact(replace_surrogates(printed), secrets))  # qm, pct and pvesh print their task's log
        return _NO_TEXT.sub("\N{REPLACEMENT CHARACTER}", output)

    def _combined_output(self, request: Request, status: StepStatus) -> str:
        """Sanitize each stream alone: the mask for a VM's notes reaches the end of its text, and would hide the error."""
        stdout = self.sanitize(request, status.out)
        stderr = self.sanitize(request, status.err)
        return stdout if stderr in {"", stdout} else f"{stdout}\n{stderr}"

    def _secret(self, request: Request, number: int) -> Secret | None:
        reference = request.plan.steps[number].secret
        return self.secret(reference) if reference else None


def reports_silence(output: str) -> bool:
    """Return whether a step's stored output ends with the note that its node does not answer. Only cards ask."""
    note = POLL_FAILED.format(why="")
    last_lines = output.splitlines()[-_NOTE_LINES:]
    return any(STEP_UNREADABLE.starts(line, note) for line in last_lines)


def _find_reason_to_give_up(stop: StopGate, power: PowerWatch, poll_error: Text) -> Text | None:
    try:
        power.check(stop.check)
        stop.check()
    except NodeOffError:  # a ticket is bound to its boot, so it cannot start later
        return NODE_OFF.format(node=power.node)
    except RunStoppedError:
        return poll_error
    return None


def build_ticket(request: Request, number: int) -> StepTicket:
    """Build a ticket from the stored plan, without the secret that only `start` needs."""
    plan = request.plan
    step = plan.steps[number]
    id_ = ticket_id(request.id, number)
    fingerprint = plan.hosts[step.on].fingerprint
    begun_s = (request.steps[number].started_us or 0) // SECOND_US
    return StepTicket(
        id_,
        step.on,
        step.argv,
        step.guard,
        step.timeout_s,
        fingerprint,
        begun_s + START_WITHIN_S,
        kill_on_timeout=step.kill_on_timeout,
        boot_id=request.steps[number].boot_id,
    )


def _finished_run(run: StepRun, result: StepResult, status: StepStatus | None, marker: str) -> StepRun:
    if result.fate is StepOutcome.SUCCEEDED and status is not None and marker not in status.out:
        result = replace(result, fate=StepOutcome.FAILED)
    progress = PROGRESS[result.fate]
    output = with_first_error_last(run.output) if progress is Progress.FAILED else run.output
    return replace(run, progress=progress, exit=result.exit, output=output)


NO_ANSWER = Text("{node} did not acknowledge this step. The bot reads the outcome from the node.")
NOT_READ = Text("The output is hidden because a secret passed to the step can no longer be redacted: {why}")
AWAY = Text("{why}\nWaiting for {node} to respond")
POLL_FAILED = Text("Cannot read the status of this step: {why}")
STATUS_UNREADABLE = Text(
    "the node does not report step statuses in the expected form, so the result would be lost ({error}). "
    "Check systemd and the login shell on the node"
)
_WITH_LAST = Text("{text}. Its last response: {line}")
_SILENT = Text("{node} no longer responds")
_SILENT_EARLY = Text("{node} stopped responding before the result of this step could be read")
