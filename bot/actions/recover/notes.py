"""What approvers are told about the guests: where they go, what they lose, and which stay behind."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from bot.actions.recover.recovery import Move, Recovery
from bot.actions.recover.scripts import ABANDONED
from bot.cluster.backups.latest import latest_backup
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.messages import DETAIL, format_guests
from bot.cluster.pve.guest_config import NODES_DIR
from bot.core.action import Finding, Severity
from bot.core.ages import format_age
from bot.core.i18n import Text, join_texts
from bot.core.introspect import format_command

_MAX_REASONS = 3


def describe_moves(recovery: Recovery) -> Iterator[Finding]:
    moving = [move for move in recovery.moves if not move.is_moved]
    if ages := [_replica_age(recovery, move, at_s) for move in moving if (at_s := move.target.replica_s)]:
        yield Finding(Severity.WARNING, FROM_REPLICA.format(guests=join_texts(ages, ", ")))
    yield from _describe_replication(recovery, moving)
    if risky := [(move.guest, join_texts(move.target.risks, "; ")) for move in moving if move.target.risks]:
        yield Finding(Severity.WARNING, MAY_FAIL.format(guests=_details(risky)))
    yield from _describe_starts(recovery)
    if ignored := [move.guest for move in moving if move.guest.is_in_ha]:
        yield Finding(Severity.NOTE, IGNORED.format(guests=format_guests(ignored)))
    if recovery.abandoned:
        guests = _details((guest, _last_backup(recovery, guest)) for guest in recovery.abandoned)
        yield Finding(Severity.WARNING, ABANDONS.format(guests=guests), configs_kept(recovery))
    yield from describe_backup_jobs(recovery)


def _replica_age(recovery: Recovery, move: Move, at_s: int) -> Text:
    age = format_age(recovery.facts.snapshots.by_node[move.target.node].asked_at_s - at_s)
    return REPLICA.format(guest=move.guest.label, target=move.target.node, age=age)


def _describe_replication(recovery: Recovery, moving: Sequence[Move]) -> Iterator[Finding]:
    node, jobs = recovery.node, [job for move in moving for job in recovery.reversed_jobs(move)]
    if doomed := [job.id for job in jobs if job.is_being_removed]:  # such a job runs even if it is disabled
        yield Finding(Severity.WARNING, BEING_REMOVED.format(node=node, jobs=", ".join(doomed)))
    enabled = ", ".join(job.id for job in jobs if job.is_enabled and not job.is_being_removed)
    if enabled and recovery.args.disable_replication:
        yield Finding(Severity.NOTE, DISABLES.format(node=node, jobs=enabled))
    elif enabled:
        command = format_command("recover", replace(recovery.args, disable_replication=True))
        yield Finding(Severity.WARNING, REVERSES.format(node=node, jobs=enabled), KEEP_DATA.format(command=command))


def _describe_starts(recovery: Recovery) -> Iterator[Finding]:
    moves = recovery.moves
    if resumed := [move.guest for move in moves if move.is_moved and move.starts]:
        yield Finding(Severity.NOTE, RESUMES.format(guests=format_guests(resumed)))
    if unlocked := [move.guest for move in moves if move.unlocks]:
        yield Finding(Severity.NOTE, UNLOCKS.format(guests=format_guests(unlocked)))
    yield from _describe_locked(recovery)
    idle = (move.guest for move in moves if not (move.starts or move.is_locked))
    if stopped := [guest for guest in idle if not recovery.entry(guest).is_template]:
        fix = None if recovery.args.start else CHOOSE_STARTS
        yield Finding(Severity.WARNING, STAYS_STOPPED.format(guests=format_guests(stopped)), fix)


def _describe_locked(recovery: Recovery) -> Iterator[Finding]:
    if locked := [(move.guest, move.lock) for move in recovery.moves if move.is_locked]:
        yield Finding(Severity.WARNING, LOCKED.format(guests=_details(locked)), CHECK_LOCKED)


def describe_backup_jobs(recovery: Recovery) -> Iterator[Finding]:
    backups = recovery.facts.backups
    if backups.jobs is None:
        yield Finding(Severity.NOTE, JOBS_NOT_CHECKED)
    elif pinned := [job.id for job in backups.jobs if job.node == recovery.node and job.is_enabled]:
        yield Finding(Severity.WARNING, PINNED_JOBS.format(node=recovery.node, jobs=", ".join(pinned)), REASSIGN_JOBS)


def describe_left(recovery: Recovery) -> Iterator[Finding]:
    """Name the guests that the command leaves on the node, and what to do with them."""
    node, args = recovery.node, recovery.args
    if not recovery.has_work:
        yield from _describe_locked(recovery)
    yield from _describe_stranded(recovery)
    if managed := [guest for guest in recovery.guests if recovery.is_ha(guest)]:
        yield Finding(Severity.NOTE, LEFT_TO_HA.format(guests=format_guests(managed)), command=f"impact {node}")
    others = (guest for guest in recovery.guests if guest.id in recovery.options and guest not in recovery.abandoned)
    if skipped := [guest for guest in others if not args.selects(guest.id)]:
        yield Finding(Severity.NOTE, NOT_SELECTED.format(node=node, guests=format_guests(skipped)))
    elsewhere = filter(None, map(recovery.facts.model.guest, (*args.named_ids, *args.abandoned_ids)))
    handled = {move.guest.id for move in recovery.moves}
    if gone := [(guest, guest.node) for guest in elsewhere if guest.node != node and guest.id not in handled]:
        yield Finding(Severity.NOTE, ELSEWHERE.format(node=node, guests=_details(gone)))


def _describe_stranded(recovery: Recovery) -> Iterator[Finding]:
    """Offer to abandon only the guests whose disks are known to be lost."""
    node, lost = recovery.node, []
    for guest in recovery.stranded:
        options, why = recovery.options[guest.id], join_texts(recovery.reasons(guest)[:_MAX_REASONS], "; ")
        text = STRANDED.format(guest=guest.label, why=why, backup=_last_backup(recovery, guest))
        others = ", ".join(target.node for target in options.targets if target.node in recovery.hosts)
        if others and recovery.args.to:
            yield Finding(Severity.WARNING, text, OTHER_TARGETS.format(nodes=others))
        elif options.is_unknown:
            yield Finding(Severity.WARNING, text, TRY_AGAIN)
        else:
            yield Finding(Severity.WARNING, text, DATA_SURVIVES if options.has_data else None)
            lost += [] if options.has_data or guest.id in recovery.facts.protected else [str(guest.id)]
    if lost:
        ids = ",".join(lost)
        yield Finding(Severity.NOTE, REPAIR_OR_RESTORE.format(node=node), GIVE_UP.format(node=node, ids=ids))


def _last_backup(recovery: Recovery, guest: Guest) -> Text:
    facts = recovery.facts.backups
    latest = latest_backup(facts, guest.id, lost=recovery.node)
    if latest.backup is None:
        return BACKUP_UNKNOWN.format(why=latest.unknown) if latest.unknown else NO_BACKUP
    text = PARTIAL_BACKUP if latest.excluded_disks else BACKUP
    age = format_age(facts.now_s - latest.backup.at_s)
    return text.format(age=age, storage=latest.backup.storage, disks=", ".join(latest.excluded_disks))


def describe_unstarted(recovery: Recovery) -> Iterator[Finding]:
    """Warn of guests that were moved but not started, now that the node is back."""
    if recovery.unstarted:
        text = UNSTARTED.format(node=recovery.node, guests=_details((one, one.node) for one in recovery.unstarted))
        yield Finding(Severity.WARNING, text, REBOOT_FIRST.format(node=recovery.node))


def configs_kept(recovery: Recovery) -> Text:
    return CONFIGS_KEPT.format(folder=f"{NODES_DIR}/{recovery.node}", suffix=ABANDONED)


def _details(found: Iterable[tuple[Guest, Text | str]]) -> Text:
    return join_texts((DETAIL.format(guest=guest.label, why=why) for guest, why in found), ", ")


REPLICA = Text("{guest} on {target} (synced {age})")
FROM_REPLICA = Text("Changes since the last replication are lost: {guests}", code="recover.from-replica")
REVERSES = Text(
    "If {node} returns, replication reverses and overwrites its newer data. Jobs: {jobs}",
    code="recover.replication-reverses",
)
KEEP_DATA = Text("To keep that data, request this instead: {command}")
DISABLES = Text(
    "The plan disables replication to {node}, which keeps its newer data until you enable the jobs again: {jobs}",
    code="recover.disables-replication",
)
BEING_REMOVED = Text(
    "If {node} returns, these jobs may delete the guests' disks there, because they are marked for removal: {jobs}",
    code="recover.job-being-removed",
)
MAY_FAIL = Text("These guests may fail to start: {guests}", code="recover.may-fail")
RESUMES = Text("An earlier run moved these guests, so only their start remains: {guests}", code="recover.resumes")
UNLOCKS = Text("The plan clears the lock of an interrupted backup: {guests}", code="recover.unlocks")
LOCKED = Text("These guests are locked by an interrupted operation and stay stopped: {guests}", code="recover.locked")
CHECK_LOCKED = Text("Check their disks and tasks in Proxmox VE before you unlock them")
STAYS_STOPPED = Text("These guests move but stay stopped: {guests}", code="recover.stays-stopped")
CHOOSE_STARTS = Text("Only guests with onboot start by default. To start others, use --start all or --start ID,ID")
IGNORED = Text(
    "HA ignores these resources, so they move like other guests and stay ignored: {guests}", code="recover.ha-ignored"
)
ABANDONS = Text("These guests disappear from the cluster: {guests}", code="recover.abandons")
CONFIGS_KEPT = Text("No disk is deleted. The configs stay under {folder} as ID.conf{suffix}")
PINNED_JOBS = Text(
    "These backup jobs run only on {node}, so they skip the recovered guests: {jobs}", code="recover.pinned-backup-jobs"
)
REASSIGN_JOBS = Text("Select another node, or all, in Datacenter → Backup")
JOBS_NOT_CHECKED = Text("The backup jobs could not be read", code="recover.backup-jobs-not-checked")
LEFT_TO_HA = Text("These guests are left to HA: {guests}", code="recover.left-to-ha")
NOT_SELECTED = Text("These guests were not selected and stay on {node}: {guests}", code="recover.not-selected")
ELSEWHERE = Text("These guests are not on {node}, so they are left alone: {guests}", code="recover.elsewhere")
STRANDED = Text("{guest} cannot be recovered: {why}. Last backup: {backup}", code="recover.stranded")
BACKUP = Text("{age}, on {storage}")
PARTIAL_BACKUP = Text("{age}, on {storage}, without {disks}")
NO_BACKUP, BACKUP_UNKNOWN = Text("no backup found"), Text("unknown ({why})")
OTHER_TARGETS = Text("Without --to, it can go to {nodes}")
TRY_AGAIN = Text("A read failed, so a copy may exist. Try again")
DATA_SURVIVES = Text("Its disks survive. Remove the obstacle and try again, or give it up with --abandon")
REPAIR_OR_RESTORE = Text(
    "Guests without a copy come back if you repair {node}. It cannot be removed while it has guests",
    code="recover.repair-or-restore",
)
GIVE_UP = Text(
    "To give them up and free their IDs for a restore in Proxmox VE: /pve-cluster recover {node} --abandon {ids}"
)
UNSTARTED = Text("These guests were moved off {node} but not started: {guests}", code="recover.moved-not-started")
REBOOT_FIRST = Text(
    "{node} may still run them without listing them. Reboot it first, then start each with `guest start`"
)
