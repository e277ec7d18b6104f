"""The quick start, done as written, with a local Slack and simulated nodes in place of the real ones."""

import json
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from textwrap import dedent

import pytest

from tests.cli.server import Environment, local_environment, serving
from tests.cli.shell import ROOT, Shell

START, SSH = ((ROOT / "docs" / name).read_text(encoding="utf-8") for name in ("quick-start.md", "ssh.md"))
needs_keyscan = pytest.mark.skipif(shutil.which("ssh-keyscan") is None, reason="ssh-keyscan is not installed")


def shown(begins: str) -> list[str]:
    """Return the command on the SSH page that starts with this prefix."""
    (line,) = re.findall(rf"^ +({begins} .*)$", SSH, re.MULTILINE)
    return shlex.split(line, comments=True)


def scanned(port: int) -> str:
    """As the page's ssh-keyscan, of one node on the loopback."""
    assert shown("ssh-keyscan")[-2] == ">"
    argv = ["ssh-keyscan", "-p", str(port), "127.0.0.1"]
    return subprocess.run(argv, capture_output=True, text=True, check=True).stdout


def configured(outside: Environment) -> str:
    """The configuration of the page, with this Slack and these nodes."""
    _, _, after = START.partition("```toml\n")
    slack, _, _ = dedent(after.partition("```")[0]).partition("[clusters")
    return slack.replace("[slack]\n", f'[slack]\nbase_url = "{outside.slack.url}/api/"\n') + outside.tables


@needs_keyscan
def test_its_steps_lead_to_the_first_command(tmp_path: Path) -> None:
    subprocess.run(shown("ssh-keygen -t"), cwd=tmp_path, capture_output=True, check=True)
    with local_environment(tmp_path) as outside:
        slack = outside.slack
        shell = Shell(tmp_path, {"SLACK_BOT_TOKEN": slack.bot_token, "SLACK_APP_TOKEN": slack.app_token})
        assert json.loads(shell.plain("manifest").stdout)["settings"]["socket_mode_enabled"] is True
        outside.nodes.power("pve04", "on")
        shell.configure(configured(outside))
        (tmp_path / "known_hosts").write_text("".join(scanned(one.port) for one in outside.nodes.endpoints.values()))
        subprocess.run(shown("ssh-keygen -lf known_hosts"), cwd=tmp_path, capture_output=True, check=True)
        assert shell.run("db upgrade").code == 0
        checked = shell.run("check", "--json")
        assert checked.bad == []
        assert checked.code == 0
        assert "policy" not in {finding["part"] for finding in checked.json["findings"]}
        with serving(shell):
            assert "5 of 5 votes" in outside.types("status")
        ran = shell.run("do", "--", "status")
        assert "5 of 5 votes" in ran.stdout
        assert ran.code == 0
