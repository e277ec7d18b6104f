"""Unambiguous input is resolved, and the resolved command is the one that is authorized and stored."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from bot.app.factories.base import all_actions
from bot.commands.policy import Rule
from bot.commands.replies.help import with_help
from bot.commands.syntax.known_names import KnownNames
from bot.commands.syntax.parser import parse
from bot.commands.syntax.resolver import UnresolvedNodeError, resolve
from bot.core.plan import Host
from bot.demo.cluster.simulated import SimulatedCluster, pve_new
from tests.support.builders import ALICE
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes

ACTIONS = with_help(all_actions())
KNOWN = KnownNames(
    {
        "pve-prod": {"pve01": "10.0.1.11", "pve02": "pve02.example.com", "Big": "", "twin": "", "TWIN": "", "n1": ""},
        "test": {"n1": "", "lab": "pve01.lab.example.com"},
        "lab": {},
    },
    "pve-prod",
)


@pytest.fixture
def processor():
    executor = SimpleNamespace(host=lambda node: Host(f"root@{node}:22", "SHA256:key"))
    prod = replace(SimulatedNodes(SimulatedCluster()).as_cluster(), executor=executor)
    new = replace(SimulatedNodes(SimulatedCluster(pve_new())).as_cluster("pve-new"), channels=frozenset({"C0NEW"}))
    return make_processor({one.name: one for one in (prod, new)}, ACTIONS)


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        *(
            (f"corosync set {form}", "corosync set totem.token=5000")
            for form in ("token=5000", "Totem.TOKEN=5000", "token = 5000", "token= 5000", "token: 5000", "token 5000")
        ),
        ("corosync set token 5000 debug on test", "corosync set totem.token=5000 logging.debug=on --cluster test"),
        ("maintenance on PVE01", "maintenance enter pve01"),
        ("maintenance off pve01", "maintenance leave pve01"),
        ("corosync set cluster_name test", "corosync set totem.cluster_name=test"),
        ("corosync set node.PVE01.quorum_votes=2", "corosync set nodelist.node.pve01.quorum_votes=2"),
        *(
            (f"nodes {form}", "nodes pve01")
            for form in (
                "PVE01",
                "pve01.example.com.",
                "10.0.1.11",
                "node=pve01",
                "--node Pve01",
                "<http://pve01.example.com|pve01.example.com>",
            )
        ),
        *(
            (form, "status --cluster pve-prod")
            for form in (
                "status pve-prod",
                "PVE-PROD Status",
                "état cluster=pve-prod",
                "status --cluster PVE-Prod",
                "pvecm status pve-prod",
            )
        ),
        *(
            (f"{name} pve-prod", f"{name} --cluster pve-prod")
            for name in ("nodes", "expected", "ha", "corosync log", "requests", "audit", "wizard", "diagnose")
        ),
        ("remove test N1.example.com", "remove n1 --cluster test"),
        ("delete PVE01", "remove pve01"),
        ("evacuate big to=PVE01,pve02.example.com dry-run=yes", "evacuate Big --to pve01,pve02 --dry-run"),
        ("Corosync RESTART PVE02", "corosync restart --node pve02"),
        ("ha set 100 Stopped", "ha set 100 --state stopped"),
        ("links add 1 PVE01=10.0.2.11", "links add 1 pve01=10.0.2.11"),
        ("join PVE01 node=big link0=10.0.1.5,priority=2", "join pve01 --node Big --link0 10.0.1.5,priority=2"),
        ('retirer PVE01 reason="carte mère PVE01"', "remove pve01 '--reason=carte mère PVE01'"),
        ("audit node=PVE01 since=last week text=a who=b", 'audit node:pve01 since:"last week" text:"a who=b"'),
    ],
)
def test_resolves(typed, expected):
    assert resolve(typed, ACTIONS, KNOWN) == expected
    assert resolve(expected, ACTIONS, KNOWN) == expected
    parse(expected, ACTIONS)


@pytest.mark.parametrize(
    "line",
    [
        "remove pve0",
        "remove Twin",
        "remove TWIN",
        "reset pve-prod",
        "nodes lab",
        "create test --node pve01",
        "links test 0 --node pve01",
        "join 10.0.1.11 --node pve02",
        "remove pve01 --reason test",
        "remove n1 --reason failed test",
        "corosync restart --reason fixing pve02",
        "corosync restart --except pve02",
        "evacuate pve01 pve02",
        "audit text:node=PVE01",
    ],
)
def test_does_not_guess(line):
    assert resolve(line, ACTIONS, KNOWN) == line


@pytest.mark.parametrize("host", ["pve02.other.org", "pve01.lab.example.com", "n1.example.com", "10.0.1.99"])
def test_refuses_a_host_that_may_be_another_machine(host):
    with pytest.raises(UnresolvedNodeError):
        resolve(f"remove {host}", ACTIONS, KNOWN)


@pytest.mark.parametrize(
    ("line", "candidates"),
    [
        ("corosync set votes=2", "quorum.votes, quorum.device.votes"),
        ("corosync set knet_link_priority=2", "totem.interface.N.knet_link_priority"),
        ("corosync set tokn=5000", "totem.token"),
        ("nodes pve09.example.com", "pve01, pve02"),
        ("status pve-new --cluster pve-prod", "pve-new, pve-prod"),
        ("remvoe pve04", "“remove”"),
    ],
)
def test_lists_candidates(processor, line, candidates):
    assert candidates in processor.process(line, ALICE, "C0OPS").refusal.render("en")


@pytest.mark.parametrize("form", ["{} pve02", "help {}"])
@pytest.mark.parametrize(
    "word",
    [
        "restart",
        "shutdown",
        "restore",
        "move",
        "resume",
        "remote",
        "rest",
        "rebuild",
        "redémarrer",
        "éteindre",
        "restaurer",
        "déplacer",
        "réinstaller",
    ],
)
def test_a_different_word_never_suggests_a_destructive_action(processor, form, word):
    refusal = processor.process(form.format(word), ALICE, "C0OPS").refusal
    text = (refusal.render("en") + refusal.render("fr")).replace(word, "")
    assert not [name for name in ("reset", "remove", "evacuate", "build", "retirer", "reinitialiser") if name in text]


@pytest.mark.parametrize(
    "line", ["ha move 100", "corosync restore", "corosync reset", "qdevice restart", "links delete 1"]
)
def test_a_different_word_never_suggests_a_destructive_subcommand(processor, line):
    assert "Did you mean" not in processor.process(line, ALICE, "C0OPS").refusal.render("en")


@pytest.mark.parametrize("line", ["delete", "delete 100", "delete vm 100", "supprimer vm:100", "delete pve-prod"])
def test_delete_applies_only_to_nodes(processor, line):
    assert "does not delete guests" in processor.process(line, ALICE, "C0OPS").refusal.render("en")
    assert not processor.resolve_line(line, "C0OPS")


def test_the_plan_stores_the_resolved_line(processor):
    response = processor.process("Remove PVE04.example.com PVE-PROD", ALICE, "C0NEW")
    plan = response.proposal.plan
    assert plan.line == "remove pve04 --cluster pve-prod"
    assert plan.line in response.understood.render("fr")
    assert processor.replanner.replan(plan, response.proposal.requirements).plan.steps == plan.steps


@pytest.mark.parametrize("line", ["nodes PVE01 PVE-PROD", "nodes x.example.com cluster=pve-prod"])
def test_policy_applies_to_the_resolved_cluster_and_hides_its_nodes(processor, line):
    rule = Rule(clusters=frozenset({"pve-prod"}), groups=frozenset({"nobody"}))
    response = replace(processor, rules=[rule]).process(line, ALICE, "C0NEW")
    assert "members of: nobody" in response.refusal.render("en")
    assert response.understood is None


@pytest.mark.parametrize(
    ("typed", "default", "expected"),
    [
        *((f"{name} solo", "solo", f"{name} --cluster solo") for name in ("guests", "storage", "backups", "history")),
        ("updates solo", "solo", "updates --node solo"),
        ("updates solo", "prod", "updates --node solo --cluster solo"),
        ("updates solo refresh", "prod", "updates refresh --cluster solo"),
        ("nodes solo", "prod", "nodes solo --cluster solo"),
        ("reboot solo", "prod", "reboot solo"),
        ("guest migrate 100 solo", "solo", "guest migrate 100 solo"),
        ("snooze solo --reason bios --cluster solo", "prod", "snooze solo --reason bios --cluster solo"),
        ("snooze solo --reason bios", "prod", "snooze solo --reason bios --cluster solo"),
        ("snooze solo all --reason bios", "prod", "snooze all --reason bios --cluster solo"),
        ("snooze solo cert.expired --reason due", "prod", "snooze cert.expired --reason due --cluster solo"),
        ("ack solo", "solo", "ack solo"),
    ],
)
def test_cluster_named_after_its_node(typed, default, expected):
    known = KnownNames({"solo": {"solo": ""}, "prod": {"pve01": ""}}, default)
    assert resolve(typed, ACTIONS, known) == expected
