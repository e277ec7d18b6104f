"""The record in /etc/pve of what `reboot`, `update` and `poweroff` change, until the node is back in service.

A record states intent: compare it with live facts to learn what is left. It is not a lock.
"""

import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, ClassVar, Self

from bot.cluster.parsing.json_output import read_json
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.core.action import CommandResult, Finding, ParseError, PerNode, Severity
from bot.core.i18n import Text, UserError
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName

FILE_NAME = "pve-cluster-bot.json"
_LINE = re.compile(rf"{NODES_DIR}/([^:]+)/{re.escape(FILE_NAME)}:(.*)")
_OPTIONAL_KEYS = ("kept", "targets", "storages")
_OPTIONS = r"(?: --(?:to|shutdown|minutes|accept) [A-Za-z0-9,-]+| --(?:no-)?reboot| --drain)*"


@dataclass(frozen=True)
class RunRecord:
    """What the runs on one node have changed, or were about to change.

    Attributes:
        command: The command that repeats the run, without /pve-cluster. Empty if the record is damaged.
        boot_id: The node's boot ID when the run started.
        reboots: Whether the run ends that boot, by a reboot or a power-off.
        maintenance: Whether a run, and not an operator, enabled maintenance mode.
        moved: The running guests migrated away.
        stopped: The guests shut down.
        osds: The OSDs on which a run set noout.
        kept: The guests that ran on the node during an update without a drain.
        targets: The VMID and target of each migration that HA does not place.
        storages: The storages that were active on the node before a power-off.
    """

    command: str = ""
    boot_id: str = ""
    reboots: bool = False
    maintenance: bool = False
    moved: tuple[int, ...] = ()
    stopped: tuple[int, ...] = ()
    osds: tuple[int, ...] = ()
    kept: tuple[int, ...] = ()
    targets: tuple[tuple[int, NodeName], ...] = ()
    storages: tuple[str, ...] = ()

    @property
    def powers_off(self) -> bool:
        return self.command.startswith("poweroff ")

    def to_json(self) -> str:
        data = {key: value for key, value in asdict(self).items() if value or key not in _OPTIONAL_KEYS}
        return json.dumps(data, separators=(",", ":"))

    @classmethod
    def from_json(cls, node: str, text: str) -> Self:
        """Decode a record. A damaged one claims no changes, so that the next run can replace it."""
        try:
            data = read_json(text)
            if not re.fullmatch(rf"(?:reboot|update|poweroff) {re.escape(node)}{_OPTIONS}", data["command"]):
                return cls()
            return cls(
                command=data["command"],
                boot_id=str(data["boot_id"]),
                reboots=data["reboots"] is True,
                maintenance=data["maintenance"] is True,
                moved=_ids(data["moved"]),
                stopped=_ids(data["stopped"]),
                osds=_ids(data["osds"]),
                kept=_ids(data.get("kept", ())),
                targets=tuple((_ids([vmid])[0], NodeName(name)) for vmid, name in data.get("targets", ())),
                storages=tuple(map(str, data.get("storages", ()))),
            )
        except KeyError, TypeError, ValueError, AttributeError, UserError:
            return cls()


def _ids(values: Any) -> tuple[int, ...]:
    if not all(type(value) is int and value >= 0 for value in values):
        raise TypeError("not a list of IDs")
    return tuple(values)


@dataclass(frozen=True)
class RunRecords:
    """The records of all nodes. Any member can read them, also while their node is down."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-r", "--include", FILE_NAME, ".", NODES_DIR)
    MASKS: ClassVar[Masks] = NO_SECRETS

    by_node: Mapping[str, RunRecord] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        is_empty = output.exit == 1 and not output.stderr
        if output.truncated or not (output.exit == 0 or is_empty):
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        texts: dict[str, str] = {}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            match = _LINE.fullmatch(line)
            if match is None:
                raise ParseError(f"line {number}: {line[:200]!r}")
            texts[match[1]] = texts.get(match[1], "") + match[2]
        return cls({node: RunRecord.from_json(node, text) for node, text in texts.items()})


def record_path(node: str) -> str:
    return f"{NODES_DIR}/{node}/{FILE_NAME}"


def unfinished_runs(records: PerNode[RunRecords], nodes: Iterable[NodeName]) -> list[Finding]:
    """Warn about each of `nodes` that has a record."""
    recorded = {node: record for answer in records.by_node.values() for node, record in answer.by_node.items()}
    return [_warn_unfinished(node, recorded[node]) for node in nodes if node in recorded]


def _warn_unfinished(node: NodeName, record: RunRecord) -> Finding:
    text, fix = (_OUT_OF_SERVICE, _ONCE_ON) if record.powers_off else (UNFINISHED, IF_ENDED)
    return Finding(Severity.WARNING, text.format(node=node), fix.format(node=node), command=f"return {node}")


UNFINISHED = Text("An update or reboot of {node} is running or unfinished", code="reboot.unfinished")
IF_ENDED = Text("If that request has ended, repeat it or return the node to service: {suggestion}").suggest(
    "return {node}"
)
_OUT_OF_SERVICE = Text("{node} is out of service for a power-off", code="poweroff.unfinished")
_ONCE_ON = Text("Once that request has ended and the node is powered on: {suggestion}").suggest("return {node}")
