"""`audit` with edge-case queries and altered rows."""

import json
import os
import pty
import subprocess
import sys
from contextlib import suppress

import pytest

from bot.core.events import canonical, chain_hash
from tests.cli.shell import Shell
from tests.cli.tampering import bypass_triggers

pytestmark = pytest.mark.integration


def forge(audited: Shell, actor: str) -> None:
    """Rewrite row 3 with a valid hash, so that only the next row's link breaks."""
    with bypass_triggers(audited) as raw:
        body, prev_hash = raw.execute("SELECT body, prev_hash FROM audit_event WHERE seq = 3").fetchone()
        forged = canonical({**json.loads(body), "actor": actor})
        row = (actor, forged, chain_hash(prev_hash, forged))
        raw.execute("UPDATE audit_event SET actor = ?, body = ?, hash = ? WHERE seq = 3", row)


def test_show_prints_event_and_hash(audited: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    ran = audited.here(capsys, "audit show", "--json", "3")
    assert (ran.json["ok"], ran.json["seq"], ran.json["kind"]) == (True, 3, "command.refused")
    assert ran.json["prev_hash"] == audited.here(capsys, "audit show", "--json", "2").json["hash"]
    assert (ran.code, ran.stderr) == (0, "")


@pytest.mark.parametrize("statement", ["actor = 'T1/U1'", "body = 'nothing'", "body = x'ff'", "prev_hash = 'none'"])
def test_show_flags_altered_row(audited: Shell, capsys: pytest.CaptureFixture[str], statement: str) -> None:
    with bypass_triggers(audited) as raw:
        raw.execute(f"UPDATE audit_event SET {statement} WHERE seq = 3")
    ran = audited.here(capsys, "audit show", "3")
    assert "Event 3 was altered: " in ran.stderr
    assert ran.code == 1
    as_json = audited.here(capsys, "audit show", "--json", "3")
    assert as_json.json["ok"] is False
    assert as_json.json["message"].startswith("Event 3 was altered: ")


def test_show_flags_row_after_forged_row(audited: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    forge(audited, "T1/U1")
    assert "broken link" in audited.here(capsys, "audit show", "4").stderr


@pytest.mark.parametrize("command", [("audit list",), ("audit list", "--json")])
def test_list_includes_malformed_rows(
    audited: Shell, capsys: pytest.CaptureFixture[str], command: tuple[str, ...]
) -> None:
    with bypass_triggers(audited) as raw:
        raw.execute("UPDATE audit_event SET body = '{', at_us = 'long ago' WHERE seq = 3")
    ran = audited.here(capsys, *command)
    assert (ran.code, ran.stderr) == (0, "")
    assert "command.received" in ran.stdout


def test_check_detects_tampering_despite_intact_triggers(audited: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    forge(audited, "T1/U1")
    ran = audited.here(capsys, "check", "--ssh", "--json")
    (ledger,) = [one for one in ran.bad if one["component"] == "ledger"]
    assert ledger["message"].startswith("The audit log was modified outside the bot: broken link at 4")
    assert ledger["fix"]
    assert ran.code == 1


def test_check_reports_row_count_of_intact_ledger(audited: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    findings = audited.here(capsys, "check", "--ssh", "--json").json["findings"]
    (message,) = [one["message"] for one in findings if one["component"] == "ledger"]
    assert message == "The audit log is intact (4 events)"


@pytest.mark.parametrize("seq", ["0", "-1", str(10**22), "x"])
def test_out_of_range_event_number_is_usage_error(audited: Shell, capsys: pytest.CaptureFixture[str], seq: str) -> None:
    ran = audited.here(capsys, "audit show", "--", seq)
    assert (ran.code, ran.stdout) == (2, "")


def test_unknown_event_is_refused(audited: Shell, capsys: pytest.CaptureFixture[str]) -> None:
    ran = audited.here(capsys, "audit show", str(2**63 - 1))
    assert ran.stderr == f"The audit log has no event {2**63 - 1}\n"
    assert ran.code == 1


@pytest.mark.parametrize(
    ("words", "zone", "some"),
    [
        (("since:0001-01-01",), "UTC", True),
        (("since:0001-01-01",), "UTC-14", True),
        (("since:1969-12-31",), "UTC-14", True),
        (("until:0001-01-01",), "UTC-14", False),
        (("until:9999-12-31T23:59:59",), "UTC+12", True),
    ],
)
def test_minimum_and_maximum_dates_are_accepted(
    audited: Shell, words: tuple[str, ...], zone: str, *, some: bool
) -> None:
    audited.environment["TZ"] = zone
    ran = audited.run("audit list", "--json", *words)
    assert ran.code == 0
    assert bool(ran.json["events"]) is some


def test_list_in_a_pipe_has_each_event_on_a_line(audited: Shell) -> None:
    assert audited.run("do", "--", "a" * 300).code == 1
    lines = audited.run("audit list").stdout.splitlines()
    assert [line.split()[1] for line in lines if "command." in line] == ["2", "3", "5", "6"]
    assert all("command.received" in line or "command.refused" in line for line in lines if "command." in line)


def test_list_on_a_narrow_terminal_cuts_no_word(audited: Shell) -> None:
    shown = on_a_terminal(audited, "audit", "list")
    assert "command.re" in shown
    assert "…" not in shown
    assert max(map(len, shown.splitlines())) <= 80


def on_a_terminal(audited: Shell, *words: str) -> str:
    """Use a dumb terminal, for which rich assumes 80 columns."""
    here, there = pty.openpty()
    argv = [sys.executable, "-m", "bot", *words, "--config", str(audited.config)]
    env = {**audited.env, "TERM": "dumb"}
    shown = b""
    with subprocess.Popen(argv, stdout=there, env=env) as process:
        os.close(there)
        with os.fdopen(here, "rb", buffering=0) as screen, suppress(OSError):  # EIO: the other end is closed
            while read := screen.read(4096):
                shown += read
    assert process.returncode == 0
    return shown.decode()


def test_period_needs_no_filter_name(audited, capsys):
    assert audited.here(capsys, "audit list", "--json", "last", "2", "days").json["events"]
    assert audited.here(capsys, "audit list", "--json", "2024-11").json["events"] == []
    assert audited.here(capsys, "audit list", "--json", "november", "2024").json["events"] == []
    assert audited.here(capsys, "audit list", "nonsense").code == 2


def test_shell_lists_every_read(audited, capsys):
    reads = audited.here(capsys, "do", "audit").stdout.count("audit.read")
    assert audited.here(capsys, "do", "audit").stdout.count("audit.read") == reads + 1
