"""A whole corosync.conf as one word of a command line: what a form sends must be a command like any other."""

from __future__ import annotations

import re
import unicodedata
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from binascii import Error as NotBase64
from typing import ClassVar, Self

from bot.core.i18n import Text, UserError

MAX_CONF_LENGTH = 3000  # characters; what an input of Slack's takes
_MAX_PACKED_LENGTH = 1700  # of the 2000 characters of a command line; some file of two nodes needs 500
_DIGEST = re.compile(r"[0-9a-f]{40}")


class PackedConf(str):
    """zlib in base64. Raise `Refused` if *word* is not a file that was packed so, or too long."""

    SHOWN: ClassVar = "TEXT"

    def __new__(cls, word: str) -> Self:
        made = super().__new__(cls, word)
        _require_visible(_unpack(word))
        return made

    @classmethod
    def pack(cls, text: str) -> Self:
        """Raise `Refused` for what the form cannot hold, or the command line could not carry."""
        if len(text) > MAX_CONF_LENGTH:
            raise UserError(TOO_LONG.format(length=len(text), most=MAX_CONF_LENGTH))
        _require_visible(text)
        # No word of a command line begins with a hyphen.
        word = "z" + urlsafe_b64encode(zlib.compress(text.encode(), 9)).decode().rstrip("=")
        if len(word) > _MAX_PACKED_LENGTH:
            raise UserError(PAYLOAD_TOO_LARGE)
        return cls(word)

    @property
    def text(self) -> str:
        return _unpack(self)


class Digest(str):
    """The SHA-1 by which Proxmox VE names a version of the file. Raise `Refused` if *word* is none."""

    def __new__(cls, word: str) -> Self:
        if not _DIGEST.fullmatch(word):
            raise UserError(NOT_PACKED)
        return super().__new__(cls, word)


def _require_visible(text: str) -> None:
    """Nothing that hides or turns round what approvers read."""
    if any(unicodedata.category(character)[0] == "C" and character not in "\n\t" for character in text):
        raise UserError(CONTROL_CHARACTERS)


def _unpack(word: str) -> str:
    """At most as much as was ever packed, whatever *word* would grow to."""
    padded = word[1:] + "=" * (-len(word[1:]) % 4)
    reader = zlib.decompressobj()
    try:
        text = reader.decompress(urlsafe_b64decode(padded), 4 * MAX_CONF_LENGTH).decode()
    except (NotBase64, zlib.error, ValueError):
        raise UserError(NOT_PACKED) from None
    if not word.startswith("z") or not reader.eof or len(text) > MAX_CONF_LENGTH:
        raise UserError(NOT_PACKED)
    return text


TOO_LONG = Text(
    code="conf.edit-too-long",
    en="The file has {length} characters, and a form of Slack's takes {most}: change single lines with "
    "/pve-cluster corosync set KEY=VALUE…",
    fr="Le fichier fait {length} caractères, et un formulaire de Slack en prend {most} : changez des lignes avec "
    "/pve-cluster corosync set CLÉ=VALEUR…",
)
PAYLOAD_TOO_LARGE = Text(
    code="conf.edit-payload-too-large",
    en="This is more than a command can carry: change single lines with /pve-cluster corosync set KEY=VALUE…",
    fr="C'est plus qu'une commande ne peut porter : changez des lignes avec /pve-cluster corosync set CLÉ=VALEUR…",
)
CONTROL_CHARACTERS = Text(
    code="conf.edit-invalid-characters",
    en="The file has invisible control characters: leave them out",
    fr="Le fichier contient des caractères de contrôle invisibles : retirez-les",
)
NOT_PACKED = Text(
    code="conf.edit-payload-invalid",
    en="`corosync replace` is what the form of `corosync edit` sends; to type: /pve-cluster corosync set KEY=VALUE…",
    fr="`corosync replace` est ce qu'envoie le formulaire de `corosync edit` ; à taper : /pve-cluster corosync set CLÉ=VALEUR…",
)
