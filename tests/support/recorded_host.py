"""Recordings of single reads. tests/data/host/FACT.json has the `source`, the `argv` and the output in some `states`."""

import json
from pathlib import Path

from bot.core.action import CommandResult
from bot.core.names import NodeName
from tests.real_pve.old_commands import current_command

DATA = Path(__file__).parents[1] / "data" / "host"


def recorded(fact, state="healthy"):
    """Return the read's result in that state."""
    recording = json.loads((DATA / f"{fact.__name__}.json").read_text(encoding="utf-8"))
    assert recording["source"]
    assert not hasattr(fact, "ARGV") or current_command(recording["argv"]) == fact.ARGV, (
        "the read has changed since it was recorded"
    )
    entry = recording["states"][state]
    return CommandResult(NodeName("pve01"), entry["exit"], entry["stdout"], entry["stderr"])


def answering(fact, state, *replacements):
    """Return the changes for `play` that make a node answer as recorded, with pairs of old and new text."""
    result = recorded(fact, state)
    stdout = result.stdout
    for old, new in replacements:
        assert old in stdout
        stdout = stdout.replace(old, new)
    return {"commands": {" ".join(fact.ARGV): [result.exit, stdout, result.stderr]}}
