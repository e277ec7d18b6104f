"""Bind-mount a directory on /etc/pve, writable or read-only."""

import ctypes
import os

from .files import PVE

MS_RDONLY, MS_REMOUNT, MS_BIND, MS_PRIVATE = 1, 32, 4096, 1 << 18  # mount(2)
MNT_DETACH = 2


class PveMount:
    source = ""
    is_writable = False

    def __init__(self) -> None:
        self.libc = ctypes.CDLL(None, use_errno=True)

    def show(self, source: str, *, is_writable: bool) -> None:
        """Mount over the previous directory, so that /etc/pve never disappears, as on a real node."""
        if (source, is_writable) == (self.source, self.is_writable):
            return
        if source != self.source:
            self._mount(source, MS_BIND)
            self._mount(source, MS_PRIVATE)  # keeps later mounts from propagating to the source
        self._mount(source, MS_BIND | MS_REMOUNT | (0 if is_writable else MS_RDONLY))
        self.source, self.is_writable = source, is_writable

    def _mount(self, source: str, flags: int) -> None:
        if self.libc.mount(source.encode(), PVE.encode(), None, ctypes.c_ulong(flags), None):
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), source)

    def hide(self) -> None:
        """Unmount every layer, including those left by a killed daemon."""
        while not self.libc.umount2(PVE.encode(), MNT_DETACH):
            pass
