"""The address from which a node sees the bot connect."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import ip_address
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError


@dataclass(frozen=True)
class SshClient:
    """`address` is "" for loopback, and under sudo, which removes the variable."""

    ARGV: ClassVar[tuple[str, ...]] = ("printenv", "SSH_CONNECTION")

    address: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 1 and not (output.stdout or output.stderr):
            return cls()
        try:
            address = ip_address(output.stdout.partition(" ")[0])
        except ValueError as error:
            raise ParseError(f"line 1: {(output.stdout or output.stderr)[:200]!r}") from error
        return cls("" if address.is_loopback else str(address))
