"""`check` reports each configuration problem with a fix and a failing exit code."""

import json
import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from sqlalchemy import Engine

from bot.approvals.request import Trigger
from bot.core.events import Event, EventType
from bot.services.clock import now_us
from bot.store import SqlLedger, SqlRequestRepository, open_engine
from tests.cli.shell import NODES, SLACK, Shell, ShellResult
from tests.connectors.ssh.sshd import SSHD, Sshd, free_port, new_key, raw_server, running_sshd
from tests.store.sample_requests import apply_triggers, corrupt_request, store_request

pytestmark = pytest.mark.integration

TOKENS = {"TEST_BOT_TOKEN": "xoxb-1", "TEST_APP_TOKEN": "xapp-1"}
LOGIN_S = 1


@pytest.fixture
def shell(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shell:
    """Set up the real process environment."""
    for name, value in {**TOKENS, "LC_ALL": "C.UTF-8"}.items():
        monkeypatch.setenv(name, value)
    return Shell(tmp_path, TOKENS)


def texts(ran: ShellResult, part: str) -> list[str]:
    return [one["message"] for one in ran.bad if one["component"] == part]


@contextmanager
def open_sqlite(shell: Shell) -> Iterator[Engine]:
    engine = open_engine(f"sqlite:///{shell.folder}/pve-cluster-bot.db")
    yield engine
    engine.dispose()


def test_each_config_error_gets_its_own_line(shell: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    shell.configure('[slack]\nbot_token = "xoxb-literal"\n[http]\nport = 99999\n[palette]\n', NODES, "channels = 3")
    ran = shell.here(capsys, "check", "--json")
    assert texts(ran, "config") == [
        "slack.bot_token: secrets are not allowed in this file; use env:NAME, file:PATH or credential:NAME",
        "http.port: must be at most 65535",
        "clusters.pve-prod.channels: must be a list in square brackets",
        "palette: unknown key; remove it",
        "slack: transport “socket” requires app_token; add it",
    ]
    assert ran.code == 1


def test_missing_secret_is_reported_by_key_and_reference(shell: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    shell.configure(SLACK.replace("TEST_APP_TOKEN", "NOT_SET"), '[database]\nurl = "file:no-such-file"', NODES)
    ran = shell.here(capsys, "check", "--slack", "--json")
    assert texts(ran, "secrets") == [
        "slack.app_token: env:NOT_SET is missing, empty or unreadable; set the secret or change the reference",
        "database.url: file:no-such-file is missing, empty or unreadable; set the secret or change the reference",
    ]
    assert ran.code == 1


def test_unmigrated_database_is_reported_with_command(shell: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    ran = shell.configure(SLACK, NODES).here(capsys, "check", "--ssh", "--json")
    (message,) = texts(ran, "database")
    assert message.endswith("is missing or out of date: run pve-cluster-bot db upgrade --config F")
    assert not (shell.folder / "pve-cluster-bot.db").exists()
    assert ran.code == 1


def test_schema_version_mismatch_is_reported_with_remedy(shell: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    shell.configure(SLACK, NODES).run("db upgrade")
    with sqlite3.connect(shell.folder / "pve-cluster-bot.db") as raw:
        raw.execute("UPDATE alembic_version SET version_num = '9999'")
    raw.close()
    (message,) = texts(shell.here(capsys, "check", "--ssh", "--json"), "database")
    assert "Install the version that created it" in message


def test_unwritable_database_is_reported_with_remedy(shell: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    shell.configure(SLACK, NODES).run("db upgrade")
    url = f"sqlite:///file:{shell.folder}/pve-cluster-bot.db?mode=ro&uri=true"
    shell.configure(SLACK, NODES, f'[database]\nurl = "{url}"')
    (message,) = texts(shell.here(capsys, "check", "--ssh", "--json"), "database")
    assert "is read-only. Give the bot's user write access" in message


def test_corrupt_request_is_reported_but_not_fatal_once_ended(shell: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    shell.configure(SLACK, NODES).run("db upgrade")
    with open_sqlite(shell) as engine:
        for id_ in ("r1", "r2"):
            store_request(engine, id_)
        apply_triggers(SqlRequestRepository(engine, now_us), "r2", Trigger.DENY)
        for id_ in ("r1", "r2"):
            corrupt_request(engine, id_, demand='{"slots":[],"from_tomorrow":1}')
    ran = shell.here(capsys, "check", "--ssh", "--json")
    matches = [one for one in json.loads(ran.stdout)["findings"] if one["component"] == "requests"]
    assert {one["message"].split()[3]: one["severity"] for one in matches} == {"r1": "bad", "r2": "warning"}
    assert all("from_tomorrow" in one["message"] or "tickets" in one["message"] for one in matches)


def test_clock_behind_ledger_is_reported_with_offset(shell: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    shell.configure(SLACK, NODES).run("db upgrade")
    with open_sqlite(shell) as engine:
        SqlLedger(engine, lambda: now_us() + 3_600_000_000).record(Event(EventType.BOT_STARTED, "bot"))
    ran = shell.here(capsys, "check", "--ssh", "--json")
    (finding,) = (one for one in json.loads(ran.stdout)["findings"] if one["component"] == "clock")
    assert (finding["severity"], "behind the last audit event" in finding["message"]) == ("warning", True)
    assert " 35" in finding["message"] or " 3600 s" in finding["message"]
    assert "timedatectl" in finding["fix"]


def test_unreachable_database_is_reported_without_password(
    shell: Shell, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TEST_DATABASE_URL", f"postgresql://bot:sesame@127.0.0.1:{free_port()}/bot")
    shell.configure(SLACK, NODES, '[database]\nurl = "env:TEST_DATABASE_URL"')
    ran = shell.here(capsys, "check", "--ssh", "--json")
    (message,) = texts(ran, "database")
    assert "does not respond. Start it, or correct database.url" in message
    assert "sesame" not in ran.stdout + ran.stderr


@pytest.fixture(scope="module")
def sshd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sshd]:
    if SSHD is None:
        pytest.skip("no sshd (apt-get install openssh-server), or no login shell")
    with running_sshd(tmp_path_factory.mktemp("sshd")) as running:
        yield running


def unreachable(shell: Shell, sshd: Sshd, capsys: pytest.CaptureFixture[str], known_hosts: str, port: int) -> str:
    """Return the single problem reported for a node at `port`."""
    (shell.folder / "known").write_text(known_hosts)
    shell.configure(
        SLACK,
        f'[ssh]\nkey = "{sshd.folder}/user"\nknown_hosts = "known"\nlogin_timeout_s = {LOGIN_S}',
        f'[clusters.pve-prod]\nnodes = [{{ name = "pve01", host = "127.0.0.1", port = {port} }}]',
    )
    ran = shell.here(capsys, "check", "--ssh", "--json")
    (message,) = texts(ran, "pve-prod")
    assert ran.code == 1
    return message


def test_unknown_host_key_is_reported_with_fingerprint_and_command(
    shell: Shell, sshd: Sshd, capsys: pytest.CaptureFixture[str]
) -> None:
    message = unreachable(shell, sshd, capsys, "", sshd.port)
    assert message.startswith("pve01: ")
    assert "SHA256:" in message
    assert "`sudo pve-cluster-bot init " in message
    assert f"127.0.0.1:{sshd.port}`" in message


def test_changed_host_key_is_reported_with_both_fingerprints(
    shell: Shell, sshd: Sshd, capsys: pytest.CaptureFixture[str]
) -> None:
    other = new_key(shell.folder / "other").with_suffix(".pub").read_text()
    message = unreachable(shell, sshd, capsys, f"[127.0.0.1]:{sshd.port} {other}", sshd.port)
    assert "has changed" in message
    assert message.count("SHA256:") == 2


def test_refused_connection_is_reported(shell: Shell, sshd: Sshd, capsys: pytest.CaptureFixture[str]) -> None:
    port = free_port()
    message = unreachable(shell, sshd, capsys, "", port)
    assert message == (f"pve01: 127.0.0.1 refuses connections on port {port}: check sshd and the port")


def test_silent_port_times_out_and_is_reported(shell: Shell, sshd: Sshd, capsys: pytest.CaptureFixture[str]) -> None:
    with raw_server() as port:
        message = unreachable(shell, sshd, capsys, "", port)
    assert message.startswith(f"pve01: The SSH handshake with 127.0.0.1 port {port} timed out after")


def test_qdevice_host_login_is_checked_without_queries(
    shell: Shell, sshd: Sshd, capsys: pytest.CaptureFixture[str]
) -> None:
    shell.configure(
        SLACK,
        f'[ssh]\nkey = "{new_key(shell.folder / "stranger")}"\nknown_hosts = "{sshd.known_hosts}"',
        '[clusters.pve-prod]\nnodes = [{ name = "pve01", host = "127.0.0.1", port = 1 }]',
        f'[clusters.pve-prod.qnetd]\nname = "qnetd"\nhost = "127.0.0.1"\nport = {sshd.port}\nkey = "{sshd.folder}/user"',
    )
    ran = shell.here(capsys, "check", "--ssh", "--json")
    (unreached,) = texts(ran, "pve-prod")
    assert unreached.startswith("pve01: ")
    messages = [one["message"] for one in json.loads(ran.stdout)["findings"] if one["message"].startswith("qnetd: ")]
    assert [text.rpartition(" SHA256:")[0] for text in messages] == ["qnetd: logged in, host key"]


def test_refused_login_is_reported_with_its_key(shell: Shell, sshd: Sshd, capsys: pytest.CaptureFixture[str]) -> None:
    key = new_key(shell.folder / "stranger")
    shell.configure(
        SLACK,
        f'[ssh]\nkey = "{key}"\nknown_hosts = "{sshd.known_hosts}"',
        f'[clusters.pve-prod]\nnodes = [{{ name = "pve01", host = "127.0.0.1", port = {sshd.port} }}]',
    )
    (message,) = texts(shell.here(capsys, "check", "--ssh", "--json"), "pve-prod")
    assert "check root's authorized_keys there" in message


def test_text_output_has_component_prefix_and_remedy(shell: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    ran = shell.configure(SLACK, NODES).here(capsys, "check", "--ssh")
    lines = ran.stdout.splitlines()
    assert lines[0] == f"config     ✅ OK · {shell.config} is valid"
    parts = [line.split()[0] for line in lines]
    assert parts == ["config", *["policy", "→"] * 4, *["policy"] * 3, "secrets", "secrets", "database", "pve-prod"]
    assert ran.stderr == ""
