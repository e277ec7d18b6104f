"""Whether root of a node can log in elsewhere as `pvecm` does it: with its RSA key, asked for nothing."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Self

from bot.core.action import CommandResult, ParseError

# Nothing may be written by asking: an unknown host key stays unknown. `ssh-copy-id -i`, which pvecm runs, tries this key only.
LOGIN = (
    *("ssh", "-n", "-i", "/root/.ssh/id_rsa"),
    *(
        word
        for option in (
            "BatchMode=yes",
            "IdentitiesOnly=yes",
            "StrictHostKeyChecking=yes",
            "UpdateHostKeys=no",
            "ConnectTimeout=5",
            "LogLevel=ERROR",
        )
        for word in ("-o", option)
    ),
)
# $@: address and name of each, "-" for no node: of a node newer versions know the host key by its name, from its own file.
# One line for each, side by side; all of it takes 14 s at most.
SCRIPT = f"""\
login() {{ timeout 7 {" ".join(LOGIN)} "$@" true 2>&1; }}
named() {{ login -o "HostKeyAlias=$2" -o "UserKnownHostsFile=/etc/pve/nodes/$2/ssh_known_hosts" "root@$1"; }}
ask() {{
  said=$(login "root@$1"); code=$?
  [ "$code" = 0 ] || [ "$2" = - ] || ! named "$@" >/dev/null || code=0
  printf '%s %s|%s\\n' "$1" "$code" "${{said//$'\\n'/|}}"
}}
while [ $# -ge 2 ]; do
  ask "$1" "$2" &
  shift 2
done
wait"""
_LINE = re.compile(r"(\S+) (\d{1,3})\|(.*)")


class LoginStatus(StrEnum):
    """What the login met. *unknown*: the host key is not known there, or is another one."""

    OPEN = "open"
    UNKNOWN_HOST = "unknown host key"
    REFUSED = "refused"
    OTHER = "other"


@dataclass(frozen=True)
class LoginAttempt:
    way: LoginStatus
    said: str = ""


@dataclass(frozen=True)
class SshTrust:
    """By address."""

    tried: Mapping[str, LoginAttempt]

    @staticmethod
    def argv(names: Mapping[str, str]) -> tuple[str, ...]:
        """*names*: of the nodes by address, "" for a host that is none."""
        return ("bash", "-c", SCRIPT, "trust", *(word for at, name in names.items() for word in (at, name or "-")))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        # ssh ends its own lines with \r\n, and only \n ends one here.
        lines = output.stdout.replace("\r", "").removesuffix("\n").split("\n")
        return cls(dict(_parse_attempt(number, line) for number, line in enumerate(lines, 1) if output.stdout))

    def can_log_in(self, address: str) -> bool:
        return address in self.tried and self.tried[address].way is LoginStatus.OPEN


def _parse_attempt(number: int, line: str) -> tuple[str, LoginAttempt]:
    found = _LINE.fullmatch(line)
    if found is None:
        raise ParseError(f"line {number}: {line[:200]!r}")
    address, code, said = found.groups()
    return address, LoginAttempt(_classify_login(int(code), said), said.strip("| ")[:200])


def _classify_login(code: int, said: str) -> LoginStatus:
    if code == 0:
        return LoginStatus.OPEN
    if "Host key verification failed" in said or "host key is known" in said:
        return LoginStatus.UNKNOWN_HOST
    return LoginStatus.REFUSED if "Permission denied" in said else LoginStatus.OTHER
