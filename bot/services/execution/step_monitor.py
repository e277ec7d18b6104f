"""Starts one step on its node and follows it to its end, through lost connections, until it is known or must be given up."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import TypeVar

from bot.approvals.request import Progress, Request, StepRun
from bot.commands.gather import StepExecutor
from bot.core.action import NodeUnreachableError
from bot.core.backoff import backoff_s
from bot.core.i18n import Language, Text, UserError, replace_surrogates
from bot.core.names import ClusterName, Secret
from bot.core.redact import redact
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

T = TypeVar("T")
# PostgreSQL keeps no NUL, and no terminal is to obey what a node printed.
_NO_TEXT = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]")
PROGRESS: Mapping[StepOutcome, Progress] = {
    StepOutcome.SUCCEEDED: Progress.DONE,
    StepOutcome.FAILED: Progress.FAILED,
    StepOutcome.TIMED_OUT: Progress.FAILED,
    StepOutcome.REFUSED: Progress.REFUSED,
    StepOutcome.NEVER: Progress.NEVER,
    StepOutcome.UNKNOWN: Progress.UNKNOWN,
}


@dataclass(frozen=True)
class PollTiming:
    """Seconds. *look_s*: between two looks at a running step, at first; *look_max_s*: when it takes long.

    *silent_s*: after a look that nobody answered, twice that after the next, *silent_max_s* at most: sshd locks out who
    fails to log in again and again (PerSourcePenalties, sshd_config(5)), as everybody does while a node joins.
    *grace_s*: how long beyond its own limit a node may be silent before the outcome is called unknown.
    *database_s*: how long a result waits for a database that is away.
    """

    look_s: float = 0.1
    look_max_s: float = 2.0
    silent_s: float = 2.0
    silent_max_s: float = 20.0
    grace_s: float = 120.0
    database_s: float = 300.0


@dataclass(frozen=True)
class StepMonitor:
    """*hands*: of each cluster. *now_us*: of a clock that nobody sets, for how long nodes and the database are silent.
    *sleep* waits that many seconds. *secret*: what a reference stands for. *language*: of what is kept in place of what a
    node prints.
    """

    hands: Mapping[ClusterName, StepExecutor]
    now_us: Callable[[], int]
    sleep: Callable[[float], None]
    secret: Callable[[str], Secret]
    pace: PollTiming = PollTiming()
    language: Language = "en"

    def boot_id(self, request: Request, number: int) -> str:
        """Of the node that the step is to run on. Raise `Unreachable`, or `Refused` if its secret is not to be had."""
        self._secret(request, number)
        return self._executor(request).boot_id(request.plan.steps[number].on)

    def can_execute(self, request: Request) -> bool:
        """Whether its cluster is one that this bot may change, as it is configured now; where none takes part, it does."""
        return not request.cluster or request.cluster in self.hands

    def start(self, request: Request, number: int) -> str:
        """What its node objected, "" for nothing. An answer that does not come is not an error here either: `follow`
        reads on the node what became of it.
        """
        try:
            ticket = replace(self._ticket(request, number), secret=self._secret(request, number))
            return self._sanitize(request, self._executor(request).start(ticket))
        except NodeUnreachableError:
            node = request.plan.steps[number].on
            return NO_ANSWER.format(node=node).render(self.language)

    def follow(self, request: Request, number: int, heard: Callable[[str], object]) -> StepRun:
        """The step as it ended. *heard* is told what it prints, each time that there is more."""
        ticket, run = self._ticket(request, number), request.steps[number]
        until_us = self._deadline(ticket.timeout_s + self.pace.grace_s)
        printed, wait_s, failures = "", self.pace.look_s, 0
        while True:
            trace = self._read_status(request, ticket)
            found = self._outcome(request, ticket, trace, run.boot_id)
            if found is None and self.now_us() >= until_us:
                found = StepResult(StepOutcome.UNKNOWN)
            if found is not None and found.fate is not StepOutcome.ACTIVE:
                said = self._sanitize(request, _combined_output(trace)) or run.said
                return _finished_run(replace(run, said=said), found, trace, request.plan.steps[number].marker)
            if found is not None:
                until_us = max(until_us, self._deadline(self.pace.grace_s))
            if trace is not None and _combined_output(trace) != printed:
                printed = _combined_output(trace)
                heard(self._sanitize(request, printed))
            retry_s = backoff_s(failures, first_s=self.pace.silent_s, max_s=self.pace.silent_max_s)
            self.sleep(min(retry_s if trace is None else wait_s, self._seconds_until(until_us)))
            wait_s = min(wait_s * 1.5, self.pace.look_max_s)
            failures = failures + 1 if trace is None else 0

    def retry_write(self, write: Callable[[], T]) -> T:
        """Write, and try again while the database is away: nobody else knows what is to be written."""
        until_us = self._deadline(self.pace.database_s)
        while True:
            try:
                return write()
            except UserError:
                if self.now_us() >= until_us:
                    raise
                self.sleep(self.pace.look_max_s)

    def _outcome(
        self, request: Request, ticket: StepTicket, trace: StepStatus | None, boot_id: str
    ) -> StepResult | None:
        """None: it cannot be told yet."""
        if trace is None:
            return None
        found = interpret_status(trace, boot_id)
        if found.fate is not StepOutcome.NEVER and (found.fate is not StepOutcome.UNKNOWN or trace.spent):
            return found
        # A whole ticket is burnt also where nobody can tell what was: a worker that only slept must not start it yet.
        try:
            is_burnt = self._executor(request).burn(ticket)
        except NodeUnreachableError:
            return None
        return found if is_burnt else None

    def _seconds_until(self, at_us: int) -> float:
        """Seconds from now, a moment at least."""
        return max((at_us - self.now_us()) / SECOND_US, self.pace.look_s)

    def _deadline(self, seconds: float) -> int:
        return self.now_us() + round(seconds * SECOND_US)

    def _read_status(self, request: Request, ticket: StepTicket) -> StepStatus | None:
        try:
            return self._executor(request).trace(ticket)
        except NodeUnreachableError:
            return None

    def _executor(self, request: Request) -> StepExecutor:
        return self.hands[ClusterName(request.cluster)]

    def _ticket(self, request: Request, number: int) -> StepTicket:
        """Everything in it comes from the stored bytes of the plan. Without its secret, which only a start needs."""
        plan = request.plan
        step = plan.steps[number]
        id_, fingerprint = ticket_id(request.id, number), plan.hosts[step.on].fingerprint
        begun_s = (request.steps[number].started_us or 0) // SECOND_US
        return StepTicket(id_, step.on, step.argv, step.guard, step.timeout_s, fingerprint, begun_s + START_WITHIN_S)

    def _sanitize(self, request: Request, printed: str) -> str:
        """As people and databases may have it: this is the one door for what a step prints. Nothing of it where the
        secrets that its steps were given are gone: nobody could take them out.
        """
        try:
            given = [self.secret(step.secret) for step in request.plan.steps if step.secret]
        except UserError as reason:
            return NOT_READ.format(why=reason.text).render(self.language) if printed else ""
        return _NO_TEXT.sub("\N{REPLACEMENT CHARACTER}", redact(replace_surrogates(printed), given))

    def _secret(self, request: Request, number: int) -> Secret | None:
        reference = request.plan.steps[number].secret
        return self.secret(reference) if reference else None


def _finished_run(run: StepRun, found: StepResult, trace: StepStatus | None, marker: str) -> StepRun:
    if found.fate is StepOutcome.SUCCEEDED and trace is not None and marker not in trace.out:
        found = replace(found, fate=StepOutcome.FAILED)
    return replace(run, progress=PROGRESS[found.fate], exit=found.exit)


def _combined_output(trace: StepStatus | None) -> str:
    return "" if trace is None else trace.out + (f"\n{trace.err}" if trace.err else "")


NO_ANSWER = Text(
    en="{node} gave no answer when this was sent; what became of it is read there",
    fr="{node} n'a pas répondu à l'envoi de ceci ; ce qu'il en est advenu y est lu",
)
NOT_READ = Text(
    en="What it printed is not shown, for a secret that was given to it can no longer be taken out: {why}",
    fr="Ce qu'elle a affiché n'est pas montré, car un secret qui lui fut donné ne peut plus en être retiré : {why}",
)
