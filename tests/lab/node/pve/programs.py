"""Run programs on this node or on another."""

import os
import sys

from .addresses import ip_of
from .command import CommandError
from .files import NODE, PVE


def run(*argv: str):
    """Run a program, capturing both output streams in `stdout`."""
    import subprocess

    return subprocess.run(
        argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
    )


def run_visible(*argv: str) -> int:
    """Run a program without capturing output, and return its exit code."""
    import subprocess

    sys.stdout.flush()
    return subprocess.run(argv, stdin=subprocess.DEVNULL, check=False).returncode


def run_checked(*argv: str, node: str = NODE) -> None:
    """Run a program without capturing output, and raise `CommandError` if it fails."""
    if code := run_visible(*remote_argv(node, *argv)):
        raise CommandError(f"command '{' '.join(argv)}' failed: exit code {code}", code)


def remote_argv(node: str, *argv: str) -> tuple[str, ...]:
    """Return the command that runs `argv` on `node` over SSH, using its host key from /etc/pve."""
    if node == NODE:
        return argv
    import shlex

    known = f"{PVE}/nodes/{node}/ssh_known_hosts"
    options = ["BatchMode=yes", "ConnectTimeout=8", "LogLevel=ERROR"]
    if os.path.exists(known):
        options += [f"HostKeyAlias={node}", f"UserKnownHostsFile={known}"]
    words = [word for option in options for word in ("-o", option)]
    return ("/usr/bin/ssh", "-e", "none", *words, f"root@{ip_of(node) or node}", "--", shlex.join(argv))
