"""The node side of a QDevice: its daemon, its status flags and its setup files."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError
from bot.core.i18n import Text

_NOT_RUNNING = "Can't connect to QDevice socket"
_NOT_INSTALLED = 127

NSS_DB = "/etc/corosync/qdevice/net/nssdb"
# Setup distributes these files through /etc/pve and leaves them behind if it aborts.
TRANSFER_FILES = ("/etc/pve/qnetd-cacert.crt", "/etc/pve/qdevice-net-node.p12")
SETUP_PATHS = (NSS_DB, *TRANSFER_FILES)
_ABSENT = "No such file or directory"


@dataclass(frozen=True)
class QdeviceDaemon:
    """The output of `corosync-qdevice-tool -s`.

    Attributes:
        running: Also False if the package is not installed.
        state: "Connected", "Connecting", "Connect failed" or "Disconnected".
    """

    ARGV: ClassVar = ("corosync-qdevice-tool", "-s")

    running: bool
    installed: bool = True
    state: str = ""
    host: str = ""
    algorithm: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _NOT_INSTALLED:
            return cls(running=False, installed=False)
        if output.exit != 0:
            if _NOT_RUNNING in output.stderr:
                return cls(running=False)
            raise ParseError(f"exit {output.exit}: {(output.stderr or output.stdout).strip()[:200]!r}")
        fields = _parse_fields(output.stdout)
        if "Model" not in fields:
            raise ParseError("no line 'Model'")
        return cls(
            running=True,
            state=fields.get("State", ""),
            host=fields.get("QNetd host", ""),
            algorithm=fields.get("Algorithm", ""),
        )

    @property
    def connected(self) -> bool:
        return self.state == "Connected"


def _parse_fields(text: str) -> dict[str, str]:
    """Parse every `key: value` line. Unknown keys are accepted because newer daemons print more."""
    fields = {}
    for number, line in enumerate(text.splitlines(), start=1):
        key, colon, value = line.partition(":")
        if colon:
            fields[key.strip()] = value.strip()
        elif line.strip(" -") and not line.endswith("information") and "Node ID =" not in line:
            raise ParseError(f"line {number}: {line[:200]!r}")
    return fields


def describe_qdevice_flags(cell: str) -> Text:
    """Explain a value of the Qdevice column of `pvecm status`, such as `A,V,NMW`, `NR` or ""."""
    if not cell:
        return NO_FLAGS
    if cell == "NR":
        return SINGLE_FLAG.format(cell=cell, words=NOT_REGISTERED)
    alive, vote, wins = cell.split(",")
    return ALL_FLAGS.format(cell=cell, alive=REGISTERED[alive], vote=VOTE[vote], wins=MASTER_WINS[wins])


@dataclass(frozen=True)
class QdeviceStore:
    """The files of `pvecm qdevice setup` that exist. Without a configured device, they indicate an aborted setup."""

    ARGV: ClassVar[tuple[str, ...]] = ("ls", "-d", *SETUP_PATHS)

    paths: tuple[str, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        found = tuple(output.stdout.splitlines())
        unexpected = [line for line in output.stderr.splitlines() if _ABSENT not in line] + [
            item for item in found if item not in SETUP_PATHS
        ]
        # Exit 2: a file is missing (ls(1)).
        if output.exit not in {0, 2} or unexpected:
            raise ParseError(f"exit {output.exit}, line 1: {(unexpected or [''])[0][:200]!r}")
        return cls(found)


REGISTERED = {
    "A": Text("daemon alive"),
    "NA": Text("daemon not responding to corosync"),
}
VOTE = {
    "V": Text("voting"),
    "NV": Text("not voting (qnetd is unreachable or voted for another partition)"),
}
MASTER_WINS = {
    "MW": Text("master_wins on"),
    "NMW": Text("master_wins off"),
}
NOT_REGISTERED = Text("not registered: corosync-qdevice is not running")
NO_FLAGS = Text("no QDevice reported")
ALL_FLAGS = Text("{cell}: {alive}, {vote}, {wins}")
SINGLE_FLAG = Text("{cell}: {words}")
