"""What a command line means, however it was spelled. Plans and their next steps store it."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any


class GuestEffect(StrEnum):
    """What a subcommand does to its guests. One that declares nothing may do anything."""

    UNDECLARED = "undeclared"
    STARTS = "starts"
    STOPS = "stops"
    RESTARTS = "restarts"
    MOVES = "moves"
    USES_DISKS = "uses-disks"  # it does no more to a stopped guest than to a running one
    CHANGES_CONFIG = "changes-config"

    @property
    def keeps_state(self) -> bool:
        """Whether the guests stay where they are, and keep running or stay off."""
        return self in {GuestEffect.USES_DISKS, GuestEffect.CHANGES_CONFIG}


@dataclass(frozen=True)
class ParsedCommand:
    """Two commands are the same change if these are equal. A reason or a ticket does not make another one.

    Attributes:
        arguments: The words of each argument that does not have its default, by its field's name. A guest is given by
            its VMID, if that is known.
        guests: Those VMIDs.
    """

    cluster: str
    action: str
    subcommand: str
    arguments: Mapping[str, tuple[str, ...]]
    guests: frozenset[int] = field(compare=False)
    effect: GuestEffect = field(compare=False)

    @property
    def forces_guests(self) -> bool:
        return bool(self.guests) and "force" in self.arguments

    def to_json(self) -> dict[str, Any]:
        return {
            "cluster": self.cluster,
            "action": self.action,
            "subcommand": self.subcommand,
            "arguments": {name: [*words] for name, words in self.arguments.items()},
            "guests": sorted(self.guests),
            "effect": str(self.effect),
        }

    @classmethod
    def from_json(cls, document: Mapping[str, Any]) -> ParsedCommand:
        return cls(
            document["cluster"],
            document["action"],
            document["subcommand"],
            arguments={name: tuple(words) for name, words in document["arguments"].items()},
            guests=frozenset(document["guests"]),
            effect=GuestEffect(document["effect"]),
        )
