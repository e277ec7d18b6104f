"""`reset NODE`: checks, plan, guard and report."""

import json
import subprocess
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest

from bot.actions import load_actions
from bot.actions.reset import plan
from bot.actions.reset.checks import check
from bot.actions.reset.facts import Args, Facts
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import CommandResult, Severity
from bot.core.i18n import UserError, verbatim
from bot.core.names import NodeName
from tests.actions.reset.helpers import (
    CONF,
    GUESTS,
    HA,
    IDENTITY,
    KEYS,
    MOUNTS,
    PVE05,
    QUORUM,
    STANDALONE,
    Answers,
    gather_facts,
    identity,
    stuck_answers,
)
from tests.actions.reset.reset_helpers import planned, run_guard
from tests.support.recorded_nodes import RecordedNodes, answers


def refused(facts: Facts, node: str = "pve05") -> list[str]:
    return [found.text.render("en") for found in check(Args(NodeName(node)), facts) if found.blocks]


def test_a_stuck_node_with_nothing_on_it_may_be_separated() -> None:
    assert refused(gather_facts()) == []


@pytest.mark.parametrize(
    ("more", "why"),
    [
        (
            {("pve05", IDENTITY): verbatim("timed out")},
            "pve05 does not respond: timed out. `reset` is no hardware reset: it makes a running node standalone",
        ),
        (STANDALONE, "pve05 is already standalone"),
        ({("pve05", IDENTITY): identity("pve07")}, "The host configured as pve05 is named pve07"),
        (
            {("pve05", IDENTITY): identity("pve05", None)},
            "pve05 is partly separated: it has no /etc/corosync/corosync.conf but is not standalone",
        ),
        (
            {("pve05", IDENTITY): identity("pve05", CONF.replace("cluster_name: pve-lab", "cluster_name: old"))},
            "pve05 belongs to the cluster old, the others to pve-lab",
        ),
        (
            {("pve05", GUESTS): "/etc/pve/nodes/pve05/lxc/7.conf\n/etc/pve/nodes/pve05/qemu-server/8.conf\n"},
            "pve05 has guests: 7, 8",
        ),
        ({("pve01", GUESTS): "/etc/pve/nodes/pve05/lxc/9.conf\n"}, "pve05 has guests: 9"),
        (
            {
                ("pve05", read): CommandResult(PVE05, 1, "", "No such file or directory")
                for read in (GUESTS, "cat /etc/pve/.members")
            },
            "/etc/pve is not mounted on pve05, so its guests cannot be listed",
        ),
        ({("pve05", GUESTS): verbatim("timed out")}, "Cannot read the guest list on pve05: timed out"),
        (
            {("pve05", MOUNTS): "ext4 /\nnfs4 /mnt/pve/nas\ncifs /mnt/pve/win\nfuse.glusterfs /g\nceph /c\n"},
            "pve05 has shared storage mounted: /mnt/pve/nas (nfs4), /mnt/pve/win (cifs), /g (fuse.glusterfs), /c (ceph)",
        ),
        ({("pve05", MOUNTS): verbatim("timed out")}, "Cannot read the mounts on pve05: timed out"),
        (
            {("pve02", HA): json.dumps({"service_status": {"vm:1": {"node": "pve05", "state": "stopped"}}})},
            "pve05 has HA resources: vm:1",
        ),
        ({("pve05", HA): verbatim("timed out")}, "Cannot read the HA resources on pve05: timed out"),
        ({("pve05", QUORUM): verbatim("timed out")}, "Cannot read the corosync state on pve05: timed out"),
    ],
)
def test_blocking_conditions(more: Answers, why: str) -> None:
    assert refused(gather_facts(more)) == [why]


def test_all_blockers_are_reported_together() -> None:
    facts = gather_facts({("pve05", GUESTS): "/etc/pve/nodes/pve05/lxc/7.conf\n", ("pve05", MOUNTS): "nfs /mnt\n"})
    assert len(refused(facts)) == 2


def test_unknown_node_is_refused() -> None:
    assert refused(gather_facts(), "pve09") == [
        "This cluster has no node “pve09”. Nodes: pve01, pve02, pve03, pve04, pve05"
    ]
    with pytest.raises(UserError):
        parse("reset ../etc", load_actions())


def test_a_healthy_member_is_to_be_removed_instead() -> None:
    healthy = {**stuck_answers("pve04"), ("pve04", QUORUM): answers("one-node-down", QUORUM)[3]}
    facts = gather_facts(healthy)
    assert refused(facts, "pve04") == ["pve04 is a healthy member of a quorate cluster"]
    fix = next(found.fix for found in check(Args(NodeName("pve04")), facts) if found.blocks)
    assert fix is not None
    assert "`remove pve04`" in fix.render("fr")


def test_a_cluster_that_has_no_other_node_ends_with_it() -> None:
    """Resetting the only node of a healthy cluster undoes `create`."""
    others = {(f"pve0{n}", "*"): verbatim("off") for n in range(1, 5)}
    conf = "nodelist {\n node {\n name: pve05\n nodeid: 5\n ring0_addr: 10.0.1.15\n }\n}\ntotem {\n cluster_name: new\n config_version: 1\n}\n"
    quorate = answers("healthy-3", QUORUM)[0].stdout
    facts = gather_facts({**others, ("pve05", IDENTITY): identity("pve05", conf), ("pve05", QUORUM): quorate})
    assert refused(facts) == []
    texts = [found.text.render("en") for found in check(Args(PVE05), facts)]
    assert "pve05 is the last node: cluster new will cease to exist" in texts


def test_impact_on_remaining_nodes_is_reported() -> None:
    three = {
        ("pve05", "*"): verbatim("off"),
        **stuck_answers("pve03"),
        ("pve03", QUORUM): answers("dual-link-both-links-down", QUORUM)[2],
    }
    facts: Facts = FactCollector(RecordedNodes("dual-link-both-links-down", three)).gather(Facts)
    assert "Without pve03 the cluster loses quorum: 1 vote left, 2 needed" in refused(facts, "pve03")


def test_a_ring_without_quorum_keeps_its_votes() -> None:
    nodes = RecordedNodes("no-quorum", {**stuck_answers("pve02"), ("pve02", QUORUM): answers("no-quorum", QUORUM)[1]})
    facts: Facts = FactCollector(nodes).gather(Facts)
    assert "pve02 is in an inquorate partition with 1 other node: its vote helps restore quorum" in refused(
        facts, "pve02"
    )


@pytest.mark.parametrize("more", [{}, STANDALONE, {("pve05", MOUNTS): "nfs /mnt\n"}])
def test_every_finding_is_translated(more: Answers) -> None:
    for found in check(Args(PVE05), gather_facts(more)):
        assert found.text.render("en") != found.text.render("fr")


def test_unreachable_peers_are_reported_without_blocking() -> None:
    others = {(f"pve0{n}", "*"): verbatim("off") for n in range(1, 5)}
    texts = [found.text.render("en") for found in check(Args(PVE05), gather_facts(others))]
    assert texts[0].startswith("No other node reported its state: ")


# Plan


def test_the_plan_is_one_script_on_that_node_alone() -> None:
    (step,) = planned(gather_facts()).steps
    assert (step.on, step.argv[:2], step.argv[3:]) == ("pve05", ("sh", "-c"), ("separate", "pve05"))


def test_bot_key_is_authorized_after_reset() -> None:
    """A failed join leaves authorized_keys empty."""
    bot = "ssh-ed25519 AAAAC3NzaBot="
    empty = CommandResult(PVE05, 1, "", f"cat: {KEYS[4:]}: No such file or directory", key=bot)
    (step,) = planned(gather_facts({("pve05", KEYS): empty})).steps
    assert step.argv[3:] == ("separate", "pve05", bot)


def test_it_backs_up_before_it_stops_and_stops_before_it_removes() -> None:
    script = planned(gather_facts()).steps[0].argv[2]
    order = [
        'cp -a /etc/pve "$backup/etc-pve"',
        'cp -a /etc/corosync "$backup/etc-corosync"',
        "systemctl stop pve-cluster\n",
        "systemctl stop corosync\n",
        'cp -a /var/lib/pve-cluster "$backup/var-lib-pve-cluster"',
        "\nrm -f /etc/corosync/authkey\n",
        "\nsignal STOP\n",
        "\npmxcfs -l\n",
        "\nrm -f $ha\n",
        "\nrm -f /etc/pve/corosync.conf\n",
        "/etc/corosync/corosync.conf /etc/corosync/qdevice\n",
        "\npkill -x pmxcfs\ngone\n",
        "\nsystemctl start pve-cluster\n",
        "\nrm -rf /var/lib/corosync/*\n",
        "are authorized, and a test login succeeded",
    ]
    places = [script.rindex(line) for line in order]
    assert places == sorted(places)


def test_shell_syntax_is_valid() -> None:
    script = planned(gather_facts()).steps[0].argv[2]
    assert script.startswith("set -eu\n")
    assert subprocess.run(["/bin/sh", "-n"], input=script, text=True, check=False).returncode == 0


def test_preconditions_cover_node_identity_and_cluster_state() -> None:
    made = planned(gather_facts())
    assert made.preconditions == {
        "cluster": "pve-lab",
        "config_version": 1,
        "node": "pve05",
        "node_id": 5,
        "ring": None,
        "rest_quorate": True,
        "rest_lists_it": True,
    }
    assert (made.confirm, made.statement) == ("pve05", None)
    assert made.before == made.after
    assert made.before is not None
    assert made.before.present == 4
    assert "cp -a /var/lib/pve-cluster-bot/backup-…/etc-corosync/. /etc/corosync/" in made.undo.render("fr")


def test_guard_accepts_approved_state(tmp_path: Path) -> None:
    assert run_guard(tmp_path, gather_facts(), {}) == (0, "")


@pytest.mark.parametrize(
    ("changed", "why"),
    [
        ({"hostname": ("pve04\n", 0)}, "host name: pve04; approved: pve05"),
        ({"cat": (CONF.replace("pve-lab", "other"), 0)}, "cluster: other; approved: pve-lab"),
        ({"cat": (CONF.replace("nodeid: 5", "nodeid: 6"), 0)}, "node id: 6; approved: 5"),
        ({"corosync-quorumtool": ("", 0)}, "corosync runs"),
        ({"corosync-quorumtool": ("", 2)}, "corosync runs"),
        ({"find": ("/etc/pve/nodes/pve05/lxc/7.conf\n", 0)}, "guests: /etc/pve/nodes/pve05/lxc/7.conf"),
        ({"find": ("", 1)}, ""),
        ({"pgrep": ("4711\n", 0)}, "guests run"),
        ({"findmnt": ("/mnt/pve/nas\n", 0)}, "shared storage is mounted: /mnt/pve/nas"),
        ({"findmnt": ("", 2)}, ""),
    ],
)
def test_guard_refuses_changed_state_with_reason(
    tmp_path: Path, changed: Mapping[str, tuple[str, int]], why: str
) -> None:
    code, output = run_guard(tmp_path, gather_facts(), changed)
    assert code != 0
    assert output.startswith(why)


# The report


def test_standalone_result_lists_remaining_steps() -> None:
    report = plan.report(Args(PVE05), gather_facts(), gather_facts(STANDALONE))
    assert (report.level, report.headline.render("en")) == (
        Severity.GOOD,
        "pve05 is standalone, with 6 authorized SSH keys",
    )
    assert [each.render("en") for each in report.next] == [
        "Power off pve05: a running node cannot be removed",
        "/pve-cluster remove pve05",
        "/pve-cluster status",
    ]
    assert not report.code
    assert report.findings[0].text.render("en") == "The cluster still lists pve05 and expects its vote"


def test_lost_ssh_keys_are_not_ok() -> None:
    fewer = {**STANDALONE, ("pve05", KEYS): CommandResult(PVE05, 1, "", f"cat: {KEYS[4:]}: No such file or directory")}
    report = plan.report(Args(PVE05), gather_facts(), gather_facts(fewer))
    assert (report.level, report.data["keys"]) == (Severity.WARNING, 0)


def test_unreachable_or_member_node_is_not_reported_standalone() -> None:
    assert (
        plan.report(Args(PVE05), gather_facts(), gather_facts({("pve05", IDENTITY): verbatim("timed out")})).level
        is Severity.UNKNOWN
    )
    assert plan.report(Args(PVE05), gather_facts(), gather_facts()).level is Severity.BAD


def test_a_removal_is_said_to_need_quorum_where_there_is_none() -> None:
    lost = {(f"pve0{n}", "*"): verbatim("off") for n in range(2, 5)}
    view = answers("one-node-down", QUORUM)[0]
    without = replace(view, exit=2, stdout=view.stdout.replace("Quorate:          Yes", "Quorate:          No"))
    report = plan.report(Args(PVE05), gather_facts(), gather_facts({**lost, **STANDALONE, ("pve01", QUORUM): without}))
    assert report.findings[-1].text.render("en") == "Restore quorum before removing the node: /pve-cluster expected"
