"""Answer the reads of backups. Unless it was restored, no configuration has changed for a month."""

from collections.abc import Iterator

from bot.cluster.backups.archive_config import BackupConfigs
from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.backups.listing import MARKER, NAME, BackupListings
from bot.cluster.pve.vzdump_jobs import CRON_FILE, JOBS_FILE
from bot.core.units import DAY_S, HOUR_S
from bot.demo.cluster.handlers.disk import FOLDERS, NODES
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model.backups import ARCHIVE_GIB, find_archive, list_archives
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


def _list_guest(host: HostContext, storage: str, wanted: str) -> Iterator[str]:
    """List a guest's backups, by its VMID or by the name in their notes."""
    for archive in list_archives(host.now, host.node, storage, host.clock):
        guest = archive.image.guest
        if wanted.lower() in {str(guest.id), guest.name.lower()}:
            note = f"{guest.name}, {MARKER}" if archive.is_manual else guest.name
            flags = "p" * archive.is_protected
            yield f"{guest.id} {guest.kind} {archive.taken_s} {ARCHIVE_GIB << 30} none {flags}. {archive.volume} {note}\n"


def _extract_config(host: HostContext, volume: str) -> ProcessOutput:
    """Answer for a damaged archive too, because the configuration is at its start."""
    archive = find_archive(host.now, host.node, volume, host.clock)
    if archive is None:
        return ProcessOutput("", f"ERROR: file '{volume}' does not exist\n", 3)
    return ProcessOutput("".join(f"{line}\n" for line in archive.image.guest.config))


def _change_times(host: HostContext) -> str:
    # A cluster with neither jobs nor a storage for them has just been set up.
    files = dict(host.now.pve_of(host.node).files)
    age_s = 30 * DAY_S if "jobs.cfg" in files or "nfs:" in files.get("storage.cfg", "") else HOUR_S
    changed_s = int(host.clock) - age_s
    lines = []
    for vmid, node, kind, _ in guests(host.now, host.node):
        at_s = host.now.layout.guest(vmid).restored_s or changed_s
        lines.append(f"{at_s}.0000000000 {NODES}/{node}/{FOLDERS[kind]}/{vmid}.conf\n")
    return "".join(lines) + f"{changed_s}.0000000000 {JOBS_FILE}\n"


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case (*command, volume) if tuple(command) == BackupConfigs.COMMAND:
            return _extract_config(host, volume)
        case (*command, _, storage, guest) if tuple(command) == BackupListings.COMMAND:
            return ProcessOutput("".join(_list_guest(host, storage, guest)))
        case ("sh", "-c", _, name, *_, storage) if name == NAME:
            return ProcessOutput(format_listing(host, storage))
        case ChangeTimes.ARGV:
            return ProcessOutput(_change_times(host), f"find: '{CRON_FILE}': No such file or directory\n", 1)
    return None


HANDLER = ReadHandler(_answer)
