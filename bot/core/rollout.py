"""What people approve for a rollout (the scope), and what the plan of one of its nodes does (the effects).

All of it is part of a plan's hashed text, in which the field names are the keys.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from typing import Any, Self, cast

from bot.core.action import Finding, Json, Severity, Subject
from bot.core.names import NodeName
from bot.core.units import SECOND_US

# Raise it when a release changes what the steps of `update` or `reboot` do. Rollouts approved before then halt.
PLANNER_VERSION = 6
# Among a child's preconditions: how many of its first steps change nothing, and so may run again in a later child.
PREPARATION_KEY = "preparation_steps"


@dataclass(frozen=True, order=True)
class Caveat:
    """A warning about one subject, such as `guest:101`, `node:pve1` or `storage:local node:pve1`."""

    code: str
    subject: str


@dataclass(frozen=True)
class HostIdentity:
    """A node's login (`user@host:port`) and host key fingerprint."""

    node: NodeName
    login: str
    fingerprint: str


@dataclass(frozen=True)
class ClusterShape:
    """Corosync's configuration and membership. A standalone host has the defaults.

    Attributes:
        members: The IDs of the nodes in the ring, sorted.
    """

    name: str = ""
    config_version: int | None = None
    members: tuple[int, ...] = ()
    votes: int | None = None


@dataclass(frozen=True)
class GuestImpact:
    """The VMIDs of the guests that are shut down, restarted by a migration, or migrated with their local disks."""

    shutdown: tuple[int, ...] = ()
    restarted: tuple[int, ...] = ()
    copied: tuple[int, ...] = ()


@dataclass(frozen=True)
class NodeScope:
    """The work on one node.

    Attributes:
        boot_id: The boot in which the work starts.
        packages: The package changes, each as `name old -> new`.
        kernel: The kernel that should boot, or an empty string if that is unknown.
    """

    node: NodeName
    boot_id: str
    packages: tuple[str, ...] = ()
    reboots: bool = True
    kernel: str = ""
    drains: bool = True


@dataclass(frozen=True)
class Scope:
    """Everything that the children of a rollout may do.

    Attributes:
        action: `update` or `reboot`.
        nodes: The work, in order. A child's plan names its index here as its position.
        hosts: Every node on which a step may run, including those that only receive guests.
        start_us: The earliest start of the first node, in Unix microseconds.
        until_us: The latest start of any node.
        zone: The time zone in which the window is shown.
        soak_s: The wait after the first node that runs.
        later_soak_s: The wait after each other node.
        options: The arguments that are passed on to each node.
        targets: The nodes that may receive guests.
        warnings: The warnings that the approvers saw.
        tolerated: The codes of warnings that never halt the rollout, whatever their subject.
        scheduled: Whether the requester chose the start time.
    """

    action: str
    nodes: tuple[NodeScope, ...]
    hosts: tuple[HostIdentity, ...]
    shape: ClusterShape
    start_us: int
    until_us: int
    zone: str = "UTC"
    soak_s: int = 600
    later_soak_s: int = 120
    options: Mapping[str, Json] = field(default_factory=dict)
    targets: tuple[NodeName, ...] = ()
    guests: GuestImpact = GuestImpact()
    warnings: tuple[Caveat, ...] = ()
    tolerated: tuple[str, ...] = ()
    scheduled: bool = False
    planner_version: int = PLANNER_VERSION

    def to_json(self) -> Json:
        return _encode(self)

    @classmethod
    def from_json(cls, document: Mapping[str, Any]) -> Self:
        decoded: dict[str, Any] = {
            "nodes": tuple(NodeScope(**_with_tuples(node)) for node in document["nodes"]),
            "hosts": tuple(HostIdentity(**host) for host in document["hosts"]),
        }
        return cls(**_with_tuples(document) | _decode_shared(document) | decoded)


@dataclass(frozen=True)
class Effects:
    """What one child's plan does, and the state in which it was planned.

    Attributes:
        targets: The nodes to which the bot migrates guests. HA's own choices are not included.
        skipped: Whether the work was found done. The plan then has no steps, and only `work.node` matters.
        unknown: Effects that this release has no name for. They are never within scope.
    """

    work: NodeScope
    shape: ClusterShape = ClusterShape()
    targets: tuple[NodeName, ...] = ()
    guests: GuestImpact = GuestImpact()
    warnings: tuple[Caveat, ...] = ()
    skipped: bool = False
    planner_version: int = PLANNER_VERSION
    unknown: Mapping[str, Json] = field(default_factory=dict)

    @property
    def node(self) -> NodeName:
        return self.work.node

    def to_json(self) -> Json:
        known = cast("dict[str, Json]", _encode(self))
        del known["unknown"]
        return {**self.unknown, **known}

    @classmethod
    def from_json(cls, document: Mapping[str, Any]) -> Self:
        names = {item.name for item in fields(cls)} - {"unknown"}
        known = {key: value for key, value in document.items() if key in names}
        decoded: dict[str, Any] = {
            "work": NodeScope(**_with_tuples(document["work"])),
            "unknown": {key: value for key, value in document.items() if key not in names},
        }
        return cls(**_with_tuples(known) | _decode_shared(document) | decoded)


@dataclass(frozen=True)
class ChildLink:
    """Ties a child's plan to the approved plan of its parent. Positions count from 0."""

    parent_id: str
    parent_hash: str
    position: int
    effects: Effects

    def to_json(self) -> Json:
        return {**vars(self), "effects": self.effects.to_json()}

    @classmethod
    def from_json(cls, document: Mapping[str, Any]) -> Self:
        return cls(**{**document, "effects": Effects.from_json(document["effects"])})


@dataclass(frozen=True)
class EarlierChild:
    """The outcome of a child. A skipped one has succeeded; one that is still open has not."""

    position: int
    succeeded: bool
    ended_us: int = 0
    skipped: bool = False


def soak_ends_us(scope: Scope, children: Iterable[EarlierChild]) -> int:
    """Return when the soak of the last node that ran ends, or 0 if none has run. A skipped node is no canary."""
    ran = [child.ended_us for child in children if not child.skipped]
    if not ran:
        return 0
    soak_s = scope.soak_s if len(ran) == 1 else scope.later_soak_s
    return max(ran) + soak_s * SECOND_US


def is_caveat(finding: Finding) -> bool:
    """Return whether approvers must have seen this finding."""
    return finding.level not in {Severity.GOOD, Severity.NOTE}


def caveats_of(findings: Iterable[Finding], node: NodeName) -> tuple[Caveat, ...]:
    """Return the warnings of one node's plan, one per subject. A finding without a subject is about `node`."""
    caveats = {
        Caveat(finding.code, name)
        for finding in findings
        if is_caveat(finding)
        for name in _subjects(finding.subject, node)
    }
    return tuple(sorted(caveats))


def _subjects(subject: Subject, node: NodeName) -> Iterator[str]:
    if subject.guests:  # wherever they are: guests move during a rollout
        yield from (f"guest:{vmid}" for vmid in subject.guests)
        return
    parts = [f"storage:{subject.storage}"] if subject.storage else []
    parts += [] if subject.link is None else [f"link:{subject.link}"]
    yield from (" ".join([*parts, f"node:{name}"]) for name in subject.nodes or (node,))


def _encode(value: object) -> Json:
    if is_dataclass(value):
        return {item.name: _encode(getattr(value, item.name)) for item in fields(value)}
    if isinstance(value, Mapping):
        return {key: _encode(item) for key, item in value.items()}
    return [_encode(item) for item in value] if isinstance(value, tuple | list) else cast("Json", value)


def _with_tuples(document: Mapping[str, Any]) -> dict[str, Any]:
    return {key: tuple(value) if isinstance(value, list) else value for key, value in document.items()}


def _decode_shared(document: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "shape": ClusterShape(**_with_tuples(document["shape"])),
        "guests": GuestImpact(**_with_tuples(document["guests"])),
        "warnings": tuple(Caveat(**caveat) for caveat in document["warnings"]),
    }
