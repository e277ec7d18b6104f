"""Cache values derived from files until those change, since the daemon polls four times a second."""

import os
import time

SETTLED_NS = 10**8  # a file that changed just now may change again within the same tick of the kernel's clock


class FileCache:
    def __init__(self) -> None:
        self.results: dict[object, tuple[object, object]] = {}

    def __call__(self, paths, make, *values):
        """Return the cached `make(*values)`, which must depend only on `paths`."""
        now_ns = time.time_ns()
        stamps = [_stamp(path) for path in paths]
        before, result = self.results.get((make, values), (None, None))
        if stamps != before:
            result = make(*values)
            self.results[make, values] = (stamps if _are_settled(stamps, now_ns) else None, result)
        return result


def _stamp(path: str) -> tuple[int, int, int, int] | None:
    try:
        found = os.stat(path)
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size, found.st_ino, found.st_dev


def _are_settled(stamps, now_ns: int) -> bool:
    return all(stamp is None or now_ns - stamp[0] > SETTLED_NS for stamp in stamps)
