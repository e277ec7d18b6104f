"""The examples and the names in docs/development and ARCHITECTURE.md are real."""

import os
import re
import shutil
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

from bot.commands.policy import RISKS
from bot.core.action import Risk, Severity
from bot.demo.cluster import reads
from tests.field import player
from tests.lab.requirements import unavailable_reason
from tests.support import in_process, reader_coverage, recorded_host
from tests.support.extra_action import load_with

ROOT = Path(__file__).parents[2]
GUIDES = ROOT / "docs" / "development"
READ = (GUIDES / "reads.md").read_text(encoding="utf-8").partition("\n## ")[0]
CHANGE = (GUIDES / "changes.md").read_text(encoding="utf-8").partition("\n## ")[0]
SUBCOMMAND = (GUIDES / "subcommands.md").read_text(encoding="utf-8").partition("\n## ")[0]
FILE_BLOCK = re.compile(r"(?:Create|Append to) `(\S+)`:\n\n```\w+\n(.*?)```", re.DOTALL)
FILES = dict(FILE_BLOCK.findall(READ))
# The tests that cover every action, fact, message or page.
SWEEPS = (
    "tests/actions/guest/test_setting.py",
    "tests/actions/test_registry.py",
    "tests/actions/test_scheduler.py",
    "tests/actions/test_swappiness.py",
    "tests/app/test_audit_coverage.py",
    "tests/cli/test_check_reads.py",
    "tests/core/test_overrides.py",
    "tests/commands",
    "tests/contract",
    "tests/project",
    "tests/real_pve",
    "tests/release/test_surface.py",
    "tests/slack/handlers/test_command_form.py",
)
# Keywords for the checks that look at everything at once. The other cases each concern one existing action or fact.
WHOLE_PROJECT = (
    "not [",  # a test without parameters
    "test_allowed_reads.py",
    "test_check_reads.py",
    "test_every_link_resolves",
    "test_import_cycles.py",
    "test_overview",
    "test_shapes.py",
    "test_translations.py",
)
CHANGE_SWEEPS = (
    "tests/cli/test_do.py",
    "tests/commands",
    "tests/drills/test_coverage.py",
    "tests/slack/views/test_card_length.py",
)


def _block(guide, language):
    [block] = re.findall(rf"```{language}\n(.*?)```", guide, re.DOTALL)
    return block


def _run(tree, script):
    env = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    env["PYTHONPATH"] = str(tree)
    result = subprocess.run(["sh", "-ec", script], cwd=tree, env=env, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout[-8000:] + result.stderr


def _insertions(guide):
    rows = re.findall(r"^\| (`.+) \| (.+) \| (.+) \|$", guide, re.MULTILINE)
    return [[re.sub(r"^(`` |`)|( ``|`)$", "", cell) for cell in row] for row in rows]


def _make_edits(guide, tree):
    for path, text in FILE_BLOCK.findall(guide):
        with (tree / path).open("a", encoding="utf-8") as file:
            file.write(text)
    for path, anchor, addition in _insertions(guide):
        text = (tree / path).read_text(encoding="utf-8")
        whole_line = re.search(rf"(\n *){re.escape(anchor)}\n", text)
        separator = whole_line[1] if whole_line else " "
        (tree / path).write_text(text.replace(anchor, anchor + separator + addition), encoding="utf-8")


def _follow_guides(guides, tree):
    """Make all edits, then run each distinct command once: the last guide that has it decides when."""
    commands = {}
    for guide in guides:
        _make_edits(guide, tree)
        for command in _block(guide, "sh").splitlines():
            commands.pop(command, None)
            commands[command] = None
    _run(tree, "\n".join(commands))


def _execute(path):
    names = {}
    exec(FILES[path], names)
    return names


@pytest.fixture
def example(tmp_path, monkeypatch):
    """Install the example in this process."""
    actions = load_with(tmp_path, "swappiness", FILES["bot/actions/swappiness.py"])
    monkeypatch.setattr(in_process, "ACTIONS", actions)
    monkeypatch.setattr(reader_coverage, "UNLISTED", {"Swappiness"})
    monkeypatch.setitem(RISKS, ("swappiness", "swappiness"), Risk.READ)
    handler = _execute("bot/demo/cluster/handlers/swappiness.py")["HANDLER"]
    monkeypatch.setattr(reads, "HANDLERS", (*reads.HANDLERS, handler))
    (tmp_path / "Swappiness.json").write_text(FILES["tests/data/host/Swappiness.json"], encoding="utf-8")
    monkeypatch.setattr(recorded_host, "DATA", tmp_path)
    monkeypatch.setattr(player, "_fallbacks", player._fallbacks.__wrapped__)


def test_the_example_passes_its_own_test(example):
    _execute("tests/actions/test_swappiness.py")["test_unreadable_node_is_unknown"]()


def test_a_scripted_missing_file_does_not_fall_back(example):
    missing = {"commands": {"cat /proc/sys/vm/swappiness": [1, "", "cat: No such file or directory\n"]}}
    assert player.play("0-control", "swappiness").report.level is Severity.GOOD
    assert player.play("0-control", "swappiness", {"pve02": missing}).report.level is Severity.UNKNOWN


@pytest.mark.parametrize("guide", [READ, CHANGE, SUBCOMMAND], ids=["read", "change", "subcommand"])
def test_each_insertion_of_the_example_has_one_place(guide):
    places = {
        (path, anchor): (ROOT / path).read_text(encoding="utf-8").count(anchor)
        for path, anchor, _ in _insertions(guide)
    }
    assert set(places.values()) == {1}, places


@pytest.fixture(scope="module")
def tree(tmp_path_factory):
    """A copy of the repository with all examples, so that the sweeps run only once."""
    tree = tmp_path_factory.mktemp("guides") / "tree"
    # The bytecode stays valid, because the copies keep their times. Other workers' half-written files may vanish.
    ignored = (".git", ".venv", "dist", ".*_cache", "node_modules", "*.pyc.*")
    shutil.copytree(ROOT, tree, ignore=shutil.ignore_patterns(*ignored))
    (tree / ".venv").symlink_to(sys.prefix)
    _follow_guides((READ, CHANGE, SUBCOMMAND), tree)
    return tree


@pytest.mark.integration
def test_following_the_guides_passes_the_project_tests(tree):
    _run(tree, ".venv/bin/ruff check bot tests")
    # pytest fails if nothing is selected, so this also proves that the copy's actions are the ones under test.
    _run(tree, ".venv/bin/python -m pytest -q tests/commands/test_unparsable_output.py -k swappiness-swappiness")
    _run(
        tree,
        f".venv/bin/python -m pytest -q --tb=short -k swappiness tests/cli/test_do.py {' '.join(SWEEPS)}",
    )
    keywords = " or ".join(["scheduler", "setting", *WHOLE_PROJECT])
    _run(tree, f".venv/bin/python -m pytest -q --tb=short --tier fast -k '{keywords}' {' '.join(SWEEPS)}")


@pytest.mark.integration
def test_the_change_passes_the_integration_sweeps(tree):
    _run(tree, f".venv/bin/python -m pytest -q --tb=short -k 'scheduler or every_change' {' '.join(CHANGE_SWEEPS)}")


@pytest.mark.lab
@pytest.mark.smoke
def test_the_change_passes_its_lab_test(tree):
    if reason := unavailable_reason():
        pytest.skip(f"the lab cannot run here: {reason}")
    _run(tree, ".venv/bin/python -m pytest -q --tb=short --require-suite lab tests/lab/test_scheduler.py")


def test_the_supported_api_exists():
    page = (GUIDES / "releases.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| `(bot\.[\w.]+)` \| (.*) \|$", page, re.MULTILINE)
    assert rows
    for module, names in rows:
        assert set(re.findall(r"\w+", names)) <= vars(import_module(module)).keys()


def test_the_architecture_lists_every_package_and_only_existing_files():
    page = (ROOT / "ARCHITECTURE.md").read_text(encoding="utf-8")
    packages = {path.parent.name for path in ROOT.glob("bot/[a-z]*/__init__.py")}
    assert set(re.findall(r"^\| `(\w+)` \|", page, re.MULTILINE)) == packages
    assert [path for path in re.findall(r"`([\w/]+\.py)`", page) if not (ROOT / "bot" / path).exists()] == []
