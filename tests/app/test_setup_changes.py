"""A running bot picks up what `init` records."""

import os
import signal
from unittest.mock import patch

import pytest

from bot.app import server
from bot.cli.init.audit_trail import record_setup_change
from bot.core.action import Finding, Severity
from bot.slack.api.check import NO_ANSWER
from tests.cli.server import READY_S, local_environment, serving
from tests.cli.shell import Shell
from tests.connectors.ssh.sshd import until
from tests.demo.slack.helpers import running_slack
from tests.demo.slack.helpers import until as soon
from tests.slack.bot_helpers import running_bot
from tests.store.conftest import empty_url, postgres_server

__all__ = ["empty_url", "postgres_server"]
pytestmark = pytest.mark.integration


def test_a_recorded_change_reloads_the_config_and_known_hosts(tmp_path, empty_url):
    with local_environment(tmp_path) as outside:
        shell = Shell(tmp_path, outside.secrets)
        (tmp_path / "database").write_text(empty_url)
        shell.configure(outside.slack_table(), '[database]\nurl = "file:database"', outside.tables)
        assert shell.run("db upgrade").code == 0
        known_hosts, log = tmp_path / "known_hosts", tmp_path / "serve.log"
        keys = known_hosts.read_text()

        def pick_up(text, number):
            known_hosts.write_text(text)
            record_setup_change(shell.config, cluster="pve-prod", hosts={"pve01": {"change": "key replaced"}})
            until(lambda: log.read_text().count("config reloaded") == number, READY_S)

        record_setup_change(shell.config)  # before the start, so it causes no reload
        with serving(shell):
            assert "host key" not in outside.send_command("status")
            pick_up("", 1)
            assert "host key" in outside.send_command("status"), "the open connections were dropped"
            shell.configure(shell.config.read_text().replace("pve-prod", "renamed"))
            pick_up(keys, 2)
            assert "votes" in outside.send_command("status --cluster renamed")
        assert log.read_text().count("config reloaded") == 2


async def test_a_reload_is_retried_after_an_outage_of_slack(tmp_path, monkeypatch):
    monkeypatch.setattr(server, "RETRY_RELOAD_S", 0.05)
    outage = [Finding(Severity.BAD, NO_ANSWER.format(url="slack", reason="timeout"))]
    with running_slack(tiers=False) as slack, patch.object(server, "check_tokens", side_effect=[outage, []]) as check:
        async with running_bot(tmp_path, slack):
            os.kill(os.getpid(), signal.SIGHUP)
            await soon(lambda: check.call_count == 2)
