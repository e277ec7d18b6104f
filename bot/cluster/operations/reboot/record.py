"""The steps that write and remove a node's run record."""

from __future__ import annotations

from bot.cluster.changes.guards import build_guard, require_hostname
from bot.cluster.pve.run_record import RunRecord, record_path
from bot.core.action import Step
from bot.core.i18n import Text
from bot.core.names import NodeName

# Renamed into place, so that an interruption cannot lose what an earlier run recorded.
_WRITE = '''printf '%s\\n' "$2" >"$1.tmp" && mv -f "$1.tmp" "$1"'''
_REMOVE = 'rm -f "$1" "$1.tmp"'


def write_step(node: NodeName, record: RunRecord, *guard_lines: str) -> Step:
    path = record_path(node)
    argv = ("sh", "-c", _WRITE, "write-run-record", path, record.to_json())
    return Step(node, WRITE, argv, build_guard(require_hostname(node), *guard_lines), key_files=(path,))


def remove_step(node: NodeName) -> Step:
    path = record_path(node)
    argv = ("sh", "-c", _REMOVE, "remove-run-record", path)
    return Step(node, REMOVE, argv, build_guard(require_hostname(node)), key_files=(path,))


WRITE = Text("Record what this run changes")
REMOVE = Text("Mark the run as finished")
