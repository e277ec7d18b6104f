"""How far each node of a cluster has been read, and where that is stored."""

import json
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, Protocol

from bot.cluster.pve.tasks.history import TaskEntry
from bot.cluster.task_records.follower import FollowedTask, NodeTrail
from bot.cluster.task_records.new_activity import ConfigEdit
from bot.core.events import Event
from bot.core.names import NodeName


@dataclass(frozen=True)
class Allowance:
    """The number of events that each account has had on a node in the hour from `since_s`."""

    since_s: int = 0
    used: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True)
class NodeProgress:
    """One node. The times are the bot's.

    Attributes:
        read_s: When the last read began that reached the end of the node's records.
        recorded_s: The read before it. What had ended by then is in the audit log, or a gap is.
        failures: The number of reads that the node has answered with an error since.
        reported_s: When a gap was last recorded for those failures.
    """

    trail: NodeTrail = field(default_factory=NodeTrail)
    read_s: int | None = None
    recorded_s: int | None = None
    failures: int = 0
    reported_s: int | None = None
    allowance: Allowance = field(default_factory=Allowance)


type Progress = Mapping[NodeName, NodeProgress]


@dataclass(frozen=True)
class ProgressLease:
    """The exclusive right to read a cluster until `until_us`."""

    cluster: str
    until_us: int
    progress: Progress


class ProgressRepository(Protocol):
    def take(self, cluster: str, every_us: int) -> ProgressLease | None:
        """Acquire the lease. Return None if it is held, or the last read began less than `every_us` ago."""

    def store(self, lease: ProgressLease, progress: Progress, events: Collection[Event]) -> None:
        """Store both in one transaction and end the lease. Store nothing if another replica has taken it."""


def encode_progress(progress: Progress) -> str:
    return json.dumps({node: asdict(entry) for node, entry in progress.items()}, separators=(",", ":"))


def decode_progress(text: str) -> dict[NodeName, NodeProgress]:
    """Return the stored progress. If it is absent or corrupt, all nodes start anew, which records a gap."""
    try:
        return {NodeName(node): _decode_node(entry) for node, entry in json.loads(text).items()}
    except ValueError, TypeError, KeyError, AttributeError:
        return {}


def _decode_node(entry: dict[str, Any]) -> NodeProgress:
    trail = entry["trail"]
    for followed in trail["tasks"]:
        followed.update(task=TaskEntry(**followed["task"]), keys=tuple(followed["keys"]))
    for edit in trail["edits"]:
        edit.update(keys=tuple(edit["keys"]))
    trail["tasks"] = tuple(FollowedTask(**followed) for followed in trail["tasks"])
    trail["edits"] = tuple(ConfigEdit(**edit) for edit in trail["edits"])
    entry.update(trail=NodeTrail(**trail), allowance=Allowance(**entry["allowance"]))
    return NodeProgress(**entry)
