"""The Dockerfile builds and runs on real engines, leaving only plain Debian and the virtual environment."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.lab.kernel import SYSTEM_PATH

ROOT = Path(__file__).parents[2]
TOOLS = ("buildah", "podman", "runc", "mmdebstrap")
MISSING = [tool for tool in TOOLS if not shutil.which(tool, path=SYSTEM_PATH)]
ALONE = ("unshare", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child")
CONFIG = """[slack]
transport = "http"
bot_token = "env:BOT_TOKEN"
signing_secret = "env:SIGNING_SECRET"
[clusters.pve-prod]
nodes = [{ name = "pve01", host = "127.0.0.1" }]
"""


@pytest.mark.skipif(bool(MISSING), reason=f"not installed: {', '.join(MISSING)}")
def test_the_image_is_healthy_read_only_and_without_root() -> None:
    argv = [*ALONE, str(ROOT / "tests/lab/node/image"), str(ROOT)]
    done = subprocess.run(argv, input=CONFIG, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines() == [
        "healthy",
        "user 10001",
        "ModuleNotFoundError: No module named 'pytest'",
        "ended with 0",
    ]
