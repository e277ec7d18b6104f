"""Select guests by VMID or name."""

import re
from collections.abc import Iterable, Sequence
from difflib import get_close_matches
from typing import ClassVar, Protocol, Self

from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError
from bot.core.names import truncate
from bot.core.wording.guest_label import guest_label

_ID = re.compile(r"(?:(vm|ct):)?([0-9]{1,9})", re.IGNORECASE)
_NAME = re.compile(r"[a-zA-Z0-9][a-zA-Z0-9._-]{0,254}")  # `dns-name` in JSONSchema.pm; old files may have underscores
_MAX_LISTED = 10
MAX_SELECTED = 30  # each costs a read on its node, at every read of the facts


class NamedGuest(Protocol):
    """What selection needs to know of a guest. `kind` is "qemu" or "lxc"."""

    @property
    def id(self) -> int: ...
    @property
    def name(self) -> str: ...
    @property
    def kind(self) -> str: ...
    @property
    def node(self) -> str: ...


class GuestSelector(str):
    """A VMID (`101`, `vm:101`, `ct:101`) or a guest's name. Raises `UserError` if it can be neither.

    Attributes:
        id: The VMID, or None for a name. A number is always a VMID, even if another guest has it as its name.
        kind: "qemu" or "lxc" if a prefix was given, otherwise "".
    """

    SHOWN: ClassVar = "GUEST"
    id: int | None
    kind: str

    def __new__(cls, word: str) -> Self:
        match = _ID.fullmatch(word)
        if not match and not _NAME.fullmatch(word):
            raise UserError(INVALID.format(word=truncate(word)))
        self = super().__new__(cls, word)
        self.id = int(match[2]) if match else None
        self.kind = {"vm": "qemu", "ct": "lxc"}.get((match[1] or "").lower(), "") if match else ""
        return self


class GuestList(GuestSelector):
    """One guest, or several separated by commas. For several, `id` and `kind` are empty."""

    SHOWN: ClassVar = "GUEST,GUEST…"
    selectors: tuple[GuestSelector, ...]

    def __new__(cls, word: str) -> Self:
        items = re.split(" *, *", word)  # a form's field arrives with its spaces
        if not all(items):
            raise UserError(INVALID.format(word=truncate(word)))
        selectors = tuple(map(GuestSelector, dict.fromkeys(items)))
        if len(selectors) > MAX_SELECTED:
            raise UserError(_TOO_MANY.format(most=MAX_SELECTED))
        self = str.__new__(cls, ",".join(selectors))
        self.selectors = selectors
        self.id = selectors[0].id if len(selectors) == 1 else None
        self.kind = selectors[0].kind if len(selectors) == 1 else ""
        return self


def resolve_guest[G: NamedGuest](selector: GuestSelector, guests: Iterable[G]) -> G:
    """Return the one guest that `selector` means. A name must match in full, ignoring case.

    Raises:
        UserError: No guest matches, or several do. The message lists similar guests or the candidates.
    """
    if selector.id is not None:
        guest = next((guest for guest in guests if guest.id == selector.id), None)
        if guest is None:
            raise UserError(UNKNOWN_ID.format(id=selector.id))
        if selector.kind not in {"", guest.kind}:
            raise UserError(WRONG_TYPE.format(word=str(selector), guests=_list([guest])))
        return guest
    known = sorted(guests, key=lambda guest: guest.id)
    word = truncate(selector)
    matches = [guest for guest in known if guest.name.lower() == selector.lower()]
    if len(matches) == 1:
        return matches[0]
    if matches:
        raise UserError(AMBIGUOUS.format(n=len(matches), word=word, guests=_list(matches)))
    if similar := _find_similar(selector.lower(), known):
        raise UserError(SIMILAR.format(word=word, guests=_list(similar)))
    raise UserError(UNKNOWN_NAME.format(word=word))


def guest_type(kind: str) -> str:
    """Return Proxmox's abbreviation for "qemu" or "lxc"."""
    return "CT" if kind == "lxc" else "VM"


def _find_similar[G: NamedGuest](word: str, guests: Sequence[G]) -> list[G]:
    if containing := [guest for guest in guests if word in guest.name.lower()]:
        return containing
    near = get_close_matches(word, {guest.name.lower() for guest in guests}, cutoff=0.7)
    return [guest for name in near for guest in guests if guest.name.lower() == name]


def _list(guests: Sequence[NamedGuest]) -> str:
    lines = [
        f"• {guest_label(guest.id, truncate(guest.name))} ({guest_type(guest.kind)}, {guest.node})"
        for guest in guests[:_MAX_LISTED]
    ]
    return "\n".join(lines if len(guests) <= _MAX_LISTED else [*lines, f"(+{len(guests) - _MAX_LISTED})"])


INVALID = Text(
    "“{word}” is not a VMID or a guest's name", code="guest.invalid-selector", traits=FindingTrait.BAD_GUEST_ARGUMENT
)
_TOO_MANY = Text(
    "One request takes at most {most} guests. Split the list",
    code="guest.list-too-long",
    traits=FindingTrait.BAD_GUEST_ARGUMENT,
)
UNKNOWN_ID = Text(
    "This cluster has no guest {id}. To list its guests: {suggestion}",
    code="guest.unknown-id",
    traits=FindingTrait.UNKNOWN_GUEST | FindingTrait.BAD_GUEST_ARGUMENT | FindingTrait.SHOWN_TO_DELEGATES,
).suggest("guests")
UNKNOWN_NAME = Text(
    "No guest is named “{word}”. To list the guests: {suggestion}",
    code="guest.unknown-name",
    traits=FindingTrait.UNKNOWN_GUEST | FindingTrait.BAD_GUEST_ARGUMENT | FindingTrait.SHOWN_TO_DELEGATES,
).suggest("guests")
SIMILAR = Text(
    "No guest is named “{word}”. Similar names:\n{guests}",
    code="guest.similar-names",
    traits=FindingTrait.UNKNOWN_GUEST | FindingTrait.BAD_GUEST_ARGUMENT | FindingTrait.SHOWN_TO_DELEGATES,
)
AMBIGUOUS = Text(
    "{n} guests are named “{word}”. Use the VMID:\n{guests}",
    code="guest.ambiguous-name",
    traits=FindingTrait.BAD_GUEST_ARGUMENT | FindingTrait.SHOWN_TO_DELEGATES,
)
WRONG_TYPE = Text(
    "{word} has the wrong prefix for this guest:\n{guests}",
    code="guest.wrong-type",
    traits=FindingTrait.BAD_GUEST_ARGUMENT | FindingTrait.SHOWN_TO_DELEGATES,
)
