"""The commands of docs/backup.md restore a backup and leave an audit log that verifies."""

from __future__ import annotations

import getpass
import shlex
import subprocess
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from bot.cli import main
from tests.cli.test_audit_export import KEY
from tests.support.doc_commands import commands

SQLITE = commands("docs/backup.md", "Back up"), commands("docs/backup.md", "Restore")
POSTGRESQL = commands("docs/backup.md", "Back up PostgreSQL"), commands("docs/backup.md", "Restore PostgreSQL")
CONFIG = f"""
slack = {{ bot_token = "env:BOT", app_token = "env:APP" }}
database.url = "env:DATABASE_URL"
audit = {{ key = "file:audit.key", file = "checkpoints.jsonl", sign_promptly = true }}
people.me.logins = ["{getpass.getuser()}"]
clusters.pve-prod.nodes = [{{ name = "pve01", host = "127.0.0.1" }}]
"""


def run(script: str, code: int = 0) -> None:
    """Run the bot's commands in this process and the others in a shell. There is no service to stop or start."""
    for line in script.replace("sudo ", "").splitlines():
        if line.startswith("pve-cluster-bot "):
            with pytest.raises(SystemExit, match=rf"^{code}$"):
                main(shlex.split(line)[1:])
        elif not line.startswith("systemctl "):
            subprocess.run(["sh", "-c", line], check=True)


def test_documented_restore_records_the_loss(
    url: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    server = urlsplit(url)
    backup, restore = SQLITE if url.startswith("sqlite") else POSTGRESQL
    login = {"PGHOST": server.hostname or "", "PGPORT": str(server.port), "PGUSER": server.username or ""}
    for name, value in {**login, "DATABASE_URL": url, "BOT": "xoxb-1", "APP": "xapp-1", "LC_ALL": "C.UTF-8"}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.delenv("SUDO_UID", raising=False)
    monkeypatch.chdir(tmp_path)
    Path("config.toml").write_text(CONFIG)
    Path("audit.key").write_text(KEY)

    run(backup.replace("pve_cluster_bot", server.path[1:]))
    run("pve-cluster-bot do nonsense", code=1)
    run(restore.replace("pve_cluster_bot", server.path[1:]))

    assert "lost in a restore from backup" in capsys.readouterr().err
