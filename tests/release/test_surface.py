"""Everything that the releases offered still exists. Additions are allowed."""

import os
import re
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

import pytest

from bot.actions import load_actions
from bot.commands.node_reads import list_node_reads
from bot.connectors.ssh.sudoers import sudoers_line
from tests.release.surface import (
    DATA,
    ROOT,
    attributes,
    declared,
    find_missing,
    format_entries,
    python_api,
    read_lines,
    released,
)
from tests.support.deadlines import scaled


def assert_unbroken(kind: str, problems: Iterable[str]) -> None:
    if found := list(problems):
        pytest.fail("\n  ".join([f"Missing or changed since the release ({kind}.txt):", *found]), pytrace=False)


@pytest.fixture(scope="module")
def frozen(tmp_path_factory) -> Path:
    """The folder in which the release procedure froze the current code."""
    folder = tmp_path_factory.mktemp("surface")
    argv = [sys.executable, "-m", "tests.release.surface", "freeze", "--to", str(folder)]
    env = {**os.environ, "LC_ALL": "C.UTF-8"}
    result = subprocess.run(argv, cwd=ROOT, env=env, capture_output=True, text=True, timeout=scaled(225), check=False)
    assert result.returncode == 0, result.stderr
    return folder


def assert_still_offered(kind: str, current: list[str]) -> None:
    for name in released(kind):
        assert_unbroken(name, find_missing(read_lines(name), current))


@pytest.mark.parametrize("kind", declared.COLLECTORS)
def test_declared_names_still_exist(kind):
    assert_still_offered(kind, format_entries(declared.COLLECTORS[kind]()))


@pytest.mark.integration
@pytest.mark.parametrize("kind", ["exit_codes", "json_keys", "readyz", "http_routes", "metrics", "slack_ids"])
def test_running_bot_keeps_its_interfaces(kind, frozen):
    assert_still_offered(kind, read_lines(kind, frozen))


@pytest.mark.integration
def test_freeze_writes_every_kind_and_the_code_passes_its_own_description(frozen):
    written = {f"{name}.txt" for path in frozen.iterdir() for name in released(path.stem)}
    assert written == {path.name for path in DATA.iterdir()}
    api = read_lines("python", frozen)
    assert any(line.startswith(" Text.render(") for line in api)
    assert not any(line.startswith(" Text.to(") for line in api), "An old name belongs to the release that had it"
    assert_unbroken("python", python_api.find_breaks(api))
    assert_unbroken("constants", python_api.find_missing_constants(read_lines("constants", frozen)))


@pytest.mark.filterwarnings("ignore::DeprecationWarning")  # an alias may warn
@pytest.mark.parametrize("kind", released("python"))
def test_python_api_accepts_released_calls(kind):
    assert_unbroken(kind, python_api.find_breaks(read_lines(kind)))


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize("kind", released("constants"))
def test_released_constants_still_resolve(kind):
    assert_unbroken(kind, python_api.find_missing_constants(read_lines(kind)))


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize("kind", released("attributes"))
def test_released_classes_keep_their_attributes(kind):
    assert_unbroken(kind, attributes.find_missing(read_lines(kind)))


def test_every_kind_of_attribute_is_described():
    source = """
class Sample:
    PLAIN, _PRIVATE = [word for word in "ab"]
    CONSTANT: ClassVar = 1
    annotated: int
    class Nested: ...
    def __init__(self): self.assigned = local = 1
    def __len__(self): ...
"""
    names = {"PLAIN", "CONSTANT", "annotated", "Nested", "assigned", "__len__"}
    assert attributes.parse_classes(source) == {"Sample": names}
    assert [*attributes.find_missing(["bot.core.action.Risk: GONE READ"])] == ["bot.core.action.Risk.GONE"]


@pytest.mark.parametrize("kind", released("sudoers"))
def test_released_sudoers_lines_still_match_the_commands_sent(kind):
    """sudo compares every argument, so a node with the released list rejects a modified command."""
    current = {sudoers_line("pvebot", command.argv) for command in list_node_reads(load_actions())}
    rules = re.split(r"\n(?=pvebot ALL=)", "\n".join(read_lines(kind)))  # a script may have several lines
    assert_unbroken(kind, (rule for rule in rules if rule not in current))


@pytest.mark.parametrize(
    ("released", "function", "problems"),
    [
        ("a, *, b=", lambda a, c=0, b=0: None, []),
        ("a, b=", lambda a: None, ["parameter b is missing"]),
        ("a", lambda a, b: None, ["parameter b is now required"]),
        ("a=", lambda a: None, ["parameter a is now required"]),
        ("a", lambda *, a: None, ["parameter a has moved"]),
        ("*rest", lambda **rest: None, ["parameter *rest is missing"]),
    ],
)
def test_signature_comparison(released, function, problems):
    assert list(python_api.parameter_breaks(released, function)) == problems
