"""The recordings in tests/data/real-zfs."""

import json
from pathlib import Path

from bot.core.action import CommandResult, PerNode

DATA = Path(__file__).parents[1] / "data" / "real-zfs"


def outputs(state, word):
    """Return, by node, the recorded output of the command that contains `word`."""
    records = json.loads((DATA / f"{state}.json").read_text(encoding="utf-8"))
    return {
        one["node"]: CommandResult(one["node"], one["exit"], one["stdout"], one["stderr"])
        for one in records
        if word in " ".join(one["argv"])
    }


def parsed(state, fact, word=None):
    found = outputs(state, word or " ".join(fact.ARGV))
    return PerNode({node: fact.parse(output) for node, output in found.items()}, {})
