"""What a node has logged since the last read: tasks, the units that started them, and edits of VM configs.

The places from which a read continues are positions in the journal and the task index, so no clock matters. The
cluster log has the same lines, but it is a ring of 128 KiB in memory, and lacks the units (pve-cluster, logger.h).
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import ClassVar, Self

from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.pve.tasks.history import DIRECTORY, TaskEntry, TaskHistory
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import CommandPattern
from bot.core.masks import NO_SECRETS, Masks
from bot.core.script_files import load_script

NOW, START = "now", "start"
# qemu-server 9.2.6, QemuServer.pm: $confdesc. A container's disks are named when they are resized.
_PLAIN_KEYS = """
    acpi affinity agent allow-ksm amd-sev arch args audio0 autostart balloon bios boot bootdisk cdrom cicustom
    cipassword citype ciupgrade ciuser cores cpu cpulimit cpuunits description efidisk0 freeze hookscript hotplug
    hugepages intel-tdx ivshmem keephugepages keyboard kvm localtime lock machine memory meta migrate_downtime
    migrate_speed name nameserver numa onboot ostype parent protection reboot rng0 rootfs runningcpu runningmachine
    scsihw searchdomain shares smbios1 smp snaptime sockets spice_enhancements sshkeys startdate startup tablet tags tdf
    template tpmstate0 vcpus vga vmgenid vmstate vmstatestorage watchdog
"""
_NUMBERED_KEYS = (
    "(?:ide|parallel|serial)[0-3]",
    "sata[0-5]",
    "numa[0-7]",
    "virtiofs[0-9]",
    "(?:hostpci|usb|virtio)(?:[0-9]|1[0-5])",
    "(?:ipconfig|net|scsi)(?:[12]?[0-9]|3[01])",
    "(?:mp|unused)(?:[1-9]?[0-9]|1[0-9][0-9]|2[0-4][0-9]|25[0-5])",
)
_PERL = load_script(
    __name__,
    "new_activity.pl",
    KEYS="|".join((*_PLAIN_KEYS.split(), *_NUMBERED_KEYS)),
    DIRECTORY=DIRECTORY,
    MAX_ENTRIES=20_000,
    MAX_EDITS=2000,
)
_CURSOR = rf"{NOW}|{START}|s=[0-9a-f]{{32}}(?:;[a-z]=[0-9a-f]{{1,32}}){{1,8}}"
_PLACE = rf"{NOW}|{START}|[0-9A-Fa-f]{{8}}(?::[0-9A-Fa-f]{{8,9}}){{3}}"


@dataclass(frozen=True)
class ConfigEdit:
    """An `update VM` line. `pid` and `unit` are those of the process that logged it."""

    at_s: int
    pid: int
    unit: str
    user: str
    vmid: int
    keys: tuple[str, ...]


@dataclass(frozen=True)
class NewActivity:
    """One read.

    Attributes:
        cursor: Where the next read continues in the journal.
        place: Where it continues in the task index.
        tasks: The running tasks, and those that have ended since the last read. An error is only "failed".
        units: The unit of each task that has started since, by UPID.
        has_more: Whether the read stopped before the end of the journal.
        has_lost_place: Whether the journal or the index no longer reaches back to the last read.
    """

    COMMAND: ClassVar = perl_read("new-activity", _PERL)
    MAX_BYTES: ClassVar[int] = 8 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, once=(f"(?:{_CURSOR})", f"(?:{_PLACE})")),)

    cursor: str
    place: str
    tasks: tuple[TaskEntry, ...] = ()
    units: Mapping[str, str] = field(default_factory=dict)
    edits: tuple[ConfigEdit, ...] = ()
    has_more: bool = False
    has_lost_place: bool = False

    @staticmethod
    def argv(cursor: str, place: str) -> tuple[str, ...]:
        return (*NewActivity.COMMAND, cursor, place)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # An event cannot hold a byte that is not UTF-8, which the name of a file or an account may have.
        stdout = output.complete_stdout().encode(errors="replace").decode()
        cursor = place = ""
        task_lines = []
        units: dict[str, str] = {}
        edits = []
        has_more = has_lost_place = False
        for number, line in enumerate(filter(None, stdout.split("\n")), 1):
            match line.split(" "):
                case ["cursor", value] if re.fullmatch(_CURSOR, value):
                    cursor = value
                case ["place", value] if re.fullmatch(_PLACE, value):
                    place = value
                case ["unit", unit, upid]:
                    units.setdefault(upid, _read_unit(unit))  # nobody knew the UPID before its first line
                case ["edit", at, pid, unit, user, vmid, *keys]:
                    edits.append(ConfigEdit(int(at), int(pid), _read_unit(unit), user, int(vmid), tuple(keys)))
                case ["more"]:
                    has_more = True
                case ["lost", _]:
                    has_lost_place = True
                case [upid, *_] if upid.startswith("UPID:"):
                    task_lines.append(line)
                case _:
                    raise ParseError(f"line {number}: {line[:80]!r}")
        if not (cursor and place):
            raise ParseError("no place to continue from")
        history = TaskHistory.parse(replace(output, stdout="\n".join(task_lines)))
        return cls(cursor, place, history.tasks[::-1], units, tuple(edits), has_more, has_lost_place)


def _read_unit(word: str) -> str:
    return "" if word == "-" else word
