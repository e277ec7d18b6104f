"""A node's baseboard management controller (BMC): its binding to the node, what it reports, and steps on it."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import StrEnum
from typing import ClassVar, Self

from bot.core.action import Step
from bot.core.i18n import Text, UserError
from bot.core.legacy.sentences import POWER_UNCHANGED
from bot.core.names import NodeName
from bot.core.step_intents import SwitchPower, WakeOnLan

NODE_OFF = Text("The BMC reports that {node} is off")
NOT_NEEDED = Text("No request was needed")


class Power(StrEnum):
    """A machine's power state. `CHANGING` is on its way up or down, and so is not off."""

    ON = "on"
    OFF = "off"
    CHANGING = "changing"


class BmcError(UserError):
    """A BMC could not be used, and nothing was changed. The text names the cause and has a code `bmc.…`."""


class BmcUnconfirmedError(BmcError):
    """A power request was sent, or may have been, but the BMC did not answer it."""


@dataclass(frozen=True)
class Bmc:
    """A configured BMC, without its login.

    Attributes:
        address: As in `https://HOST:PORT/redfish/v1/Systems/1` or `ipmi://HOST:PORT`.
        identity: The machine that it must report, as `uuid:…` or `serial:…`.
    """

    address: str
    identity: str


class Bmcs(dict[NodeName, Bmc]):
    """A facts field with the cluster's configured BMCs. It causes no read."""

    __slots__ = ()


@dataclass(frozen=True)
class BmcEvent:
    """An entry of a BMC's event log. `age_s` is measured by the BMC's own clock, and is None if that is unknown."""

    message: str
    age_s: int | None = None


@dataclass(frozen=True)
class BmcState:
    """What a BMC reports, once its identity is verified. This follow-up fact is read from the bot's host.

    A node without a BMC has neither a result nor an error.

    Attributes:
        faults: The hardware faults that it reports now, or None if they were not read.
        events: The newest entries of its event log, newest first, or None if they were not read.
        age_s: How long ago `power` was read.
        read_at_us: When `power` was read, in Unix microseconds; 0 if unknown.
    """

    POWER: ClassVar[tuple[str, ...]] = ("power",)  # the follow-up that reads the power state
    DETAILS: ClassVar[tuple[str, ...]] = ("details",)  # also the faults and events

    power: Power
    faults: tuple[str, ...] | None = None
    events: tuple[BmcEvent, ...] | None = None
    age_s: int = 0
    read_at_us: int = field(default=0, compare=False)


@dataclass(frozen=True)
class BmcCommand:
    """What a step sends to a BMC.

    Attributes:
        power: The state to switch to or, in a wait, to confirm.
        boot_id: For a power-off, the boot in which the node responded to the plan's reads. A node that responds in
            any other boot has come back.
    """

    power: Power
    bmc: Bmc
    boot_id: str = ""

    def argv(self, *, is_wait: bool = False) -> tuple[str, ...]:
        operation = f"{'confirm' if is_wait else 'power'}-{self.power}"
        return ("bmc", operation, self.bmc.address, self.bmc.identity, *filter(None, [self.boot_id]))

    @property
    def intent(self) -> SwitchPower:
        return SwitchPower(self.power is Power.ON, self.bmc.address, self.bmc.identity, self.boot_id)

    @classmethod
    def of(cls, step: Step) -> Self:
        """Raise `ValueError` unless it is a step on a BMC."""
        match step.intent:
            case SwitchPower(is_on, address, identity, boot_id):
                return cls(Power.ON if is_on else Power.OFF, Bmc(address, identity), boot_id)
        raise ValueError("not a step on a BMC")


def powered_on(steps: Iterable[Step]) -> set[NodeName]:
    """Return the nodes that the steps power on, through their BMC or with Wake-on-LAN."""
    nodes = set()
    for step in steps:
        match step.intent:
            case SwitchPower(is_on=True):
                nodes.add(step.on)
            case WakeOnLan(node):
                nodes.add(NodeName(node))
    return nodes


def was_not_needed(output: str) -> bool:
    """Return whether a BMC step's stored output says that the node already had the requested power state."""
    return POWER_UNCHANGED.starts(output, NOT_NEEDED)
