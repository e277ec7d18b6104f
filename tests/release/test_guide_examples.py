"""The action modules in the development guides of the releases run unchanged."""

from dataclasses import replace
from pathlib import Path

import pytest

from bot.cluster.host.services import RestartableDaemons
from bot.commands.policy import RISKS
from bot.core.action import CommandResult, Risk, Severity
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from tests.support import in_process, reader_coverage
from tests.support.extra_action import load_with
from tests.support.simulated_nodes import SimulatedNodes

GUIDES = sorted(Path(__file__).with_name("upgrade_fixture").glob("*/guides"))


class ExampleNodes(SimulatedNodes):
    """They also answer the examples' reads, and run pvescheduler in place of pvestatd."""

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
    monkeypatch.setattr(reader_coverage, "NEEDS_ROOT", {"Swappiness", "GuestSetting"})  # the reader lacks them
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
    assert in_process.run(nodes, "setting 101 cores").report.data == {"value": "4"}
