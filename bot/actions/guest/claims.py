"""What the plan of a `guest` subcommand holds while it runs. See bot/core/claims.py."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from bot.actions.guest.facts import Args, Facts, Selected, select
from bot.cluster.changes.guest_runs import find_arrivals
from bot.cluster.ha.requests import Migrate, SetState
from bot.cluster.operations.ha_effects import forecast_ha_arrivals, read_ha_requests
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.volumes import find_borrowed_volumes
from bot.cluster.pve.guests.needs import Disk, GuestNeeds
from bot.cluster.room import Pools
from bot.core.action import Step
from bot.core.claims import Claims, ClaimType, GuestStep, MemoryUse, guest_key
from bot.core.names import NodeName

_HA_PLACEMENT = "ha-placement"


def claim_selected(args: Args, facts: Facts, steps: Sequence[Step]) -> Claims:
    return claim_guest(select(args, facts), steps)


def claim_forced(args: Args, facts: Facts, steps: Sequence[Step]) -> Claims:
    return _claim_steps(ClaimType.FORCE, select(args, facts), steps)


def claim_thaw(guest: Selected, steps: Sequence[Step]) -> Claims:
    return _claim_steps(ClaimType.THAW, guest, steps)


def claim_guest(
    guest: Selected,
    steps: Sequence[Step],
    type_: ClaimType = ClaimType.GUEST,
    *,
    boots: bool = False,
    resources: Iterable[str] = (),
) -> Claims:
    """Claim a guest, those that share its disks, and those that HA may move because of the steps."""
    asks_ha = _asks_ha(guest, steps)
    related = _find_disk_sharers(guest)
    held = {*resources, *_borrowed_volume_keys(guest)}
    if asks_ha:
        related |= _find_ha_partners(guest)
        held |= balancer_keys(guest)
    claims = replace(
        _claim_steps(type_, guest, steps, related - {guest.id}),
        arrivals=frozenset([(guest.node, guest.id)] if boots else []),
        resources=frozenset(held),
    )
    return with_arrivals(claims, guest.facts, forecast_ha_arrivals(guest.facts.ha_facts, steps) if asks_ha else ())


def with_ha_arrivals(claims: Claims, facts: Facts, steps: Sequence[Step]) -> Claims:
    if claims.type in {ClaimType.FORCE, ClaimType.THAW}:
        return claims
    return with_arrivals(claims, facts, forecast_ha_arrivals(facts.ha_facts, steps))


def with_arrivals(claims: Claims, facts: Facts, arrivals: Iterable[tuple[str, int]]) -> Claims:
    """Add these arrivals, and measure the memory for all."""
    claims = replace(claims, arrivals=claims.arrivals.union(arrivals))
    return with_memory(claims, facts, {})


def with_memory(claims: Claims, facts: Facts, new_limits: Mapping[int, int]) -> Claims:
    """Add the figures for each node with arrivals. `new_limits` has, by VMID, the memory that the plan itself sets."""
    model = facts.model
    uses = []
    for node in sorted(claims.memory_nodes):
        sizes = [
            new_limits.get(vmid, _memory_limit(model, vmid, node)) for target, vmid in claims.arrivals if target == node
        ]
        usage = model.resources.nodes.get(NodeName(node))
        free = max(0, usage.memory - usage.used) if usage and all(sizes) else 0
        uses.append(MemoryUse(node, sum(sizes), free, _promised_memory(claims, facts, node)))
    return replace(claims, memory=tuple(uses))


def _promised_memory(claims: Claims, facts: Facts, node: str) -> int:
    """Return the bytes that running changes to other guests are about to take on the node."""
    own_ids = {vmid for _, vmid in claims.arrivals}
    others = {vmid: nodes for vmid, nodes in find_arrivals(facts.ha_facts.views).items() if vmid not in own_ids}
    return replace(facts.model, arrivals=others).arriving_memory(node) if others else 0


def _memory_limit(model: ClusterModel, vmid: int, node: str) -> int:
    """Return the bytes that the guest may use on the node, or 0 if that is unknown."""
    guest = model.guest(vmid)
    if guest is None:
        return 0
    boots = guest.node == node or not guest.migrates_live
    return 0 if boots and guest.needs.has_pending else guest.memory


def balancer_keys(guest: Selected) -> set[str]:
    """Return the key that all moves and HA requests share while HA may place its guests by the nodes' load."""
    ha = guest.facts.model.ha
    may_balance = ha.balancer.is_on or ha.balancer_unread
    return {_HA_PLACEMENT} if may_balance and ha.config.by_sid else set()


def with_space(
    claims: Claims,
    model: ClusterModel,
    pools: Pools,
    node: NodeName,
    *,
    fills: Iterable[str] = (),
    needs: Iterable[str] = (),
) -> Claims:
    """Add the storages or directories of a node that the plan `fills`, and those where it only `needs` some room."""
    filled = set()
    relied_on = set(needs)
    for id_ in fills:
        is_directory = id_ not in pools.storages.by_id
        filled.update((is_directory and pools.storages_in_pool(node, id_)) or [id_])
    for id_ in relied_on | filled:
        relied_on.update(pools.storages_in_pool(node, id_))
    return replace(
        claims,
        resources=claims.resources | {_storage_key(model, id_, node) for id_ in filled},
        pools=claims.pools | {_storage_key(model, id_, node) for id_ in relied_on},
    )


def _storage_key(model: ClusterModel, storage: str, node: str) -> str:
    """Name the free space of a storage, as `node` sees it."""
    is_shared = model.is_shared(Disk(f"{storage}:"))
    return f"storage:{storage}" if is_shared else f"storage:{storage}@{node}"


def renumber(claims: Claims, numbers: Sequence[int]) -> Claims:
    """Give the steps of a part the numbers that they have in the whole plan."""
    return replace(claims, steps=tuple(replace(step, number=numbers[step.number]) for step in claims.steps))


def merge(parts: Sequence[Claims]) -> Claims:
    """Join the parts of a plan. The memory for their arrivals has to be measured afterwards."""
    merged, *others = parts
    for part in others:
        merged = Claims(
            merged.type,
            guests=merged.guests | part.guests,
            nodes=merged.nodes | part.nodes,
            arrivals=merged.arrivals | part.arrivals,
            resources=merged.resources | part.resources,
            steps=merged.steps + part.steps,
            pools=merged.pools | part.pools,
        )
    return merged


def _claim_steps(type_: ClaimType, guest: Selected, steps: Sequence[Step], related: Iterable[int] = ()) -> Claims:
    host = guest.node if guest.is_standalone else ""
    key = guest_key(guest.id, host)
    related_keys = frozenset(guest_key(vmid, host) for vmid in related)
    return Claims(
        type_,
        guests=related_keys | {key},
        nodes=frozenset(step.on for step in steps),
        steps=tuple(GuestStep(number, step.on, key, related_keys) for number, step in enumerate(steps)),
    )


def _asks_ha(guest: Selected, steps: Sequence[Step]) -> bool:
    requests = read_ha_requests(steps)
    sids = {request.sid for request in requests if isinstance(request, SetState | Migrate)}
    return not sids.isdisjoint(guest.facts.ha_config.by_sid)


def _find_ha_partners(guest: Selected) -> set[int]:
    """Follow chains of rules, since a partner that moves displaces its own. Unread rules could link any resources."""
    ha = guest.facts.model.ha
    sids = ha.config.by_sid if ha.unread else ha.connected(guest.sid)
    numbers = (sid.partition(":")[2] for sid in sids)
    return {int(number) for number in numbers if number.isdecimal()}


def _find_disk_sharers(guest: Selected) -> set[int]:
    """Return the owners of its volumes, and their other users on its node. A user elsewhere claims the owner itself.

    Linked clones are independent of each other and of their template, because nothing writes to a base volume.
    """
    model = guest.facts.model
    if guest.node in model.facts.configs.errors:
        return {entry.id for entry in guest.facts.entries if entry.node == guest.node}
    disks = _disks(guest)
    # Volumes that must outlive their guests often all belong to one unused VMID.
    sharers = set(find_borrowed_volumes(guest.id, disks).values()) & {entry.id for entry in guest.facts.entries}
    for disk in disks:
        sharers.update(user.id for user in model.volume_users(guest.node, disk))
    return sharers


def _borrowed_volume_keys(guest: Selected) -> set[str]:
    keys = set()
    for disk in find_borrowed_volumes(guest.id, _disks(guest)):
        place = "" if guest.facts.model.is_shared(disk) else f"@{guest.node}"
        keys.add(f"volume:{disk.volume}{place}")
    return keys


def _disks(guest: Selected) -> list[Disk]:
    needs = guest.facts.model.needs.get(guest.id) or GuestNeeds()
    return [disk for disk in needs.disks if not disk.is_cdrom]
