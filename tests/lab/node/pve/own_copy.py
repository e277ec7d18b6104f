"""The node's local copy of the shared directory, mounted while there is no quorum."""

import os
import shutil
import time
from collections.abc import Iterator

from .files import DB

PAUSE_S = 1


class LocalCopy:
    def __init__(self) -> None:
        self.state: list[tuple[str, int]] | None = None  # of the folder when it was copied
        self.looked_at = 0.0

    def follow(self, source: str) -> None:
        if time.monotonic() >= self.looked_at + PAUSE_S:
            self.take(source)

    def take(self, source: str) -> None:
        self.looked_at = time.monotonic()
        state = _state(source)
        if (not state or state != self.state) and _copy(source):
            self.state = state


def _state(folder: str) -> list[tuple[str, int]] | None:
    """Return each path with its modification time, or None if a file vanished during the scan."""
    try:
        return sorted(_times(folder))
    except OSError:
        return None


def _times(folder: str) -> Iterator[tuple[str, int]]:
    with os.scandir(folder) as entries:
        for entry in entries:
            yield entry.path, entry.stat(follow_symlinks=False).st_mtime_ns
            if entry.is_dir(follow_symlinks=False):
                yield from _times(entry.path)


def _copy(source: str) -> bool:
    """Copy the directory. Return False if a concurrent change made that fail."""
    new, old = f"{DB}.new", f"{DB}.old"
    _clear(new, old)
    try:
        shutil.copytree(source, new, symlinks=True)
    except (OSError, shutil.Error):
        return False
    os.makedirs(old)
    for name in {*os.listdir(DB), *os.listdir(new)}:  # keep DB itself, which may be mounted
        if not os.path.isfile(f"{new}/{name}") and os.path.lexists(f"{DB}/{name}"):
            os.rename(f"{DB}/{name}", f"{old}/{name}")
        if os.path.lexists(f"{new}/{name}"):
            os.rename(f"{new}/{name}", f"{DB}/{name}")
    _clear(new, old)
    return True


def _clear(*folders: str) -> None:
    for folder in folders:
        shutil.rmtree(folder, ignore_errors=True)
