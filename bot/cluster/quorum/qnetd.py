"""Facts from the qnetd host: connected clusters and signed certificates."""

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import CommandPattern
from bot.core.masks import NO_SECRETS, Masks

UNIT = "corosync-qnetd"
STORE = "/etc/corosync/qnetd/nssdb"
LIST = ("corosync-qnetd-tool", "-l")
_CLUSTER = re.compile(r'Cluster "(.*)":')
_CERTIFICATE = re.compile(rf"{re.escape(STORE)}/cluster-(.+)\.crt")
NOT_RUNNING = "Can't connect to qnetd socket"
_NOT_INSTALLED = 127


@dataclass(frozen=True)
class Qnetd:
    """The daemon's state and the clusters with a connected node. `running` is also False if it is not installed."""

    MASKS: ClassVar[Masks] = NO_SECRETS
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(LIST),)
    running: bool
    installed: bool = True
    clusters: tuple[str, ...] = ()

    @staticmethod
    def argv() -> tuple[str, ...]:
        return LIST

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _NOT_INSTALLED:
            return cls(running=False, installed=False)
        if output.exit != 0 and NOT_RUNNING in output.stderr:
            return cls(running=False)
        stdout = output.complete_stdout()
        unindented = ((n, line) for n, line in enumerate(stdout.splitlines(), 1) if line and not line[0].isspace())
        return cls(running=True, clusters=tuple(_parse_cluster_line(number, line) for number, line in unindented))


@dataclass(frozen=True)
class QnetdCertificates:
    """The clusters that were ever set up with this qnetd, connected or not."""

    COMMAND: ClassVar = ("find", STORE, "-maxdepth", "1", "-name", "cluster-*.crt")
    MASKS: ClassVar[Masks] = NO_SECRETS
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND),)
    clusters: tuple[str, ...] = ()

    @staticmethod
    def argv() -> tuple[str, ...]:
        return QnetdCertificates.COMMAND

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and "No such file or directory" in output.stderr:
            return cls()
        stdout = output.complete_stdout()
        return cls(
            tuple(sorted(_parse_certificate_path(number, line) for number, line in enumerate(stdout.splitlines(), 1)))
        )


def _parse_cluster_line(number: int, line: str) -> str:
    match = _CLUSTER.fullmatch(line.rstrip())
    if match is None:
        raise ParseError(f"line {number}: {line[:200]!r}")
    return match[1]


def _parse_certificate_path(number: int, line: str) -> str:
    match = _CERTIFICATE.fullmatch(line)
    if match is None:
        raise ParseError(f"line {number}: {line[:200]!r}")
    return match[1]
