"""The model of a simulated command: timed stages that print output and change the cluster state."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from bot.core.errors import BotError
from bot.demo.cluster.model.state import ClusterState


@dataclass(frozen=True)
class ProcessOutput:
    """The output and exit code of a simulated command."""

    stdout: str = ""
    stderr: str = ""
    exit: int = 0


Effect = Callable[[ClusterState, str, float], tuple[ProcessOutput, ClusterState]]
"""A function of the cluster state, the node and the Unix time in seconds."""
Ready = Callable[[ClusterState, str, float], bool]

PACE = 0.15
"""Simulated seconds per second on a real node, to keep the demo quick."""


@dataclass(frozen=True)
class Stage:
    """One phase of a program: wait `takes_s`, block until `ready`, then apply `effect`.

    If the program is killed while it waits, `on_kill` is applied instead.
    """

    effect: Effect
    takes_s: float = 0.0
    ready: Ready = lambda _now, _node, _clock: True
    on_kill: Effect | None = None


@dataclass(frozen=True)
class Program:
    """A sequence of stages whose output is concatenated. `ProgramExitError` or a non-zero exit code stops it."""

    stages: tuple[Stage, ...]


@dataclass(frozen=True)
class Invocation:
    """The input of a program.

    Attributes:
        words: The command's arguments, or those after a script's $0.
        secret: Standard input, or an empty string.
    """

    words: tuple[str, ...]
    secret: str = ""


class ProgramExitError(BotError):
    """An early exit from a program.

    Attributes:
        said: The output and exit code.
        now: The resulting cluster state, or None if it is unchanged.
    """

    def __init__(self, said: ProcessOutput, now: ClusterState | None = None) -> None:
        super().__init__(said)
        self.said, self.now = said, now


class NotSimulatedError(BotError):
    """A program is simulated, but not with these arguments. A team's own command can have any."""


Scripts = Mapping[str, Callable[[Invocation], Program]]
"""Program factories, keyed by the $0 of a step's script, or by the first two or three words of a plain command."""


def not_simulated(argv: tuple[str, ...]) -> ProcessOutput:
    return ProcessOutput("", f"The demo does not simulate this command: {' '.join(argv)[:200]}\n", 127)


def single_stage(effect: Effect, takes_s: float = 0.0) -> Program:
    return Program((Stage(effect, takes_s),))


def print_effect(stdout: str, stderr: str = "") -> Effect:
    return lambda state, _node, _clock: (ProcessOutput(stdout, stderr), state)


def no_effect(now: ClusterState, _node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
    return ProcessOutput(), now


def is_writable(now: ClusterState, node: str, clock: float) -> bool:
    """Return whether /etc/pve is writable; for use as `Stage.ready`."""
    return now.can_write(node, clock)


def unless_slow(vmid: int) -> Ready:
    """Return a `Stage.ready` that waits while the guest is one of `slow_guests`."""
    return lambda state, _node, _clock: vmid not in state.slow_guests
