"""Answer the reads of backups: every enabled job has run on schedule, and no configuration changed for a month."""

from __future__ import annotations

from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.backups.jobs import CRON_FILE, JOBS_FILE, parse_jobs
from bot.cluster.backups.listing import NAME
from bot.cluster.backups.status import DAY_S, BackupTasks
from bot.cluster.pve.task_history import DIRECTORY
from bot.demo.cluster.handlers.disk import FOLDERS, NODES
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import ProcessOutput

_STARTS_S = 2 * 3600  # the time of day of the demo's job, in UTC


def format_listing(host: HostContext, storage: str) -> str:
    config = dict(host.now.pve_of(host.node).files).get("jobs.cfg", "")
    jobs = [job for job in parse_jobs(config) if job.is_enabled and job.storage == storage]
    last_run_s = (int(host.clock) - _STARTS_S - 1800) // DAY_S * DAY_S + _STARTS_S
    return "".join(
        f"{id_} {kind} {last_run_s + id_ % 10 * 120} 0\n"
        for id_, _, kind, _ in guests(host.now, host.node)
        if any(job.selects(id_, host.now.layout.guest(id_).pool) for job in jobs)
    )


def _change_times(host: HostContext) -> str:
    configs = (f"{NODES}/{node}/{FOLDERS[kind]}/{id_}.conf" for id_, node, kind, _ in guests(host.now, host.node))
    return "".join(f"{int(host.clock) - 30 * DAY_S}.0000000000 {path}\n" for path in (*configs, JOBS_FILE))


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("sh", "-c", _, name, *_, storage) if name == NAME:
            return ProcessOutput(format_listing(host, storage))
        case ChangeTimes.ARGV:
            return ProcessOutput(_change_times(host), f"find: '{CRON_FILE}': No such file or directory\n", 1)
        case BackupTasks.ARGV:
            return ProcessOutput("", f"grep: {DIRECTORY}/index.1: No such file or directory\n", 2)
    return None


HANDLER = ReadHandler(_answer)
