"""Argument types for storages and for lists of nodes and guests. Invalid input raises `UserError`."""

import re
from typing import ClassVar, Self

from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate

_MAX_DIGITS = 9  # digits of a guest's number (JSONSchema.pm, pve-vmid)


class StorageId(str):
    """A storage ID (`pve-storage-id`, JSONSchema.pm). Raises `UserError` if invalid."""

    SHOWN: ClassVar = "ID"

    def __new__(cls, word: str) -> Self:
        if not re.fullmatch(r"[A-Za-z][A-Za-z0-9._-]*", word):
            raise UserError(_INVALID_STORAGE.format(word=truncate(word)))
        return super().__new__(cls, word)


class NodeNames(str):
    """Comma-separated node names: `pve02,pve03`."""

    SHOWN: ClassVar = "NODE,NODE…"
    names: tuple[NodeName, ...]

    def __new__(cls, word: str) -> Self:
        self = super().__new__(cls, word)
        self.names = tuple(dict.fromkeys(map(NodeName, word.split(","))))
        return self


class GuestIds(str):
    """Comma-separated guest IDs: `101,105`."""

    SHOWN: ClassVar = "ID,ID…"
    ids: tuple[int, ...]

    def __new__(cls, word: str) -> Self:
        parts = word.split(",")
        if not all(part.isascii() and part.isdecimal() and len(part) <= _MAX_DIGITS for part in parts):
            raise UserError(INVALID_IDS.format(word=truncate(word)))
        self = super().__new__(cls, word)
        self.ids = tuple(dict.fromkeys(map(int, parts)))
        return self


INVALID_IDS = Text("“{word}” is not a list of guests. Use comma-separated VMIDs, as in 101,105")
_INVALID_STORAGE = Text("“{word}” is not a storage ID")
