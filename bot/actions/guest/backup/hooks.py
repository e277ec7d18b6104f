"""The hook scripts that a guest's usual backup runs, and a manual one does not.

vzdump runs one script: the job's, or else that of vzdump.conf. `--script ''` overrides both (pve-manager 9.3.1,
VZDump.pm: new). Such a script may be what makes a copy consistent, for example by quiescing a database.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from bot.actions.guest.backup.facts import NodeBackup
from bot.actions.guest.backup.job_settings import source_jobs
from bot.actions.guest.facts import Selected
from bot.core.action import Finding, Json, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

_KEY = "skipped_hooks"


def _find_skipped(backups: Sequence[NodeBackup]) -> dict[str, list[Selected]]:
    """Return the guests of each script."""
    by_script: dict[str, list[Selected]] = {}
    for backup in backups:
        default = backup.defaults.get("script", "")
        for guest in backup.guests:
            scripts = {job.options.get("script", default) for job in source_jobs(backup, guest)} or {default}
            for script in sorted(scripts - {""}):
                by_script.setdefault(script, []).append(guest)
    return by_script


def check_hooks(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    for script, guests in _find_skipped(backups).items():
        yield Finding(Severity.WARNING, _SKIPS.format(script=script, guests=_labels(guests)), _RUN_JOB)


def preconditions(backups: Sequence[NodeBackup]) -> dict[str, Json]:
    """Store the scripts for the result, since a job can change while the backup runs."""
    vmids: dict[str, Json] = {
        script: [guest.id for guest in guests] for script, guests in _find_skipped(backups).items()
    }
    return {_KEY: vmids} if vmids else {}


def describe_skipped(approved: Mapping[str, Any], backed_up: Sequence[Selected]) -> Iterator[Finding]:
    """Repeat the plan's warning for the guests that now have such a backup."""
    for script, vmids in approved.get(_KEY, {}).items():
        if guests := [guest for guest in backed_up if guest.id in vmids]:
            yield Finding(Severity.WARNING, _SKIPPED.format(script=script, guests=_labels(guests)), _RUN_JOB)


def _labels(guests: Iterable[Selected]) -> str:
    return ", ".join(guest.label for guest in guests)


_SKIPS = Text(
    "The hook script {script} does not run for this backup, so the copy of {guests} may be inconsistent",
    code="guest.backup-no-hook",
    traits=FindingTrait.CAUTION | FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_SKIPPED = Text(
    "The hook script {script} did not run for this backup, so the copy of {guests} may be inconsistent",
    code="guest.backup-hook-skipped",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_RUN_JOB = Text("A backup from Proxmox VE runs the script, and may prune older backups").with_web_link()
