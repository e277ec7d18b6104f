"""Every documented installation uses the versions in uv.lock."""

import re
import subprocess

import pytest

from bot.cli.service.installer import INSTALL_PACKAGE, INSTALL_PYTHON
from tests.support.wheel import ROOT, UV


def test_constraints_equal_the_lock_file() -> None:
    (options,) = re.findall(r"/uv export --quiet --locked (.+) --output-file", (ROOT / "Makefile").read_text())
    argv = [UV, "export", "--frozen", "--offline", *options.split()]
    exported = subprocess.run(argv, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert (ROOT / "constraints.txt").read_text() == exported, "run `make constraints`"


@pytest.mark.parametrize("page", ["README.md", "docs/quick-start.md", "docs/operating.md"])
def test_install_commands_use_the_constraints(page: str) -> None:
    text = re.sub(r"\\\n +", "", (ROOT / page).read_text(encoding="utf-8"))
    assert f"{INSTALL_PYTHON}\n{INSTALL_PACKAGE}" in text
    for command in re.findall(r"pipx install .*", text):
        assert r'-c \"$PWD/constraints.txt\""' in command
        assert "--python /opt/python3.15/bin/python3.15 " in command
