"""MERGED

Whether a cluster's certificate authority is whole: its certificate, and the key that signs with it.

Which authority a node has, byte for byte, also where its certificate cannot be read: a guard compares it.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from hashlib import sha256
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

CERTIFICATE = "/etc/pve/pve-root-ca.pem"
KEY = "/etc/pve/priv/pve-root-ca.key"
FILES = (CERTIFICATE, KEY)


@dataclass(frozen=True)
class AuthorityFiles:
    """Those of `FILES` that are there. Where one is missing, any `pvecm updatecerts` makes a new authority
    (gen_pveca_cert, Setup.pm).
    """

    ARGV: ClassVar[tuple[str, ...]] = ("ls", "-d", *FILES)

    files: tuple[str, ...]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        found = tuple(output.stdout.split())
        missing = [line for line in output.stderr.splitlines() if line.endswith(": No such file or directory")]
        # 2: one of them is missing (ls(1)).
        if output.exit not in {0, 2} or not set(found) <= set(FILES) or len(found) + len(missing) != len(FILES):
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        return cls(tuple(file for file in FILES if file in found))  # ls sorts them otherwise

    @property
    def is_complete(self) -> bool:
        return set(self.files) == set(FILES)


DIGEST_COMMAND = f"cat {CERTIFICATE} 2>/dev/null | sha256sum | cut -c -64"
"""What prints the same on the node, as text for a guard."""
EMPTY_DIGEST = sha256(b"").hexdigest()
_LINE = re.compile(r"([0-9a-f]{64})  \S+\n")


@dataclass(frozen=True)
class AuthorityDigest:
    """*sha256* of pve-root-ca.pem in hexadecimal; that of nothing where there is none."""

    ARGV: ClassVar[tuple[str, ...]] = ("sha256sum", CERTIFICATE)

    sha256: str

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 1 and output.stderr.endswith(": No such file or directory\n"):
            return cls(EMPTY_DIGEST)
        found = _LINE.fullmatch(output.stdout)
        if output.exit != 0 or found is None:
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        return cls(found[1])
