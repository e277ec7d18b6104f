"""File locks, released at the latest when the process exits."""

import fcntl
import os
import time

from .files import LAB


def lab_lock(name: str) -> int:
    """Take a lab-wide lock, held until the returned descriptor is closed."""
    file = _opened(f"{LAB}/{name}.lock")
    fcntl.flock(file, fcntl.LOCK_EX)
    return file


def take(path: str, limit_s: float = 10) -> bool:
    """Try to lock `path` within the time limit, and return whether that succeeded."""
    file, end = _opened(path), time.monotonic() + limit_s
    while time.monotonic() < end:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            time.sleep(0.1)
        else:
            return True
    return False


def _opened(path: str) -> int:
    return os.open(path, os.O_WRONLY | os.O_CREAT)
