"""Work out for which nodes and times the record of outside changes is incomplete. No I/O."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from bot.core.units import MINUTE_US, SECOND_US
from bot.ledger.outside import GapCause, OutsideFlood
from bot.ledger.outside_history import Omission, OutsidePage, OutsideQuery

_MAX_DELAY_US = 5 * MINUTE_US  # on top of three polls: a change is recorded by the second that sees it


class LapseCause(StrEnum):
    """Why changes may be missing, other than a recorded gap."""

    WATCH_OFF = "watch_off"
    NOT_READ = "not_read"
    FLOOD = "flood"
    PRUNED = "pruned"
    CORRUPT = "corrupt"


@dataclass(frozen=True)
class Lapse:
    """A period whose changes may be missing. It is open at an end that is None.

    Attributes:
        node: Empty for the whole cluster, as `cluster` is for all.
        seq: The event that says so, or that is corrupt.
        accounts: The number of a flood's changes, by Proxmox account.
    """

    cause: LapseCause | GapCause
    cluster: str = ""
    node: str = ""
    since_us: int | None = None
    until_us: int | None = None
    seq: int | None = None
    count: int | None = None
    accounts: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True)
class Coverage:
    """`read_until_us` is the time up to which all nodes without an open lapse are recorded, if the period goes on."""

    lapses: Sequence[Lapse]
    read_until_us: int | None


@dataclass(frozen=True)
class WatchSettings:
    """The nodes of each configured cluster, and the interval of each watched one."""

    nodes: Mapping[str, Collection[str]]
    intervals_us: Mapping[str, int]

    def select_nodes(self, cluster: str, query: OutsideQuery) -> list[str]:
        return sorted(node for node in self.nodes.get(cluster, ()) if query.node.lower() in {"", node.lower()})


def find_coverage(page: OutsidePage, query: OutsideQuery, watch: WatchSettings, now_us: int) -> Coverage:
    """Return the lapses in the query's period, those that still last first."""
    end_us = min(query.until_us or now_us, query.recorded_until_us or now_us, now_us)
    lapses = []
    current_us = []
    for cluster in sorted(query.clusters):
        for node in watch.select_nodes(cluster, query):
            read_us = page.read_until_us.get(cluster, {}).get(node)
            if read_us is not None and read_us >= end_us:
                continue
            if cluster not in watch.intervals_us:
                lapses.append(Lapse(LapseCause.WATCH_OFF, cluster, node, read_us))
            elif read_us is None or now_us - read_us > 3 * watch.intervals_us[cluster] + _MAX_DELAY_US:
                lapses.append(Lapse(LapseCause.NOT_READ, cluster, node, read_us))
            else:
                current_us.append(read_us)
    if query.clusters.isdisjoint(watch.nodes):  # removed from the config
        lapses += [Lapse(LapseCause.WATCH_OFF, cluster) for cluster in sorted(query.clusters)]
    return Coverage([*lapses, *_list_past_lapses(page)], min(current_us, default=None))


def _list_past_lapses(page: OutsidePage) -> Iterator[Lapse]:
    yield from (Lapse(LapseCause.CORRUPT, seq=seq) for seq in page.corrupt)
    if page.pruned_until_us is not None:
        yield Lapse(LapseCause.PRUNED, until_us=page.pruned_until_us)
    yield from map(_to_lapse, reversed(page.omissions))


def _to_lapse(omission: Omission) -> Lapse:
    record = omission.record
    since_us = None if record.since_s is None else record.since_s * SECOND_US
    where = (omission.cluster, record.node, since_us, record.until_s * SECOND_US, omission.seq)
    if isinstance(record, OutsideFlood):
        return Lapse(LapseCause.FLOOD, *where, record.count, record.accounts)
    return Lapse(record.cause, *where)
