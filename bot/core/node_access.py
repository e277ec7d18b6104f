"""The two protocols through which the bot changes a node: steps over SSH, and the power switch of its BMC."""

from collections.abc import Callable, Mapping
from typing import Protocol

from bot.core.action import CommandResult, PerNode
from bot.core.bmc import Bmc, BmcState, Power
from bot.core.names import NodeName
from bot.core.plan import Host
from bot.core.step_ticket import StepStatus, StepTicket


class StepExecutor(Protocol):
    """Write access to the nodes of one cluster. Every method may raise `NodeUnreachableError`."""

    def host(self, node: NodeName) -> Host:
        """Return the login and host key of a live connection to the node."""

    def trusted_host(self, node: NodeName) -> Host:
        """Return the login and the trusted host keys, without connecting."""

    def probe(self, node: NodeName, argv: tuple[str, ...], fingerprint: str) -> CommandResult:
        """Run a read-only command. Raise `NodeUnreachableError` without a result, or if the host key differs."""

    def boot_id(self, node: NodeName) -> str:
        """Return the node's current boot ID."""

    def check_status(self, ticket: StepTicket) -> None:
        """Raise `NodeUnreachableError` or `ParseError` if the step's status could not be read once it runs."""

    def start(self, ticket: StepTicket) -> str:
        """Start a step at most once, and return the node's error message or an empty string.

        Raises:
            NodeUnreachableError: It is unknown whether the step started.
        """

    def trace(self, ticket: StepTicket) -> StepStatus:
        """Return the step's status on its node."""

    def burn(self, ticket: StepTicket) -> bool:
        """Invalidate the ticket. Return True if it was unused, so that the step never ran and never will.

        Raises:
            NodeUnreachableError: The result is uncertain.
        """


class BmcClient(Protocol):
    """The BMCs of one cluster. Every call verifies that the BMC reports the identity to which it is bound."""

    @property
    def configured(self) -> Mapping[NodeName, Bmc]: ...

    def start_reads(
        self, reads: Mapping[NodeName, tuple[str, ...]], *, is_fresh: bool
    ) -> Callable[[], PerNode[BmcState]]:
        """Start reading `BmcState.POWER` or `DETAILS` in parallel, and return a function that collects the results.

        Unless `is_fresh`, that function returns within 2 s of the start, with what is known by then. The exception
        is a shell command's first read, which waits longer because nothing is known yet.
        """

    def power(self, node: NodeName, bmc: Bmc) -> Power:
        """Read the power state now. Raise `BmcError`, also if `bmc` is no longer the configured one."""

    def switch(self, node: NodeName, bmc: Bmc, power: Power, before_sending: Callable[[], None]) -> bool:
        """Send one request to force the power on or off. Return False, and send none, if it already is.

        `before_sending` is called after all reads, and its errors propagate.

        Raises:
            BmcUnconfirmedError: The request may have reached the BMC.
            BmcError: Nothing was changed.
        """
