"""zfs: list the snapshots that a test has written to `SNAPSHOTS`, one name per line."""

from .command import CommandError, echo, warn
from .files import read

SNAPSHOTS = "/var/lib/zfs-snapshots"


def run(args: list[str]) -> None:
    if args != ["list", "-H", "-t", "snapshot", "-o", "name", "-s", "name"]:
        raise CommandError(f"unrecognized command '{' '.join(args)}'", 2)
    names = sorted(read(SNAPSHOTS).splitlines())
    if not names:
        warn("no datasets available")
    for name in names:
        echo(name)
