"""Exchange certificates between the nodes and the QDevice host."""

import os
import shutil
import subprocess

from .command import CommandError, echo
from .files import PVE, write
from .programs import remote_argv, run_checked, run_visible

NODE_TOOL, HOST_TOOL = "corosync-qdevice-net-certutil", "corosync-qnetd-certutil"
NODE_DB, HOST_DB = "/etc/corosync/qdevice/net/nssdb", "/etc/corosync/qnetd/nssdb"
CA, PK12 = f"{PVE}/qnetd-cacert.crt", f"{PVE}/qdevice-net-node.p12"


def exchange(address: str, nodes: list[str], cluster: str, *, is_forced: bool) -> None:
    run_checked("ssh-copy-id", "-i", "/root/.ssh/id_rsa", f"root@{address}")
    _clear(is_forced=is_forced)
    _begin(address, nodes)
    _sign(address, cluster)
    echo("\nINFO: copy and import pk12 cert to all nodes")
    with open(f"{NODE_DB}/qdevice-net-node.p12", "rb") as file:
        write(PK12, file.read())
    for node in nodes:
        if code := _labelled(node, NODE_TOOL, "-m", "-c", PK12):
            raise CommandError(f"command '{NODE_TOOL} -m -c {PK12}' failed: exit code {code}", code)
    os.unlink(PK12)


def _clear(*, is_forced: bool) -> None:
    if os.path.isdir(NODE_DB):
        if not is_forced:
            raise CommandError("QDevice certificate store already initialised, set force to delete!")
        shutil.rmtree(NODE_DB)


def _begin(address: str, nodes: list[str]) -> None:
    """Initialize the certificate stores. Both tools fail harmlessly if that was already done."""
    echo("\nINFO: initializing qnetd server")
    run_visible(*_at(address, HOST_TOOL, "-i"))
    echo("\nINFO: copying CA cert and initializing on all nodes")
    _copy(f"root@{address}:{HOST_DB}/qnetd-cacert.crt", CA)
    for node in nodes:
        _labelled(node, NODE_TOOL, "-i", "-c", CA)
    os.unlink(CA)


def _sign(address: str, cluster: str) -> None:
    echo("\nINFO: generating cert request")
    run_checked(NODE_TOOL, "-r", "-n", cluster)
    echo("\nINFO: copying exported cert request to qnetd server")
    _copy(f"{NODE_DB}/qdevice-net-node.crq", f"root@{address}:/tmp")
    echo("\nINFO: sign and export cluster cert")
    run_checked(*_at(address, HOST_TOOL, "-s", "-c", "/tmp/qdevice-net-node.crq", "-n", cluster))
    echo("\nINFO: copy exported CRT")
    _copy(f"root@{address}:{HOST_DB}/cluster-{cluster}.crt", NODE_DB)
    echo("\nINFO: import certificate")
    run_checked(NODE_TOOL, "-M", "-c", f"{NODE_DB}/cluster-{cluster}.crt")


def _at(address: str, *argv: str) -> list[str]:
    return ["ssh", "-o", "BatchMode=yes", "-lroot", address, *argv]


def _copy(source: str, target: str) -> None:
    run_checked("scp", "-q", "-o", "BatchMode=yes", source, target)


def _labelled(node: str, *argv: str) -> int:
    """Run a command on a node, prefixing each output line with its name as pvecm does."""
    done = subprocess.run(
        remote_argv(node, *argv), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False
    )
    echo("".join(f"\nnode '{node}': {line}" for line in done.stdout.splitlines()), end="")
    return done.returncode
