"""MERGED

What the QDevice daemon of one node says: the answer of `corosync-qdevice-tool -s`.

The QDevice column of `pvecm status` in words: `A,V,NMW` and its relatives.

What `pvecm qdevice setup` puts on a node before corosync.conf knows of a device: certificates, and files on their way.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError
from bot.core.i18n import Text

_NOT_RUNNING = "Can't connect to QDevice socket"
_NOT_INSTALLED = 127


@dataclass(frozen=True)
class QdeviceDaemon:
    """*running* is False where the daemon does not run (also where its package is not installed).

    *state* is `Connected`, `Connecting`, `Connect failed` or `Disconnected`.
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
    """Every `key: value` line. Newer daemons print more of them, so an unknown line is no mistake."""
    fields = {}
    for number, line in enumerate(text.splitlines(), start=1):
        key, colon, value = line.partition(":")
        if colon:
            fields[key.strip()] = value.strip()
        elif line.strip(" -") and not line.endswith("information") and "Node ID =" not in line:
            raise ParseError(f"line {number}: {line[:200]!r}")
    return fields


REGISTERED = {
    "A": Text(en="its daemon is alive", fr="son démon répond"),
    "NA": Text(en="its daemon does not answer corosync", fr="son démon ne répond pas à corosync"),
}
VOTE = {
    "V": Text(en="it gives its vote", fr="il donne sa voix"),
    "NV": Text(
        en="it gives no vote (qnetd unreachable, or the vote went to the other side)",
        fr="il ne donne pas de voix (qnetd injoignable, ou voix donnée à l'autre côté)",
    ),
}
MASTER_WINS = {
    "MW": Text(en="its side always wins", fr="son côté gagne toujours"),
    "NMW": Text(en="no side is preferred", fr="aucun côté n'est préféré"),
}
NOT_REGISTERED = Text(
    en="not registered: corosync-qdevice does not run there", fr="non enregistré : corosync-qdevice n'y tourne pas"
)
NO_FLAGS = Text(en="nothing is said of a QDevice there", fr="rien n'y est dit d'un QDevice")
ALL_FLAGS = Text(en="{cell}: {alive}, {vote}, {wins}", fr="{cell} : {alive}, {vote}, {wins}")
SINGLE_FLAG = Text(en="{cell}: {words}", fr="{cell} : {words}")


def describe_qdevice_flags(cell: str) -> Text:
    """*cell* is one that `Quorum` read, or ""."""
    if not cell:
        return NO_FLAGS
    if cell == "NR":
        return SINGLE_FLAG.format(cell=cell, words=NOT_REGISTERED)
    alive, vote, wins = cell.split(",")
    return ALL_FLAGS.format(cell=cell, alive=REGISTERED[alive], vote=VOTE[vote], wins=MASTER_WINS[wins])


NSS_DB = "/etc/corosync/qdevice/net/nssdb"
# In /etc/pve while it runs, so that all nodes find them; one that broke off leaves them there.
TRANSFER_FILES = ("/etc/pve/qnetd-cacert.crt", "/etc/pve/qdevice-net-node.p12")
SETUP_PATHS = (NSS_DB, *TRANSFER_FILES)
_ABSENT = "No such file or directory"


@dataclass(frozen=True)
class QdeviceStore:
    """*paths*: those of them that are there. Without a device in corosync.conf they are left of a setup that broke off."""

    ARGV: ClassVar[tuple[str, ...]] = ("ls", "-d", *SETUP_PATHS)

    paths: tuple[str, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        found = tuple(output.stdout.splitlines())
        odd = [line for line in output.stderr.splitlines() if _ABSENT not in line] + [
            one for one in found if one not in SETUP_PATHS
        ]
        # 2: at least one of them is not there (ls(1)).
        if output.exit not in {0, 2} or odd:
            raise ParseError(f"exit {output.exit}, line 1: {(odd or [''])[0][:200]!r}")
        return cls(found)
