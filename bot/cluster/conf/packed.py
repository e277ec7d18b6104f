"""Encoding of a whole corosync.conf as one argument, so that the edit form submits an ordinary command."""

import re
import unicodedata
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from binascii import Error as Base64Error
from typing import ClassVar, Self

from bot.core.i18n import Text, UserError

MAX_CONF_LENGTH = 3000  # characters; the limit of a Slack input
_MAX_PACKED_LENGTH = 1700  # a command line has 2000 characters; a two-node file needs about 500
_PACKED = re.compile(r"z[A-Za-z0-9_-]+")
_DIGEST = re.compile(r"[0-9a-f]{40}")


class PackedConf(str):
    """A zlib-compressed, base64-encoded file. Invalid or oversized input raises `UserError`."""

    SHOWN: ClassVar = "TEXT"

    def __new__(cls, word: str) -> Self:
        packed = super().__new__(cls, word)
        _require_visible(_unpack(word))
        return packed

    @classmethod
    def pack(cls, text: str) -> Self:
        """Encode `text`. Raise `UserError` if it does not fit the form or a command line."""
        if len(text) > MAX_CONF_LENGTH:
            raise UserError(TOO_LONG.format(length=len(text), most=MAX_CONF_LENGTH))
        _require_visible(text)
        # The prefix keeps the argument from starting with a hyphen.
        word = "z" + urlsafe_b64encode(zlib.compress(text.encode(), 9)).decode().rstrip("=")
        if len(word) > _MAX_PACKED_LENGTH:
            raise UserError(PAYLOAD_TOO_LARGE)
        return cls(word)

    @property
    def text(self) -> str:
        return _unpack(self)


class Digest(str):
    """A Proxmox VE `config_digest` (SHA-1). Invalid input raises `UserError`."""

    def __new__(cls, word: str) -> Self:
        if not _DIGEST.fullmatch(word):
            raise UserError(NOT_PACKED)
        return super().__new__(cls, word)


def _require_visible(text: str) -> None:
    """Reject control characters, which could hide or reorder the text that approvers read."""
    if any(unicodedata.category(character)[0] == "C" and character not in "\n\t" for character in text):
        raise UserError(CONTROL_CHARACTERS)


def _unpack(word: str) -> str:
    """Decode `word`, limiting the decompressed size."""
    if not _PACKED.fullmatch(word):
        raise UserError(NOT_PACKED)
    padded = word[1:] + "=" * (-len(word[1:]) % 4)
    reader = zlib.decompressobj()
    try:
        text = reader.decompress(urlsafe_b64decode(padded), 4 * MAX_CONF_LENGTH).decode()
    except Base64Error, zlib.error, ValueError:
        raise UserError(NOT_PACKED) from None
    if not reader.eof or len(text) > MAX_CONF_LENGTH:
        raise UserError(NOT_PACKED)
    return text


TOO_LONG = Text(
    "The file has {length} characters, but a Slack form allows {most}. Use /pve-cluster corosync set KEY=VALUE…",
    code="conf.edit-too-long",
)
PAYLOAD_TOO_LARGE = Text(
    "The file is too large for one command. Use /pve-cluster corosync set KEY=VALUE…",
    code="conf.edit-payload-too-large",
)
CONTROL_CHARACTERS = Text("The file has invisible control characters. Remove them", code="conf.edit-invalid-characters")
NOT_PACKED = Text(
    "`corosync replace` is reserved for the `corosync edit` form. Use /pve-cluster corosync set KEY=VALUE…",
    code="conf.edit-payload-invalid",
)
