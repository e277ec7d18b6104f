"""The quick start, done as written, with a local Slack and simulated nodes in place of the real ones."""

import json
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from textwrap import dedent
from unittest.mock import patch

import pytest

from bot.cli.init.config_file import edit
from bot.connectors.ssh.enrollment import DiscoveredNode, Discovery
from bot.connectors.ssh.host_keys import read_known_hosts
from bot.demo.nodes import KEY, KNOWN_HOSTS
from tests.cli.server import Environment, local_environment, serving
from tests.cli.shell import ROOT, Shell
from tests.demo.demo_process import Site
from tests.demo.request_cards import submit_request
from tests.support.doc_commands import commands

START, SSH = ((ROOT / "docs" / name).read_text(encoding="utf-8") for name in ("quick-start.md", "ssh.md"))
needs_keyscan = pytest.mark.skipif(shutil.which("ssh-keyscan") is None, reason="ssh-keyscan is not installed")


def shown(begins: str) -> list[str]:
    """Return the command on the SSH page that starts with this prefix."""
    (line,) = re.findall(rf"^ +({begins} .*)$", SSH, re.MULTILINE)
    return shlex.split(line, comments=True)


def scanned(port: int) -> str:
    """Run the documented ssh-keyscan against one node on loopback."""
    assert shown("ssh-keyscan")[-2] == ">"
    argv = ["ssh-keyscan", "-p", str(port), "127.0.0.1"]
    return subprocess.run(argv, capture_output=True, text=True, check=True).stdout


def configured(outside: Environment) -> str:
    """Adapt the documented configuration to this Slack and these nodes."""
    _, _, after = START.partition("```toml\n")
    slack, _, _ = dedent(after.partition("```")[0]).partition("[clusters")
    return slack.replace("[slack]\n", f'[slack]\nbase_url = "{outside.slack.url}/api/"\n') + outside.tables


@needs_keyscan
def test_the_manual_setup_leads_to_the_first_command(tmp_path: Path) -> None:
    subprocess.run(shown("ssh-keygen -t"), cwd=tmp_path, capture_output=True, check=True)
    with local_environment(tmp_path) as outside:
        slack = outside.slack
        shell = Shell(tmp_path, {"SLACK_BOT_TOKEN": slack.bot_token, "SLACK_APP_TOKEN": slack.app_token})
        assert json.loads(shell.plain("manifest").stdout)["settings"]["socket_mode_enabled"] is True
        outside.nodes.power("pve04", "on")
        shell.configure(configured(outside))
        (tmp_path / "known_hosts").write_text("".join(scanned(one.port) for one in outside.nodes.endpoints.values()))
        subprocess.run(shown("ssh-keygen -lf known_hosts"), cwd=tmp_path, capture_output=True, check=True)
        make_key, *lines = commands("docs/quick-start.md", "Manual setup").splitlines()
        subprocess.run(["sh", "-c", make_key], cwd=tmp_path, check=True)
        *preparations, serve = map(shlex.split, lines)
        for _, *words in preparations:
            done = shell.run(" ".join(words))
            assert done.code == 0, done
        assert serve == ["pve-cluster-bot", "serve"]
        checked = shell.run("check", "--json")
        assert checked.bad == []
        of_policy = [one for one in checked.json["findings"] if one["component"] == "policy"]
        assert {one["code"] for one in of_policy} >= {"check.reads-private", "check.rights-approved"}
        assert {one["severity"] for one in of_policy} == {"good"}
        with serving(shell):
            assert "5 of 5 votes" in outside.send_command("status")
        ran = shell.run("do", "--", "status")
        assert "5 of 5 votes" in ran.stdout
        assert ran.code == 0


def discovered(outside: Environment, folder: Path) -> Discovery:
    """Return what pve01 would report about its cluster. The simulated nodes have no shell for init's scripts."""
    known = (folder / KNOWN_HOSTS).read_text()
    nodes = tuple(
        DiscoveredNode(name, "127.0.0.1", one.port, True, read_known_hosts(known, "127.0.0.1", one.port).keys)
        for name, one in outside.nodes.endpoints.items()
    )
    return Discovery("pve-prod", nodes[0].name, nodes, is_writable=True, client_address="127.0.0.1")


@needs_keyscan
def test_init_leads_from_a_slash_command_to_its_audit_trail(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    shell = Shell(tmp_path / "bot")
    shell.folder.mkdir()
    with local_environment(tmp_path) as outside:
        slack, found = outside.slack, discovered(outside, tmp_path)
        outside.nodes.power("pve04", "on")
        shutil.copy(tmp_path / KEY, shell.folder)  # the only key that the simulated nodes accept
        monkeypatch.setenv("SLACK_BOT_TOKEN", slack.bot_token)
        monkeypatch.setenv("SLACK_APP_TOKEN", slack.app_token)
        (host_key,) = found.entry_node.keys
        line = commands("docs/quick-start.md", "Unattended setup").replace("$FINGERPRINT", host_key.fingerprint)
        _, _, *words = shlex.split(line.replace("10.0.1.11", f"127.0.0.1:{found.entry_node.port}").replace("$", ""))
        with (
            patch("bot.connectors.ssh.enrollment.discover", return_value=found),
            patch("bot.cli.init.bot_key.KeyInstaller.install", return_value=None),
        ):
            result = shell.here(capsys, "init", *words, "--ssh-config", "/dev/null", "--slack-url", f"{slack.url}/api/")
        assert result.code == 0, result
        with edit(shell.config) as config:
            config.setdefault("http", {})["port"] = 0

        (shell.folder / "demo.json").write_text(json.dumps({"url": slack.url, "token": slack.sim_token}))
        site = Site(shell.folder)
        with serving(shell):
            for host in ("qnetd", "pve03", "pve04"):
                outside.nodes.power(host, "off")
            card = submit_request(site, "expected 2")
            card.approve("U0BOB")
            card.becomes("done")
            trail = site.send_command(f"audit request {card.request_id} --view timeline")
    for sentence in ("alice created the request", "bob approved it", "The run succeeded"):
        assert sentence in trail
    assert shell.here(capsys, "audit verify").code == 0
