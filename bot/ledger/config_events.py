"""What the configuration says, flat, and what changed in it since it was last recorded: as events of the ledger. Pure.

Secrets stand in the configuration as references only, so there are none here.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from bot.core.action import Json
from bot.core.events import Event, EventType

FlatConfig = Mapping[str, str]
POLICY_KEYS = ("policy", "groups", "break_glass", "audit.reading")
EXCLUDED_KEYS = frozenset({"database.url"})  # where the ledger itself is, which may hold a name and a host


def flatten(tables: Mapping[str, Json], prefix: str = "") -> dict[str, str]:
    """Each value under its key, as `clusters.prod.nodes`; what is a list, as one."""
    found: dict[str, str] = {}
    for key, value in tables.items():
        name = f"{prefix}{key}"
        if isinstance(value, dict):
            found |= flatten(value, f"{name}.")
        elif name not in EXCLUDED_KEYS and value is not None:
            found[name] = _format_value(value)
    return found


def change_events(before: FlatConfig | None, now: FlatConfig, actor: str) -> Iterator[Event]:
    """One event for what was set up, one for what people need and may, one for each person who is somebody else now.

    *before* None: nothing was ever recorded. The first event holds all of *now*, for the next time.
    """
    if before == now:
        return
    differing = _diff(before or {}, now)
    own = {key: one for key, one in differing.items() if not key.startswith("people.") and not _is_policy(key)}
    detail: dict[str, Json] = {"changed": _diff_detail(own), "now": dict(now), "is_first": before is None}
    yield Event(EventType.CONFIG_CHANGED, actor, outcome="changed", detail=detail)
    policy = {key: one for key, one in differing.items() if _is_policy(key)}
    if policy:
        yield Event(EventType.POLICY_CHANGED, actor, outcome="changed", detail={"changed": _diff_detail(policy)})
    for person in sorted({key.split(".")[1] for key in differing if key.startswith("people.")}):
        theirs = {key: one for key, one in differing.items() if key.startswith(f"people.{person}.")}
        linked = any(new for _, new in theirs.values())
        told: dict[str, Json] = {"person": person, "changed": _diff_detail(theirs)}
        yield Event(EventType.PERSON_LINKED, actor, outcome="linked" if linked else "unlinked", detail=told)


def reassigned_clusters(before: FlatConfig, now: FlatConfig) -> dict[str, str]:
    """Clusters with nodes that are another cluster's now, or their own under another name; and that one."""
    new = _cluster_by_endpoint(now)
    return {old: new[place] for place, old in _cluster_by_endpoint(before).items() if new.get(place, old) != old}


def _cluster_by_endpoint(stated: FlatConfig) -> dict[tuple[str, str], str]:
    """The cluster that each node, by host and port, is in."""
    found = (re.fullmatch(r"clusters\.([^.]+)\.nodes", key) for key in stated)
    return {place: one[1] for one in found if one for place in _ENDPOINT.findall(stated[one[0]])}


_ENDPOINT = re.compile(r"host = ([^,}]*), name = [^,}]*, port = (\d+)")


def _diff(before: FlatConfig, now: FlatConfig) -> dict[str, tuple[str | None, str | None]]:
    keys = sorted(before.keys() | now.keys())
    return {key: (before.get(key), now.get(key)) for key in keys if before.get(key) != now.get(key)}


def _is_policy(key: str) -> bool:
    return any(key == one or key.startswith(f"{one}.") for one in POLICY_KEYS)


def _diff_detail(differing: Mapping[str, tuple[str | None, str | None]]) -> dict[str, Json]:
    return {key: {"before": before, "now": now} for key, (before, now) in differing.items()}


def _format_value(value: Json) -> str:
    if isinstance(value, list):
        return "[" + ", ".join(_format_value(one) for one in value) + "]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {_format_value(one)}" for key, one in sorted(value.items())) + "}"
    return str(value)
