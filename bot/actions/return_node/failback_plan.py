"""The plan of `return NODE` after an outage: boot the node, resume replication, then migrate the guests back."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.return_node import messages, power
from bot.actions.return_node.after_boot import boot_wait
from bot.actions.return_node.failback import GIVEN_UP_KEY, JOBS_KEY, LEFT_KEY, MOVING_KEY, RUNNING_KEY, Failback
from bot.cluster.operations.evacuate.plan import require_unlocked
from bot.cluster.operations.guests import steps as guest_steps
from bot.cluster.operations.outage.steps import ceph_active_step, is_hyperconverged
from bot.cluster.operations.reboot import boot, gates
from bot.cluster.operations.reboot.phases import in_phase
from bot.cluster.operations.replication_jobs import stop_job_step
from bot.cluster.operations.sync_job import sync_job_step
from bot.cluster.placement.compatibility import machine_gap
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.live_fit import comparison_steps, depends_on_processor
from bot.cluster.pveceph.health import cluster_status
from bot.cluster.quorum.votes import as_votes, likely_votes_with, votes_with
from bot.core.action import Json, Step, Votes
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.step_intents import EnableJob


def plan(failback: Failback) -> tuple[Step, ...]:
    node = failback.node
    power_on = failback.facts.steps([node]) if failback.boots else ()
    return (
        *in_phase(_STOPPING_JOBS, *_stop_job_steps(failback)),
        *(replace(step, disrupts=(node,)) for step in power_on),
        *in_phase(_WAITING, *_node_waits(failback), *_storage_waits(failback)),
        *in_phase(_RESUMING_JOBS, *_sync_steps(failback)),
        *in_phase(_MIGRATING, *_migration_steps(failback)),
    )


def _stop_job_steps(failback: Failback) -> Iterator[Step]:
    for job in failback.held_jobs:
        if job.will_run:
            member = failback.guest_facts.ha_facts.executor(failback.node) or failback.facts.views.lowest_node
            yield stop_job_step(job, member, guest_steps.host_guard(member, failback.guest_facts))


def _minutes(failback: Failback) -> int:
    return failback.args.minutes or gates.DEFAULT_WAIT_MINUTES


def _node_waits(failback: Failback) -> Iterator[Step]:
    """Wait only for what the node can have. Otherwise, the request would hold up the next node's."""
    node = failback.node
    if failback.boots:
        yield boot_wait(node, failback.args.minutes)
    votes = votes_with(failback.facts.views, node)
    if any(guest.is_ha for guest in failback.moving):
        yield boot.recovery_step(node, failback.facts, _minutes(failback), resumed=True)
    elif failback.is_quorate or (votes and votes.quorate):
        yield boot.cold_start_step(node, _minutes(failback))


def _storage_waits(failback: Failback) -> Iterator[Step]:
    """Wait for the storages of the guests that sync or migrate. A migration hangs while Ceph is inactive."""
    node = failback.node
    model = failback.model
    disks = [disk for guest in failback.moving for disk in guest.conditions.disks if not disk.is_cdrom]
    for guest in filter(None, (model.guest(job.guest) for job in failback.resumed_jobs)):
        disks += [disk for disk in model.local_disks(guest) if disk.replicate]
    storages = {disk.storage: model.storage_of(disk) for disk in disks if disk.is_attached}
    if names := sorted(storages.keys() & model.storages.by_id.keys()):
        yield boot.storage_step(node, names, _minutes(failback))
    if any(map(is_hyperconverged, storages.values())) and cluster_status(failback.facts.ceph_status):
        yield ceph_active_step(failback.facts.for_ceph.executor(node), _minutes(failback))


def _sync_steps(failback: Failback) -> Iterator[Step]:
    for job in failback.resumed_jobs:
        guest = failback.model.resources.guests[job.guest]
        guard = guest_steps.host_guard(guest.node, failback.guest_facts)
        if not job.is_enabled:
            argv = ("pvesr", "enable", job.id)
            yield Step(guest.node, _ENABLE_JOB.format(job=job.id), argv, guard, declares=EnableJob(job.id))
        yield sync_job_step(job, guest_steps.label(guest), guest.node, guard)


def _migration_steps(failback: Failback) -> Iterator[Step]:
    """Move one guest at a time, so that a node which cannot run guests takes only one down."""
    checks: list[Step] = []
    for group in _migration_order(failback):
        vms = [guest for guest in group if guest in failback.compared]
        for step in comparison_steps(failback.model, vms, failback.node):
            if step not in checks:
                checks.append(step)
                yield step
        yield from failback.restore(group).steps() if group[0].is_ha else _unmanaged_steps(failback, group[0])


def _migration_order(failback: Failback) -> list[list[Guest]]:
    """Group the guests that HA keeps together. VMs that may not fit go last, because a failure ends the run."""
    model = failback.model
    pending = {guest.sid: guest for guest in failback.moving}
    groups = []
    for guest in failback.moving:
        if guest.sid in pending:
            sids = model.ha.colocated(guest.sid) if guest.is_ha else {guest.sid}
            groups.append([pending.pop(sid) for sid in sorted(sids) if sid in pending])

    def may_not_fit(guest: Guest) -> bool:
        lacks_qemu = guest.migrates_live and machine_gap(model, guest, failback.node, is_live=True) is not None
        return lacks_qemu or depends_on_processor(guest)

    return sorted(groups, key=lambda group: any(map(may_not_fit, group)))


def _unmanaged_steps(failback: Failback, guest: Guest) -> Iterator[Step]:
    """Guard the migration, so that it leaves a guest alone that someone moves during the run."""
    host = NodeName(guest.node)
    restore = failback.restore([guest])
    has_room = restore.copies([guest.resource] if guest.resource else []).guard_lines()
    guard = guest_steps.host_guard(host, failback.guest_facts, require_unlocked(host, guest), *has_room)
    for step in restore.steps():
        yield step if step.wait else replace(step, guard=guard)
    if guest.runs and guest.resource:
        yield guest_steps.running_check(failback.node, [guest.resource], _minutes(failback) * 60)


def preconditions(failback: Failback) -> dict[str, Json]:
    """Leave out the members: the checks run again, and other nodes may return meanwhile."""
    node = failback.node
    views = failback.facts.views
    omitted = [guest.sid for guest in failback.recovered if guest not in failback.moving]
    moved_by_ha: list[Json] = [sid for sid in omitted if sid in failback.arrivals]
    given_up: list[Json] = [disk.guest for disk in failback.given_up]
    return {
        "cluster": views.name,
        "config_version": views.file.version if views.file else None,
        "node": node,
        "boot_id": gates.boot_id(node, failback.facts),
        JOBS_KEY: [job.id for job in failback.resumed_jobs],
        MOVING_KEY: [guest.id for guest in failback.moving],
        RUNNING_KEY: [guest.id for guest in failback.moving if guest.runs],
        LEFT_KEY: [guest.id for guest in failback.left],
        **({"back": moved_by_ha} if moved_by_ha else {}),
        **({GIVEN_UP_KEY: given_up} if given_up else {}),
        **power.preconditions([node] if failback.boots else []),
    }


def summarize(failback: Failback) -> Text:
    if not failback.boots:
        return _FINISH.format(node=failback.node)
    return (messages.POWER_ON_AND_RETURN if failback.is_quorate else messages.ONLY_POWER_ON).format(node=failback.node)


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
_ENABLE_JOB = Text("Enable replication job {job}")
_FINISH = Text("Finish the recovery of {node}")
_UNDO = Text("`evacuate {node}` moves its guests away again")
_UNDO_OVERWRITE = Text("Overwritten data does not come back. `evacuate {node}` moves its guests away again")
