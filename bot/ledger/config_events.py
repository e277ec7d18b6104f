"""Describe configuration changes as ledger events.

The configuration holds only references to secrets, so the events contain none.
"""

import re
from collections.abc import Iterator, Mapping

from bot.core.action import Json
from bot.core.events import Event, EventType

FlatConfig = Mapping[str, str]
POLICY_KEYS = ("policy", "delegation", "groups", "break_glass", "audit.reading")
EXCLUDED_KEYS = frozenset({"database.url"})  # may contain a user name and host


def flatten(tables: Mapping[str, Json], prefix: str = "") -> dict[str, str]:
    """Flatten nested tables to dotted keys such as `clusters.prod.nodes`. A list becomes one value."""
    flat: dict[str, str] = {}
    for key, value in tables.items():
        name = f"{prefix}{key}"
        if isinstance(value, dict):
            flat |= flatten(value, f"{name}.")
        elif name not in EXCLUDED_KEYS and value is not None:
            flat[name] = _format_value(value)
    return flat


def change_events(before: FlatConfig | None, now: FlatConfig, actor: str) -> Iterator[Event]:
    """Yield a configuration event, a policy event if the policy changed, and one event per changed person.

    `before` is None if nothing was recorded yet. The first event holds all of `now`, for the next comparison.
    """
    if before == now:
        return
    differing = _diff(before or {}, now)
    general = {key: item for key, item in differing.items() if not key.startswith("people.") and not _is_policy(key)}
    detail: dict[str, Json] = {"changed": _diff_detail(general), "now": dict(now), "is_first": before is None}
    yield Event(EventType.CONFIG_CHANGED, actor, outcome="changed", detail=detail)
    policy = {key: item for key, item in differing.items() if _is_policy(key)}
    if policy:
        yield Event(EventType.POLICY_CHANGED, actor, outcome="changed", detail={"changed": _diff_detail(policy)})
    for person in sorted({key.split(".")[1] for key in differing if key.startswith("people.")}):
        theirs = {key: item for key, item in differing.items() if key.startswith(f"people.{person}.")}
        linked = any(new for _, new in theirs.values())
        person_detail: dict[str, Json] = {"person": person, "changed": _diff_detail(theirs)}
        yield Event(EventType.PERSON_LINKED, actor, outcome="linked" if linked else "unlinked", detail=person_detail)


def list_group_members(stated: FlatConfig) -> dict[str, list[str]]:
    """Return the `people` of each group."""
    members = {}
    for key, value in stated.items():
        if match := re.fullmatch(r"groups\.(.+)\.people", key):
            members[match[1]] = [entry for entry in value[1:-1].split(", ") if entry]
    return members


def reassigned_clusters(before: FlatConfig, now: FlatConfig) -> dict[str, str]:
    """Map old cluster names to new ones where a cluster was renamed or a node now belongs to another."""
    new = _cluster_by_endpoint(now)
    return {old: new[place] for place, old in _cluster_by_endpoint(before).items() if new.get(place, old) != old}


def _cluster_by_endpoint(stated: FlatConfig) -> dict[tuple[str, str], str]:
    """Map each node's host and port to its cluster."""
    matches = (re.fullmatch(r"clusters\.([^.]+)\.nodes", key) for key in stated)
    return {endpoint: match[1] for match in matches if match for endpoint in _ENDPOINT.findall(stated[match[0]])}


_ENDPOINT = re.compile(r"host = ([^,}]*), name = [^,}]*, port = (\d+)")


def _diff(before: FlatConfig, now: FlatConfig) -> dict[str, tuple[str | None, str | None]]:
    keys = sorted(before.keys() | now.keys())
    return {key: (before.get(key), now.get(key)) for key in keys if before.get(key) != now.get(key)}


def _is_policy(key: str) -> bool:
    return any(key == item or key.startswith(f"{item}.") for item in (*POLICY_KEYS, "read_only"))


def _diff_detail(differing: Mapping[str, tuple[str | None, str | None]]) -> dict[str, Json]:
    return {key: {"before": before, "now": now} for key, (before, now) in differing.items()}


def _format_value(value: Json) -> str:
    if isinstance(value, list):
        return "[" + ", ".join(_format_value(item) for item in value) + "]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {_format_value(item)}" for key, item in sorted(value.items())) + "}"
    return str(value)
