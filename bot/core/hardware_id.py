"""Compare the identity that a node reports with the one that a BMC reports."""

from __future__ import annotations

from dataclasses import dataclass
from uuid import UUID


@dataclass(frozen=True)
class HardwareId:
    """A machine's UUID and serial number as reported. Either may be empty or a placeholder."""

    uuid: str = ""
    serial: str = ""

    @property
    def identities(self) -> tuple[str, ...]:
        """The values that can identify the machine, strongest first, in the form of `Bmc.identity`."""
        serial = self.serial.strip().upper()
        return (*(f"uuid:{uuid}" for uuid in _parse_uuid(self.uuid)), *([f"serial:{serial}"] if serial else []))

    def matches(self, identity: str) -> bool:
        """Return whether this is that machine. Vendors differ in the byte order of a UUID's first three fields."""
        kind, _, value = identity.partition(":")
        if kind != "uuid":
            return f"{kind}:{value.strip().upper()}" in self.identities
        forms = (form for uuid in _parse_uuid(value) for form in (uuid, UUID(bytes_le=uuid.bytes)))
        return any(f"uuid:{form}" in self.identities for form in forms)


def _parse_uuid(text: str) -> tuple[UUID, ...]:
    try:
        return (UUID(text.strip()),)
    except ValueError:
        return ()
