"""A node's current boot, and what is pending for its next one."""

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

BOOT_ID, UPTIME = "/proc/sys/kernel/random/boot_id", "/proc/uptime"
SCHEDULED_SHUTDOWN = "/run/systemd/shutdown/scheduled"  # written by systemd-logind for `shutdown +N`
NEW_INTERFACES = "/etc/network/interfaces.new"  # applied at boot (pve-manager 9.2.11, pvenetcommit.service)
REBOOT_STATUS = "/run/pve-cluster-bot/reboot"
"""One line from the bot's reboot timer: the uptime in seconds until which it may reboot, then its status."""

_FILES = (BOOT_ID, UPTIME, SCHEDULED_SHUTDOWN, NEW_INTERFACES, REBOOT_STATUS)
_HEADER = re.compile(r"^==> (\S+) <==\n", re.MULTILINE)
_UUID = re.compile(r"[0-9a-f-]{36}")
_SECONDS = re.compile(r"\d{1,12}")


@dataclass(frozen=True)
class BootState:
    """The boot ID and pending changes. `is_rebooting` covers only reboots that the bot armed."""

    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", "40", *_FILES)
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.files(
        {
            **dict.fromkeys((BOOT_ID, UPTIME, REBOOT_STATUS), filters.unchanged),
            **dict.fromkeys((SCHEDULED_SHUTDOWN, NEW_INTERFACES), filters.nothing),
        }
    )

    boot_id: str
    is_rebooting: bool = False
    has_scheduled_shutdown: bool = False
    has_new_interfaces: bool = False

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        _, *parts = _HEADER.split(output.stdout)
        files = dict(zip(parts[::2], parts[1::2], strict=True))
        errors = [line for line in output.stderr.splitlines() if not line.endswith("No such file or directory")]
        if output.truncated or (output.exit != 0 and (errors or output.exit != 1)):
            raise ParseError(f"exit {output.exit}: {' '.join(errors)[:200]!r}")
        boot_id = files.get(BOOT_ID, "").strip()
        uptime, until = _SECONDS.match(files.get(UPTIME, "")), _SECONDS.match(files.get(REBOOT_STATUS, "0"))
        if not (_UUID.fullmatch(boot_id) and uptime and until):
            raise ParseError(f"line 1: {output.stdout[:200]!r}")
        return cls(boot_id, int(uptime[0]) < int(until[0]), SCHEDULED_SHUTDOWN in files, NEW_INTERFACES in files)
