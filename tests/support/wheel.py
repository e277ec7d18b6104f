"""The wheel, installed as `pipx install` does it: an environment of its own, with nothing of the checkout but its dependencies."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
UV = Path(sys.executable).parent / "uv"
OFFLINE = {**os.environ, "UV_OFFLINE": "1"}


def install(venv: Path, python: str, dependencies: str) -> Path:
    """The command, in a new *venv*, which can be moved. *dependencies*: where they lie, as seen from its site-packages."""
    _uv("build", "--quiet", "--wheel", "--out-dir", venv.parent)
    (wheel,) = venv.parent.glob("*.whl")
    _uv("venv", "--quiet", "--relocatable", "--python", python, venv)
    _uv("pip", "install", "--quiet", "--python", venv, "--no-deps", wheel)
    (packages,) = venv.glob("lib/python*/site-packages")
    # Of a folder that is named there only the modules are found: what leads from it to the checkout is not read (site).
    (packages / "dependencies.pth").write_text(f"{dependencies}\n")
    return venv / "bin" / "pve-cluster-bot"


def _uv(*words: str | Path) -> None:
    done = subprocess.run([UV, *words], cwd=ROOT, env=OFFLINE, capture_output=True, text=True, check=False)
    if "not found in the cache" in done.stderr:
        pytest.skip("what builds a wheel is not in uv's cache here, and this test fetches nothing")
    assert done.returncode == 0, done.stderr
