"""The generated documentation pages are up to date."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"


def test_the_pages_are_as_the_code_is() -> None:
    assert write("--check", DOCS) == 0, "run scripts/write-pages"


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("requests.md", "    approved --> denied : stop\n"),
        ("requests.md", "    running : 🔄 running\n"),
        ("words.md", "- 👥 `remove NODE"),
    ],
)
def test_a_page_that_lacks_a_line_is_found_and_written_anew(name: str, line: str, tmp_path: Path) -> None:
    for page in ("requests.md", "words.md"):
        shutil.copy(DOCS / page, tmp_path)
    whole = (tmp_path / name).read_text(encoding="utf-8")
    assert line in whole
    (tmp_path / name).write_text(whole.replace(line, ""), encoding="utf-8")
    assert write("--check", tmp_path) == 1
    assert write("", tmp_path) == 0
    assert (tmp_path / name).read_text(encoding="utf-8") == whole


def write(option: str, folder: Path) -> int:
    argv = [sys.executable, str(ROOT / "scripts" / "write-pages"), *option.split(), str(folder)]
    return subprocess.run(argv, check=False, capture_output=True).returncode
