"""The refresh script and the repositories read, with real apt in a private directory and a mirror on loopback."""

import hashlib
import os
import shutil
import subprocess
import threading
import time
from email.utils import formatdate
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from bot.cluster.packages.repositories import Repositories
from bot.cluster.packages.scripts import REFRESH_ARGV
from bot.core.action import CommandResult

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(not (shutil.which("apt-get") and shutil.which("gpg")), reason="needs apt and gpg"),
]
INDEX = "Package: dummy\nVersion: 1\nArchitecture: all\nFilename: dummy.deb\nSize: 1\n"


class Handler(SimpleHTTPRequestHandler):
    def do_GET(self):
        if self.server.failure:
            self.send_error(self.server.failure)
        else:
            super().do_GET()

    def log_message(self, *_):
        pass


class Apt:
    def __init__(self, root, server):
        self.root, self.server = root, server
        self.sources = root / "etc/apt/sources.list"

    def run(self, *argv):
        argv = [word.replace("/var/", f"{self.root}/var/") for word in argv]
        env = {"PATH": os.environ["PATH"], "APT_CONFIG": str(self.root / "apt.conf")}
        done = subprocess.run(argv, env=env, capture_output=True, text=True, check=False)
        return CommandResult("pve01", done.returncode, done.stdout.replace(str(self.root), ""), done.stderr)

    def state(self):
        return Repositories.parse(self.run(*Repositories.ARGV))

    def daily_refresh(self):
        """Refresh as Proxmox's task does, whose times are whole seconds."""
        time.sleep(1.02 - time.time() % 1)
        start, code = int(time.time()), self.run("apt-get", "update").exit
        status = f"command 'apt-get update' failed: exit code {code}" if code else "OK"
        line = f"UPID:pve01:000004A6:00071BB7:{start:08X}:aptupdate::root@pam: {int(time.time()):08X} {status}\n"
        (self.root / "var/log/pve/tasks/index").write_text(line)
        return code


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    folder = tmp_path_factory.mktemp("repo")
    dist, index = folder / "dists/trixie", "pve-test/binary-amd64/Packages"
    (dist / index).parent.mkdir(parents=True)
    (dist / index).write_text(INDEX)
    (dist / "Release").write_text(
        f"Codename: trixie\nDate: {formatdate(usegmt=True)}\nArchitectures: amd64\nComponents: pve-test\n"
        f"SHA256:\n {hashlib.sha256(INDEX.encode()).hexdigest()} {len(INDEX)} {index}\n"
    )
    script = """trap 'gpgconf --kill gpg-agent' EXIT
    gpg --batch --passphrase '' --quick-generate-key test ed25519
    gpg --export >key.gpg
    gpg --clearsign -o dists/trixie/InRelease dists/trixie/Release
    touch -d '30 days ago' dists/trixie/InRelease"""
    subprocess.run(["sh", "-ec", script], cwd=folder, env={**os.environ, "GNUPGHOME": str(folder)}, check=True)
    return folder


@pytest.fixture
def apt(request, repository, tmp_path):
    for folder in ("etc/apt/apt.conf.d", "var/lib/apt/lists", "var/cache/apt", "var/log/pve/tasks"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "apt.conf").write_text(
        f'Dir "{tmp_path}"; APT::Architecture "amd64"; APT::Sandbox::User "root"; Acquire::Retries "0";\n'
    )
    shutil.copytree(repository / "dists", tmp_path / "dists")
    option = f"signed-by={repository}/key.gpg"
    if getattr(request, "param", "") == "unsigned":
        (tmp_path / "dists/trixie/InRelease").unlink()
        option = "trusted=yes"
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=tmp_path)) as server:
        server.failure = 0
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        apt = Apt(tmp_path, server)
        apt.sources.write_text(f"deb [{option}] http://user:hunter2@127.0.0.1:{server.server_port} trixie pve-test\n")
        assert apt.state().missed
        assert apt.run("apt-get", "update", "--error-on=any").exit == 0
        yield apt
        server.shutdown()


def test_daily_refresh_counts_only_if_the_mirror_answered(apt):
    assert apt.daily_refresh() == 0
    unchanged = apt.state()
    assert (unchanged.missed, unchanged.refresh_error) == ([], "")
    assert unchanged.age_s < 60

    apt.server.shutdown()
    apt.server.server_close()
    assert apt.daily_refresh() == 0
    assert apt.state().missed == [f"http://127.0.0.1:{apt.server.server_port} trixie"]


@pytest.mark.parametrize("recovery", [REFRESH_ARGV, ("apt-get", "update")], ids=["bot", "shell"])
def test_failed_refresh_is_remembered_until_one_succeeds(apt, recovery):
    apt.server.failure = 401
    assert apt.run(*REFRESH_ARGV).exit == 0
    assert "401" in apt.state().refresh_error
    assert "hunter2" not in repr(apt.state())

    apt.server.failure = 0
    apt.run(*recovery)
    assert (apt.state().missed, apt.state().refresh_error) == ([], "")


def test_failed_daily_refresh(apt):
    apt.server.failure = 401
    assert apt.daily_refresh() == 100
    assert "exit code 100" in apt.state().refresh_error


@pytest.mark.parametrize("apt", ["unsigned"], indirect=True)
def test_only_our_refresh_confirms_an_unchanged_unsigned_repository(apt):
    assert apt.daily_refresh() == 0
    assert apt.state().missed
    apt.run(*REFRESH_ARGV)
    assert not apt.state().missed


def test_malformed_source(apt):
    apt.sources.write_text("deb nonsense\n")
    assert "Malformed" in apt.state().error
