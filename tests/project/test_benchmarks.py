"""What makes `make bench` fail."""

import math
from pathlib import Path
from unittest.mock import Mock

import pytest

import benchmarks
from benchmarks.__main__ import SUPPORT_MODULES, main
from benchmarks.figure import Figure


@pytest.mark.parametrize(
    ("value", "unit", "exit_code", "verdict"),
    [
        (2, "x", 0, "at most 2  ok"),
        (3, "x", 1, "at most 2  OVER"),
        (3, "", 1, "at most 2  OVER"),
        (3, "MB", 1, "at most 2  OVER"),
        (3, "s", 0, "target 2  slow"),
        (3, "ms", 0, "target 2  slow"),
        (math.inf, "s", 1, "target 2  OVER"),
    ],
)
def test_only_ratios_counts_and_missing_events_fail(monkeypatch, capsys, value, unit, exit_code, verdict):
    monkeypatch.setattr("benchmarks.ssh.run", lambda: [Figure("first", value, unit, 2), Figure("last", 1, "x", None)])
    monkeypatch.setattr("sys.argv", ["benchmarks", "ssh"])
    assert main() == exit_code
    assert verdict in capsys.readouterr().out


@pytest.mark.parametrize("error", [RuntimeError, SystemExit, pytest.fail.Exception])
def test_crash_fails_the_run_without_ending_it(monkeypatch, capsys, error):
    monkeypatch.setattr("benchmarks.ssh.run", Mock(side_effect=[error("no answer"), [Figure("later", 1, "x", 2)]]))
    monkeypatch.setattr("sys.argv", ["benchmarks", "ssh", "ssh:run"])
    assert main() == 1
    output = capsys.readouterr().out
    for expected in ("no answer", "later", "ssh took", "ssh:run took", "failed: ssh\n"):
        assert expected in output


def test_modules_without_a_benchmark_are_not_run():
    modules = Path(benchmarks.__file__).parent.glob("*.py")
    assert {module.stem for module in modules if "\ndef run(" not in module.read_text()} == {
        "__init__",
        *SUPPORT_MODULES,
    }
