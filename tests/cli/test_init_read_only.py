"""Switching an existing setup to read-only and back."""

import io
from contextlib import nullcontext

import pytest

from bot.app.factories import base, database
from bot.cli.init import files, template
from bot.cli.init.reader_access import require_no_root_hop
from bot.config.loader import load
from bot.core.events import EventType
from bot.core.i18n import UserError
from bot.ledger.config_events import change_events
from tests.cli.shell import NODES, SLACK, Shell

pytestmark = pytest.mark.integration
FROM_INIT = template.render("pve-prod", '{ name = "pve01", host = "127.0.0.1", port = 9 }')


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture
def shell(tmp_path, monkeypatch):
    monkeypatch.setenv("LC_ALL", "C.UTF-8")
    monkeypatch.setattr("sys.stdin", io.StringIO())
    shell = Shell(tmp_path).configure(FROM_INIT)
    files.ensure_audit_key(tmp_path / "audit.key")
    database.upgrade(load(shell.config))
    return shell


@pytest.mark.parametrize("text", [FROM_INIT, SLACK + NODES], ids=["from init", "hand-written"])
def test_the_mode_is_enforced_reported_and_audited(shell, capsys, text):
    before = base.config_snapshot(load(shell.configure(text).config))
    assert "any command as root" in shell.here(capsys, "init", "--read-only").stderr
    refused = shell.here(capsys, "do", "updates", "refresh")
    assert (refused.code, "init --no-read-only" in refused.stderr) == (1, True)
    findings = shell.here(capsys, "check", "--ssh", "--json").json["findings"]
    readers = "check.reads-private" if text == FROM_INIT else "check.reads-closed"
    codes = [one["code"] for one in findings if one["component"] == "policy"]
    assert codes[:2] == ["check.read-only", readers]
    assert "check.rights-read" in codes
    events = change_events(before, base.config_snapshot(load(shell.config)), "bot")
    assert EventType.POLICY_CHANGED in {event.kind for event in events}

    enabled = shell.here(capsys, "init", "--no-read-only")
    assert ("init --secure" in enabled.stderr) == (text != FROM_INIT)
    assert base.config_snapshot(load(shell.config)) == before
    with database.LedgerSession.open(load(shell.config)) as session:
        edits = session.ledger.page(kind=EventType.CONFIG_EDITED)
    assert [event.detail["settings"] for event in edits] == [["read_only"]] * 2


@pytest.mark.parametrize(
    ("words", "stdin", "answer", "stays"),
    [
        ([], Terminal, "y", False),
        ([], Terminal, "", True),
        ([], io.StringIO, "y", True),
        (["--yes"], Terminal, "y", True),
        (["--language", "fr"], Terminal, "y", True),
        (["--slack-url", "http://127.0.0.1:9/"], Terminal, "y", True),
    ],
)
def test_only_a_deliberate_answer_enables_changes(shell, capsys, monkeypatch, words, stdin, answer, stays):
    shell.configure("read_only = true", FROM_INIT)
    monkeypatch.setattr("sys.stdin", stdin(f"{answer}\n" * 9))
    result = shell.here(capsys, "init", "--no-slack", *words)
    assert (result.code, load(shell.config).read_only, "--no-read-only" in result.stderr) == (0, stays, stays)


def test_naming_one_cluster_does_not_switch_the_others(shell, capsys):
    shell.configure("read_only = true", FROM_INIT, NODES.replace("pve-prod", "lab").replace("0.1", "0.2"))
    result = shell.here(capsys, "init", "--no-read-only", "--name", "lab")
    assert (result.code, "all clusters" in result.stderr, load(shell.config).read_only) == (1, True, True)


def test_without_a_database_changes_are_turned_off_but_not_on(shell, capsys):
    shell.configure(FROM_INIT.replace("pve-cluster-bot.db", "missing.db"))
    for option in ("--read-only", "--no-read-only"):
        assert (shell.here(capsys, "init", option).code, load(shell.config).read_only) == (1, True)


def test_turning_changes_off_names_all_remaining_root_access(shell, capsys):
    lab = NODES.replace("pve-prod", "lab").replace("0.1", "0.2")
    shell.configure(
        FROM_INIT.replace("[ssh]\n", '[ssh]\njump = "gate"\njump_hosts.gate.host = "127.0.0.7"\n'),
        '[clusters.pve-prod.ssh]\nuser = "pvebot"\nreader = true',
        '[clusters.pve-prod.qnetd]\nname = "q"\nhost = "::1"\nport = 9\nuser = "root"\nreader = false',
        lab,
        '[clusters.lab.ssh]\nuser = "monitor"\nsudo = true',
    )
    output = shell.here(capsys, "init", "--read-only").stderr
    for words in (
        "uses the read-only login on pve-prod",
        "as root on the QDevice host of pve-prod",
        "'root@[::1]:9' --read-only",
        "On lab, the bot's SSH key can run whatever the sudo rules of monitor allow",
        "jump host 127.0.0.7 as root",
    ):
        assert words in output


@pytest.mark.parametrize(
    ("hop", "is_refused"),
    [
        ('host = "127.0.0.1", port = 9', True),
        ('host = "gate.example.com", fingerprints = ["PIN"]', True),
        ('host = "gate.example.com"', False),
        ('host = "127.0.0.1", port = 9, user = "gate"', False),
    ],
)
def test_the_root_key_is_not_taken_from_a_node_that_is_the_jump_host(shell, hop, is_refused):
    text = FROM_INIT.replace("[ssh]\n", f'[ssh]\njump = "gate"\njump_hosts.gate = {{ {hop} }}\n')
    text = text.replace('"pve01",', '"pve01", fingerprints = ["PIN"],').replace("PIN", f"SHA256:{'A' * 43}")
    config = load(shell.configure(text).config)
    logins = base.node_logins(config, config.clusters["pve-prod"])
    with pytest.raises(UserError, match="pve01 is also a jump host") if is_refused else nullcontext():
        require_no_root_hop(logins, logins.values())
