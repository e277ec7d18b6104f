"""How far a running Proxmox task is, in a few characters for the card's headline."""

import re

from bot.approvals.request import Progress, Request, State
from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.wording.sizes import format_bytes

# The VMID is from follow.sh, and the rest from qemu-server 9.2.6: VZDump/QemuServer.pm, BlockJob.pm and QemuMigrate.pm.
_BACKUP = re.compile(r"(?:^|; )(?P<vmid>\d+): +(?P<percent>\d+)%")
_DISK_COPY = re.compile(r"transferred [\d.]+ \w+ of [\d.]+ \w+ \((?P<percent>\d+)\.\d+%\)")
_RAM_COPY = re.compile(r"transferred (?P<done>[\d.]+ \w+) of (?P<total>[\d.]+ \w+) VM-state")
# From pve-qemu's vma-reader.c and, for each disk, proxmox-backup-qemu's restore.rs. A container's is from restore.pl.
_VM_RESTORE = re.compile(r"^progress (?P<percent>\d+)% \(read \d+ bytes")
_CT_RESTORE = re.compile(r"^extracted (?P<mib>\d+) MiB$")
_LAST_LINES = 3  # Proxmox follows a figure with details, such as those of the migration cache


def describe_task_progress(request: Request) -> Text | None:
    """Return the latest figure of each running step that prints one."""
    if request.state is not State.RUNNING:
        return None
    outputs = (run.output for run in request.steps if run.progress is Progress.STARTED)
    figures = [figure for output in outputs if (figure := _find_figure(request, output))]
    return join_texts(figures, ", ") if figures else None


def _find_figure(request: Request, output: str) -> Text | None:
    for line in reversed(output.splitlines()[-_LAST_LINES:]):
        if request.is_background and (backup := _BACKUP.search(line)):
            is_list = len(ApprovedGuests.from_stored(request.plan.preconditions).guests) > 1
            percent = _PERCENT.format(percent=backup["percent"])
            return join_texts((verbatim(f"VM {backup['vmid']}"), percent), " ") if is_list else percent
        if disk := _DISK_COPY.search(line):
            return _DISK.format(percent=disk["percent"])
        if restored := _VM_RESTORE.match(line):
            return _PERCENT.format(percent=restored["percent"])
        if extracted := _CT_RESTORE.match(line):
            return _EXTRACTED.format(size=format_bytes(int(extracted["mib"]) << 20))
        if ram := _RAM_COPY.search(line):  # no percentage, because pages that change are sent again
            return _RAM.format(done=ram["done"], total=ram["total"])
    return None


_PERCENT = Text("{percent}%")
_DISK = Text("Disk {percent}%")
_RAM = Text("RAM {done} of {total}")
_EXTRACTED = Text("{size} restored")
