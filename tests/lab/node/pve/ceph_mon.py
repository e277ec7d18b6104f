"""`ceph-mon`, whose presence shows that Ceph's server packages are installed."""

from .command import CommandError


def run(_args: list[str]) -> None:
    raise CommandError("the lab runs no Ceph daemons", 1)
