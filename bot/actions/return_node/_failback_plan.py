"""The plan of `return NODE` after an outage: boot the node, resume replication, then migrate the guests back."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.return_node import _messages, power
from bot.actions.return_node._failback import JOBS_KEY, LEFT_KEY, MOVING_KEY, RUNNING_KEY, Failback
from bot.cluster.operations._sync_job import sync_job_step
from bot.cluster.operations.evacuate.plan import require_unlocked
from bot.cluster.operations.outage.steps import ceph_active_step, is_hyperconverged
from bot.cluster.operations.reboot import boot, gates
from bot.cluster.operations.reboot.guests import steps as guest_steps
from bot.cluster.operations.reboot.phases import in_phase
from bot.cluster.operations.replication_jobs import stop_job_step
from bot.cluster.placement.guest import Guest
from bot.cluster.pveceph.health import cluster_status
from bot.cluster.quorum.votes import as_votes, likely_votes_with, votes_with
from bot.core.action import Json, Step, Votes
from bot.core.i18n import Text
from bot.core.names import NodeName

_WAIT_S = gates.DEFAULT_WAIT_MINUTES * 60


def plan(failback: Failback) -> tuple[Step, ...]:
    node = failback.node
    power_on = failback.facts.steps([node]) if failback.boots else ()
    return (
        *in_phase(_STOPPING_JOBS, *_stop_job_steps(failback)),
        *(replace(step, disrupts=(node,)) for step in power_on),
        *in_phase(_WAITING, _node_wait(failback), *_storage_waits(failback)),
        *in_phase(_RESUMING_JOBS, *_sync_steps(failback)),
        *in_phase(_MIGRATING, *_migration_steps(failback)),
    )


def _stop_job_steps(failback: Failback) -> Iterator[Step]:
    for job in failback.held_jobs:
        if job.will_run:
            member = failback.guest_facts.ha_facts.executor(failback.node) or failback.facts.views.lowest_node
            yield stop_job_step(job, member, guest_steps.host_guard(member, failback.guest_facts))


def _node_wait(failback: Failback) -> Step:
    """Wait only for what the node can have. Otherwise, the request would hold up the next node's."""
    node = failback.node
    if any(guest.is_ha for guest in failback.moving):
        return boot.recovery_step(node, failback.facts, resumed=True)
    votes = votes_with(failback.facts.views, node)
    if failback.is_quorate or (votes and votes.quorate):
        return boot.cold_start_step(node, gates.DEFAULT_WAIT_MINUTES)
    return Step(node, _WAIT_SSH.format(node=node), ("true",), timeout_s=_WAIT_S, wait=True, disrupts=(node,))


def _storage_waits(failback: Failback) -> Iterator[Step]:
    """Wait for the storages of the guests that sync or migrate. A migration hangs while Ceph is inactive."""
    node = failback.node
    model = failback.model
    disks = [disk for guest in failback.moving for disk in guest.conditions.disks if not disk.is_cdrom]
    for guest in filter(None, (model.guest(job.guest) for job in failback.resumed_jobs)):
        disks += [disk for disk in model.local_disks(guest) if disk.replicate]
    storages = {disk.storage: model.storage_of(disk) for disk in disks if disk.is_attached}
    if names := sorted(storages.keys() & model.storages.by_id.keys()):
        yield boot.storage_step(node, names)
    if any(map(is_hyperconverged, storages.values())) and cluster_status(failback.facts.ceph_status):
        yield ceph_active_step(failback.facts.for_ceph.executor(node), gates.DEFAULT_WAIT_MINUTES)


def _sync_steps(failback: Failback) -> Iterator[Step]:
    for job in failback.resumed_jobs:
        guest = failback.model.resources.guests[job.guest]
        guard = guest_steps.host_guard(guest.node, failback.guest_facts)
        if not job.is_enabled:
            yield Step(guest.node, _ENABLE_JOB.format(job=job.id), ("pvesr", "enable", job.id), guard)
        yield sync_job_step(job, guest_steps.label(guest), guest.node, guard)


def _migration_steps(failback: Failback) -> Iterator[Step]:
    """Move one guest at a time, so that a node which cannot run guests takes only one down."""
    pending = {guest.sid: guest for guest in failback.moving}
    for guest in failback.moving:
        if not guest.is_ha:
            yield from _unmanaged_steps(failback, guest)
        elif guest.sid in pending:
            group = [pending.pop(sid) for sid in sorted({guest.sid, *failback.model.ha.colocated(guest.sid)})]
            yield from failback.restore(group).steps()


def _unmanaged_steps(failback: Failback, guest: Guest) -> Iterator[Step]:
    """Guard the migration, so that it leaves a guest alone that someone moves during the run."""
    host = NodeName(guest.node)
    guard = guest_steps.host_guard(host, failback.guest_facts, require_unlocked(host, guest))
    for step in failback.restore([guest]).steps():
        yield step if step.wait else replace(step, guard=guard)
    if guest.runs and guest.resource:
        yield guest_steps.running_check(failback.node, [guest.resource], _WAIT_S)


def preconditions(failback: Failback) -> dict[str, Json]:
    """Leave out the members: the checks run again, and other nodes may return meanwhile."""
    node = failback.node
    views = failback.facts.views
    return {
        "cluster": views.name,
        "config_version": views.file.version if views.file else None,
        "node": node,
        "boot_id": gates.boot_id(node, failback.facts),
        JOBS_KEY: [job.id for job in failback.resumed_jobs],
        MOVING_KEY: [guest.id for guest in failback.moving],
        RUNNING_KEY: [guest.id for guest in failback.moving if guest.runs],
        LEFT_KEY: [guest.id for guest in failback.left],
        **power.preconditions([node] if failback.boots else []),
    }


def summarize(failback: Failback) -> Text:
    if not failback.boots:
        return _FINISH.format(node=failback.node)
    return (_messages.POWER_ON_AND_RETURN if failback.is_quorate else _messages.ONLY_POWER_ON).format(
        node=failback.node
    )


def describe_undo(failback: Failback) -> Text:
    return (_UNDO_OVERWRITE if failback.overwritten else _UNDO).format(node=failback.node)


def predict_votes(failback: Failback) -> tuple[Votes | None, Votes | None]:
    views = failback.facts.views
    now = as_votes(views.best) if views.best else None
    return now, likely_votes_with(views, failback.node) if now and failback.boots else now


_STOPPING_JOBS = Text("Stop replication")
_WAITING = Text("Wait for the node")
_RESUMING_JOBS = Text("Resume replication")
_MIGRATING = Text("Migrate the guests back")
_WAIT_SSH = Text("Wait until {node} responds")
_ENABLE_JOB = Text("Enable replication job {job}")
_FINISH = Text("Finish the recovery of {node}")
_UNDO = Text("`evacuate {node}` moves its guests away again")
_UNDO_OVERWRITE = Text("Overwritten data does not come back. `evacuate {node}` moves its guests away again")
