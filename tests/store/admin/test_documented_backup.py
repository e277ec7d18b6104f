"""The documented backup and restore commands leave an intact ledger."""

from __future__ import annotations

import re
import shlex
import subprocess
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from bot.cli import main

PAGE = Path(__file__).parents[3] / "docs" / "operating.md"
CONFIG = """
slack = { bot_token = "env:BOT", app_token = "env:APP" }
database.url = "env:DATABASE_URL"
clusters.pve-prod.nodes = [{ name = "pve01", host = "127.0.0.1" }]
"""


def blocks(title: str) -> list[str]:
    """What a shell is told in that part of the page."""
    _, _, part = PAGE.read_text(encoding="utf-8").partition(f"\n## {title}\n")
    return re.findall(r"^```sh\n(.*?)^```", part.partition("\n## ")[0], re.MULTILINE | re.DOTALL)


def tell(block: str) -> None:
    """As a shell would; our own command in this process, where it starts at once."""
    for line in block.splitlines():
        if line.startswith("pve-cluster-bot "):
            with pytest.raises(SystemExit, match=r"^0$"):
                main(shlex.split(line)[1:])
        else:
            subprocess.run(["sh", "-c", line], check=True)


def test_what_was_backed_up_can_be_put_back(url: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The folder and the environment are the real part here."""
    server, is_file = urlsplit(url), url.startswith("sqlite")
    login = {"PGHOST": server.hostname or "", "PGPORT": str(server.port), "PGUSER": server.username or ""}
    for name, value in {**login, "DATABASE_URL": url, "BOT": "xoxb-1", "APP": "xapp-1"}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(tmp_path)
    Path("config.toml").write_text(CONFIG)
    here, name = ("pve-cluster-bot.db", "bot.db") if is_file else ("pve_cluster_bot", server.path[1:])
    backup, (file, dump, verify) = blocks("Backup")[0 if is_file else 1], blocks("Restore")
    tell(backup.replace(here, name))
    tell(f"echo broken > {name}" if is_file else f"dropdb {name}")
    tell((file if is_file else dump).replace(here, name))
    tell(verify)
