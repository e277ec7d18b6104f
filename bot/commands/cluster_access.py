"""The protocols through which commands read a cluster and its stored state. Connectors and services implement them."""

from collections.abc import Sequence
from typing import Protocol, runtime_checkable

from bot.cluster.measures import OpenMeasures
from bot.cluster.operations.measures.observation import Baseline
from bot.core.action import (
    CommandResult,
    NodeUnreachableError,
    RemoteCommand,
)
from bot.core.names import NodeName


class NodeReader(Protocol):
    """Read access to the nodes of one cluster."""

    @property
    def names(self) -> tuple[NodeName, ...]: ...

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        """Run the commands in parallel and return results in the same order. Node errors are returned, not raised."""


class ApiReader(Protocol):
    """The Proxmox VE API of a cluster's nodes, used as a second liveness check."""

    def get_all(self, nodes: Sequence[NodeName], path: str) -> list[CommandResult | NodeUnreachableError]:
        """Fetch `path` from the nodes in parallel, with the JSON as stdout. Node errors are returned, not raised."""


class SlowReader(Protocol):
    """A cache of one cluster's slow reads, which continue in the background."""

    def ask(
        self, calls: Sequence[RemoteCommand], max_age_s: float, wait_s: float
    ) -> list[CommandResult | NodeUnreachableError]:
        """Repeat the reads older than `max_age_s`. One that takes over `wait_s` gives its last result, or an error."""


class LoadedMeasures(Protocol):
    """A cluster's record of open measures, as of the database time `at_us`."""

    @property
    def measures(self) -> OpenMeasures: ...
    @property
    def at_us(self) -> int: ...

    def with_running_step(self, measures: OpenMeasures) -> OpenMeasures:
        """Add what a step may have done that is running or has an unknown outcome. Nothing is removed."""

    def store(self, measures: OpenMeasures) -> None:
        """Store the record, unless another command has since it was loaded."""


@runtime_checkable
class WithBaseline(LoadedMeasures, Protocol):
    @property
    def baseline(self) -> Baseline: ...

    def store(self, measures: OpenMeasures, baseline: Baseline | None = None) -> None: ...
