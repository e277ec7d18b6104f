"""The `pmxcfs` command, with the extra subcommands `lab-guests` and `lab-osds` to set test data."""

import os

from .addresses import own_ip
from .command import warn
from .corosync_conf import version_of
from .files import DB, LOCAL_CONF, NODE, STATE, read, write
from .locks import take


def run(args: list[str]) -> int:
    match args:
        case ["lab-guests", *guests]:
            from .guests import set_guests

            set_guests(guests)
        case ["lab-osds", *numbers]:
            from .osds import set_osds

            set_osds(numbers)
        case _:
            return _start(is_forced="-l" in args)
    return 0


def _start(*, is_forced: bool) -> int:
    """Start the daemon and return once /etc/pve is mounted. `is_forced` selects local mode."""
    os.makedirs(STATE, exist_ok=True)
    warn(f"[main] notice: resolved node name '{NODE}' to '{own_ip()}' for default node IP address")
    if not take(f"{STATE}/.pmxcfs.lockfile"):
        warn("[main] crit: unable to acquire pmxcfs lock: Resource temporarily unavailable")
        return 255
    if not is_forced:
        _restore_conf()
    is_clustered = os.path.exists(LOCAL_CONF)
    if is_forced and is_clustered:
        warn("[main] notice: forcing local mode (although corosync.conf exists)")
    ready, done = os.pipe()
    if os.fork():
        os.close(done)
        return 0 if os.read(ready, 1) else 255
    _detach()
    from .daemon import Daemon

    Daemon(is_local=is_forced or not is_clustered).serve(done)
    return 0


def _restore_conf() -> None:
    """Restore a missing or outdated local corosync.conf from the node's copy of /etc/pve."""
    kept = read(f"{DB}/corosync.conf")
    if version_of(kept) > version_of(read(LOCAL_CONF)):
        write(LOCAL_CONF, kept, 0o644)


def _detach() -> None:
    os.setsid()
    null = os.open("/dev/null", os.O_RDWR)
    for file in (0, 1) if "JOURNAL_STREAM" in os.environ else (0, 1, 2):
        os.dup2(null, file)
