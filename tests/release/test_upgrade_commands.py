"""The declared commands, `run` plans and installed batch reader of 0.6.0 stay usable."""

import gzip
import json
import re
import shutil
import subprocess

import pytest

from bot.app.factories.base import node_reader
from bot.cluster.host.boot_state import BootState
from bot.connectors.ssh.batch_protocol import FrameParser
from bot.connectors.ssh.reader import READER_PATH, is_reader_refusal, sudoers_rule
from bot.core.action import RemoteCommand
from tests.release import test_upgrade as upgrade
from tests.release.test_upgrade import server
from tests.release.test_upgrade_fencing import read_names
from tests.release.test_upgrade_outage import expected

__all__ = ["server"]
RELEASE = upgrade.FIXTURE / "1cdcae78"
READER = json.loads(gzip.decompress((RELEASE / "reader.json.gz").read_bytes()))


@pytest.fixture(params=upgrade.DIALECTS)
def site(request, tmp_path):
    with upgrade.upgraded(request, RELEASE, tmp_path, cooldown=False, updating=True, fencing=True) as deployment:
        with (tmp_path / "config.toml").open("a") as config:
            config.write(expected(tmp_path)["commands"])
        yield deployment


@pytest.mark.integration
def test_commands_load_and_pending_request_runs(site):
    released = expected(site.folder)
    site.cli("audit", "verify", "--pubkey", released["checkpoint"]["public_key"])
    assert released["events"].items() <= {(event["event_id"], event["kind"]) for event in site.events()}
    assert released["requests"]["finished"] in site.cli("history", "text:restart")
    listed = json.loads(site.cli("do", "--json", "run", "list"))["data"]["commands"]
    assert {"restart", "set-cores", "list-folder", "list-dumps"} <= {command["name"] for command in listed}
    with site.serving():
        upgrade.approve_unless_ended(site, released["requests"]["harmless"])
        request = upgrade.wait_for_end(site, released["requests"]["harmless"])
    assert request.state == "succeeded", request.why
    upgrade.assert_ran_only_as_approved(site, request)


@pytest.mark.integration
@pytest.mark.parametrize("site", ["sqlite"], indirect=True)
def test_script_that_loses_its_argument_is_reported_and_its_request_never_runs(site):
    assert """'ls /srv/scratch/"$1"', "sh", "{folder}"]""" in site.cli("check", "--slack")
    request_id = expected(site.folder)["requests"]["lost_argument"]
    with site.serving():
        upgrade.approve_unless_ended(site, request_id)
        request = upgrade.wait_for_end(site, request_id)
    assert request.state == "superseded"
    assert "commands.list-folder.argv" in request.why
    upgrade.assert_ran_only_as_approved(site, request)


def test_released_reads_keep_their_names():
    released = read_names(READER["program"])
    assert len(released) > 100
    assert released - read_names(node_reader().program) == set()
    assert sudoers_rule("pvebot") == READER["sudoers"]


@pytest.mark.skipif(not shutil.which("perl"), reason="needs Perl")
def test_installed_reader_runs_a_batch_and_refuses_only_its_new_read(tmp_path):
    (tmp_path / "reader").write_text(READER["program"])
    command = node_reader().batch_command([RemoteCommand("pve01", BootState.ARGV)])
    words = [*command[command.index(READER_PATH) + 1 :], "NewFact.000000000000", "10", "0"]
    result = subprocess.run(["perl", "-T", tmp_path / "reader", *words], capture_output=True, check=True)
    known, unknown = sorted(FrameParser().feed(result.stdout), key=lambda frame: frame.index)
    assert re.search(rb"[0-9a-f-]{36}", known.stdout), known.stderr
    assert is_reader_refusal(unknown.status, unknown.stderr.decode())
