"""Join over SSH. The peer must authorize root's key, and its host key must be known here."""

import subprocess

from .command import CommandError, echo
from .files import AUTHKEY, LOCAL_CONF, NODE
from .links import addnode_args
from .programs import run


def admitted(host: str, links: dict[int, tuple[str, str]], wanted: list[str]) -> tuple[bytes, bytes]:
    """Request admission, and return the cluster's authkey and corosync.conf."""
    copied = run("ssh-copy-id", "-i", "/root/.ssh/id_rsa", f"root@{host}")
    if copied.returncode:
        last = (copied.stdout.splitlines() or [""])[-1].strip()
        raise CommandError(f"unable to copy ssh ID: {last or f'exit code {copied.returncode}'}")
    ssh = ["ssh", host, "-o", "BatchMode=yes"]
    run(*ssh, "pvecm", "apiver")
    addnode = [*ssh, "pvecm", "addnode", NODE, "--force", "1", *wanted, *addnode_args(links)]
    done = run(*addnode)
    echo(done.stdout, end="")
    if done.returncode:
        raise CommandError(f"unable to add node: command failed ({' '.join(addnode)})")
    echo("copy corosync auth key")
    return _copy(host, [*ssh, "cat", AUTHKEY]), _copy(host, [*ssh, "cat", LOCAL_CONF])


def _copy(host: str, argv: list[str]) -> bytes:
    copied = subprocess.run(argv, capture_output=True, check=False)
    if copied.returncode:
        raise CommandError(f"can't rsync data from host '{host}'")
    return copied.stdout
