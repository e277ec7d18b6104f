"""The backups that the bot has started: what the output of their tasks says."""

import re
from dataclasses import dataclass

# The runner adds these to the preconditions for the final report, which reads them through `ApprovedGuests`.
TASKS_KEY = "backup_tasks"
STOPPED_NODES_KEY = "stopped_nodes"
# pve-manager 9.2.11, API2/VZDump.pm; pve-common 9.2.1, RESTEnvironment.pm and Cmd.pm.
_INTERRUPTED = re.compile(r"interrupted by signal|received interrupt|got signal 15")


@dataclass(frozen=True)
class BackupTask:
    """A node's vzdump task. `output` is the last one of the wait that follows it."""

    upid: str
    output: str
    has_ended: bool
    has_lost_power: bool = False

    @property
    def started_s(self) -> int:
        return int(self.upid.split(":")[4], 16)

    def has_finished(self, vmid: int) -> bool:
        return f"Finished Backup of VM {vmid} " in self.output

    def archive_s(self, vmid: int) -> int | None:
        match = re.search(rf"Finished Backup of VM {vmid} .*, archive (\d+)", self.output)
        return int(match[1]) if match else None

    def was_interrupted(self, vmid: int) -> bool:
        """Return whether a signal ended the guest's backup, or the task before it got there."""
        error = self.error(vmid) or self.own_error
        return self.has_ended and not self.has_finished(vmid) and (not error or bool(_INTERRUPTED.search(error)))

    @property
    def own_error(self) -> str:
        """The error of the task as a whole. One that was killed has none."""
        match = re.search(r"^TASK ERROR: (.*)", self.output, re.MULTILINE)
        return match[1] if match else ""

    def error(self, vmid: int) -> str:
        match = re.search(rf"^ERROR: Backup of VM {vmid} failed - (.*)", self.output, re.MULTILINE)
        return match[1] if match else ""
