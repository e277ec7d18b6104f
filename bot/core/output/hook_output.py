"""Remove from a task's log whatever a hook script may have printed. Reading that needs the permission for `logs`.

Nothing marks a hook's lines: a guest's hook writes straight into the log (pve-guest-common, GuestHelpers.pm:
exec_hookscript), and vzdump logs its own hook like any program (pve-manager, VZDump.pm: run_hook_script). A hook that
succeeds leaves no other trace. So a line is kept only if it is recognized as Proxmox's, or as that of the program that
failed. Proxmox's error for a failed hook is safe: it has only the script's path, the phase, the mode and the VMID.

Only the place of the final error is proof: the worker's parent writes it last (pve-common, RESTEnvironment.pm). Where
that error is a failed start, it decides what else can be Proxmox's. An earlier line is recognized only by its form,
which a hook that succeeded can imitate.
"""

import re
from collections.abc import Sequence
from itertools import pairwise
from typing import cast

_LINE = re.compile(r"(?P<time>\d{4}-\d\d-\d\d \d\d:\d\d:\d\d )?(?P<info>INFO: )?(?P<remote>\[[\w-]+\] )?(?P<text>.*)")
_ERROR_LABEL = "ERROR: "
_TASK_ERROR = re.compile(
    r"ERROR: (?:Backup of VM \d+ failed|Backup job failed|migration (?:aborted|finished)|online migrate"
    r"|can't acquire lock |could not activate storage )"
)
_BACKUP_LANDMARK = re.compile(r"starting new backup job: |(?:Starting|Finished) Backup of VM \d+ |Failed at \d")
_MIGRATION = re.compile(r"ERROR: (?:migration (?:aborted|finished)|online migrate)|starting migration of ")
_GUEST_HOOK_FAILED = "hookscript error "
_FINAL_ERROR = "TASK ERROR: "
_START_ERROR = r"(?:TASK ERROR: |ERROR: guest \d+ did not start: )?"
_HOOK_STOPPED_START = re.compile(_START_ERROR + r"hookscript error for \d+ on pre-start: ")
_START_FAILED = re.compile(_START_ERROR + r"(?:start failed: |startup for container '\d+' failed)")
# What QEMU, LXC, LVM and Proxmox print while a guest starts or stops. On a migration's target, QEMU's lines have a
# prefix (qemu-server 9.2.5, QemuServer.pm: vm_start_nolock).
_OF_PROXMOX = re.compile(
    r"(?:ERROR: )?(?:hookscript error for \d+ on |start failed: |startup for container '\d+' failed)"
    r"|(?:QEMU: )?(?:(?:kvm|swtpm(?:_setup)?|qemu-system-\w+): |Could not access KVM kernel module)"
    r"|(?:bridge|storage|volume) '[^']+' (?:does not exist|is not online)$|no physical interface on bridge "
    r"|(?:\w*_\w+: |ERROR +\w+ - \S+\.c:\w+:)\d+ (?!.*Script exec )|.* Script exec /usr/share/lxc/hooks/lxc-pve-"
    r"|  (?:WARNING: Thin pool|Insufficient free|Volume group|Cannot create new thin|Failed to find logical)"
)
# The errors of the bot's own scripts that start and stop guests.
_OF_BOT = re.compile(
    r"ERROR: (?:guest \d+ (?:did not|was stopped)|the (?:rollback|disks) of guest \d+ "
    r"|.*\. (?:It was not rolled back|The disks of guest \d+ are unchanged)$|Proxmox VE has no rollback task)"
)
_FAILED_COMMAND = re.compile(r"command '(.*)' failed: ")
# The programs that write a backup, and how their messages begin.
_ARCHIVERS = {
    **{name: (f"{name}: ",) for name in ("tar", "lzop", "gzip", "pigz", "zstd", "vma")},
    "rsync": ("rsync: ", "rsync error: "),
    "proxmox-backup-client": ("Error: ", "HTTP/2.0 connection failed", "catalog upload error"),
}
_VZDUMP_HOOK = re.compile(r"\S+ (?:job|backup|log|pre|post)-[a-z]+(?: [a-z]+ \d+)?' failed: ")
# A request to HA only runs `ha-manager` (qemu-server 9.2.26, API2/Qemu.pm).
_TASKS_WITH_HOOKS = re.compile(r"vzdump|(?!ha).*(?:start|stop|shutdown|reboot|migrate|rollback|restore|destroy).*")


def can_task_run_hooks(task_type: str) -> bool:
    return _TASKS_WITH_HOOKS.fullmatch(task_type) is not None


def without_hook_output(log: Sequence[str], own_lines: int = 0) -> list[str]:
    """Return the lines that are known not to be a hook script's. The caller vouches for the last `own_lines`."""
    if log and log[-1].startswith(_FINAL_ERROR):
        own_lines = max(own_lines, 1)
    end = max(0, len(log) - own_lines)
    own = log[end:]
    if any(map(_HOOK_STOPPED_START.match, own)):  # the hook ran last, and nothing else has failed
        return [*own]
    if any(map(_START_FAILED.match, own)):  # lines of a migration or a backup come from a hook that ran one
        return [*(line for line in log[:end] if _OF_PROXMOX.match(line) or _OF_BOT.match(line)), *own]
    return [*_recognize_lines(log, end), *own]


def _recognize_lines(log: Sequence[str], end: int) -> list[str]:
    """Return the lines before `end` that have the form of Proxmox's. Its final error is never among them."""
    lines = [_split(line) for line in log]
    is_migration = any(_MIGRATION.match(line["text"]) for line in lines)
    # vzdump labels its hook's lines INFO. Only the hook of a VM that it starts can print another label.
    trusts_errors = any(_is_backup_landmark(line) for line in lines) and _GUEST_HOOK_FAILED not in "\n".join(log)
    archiver_prefixes = _find_archiver_prefixes(lines)

    kept = []
    is_in_error = False
    for line, following in pairwise([*lines, _split("")][: end + 1]):
        text = line["text"]
        if text.startswith(_FINAL_ERROR):
            continue
        is_error = _is_error(line) and (trusts_errors or is_in_error or _TASK_ERROR.match(text) is not None)
        # A migration relays the target's output. Its last line is the error of the command that ran there.
        is_of_migration = is_migration and (_is_error(following) if line["remote"] else line["time"])
        is_of_backup = _is_backup_landmark(line) or text.startswith(archiver_prefixes)
        if is_error or is_of_migration or is_of_backup or _OF_PROXMOX.match(text) or _OF_BOT.match(text):
            kept.append(line[0])
        is_in_error = is_error
    return kept


def _split(line: str) -> re.Match[str]:
    return cast("re.Match[str]", _LINE.match(line))  # every part of the pattern is optional


def _is_error(line: re.Match[str]) -> bool:
    return not (line["info"] or line["remote"]) and line["text"].removeprefix("TASK ").startswith(_ERROR_LABEL)


def _is_backup_landmark(line: re.Match[str]) -> bool:
    return bool(line["info"] and _BACKUP_LANDMARK.match(line["text"]))


def _find_archiver_prefixes(lines: Sequence[re.Match[str]]) -> tuple[str, ...]:
    """Count only the programs that Proxmox says have failed, because a hook can run them too."""
    words = set()
    for line in filter(_is_error, lines):
        command = _FAILED_COMMAND.search(line["text"])
        if command and not _VZDUMP_HOOK.search(command[0]):
            words.update(re.findall(r"[\w-]+(?=\s|$)", command[1]))
    return tuple(prefix for name in sorted(words & _ARCHIVERS.keys()) for prefix in _ARCHIVERS[name])
