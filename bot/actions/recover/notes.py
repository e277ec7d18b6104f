"""What approvers are told about the guests: where they go, what they lose, and which stay behind."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from bot.actions.recover.abandoning import offer_abandoning
from bot.actions.recover.facts import TARGETS
from bot.actions.recover.recovery import Move, Recovery
from bot.actions.recover.scripts import ORIGINAL
from bot.cluster.changes.abandoned_guests import ABANDONED_SUFFIX
from bot.cluster.changes.ha_overwrites import warn_of_failback
from bot.cluster.ha.recovery import HaOutcome
from bot.cluster.impact.old_volumes import forecast_old_volumes, report_old_volumes, warn_of_old_volumes
from bot.cluster.impact.outage import find_recovered
from bot.cluster.measures import NewerDisk
from bot.cluster.overwrites import find_disk, with_loss
from bot.cluster.placement.checks import note_unread_hardware, note_unread_options
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.messages import DETAIL, format_guests
from bot.cluster.pve.args import GuestIds
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, suggest
from bot.core.introspect import format_line
from bot.core.overrides import REPLICATION
from bot.core.times.ages import format_age

_MAX_REASONS = 3


def describe_moves(recovery: Recovery) -> Iterator[Finding]:
    moving = [move for move in recovery.moves if not move.is_moved]
    ages = [_replica_age(recovery, move, move.target.replica_s) for move in moving if move.target.replica_s]
    if ages:
        yield Finding(Severity.WARNING, FROM_REPLICA.format(guests=join_texts(ages, ", ")))
    yield from _describe_replicas(recovery, moving)
    yield from _describe_replication(recovery)
    risky = [(move.guest, join_texts(move.target.risks, "; ")) for move in moving if move.target.risks]
    if risky:
        yield Finding(Severity.WARNING, MAY_FAIL.format(guests=_details(risky)))
    targets = [move.target.node for move in moving]
    yield from note_unread_hardware(recovery.facts.model, targets)
    yield from note_unread_options(recovery.facts.model, targets)
    yield from _describe_starts(recovery)
    ignored = [move.guest for move in moving if move.guest.is_in_ha]
    if ignored:
        yield Finding(Severity.NOTE, IGNORED.format(guests=format_guests(ignored)))
    yield from _describe_abandoned(recovery)
    yield from describe_backup_jobs(recovery)


def _describe_replicas(recovery: Recovery, moving: Sequence[Move]) -> Iterator[Finding]:
    detached = []
    without_firmware_state = []
    caveats = []
    left_behind = []
    for move in moving:
        target = move.target
        if target.missing:
            detached.append((move.guest, ", ".join(disk.volume for disk in target.missing)))
        if not all(disk.holds_data for disk in target.missing):
            without_firmware_state.append(move.guest)
        if target.caveats:
            caveats.append((move.guest, join_texts(target.caveats, "; ")))
        if target.replica and target.replica.left_behind:
            left_behind.append((move.guest, ", ".join(target.replica.left_behind)))

    if detached:
        yield Finding(Severity.WARNING, _DETACHES.format(guests=_details(detached)), originals_kept(recovery))
    if without_firmware_state:
        yield Finding(Severity.WARNING, _LOSES_FIRMWARE_STATE.format(guests=format_guests(without_firmware_state)))
    if caveats:
        yield Finding(Severity.WARNING, _CAVEATS.format(guests=_details(caveats)))
    if left_behind:
        yield Finding(Severity.WARNING, _LEFT_BEHIND.format(guests=_details(left_behind)), _REMOVE_REFERENCES)


def _describe_abandoned(recovery: Recovery) -> Iterator[Finding]:
    if not recovery.abandoned:
        return
    backups = []
    with_copy = []
    for guest in recovery.abandoned:
        backups.append((guest, _last_backup(recovery, guest)))
        options = recovery.options[guest.id]
        if options.has_data or options.is_unknown or options.surviving:
            with_copy.append(guest)
    yield Finding(Severity.WARNING, ABANDONS.format(guests=_details(backups)), configs_kept(recovery))
    if with_copy:
        text = _ABANDONS_COPY.format(guests=format_guests(with_copy))
        fix = _SEE_IMPACT.format(node=recovery.node) if recovery.absence.is_listed else None
        yield Finding(Severity.WARNING, text, fix)
    yield Finding(Severity.WARNING, ID_IS_FREE, PROTECT_BACKUPS)


def _replica_age(recovery: Recovery, move: Move, at_s: int) -> Text:
    age = format_age(recovery.facts.snapshots.by_node[move.target.node].asked_at_s - at_s)
    return REPLICA.format(guest=move.guest.label, target=move.target.node, age=age)


def _describe_replication(recovery: Recovery) -> Iterator[Finding]:
    node = recovery.node
    stopped = recovery.jobs_to_stop
    if stopped:
        yield Finding(
            Severity.NOTE, DISABLES.format(node=node, jobs=_format_jobs(stopped)), KEEP_DISABLED.format(node=node)
        )
        yield from warn_of_failback(node, recovery.facts.views, stopped, recovery.facts.scheduler)

    being_removed = []
    reversing = []
    for job in recovery.overwriting_jobs:
        if job in stopped or not recovery.args.selects(job.guest):
            continue
        if job.is_being_removed:
            being_removed.append(job)
        else:
            reversing.append(job)
    fix = KEEP_DATA.format(command=suggest(format_line("recover", recovery.args_keeping_data)))
    for text, jobs in ((BEING_REMOVED, being_removed), (REVERSES, reversing)):
        if jobs:
            risk = text.format(node=node, jobs=_format_jobs(jobs))
            warning = Finding(Severity.WARNING, risk, fix, override=REPLICATION)
            yield with_loss(warning, (_disk_at_risk(recovery, job.guest) for job in jobs))


def _disk_at_risk(recovery: Recovery, vmid: int) -> NewerDisk:
    """Describe the guest's disks on the dead node. They are recorded only once the guest has moved."""
    facts = recovery.facts
    resource = facts.model.resources.guests.get(vmid)
    disk = find_disk(facts.views.measures.newer_disks, vmid, recovery.node, resource.name if resource else "")
    replica_s = next((move.target.replica_s for move in recovery.moves if move.guest.id == vmid), None)
    lrm = facts.lrm_statuses.by_node.get(recovery.node) if facts.lrm_statuses else None
    return replace(disk, synced_s=disk.synced_s or replica_s, last_seen_s=disk.last_seen_s or (lrm.at_s if lrm else 0))


def _format_jobs(jobs: Iterable[ReplicationJob]) -> str:
    return ", ".join(job.id for job in jobs)


def _describe_starts(recovery: Recovery) -> Iterator[Finding]:
    resumed = []
    unlocked = []
    stopped = []
    for move in recovery.moves:
        if move.is_moved and move.starts:
            resumed.append(move.guest)
        if move.unlocks:
            unlocked.append(move.guest)
        if not (move.starts or move.is_locked or recovery.entry(move.guest).is_template):
            stopped.append(move.guest)

    if resumed:
        yield Finding(Severity.NOTE, RESUMES.format(guests=format_guests(resumed)))
    if unlocked:
        yield Finding(Severity.NOTE, UNLOCKS.format(guests=format_guests(unlocked)))
    yield from _describe_locked(recovery)
    if stopped:
        fix = None if recovery.args.start else CHOOSE_STARTS
        yield Finding(Severity.WARNING, STAYS_STOPPED.format(guests=format_guests(stopped)), fix)


def _describe_locked(recovery: Recovery) -> Iterator[Finding]:
    locked = [(move.guest, move.lock) for move in recovery.moves if move.is_locked]
    if locked:
        yield Finding(Severity.WARNING, LOCKED.format(guests=_details(locked)), CHECK_LOCKED)


def describe_backup_jobs(recovery: Recovery) -> Iterator[Finding]:
    jobs = recovery.facts.backups.jobs
    if jobs is None:
        yield Finding(Severity.NOTE, JOBS_NOT_CHECKED)
        return
    pinned = [job.id for job in jobs if job.node == recovery.node and job.is_enabled]
    if pinned:
        yield Finding(Severity.WARNING, PINNED_JOBS.format(node=recovery.node, jobs=", ".join(pinned)), REASSIGN_JOBS)


def describe_left(recovery: Recovery) -> Iterator[Finding]:
    """Name the guests that the command leaves on the node, and what to do with them."""
    if not recovery.has_work:
        yield from _describe_locked(recovery)
        if not recovery.facts.approved:
            yield from _describe_replication(recovery)
    yield from _describe_stranded(recovery)
    yield from _describe_managed(recovery)
    yield from _describe_unselected(recovery)
    yield from _describe_elsewhere(recovery)


def _describe_unselected(recovery: Recovery) -> Iterator[Finding]:
    unselected = []
    for guest in recovery.guests:
        is_selectable = guest.id in recovery.options and guest not in recovery.abandoned
        if is_selectable and not recovery.args.selects(guest.id):
            unselected.append(guest)
    if unselected:
        yield Finding(Severity.NOTE, NOT_SELECTED.format(node=recovery.node, guests=format_guests(unselected)))


def _describe_elsewhere(recovery: Recovery) -> Iterator[Finding]:
    """Name the listed guests that are on another node, unless this recovery put them there."""
    recovered_ids = {move.guest.id for move in recovery.moves}
    approved_targets = recovery.facts.approved.get(TARGETS)
    if isinstance(approved_targets, dict):
        recovered_ids.update(map(int, approved_targets))
    elsewhere = []
    for vmid in (*recovery.args.named_ids, *recovery.args.abandoned_ids):
        guest = recovery.facts.model.guest(vmid)
        if guest and guest.node != recovery.node and guest.id not in recovered_ids and guest not in recovery.abandoned:
            elsewhere.append((guest, guest.node))
    if elsewhere:
        yield Finding(Severity.NOTE, ELSEWHERE.format(node=recovery.node, guests=_details(elsewhere)))


def _describe_managed(recovery: Recovery) -> Iterator[Finding]:
    """Leave to HA only the guests that it is going to recover."""
    facts = recovery.facts
    node = recovery.node
    managed = [guest for guest in recovery.guests if recovery.is_ha(guest)]
    forecasts = recovery.ha_forecasts

    by_obstacle: dict[HaOutcome | None, list[Guest]] = {}
    old_volume_risks = []
    for guest in managed:
        obstacle = None
        if guest.sid in forecasts:
            forecast = forecasts[guest.sid]
            old_volume_risks.append((guest, forecast_old_volumes(facts, guest, forecast.candidates)))
            if forecast.outcome in _HA_OBSTACLES:
                obstacle = forecast.outcome
        by_obstacle.setdefault(obstacle, []).append(guest)

    for obstacle, guests in by_obstacle.items():
        if obstacle is None:
            command = recovery.impact_command("ha status")
            yield Finding(Severity.NOTE, LEFT_TO_HA.format(guests=format_guests(guests)), command=command)
        else:
            why, fix = _HA_OBSTACLES[obstacle]
            text = _NOT_BY_HA.format(guests=format_guests(guests), why=why)
            yield Finding(Severity.WARNING, text, fix.format(sid=guests[0].sid, node=node))
    yield from warn_of_old_volumes(node, old_volume_risks)
    old_volumes = {guest.id: guest.old_volumes for guest in find_recovered(facts, node)}
    yield from report_old_volumes(facts, node, old_volumes)


def _describe_stranded(recovery: Recovery) -> Iterator[Finding]:
    """Offer to abandon only guests whose disks are known to be lost."""
    lost = []
    detachable_ids = []
    for guest in recovery.stranded:
        options = recovery.options[guest.id]
        other_targets = _reachable_targets(recovery, guest)
        # `offer_replica_nodes` gives the next step for a replica on an offline node.
        has_offline_replica = any(
            node not in recovery.facts.online for node in recovery.facts.replicas.get(guest.id, {})
        )
        retry = None if has_offline_replica else TRY_AGAIN
        fix: Text | None = None
        if other_targets and recovery.args.to:
            fix = OTHER_TARGETS.format(nodes=", ".join(other_targets))
        elif options.partial and not recovery.args.detaches(guest.id):
            fix = retry if options.is_unknown else None
            detachable_ids.append(guest.id)
        elif options.is_unknown:
            fix = retry
        elif options.is_waiting:
            fix = _REPEAT
        elif options.has_data:
            fix = DATA_SURVIVES
        else:
            lost.append(guest)
        yield Finding(Severity.WARNING, _explain_stranded(recovery, guest), fix)
    if detachable_ids:
        yield _offer_detach(recovery, detachable_ids)
    yield from offer_abandoning(recovery, lost)


def _reachable_targets(recovery: Recovery, guest: Guest) -> list[str]:
    """Return the nodes that could take the guest without --to."""
    options = recovery.options[guest.id]
    offered = options.targets
    if not offered and recovery.args.detaches(guest.id):
        offered = options.partial
    return [target.node for target in offered if target.node in recovery.hosts]


def _explain_stranded(recovery: Recovery, guest: Guest) -> Text:
    surviving = recovery.options[guest.id].surviving
    why = join_texts(recovery.reasons(guest)[:_MAX_REASONS], "; ")
    template = _PARTLY_LOST if surviving else STRANDED
    text = template.format(guest=guest.label, why=why, backup=_last_backup(recovery, guest), disks=", ".join(surviving))
    return text.with_code(STRANDED.code)


def _offer_detach(recovery: Recovery, vmids: Sequence[int]) -> Finding:
    all_ids = set(vmids)
    if recovery.args.detach_missing:
        all_ids.update(recovery.args.detach_missing.ids)
    detach_missing = GuestIds(",".join(map(str, sorted(all_ids))))
    command = format_line("recover", replace(recovery.args_keeping_data, detach_missing=detach_missing))
    return Finding(Severity.NOTE, _CAN_DETACH.format(ids=", ".join(map(str, vmids))), suggest(command))


def _last_backup(recovery: Recovery, guest: Guest) -> Text:
    facts = recovery.facts.backups
    latest = recovery.backup_of(guest)
    if latest.backup is None:
        return BACKUP_UNKNOWN.format(why=latest.unknown) if latest.unknown else NO_BACKUP
    text = PARTIAL_BACKUP if latest.excluded_disks else BACKUP
    age = format_age(facts.now_s - latest.backup.at_s)
    return text.format(age=age, storage=latest.backup.storage, disks=", ".join(latest.excluded_disks))


def describe_unstarted(recovery: Recovery) -> Iterator[Finding]:
    """Warn of guests that were moved but not started, now that the node is back."""
    if recovery.unstarted:
        guests = _details((guest, guest.node) for guest in recovery.unstarted)
        text = UNSTARTED.format(node=recovery.node, guests=guests)
        yield Finding(Severity.WARNING, text, REBOOT_FIRST.format(node=recovery.node))


def configs_kept(recovery: Recovery) -> Text:
    return CONFIGS_KEPT.format(folder=f"{NODES_DIR}/{recovery.node}", suffix=ABANDONED_SUFFIX)


def originals_kept(recovery: Recovery) -> Text:
    return _ORIGINALS_KEPT.format(folder=f"{NODES_DIR}/{recovery.node}", suffix=ORIGINAL)


def _details(guests: Iterable[tuple[Guest, Text | str]]) -> Text:
    return join_texts((DETAIL.format(guest=guest.label, why=detail) for guest, detail in guests), ", ")


REPLICA = Text("{guest} on {target} (synced {age})")
FROM_REPLICA = Text(
    "These guests are recovered without their changes since the last replication: {guests}",
    code="recover.from-replica",
    traits=FindingTrait.LOSES_DATA,
)
REVERSES = Text(
    "If {node} returns, replication reverses and overwrites its newer data. Jobs: {jobs}",
    code="recover.replication-reverses",
    traits=FindingTrait.LOSES_DATA,
)
KEEP_DATA = Text("To keep that data, request this instead: {command}")
DISABLES = Text(
    "The plan disables these replication jobs, so that they cannot overwrite or delete the disks on {node}: {jobs}",
    code="recover.disables-replication",
)
KEEP_DISABLED = Text(
    "{node} holds the writes since the last sync. Resuming a job overwrites them, and so does a migration to {node}, "
    "also by HA"
)
_DETACHES = Text(
    "These guests are recovered without these disks, which their new node lacks: {guests}",
    code="recover.detaches",
    traits=FindingTrait.LOSES_DATA,
)
_LOSES_FIRMWARE_STATE = Text(
    "These VMs lose their EFI variables or TPM keys. They may not boot, or may ask for a disk's recovery key: {guests}",
    code="recover.loses-firmware-state",
    traits=FindingTrait.LOSES_DATA,
)
_ORIGINALS_KEPT = Text("No disk is deleted. The original configs stay under {folder} as ID.conf{suffix}")
_CAVEATS = Text("Check these replicas before approving: {guests}", code="recover.replica-caveat")
_LEFT_BEHIND = Text(
    "The configs of these guests refer to volumes that have no replica. The guests start, but their replication and "
    "migration fail: {guests}",
    code="recover.volumes-left-behind",
)
_REMOVE_REFERENCES = Text(
    "These volumes exist only on the dead node. To give one up after the recovery, remove that unused disk, or delete "
    "its snapshot with qm delsnapshot ID NAME --force (containers: pct)"
)
_ABANDONS_COPY = Text(
    "Other nodes have, or may have, disks of these guests that are newer than a backup: {guests}",
    code="recover.abandons-copy",
    traits=FindingTrait.LOSES_DATA,
)
_SEE_IMPACT = Text("To see what survives: {suggestion}").suggest("impact {node}")
ID_IS_FREE = Text(
    "Proxmox VE may give an abandoned ID to the next new guest. That guest inherits its permissions and firewall "
    "rules, and its backups prune those of the abandoned guest",
    code="recover.id-reusable",
)
PROTECT_BACKUPS = Text("Restore the guests at once, or mark their backups as protected")
_NOT_BY_HA = Text("HA will not recover {guests}: {why}", code="recover.not-recovered-by-ha")
_RELEASE = Text("For each, run {suggestion}, then recover again").suggest("ha set {sid} --state ignored")
_HA_OBSTACLES = {
    HaOutcome.ERROR: (
        Text("the resource is in the error state"),
        Text("For each, run `ha set {sid} --state stopped`. HA then moves the guest without starting it"),
    ),
    HaOutcome.DISABLED: (
        Text("the resource is disabled"),
        Text("For each, run {suggestion}. HA then moves the guest without starting it").suggest(
            "ha set {sid} --state stopped"
        ),
    ),
    HaOutcome.FROZEN: (Text("the resource is frozen"), _RELEASE),
    HaOutcome.MAINTENANCE: (Text("the resource is stopped on a node in maintenance"), _RELEASE),
    HaOutcome.STUCK: (Text("no node is eligible"), Text("Allow another node in the guest's HA rule or group")),
    HaOutcome.DISARMED: (
        Text("HA is disarmed"),
        Text("Confirm that {node} is powered off, then: {suggestion}").suggest("ha arm"),
    ),
    HaOutcome.NO_MASTER: (Text("HA has no active master"), Text("Check {suggestion}").suggest("ha status")),
}
BEING_REMOVED = Text(
    "If {node} returns, these jobs may delete the guests' disks there, because they are marked for removal: {jobs}",
    code="recover.job-being-removed",
    traits=FindingTrait.LOSES_DATA,
)
MAY_FAIL = Text("These guests may fail to start: {guests}", code="recover.may-fail")
RESUMES = Text("An earlier run moved these guests, so only their start remains: {guests}", code="recover.resumes")
UNLOCKS = Text(
    "The plan clears the lock of an interrupted backup: {guests}", code="recover.unlocks", traits=FindingTrait.CAUTION
)
LOCKED = Text("These guests are locked by an interrupted operation and stay stopped: {guests}", code="recover.locked")
CHECK_LOCKED = Text("Check their disks and tasks in Proxmox VE before you unlock them").with_web_link()
STAYS_STOPPED = Text("These guests move but stay stopped: {guests}", code="recover.stays-stopped")
CHOOSE_STARTS = Text("Only guests with onboot start by default. To start others, use --start all or --start ID,ID")
IGNORED = Text(
    "HA ignores these resources, so they move like other guests and stay ignored: {guests}", code="recover.ha-ignored"
)
ABANDONS = Text(
    "These guests disappear from the cluster. A restore loses everything written since the last backup: {guests}",
    code="recover.abandons",
    traits=FindingTrait.LOSES_DATA,
)
CONFIGS_KEPT = Text("No disk is deleted. The configs stay under {folder} as ID.conf{suffix}")
PINNED_JOBS = Text(
    "These backup jobs run only on {node}, so they skip the recovered guests: {jobs}", code="recover.pinned-backup-jobs"
)
REASSIGN_JOBS = Text("Select another node, or all, in Datacenter → Backup")
JOBS_NOT_CHECKED = Text("The backup jobs could not be read", code="recover.backup-jobs-not-checked")
LEFT_TO_HA = Text("These guests are left to HA: {guests}", code="recover.left-to-ha")
NOT_SELECTED = Text(
    "These guests were not selected and stay on {node}: {guests}",
    code="recover.not-selected",
    traits=FindingTrait.CAUTION,
)
ELSEWHERE = Text("These guests are not on {node}, so they are left alone: {guests}", code="recover.elsewhere")
STRANDED = Text(
    "{guest} cannot be recovered: {why}. Last backup: {backup}", code="recover.stranded", traits=FindingTrait.DOWNTIME
)
_PARTLY_LOST = Text("{guest} has lost disks: {why}. Surviving: {disks}. Last backup: {backup}")
_CAN_DETACH = Text("These guests can be recovered without their lost disks: {ids}", code="recover.can-detach")
_REPEAT = Text("Its disks survive. Run this command again afterwards")
BACKUP = Text("{age}, on {storage}")
PARTIAL_BACKUP = Text("{age}, on {storage}, without {disks}")
NO_BACKUP, BACKUP_UNKNOWN = Text("no backup found"), Text("unknown ({why})")
OTHER_TARGETS = Text("Without --to, it can go to {nodes}")
TRY_AGAIN = Text("Its disks may survive where the bot could not look. Fix that error, then repeat this command")
DATA_SURVIVES = Text("Its disks survive. Remove the obstacle and try again")
UNSTARTED = Text("These guests were moved off {node} but not started: {guests}", code="recover.moved-not-started")
REBOOT_FIRST = Text(
    "{node} may still run them without listing them. Reboot it first, then start each with `guest start`"
)
