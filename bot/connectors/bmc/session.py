"""What the Redfish and IPMI sessions share: their interface, the login and the errors."""

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Protocol

from bot.core.bmc import BmcError, BmcEvent, Power
from bot.core.finding_traits import FindingTrait
from bot.core.hardware_id import HardwareId
from bot.core.i18n import Text
from bot.core.names import NodeName, Secret, truncate
from bot.core.output.redact import redact

ANSWER_S = 15.0
MAX_EVENTS = 5
_MAX_FAULTS = 10
_LOGIN_NOISE = re.compile(r"\blog(ged|s)?[ -]?(in|out|on|off)\b|\bsession\b", re.IGNORECASE)


class BmcBusyError(BmcError):
    """A read failed in a way that usually passes within seconds."""


@dataclass(frozen=True)
class Endpoint:
    """The address of a node's BMC. `fingerprint` is the SHA-256 of its certificate, with colons."""

    node: NodeName
    protocol: str
    host: str
    port: int
    fingerprint: str = ""

    @property
    def address(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{'ipmi' if self.protocol == 'ipmi' else 'https'}://{host}:{self.port}"

    def describe(self, text: Text, **values: object) -> Text:
        return text.format(node=self.node, address=self.address, **values)

    def error(self, text: Text, **values: object) -> BmcError:
        return BmcError(self.describe(text, **values))


@dataclass(frozen=True)
class Login:
    user: str
    password: Secret

    def clean(self, text: object) -> str:
        """Return a BMC's text as one short, printable line without secrets."""
        known = (self.password, Secret(f"{self.user}:{self.password.reveal()}"))
        printable = "".join(each if each.isprintable() else " " for each in redact(str(text)[:2000], known))
        return truncate(" ".join(printable.split()), 160)

    def clean_faults(self, faults: Iterable[str]) -> tuple[str, ...]:
        return tuple(map(self.clean, list(dict.fromkeys(faults))[:_MAX_FAULTS]))

    def clean_events(self, newest_first: Iterable[BmcEvent]) -> tuple[BmcEvent, ...]:
        """Keep the newest entries, except logins: the bot's own polling causes those."""
        kept = [event for event in newest_first if event.message and not _LOGIN_NOISE.search(event.message)]
        return tuple(BmcEvent(self.clean(event.message), event.age_s) for event in kept[:MAX_EVENTS])


@dataclass(frozen=True)
class System:
    """A machine behind a BMC. `path` is empty for IPMI, and `power` is None if the BMC reports no known state."""

    path: str
    id: HardwareId
    power: Power | None


class Session(Protocol):
    """One use of a BMC, by one thread. Only faults and events are cached, and every failure is a `BmcError`."""

    def read_systems(self, path: str, *, with_serial: bool) -> list[System]:
        """Read the system at `path`, or all systems if it is empty."""

    def read_faults(self, system: System, *, is_quick: bool = False) -> tuple[str, ...] | None:
        """Return None if the BMC reports no health. `is_quick` omits the search for the failing parts."""

    def read_events(self, system: System) -> tuple[BmcEvent, ...] | None:
        """Return None if the BMC has no hardware log."""

    def prepare_switch(self, system: System, power: Power) -> Callable[[], None]:
        """Return a function that sends the request once."""

    def close(self) -> None: ...


UNREACHABLE = Text(
    "The BMC of {node} cannot be reached at {address} ({why}). The bot's host needs a route to it",
    code="bmc.unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
TIMEOUT = Text("The BMC of {node} does not respond at {address}", code="bmc.timeout")
LOGIN_REFUSED = Text(
    "The BMC of {node} refused the login. Set it again with `pve-cluster-bot bmc add {node}`", code="bmc.login-refused"
)
MALFORMED = Text("The BMC of {node} gave an answer that the bot cannot use ({why})", code="bmc.malformed")
FORBIDDEN = Text("The BMC of {node} denied the request. Allow its user to control the power", code="bmc.forbidden")
REJECTED = Text("The BMC of {node} rejected the request ({why})", code="bmc.rejected")
UNCONFIRMED = Text("The BMC of {node} did not confirm the request, which was not repeated", code="bmc.unconfirmed")
