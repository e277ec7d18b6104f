"""Python names of earlier releases still work, and warn."""

import subprocess
import sys
from contextlib import nullcontext
from functools import reduce
from importlib import import_module
from pathlib import Path

import pytest

from bot._compat.table import RENAMED
from bot.app.factories import base
from bot.approvals.request import State
from bot.cluster.operations.rollout.args import Soak, When
from bot.commands.parser import parse
from bot.commands.policy import risk_of
from bot.core.action import CommandResult, Risk
from bot.core.i18n import Text
from tests.actions.evacuate import test_end_to_end as end_to_end
from tests.release.surface import ROOT
from tests.support.extra_action import load_with

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


@pytest.fixture
def _findings_have_codes():
    """Disable the check in conftest.py: the release had no finding codes."""


def resolve(name):
    module, _, path = name.partition(":")
    return reduce(getattr, path.split("."), import_module(module))


def python(*args):
    return subprocess.run([sys.executable, *args], cwd=ROOT, capture_output=True, text=True, check=False)


def test_every_old_name_is_its_successor_and_warns():
    for old, new in RENAMED.items():
        if ":" in old:
            module, name = old.split(":")
            still_imported = name in vars(import_module(module))
            with nullcontext() if still_imported else pytest.deprecated_call():
                assert resolve(old) == resolve(new), old


def test_no_moved_module_is_left_in_the_tree():
    paths = [ROOT / old.replace(".", "/") for old in RENAMED if ":" not in old]
    assert [path for path in paths if path.with_suffix(".py").exists() or (path / "__init__.py").exists()] == []


def test_no_package_attribute_hides_a_moved_module():
    """`from package import old` prefers an attribute of the package to its submodule."""
    script = """
from importlib import import_module
from types import ModuleType
from bot._compat.table import RENAMED
for old in RENAMED:
    package, _, name = old.rpartition(".")
    if ":" not in old and isinstance(vars(import_module(package)).get(name), ModuleType):
        print(old)
"""
    result = python("-c", script)
    assert (result.returncode, result.stdout) == (0, "")


@pytest.mark.parametrize(
    ("script", "warning"),
    [
        ("import bot.text; bot.text.Text", "bot.text is deprecated; use bot.core.i18n"),
        ("from bot import text; text.same", "bot.text.same is deprecated; use bot.core.i18n.verbatim"),
        ("from bot.text import *; Text, Refused", "use bot.core.i18n.UserError"),
        ("from bot.feeds import cef", "use bot.ledger.formats.cef"),
        ("from bot.cluster.quorum import View", "use bot.cluster.quorum.quorumtool.QuorumView"),
        ("from bot.core.i18n import Text; Text('a', 'a').to('en')", "Text.to is deprecated; use Text.render"),
    ],
)
def test_the_warning_points_at_the_caller(script, warning):
    result = python("-c", script)
    assert result.returncode == 0, result.stderr
    assert any(line.startswith("<string>:1: Deprec") and warning in line for line in result.stderr.splitlines())


def test_a_moved_module_still_runs_as_a_program():
    result = python("-m", "bot.verify_audit", "--help")
    assert "--pubkey" in result.stdout + result.stderr


def test_an_unknown_name_is_still_an_error():
    with pytest.raises(AttributeError):
        resolve("bot.text:missing")
    with pytest.raises(ModuleNotFoundError):
        import_module("bot.feeds.missing")


def test_importing_a_submodule_does_not_hide_the_function_of_its_name():
    import_module("bot.feeds.cef")
    assert callable(resolve("bot.feeds:cef"))


def test_overriding_an_old_method_overrides_the_new_one():
    class Loud(Text):
        def to(self, language):
            return super().to(language).upper()

    assert Loud("yes", "oui").render("fr") == "OUI"


def test_retired_class_constants_keep_their_values():
    with pytest.deprecated_call():
        assert When("tonight").CONTINUES.fullmatch("2AM")
    assert Soak.CONTINUES.fullmatch("minutes")
    assert not Soak.CONTINUES.fullmatch("2am")


def test_a_teams_own_overview_is_not_replaced(tmp_path, monkeypatch):
    source = Path(__file__).with_name("released_action.py.txt").read_text(encoding="utf-8")
    actions = load_with(tmp_path, "overview", source.replace('name="statd"', 'name="overview"'))
    monkeypatch.setattr(base, "load_actions", lambda: actions)
    command = parse("overview pve02", base.all_actions())
    assert command.action is actions["overview"]
    assert risk_of(command) is Risk.DESTRUCTIVE


def test_a_released_action_is_loaded_approved_and_run(engine, tmp_path, monkeypatch):
    source = Path(__file__).with_name("released_action.py.txt").read_text(encoding="utf-8")
    monkeypatch.setattr(end_to_end, "ACTIONS", load_with(tmp_path, "statd", source))
    nodes = end_to_end.RecordedCluster(CommandResult("pve02", 0, ""))
    bot = end_to_end.Bot(engine, nodes)
    bot.receive("statd pve02")
    assert bot.approve_and_run() is State.SUCCEEDED
    assert nodes.started == ["systemctl restart pvestatd"]
    assert "Done: Restart pvestatd on pve02" in bot.messages()[0].payload["text"]
