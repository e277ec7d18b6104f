"""Argument types for `ha`. Invalid input raises `UserError`."""

from __future__ import annotations

import re
from typing import ClassVar, Self

from bot.core.i18n import Text, UserError
from bot.core.names import truncate

_SID = re.compile(r"(?:(vm|ct):)?([1-9]\d{2,8})", re.ASCII)


class ServiceId(str):
    """An HA service ID: `vm:100`, `ct:101` or a bare VMID (HA/Tools.pm, pve-ha-resource-or-vm-id).

    Attributes:
        kind: "vm", "ct", or "" for a bare VMID.
    """

    SHOWN: ClassVar = "SID"
    kind: str
    id: int

    def __new__(cls, word: str) -> Self:
        found = _SID.fullmatch(word.lower())
        if found is None:
            raise UserError(NOT_A_SID.format(word=truncate(word)))
        self = super().__new__(cls, word.lower())
        self.kind, self.id = found[1] or "", int(found[2])
        return self


class RequestedState(str):
    """The state to request for a service. `enabled` and `disabled` are rejected with an explanation."""

    SHOWN: ClassVar = "started|stopped|ignored"
    __slots__ = ()

    def __new__(cls, word: str) -> Self:
        if word.lower() in {"disabled", "enabled"}:
            raise UserError(REJECTED_STATES[word.lower()])
        if word.lower() not in cls.SHOWN.split("|"):
            raise UserError(NOT_A_STATE.format(word=truncate(word)))
        return super().__new__(cls, word.lower())


class DisarmMode(str):
    """The treatment of services while HA is disarmed."""

    SHOWN: ClassVar = "freeze|ignore"
    __slots__ = ()

    def __new__(cls, word: str) -> Self:
        if word.lower() not in cls.SHOWN.split("|"):
            raise UserError(NOT_A_MODE.format(word=truncate(word)))
        return super().__new__(cls, word.lower())


class AttemptCount(int):
    """A number of restart or relocation attempts, from 0 to 99."""

    SHOWN: ClassVar = "N"

    def __new__(cls, word: str) -> Self:
        if not (word.isascii() and word.isdecimal() and len(word) <= 2):
            raise UserError(INVALID_COUNT.format(word=truncate(word)))
        return super().__new__(cls, word)


NOT_A_SID = Text(
    en="“{word}” is no service of HA: write vm:100, ct:101, or the guest's number",
    fr="« {word} » n'est pas un service de la HA : écrivez vm:100, ct:101, ou le numéro de la machine",
)
NOT_A_STATE = Text(
    en="“{word}” is no state to ask for: started, stopped or ignored",
    fr="« {word} » n'est pas un état à demander : started, stopped ou ignored",
)
REJECTED_STATES = {
    "disabled": Text(
        en="`disabled` stops the guest, and HA no longer recovers it: its only use is to clear a service in error, by hand on a "
        "node. To empty a node: maintenance enter NODE. To stop the guest and keep it protected: --state stopped. "
        "To let HA keep its hands off: --state ignored",
        fr="`disabled` arrête la machine, et la HA ne la récupère plus : cela ne sert qu'à sortir un service de l'erreur, à la main "
        "sur un nœud. Pour vider un nœud : maintenance enter NŒUD. Pour arrêter la machine en la gardant protégée : "
        "--state stopped. Pour que la HA n'y touche pas : --state ignored",
    ),
    "enabled": Text(
        en="`enabled` is an old word for `started`: write --state started",
        fr="`enabled` est un ancien mot pour `started` : écrivez --state started",
    ),
}
NOT_A_MODE = Text(
    en="“{word}” is neither freeze nor ignore: freeze keeps services as they are, ignore lets people start and stop them by hand",
    fr="« {word} » n'est ni freeze ni ignore : freeze garde les services en l'état, ignore laisse les gens les démarrer et les arrêter",
)
INVALID_COUNT = Text(
    en="“{word}” is not how often: a whole number from 0 to 99",
    fr="« {word} » n'est pas un nombre de fois : un entier de 0 à 99",
)
