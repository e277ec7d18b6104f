"""Edit the cluster's corosync.conf under its lock, a directory that the daemon expires."""

import os
import re
import time

from .command import CommandError, warn
from .corosync_conf import dump, parse, version_of
from .files import CONF, PVE, read, write
from .programs import run
from .settings import setting

LOCK = f"{PVE}/priv/lock/file-corosync_conf"


class ConfChange:
    """A context manager that writes `conf` with the next version on success.

    Set `leaves_lock` to keep the lock, as re-adding a listed node does.
    """

    leaves_lock = False

    def __enter__(self):
        _take_lock()
        self.conf = parse(read(CONF))
        return self

    def __exit__(self, failure, *_) -> None:
        try:
            if not failure:
                self.conf["totem"]["config_version"] = str(int(self.conf["totem"]["config_version"]) + 1)
                write(CONF, dump(self.conf))
        finally:
            if os.path.isdir(LOCK) and not self.leaves_lock:
                os.rmdir(LOCK)


def _take_lock() -> None:
    for _ in range(9):
        try:
            os.mkdir(LOCK)
        except FileExistsError:
            warn("trying to acquire cfs lock 'file-corosync_conf' ...")
            time.sleep(1)
        else:
            return
    raise CommandError("cfs-lock 'file-corosync_conf' error: got lock request timeout", 17)


def drop_expired_lock() -> None:
    try:
        if time.time() - os.stat(LOCK).st_mtime > setting("lock_expires", 120):
            os.rmdir(LOCK)
    except OSError:  # there is none, or another node was quicker
        pass


def wait_until_loaded(limit_s: float = 8) -> None:
    """Wait until the local corosync has loaded the cluster's configuration."""
    wanted, end = version_of(read(CONF)), time.monotonic() + limit_s
    while time.monotonic() < end:
        found = re.search(r"= (\d+)", run("corosync-cmapctl", "-g", "totem.config_version").stdout)
        if found and int(found[1]) >= wanted:
            return
        time.sleep(0.1)
