"""`--version`, the default config file, JSON keys and terminal tables."""

import json
import sys
from importlib.metadata import version

import pytest
from rich.cells import cell_len

from bot.cli import main
from bot.cli.options import CONFIG_VARIABLE
from bot.cli.output import print_report
from bot.core.action import Report, Severity, Table
from bot.core.i18n import verbatim


def exit_code(*words):
    with pytest.raises(SystemExit) as ended:
        main([*words])
    return ended.value.code


def test_version(capsys):
    assert exit_code("--version") == 0
    assert capsys.readouterr().out == f"pve-cluster-bot {version('pve-cluster-bot')}\n"


@pytest.mark.parametrize("command", [("db", "check"), ("audit", "verify")])
def test_config_comes_from_option_then_environment_then_directory(audited, monkeypatch, capsys, command):
    monkeypatch.delenv(CONFIG_VARIABLE, raising=False)
    monkeypatch.chdir(audited.folder.parent)
    assert exit_code(*command) == 2
    monkeypatch.chdir(audited.folder)
    assert exit_code(*command) == 0
    monkeypatch.setenv(CONFIG_VARIABLE, "missing.toml")
    assert exit_code(*command) != 0
    assert "missing.toml" in capsys.readouterr().err
    assert exit_code(*command, "--config", "config.toml") == 0


@pytest.mark.parametrize("command", ["do help", "do nonsense", "audit verify", "audit show 999"])
def test_json_has_message_beside_said(audited, capsys, command):
    exit_code(*command.split(), "--config", str(audited.config), "--json")
    result = json.loads(capsys.readouterr().out)
    assert result["message"]
    assert "said" not in result


def test_do_passes_on_only_the_options_of_actions(audited, capsys):
    assert audited.here(capsys, "do", "--json", "remove", "pve01", "--dry-run").json["subcommand"] == "remove"
    assert audited.here(capsys, "do", "--json", "reboot", "--all", "--dry-run").json["action"] == "reboot"
    assert audited.here(capsys, "do", "--jsno", "status").code == 2


@pytest.mark.parametrize("width", [40, 60, 80, 120])
def test_table_fits_the_terminal_without_splitting_values(monkeypatch, capsys, width):
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", str(width))
    monkeypatch.setenv("TTY_COMPATIBLE", "0")  # no escape sequences
    row = ("pve01", "✅ online", "6.14.11-4-pve", "2001:db8:85a3::8a2e:370:7334", "up for 41 days and 3 hours")
    print_report(Report(Severity.NOTE, verbatim("Nodes"), tables=(Table(tuple(map(verbatim, "ABCDE")), (row,)),)), "en")
    printed = capsys.readouterr().out
    assert max(map(cell_len, printed.splitlines())) <= width
    assert all(word in printed for cell in row for word in cell.split())
    assert ("│" in printed) == (width >= 80)
