"""The running kernel and the one that boots next."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import ClassVar, Self

from bot.cluster.packages.transaction import PackageChange
from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import COMMENT
from bot.cluster.parsing.sections import build_read, match_line, split_sections
from bot.core.action import CommandResult
from bot.core.masks import Masks

_RELEASE = re.compile(r"\d[\w.+~-]{0,63}", re.ASCII)  # uname(2) has 64 characters for it
# Backups and signatures are not kernels.
_IMAGE = re.compile(rf"^vmlinuz-(?!.*(?:\.dpkg-.*|\.sig|\.old)$)({_RELEASE.pattern})$", re.MULTILINE)
# Besides kernels, the packages whose old code stays in use until a reboot.
NEEDS_REBOOT = re.compile(r"(intel|amd64)-microcode|pve-firmware|libc6|systemd|dbus|ceph-(mds|mgr|mon|osd)")
_GRUB_DEFAULT = re.compile(r"""GRUB_DEFAULT=["']?([^"'\s#]*)""")


def _filter_comment(text: str, _hide: filters.Hide) -> str:
    return re.sub(r"(?m)^(GRUB_DEFAULT=[^#\n]*)#.*", r"\1", text)


@dataclass(frozen=True)
class Kernels:
    """A node's kernels.

    Attributes:
        pinned: The kernel set with `proxmox-boot-tool kernel pin`. A pin for the next boot takes precedence.
        has_custom_default: Whether GRUB is set to boot something other than its first entry.
        is_flagged: Whether /run/reboot-required exists. Proxmox's kernels do not create it.
    """

    ARGV: ClassVar[tuple[str, ...]] = build_read(
        "kernels",
        running="uname -r",
        boot="ls /boot",
        pins="grep -hs . /etc/kernel/next-boot-pin /etc/kernel/proxmox-boot-pin",
        grub="grep -hs ^GRUB_DEFAULT= /etc/default/grub /etc/default/grub.d/*.cfg",
        flag="ls /run/reboot-required 2>/dev/null",
    )
    MASKS: ClassVar[Masks] = Masks(hidden=(COMMENT,))
    RECORDED: ClassVar[filters.Filter] = _filter_comment

    running: str
    installed: frozenset[str] = frozenset()
    pinned: str = ""
    has_custom_default: bool = False
    is_flagged: bool = False

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        running, boot, pins, grub, flag = split_sections(output, "running", "boot", "pins", "grub", "flag")
        default = ["0", *_GRUB_DEFAULT.findall(grub)][-1]
        return cls(
            match_line(_RELEASE, running)[0],
            frozenset(_IMAGE.findall(boot)),
            pinned=next(iter(pins.split()), ""),
            has_custom_default=default not in {"0", ""},
            is_flagged=bool(flag),
        )

    @property
    def newest(self) -> str:
        return max(sorted(self.installed), key=_version_key, default="")

    @property
    def next_boot(self) -> str:
        """The kernel that boots next, or an empty string if that is unknown."""
        if self.pinned:
            return self.pinned if self.pinned in self.installed else ""
        return "" if self.has_custom_default else self.newest

    @property
    def is_reboot_due(self) -> bool:
        return self.is_flagged or self.next_boot not in {"", self.running}

    def needs_reboot_after(self, changes: Sequence[PackageChange]) -> bool:
        after = self.after(changes)
        return (
            after.is_reboot_due
            or any(after.next_boot in {"", change.kernel} for change in changes if change.kernel and change.new)
            or any(NEEDS_REBOOT.fullmatch(change.name) for change in changes)
        )

    def after(self, changes: Sequence[PackageChange]) -> Self:
        """Predict the kernels once `changes` are applied."""
        added = {change.kernel for change in changes if change.kernel and change.new}
        removed = {change.kernel for change in changes if not change.new}
        return replace(self, installed=self.installed - removed | added)


def _version_key(release: str) -> list[tuple[int, str]]:
    """Order numbers by length, then as text, because `int` refuses very long ones."""
    return [(len(digits), digits) for digits in re.findall(r"0*(\d+)", release)]
