"""The result of `guest backup`. A guest is done only if the storage lists a backup from its task."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.actions.guest import checks
from bot.actions.guest._lists.parts import approved_guests
from bot.actions.guest.backup.facts import Args, Facts, NodeBackup, plan_backups
from bot.actions.guest.backup.reads import BackupArchive
from bot.actions.guest.facts import Selected
from bot.cluster.backups.running import TASKS_KEY
from bot.cluster.placement.messages import format_gib
from bot.core.action import Finding, Json, Report, Severity
from bot.core.i18n import Text, join_texts


def report(args: Args, _before: Facts, after: Facts) -> Report:
    tasks: Any = after.approved.get(TASKS_KEY, {})
    done, findings = [], []
    rows: list[Json] = []
    for backup in plan_backups(args, after):
        task = tasks.get(backup.node)
        for guest in backup.guests:
            archive = _find_archive(backup, guest, task) if task else None
            row: dict[str, Json] = {"vmid": guest.id, "node": backup.node, "storage": backup.storage_id}
            rows.append({**row, "done": bool(archive), "upid": task["upid"] if task else None})
            if archive:
                done.append(
                    _ARCHIVE.format(guest=guest.label, storage=backup.storage_id, size=format_gib(archive.size))
                )
            else:
                findings += [_explain(backup, guest, task), *_check_leftovers(guest, task)]

    total = len(approved_guests(after) if after.approved else rows)
    data = {"guests": rows}
    done_text = _DONE.format(guests=join_texts(done, ", "))
    if len(done) == total:
        return Report(Severity.GOOD, done_text, data=data)
    if len(rows) < total:
        findings.append(Finding(Severity.BAD, _GONE.format(n=total - len(rows))))
    level = Severity.BAD if any(finding.level is Severity.BAD for finding in findings) else Severity.UNKNOWN
    if done:
        findings.append(Finding(Severity.NOTE, done_text.with_code("guest.backup-partly-done")))
    return Report(level, _INCOMPLETE.format(done=len(done), total=total), findings=tuple(findings), data=data)


def failure_report(args: Args, _before: Facts, after: Facts, number: int) -> Report:
    """Report on a start that failed before any other, or whose outcome is unknown."""
    nodes = [backup.node for backup in plan_backups(args, after)][: number + 1]
    return Report(Severity.WARNING, _NOT_FOLLOWED.format(nodes=", ".join(nodes)), next=(_SEE_TASKS,))


def _find_error(guest: Selected, task: dict[str, Any]) -> str:
    match = re.search(rf"^ERROR: Backup of VM {guest.id} failed - (.*)", task["output"], re.MULTILINE)
    return match[1] if match else ""


def _find_archive(backup: NodeBackup, guest: Selected, task: dict[str, Any]) -> BackupArchive | None:
    """Compare times of the node's own clock. A job may have run since, so the notes or the log must agree."""
    if backup.archives is None or not task["upid"]:
        return None
    started_s = int(task["upid"].split(":")[4], 16)
    is_logged = f"Finished Backup of VM {guest.id} " in task["output"]
    newer = (archive for archive in reversed(backup.archives.of(guest.entry)) if archive.at_s >= started_s)
    return next((archive for archive in newer if archive.is_manual or is_logged), None)


def _explain(backup: NodeBackup, guest: Selected, task: dict[str, Any] | None) -> Finding:
    values = {"guest": guest.label, "node": backup.node, "storage": backup.storage_id}
    see_tasks = f"tasks {backup.node}"
    if task is None:
        return Finding(Severity.BAD, _NOT_STARTED.format(**values))
    if error := _find_error(guest, task):
        return checks.offer(Finding(Severity.BAD, _FAILED.format(**values, why=error)), see_tasks)
    if not task["has_ended"]:
        return checks.offer(Finding(Severity.UNKNOWN, _MAY_RUN.format(**values)), see_tasks)
    if backup.archives is None:
        why = backup.facts.archives.errors.get(backup.node, _NOT_ASKED)
        return checks.offer(Finding(Severity.UNKNOWN, _NOT_VERIFIED.format(**values, why=why)), "backups")
    return checks.offer(Finding(Severity.BAD, _MISSING.format(**values)), see_tasks)


def _check_leftovers(guest: Selected, task: dict[str, Any] | None) -> Iterator[Finding]:
    if task and task["has_ended"]:
        yield from (replace(finding, level=Severity.WARNING, blocks=False) for finding in checks.check_lock(guest))


_ARCHIVE = Text("{guest} to {storage} ({size})")
_DONE = Text("Backed up {guests}")
_INCOMPLETE = Text("{done} of {total} {total:guest|guests} backed up")
_GONE = Text("{n} of the guests no longer {n:exists|exist}", code="guest.backup-guest-gone")
_NOT_STARTED = Text("The backup of {guest} was not started on {node}", code="guest.backup-not-started")
_FAILED = Text("The backup of {guest} failed: {why}", code="guest.backup-failed")
_MAY_RUN = Text("The bot did not see the task on {node} end. It may still back up {guest}", code="guest.backup-may-run")
_NOT_ASKED = Text("its node or the storage is not available")
_NOT_VERIFIED = Text("Cannot look for the backup of {guest} on {storage}: {why}", code="guest.backup-not-verified")
_MISSING = Text("Storage {storage} has no new backup of {guest}", code="guest.backup-missing")
_NOT_FOLLOWED = Text("The bot has seen no new backup, and follows no task on {nodes}")
_SEE_TASKS = Text("To see whether one ran: {suggestion}").suggest("tasks")
