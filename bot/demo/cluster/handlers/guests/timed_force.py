"""Simulate how a Stop cancels the power cut of `--force --timeout`."""

from collections.abc import Callable
from dataclasses import replace

from bot.cluster.operations.guests.force import TIMED_NAME
from bot.core.timed_force import CANCELLED_MARK
from bot.demo.cluster.handlers.guests.power import not_shut_down
from bot.demo.cluster.host import Argv, HostContext
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Stage

_Factory = Callable[[Invocation], Program]


def with_cancel(script: _Factory) -> _Factory:
    """Extend a script that has the stages of `with_task`, and then one that shuts down or forces."""

    def build(invocation: Invocation) -> Program:
        begin, wait, finish = script(invocation).stages
        force = _Force(int(invocation.words[1]), int(invocation.words[3]), wait, finish)
        waiting = Stage(force.end_wait, ready=force.has_waited)
        return Program((Stage(force.arm), begin, waiting, replace(finish, effect=force.finish)))

    return build


class _Force:
    def __init__(self, vmid: int, timeout_s: int, wait: Stage, finish: Stage) -> None:
        self._vmid = vmid
        self._timeout_s = timeout_s
        self._wait = wait
        self._finish = finish
        self._due_s = 0.0

    def arm(self, state: ClusterState, _node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        self._due_s = clock + self._timeout_s
        return ProcessOutput(), replace(state, pending_forces=state.pending_forces | {self._vmid})

    def has_waited(self, state: ClusterState, node: str, clock: float) -> bool:
        # A slow guest holds the step for as long as it is slow, but a cancelled step only until its timeout.
        gives_up = self._is_cancelled(state) and clock >= self._due_s
        return gives_up or self._wait.ready(state, node, clock)

    def end_wait(self, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        output, state = self._wait.effect(state, node, clock)
        return output, _disarm(state, self._vmid) if output.exit else state

    def finish(self, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        still_runs = self._vmid in state.hung_guests | state.slow_guests | state.stalled_guests
        if still_runs and self._is_cancelled(state):
            return ProcessOutput(f"{CANCELLED_MARK}\n", not_shut_down(state, self._vmid), 1), state
        return self._finish.effect(_disarm(state, self._vmid), node, clock)

    def _is_cancelled(self, state: ClusterState) -> bool:
        return self._vmid not in state.pending_forces


def _disarm(state: ClusterState, vmid: int) -> ClusterState:
    return replace(state, pending_forces=state.pending_forces - {vmid})


def answer_cancel(host: HostContext, words: Argv) -> ProcessOutput:
    return ProcessOutput(exit=0 if int(words[1]) in host.now.pending_forces else 1)


def cancel_if_asked(state: ClusterState, probe: Argv) -> ClusterState:
    if probe[3:4] != (TIMED_NAME,):
        return state
    return _disarm(state, int(probe[5]))
