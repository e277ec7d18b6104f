"""Arguments and facts for `guest`, and the guest that they select."""

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, ClassVar, Self, cast

from bot.actions.guest.reads import GuestBackupTasks, GuestProcess, GuestState
from bot.actions.guest.thaw.scripts import GuestFreeze
from bot.cluster.changes.approved_guests import ApprovedGuest, ApprovedGuests
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.facts import service_id
from bot.cluster.health import changes
from bot.cluster.health.inquorate_guests import InquorateFacts
from bot.cluster.operations import start_check
from bot.cluster.operations.guests import facts as guests
from bot.cluster.operations.guests.status import seen_from
from bot.cluster.operations.guests.steps import DEFAULT_SHUTDOWN_S, TOOLS
from bot.cluster.placement import facts as placement
from bot.cluster.placement.ha_reactions import may_react
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.resources import Resource, Resources
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.work import GuestWork, Operation
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode, followups_in
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestList, GuestSelector, guest_type, resolve_guest
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, Number
from bot.core.overrides import AcceptedRisks
from bot.core.times.parsing import count_of
from bot.core.units import HOUR_S
from bot.core.wording.guest_label import guest_label

BACKUP_LOCK, HIBERNATED_LOCK = "backup", "suspended"
MAX_TIMEOUT_S = HOUR_S


class ShutdownTimeout(int):
    """The seconds that a guest gets to shut down. Raises `UserError` if invalid."""

    SHOWN: ClassVar = "SECONDS"

    def __new__(cls, word: str) -> Self:
        word = count_of(str(word), 1)
        if Number(word) > MAX_TIMEOUT_S:
            raise UserError(TIMEOUT_TOO_LONG.format(most=MAX_TIMEOUT_S))
        return super().__new__(cls, word)


@dataclass(frozen=True)
class Args:
    guest: GuestSelector


@dataclass(frozen=True)
class ShutdownArgs(Args):
    guest: GuestList
    timeout: ShutdownTimeout | None = field(default=None, kw_only=True)

    @property
    def timeout_s(self) -> int:
        return int(self.timeout or DEFAULT_SHUTDOWN_S)


@dataclass(frozen=True)
class MigrateArgs(Args):
    guest: GuestList
    node: NodeName | None = None
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True, kw_only=True)
class Facts(guests.Facts):
    UNREAD_IN_RESULTS: ClassVar[tuple[str, ...]] = ("health",)  # half of the first round

    index: PerNode[GuestIndex]
    states: PerNode[GuestState] = NOT_QUERIED
    processes: PerNode[GuestProcess] = NOT_QUERIED
    backup_tasks: PerNode[GuestBackupTasks] = NOT_QUERIED
    inquorate: InquorateFacts = field(default_factory=InquorateFacts)
    volumes: PerNode[GuestVolumes] = NOT_QUERIED
    pools: PerNode[PoolMembers] = NOT_QUERIED  # for the card

    @property
    def approved_guest(self) -> ApprovedGuest:
        """What the approved plan says of the guest. Each guest of a list has its own facts."""
        return ApprovedGuest.from_stored(self.approved)

    @property
    def rechecked_guests(self) -> ApprovedGuests:
        """The guests of the plan that is being rechecked; none at any other time."""
        return ApprovedGuests.from_stored(self.placement.rechecked)

    @cached_property
    def list_requests(self) -> dict[object, Any]:
        """The lists built from these facts, by their arguments. Each stage of planning asks for the same one."""
        return {}

    @cached_property
    def entries(self) -> tuple[GuestEntry, ...]:
        """The guests of the cluster, as its main partition lists them, and those of standalone hosts.

        Raises:
            UserError: No node listed its guests.
        """
        views, known = self.ha_facts.views, self.index.by_node
        if not known:
            raise UserError(NO_GUEST_LIST.format(why=next(iter(self.index.errors.values()), "")))
        hosts = [node for node in known if views.is_unjoined(node)]
        members = [node for node in known if node not in hosts]
        members = [node for node in members if node in views.ring] or members
        sound = (node for node in members if views.verdict(node).fault is None)
        listed = known[next(sound, members[0])].by_id.values() if members else ()
        standalone_guests = (entry for host in hosts for entry in known[host].by_id.values() if entry.node == host)
        return (*listed, *standalone_guests)


@dataclass(frozen=True, kw_only=True)
class PowerFacts(Facts):
    """The facts of `start`, `shutdown` and `reboot`, for which a guest that disarmed HA ignores is an ordinary one."""

    freezes: PerNode[GuestFreeze] = NOT_QUERIED

    def is_ha(self, guest: Resource) -> bool:
        manager = self.ha_facts.state
        return super().is_ha(guest) and not (manager and manager.ignores_guests_on(guest.node))


@dataclass(frozen=True)
class Selected:
    """The guest that a command is about, with the facts that concern its node."""

    entry: GuestEntry
    facts: Facts

    @property
    def id(self) -> int:
        return self.entry.id

    @property
    def node(self) -> NodeName:
        return NodeName(self.entry.node)

    @property
    def label(self) -> str:
        return f"{guest_type(self.entry.kind)} {guest_label(self.id, self.entry.name)}"

    @property
    def tool(self) -> str:
        return TOOLS[self.entry.kind]

    @property
    def views(self) -> ClusterViews:
        return self.facts.ha_facts.views

    @property
    def is_standalone(self) -> bool:
        return self.views.is_unjoined(self.node)

    @property
    def is_reachable(self) -> bool:
        """Whether its node answers and, in a cluster, belongs to the main partition."""
        return self.is_standalone or self.node in self.views.ring

    @property
    def work_ahead(self) -> GuestWork | None:
        """What a run of the bot is doing to the guest. A plan waits for its end, whereas a result describes the present."""
        return None if self.facts.approved else self.views.work.find_operation(self.node, self.id)

    @property
    def state(self) -> GuestState | None:
        state = self.facts.states.by_node.get(self.node)
        if state and (status := self.views.work.foreseen_status(self.node, self.id)):
            return replace(state, status=status)
        if state and self.work_ahead:
            return replace(state, status=self.views.work.status_at_rest(self.node, self.id, state.status))
        return state

    @property
    def volumes(self) -> GuestVolumes:
        return self.facts.volumes.by_node.get(self.node) or GuestVolumes()

    @property
    def status(self) -> str:
        return self.state.status if self.state else "unknown"

    @property
    def resource(self) -> Resource:
        return Resource(self.id, self.entry.kind, self.node, self.entry.name, self.status, memory=0)

    @property
    def sid(self) -> str:
        return service_id(self.resource)

    @property
    def is_ha(self) -> bool:
        return self.facts.is_ha(self.resource)

    @property
    def is_released_by_ha(self) -> bool:
        """Whether HA leaves the guest alone only for as long as it is disarmed."""
        return self.facts.ha_config.manages(self.sid) and not self.is_ha

    @property
    def ha_state(self) -> str:
        """The HA manager's state of the guest; "" if it has none."""
        manager = self.facts.ha_facts.state
        state = manager.services.get(self.sid, ("", ""))[1] if manager and self.is_ha else ""
        if state in {"migrate", "relocate"} and self.is_being_migrated:
            return "stopped" if self.status == "stopped" else "started"
        return state

    @property
    def is_being_migrated(self) -> bool:
        return self.work_ahead is not None and self.work_ahead.operation is Operation.MIGRATION

    @property
    def other_nodes(self) -> tuple[NodeName, ...]:
        """The other nodes that may have run the guest, including removed ones that still answer."""
        known = () if self.is_standalone else (*self.views.ids, *self.views.removed_nodes)
        return tuple(node for node in known if node != self.node)

    def command(self, subcommand: str) -> str:
        return f"guest {subcommand} {self.id}"


def select(args: Args, facts: Facts) -> Selected:
    """Find the guest. After approval, its VMID decides, whatever has happened to its name.

    Raises:
        UserError: No guest or several match.
    """
    selector = GuestSelector(str(facts.approved_guest.vmid)) if facts.approved else args.guest
    entries = facts.entries
    if len(same_id := [entry for entry in entries if entry.id == selector.id]) > 1:  # on standalone hosts
        entries = tuple(entry for entry in same_id if entry.node == facts.approved_guest.node)
        if not entries:
            raise UserError(SHARED_ID.format(id=selector.id, nodes=", ".join(entry.node for entry in same_id)))
    entry = resolve_guest(selector, entries)
    guest = Selected(entry, cast("Facts", seen_from(NodeName(entry.node), facts)))
    if guest.is_being_migrated:  # its process on the other node is no second copy
        return replace(guest, facts=replace(guest.facts, processes=NOT_QUERIED))
    return guest


def state_reads(args: Args, facts: Facts) -> FollowupReads:
    """Ask the guest's node for its state and, if it has a backup lock, for the running backups."""
    guest = select(args, facts)
    if not guest.is_reachable:
        return {}
    backups = {"backup_tasks": {guest.node: GuestBackupTasks.argv(guest.id)}} if guest.entry.lock == BACKUP_LOCK else {}
    tasks = {"task_history": {guest.node: TaskHistory.ARGV}} if facts.approved else {}  # for a failed task's log
    pools = {"pools": {guest.node: PoolMembers.ARGV}} if not (facts.approved or facts.pools.by_node) else {}
    return {"states": {guest.node: GuestState.argv(guest.entry)}, **backups, **tasks, **pools}


def config_reads(guest: Selected) -> FollowupReads:
    """Request the configurations on the guest's node, also outside a cluster. They show whose disks it uses."""
    if guest.facts.approved or not guest.is_reachable:
        return {}
    return followups_in(placement.FIELD, {"configs": {guest.node: GuestConfigs.argv(guest.node)}})


def start_check_reads(guest: Selected) -> FollowupReads:
    """Request what shows whether the guest can start on its node, also outside a cluster."""
    if guest.facts.approved or not guest.is_reachable:
        return {}
    return {
        "resources": {guest.node: Resources.ARGV},
        "volumes": {guest.node: GuestVolumes.argv(guest.id)},
        **start_check.host_reads([guest.node]),
    }


def boot_reads(args: Args, facts: Facts) -> FollowupReads:
    """Add everything that bears on a start of the guest."""
    guest, reads = select(args, facts), state_reads(args, facts)
    if facts.approved or not reads:
        return reads
    return {
        **reads,
        **start_check_reads(guest),
        **placement.followup_facts(guest.views, guests_of=guest.node, moves=False),
        **config_reads(guest),
        **followups_in("health", changes.followup_facts(facts.health)),
    }


def ha_move_reads(guest: Selected) -> FollowupReads:
    """Request what shows which migrations by HA can follow a start or a shutdown, and whether they do harm."""
    facts, views = guest.facts, guest.views
    if facts.approved or guest.node not in views.ring or not facts.ha_config.by_sid:
        return {}
    reads = {**followups_in(placement.FIELD, {"balancer": {guest.node: LoadBalancer.ARGV}})}
    # HA ignores a resource during its shutdown, behind which a start can be planned.
    is_resource = guest.is_ha or (guest.sid in facts.ha_config.by_sid and not guest.is_released_by_ha)
    if is_resource:
        reads |= facts.disk_evidence.followup_reads(views)
    ha = facts.ha_facts.scheduler
    if is_resource and (ha.has_partners(guest.sid) or ha.node_rule(guest.sid)):
        reads |= {**placement.followup_facts(views), "resources": {guest.node: Resources.ARGV}}
    elif is_resource and may_react(ha):
        reads |= followups_in(placement.FIELD, {"space": dict.fromkeys(views.ring, StorageSpace.ARGV)})
    return reads


def start_reads(args: Args, facts: Facts) -> FollowupReads:
    """Also ask every other node that answers whether the guest runs there."""
    guest = select(args, facts)
    others = () if facts.approved else (node for node in guest.other_nodes if node in facts.quorum.by_node)
    reads = {**boot_reads(args, facts), "processes": dict.fromkeys(others, GuestProcess.argv(guest.id))}
    if guest.views.verdict(guest.node).lacks_quorum:  # the start is refused, and these reads explain it
        reads |= followups_in("inquorate", InquorateFacts.followup_reads(guest.views))
    return reads


TIMEOUT_TOO_LONG = Text("--timeout can be at most {most} seconds")
NO_GUEST_LIST = Text("No node listed its guests: {why}")
SHARED_ID = Text(
    "Several hosts have a guest {id}: {nodes}. Use the guest's name",
    code="guest.shared-vmid",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
