"""Simulate a shutdown or reboot task that waits for its guest, and its end for a forced stop or reset."""

from collections.abc import Callable
from dataclasses import replace

from bot.cluster.operations.guests import force
from bot.core.action import NOT_YET
from bot.demo.cluster.handlers import ha_manager
from bot.demo.cluster.host import Argv, HostContext
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Stage

_Factory = Callable[[Invocation], Program]


def with_task(script: _Factory, *, releases_ha: bool = False) -> _Factory:
    """Make the script wait while its guest is one of `stalled_guests` or `slow_guests`."""

    def build(invocation: Invocation) -> Program:
        task = _Task(int(invocation.words[1]), invocation.words[-1] if releases_ha else "")
        return Program((Stage(task.begin), Stage(task.end, ready=task.has_ended), *script(invocation).stages))

    return build


class _Task:
    def __init__(self, vmid: int, sid: str) -> None:
        self._vmid = vmid
        self._sid = sid
        self._has_begun = False

    def begin(self, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not self._must_wait(state):
            return ProcessOutput(), state
        self._has_begun = True
        state = replace(state, shutdown_tasks=state.shutdown_tasks | {self._vmid})
        return ProcessOutput(), self._request("ignored", state, node, clock)

    def has_ended(self, state: ClusterState, _node: str, _clock: float) -> bool:
        return not (self._must_wait(state) and self._vmid in state.shutdown_tasks)

    def end(self, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not self._has_begun:
            return ProcessOutput(), state
        state = self._request("started", state, node, clock)
        if self._vmid not in state.shutdown_tasks:
            return ProcessOutput("", "received interrupt\n", 255), state
        return ProcessOutput(), replace(state, shutdown_tasks=state.shutdown_tasks - {self._vmid})

    def _must_wait(self, state: ClusterState) -> bool:
        return self._vmid in state.stalled_guests | state.slow_guests

    def _request(self, wanted: str, state: ClusterState, node: str, clock: float) -> ClusterState:
        if self._sid in {"", force.NONE}:
            return state
        (stage,) = ha_manager.ha_manager(("set", self._sid, "--state", wanted)).stages
        return stage.effect(state, node, clock)[1]


def _vmid_in(words: Argv) -> int:
    return int(next(word for word in words if word.isdecimal()))


def answer_handover(host: HostContext, words: Argv) -> ProcessOutput:
    return ProcessOutput(exit=0 if _vmid_in(words) in host.now.shutdown_tasks else NOT_YET)


def end_if_asked(state: ClusterState, probe: Argv) -> ClusterState:
    if probe[3:4] not in {(force.STOP_NAME,), (force.RESET_NAME,)}:
        return state
    return replace(state, shutdown_tasks=state.shutdown_tasks - {_vmid_in(probe)})
