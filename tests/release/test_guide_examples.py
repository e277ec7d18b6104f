"""The action modules in the development guides of the releases run unchanged, or after the changelog's upgrade step."""

import sys
from dataclasses import replace
from pathlib import Path

import pytest

from bot.cluster.host.services import RestartableDaemons
from bot.commands.policy import RISKS
from bot.commands.reads.allowed_reads import list_allowed_commands
from bot.core.action import CommandResult, Risk, Severity
from bot.core.command_patterns import GUEST_CONFIG, CommandPattern
from bot.core.read_list import ReadList
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from tests.support import in_process, reader_coverage
from tests.support.extra_action import load_with
from tests.support.simulated_nodes import SimulatedNodes

GUIDES = sorted(Path(__file__).with_name("upgrade_fixture").glob("*/guides"))


class ExampleNodes(SimulatedNodes):
    """They also answer the examples' reads, and run pvescheduler in place of pvestatd."""

    def ask(self, calls):
        ReadList(list_allowed_commands(in_process.ACTIONS)).require(calls)
        return super().ask(calls)

    def _answer(self, call):
        if call.argv == ("cat", "/proc/sys/vm/swappiness"):
            return CommandResult(call.node, 0, "60\n")
        if "key=cores" in call.argv:
            return CommandResult(call.node, 0, "4\n")
        answer = super()._answer(call)
        if call.argv == RestartableDaemons.ARGV and isinstance(answer, CommandResult):
            return replace(answer, stdout=answer.stdout.replace("pvestatd", "pvescheduler"))
        return answer


@pytest.fixture
def nodes(monkeypatch):
    monkeypatch.setattr(reader_coverage, "UNLISTED", {"Swappiness", "GuestSetting"})  # `ExampleNodes` checks them
    return ExampleNodes(SimulatedCluster(pve_prod()))


@pytest.fixture(params=GUIDES, ids=lambda folder: folder.parent.name)
def examples(request):
    return request.param


@pytest.fixture
def install(examples, tmp_path, monkeypatch):
    def install_action(name):
        source = (examples / f"{name}.py.txt").read_text(encoding="utf-8")
        monkeypatch.setattr(in_process, "ACTIONS", load_with(tmp_path, name, source))

    return install_action


def test_the_read(nodes, install, monkeypatch):
    install("swappiness")
    monkeypatch.setitem(RISKS, ("swappiness", "swappiness"), Risk.READ)
    report = in_process.run(nodes, "swappiness").report
    assert (report.level, report.data["pve01"]) == (Severity.GOOD, 60)


def test_the_change(nodes, install):
    install("scheduler")
    plan = in_process.run(nodes, "scheduler stop pve02").plan
    assert [(step.on, step.argv) for step in plan.steps] == [("pve02", ("systemctl", "stop", "pvescheduler"))]
    assert plan.risk is Risk.DESTRUCTIVE


def test_the_subcommand(nodes, examples, tmp_path, monkeypatch):
    source = (examples / "setting.py.txt").read_text(encoding="utf-8")
    export = "\nfrom bot.core.action import Action\nACTION = Action(name='setting', summary=SUBCOMMAND.summary, subcommands=(SUBCOMMAND,))\n"
    monkeypatch.setattr(in_process, "ACTIONS", load_with(tmp_path, "setting", source + export))
    monkeypatch.setitem(RISKS, ("setting", "setting"), Risk.READ)
    if "ALLOWED_COMMANDS" not in source:  # 0.10.0 kept the pattern in a list of the bot; the upgrade step moves it
        assert in_process.run(nodes, "setting 101 cores").answer.refusal.code == "ssh.command-not-allowed"
        fact = sys.modules["bot.actions.setting"].GuestSetting
        fact.ALLOWED_COMMANDS = (CommandPattern(fact.COMMAND, once=(fact.KEY_PATTERN, GUEST_CONFIG)),)
    assert in_process.run(nodes, "setting 101 cores").report.data == {"value": "4"}
