"""All that the simulated nodes keep, as a file: a later demo in the same directory finds them as they were."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, fields, replace
from functools import reduce
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from bot.demo.cluster.model.pmxcfs import make_standalone
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.units import TicketFiles

SAVED_FIELDS = tuple(one.name for one in fields(ClusterState) if one.name != "layout")


@dataclass(frozen=True)
class SavedState:
    """*boots*: the boot id of each node. *tickets*: by node, what its disk keeps."""

    situation: ClusterState
    boots: Mapping[str, str] = field(default_factory=dict)
    tickets: Mapping[str, Mapping[str, TicketFiles]] = field(default_factory=dict)


def write(path: Path, kept: SavedState) -> None:
    """All or nothing, also when the process is killed."""
    situation = STATE_ADAPTER.dump_python(kept.situation, mode="json", include=set(SAVED_FIELDS))
    tickets = {node: {id_: asdict(left) for id_, left in own.items()} for node, own in kept.tickets.items()}
    new = path.with_suffix(".new")
    new.write_text(json.dumps({"situation": situation, "boots": dict(kept.boots), "tickets": tickets}, indent=1))
    new.replace(path)


def read(path: Path, begin: ClusterState) -> SavedState:
    """As it was left; *begin*, where nothing was. What does not change is from *begin*, and what an older one did not keep."""
    if not path.exists():
        return SavedState(begin)
    kept: dict[str, Any] = json.loads(path.read_text())
    tickets = {node: {id_: TicketFiles(**left) for id_, left in own.items()} for node, own in kept["tickets"].items()}
    return SavedState(_restore_state(begin, kept["situation"]), kept["boots"], tickets)


def _restore_state(begin: ClusterState, kept: dict[str, Any]) -> ClusterState:
    read = STATE_ADAPTER.validate_python(kept)
    now = replace(begin, **{name: getattr(read, name) for name in SAVED_FIELDS if name in kept})
    return reduce(make_standalone, kept.get(LEGACY_SEPARATED_KEY, ()), now)


STATE_ADAPTER = TypeAdapter(ClusterState)
LEGACY_SEPARATED_KEY = "separated"  # an earlier version kept so which nodes were in no cluster any more
