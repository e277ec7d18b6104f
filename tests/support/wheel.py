"""Install the wheel in its own environment, as pipx does, sharing only third-party dependencies."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
UV = Path(sys.executable).parent / "uv"
OFFLINE = {**os.environ, "UV_OFFLINE": "1"}


def install(venv: Path, python: str, dependencies: str) -> Path:
    """Install into a new relocatable `venv` and return the executable.

    `dependencies` is the directory of third-party packages, absolute or relative to the new site-packages.
    """
    _uv("build", "--quiet", "--wheel", "--out-dir", venv.parent)
    (wheel,) = venv.parent.glob("*.whl")
    _uv("venv", "--quiet", "--relocatable", "--python", python, venv)
    _uv("pip", "install", "--quiet", "--python", venv, "--no-deps", wheel)
    (packages,) = venv.glob("lib/python*/site-packages")
    # `site` does not process .pth files in a directory added this way, so the checkout stays off the path.
    (packages / "dependencies.pth").write_text(f"{dependencies}\n")
    return venv / "bin" / "pve-cluster-bot"


def _uv(*words: str | Path) -> None:
    done = subprocess.run([UV, *words], cwd=ROOT, env=OFFLINE, capture_output=True, text=True, check=False)
    if "not found in the cache" in done.stderr:
        pytest.skip("what builds a wheel is not in uv's cache here, and this test fetches nothing")
    assert done.returncode == 0, done.stderr
