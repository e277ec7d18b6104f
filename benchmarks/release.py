"""Export the last release, so that a benchmark can measure it and this tree in one run."""

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

RELEASE = "b70fae05"  # 0.11.0
LIMIT_RATIO = 1.1  # no regression, with a margin for noise
_ROOT = Path(__file__).parents[1]


@contextmanager
def exported(commit: str = RELEASE) -> Iterator[Path]:
    """Yield a temporary directory with the files of the release."""
    archive = subprocess.run(["git", "archive", commit], cwd=_ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"the comparison needs commit {commit}")
    with tempfile.TemporaryDirectory() as export:
        subprocess.run(["tar", "-x", "-C", export], input=archive.stdout, check=True)
        yield Path(export)
