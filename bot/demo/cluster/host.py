"""One simulated host at one moment, and what a topic says of it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field

from bot.demo.cluster.model.ca import CaRegistry, SimulatedCa
from bot.demo.cluster.model.defects import Defects
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import ProcessOutput

Argv = tuple[str, ...]
Files = Mapping[str, Callable[[], str]]
"""By path, what it holds; a path that is not there is no file."""


@dataclass(frozen=True)
class HostContext:
    """*clock*: Unix time in seconds. *bot_key*: with which the bot logs in. *host_keys*: of all hosts, by name."""

    now: ClusterState
    node: str
    clock: float
    boot_id: str
    blemishes: Defects
    authorities: CaRegistry
    bot_key: str = ""
    host_keys: Mapping[str, str] = field(default_factory=dict)

    @property
    def authority(self) -> SimulatedCa:
        """Whose certificates it has: its own, or its cluster's."""
        return self.authorities.of(self.now.pve_of(self.node).root)


@dataclass(frozen=True)
class ReadHandler:
    """What belongs together on a node. *answer*: to a command, None for one that is another topic's.

    *files*: those it has, for `cat` and `head`. *guarded*: the commands that a guard may run beyond `cat`; it finds
    nothing else of the node.
    """

    answer: Callable[[HostContext, Argv], ProcessOutput | None] = lambda _host, _argv: None
    files: Callable[[HostContext], Files] = lambda _host: {}
    guarded: Callable[[HostContext], Iterable[Argv]] = lambda _host: ()
