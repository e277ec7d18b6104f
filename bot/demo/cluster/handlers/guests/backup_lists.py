"""Answer the reads of backups. No configuration has changed for a month."""

from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.backups.listing import NAME
from bot.cluster.pve.vzdump_jobs import CRON_FILE, JOBS_FILE
from bot.core.units import DAY_S, HOUR_S
from bot.demo.cluster.handlers.disk import FOLDERS, NODES
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model.backups import list_archives
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import ProcessOutput


def format_listing(host: HostContext, storage: str) -> str:
    lines = []
    newest_s = {}
    for archive in list_archives(host.now, host.node, storage, host.clock):
        guest = archive.image.guest
        newest_s[guest.id, guest.kind] = archive.taken_s
        if archive.is_manual and archive.is_protected:
            lines.append(f"protected {guest.id} {guest.kind} {archive.taken_s}\n")
    lines += [f"{vmid} {kind} {at_s} 0\n" for (vmid, kind), at_s in sorted(newest_s.items())]
    return "".join(lines)


def _change_times(host: HostContext) -> str:
    configs = (f"{NODES}/{node}/{FOLDERS[kind]}/{id_}.conf" for id_, node, kind, _ in guests(host.now, host.node))
    # A cluster with neither jobs nor a storage for them has just been set up.
    files = dict(host.now.pve_of(host.node).files)
    age_s = 30 * DAY_S if "jobs.cfg" in files or "nfs:" in files.get("storage.cfg", "") else HOUR_S
    return "".join(f"{int(host.clock) - age_s}.0000000000 {path}\n" for path in (*configs, JOBS_FILE))


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("sh", "-c", _, name, *_, storage) if name == NAME:
            return ProcessOutput(format_listing(host, storage))
        case ChangeTimes.ARGV:
            return ProcessOutput(_change_times(host), f"find: '{CRON_FILE}': No such file or directory\n", 1)
    return None


HANDLER = ReadHandler(_answer)
