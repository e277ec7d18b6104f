"""Save and restore the simulated nodes, so that a demo restarted in the same directory resumes."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field, fields, replace
from functools import reduce
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.layout import Layout
from bot.demo.cluster.model.pmxcfs import make_standalone
from bot.demo.cluster.model.pve import PveFilesystem
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.units import TicketFiles

_UNSAVED_FIELDS = frozenset({"layout", "guest_tasks"})  # a task ends with the demo's process
SAVED_FIELDS = tuple(each.name for each in fields(ClusterState) if each.name not in _UNSAVED_FIELDS)


@dataclass(frozen=True)
class SavedState:
    """The saved cluster state, with each node's boot ID and ticket files."""

    situation: ClusterState
    boots: Mapping[str, str] = field(default_factory=dict)
    tickets: Mapping[str, Mapping[str, TicketFiles]] = field(default_factory=dict)


def write(path: Path, kept: SavedState) -> None:
    """Write the state atomically."""
    situation = STATE_ADAPTER.dump_python(kept.situation, mode="json", include=set(SAVED_FIELDS))
    tickets = {node: {id_: vars(left) for id_, left in by_id.items()} for node, by_id in kept.tickets.items()}
    restored = _GUESTS_ADAPTER.dump_python(kept.situation.layout.restored, mode="json")
    new = path.with_suffix(".new")
    new.write_text(
        json.dumps({"situation": situation, "boots": dict(kept.boots), "tickets": tickets, "restored": restored})
    )
    new.replace(path)


def read(path: Path, begin: ClusterState) -> SavedState:
    """Load the state. `begin` supplies the layout, fields that older files lack, and everything if there is no file."""
    if not path.exists():
        return SavedState(begin)
    kept: dict[str, Any] = json.loads(path.read_text())
    tickets = {
        node: {id_: TicketFiles(**left) for id_, left in by_id.items()} for node, by_id in kept["tickets"].items()
    }
    restored = _GUESTS_ADAPTER.validate_python(kept.get("restored", ()))
    begin = replace(begin, layout=replace(begin.layout, restored=restored))
    return SavedState(_restore_state(begin, kept["situation"]), kept["boots"], tickets)


def _restore_state(begin: ClusterState, kept: dict[str, Any]) -> ClusterState:
    read = STATE_ADAPTER.validate_python(kept)
    state = replace(begin, **{name: getattr(read, name) for name in SAVED_FIELDS if name in kept})
    if "cold" not in kept:  # an older file: its copies of /etc/pve lack the storage of the layout's guests
        files = dict(begin.layout.files)
        copies = ((node, replace(pve, files=tuple((dict(pve.files) | files).items()))) for node, pve in state.pve)
        state = replace(state, pve=tuple(copies))
    state = replace(state, pve=tuple((node, _with_new_storages(pve, begin.layout)) for node, pve in state.pve))
    return reduce(make_standalone, kept.get(LEGACY_SEPARATED_KEY, ()), state)


def _with_new_storages(pve: PveFilesystem, layout: Layout) -> PveFilesystem:
    """Add the storages that the layout has gained since the state was saved, because its guests may use them."""
    files = dict(pve.files)
    initial = dict(layout.files).get("storage.cfg", "")
    if pve.conf is None or "storage.cfg" not in files or not initial.startswith(files["storage.cfg"]):
        return pve
    return replace(pve, files=tuple((files | {"storage.cfg": initial}).items()))


STATE_ADAPTER = TypeAdapter(ClusterState)
_GUESTS_ADAPTER = TypeAdapter(tuple[GuestSpec, ...])
LEGACY_SEPARATED_KEY = "separated"  # older files list standalone nodes under this key
