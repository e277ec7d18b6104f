"""The stored form of the record of open measures."""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

import msgspec

from bot.cluster.measures import NO_MEASURES, OpenMeasures
from bot.cluster.operations.measures.observation import Baseline
from bot.core.i18n import UserError
from bot.core.introspect import field_types


@dataclass(frozen=True)
class Document:
    """The names of all fields but the last two are keys in the database.

    Attributes:
        last_request: The last request under the cluster lock, of which the first `applied_steps` steps are applied.
        shared_steps: How many steps are applied of each unfinished request outside that lock, oldest first.
        shared_seq: The audit event that claimed the latest such request. It can be ahead of the row's cursor.
        power_requests: By node, the latest requests that switched its power, which explain its absence and restarts.
        outage_request: The last `poweroff --all` that no `return --all` has undone, or "". None in a record of 0.7.0.
        hosts: What identifies the cluster's nodes, so that the record can follow a rename.
        unknown_keys: What a later release has added to the document. It is written back unchanged.
        unknown_entries: The same for `measures`.
    """

    measures: OpenMeasures = NO_MEASURES
    last_request: str = ""
    applied_steps: int = 0
    power_requests: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    outage_request: str | None = None
    baseline: Baseline = field(default_factory=Baseline)
    hosts: tuple[str, ...] = ()
    shared_steps: Mapping[str, int] = field(default_factory=dict)
    shared_seq: int = 0
    unknown_keys: Mapping[str, Any] = field(default_factory=dict)
    unknown_entries: Mapping[str, Any] = field(default_factory=dict)


def encode(document: Document) -> str:
    values = asdict(replace(document, measures=replace(document.measures, unread=None)))
    del values["measures"]["last_guests"]  # the baseline has them
    del values["measures"]["outage_request"]  # the document has it
    values["measures"].update(values.pop("unknown_entries"))
    values.update(values.pop("unknown_keys"))
    return json.dumps(values)


def decode(text: str) -> tuple[Document, list[str]]:
    """Return all that can be read, and the names of the damaged parts."""
    try:
        values = _require(dict, json.loads(text))
        entries = _require(dict, values.pop("measures", None))
    except ValueError, TypeError:
        return Document(), ["record"]
    damaged: list[str] = []
    entries.pop("unread", None)
    measures = OpenMeasures(**_take_fields(OpenMeasures, entries, damaged))
    document = Document(measures.with_damage(measures.damage), **_take_fields(Document, values, damaged))
    return replace(document, unknown_keys=values, unknown_entries=entries), damaged


def _take_fields(kind: type, values: dict[str, Any], damaged: list[str]) -> dict[str, Any]:
    """Remove the fields of `kind` from `values` and return them, except for those that are added to `damaged`."""
    readable = {}
    for name, field_type in field_types(kind).items():
        if name in values:
            try:
                readable[name] = msgspec.convert(values.pop(name), field_type, dec_hook=_convert_name)
            except msgspec.ValidationError:
                damaged.append(name)
    return readable


def _convert_name(kind: type, name: object) -> object:
    """Build a subclass of `str`, such as `NodeName`. msgspec reports these errors as a `ValidationError`."""
    try:
        return kind(_require(str, name))
    except UserError as error:
        raise ValueError(name) from error


def _require(kind: type, value: Any) -> Any:
    if not isinstance(value, kind):
        raise TypeError(f"not {kind.__name__}")
    return value
