"""What a copy loses from its backup's configuration, so that it shares nothing with the original.

The plan and the node apply the same patterns, which therefore have to mean the same in Python and in Perl.
Options follow qemu-server 9.2.26, QemuServer.pm, and pve-container 6.1.30, LXC/Config.pm.
"""

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from enum import Enum, auto


class LossKind(Enum):
    START_AT_BOOT = auto()
    TAGS = auto()
    HOOK_SCRIPT = auto()
    HOST_DIRECTORY = auto()  # a bind mount or virtiofs
    DEVICE = auto()
    RAW_OPTION = auto()  # `args` and `lxc.*`, which can name anything on the host
    SAVED_STATE = auto()
    DISK = auto()  # one that the backup lacks, and that would still be the original's


@dataclass(frozen=True)
class Loss:
    kind: LossKind
    key: str


# These only act inside the container. Its files are extracted with the owners that `idmap` gives them.
_INNER_LXC = r"(idmap|arch|uts\.name|(init|signal|prlimit|sysctl)\.[^:]+|environment(\.runtime)?|cap\.(drop|keep)):"
_DRIVE = r"(ide|sata|scsi|virtio|efidisk|tpmstate)\d+: "
_PATTERNS = {
    LossKind.START_AT_BOOT: r"onboot: (?!0$)",
    LossKind.TAGS: r"tags:",
    LossKind.HOOK_SCRIPT: r"hookscript:",
    LossKind.DEVICE: (
        r"(hostpci|parallel|dev)\d+:|ivshmem:|serial\d+: (?!socket$)|usb\d+: (?!(.*,)?(host=)?spice(,|$))"
        rf"|mp\d+: (.*,)?(volume=)?/dev/|{_DRIVE}(.*,)?(file=)?cdrom(,|$)"
    ),
    LossKind.HOST_DIRECTORY: r"virtiofs\d+:|mp\d+: (.*,)?(volume=)?/",
    LossKind.RAW_OPTION: rf"args:|lxc\.(?!{_INNER_LXC})",
    LossKind.SAVED_STATE: r"(vmstate|running[a-z-]+):",
}
SHARED_OPTION = "|".join(_PATTERNS.values())
"""Matches the start of a line `key: value` that a copy never has."""
DISK_OPTION = rf"{_DRIVE}(?!(.*,)?(file=)?(none(,|$)|[\w.-]+:iso/))"
"""Matches the start of a line that a copy only has if the restore has created its volume."""
_CLOUD_INIT = re.compile(r"[:/]vm-\d+-cloudinit\b")  # not in a backup, but a restore creates a new one


def list_losses(options: Iterable[tuple[str, str]], saved_disks: Collection[str]) -> tuple[Loss, ...]:
    """Return what a copy lacks, once for each key. Besides, it gets new MAC addresses, and its links are down.

    `saved_disks` are the keys of a VM's disks that the backup holds, as in its lines `#qmdump#map:KEY:`.
    """
    losses = []
    for key, value in options:
        kind = _classify(f"{key}: {value}", is_saved=key in saved_disks)
        if kind and Loss(kind, key) not in losses:
            losses.append(Loss(kind, key))
    return tuple(losses)


def _classify(line: str, *, is_saved: bool) -> LossKind | None:
    for kind, pattern in _PATTERNS.items():
        if re.match(pattern, line):
            return kind
    if re.match(DISK_OPTION, line) and not is_saved and not _CLOUD_INIT.search(line):
        return LossKind.DISK
    return None
