"""A probe of whether root can log in to other hosts as Proxmox VE does: by RSA key, without prompts."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import HOST, NO_OPTION, NODE_NAME, CommandPattern
from bot.core.masks import LOG_TEXT, Masks

# The probe must not record host keys. It uses only the key that pvecm passes to `ssh-copy-id -i`.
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
# $@: pairs of address and node name ("-" for an external host). A node's host key is looked up by its name, and only in
# its own file if it has one (pve-cluster 9.1.6, SSHInfo.pm). Targets are probed in parallel, one output line each.
SCRIPT = f"""\
ask() {{
  local options=() keys="/etc/pve/nodes/$2/ssh_known_hosts"
  [ "$2" = - ] || options=(-o "HostKeyAlias=$2")
  [ ! -f "$keys" ] || options+=(-o "UserKnownHostsFile=$keys" -o GlobalKnownHostsFile=none)
  said=$(timeout 7 {" ".join(LOGIN)} "${{options[@]}}" "root@$1" true 2>&1); code=$?
  printf '%s %s|%s\\n' "$1" "$code" "${{said//$'\\n'/|}}"
}}
while [ $# -ge 2 ]; do
  ask "$1" "$2" &
  shift 2
done
wait"""
_CHANGED_KEY = "REMOTE HOST IDENTIFICATION HAS CHANGED"
_LINE = re.compile(r"(\S+) (\d{1,3})\|(.*)")


class LoginStatus(StrEnum):
    """The result of a login. `UNKNOWN_HOST` covers both unknown and changed host keys."""

    OPEN = "open"
    UNKNOWN_HOST = "unknown host key"
    REFUSED = "refused"
    OTHER = "other"


@dataclass(frozen=True)
class LoginAttempt:
    """The status of a login (`way`) and ssh's output (`said`)."""

    way: LoginStatus
    said: str = ""


@dataclass(frozen=True)
class SshTrust:
    """The login attempts by target address."""

    COMMAND: ClassVar = ("bash", "-c", SCRIPT, "trust")
    MASKS: ClassVar[Masks] = LOG_TEXT
    # Root's key runs only `true`, and only on a host whose key root already trusts.
    ALLOWED_COMMANDS: ClassVar = (
        CommandPattern(COMMAND),
        CommandPattern(COMMAND, repeated=(HOST, f"-|{NODE_NAME}")),
        CommandPattern(COMMAND, repeated=(NO_OPTION, f"-|{NODE_NAME}"), needs_root_login=True),  # a mistyped address
    )
    tried: Mapping[str, LoginAttempt]

    @staticmethod
    def argv(names: Mapping[str, str]) -> tuple[str, ...]:
        """Build the probe. `names` maps each address to its node name, or to "" for an external host."""
        return (*SshTrust.COMMAND, *(word for at, name in names.items() for word in (at, name or "-")))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        stdout = output.complete_stdout()
        # ssh's messages end in \r\n, but only \n separates results.
        lines = stdout.replace("\r", "").removesuffix("\n").split("\n")
        return cls(dict(_parse_attempt(number, line) for number, line in enumerate(lines, 1) if stdout))

    def can_log_in(self, address: str) -> bool:
        return address in self.tried and self.tried[address].way is LoginStatus.OPEN


def _parse_attempt(number: int, line: str) -> tuple[str, LoginAttempt]:
    match = _LINE.fullmatch(line)
    if match is None:
        raise ParseError(f"line {number}: {line[:200]!r}")
    address, code, text = match.groups()
    message = text.strip("| ")
    if _CHANGED_KEY in message:  # a long warning, whose last line has the result
        message = message.rpartition("|")[2]
    return address, LoginAttempt(_classify_login(int(code), text), message[:200])


def _classify_login(code: int, text: str) -> LoginStatus:
    if code == 0:
        return LoginStatus.OPEN
    if "Host key verification failed" in text or "host key is known" in text:
        return LoginStatus.UNKNOWN_HOST
    return LoginStatus.REFUSED if "Permission denied" in text else LoginStatus.OTHER
