"""Keep `ha add`, `ha set` and `ha arm` from letting HA migrate a recovered guest onto its newer disks.

Nor do `add` and `set` hand a guest to a broken node, or to one without KVM or the disks and host paths that it needs.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from bot.actions.ha.facts import AddArgs, Facts, MoveFacts, RemoveArgs, SetArgs
from bot.cluster.fitness import Part
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.facts import followup_guests, service_id
from bot.cluster.ha.left_disks import with_left_disks
from bot.cluster.host.guest_support import GuestSupport
from bot.cluster.host.hardware import Processor
from bot.cluster.operations.start_check import check_own_start
from bot.cluster.overwrites import SAVE_FIRST
from bot.cluster.placement.checks import check_balancer
from bot.cluster.placement.ha_disks import PROVIDE_DISKS, find_nodes_without_disks
from bot.cluster.placement.ha_moves import check_ha_moves
from bot.cluster.placement.ha_reactions import may_react
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.tasks.history import TaskHistory
from bot.core.action import Finding, FollowupReads, Subject, blocker, inconclusive_blocker
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.overrides import REPLICATION


def followup_reads(args: object, facts: Facts) -> FollowupReads:
    """Request the guests only if a job has not synced from its guest's node, a node is broken or HA may move any."""
    if not isinstance(facts, MoveFacts) or not facts.views.ring:
        return {}
    views = facts.views
    owners = facts.owners or {}
    on_zfs = facts.disk_evidence.followup_reads(views)
    has_reversed = any(owners.get(job.guest) == job.target for job in facts.disk_evidence.config(views).jobs)
    balancer = {"balancer": {views.lowest_node: LoadBalancer.ARGV}}
    disks = _disk_reads(facts) if may_react(facts.scheduler.with_balancer(facts.balancer)) else {}
    may_harm = on_zfs or has_reversed or views.measures.newer_disks or views.fitness.faults
    if not (may_harm or disks):
        return balancer
    return {**on_zfs, **followup_guests(args, facts), **balancer, **disks}


def _disk_reads(facts: Facts) -> FollowupReads:
    """Request what shows whether the disks fit that HA may copy."""
    views = facts.views
    return {
        "storages": {views.lowest_node: Storages.ARGV},
        "configs": {node: GuestConfigs.argv(node) for node in views.ring},
        "space": dict.fromkeys(views.ring, StorageSpace.ARGV),
    }


def damage_reads(args: AddArgs | SetArgs, facts: Facts) -> FollowupReads:
    """For a result, request what shows whether HA has copied a guest into a full pool."""
    if not (facts.approved and facts.views.ring):
        return {}
    if not (facts.has_moved(args.sid) or args.sid.id in facts.failed_guests or may_react(facts.scheduler)):
        return {}
    return {**_disk_reads(facts), "tasks": dict.fromkeys(facts.views.ring, TaskHistory.ARGV)}


def start_reads(args: AddArgs | SetArgs, facts: Facts) -> FollowupReads:
    """Request what each member offers to guests, if HA is to run or stop this one."""
    if not isinstance(facts, MoveFacts):
        return {}
    if args.state == "ignored":
        return undo_reads(facts)
    ring = facts.views.ring
    owner = (facts.owners or {}).get(args.sid.id)
    return {
        "storages": {facts.views.lowest_node: Storages.ARGV} if ring else {},
        "support": dict.fromkeys(ring, GuestSupport.ARGV),
        "processors": dict.fromkeys(ring, Processor.ARGV),
        "volumes": {node: GuestVolumes.argv(args.sid.id) for node in ring if node == owner},
    }


def check_resource(args: AddArgs | SetArgs, facts: Facts) -> Iterator[Finding]:
    """HA migrates only started resources by itself."""
    if args.state != "ignored":
        yield from _check_owner(args, facts)
        yield from _check_disks(args, facts)
    if args.state in {None, "started"}:
        yield from _check_start(args, facts)
        yield from _check(facts, [args.sid.id])
    if args.state != "ignored" and isinstance(facts, MoveFacts):
        yield from check_balancer(facts.model, without=[facts.full_sid(args.sid)])


def _check_disks(args: AddArgs | SetArgs, facts: Facts) -> Iterator[Finding]:
    """Refuse to hand a guest to HA that it may recover to a node without its disks."""
    guest = facts.guest(args.sid)
    file = facts.file.any
    if guest is None or file is None or not isinstance(facts, MoveFacts):
        return
    sid = service_id(guest)
    # A step that was interrupted has left the resource ignored. That was nobody's decision.
    if facts.scheduler.config.manages(sid) or facts.views.measures.ha_state_of(guest.id):
        return
    storages = facts.storages.any
    if storages is None:
        why = next(iter(facts.storages.errors.values()), "")
        yield inconclusive_blocker(_STORAGES_UNREAD.format(sid=sid, why=why), command="status")
        return
    nodes = _find_nodes_without_disks(args, facts)
    if nodes:
        fix = _ADD_IGNORED.format(advice=PROVIDE_DISKS) if isinstance(args, AddArgs) else PROVIDE_DISKS
        if guest.id in facts.views.measures.outdated_guests():  # a new job would overwrite its newer disks
            fix = SAVE_FIRST
        refusal = blocker(_WITHOUT_DISKS.format(sid=sid, nodes=", ".join(nodes)), fix, override=REPLICATION)
        yield replace(refusal, subject=Subject(guests=(guest.id,)))


def _find_nodes_without_disks(args: AddArgs | RemoveArgs | SetArgs, facts: MoveFacts) -> list[NodeName]:
    guest = facts.guest(args.sid)
    file = facts.file.any
    storages = facts.storages.any
    if guest is None or file is None or storages is None:
        return []
    replicas = facts.disk_evidence.replica_nodes(facts.views, guest.id, guest.node)
    return find_nodes_without_disks(facts.scheduler, service_id(guest), guest.node, file.needs, storages, replicas)


def undo_reads(facts: Facts) -> FollowupReads:
    """Request what `with_needed_override` decides from."""
    return {"storages": {facts.views.lowest_node: Storages.ARGV}} if facts.views.ring else {}


def with_needed_override(line: str, args: RemoveArgs | SetArgs, facts: Facts) -> str:
    """Complete the command that gives the guest back to HA, which is refused if some nodes lack its disks.

    The same override would let HA overwrite newer disks, so it is not suggested for a guest that has any.
    """
    if not isinstance(facts, MoveFacts) or args.sid.id in facts.views.measures.outdated_guests():
        return line
    return f"{line} --accept {REPLICATION}" if _find_nodes_without_disks(args, facts) else line


def _check_start(args: AddArgs | SetArgs, facts: Facts) -> Iterator[Finding]:
    """HA leaves a running guest as it is, unless its error is cleared."""
    guest = facts.model.guest(args.sid.id)
    if guest and guest.resource and (not guest.runs or guest.id in facts.failed_guests):
        volumes = facts.volumes.any if isinstance(facts, MoveFacts) else None
        sid = facts.full_sid(args.sid)
        for finding in check_own_start(facts.model, guest.resource, volumes or GuestVolumes(), sid):
            yield with_left_disks(finding, facts.views, sid)


def _check_owner(args: AddArgs | SetArgs, facts: Facts) -> Iterator[Finding]:
    """Check the node whose LRM has to act: the guest's own or, if that is missing, any to which HA may recover it."""
    guest = facts.guest(args.sid)
    views = facts.views
    if guest and views.online(guest.node):
        yield from views.fitness.without(Part.SYNC).check_source(guest.node, by_ha=True)
    elif guest and args.state in {None, "started"}:
        sid = service_id(guest)
        available = [node for node in facts.nodes if views.online(node) and node not in facts.scheduler.status.asked]
        yield from views.fitness.check_ha_targets({sid: facts.scheduler.candidates(sid, available)})


def check_all(facts: Facts) -> Iterator[Finding]:
    started = {sid for sid, resource in facts.scheduler.config.by_sid.items() if resource.wants_start}
    guests = (facts.resources.any or Resources()).guests.values()
    yield from _check(facts, {guest.id for guest in guests if service_id(guest) in started} - facts.failed_guests)
    if isinstance(facts, MoveFacts):
        yield from check_balancer(facts.model, arms=True)


def _check(facts: Facts, vmids: Iterable[int]) -> Iterator[Finding]:
    if isinstance(facts, MoveFacts):
        yield from check_ha_moves(facts.model, vmids, [node for node in facts.nodes if facts.views.online(node)])


_WITHOUT_DISKS = Text(
    "HA may recover {sid} to a node without its disks: {nodes}. It then stays down, or starts on an old volume of the "
    "same name",
    code="ha.target-without-disks",
)
_ADD_IGNORED = Text("{advice}. For a rule, first add the resource with `--state ignored`")
_STORAGES_UNREAD = Text(
    "Cannot read the storages, which show where {sid} has its disks: {why}", code="ha.storages-unread"
)
