"""The refresh script and the repositories read, with real apt in a private directory and a mirror on loopback."""

import hashlib
import os
import shutil
import subprocess
import threading
import time
from dataclasses import replace
from email.utils import formatdate
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from bot.cluster.host.repositories import Repositories, SourceOrigins
from bot.cluster.packages.checks import check_repositories
from bot.cluster.packages.scripts import REFRESH_ARGV
from bot.cluster.packages.space import UpgradeSize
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

    def codes(self):
        """Return the findings about Debian's and Proxmox's sources, on a node that runs trixie."""
        state, origins = replace(self.state(), codename="trixie"), SourceOrigins.parse(self.run(*SourceOrigins.ARGV))
        return [finding.code for finding in check_repositories(state, None, "pve01", origins)]

    def add_source(self, suite, release="", index=INDEX, component="main"):
        """Add an unsigned source. Without the fields of a Release file, the server does not have it."""
        with self.sources.open("a") as sources:
            sources.write(f"deb [trusted=yes] http://127.0.0.1:{self.server.server_port} {suite} {component}\n")
        if release:
            dist, path = self.root / "dists" / suite, f"{component}/binary-amd64/Packages"
            (dist / path).parent.mkdir(parents=True)
            (dist / path).write_text(index)
            digest = f"SHA256:\n {hashlib.sha256(index.encode()).hexdigest()} {len(index)} {path}\n"
            (dist / "Release").write_text(f"{release}\nSuite: {suite}\nDate: {formatdate(usegmt=True)}\n{digest}")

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


@pytest.mark.parametrize(
    ("suite", "release", "codes"),
    [
        ("stable-security", "Origin: Debian\nCodename: forky-security", ["packages.mixed-suites"]),
        ("stable-security", "Origin: Debian\nCodename: trixie-security", []),
        ("bookworm", "Origin: Vendor\nCodename: bookworm", []),
        ("bookworm", "Codename: bookworm", []),
    ],
)
def test_sources_are_judged_by_their_release_file(apt, suite, release, codes):
    apt.add_source(suite, release)
    apt.run(*REFRESH_ARGV)
    assert apt.codes() == codes


@pytest.mark.parametrize(("codename", "codes"), [("trixie", []), ("bookworm", ["packages.mixed-suites"])])
def test_a_mirror_with_its_own_origin_is_a_proxmox_repository(apt, codename, codes):
    apt.sources.write_text("")
    apt.add_source("production", f"Origin: Our mirror\nCodename: {codename}", component="pve-no-subscription")
    apt.run(*REFRESH_ARGV)
    assert apt.codes() == codes
    apt.server.failure = 401
    apt.run(*REFRESH_ARGV)
    assert apt.codes() == [*codes, "packages.refresh-failed"]


@pytest.mark.parametrize("failure", [404, 401])
@pytest.mark.parametrize("path", ["vendor ./", "vendor/ /", "vendor deb/amd64/", "~my_vendor/ stable main"])
def test_a_vendor_that_is_gone_does_not_block(apt, path, failure):
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as vendor:
        vendor.failure = failure
        threading.Thread(target=vendor.serve_forever, args=(0.01,), daemon=True).start()
        with apt.sources.open("a") as sources:
            sources.write(f"deb http://t0ken:@127.0.0.1:{vendor.server_port}/{path}\n")
        apt.run(*REFRESH_ARGV)
        vendor.shutdown()
    assert apt.state().refresh_error
    assert "t0ken" not in apt.state().refresh_error
    assert apt.codes() == []


@pytest.mark.parametrize(("apt", "is_daily"), [("", True), ("", False), ("unsigned", False)], indirect=["apt"])
def test_a_failed_refresh_blocks_only_if_it_missed_debian_or_proxmox(apt, is_daily):
    refresh = apt.daily_refresh if is_daily else lambda: apt.run(*REFRESH_ARGV)
    apt.add_source("vendor")
    refresh()
    assert apt.state().failed == (f"http://127.0.0.1:{apt.server.server_port} vendor",)
    assert apt.codes() == []

    apt.server.failure = 401
    refresh()
    assert apt.codes() == ["packages.refresh-failed"]


def test_the_size_of_an_upgrade_is_read_without_changing_anything(apt):
    status = apt.root / "var/lib/dpkg/status"
    status.parent.mkdir()
    status.write_text(
        "Package: big\nStatus: install ok installed\nVersion: 1\nArchitecture: all\nInstalled-Size: 1024\n"
    )
    with (apt.root / "apt.conf").open("a") as conf:
        conf.write(f'Dir::State::status "{status}";\n')
    assert UpgradeSize.parse(apt.run(*UpgradeSize.ARGV)) == UpgradeSize()
    sizes = f"Size: {300 * 10**6}\nInstalled-Size: {1201 * 1024}\nSHA256: {'0' * 64}"
    apt.add_source("big", "Origin: Big", f"Package: big\nVersion: 2\nArchitecture: all\nFilename: big.deb\n{sizes}\n")
    apt.run("apt-get", "update")
    assert UpgradeSize.parse(apt.run(*UpgradeSize.ARGV)) == UpgradeSize(download_mib=287, added_mib=1200)
    assert [*status.parent.iterdir()] == [status]


def test_malformed_source(apt):
    apt.sources.write_text("deb nonsense\n")
    assert "Malformed" in apt.state().error
