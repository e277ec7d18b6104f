"""The argument that chooses snapshots among those of the listed guests."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.pve.guests.snapshots import SnapshotName
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import MAX_SELECTED, GuestSelector, NamedGuest, resolve_guest
from bot.core.i18n import Text, UserError
from bot.core.names import truncate

_SEPARATOR = "/"  # neither a guest's name nor a snapshot's can have it


@dataclass(frozen=True)
class SnapshotChoice:
    """A snapshot of one `guest` or, if that is None, of each listed guest that has it."""

    name: SnapshotName
    guest: GuestSelector | None = None

    @classmethod
    def parse(cls, word: str) -> Self:
        guest, separator, name = word.rpartition(_SEPARATOR)
        return cls(SnapshotName(name), GuestSelector(guest) if separator else None)

    def __str__(self) -> str:
        return f"{self.guest}{_SEPARATOR}{self.name}" if self.guest else str(self.name)

    def applies_to(self, guest: NamedGuest, listed: Sequence[NamedGuest]) -> bool:
        """Look only among the `listed` guests, which are those that the requester was admitted for.

        Raises:
            UserError: The choice names none of them, or several.
        """
        if self.guest is None:
            return True
        try:
            return resolve_guest(self.guest, listed) == guest
        except UserError as error:
            raise UserError(_NOT_LISTED.format(word=truncate(str(self), 100))) from error


class SnapshotSelection(SnapshotName):
    """`NAME` or `GUEST/NAME`, or several separated by commas. Raises `UserError` for anything else."""

    SHOWN: ClassVar = "SNAPSHOT,SNAPSHOT…"
    choices: tuple[SnapshotChoice, ...]

    def __new__(cls, word: str) -> Self:
        items = re.split(" *, *", word)  # a form's field arrives with its spaces
        choices = tuple(map(SnapshotChoice.parse, dict.fromkeys(items)))
        if len(choices) > MAX_SELECTED:
            raise UserError(TOO_MANY)
        self = str.__new__(cls, ",".join(map(str, choices)))
        self.choices = choices
        return self

    @classmethod
    def of(cls, snapshots: Iterable[tuple[str, str]]) -> Self:
        """Return the shortest way to choose exactly these, each given as its guest's word and its name."""
        pairs = list(snapshots)
        names = dict.fromkeys(name for _, name in pairs)
        guests = {guest for guest, _ in pairs}
        if len(set(pairs)) == len(names) * len(guests):
            return cls(",".join(names))
        return cls(",".join(f"{guest}{_SEPARATOR}{name}" for guest, name in pairs))

    @property
    def is_one_name(self) -> bool:
        return len(self.choices) == 1 and self.choices[0].guest is None


TOO_MANY = Text(
    "One request deletes at most {most} snapshots. Split the list",
    code="guest.too-many-snapshots",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
).format(most=MAX_SELECTED)
_NOT_LISTED = Text(
    "“{word}” does not name one of the guests before it. List them first, as in 100,102 100/old,102/test",
    code="guest.snapshot-of-unlisted-guest",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
