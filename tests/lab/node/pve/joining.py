"""`pvecm add`: this node joins the cluster of another."""

import os
import re
import shutil
import sys
import time
from collections.abc import Iterator

from .addresses import ip_of, own_ip
from .base_files import EMPTY
from .command import CommandError, echo
from .files import AUTHKEY, CONF, DB, LOCAL_CONF, NODE, STATE, read, write
from .guests import all_guests
from .links import links_of
from .members import is_quorate, listed
from .node_files import update
from .programs import run, run_visible
from .root_keys import link_known_hosts


def join(host: str, options) -> None:
    links, is_forced = links_of(options), options.get("force", False)
    wanted = [word for key in ("nodeid", "votes") if key in options for word in (f"--{key}", options[key])]
    if options.get("use_ssh"):
        from .joining_ssh import admitted

        _check(links, is_forced=is_forced)
        authkey, conf = admitted(host, links, wanted)
    else:
        from .joining_api import Peer

        peer = Peer(host, _password(host), options.get("fingerprint"))
        _check(links, is_forced=is_forced)
        authkey, conf = peer.admitted(links, [*(["--force", "1"] if is_forced else []), *wanted])
    write(AUTHKEY, authkey, 0o400)
    write(LOCAL_CONF, conf, 0o644)
    _enter()


def _password(host: str) -> str:
    """Prompt without echo on a terminal; otherwise read a line without prompting."""
    if sys.stdin.isatty():
        import getpass

        return getpass.getpass(f"Please enter superuser (root) password for '{host}': ")
    if line := sys.stdin.readline():
        return line.rstrip("\n")
    raise CommandError("EOF while reading password")


def _check(links: dict[int, tuple[str, str]], *, is_forced: bool) -> None:
    problems = [*_memberships(), *_wrong_addresses(links)]
    if not problems:
        return
    echo("\n".join(["detected the following error(s):", *(f"* {problem}" for problem in problems)]))
    if not is_forced:
        raise CommandError("Check if node may join a cluster failed!")
    echo("\nWARNING : detected error but forced to continue!\n")


def _memberships() -> Iterator[str]:
    if os.path.exists(AUTHKEY):
        yield f"authentication key '{AUTHKEY}' already exists"
    if os.path.exists(CONF):
        yield f"cluster config '{CONF}' already exists"
    if all_guests():
        yield "this host already contains virtual guests"
    if run("corosync-quorumtool", "-l").returncode == 0:
        yield "corosync is already running, is this node already in a cluster?!"


def _wrong_addresses(links: dict[int, tuple[str, str]]) -> Iterator[str]:
    here = run("ip", "-o", "addr").stdout
    if not links and f" {own_ip()}/" not in here:
        yield f"local node address: cannot use IP '{own_ip()}', not found on local node!\n"
    for number, (address, _) in links.items():
        is_ip = re.fullmatch(r"[0-9.]+|[0-9a-fA-F:]*:[0-9a-fA-F:]*", address)
        if f" {address if is_ip else ip_of(address)}/" not in here:
            what = f"IP '{address}'," if is_ip else f"'{address}':"
            yield f"link{number}: cannot use {what} not found on local node!\n"


def _enter() -> None:
    """Replace the node's own /etc/pve with the cluster's."""
    echo("stopping pve-cluster service")
    run("systemctl", "stop", "pve-cluster")
    backup = f"{STATE}/backup/config-{int(time.time())}.sql.gz"
    echo(f"backup old database to '{backup}'")
    write(backup, b"\x1f\x8b")
    shutil.rmtree(DB, ignore_errors=True)
    write(f"{DB}/corosync.conf", read(LOCAL_CONF))
    write(f"{DB}/{EMPTY}", "")
    if run_visible("systemctl", "start", "corosync", "pve-cluster"):
        raise CommandError("starting pve-cluster failed")
    echo("waiting for quorum...", end="")
    while not (listed() and is_quorate()):
        time.sleep(0.2)  # for ever, as the real one
    echo("OK")
    update(is_forced=True)
    link_known_hosts()
    echo("merge authorized SSH keys")
    echo("generated new node certificate, restart pveproxy and pvedaemon services")
    run("systemctl", "try-restart", "pvedaemon", "pveproxy")
    echo(f"successfully added node '{NODE}' to cluster.")
