"""The guests of nodes that answer but have no quorum. The other members cannot see them, so each node is asked itself.

This only informs. Such a node can regain quorum and start its guests at any time, so no guard may rely on it.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from bot.cluster.ha.config import HaResources
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, FactGroup, Finding, FollowupReads, Json, PerNode, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate

_MAX_LISTED = 6


@dataclass(frozen=True)
class InquorateGuests:
    """The guests of one node without quorum.

    Attributes:
        running: The kind of each guest that has a process there, wherever its configuration is.
        stopped: Its own guests without a process, except templates.
        waiting: Those of them that start by themselves with quorum.
        undecided: Those of them with `onboot`, if it is unknown whether the node still has to start them.
        moved: The guests that its outdated /etc/pve still lists, as the quorate side has them now.
    """

    node: NodeName
    running: Mapping[int, str]
    stopped: tuple[GuestEntry, ...]
    waiting: tuple[GuestEntry, ...]
    undecided: tuple[GuestEntry, ...]
    moved: tuple[GuestEntry, ...]

    def state_of(self, vmid: int) -> str:
        """Return "running", "stopped", or "" for a guest that the node does not have."""
        if vmid in self.running:
            return "running"
        return "stopped" if any(guest.id == vmid for guest in self.stopped) else ""

    def is_waiting(self, vmid: int) -> bool:
        return any(guest.id == vmid for guest in self.waiting)

    def describe_guests(self, vmids: Collection[int]) -> Finding:
        """Report on these guests alone, for someone who may see no others."""
        waiting = [guest for guest in self.waiting if guest.id in vmids]
        if waiting:
            text = WAITING.format(guests=_name_guests(waiting), n=len(waiting), node=self.node)
            return Finding(Severity.BAD, text, subject=Subject((self.node,), tuple(guest.id for guest in waiting)))
        text = _NO_QUORUM.format(node=self.node)
        return Finding(Severity.WARNING, text, subject=Subject((self.node,), tuple(sorted(vmids))))

    def to_json(self) -> Json:
        return {
            "running": [*sorted(self.running)],
            "stopped": [guest.id for guest in self.stopped],
            "waiting": [guest.id for guest in self.waiting],
            "moved": [{"id": guest.id, "node": guest.node} for guest in self.moved],
        }


@dataclass(frozen=True)
class InquorateFacts(FactGroup):
    """Read only while a node lacks quorum. `indexes` and `resources` also have the copy of one quorate member."""

    processes: PerNode[GuestProcesses] = NOT_QUERIED
    exits: PerNode[GuestExits] = NOT_QUERIED
    indexes: PerNode[GuestIndex] = NOT_QUERIED
    resources: PerNode[HaResources] = NOT_QUERIED

    @staticmethod
    def followup_reads(views: ClusterViews) -> FollowupReads:
        nodes = _inquorate_nodes(views)
        if not nodes:
            return {}
        readers = [*nodes, *_quorate_readers(views)[:1]]
        return {
            "processes": dict.fromkeys(nodes, GuestProcesses.ARGV),
            "exits": dict.fromkeys(nodes, GuestExits.ARGV),
            "indexes": dict.fromkeys(readers, GuestIndex.ARGV),
            "resources": dict.fromkeys(readers, HaResources.ARGV),
        }

    def assess(self, views: ClusterViews) -> dict[NodeName, InquorateGuests]:
        """Return the guests of each node without quorum, unless a read that this needs is missing."""
        assessed = {node: self._assess_node(views, node) for node in _inquorate_nodes(views)}
        return {node: guests for node, guests in assessed.items() if guests}

    def unassessed(self, views: ClusterViews) -> set[NodeName]:
        return {*_inquorate_nodes(views)} - self.assess(views).keys()

    def check(self, views: ClusterViews, only: NodeName | None = None) -> Iterator[Finding]:
        """Yield one finding for each node outside a quorate cluster, or one for all if no side has quorum."""
        assessed = [guests for node, guests in self.assess(views).items() if only in {None, node}]
        if _has_quorate_side(views):
            yield from filter(None, map(_describe_outsider, assessed))
        elif finding := _describe_cluster(assessed):
            yield finding
        for node in sorted(self.unassessed(views)):
            if only in {None, node} and (why := self._read_error(views, node)):
                yield Finding(Severity.NOTE, _NOT_CHECKED.format(node=node, why=why), subject=Subject((node,)))

    def _read_error(self, views: ClusterViews, node: NodeName) -> Text | None:
        source = _current_source(views, node)
        errors = (
            self.processes.errors.get(node),
            self.indexes.errors.get(node),
            self.indexes.errors.get(source),
            self.resources.errors.get(source),
        )
        return next(filter(None, errors), None)

    def _assess_node(self, views: ClusterViews, node: NodeName) -> InquorateGuests | None:
        source = _current_source(views, node)
        processes = self.processes.by_node.get(node)
        local_index = self.indexes.by_node.get(node)
        index = self.indexes.by_node.get(source)
        resources = self.resources.by_node.get(source)
        if processes is None or local_index is None or index is None or resources is None:
            return None
        if source == node and _has_quorate_side(views):  # its own copy may be outdated
            return None

        stopped = [guest for guest in _guests_on(index, node) if guest.id not in processes.kinds]
        # Without a quorate side, every copy of /etc/pve may predate a recovery.
        elsewhere = {entry.guest for entry in views.measures.recovered_from(node)} if source == node else set()
        elsewhere.update(vmid for other in self.processes.by_node.values() for vmid in other.kinds)
        down = [guest for guest in stopped if guest.id not in elsewhere]

        # The task `startall` waits for quorum, then starts the guests with `onboot` that HA does not manage
        # (pve-manager 9.2.11, API2/Nodes.pm). It runs once per boot.
        at_boot = [guest for guest in down if guest.starts_at_boot and not resources.manages(_sid(guest))]
        exits = self.exits.by_node.get(node)
        waiting = [*at_boot] if exits and exits.is_starting_all else []
        # A side that has quorum recovers HA's guests instead.
        if not _has_quorate_side(views) and not views.possible_majority:
            waiting += [guest for guest in down if _is_started_by_ha(guest, resources)]

        listed = (guest.id for guest in _guests_on(local_index, node) if guest.id not in processes.kinds)
        moved = [index.by_id[vmid] for vmid in listed if vmid in index.by_id and index.by_id[vmid].node != node]
        return InquorateGuests(
            node,
            running=processes.kinds,
            stopped=tuple(stopped),
            waiting=tuple(sorted(waiting, key=lambda guest: guest.id)),
            undecided=() if exits else tuple(at_boot),
            moved=tuple(moved),
        )


def _inquorate_nodes(views: ClusterViews) -> list[NodeName]:
    suspects = (node for node, quorum in views.quorum.by_node.items() if not (quorum.view and quorum.view.quorate))
    return [node for node in sorted(suspects) if views.verdict(node).lacks_quorum]


def _has_quorate_side(views: ClusterViews) -> bool:
    return views.best is not None and views.best.quorate


def _quorate_readers(views: ClusterViews) -> list[NodeName]:
    return [node for node, view in sorted(views.ring.items()) if view.quorate and node in views.conf.by_node]


def _current_source(views: ClusterViews, node: NodeName) -> NodeName:
    """Return the node whose /etc/pve decides which guests belong to `node`."""
    return next(iter(_quorate_readers(views)), node)


def _guests_on(index: GuestIndex, node: NodeName) -> list[GuestEntry]:
    return [guest for guest in index.by_id.values() if guest.node == node and not guest.is_template]


def _sid(guest: GuestEntry) -> str:
    return f"{guest_type(guest.kind).lower()}:{guest.id}"


def _is_started_by_ha(guest: GuestEntry, resources: HaResources) -> bool:
    resource = resources.by_sid.get(_sid(guest))
    return resource is not None and resource.wants_start


def _name_guests(guests: Iterable[GuestEntry]) -> str:
    return _name_kinds({guest.id: guest.kind for guest in guests})


def _name_kinds(kinds: Mapping[int, str]) -> str:
    return abbreviate([f"{guest_type(kind)} {vmid}" for vmid, kind in sorted(kinds.items())], _MAX_LISTED)


def _describe_outsider(guests: InquorateGuests) -> Finding | None:
    """Put only the guests that are down in the subject, so that a card shows the finding only for those."""
    if not (guests.running or guests.stopped or guests.moved):
        return None
    node = guests.node
    down = guests.waiting or guests.undecided
    sentences = []
    if down:
        lead = WAITING if guests.waiting else _UNDECIDED
        sentences.append(lead.format(guests=_name_guests(down), n=len(down), node=node))
    if guests.running:
        sentences.append(_RUNNING.format(guests=_name_kinds(guests.running), n=len(guests.running), node=node))
    elif not down:
        sentences.append(WITHOUT_QUORUM.format(node=node))

    text = join_texts(sentences, ". ").with_code(WAITING.code if guests.waiting else WITHOUT_QUORUM.code)
    subject = Subject((node,), tuple(guest.id for guest in down))
    if not (down or guests.moved):
        return Finding(Severity.NOTE, text, subject=subject)
    level = Severity.BAD if guests.waiting else Severity.WARNING
    return Finding(level, text, warn_of_forcing(node, guests), subject=subject)


def warn_of_forcing(node: NodeName, guests: InquorateGuests | None) -> Text:
    """Leave the way back to the findings about the node: a rejoin is not always safe either."""
    if guests is None or not guests.moved:
        return _DO_NOT_FORCE.format(node=node)
    places = [f"{guest_type(guest.kind)} {guest.id} ({guest.node})" for guest in guests.moved]
    return _DO_NOT_FORCE_MOVED.format(node=node, guests=abbreviate(places, _MAX_LISTED))


def _describe_cluster(assessed: Sequence[InquorateGuests]) -> Finding | None:
    """Give no advice: the finding about the lost quorum knows which way back is safe."""
    waiting = [guest for guests in assessed for guest in guests.waiting]
    down = waiting or [guest for guests in assessed for guest in guests.undecided]
    if not down:
        return None
    nodes = tuple(NodeName(node) for node in sorted({guest.node for guest in down}))
    text = _ALL_WAITING if waiting else _UNDECIDED
    sentences = [text.format(guests=_name_guests(down), n=len(down), node=abbreviate(nodes))]
    if running := {vmid: kind for guests in assessed for vmid, kind in guests.running.items()}:
        hosts = abbreviate([guests.node for guests in assessed if guests.running])
        sentences.append(_RUNNING.format(guests=_name_kinds(running), n=len(running), node=hosts))
    return Finding(
        Severity.BAD if waiting else Severity.WARNING,
        join_texts(sentences, ". ").with_code(WAITING.code if waiting else WITHOUT_QUORUM.code),
        subject=Subject(nodes, tuple(sorted(guest.id for guest in down))),
    )


WAITING = for_delegates(
    Text(
        "{guests} {n:is|are} down: {node} has booted without quorum, and starts {n:it|them} once it has rejoined",
        code="guest.waits-for-quorum",
        traits=FindingTrait.ABOUT_GUEST
        | FindingTrait.ONLY_FOR_ITS_GUESTS
        | FindingTrait.OUTAGE_IF_PROBLEM
        | FindingTrait.IMPACT_GUESTS,
    ),
    Text("{n:Guest|Guests} {vmids} on {nodes} {n:is|are} down, and {n:starts|start} once quorum is back"),
)
_ALL_WAITING = Text("{guests} on {node} {n:is|are} down, and {n:starts|start} once quorum is back")
WITHOUT_QUORUM = for_delegates(
    Text(
        "No guest is running on {node}, which has no quorum",
        code="guest.node-without-quorum",
        traits=FindingTrait.ABOUT_GUEST | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    ),
    Text("Without quorum on {nodes}, {n:guest|guests} {vmids} cannot be started, stopped or moved"),
)
_NO_QUORUM = Text("{node} has no quorum").with_code(WITHOUT_QUORUM.code)
_UNDECIDED = Text("{guests} on {node} {n:is|are} set to start at boot but not running, and cannot start without quorum")
_RUNNING = Text("{guests} still {n:runs|run} on {node}, without quorum")
_DO_NOT_FORCE = Text("Do not force quorum on {node}, and do not start its guests elsewhere while it is up")
_DO_NOT_FORCE_MOVED = Text(
    "Do not force quorum on {node}: its outdated /etc/pve still lists guests that have moved, and it could start a "
    "second copy of {guests}. Do not start its other guests elsewhere while it is up"
)
_NOT_CHECKED = Text("Not checked: which guests run on {node}, which has no quorum. {why}").with_code(
    WITHOUT_QUORUM.code
)
