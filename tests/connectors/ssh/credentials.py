"""Certificates and a private ssh-agent, made with OpenSSH's own programs."""

import os
import subprocess
import tempfile
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from bot.core.action import NodeUnreachableError
from tests.connectors.ssh.sshd import SSHD, call, nodes_of, reason, until

needs_sshd = pytest.mark.skipif(SSHD is None, reason="sshd is not installed")


def public(key):
    return Path(f"{key}.pub").read_text()


def sign(authority, key, *options):
    subprocess.run(["ssh-keygen", "-q", "-s", authority, "-I", "test", *options, f"{key}.pub"], check=True)


@contextmanager
def running_agent(*ssh_add_arguments):
    with tempfile.TemporaryDirectory() as folder:  # short enough for a socket path
        path = Path(folder) / "agent"
        env = {"PATH": os.environ["PATH"], "SSH_AUTH_SOCK": str(path), "SSH_ASKPASS": "/bin/false"}
        with subprocess.Popen(["ssh-agent", "-D", "-a", path], stdout=subprocess.DEVNULL, env=env) as process:
            try:
                until(path.exists)
                if ssh_add_arguments:
                    subprocess.run(["ssh-add", "-q", *ssh_add_arguments], env=env, check=True)
                yield path
            finally:
                process.terminate()


def ask(login, connect=None):
    with closing(nodes_of(connect, pve01=login)) as nodes:
        return nodes.ask([call("true")])[0]


def code(answer):
    """Return "ok", or the code of a failure after rendering it in both languages."""
    if isinstance(answer, NodeUnreachableError):
        reason(answer)
        return answer.text.code
    assert answer.exit == 0
    return "ok"
