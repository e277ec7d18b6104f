"""The installed wheel runs outside the checkout."""

import re
import subprocess
import sys
import sysconfig
import urllib.request
from pathlib import Path

import pytest

from tests.project.script_files import SCRIPT_FILES
from tests.support.wheel import ROOT, install

pytestmark = pytest.mark.integration

PAGE = re.compile(r"http://127\.0\.0\.1:\S+")


def test_the_demo_runs_from_the_wheel_in_an_empty_folder(tmp_path: Path) -> None:
    """The wheel must include the page, the translations, the migrations, the node scripts and the service files."""
    bot, empty = install(tmp_path / "venv", sys.executable, sysconfig.get_path("purelib")), tmp_path / "empty"
    empty.mkdir()
    (data,) = tmp_path.glob("venv/lib/*/site-packages/bot/cli/service/data")
    for name in ("deploy/pve-cluster-bot.service", "deploy/sysusers.conf", "config.example.toml"):
        assert (data / Path(name).name).read_bytes() == (ROOT / name).read_bytes()
    (packages,) = tmp_path.glob("venv/lib/*/site-packages")
    for script in SCRIPT_FILES:
        assert (packages / script.relative_to(ROOT)).read_bytes() == script.read_bytes()
    with subprocess.Popen([bot, "demo", "--no-browser"], cwd=empty, stderr=subprocess.PIPE, text=True) as demo:
        assert demo.stderr is not None
        try:
            (page,) = PAGE.findall(demo.stderr.readline())
            with urllib.request.urlopen(page) as answer:
                assert "<html" in answer.read().decode()
        finally:
            demo.terminate()
    assert demo.returncode == 0
    assert list(empty.iterdir()) == []
