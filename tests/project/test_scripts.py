"""The scripts behind `make` explain missing prerequisites."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from benchmarks.__main__ import main as run_benchmarks

pytestmark = pytest.mark.integration

ROOT = Path(__file__).parents[2]
TOOLS = ("bash", "sh", "id", "grep", "cat", "dirname", "env", "chmod", "rm", "touch")


def tools(folder: Path, **own: str) -> Path:
    """Build a PATH with a minimal set of tools, plus the shell scripts in `own`."""
    folder.mkdir()
    for name in TOOLS:
        found = next(Path(place, name) for place in ("/usr/bin", "/bin") if Path(place, name).exists())
        (folder / name).symlink_to(found)
    for name, text in own.items():
        path = folder / name.replace("_", "-")
        path.unlink(missing_ok=True)
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)
    return folder


def run(script: str, path: Path, *args: str, cwd: Path = ROOT, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["/bin/bash", str(ROOT / "scripts" / script), *args],
        env={"PATH": str(path), "HOME": "/nonexistent", **environment},
        cwd=cwd,
        capture_output=True,
        text=True,
        check=False,
    )


def test_a_plain_user_is_told_what_may_be_skipped_and_why(tmp_path: Path) -> None:
    ran = run("install-test-packages", tools(tmp_path / "bin", id="echo 1000", apt_get="exit 1", dpkg_query="exit 1"))
    assert ran.returncode == 0
    for what in ("the lab", "tests of check with sudo", "PostgreSQL tests", "the image"):
        (line,) = [one for one in ran.stdout.splitlines() if one.startswith(f"{what} may be skipped")]
        assert line.endswith("installing packages requires root")
    assert "postgresql" in ran.stdout
    assert "they need Node.js 26" in ran.stdout
    assert "they need root" in ran.stdout


def test_missing_apt_get_is_reported_to_root(tmp_path: Path) -> None:
    ran = run("install-test-packages", tools(tmp_path / "bin", id="echo 0"))
    assert ran.returncode == 0
    assert "PostgreSQL tests may be skipped: missing packages: postgresql pgbouncer; apt-get not found" in ran.stdout


LOCKED = 'echo "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 7 (apt)" >&2; exit 100'


def install(folder: Path, apt_get: str, *, user: int = 0, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run the installer against a stand-in for apt, with its stamp and policy file in `folder`."""
    sleep = "test -e policy || echo slept >>calls"
    path = tools(folder / "bin", id=f"echo {user}", apt_get=apt_get, dpkg_query="exit 1", sleep=sleep)
    ran = run("install-test-packages", path, "stamp", cwd=folder, POLICY_RC_D="policy", **environment)
    assert ran.returncode == 0, ran.stderr
    assert not (folder / "policy").exists()
    return ran


def test_the_installer_waits_for_the_lock_and_forbids_service_starts_only_while_it_runs_apt(tmp_path: Path) -> None:
    ran = install(tmp_path, f'test -e policy && echo "$1" >>calls; test -e "$1" && exit; touch "$1"; {LOCKED}')
    assert (tmp_path / "calls").read_text().split()[:6] == ["update", "slept", "update", "install", "slept", "install"]
    assert "apt is locked by another process" in ran.stdout
    assert (tmp_path / "stamp").exists()


@pytest.mark.parametrize(
    ("apt_get", "cause"),
    [(LOCKED, "held by process 7"), ('case "$*" in *pgbouncer*) echo "E: no mirror" >&2; exit 100; esac', "no mirror")],
)
def test_a_failed_installation_leaves_no_stamp(tmp_path: Path, apt_get: str, cause: str) -> None:
    ran = install(tmp_path, apt_get, APT_LOCK_WAIT_S="0")
    assert cause in ran.stderr
    assert "could not install postgresql pgbouncer" in ran.stderr
    assert not (tmp_path / "stamp").exists()


def test_a_run_without_root_does_not_keep_root_from_installing_later(tmp_path: Path) -> None:
    install(tmp_path, "exit 0", user=1000)
    assert not (tmp_path / "stamp").exists()


@pytest.mark.parametrize(("user", "suites"), [(0, {"lab", "postgres", "shellcheck", "browser"}), (1000, set())])
def test_ci_requires_the_suites_only_as_root(tmp_path: Path, user: int, suites: set[str]) -> None:
    path = tools(tmp_path / "bin", id=f"echo {user}", grep="exit 1")
    argv = [shutil.which("make") or "make", "--eval", "show: ; @echo $(REQUIRED_SUITES)", "show"]
    shown = subprocess.run(argv, env={"PATH": str(path)}, cwd=ROOT, capture_output=True, text=True, check=True)
    assert set(shown.stdout.split()) == {f"--require-suite={suite}" for suite in suites}


def test_benchmarks_name_a_missing_sshd(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("tests.connectors.ssh.sshd.SSHD", None)
    monkeypatch.setattr("sys.argv", ["benchmarks", "ssh"])
    try:
        assert run_benchmarks() == 0
    except pytest.skip.Exception:
        pytest.fail("the missing program ended the run")
    assert capsys.readouterr().out.startswith("skipped: ssh: no sshd (apt-get install openssh-server)")


# As Debian and Ubuntu have it without python3-venv: the interpreter is there, ensurepip is not.
WITHOUT_ENSUREPIP = f"""
case "$*" in *ensurepip*) exit 1;; *venv*) echo "made with $*"; exit 0;; esac
exec {sys.executable} "$@"
"""


def test_a_plain_user_without_ensurepip_is_told_what_to_install(tmp_path: Path) -> None:
    path = tools(tmp_path / "bin", id="echo 1000", python3=WITHOUT_ENSUREPIP)
    ran = run("make-venv", path, cwd=tmp_path, PYTHON="python3")
    assert ran.returncode == 1
    assert ran.stderr == "python3 has no ensurepip: install it first, as root: apt-get install python3-venv\n"


def test_root_without_ensurepip_gets_it_from_the_packages(tmp_path: Path) -> None:
    path = tools(tmp_path / "bin", id="echo 0", python3=WITHOUT_ENSUREPIP, apt_get='echo "apt-get $*"')
    ran = run("make-venv", path, cwd=tmp_path, PYTHON="python3")
    assert ran.returncode == 0, ran.stderr
    assert ran.stdout.splitlines() == [
        "apt-get update -qq",
        "apt-get install -qq -y --no-install-recommends python3-venv",
        "made with -m venv .venv",
    ]


def test_a_python_that_is_too_old_is_named(tmp_path: Path) -> None:
    old = 'case "$1" in -c) exit 1;; esac; echo "Python 3.9.2"'
    ran = run("make-venv", tools(tmp_path / "bin", old=old), cwd=tmp_path, PYTHON="old")
    assert ran.returncode == 1
    assert ran.stderr.splitlines() == [
        "Python 3.15 or later is needed; old is Python 3.9.2. Name another with: make PYTHON=/opt/python3.15/bin/python3.15",
        "To install it there, run: sudo pipx run deploy/install_python.py",
    ]


def test_nothing_is_installed_outside_the_virtual_environment() -> None:
    """The system's pip would refuse (PEP 668)."""
    makefile = (ROOT / "Makefile").read_text(encoding="utf-8")
    pips = [line.strip() for line in makefile.splitlines() if "pip install" in line]
    assert pips
    assert all(line.startswith("$(BIN)/python -m pip ") for line in pips)
    assert "--break-system-packages" not in makefile
