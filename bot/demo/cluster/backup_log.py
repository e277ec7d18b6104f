"""The log of a simulated vzdump task, abridged from recordings of pve-manager 9.2.11."""

from collections.abc import Iterator

from bot.demo.cluster.model.backup_task import GuestImage, VzdumpTask
from bot.demo.cluster.model.backups import ARCHIVE_GIB, Archive
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.layout import Layout

GUEST_S = 20
INTERRUPTED = "interrupted by signal"
POWER_LOST = "the task ended without a result"
THAW_ERROR = "ERROR: VM {vmid} qga command 'guest-fsfreeze-thaw' failed - got timeout"
_DISK_GIB = 32


def task_status(task: VzdumpTask) -> str:
    """Return the status of an ended task, as the node's index has it."""
    return {"": "OK", INTERRUPTED: "job errors", POWER_LOST: "unexpected status"}[task.error]


def log_lines(task: VzdumpTask, layout: Layout) -> Iterator[str]:
    yield f"INFO: starting new backup job: vzdump {' '.join(map(str, task.vmids))} --storage {task.storage}"
    for position, vmid in enumerate(task.vmids):
        percent = max(0, min(task.percent - 100 * position, 100))
        yield from _progress_lines(task, layout.guest(vmid), percent)
        if vmid in task.finished:
            yield f"INFO: archive file size: {ARCHIVE_GIB:.2f}GB"
            yield f"INFO: Finished Backup of VM {vmid} (00:00:{GUEST_S})"
        elif task.error == INTERRUPTED:  # vzdump goes on to the next guest, which the bot interrupts too
            yield f"ERROR: Backup of VM {vmid} failed - {INTERRUPTED}"
        else:
            return
    if task.error:
        yield "INFO: Backup job finished with errors"
        yield f"TASK ERROR: {task_status(task)}"
    else:
        yield "INFO: Backup job finished successfully"
        yield "TASK OK"


def _progress_lines(task: VzdumpTask, guest: GuestSpec, percent: int) -> Iterator[str]:
    is_vm = guest.kind == "qemu"
    archive = Archive(task.storage, GuestImage(guest), task.started_s).name
    yield f"INFO: Starting Backup of VM {guest.id} ({guest.kind})"
    yield f"INFO: {'VM' if is_vm else 'CT'} Name: {guest.name}"
    if not is_vm:
        yield "INFO: including mount point rootfs ('/') in backup"
    elif guest.volume:
        yield f"INFO: include disk 'scsi0' '{guest.volume}' {_DISK_GIB}G"
    yield f"INFO: creating vzdump archive '/mnt/pve/{task.storage}/dump/{archive}'"
    if task.fails_thaw:
        yield "INFO: issuing guest-agent 'fs-freeze' command"
        yield "INFO: issuing guest-agent 'fs-thaw' command"
        yield THAW_ERROR.format(vmid=guest.id)
    if is_vm and percent:
        done_gib = _DISK_GIB * percent / 100
        elapsed_s = GUEST_S * percent // 100
        amount = f"{percent:3}% ({done_gib:.1f} GiB of {_DISK_GIB:.1f} GiB)"
        yield f"INFO: {amount} in {elapsed_s}s, read: 1.6 GiB/s, write: 153.6 MiB/s"
