"""A team's own action, written against the supported API of 0.10.0, is loaded, approved and run."""

import re
from importlib import import_module

import pytest

from bot.actions import DEFINED_ELSEWHERE, load_actions
from bot.app.factories import base
from bot.approvals.request import State
from bot.commands.replies.help import with_help
from bot.core.action import CommandResult
from bot.core.i18n import UserError
from tests.actions.evacuate import end_to_end_helpers as end_to_end
from tests.release.surface import ROOT
from tests.support.extra_action import load_with

ACTION_SOURCE = """
from dataclasses import dataclass

from bot.cluster.changes.guards import build_guard, require_hostname, require_output
from bot.cluster.host.identity import Identity
from bot.core.action import Action, Change, PerNode, Report, Severity, Step, Subcommand
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

TITLE = Text(en="Restart pvestatd", fr="Redémarrer pvestatd")


@dataclass(frozen=True)
class Args:
    node: NodeName


@dataclass(frozen=True)
class Facts:
    identity: PerNode[Identity]


def plan(args, _facts):
    guard = build_guard(require_hostname(args.node), require_output("user", "id -u", 0))
    return (Step(args.node, TITLE, ("systemctl", "restart", "pvestatd"), guard),)


CHANGE = Change(
    summary=lambda _args, _facts: TITLE,
    check=lambda _args, _facts: [],
    plan=plan,
    preconditions=lambda _args, _facts: {"cluster": "lab", "config_version": 1},
    undo=lambda _args, _facts: verbatim("Nothing to undo"),
)
RESTART = Subcommand(
    name="statd",
    summary=TITLE,
    args=Args,
    facts=Facts,
    report=lambda _args, _before, _after: Report(Severity.GOOD, verbatim("pvestatd is restarted")),
    change=CHANGE,
)
ACTION = Action(name="statd", summary=TITLE, subcommands=(RESTART,))
"""


def test_documented_names_exist():
    page = (ROOT / "docs/development/releases.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| `(bot\.[\w.]+)` \| (.+) \|$", page, re.MULTILINE)
    assert rows
    for module, names in rows:
        assert set(re.findall(r"`(\w+)`", names)) - set(dir(import_module(module))) == set()


def test_own_action_is_approved_and_run(engine, tmp_path, monkeypatch):
    monkeypatch.setattr(end_to_end, "ACTIONS", load_with(tmp_path, "statd", ACTION_SOURCE))
    nodes = end_to_end.RecordedCluster(CommandResult("pve02", 0, ""))
    bot = end_to_end.Bot(engine, nodes)
    bot.receive("statd pve02")
    assert bot.approve_and_run() is State.SUCCEEDED
    assert nodes.started == ["systemctl restart pvestatd"]
    assert "pvestatd is restarted" in bot.messages()[0].payload["text"]


@pytest.mark.parametrize(
    ("module", "name"), [("overview", "overview"), ("team_help", "help"), ("a_team", "recover"), ("z_team", "return")]
)
def test_own_action_with_a_built_in_name_is_refused(tmp_path, module, name):
    with pytest.raises(UserError) as refused:
        load_with(tmp_path, module, ACTION_SOURCE.replace('name="statd"', f'name="{name}"'))
    assert refused.value.text.code == "action.name-taken"
    assert f"bot.actions.{module}" in str(refused.value)


def test_every_built_in_name_is_protected():
    assert with_help(base.all_actions()).keys() - load_actions().keys() == DEFINED_ELSEWHERE
