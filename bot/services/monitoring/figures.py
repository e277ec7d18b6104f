"""The counts and usage that a poll leaves for `overview`. They need no read of their own."""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field

from bot.cluster.backups.status import BackupState, BackupStatusFacts
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.backups import FactsWithBackups
from bot.cluster.pve.node_usage import NodeUsage, parse_node_usage
from bot.cluster.pve.usage import ClusterUsage
from bot.core.names import NodeName

_BACKUP_FAULTS = (
    BackupState.FAILED,
    BackupState.OVERDUE,
    BackupState.UNCOVERED,
    BackupState.EMPTY,
    BackupState.UNKNOWN,
)


@dataclass(frozen=True)
class _StorageFigures:
    """In bytes. `node` is None for a shared storage."""

    id: str
    node: str | None
    used: int
    total: int

    @property
    def percent(self) -> int:
        return 100 * self.used // self.total  # rounded down, as in `storage`


@dataclass(frozen=True)
class NodeFigures:
    """One node. None means unknown.

    Attributes:
        guests: How many are "running", of "unknown" state, and "templates", and the "total" without templates.
        storage: Its fullest.
    """

    name: str
    is_online: bool | None
    responds: bool
    usage: NodeUsage | None
    guests: dict[str, int] | None
    storage: _StorageFigures | None


@dataclass(frozen=True)
class Figures:
    """One cluster.

    Attributes:
        backups: The number of guests in each state that is a fault. None if unknown.
        guest_names: A line of "VMID NAME" per guest. As one string, it adds little to the loading of a snapshot.
        sound_backups: The number of guests, without templates, in each other state. Empty if unknown.
    """

    nodes: tuple[NodeFigures, ...] = ()
    backups: dict[str, int] | None = None
    guest_names: str = ""
    sound_backups: dict[str, int] = field(default_factory=dict)

    @property
    def responding(self) -> set[str]:
        return {node.name for node in self.nodes if node.responds}


def build_figures(facts: FactsWithBackups) -> Figures:
    """Cover the members, or all hosts if they form no cluster."""
    published = _published_usage(facts)
    nodes = []
    guest_names = []
    for node in sorted(facts.views.ids or facts.nodes):
        status = facts.usage_by_node.get(node, ClusterUsage())
        is_alone = not facts.views.ids and node in facts.standalone_hosts
        nodes.append(
            NodeFigures(
                str(node),
                is_alone or facts.views.online(node),
                node in facts.members.by_node,
                published.get(node) if status.is_current(node) else None,
                _count_guests(status, node),
                find_fullest(_list_storages(facts, node)),
            )
        )
        guest_names += [f"{vmid} {guest.name}" for vmid, guest in status.guests.items() if guest.node == node]
    guest_count = sum(node.guests["total"] for node in nodes if node.guests)
    faulty = _count_backups(facts.backups, guest_count)
    return Figures(tuple(nodes), faulty, "\n".join(guest_names), _count_sound_backups(facts.backups, guest_count))


def _published_usage(facts: Facts) -> dict[str, NodeUsage]:
    metrics = facts.from_member(facts.metrics)
    published = parse_node_usage(metrics) if metrics else {}
    for host in facts.standalone_hosts:
        if usage := (metrics := facts.metrics.by_node.get(host)) and parse_node_usage(metrics).get(host):
            published[host] = usage
    return published


def _count_guests(status: ClusterUsage, node: str) -> dict[str, int] | None:
    if not (status.guests or status.updated_s):
        return None
    guests = {vmid: guest for vmid, guest in status.guests.items() if guest.node == node}
    states = [status.current_state(vmid) for vmid, guest in guests.items() if not guest.is_template]
    return {
        "running": states.count("running"),
        "total": len(states),
        "unknown": states.count(""),
        "templates": len(guests) - len(states),
    }


def _list_storages(facts: Facts, node: NodeName) -> Iterable[_StorageFigures]:
    enabled = facts.enabled_storages(node)
    for id_, usage in facts.active_storages.get(node, {}).items():
        # `local` is never counted as shared (pve-manager 9.2.11, www/manager6/dc/Summary.js).
        is_shared = id_ != "local" and id_ in enabled and enabled[id_].is_shared
        if usage.total:
            yield _StorageFigures(id_, None if is_shared else str(node), usage.used, usage.total)


def find_fullest(storages: Iterable[_StorageFigures | None]) -> _StorageFigures | None:
    return max(filter(None, storages), key=lambda storage: storage.used / storage.total, default=None)


def _count_backups(facts: BackupStatusFacts, guest_count: int) -> dict[str, int] | None:
    states: Counter[BackupState] = Counter()
    is_unused = facts.jobs is not None and not (facts.jobs or guest_count)
    if not (facts.exemptions.all or is_unused):
        if facts.unreadable:
            return None
        states.update(status.state for status in facts.statuses)
    return {state.name.lower(): states[state] for state in _BACKUP_FAULTS}


def _count_sound_backups(facts: BackupStatusFacts, guest_count: int) -> dict[str, int]:
    states: Counter[BackupState] = Counter()
    if facts.exemptions.all:
        states[BackupState.EXEMPT] = guest_count
    elif not facts.unreadable:
        states.update(status.state for status in facts.statuses if not status.guest.is_template)
    return {state.name.lower(): states[state] for state in (BackupState.OK, BackupState.PENDING, BackupState.EXEMPT)}
