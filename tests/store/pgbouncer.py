"""A real PgBouncer on the loopback, in front of a test database."""

import os
import socket
import subprocess
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from sqlalchemy import make_url

from tests.connectors.ssh.sshd import until
from tests.store.postgres import free_port

PROGRAM = Path("/usr/sbin/pgbouncer")


@contextmanager
def pooled(url, mode):
    """Yield the URL of the same database behind PgBouncer, or `url` itself if `mode` is "direct"."""
    if mode == "direct":
        yield url
        return
    if not PROGRAM.exists():
        pytest.skip("PgBouncer is not installed (apt-get install pgbouncer)")
    server, port = make_url(url), free_port()
    with TemporaryDirectory() as folder:
        config = Path(folder, "pgbouncer.ini")
        config.write_text(
            f"[databases]\n* = host=127.0.0.1 port={server.port} user={server.username}\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n"
            f"auth_type = any\npool_mode = {mode}\ndefault_pool_size = 40\n"
        )
        user = ("-u", "postgres") if os.geteuid() == 0 else ()
        with subprocess.Popen([PROGRAM, "-q", *user, config]) as process:
            try:
                until(lambda: _is_listening(port))
                yield server.set(port=port).render_as_string(hide_password=False)
            finally:
                process.kill()


def _is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
