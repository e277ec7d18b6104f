"""qm and pct: snapshot, rollback and delsnapshot. The lab's guests have no disks, so only the configuration changes."""

import time

from .command import CommandError
from .files import NODE, read, write
from .guest_processes import wait_until_followed
from .guest_startup import TASK_PREFIX
from .guests import SHORT, file_of, status_file
from .members import require_quorum

ACTIVE_TASKS = "/var/log/pve/tasks/active"


def run(subcommand: str, guest, name: str, options: list[str]) -> None:
    require_quorum()
    if "lock" in guest["conf"]:
        raise CommandError(f"{SHORT[guest['type']].upper()} is locked ({guest['conf']['lock']})")
    file = file_of(guest["vmid"], NODE, guest["type"])
    current, *sections = read(file).split("\n[")
    snapshots = dict(section.split("]\n", 1) for section in sections)
    if (name in snapshots) == (subcommand == "snapshot"):
        known = name in snapshots
        raise CommandError(f"snapshot name '{name}' already used" if known else f"snapshot '{name}' does not exist")
    if subcommand == "snapshot":
        description = options[options.index("--description") + 1]
        snapshots[name] = f"#{description}\n{current}snaptime: {int(time.time())}\n"
        current = _with_parent(current, name)
    elif subcommand == "rollback":
        write(status_file(guest["vmid"], NODE), "stopped")
        wait_until_followed(guest["vmid"])
        current = _with_parent(snapshots[name], name)
    else:
        del snapshots[name]
        current = current.replace(f"parent: {name}\n", "")
    write(file, current + "".join(f"\n[{section}]\n{text}" for section, text in snapshots.items()))
    now = f"{int(time.time()):08X}"
    task = f"UPID:{NODE}:00000001:00000001:{now}:{TASK_PREFIX[guest['type']]}{subcommand}:{guest['vmid']}:root@pam:"
    write(ACTIVE_TASKS, f"{task} 1 {now} OK\n{read(ACTIVE_TASKS)}")


def _with_parent(text: str, name: str) -> str:
    kept = (line for line in text.splitlines() if not line.startswith(("#", "parent:", "snaptime:")))
    return "".join(f"{line}\n" for line in (*kept, f"parent: {name}"))
