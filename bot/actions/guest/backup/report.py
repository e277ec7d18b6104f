"""The result of `guest backup`. A guest is done if its task has finished it, unless the storage lacks the archive."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.guest import checks
from bot.actions.guest.backup.facts import Args, Facts, NodeBackup, plan_backups
from bot.actions.guest.backup.hooks import describe_skipped
from bot.actions.guest.backup.reads import BackupArchive
from bot.actions.guest.emergencies import name_emergencies
from bot.actions.guest.facts import Selected
from bot.actions.guest.side_effects import with_side_effects
from bot.cluster.backups.running import BackupTask
from bot.cluster.changes.approved_guests import ApprovedGuest, ApprovedGuests
from bot.cluster.node_verdict import POWER_STATEMENTS
from bot.cluster.pve.guests.freeze import check_freeze
from bot.cluster.pve.tasks.history import BACKUP, TaskEntry
from bot.cluster.pve.tasks.names import log_command
from bot.core.action import Finding, Json, Report, Severity
from bot.core.bmc import Power
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text, join_texts
from bot.core.run_result import STOPPED_KEY, worst_level
from bot.core.wording.sizes import format_bytes


def report(args: Args, _before: Facts, after: Facts) -> Report:
    approved = ApprovedGuests.from_stored(after.approved)
    done, freezes, unconfirmed, stopped = [], [], [], []
    backed_up: list[Selected] = []
    findings: list[Finding] = []
    rows: list[dict[str, Json]] = []
    for backup in plan_backups(args, after):
        task = approved.backup_tasks.get(backup.node)
        for guest in backup.guests:
            archive = _find_archive(backup, guest, task) if task else None
            is_unlisted = backup.archives is None and task is not None and task.has_finished(guest.id)
            row: dict[str, Json] = {"vmid": guest.id, "node": backup.node, "storage": backup.storage_id}
            rows.append({**row, "done": bool(archive) or is_unlisted, "upid": task.upid if task else None})
            if archive:
                template = _PROTECTED_ARCHIVE if archive.is_protected else _ARCHIVE
                size = format_bytes(archive.size)
                done.append(template.format(guest=guest.label, storage=backup.storage_id, size=size))
                backed_up.append(guest)
            elif is_unlisted:
                done.append(_UNLISTED_ARCHIVE.format(guest=guest.label, storage=backup.storage_id))
                unconfirmed.append(_warn_of_unlisted(backup, guest))
                backed_up.append(guest)
            elif backup.node in approved.stopped_nodes and (task is None or task.was_interrupted(guest.id)):
                stopped.append(guest.label)
                findings += _check_leftovers(guest, task)
            else:
                findings += [_explain(backup, guest, task), *_check_leftovers(guest, task)]
            if task and task.has_ended:
                freezes += check_freeze(task.output, guest.entry, has_copy=task.has_finished(guest.id))

    total = len(approved.guests or rows)
    existing = {(row["node"], row["vmid"]) for row in rows}
    gone = [guest for guest in approved.guests if (guest.node, guest.vmid) not in existing]
    finished = [guest for guest in gone if _was_finished(guest, approved)]
    done += (_UNLISTED_ARCHIVE.format(guest=str(guest.vmid), storage=guest.backup_storage) for guest in finished)
    if len(finished) < len(gone):
        findings.append(Finding(Severity.BAD, _GONE.format(n=len(gone))))
    elif gone:
        unconfirmed.append(Finding(Severity.WARNING, _GONE.format(n=len(gone))))
    side_effects = [
        *freezes,
        *unconfirmed,
        *describe_skipped(after.approved, backed_up),
        *name_emergencies(approved.guests),
    ]
    if not stopped:
        return replace(with_side_effects(_conclude(done, total, findings), side_effects), data={"guests": [*rows]})
    return replace(
        _conclude_stop(done, stopped, [*side_effects, *findings]), data={"guests": [*rows], STOPPED_KEY: True}
    )


def _was_finished(guest: ApprovedGuest, approved: ApprovedGuests) -> bool:
    task = approved.backup_tasks.get(guest.node)
    return task is not None and task.has_finished(guest.vmid)


def _warn_of_unlisted(backup: NodeBackup, guest: Selected) -> Finding:
    why = backup.facts.archives.errors.get(backup.node, _NOT_ASKED)
    text = _NOT_VERIFIED.format(guest=guest.label, storage=backup.storage_id, why=why)
    return checks.offer(Finding(Severity.WARNING, text), "backups")


def _conclude_stop(done: Sequence[Text], stopped: Sequence[str], findings: Sequence[Finding]) -> Report:
    """Report a deliberate stop as a note, unless something else went wrong."""
    sentences = [_DONE.format(guests=join_texts(done, ", "))] if done else []
    sentences.append(_STOPPED.format(guests=", ".join(stopped), n=len(stopped)))
    level = worst_level(Severity.NOTE, *(finding.level for finding in findings))
    return Report(level, join_texts(sentences, ". "), findings=tuple(findings))


def _conclude(done: Sequence[Text], total: int, findings: Sequence[Finding]) -> Report:
    done_text = _DONE.format(guests=join_texts(done, ", "))
    if len(done) == total:
        return Report(Severity.GOOD, done_text, is_final=True)
    unknown = sum(finding.level is Severity.UNKNOWN for finding in findings)
    failed = total - len(done) - unknown
    if not unknown:
        headline = _INCOMPLETE.format(done=len(done), total=total)
    elif failed:
        headline = _FAILED_AND_UNVERIFIED.format(failed=failed, total=total, n=unknown)
    else:
        headline = _UNVERIFIED.format(n=unknown)
    notes = [Finding(Severity.NOTE, done_text.with_code(_PARTLY_DONE_CODE))] if done else []
    return Report(Severity.BAD if failed else Severity.UNKNOWN, headline, findings=(*findings, *notes))


def failure_report(args: Args, _before: Facts, after: Facts, number: int) -> Report:
    """Report on a start that failed before any other, or whose outcome is unknown."""
    nodes = [backup.node for backup in plan_backups(args, after)][: number + 1]
    return Report(Severity.WARNING, _NOT_FOLLOWED.format(nodes=", ".join(nodes)), next=(_SEE_TASKS,))


def _find_archive(backup: NodeBackup, guest: Selected, task: BackupTask) -> BackupArchive | None:
    """Return the archive that the task's log names. A job or another request may have made others since."""
    if backup.archives is None or not (task.upid and task.has_finished(guest.id)):
        return None
    archives = backup.archives.of(guest.entry)
    if archive_s := task.archive_s(guest.id):
        return next((archive for archive in archives if archive.at_s == archive_s), None)
    # A third-party backup provider names its archives as it likes, and a plan of 0.9.0 does not report the name.
    newer = (archive for archive in archives if archive.at_s >= task.started_s)
    return min(newer, key=lambda archive: (not archive.is_manual, archive.at_s), default=None)


def _explain(backup: NodeBackup, guest: Selected, task: BackupTask | None) -> Finding:
    values = {"guest": guest.label, "node": backup.node, "storage": backup.storage_id}
    if task is None:
        return Finding(Severity.BAD, _NOT_STARTED.format(**values))
    see_tasks = f"tasks {backup.node}"
    see_log = log_command(TaskEntry(task.upid, backup.node, BACKUP, "", "", 0)) if task.upid else see_tasks
    if error := task.error(guest.id):
        return checks.offer(Finding(Severity.BAD, _FAILED.format(**values, why=error)), see_log)
    if not task.has_ended:
        text, command = (_MAY_RUN, see_tasks) if guest.node == backup.node else (_NODE_LOST, "backups")
        if task.has_lost_power:
            is_off = POWER_STATEMENTS[Power.OFF].format(node=backup.node)
            text, command = _POWER_LOST.format(is_off=is_off).with_code(_NODE_LOST.code), "backups"
        return checks.offer(Finding(Severity.UNKNOWN, text.format(**values)), command)
    if not task.has_finished(guest.id):
        text = _TASK_FAILED.format(**values, why=task.own_error) if task.own_error else _UNFINISHED.format(**values)
        return checks.offer(Finding(Severity.BAD, text.with_code(_MISSING.code)), see_log)
    return checks.offer(Finding(Severity.BAD, _MISSING.format(**values)), see_tasks)


def _check_leftovers(guest: Selected, task: BackupTask | None) -> Iterator[Finding]:
    if task and task.has_ended:
        yield from (replace(finding, level=Severity.WARNING, blocks=False) for finding in checks.check_lock(guest))


_PARTLY_DONE_CODE = "guest.backup-partly-done"
declare_traits(_PARTLY_DONE_CODE, FindingTrait.SHOWN_TO_DELEGATES)
_ARCHIVE = Text("{guest} to {storage} ({size})")
_PROTECTED_ARCHIVE = Text("{guest} to {storage} ({size}, protected)")
_UNLISTED_ARCHIVE = Text("{guest} to {storage}")
_DONE = Text("Backed up {guests}")
_STOPPED = Text("{guests} {n:is|are} not backed up")
_INCOMPLETE = Text("{done} of {total} {total:guest|guests} backed up")
_UNVERIFIED = Text("Cannot verify the backup of {n} {n:guest|guests}")
_FAILED_AND_UNVERIFIED = Text("{failed} of {total} guests not backed up, and {n} not verified")
_UNFINISHED = Text("The task on {node} ended before it had backed up {guest}")
_TASK_FAILED = Text("The task on {node} failed before it had backed up {guest}: {why}")
_NODE_LOST = Text(
    "{node} stopped answering during the backup, and {guest} has left it. Do not rely on this backup",
    code="guest.backup-node-lost",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_POWER_LOST = Text("{is_off}. Do not rely on this backup of {guest}")
_GONE = Text(
    "{n} of the guests no longer {n:exists|exist}",
    code="guest.backup-guest-gone",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_STARTED = Text(
    "The backup of {guest} was not started on {node}",
    code="guest.backup-not-started",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_FAILED = Text(
    "The backup of {guest} failed: {why}", code="guest.backup-failed", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_MAY_RUN = Text(
    "The bot did not see the task on {node} end. It may still back up {guest}",
    code="guest.backup-may-run",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_ASKED = Text("its node or the storage is not available")
_NOT_VERIFIED = for_delegates(
    Text(
        "vzdump finished the backup of {guest}, but {storage} could not be listed to confirm it: {why}",
        code="guest.backup-not-verified",
    ),
    Text("vzdump finished the backup, but its storage could not be listed to confirm it"),
)
_MISSING = Text(
    "Storage {storage} does not list the backup that this task made of {guest}",
    code="guest.backup-missing",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_FOLLOWED = Text("The bot has seen no new backup, and follows no task on {nodes}")
_SEE_TASKS = Text("To see whether one ran: {suggestion}").suggest("tasks")
