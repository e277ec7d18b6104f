"""A running bot picks up what `init` records."""

import pytest

from bot.cli.init.audit_trail import record_setup_change
from tests.cli.server import READY_S, local_environment, serving
from tests.cli.shell import Shell
from tests.connectors.ssh.sshd import until

pytestmark = pytest.mark.integration


def test_a_recorded_change_reloads_the_config_and_known_hosts(tmp_path):
    with local_environment(tmp_path) as outside:
        shell = Shell(tmp_path, outside.secrets).configure(outside.slack_table(), outside.tables)
        assert shell.run("db upgrade").code == 0
        known_hosts, log = tmp_path / "known_hosts", tmp_path / "serve.log"
        keys = known_hosts.read_text()

        def pick_up(text, number):
            known_hosts.write_text(text)
            record_setup_change(shell.config, cluster="pve-prod", hosts={"pve01": {"change": "key replaced"}})
            until(lambda: log.read_text().count("config reloaded") == number, READY_S)

        record_setup_change(shell.config)  # before the start, so it causes no reload
        with serving(shell):
            assert "host key" not in outside.types("status")
            pick_up("", 1)
            assert "host key" in outside.types("status"), "the open connections were dropped"
            shell.configure(outside.slack_table(), outside.tables.replace("pve-prod", "renamed"))
            pick_up(keys, 2)
            assert "votes" in outside.types("status --cluster renamed")
        assert log.read_text().count("config reloaded") == 2
