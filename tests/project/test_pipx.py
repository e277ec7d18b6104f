"""The documented ways to install and upgrade work with the real pipx. Needs PyPI and conda-forge."""

import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from importlib.metadata import distributions
from pathlib import Path
from urllib.parse import quote

import pytest
from packaging.utils import canonicalize_name

from tests.support.doc_commands import commands
from tests.support.wheel import ROOT, UV

pytestmark = pytest.mark.integration

PIPX = {"debian-12": "1.1.0", "ubuntu-24.04": "1.4.3", "debian-13": "1.7.1", "latest": "1.22.0"}
CLONE = "my clone"  # the commands must quote the path
PYTHON = "/opt/python3.15/bin/python3.15"
SOURCES = [
    "bot",
    "migrations",
    "deploy",
    "config.example.toml",
    "constraints.txt",
    "pyproject.toml",
    "README.md",
    ".gitignore",
]
COMMIT = "git add . && git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m test"


@dataclass(frozen=True)
class Host:
    """A directory that stands for /, with pipx and a repository of the checkout's sources."""

    root: Path

    def run(self, script: str) -> str:
        """Run documented commands in the repository, without sudo."""
        for documented, local in {
            "sudo ": "",
            "=/": f"={self.root}/",
            "https://git.example.com/pve-cluster-bot.git": f"file://localhost{self.root}/{quote(CLONE)}",
            PYTHON: sys.executable,
            "deploy/install_python.py": f"deploy/install_python.py {self.root}/opt/python3.15",
        }.items():
            script = script.replace(documented, local)
        path = f"{self.root}/tools/bin:{self.root}/usr/local/bin:{os.environ['PATH']}"
        environment = {**os.environ, "PATH": path, "PYTHONPATH": "", "PIP_COMPILE": "0"}
        environment["PIPX_HOME"] = f"{self.root}/root/pipx"  # for the commands that name none
        done = subprocess.run(
            ["sh", "-ec", script], cwd=self.root / CLONE, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def assert_installs_a_change(self, script: str) -> None:
        """Commit a change that keeps the version number, and expect `script` to install it with both extras."""
        (self.root / CLONE / "bot/change.txt").write_text(script)
        self.run(f"{COMMIT}\n{script}")
        (packages,) = self.root.glob("opt/pipx/venvs/pve-cluster-bot/lib/*/site-packages")
        assert (packages / "bot/change.txt").read_text() == script
        assert {"matplotlib", "psycopg"} <= {path.name for path in packages.iterdir()}
        installed = {f"{canonicalize_name(each.name)}=={each.version}" for each in distributions(path=[str(packages)])}
        pinned = {line.split()[0] for line in (ROOT / "constraints.txt").read_text().splitlines()}
        assert [name.partition("==")[0] for name in installed - pinned] == ["pve-cluster-bot"]
        assert "/pve-cluster" in self.run("pve-cluster-bot manifest")


@pytest.fixture(scope="module")
def host(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Host:
    """Share one host for each pipx, so that every installation after the first is an upgrade."""
    if not shutil.which("git"):
        pytest.skip("needs git")
    pipx = f"pipx=={PIPX[request.param]}"
    root = tmp_path_factory.mktemp("host")
    (root / CLONE).mkdir()
    subprocess.run(["cp", "-a", *SOURCES, root / CLONE], cwd=ROOT, check=True)
    subprocess.run(["git", "init", "--quiet", "--initial-branch=main", root / CLONE], check=True)
    subprocess.run([UV, "venv", "--python", sys.executable, root / "tools"], cwd=root, check=True)
    subprocess.run([UV, "pip", "install", "--python", root / "tools", pipx, "pip"], cwd=root, check=True)
    return Host(root)


@pytest.mark.parametrize("host", ["ubuntu-24.04", "debian-13"], indirect=True)
def test_install_python(host: Host) -> None:
    """Running the script again is how that Python is updated."""
    _apt, script = commands("docs/operating.md", "Install Python").splitlines()
    host.run(f"umask 077\n{script}\n{script}")
    python = host.root / PYTHON.lstrip("/")
    check = "import ensurepip, sqlite3, ssl, sys; print(sys.version_info[:2], ssl.get_default_verify_paths().openssl_cafile)"
    version, _, certificates = subprocess.check_output([python, "-c", check], text=True).strip().rpartition(" ")
    assert version == "(3, 15)"
    assert Path(certificates).samefile("/etc/ssl/certs/ca-certificates.crt")
    closed = f"find {python.parents[1]} ! -name __pycache__ ! -path '*/conda-meta/*' ! -name '*.pyc' ! -perm -o=r"
    assert host.run(closed) == ""


@pytest.mark.parametrize("host", PIPX, indirect=True)
def test_install_with_unusable_default_python(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    old = host.root / "old-python"  # good only for pipx's own copy of pip
    old.write_text(f'#!/bin/sh\ncase "$*" in */pipx/shared) exec {sys.executable} "$@" ;; esac\nexit 1\n')
    old.chmod(0o755)
    monkeypatch.setenv("PIPX_DEFAULT_PYTHON", str(old))
    host.assert_installs_a_change(commands("docs/operating.md", "Install the package"))


@pytest.mark.parametrize("host", ["debian-12", "debian-13"], indirect=True)
def test_install_from_git_url(host: Host) -> None:
    host.assert_installs_a_change(commands("docs/operating.md", "From a git URL"))


@pytest.mark.parametrize("host", ["debian-12", "debian-13"], indirect=True)
def test_install_from_wheel(host: Host) -> None:
    build = "python3 -m pip wheel --no-deps .\n"
    host.assert_installs_a_change(build + commands("docs/operating.md", "From a wheel"))
