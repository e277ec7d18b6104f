"""The example and the names in CONTRIBUTING.md and ARCHITECTURE.md are real."""

import re
from importlib import import_module
from pathlib import Path

import pytest

from bot.commands.policy import RISKS
from bot.core.action import CommandResult, Risk, Severity
from tests.real_pve.replay import replay
from tests.support import in_process
from tests.support.extra_action import load_with

ROOT = Path(__file__).parents[2]
GUIDE = (ROOT / "CONTRIBUTING.md").read_text(encoding="utf-8")


@pytest.fixture
def example(tmp_path, monkeypatch):
    [source] = re.findall(r"```python\n(.*?)```", GUIDE, re.DOTALL)
    [(action, subcommand, risk)] = re.findall(r'\("(\w+)", "(\w+)"\): Risk\.(\w+),', GUIDE)
    monkeypatch.setattr(in_process, "ACTIONS", load_with(tmp_path, action, source))
    monkeypatch.setitem(RISKS, (action, subcommand), Risk[risk])


def test_the_example_reads_a_recorded_cluster(example):
    report = replay("healthy", "kernel").report
    assert report.level is Severity.GOOD
    assert [node.render("en") for node, _ in report.pairs] == ["pve01", "pve02", "pve03"]
    assert all(re.fullmatch(r"\d+\.\d+[^\s)]+", release.render("en")) for _, release in report.pairs)


def test_the_example_reports_a_failed_read_as_unknown(example):
    result = replay("healthy", "kernel", override=lambda call: call.node == "pve02" and CommandResult(call.node, 1, ""))
    assert result.report.level is Severity.UNKNOWN
    assert "no kernel release" in result.text


def test_the_supported_api_exists():
    rows = re.findall(r"^\| `(bot\.[\w.]+)` \| (.*) \|$", GUIDE, re.MULTILINE)
    assert rows
    for module, names in rows:
        assert set(re.findall(r"\w+", names)) <= vars(import_module(module)).keys()


def test_the_architecture_lists_every_package_and_only_existing_files():
    page = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8")
    packages = {path.parent.name for path in ROOT.glob("bot/[a-z]*/__init__.py")}
    assert set(re.findall(r"^\| `(\w+)` \|", page, re.MULTILINE)) == packages
    assert [path for path in re.findall(r"`([\w/]+\.py)`", page) if not (ROOT / "bot" / path).exists()] == []
