"""`pve-cluster-bot history --outside` as text, JSON and CSV."""

import csv
import json
import time

import pytest

from bot.app.factories import configuration
from bot.app.factories.database import LedgerSession
from tests.cli.shell import NODES, SLACK, TOKENS, Shell
from tests.support.outside_changes import as_event, edit, task

pytestmark = pytest.mark.integration


def test_every_form_has_the_rows_and_says_that_the_watch_is_off(tmp_path):
    shell = Shell(tmp_path, TOKENS).configure(SLACK, NODES, f'[database]\nurl = "sqlite:///{tmp_path}/bot.db"')
    assert shell.run("db upgrade").code == 0
    with LedgerSession.open(configuration.load_config(shell.config)) as session:
        cluster = next(iter(session.config.clusters))
        for record in (task(int(time.time()) - 60), edit(int(time.time()) - 30)):
            session.ledger.record(as_event(cluster, record))

    text = shell.run("history", "--outside", "7d").stdout
    assert [words for words in ("Stop of VM 101", "ci@pve!deploy", "watch is off") if words not in text] == []
    assert "Config edit of VM 101" in shell.run("history", "101").stdout

    first = json.loads(shell.run("history", "--outside", "--json", "--limit", "1").stdout)
    assert (first["rows"][0]["keys"], first["gaps"][0]["cause"]) == (["cores", "memory"], "watch_off")
    rest = json.loads(shell.run("history", "--outside", "--json", "--before", first["older"]).stdout)
    assert [row["proxmox_account"] for row in rest["rows"]] == ["dana@pve"]

    assert "watch is off" in shell.run("history", "--outside", "--to", str(tmp_path / "outside.csv")).stderr
    with (tmp_path / "outside.csv").open(newline="") as file:
        assert [*dict.fromkeys(row["kind"] for row in csv.DictReader(file))] == ["gap", "task", "edit"]
    assert shell.run("history", "101", "--outside", "--tasks").code != 0
