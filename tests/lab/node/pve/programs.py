"""Other programs, in this node and in others."""

import os
import sys

from .addresses import ip_of
from .command import CommandError
from .files import NODE, PVE


def run(*argv: str):
    """The finished process: nothing of it shows, both of its outputs are in `stdout`."""
    import subprocess

    return subprocess.run(
        argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )


def run_visible(*argv: str) -> int:
    """Its output shows; return its exit code."""
    import subprocess

    sys.stdout.flush()
    return subprocess.run(argv, stdin=subprocess.DEVNULL, check=False).returncode


def run_checked(*argv: str, node: str = NODE) -> None:
    """Its output shows. Raise Failure unless it succeeds."""
    if code := run_visible(*remote_argv(node, *argv)):
        raise CommandError(f"command '{' '.join(argv)}' failed: exit code {code}", code)


def remote_argv(node: str, *argv: str) -> tuple[str, ...]:
    """The command that runs *argv* there: by root's SSH, with the host key that each member keeps in /etc/pve."""
    if node == NODE:
        return argv
    import shlex

    known = f"{PVE}/nodes/{node}/ssh_known_hosts"
    options = ["BatchMode=yes", "ConnectTimeout=8", "LogLevel=ERROR"]
    if os.path.exists(known):
        options += [f"HostKeyAlias={node}", f"UserKnownHostsFile={known}"]
    words = [word for option in options for word in ("-o", option)]
    return ("/usr/bin/ssh", "-e", "none", *words, f"root@{ip_of(node) or node}", "--", shlex.join(argv))
