"""`expected N`: refusals and warnings, on recorded output."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from bot.actions.expected.facts import Args
from bot.actions.expected.set_votes import check
from bot.cluster.ha.status import Lrms
from bot.cluster.host.clock import Clock
from bot.core.action import CommandResult, PerNode
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName, Number
from tests.actions.expected.helpers import CONF, GONE, IDS, UNREACHABLE, VIEW, api_status, finding_texts, gather_facts
from tests.support.recorded_nodes import answers, lrm_holding, members, stopped

GUESTS = "head -v -c 900000 /etc/pve/.vmlist /etc/pve/.rrd"


# Corosync's own rule


@pytest.mark.parametrize(
    ("n", "said"),
    [
        (1, "corosync refuses 1: it is below the 2 votes that are present"),
        (4, "4 would change nothing: that needs 3 votes, and 2 are present"),
        (5, "5 would change nothing: that needs 3 votes, and 2 are present"),
    ],
)
def test_without_quorum_a_number_that_brings_none_is_refused_with_the_right_one(n: int, said: str) -> None:
    refusal = next(f for f in check(Args(Number(str(n))), gather_facts()) if f.blocks)
    assert refusal.text.render("en") == said
    assert refusal.fix is not None
    assert (refusal.fix.render("en"), refusal.fix.render("fr")) == (
        "To restore quorum: expected 2",
        "Pour rétablir le quorum\u00a0: expected 2",
    )


@pytest.mark.parametrize("n", [2, 3])
def test_without_quorum_the_numbers_that_bring_it_back_are_not_refused(n: int) -> None:
    assert finding_texts(n, gather_facts()) == []


@pytest.mark.parametrize(
    ("n", "said"),
    [
        (2, "corosync refuses 2: it is below the 3 votes that are present"),
        (3, "The expected votes are 3 already"),
        (4, "There is quorum with 3 of 3 votes; expecting 4 adds no vote, it only makes the next failure fatal"),
        (6, "corosync refuses 6: that needs 4 votes, 3 are present, and the quorum would be lost"),
    ],
)
def test_with_quorum_every_number_is_refused(n: int, said: str) -> None:
    assert finding_texts(n, gather_facts({}, situation="healthy-3", more=())) == [said]


def test_lowering_it_under_quorum_would_only_take_the_guard_away() -> None:
    facts = gather_facts({("pve05", "*"): verbatim("timed out")}, situation="one-node-down", more=("pve05",))
    assert finding_texts(4, facts) == [
        "There is quorum with 4 of 5 votes: lowering it to 4 only removes what guards against a split"
    ]


ROW = "0x00000000          0            Qdevice (votes 1)\n"


@pytest.mark.parametrize("row", [ROW, ""], ids=["shown", "its daemon does not run"])
def test_absent_qdevice_is_suspended_and_only_the_useful_number_is_accepted(row: str) -> None:
    situation, command = "two-node-qdevice-node-and-qnetd-down", "corosync-quorumtool -siH"
    view = answers(situation, command)[0]
    seen = replace(view, stdout=view.stdout.replace(ROW, row))
    facts = gather_facts(
        {("pve02", "*"): verbatim("off"), ("pve01", command): seen}, situation=situation, more=("pve02",)
    )
    assert facts.suspends_device
    assert [n for n in (1, 2, 3) if not finding_texts(n, facts)] == [1]


# Incomplete facts


def test_a_host_in_no_cluster_has_no_votes() -> None:
    assert finding_texts(1, gather_facts({}, situation="standalone", more=())) == [
        "Not in a cluster: there are no votes"
    ]


def test_no_view_of_the_votes_is_a_refusal() -> None:
    assert finding_texts(1, gather_facts({**UNREACHABLE, **stopped("pve01", "pve02")})) == [
        "No node could say how the votes stand: start corosync on one"
    ]


def test_without_the_list_of_nodes_nobody_can_say_who_is_missing() -> None:
    away = CommandResult(NodeName("pve01"), 1, "", "cat: /etc/pve/corosync.conf: No such file or directory")
    said = {**UNREACHABLE, **{(node, "cat /etc/pve/corosync.conf"): away for node in ("pve01", "pve02")}}
    assert finding_texts(2, gather_facts(said))[0] == (
        "pve01 has no readable /etc/pve/corosync.conf, so nobody can say which nodes are missing"
    )


def test_a_missing_node_that_the_bot_does_not_know_could_not_be_tried() -> None:
    assert finding_texts(2, gather_facts(UNREACHABLE, more=("pve03", "pve04"))) == [
        "pve05 is missing, and the bot was not told of it: it could not try whether it lives"
    ]


def test_nodes_of_one_ring_may_expect_different_numbers_and_the_one_where_it_is_set_counts() -> None:
    seen = {node: view.expected for node, view in gather_facts().partition.items()}
    assert seen == {"pve01": 5, "pve02": 4}, "as recorded"
    assert gather_facts().view.expected == 5


def test_nodes_of_one_side_that_see_different_rings_are_asked_again() -> None:
    other = replace(answers("no-quorum", "corosync-quorumtool -siH")[1])
    moved = replace(other, stdout=other.stdout.replace("Ring ID:          1.", "Ring ID:          1.9"))
    assert finding_texts(2, gather_facts({**UNREACHABLE, ("pve02", "corosync-quorumtool -siH"): moved})) == [
        "The nodes of this side do not see the same ring"
    ]


def test_a_newer_file_elsewhere_proves_that_there_was_quorum_without_this_side() -> None:
    version = next(line.split()[1] for line in CONF.splitlines() if "config_version" in line)
    newer = CONF.replace(f"config_version: {version}", "config_version: 99")
    said = {**UNREACHABLE, **stopped("pve03"), ("pve03", "*"): "", ("pve03", "cat /etc/pve/corosync.conf"): newer}
    assert finding_texts(2, gather_facts(said)) == [
        f"pve03 has version 99 of corosync.conf, this side only {version}: there was quorum without this side since"
    ]


def test_a_file_of_another_cluster_is_no_file_of_this_one() -> None:
    strange = CONF.replace("cluster_name: ", "cluster_name: other").replace("config_version: ", "config_version: 9")
    said = {**UNREACHABLE, **stopped("pve03"), ("pve03", "*"): "", ("pve03", "cat /etc/pve/corosync.conf"): strange}
    assert "pve01 belongs to the cluster" in finding_texts(2, gather_facts(said))[0]


# Missing nodes that are running


def test_a_node_in_another_partition_forbids_it_with_or_without_quorum_there() -> None:
    alone = VIEW.stdout.replace("0x00000001\n", "0x00000003\n").replace("Total votes:      2", "Total votes:      1")
    alone = "\n".join(line for line in alone.splitlines() if not line.startswith(("0x00000001", "0x00000002")))
    alone += "\n0x00000003          1 198.18.1.3 (local)\n"
    said = {**UNREACHABLE, ("pve03", "corosync-quorumtool -siH"): CommandResult(NodeName("pve03"), 2, alone)}
    refusals = [f for f in check(Args(Number("2")), gather_facts(said)) if f.blocks]
    assert [f.text.render("fr") for f in refusals] == [
        "pve03 est vivant\u00a0: son corosync tourne dans une autre partition. Deux côtés auraient le quorum en même temps"
    ]
    assert refusals[0].fix is not None
    assert refusals[0].fix.render("en") == "Repair the links instead: /pve-cluster links status"


def test_a_node_that_is_quorate_by_its_api_forbids_it() -> None:
    facts = gather_facts(api={"pve04": api_status(quorate=True, node="pve04")})
    assert finding_texts(2, facts) == ["pve04 is alive and has quorum, says its API on port 8006"]


def test_a_node_that_only_its_api_shows_is_not_off() -> None:
    facts = gather_facts(api={"pve04": api_status(quorate=False, node="pve04")})
    assert finding_texts(2, facts) == [
        "pve04 does not answer over SSH, but its API does: it is not off, and nothing can keep it from coming back meanwhile"
    ]


def test_a_node_whose_files_say_quorum_forbids_it() -> None:
    listed = members("pve05", IDS, quorate=True)
    said = {**UNREACHABLE, **stopped("pve05"), ("pve05", "cat /etc/pve/.members"): listed}
    assert finding_texts(2, gather_facts(said)) == ["pve05 is alive: its /etc/pve says that it has quorum"]


def test_a_node_that_is_up_and_does_not_say_what_its_corosync_does_forbids_it() -> None:
    said = {**UNREACHABLE, ("pve05", "cat /etc/pve/.members"): members("pve05", IDS, quorate=False)}
    assert finding_texts(2, gather_facts(said)) == [
        "pve05 is up, and does not say whether its corosync runs: it may have quorum on another side"
    ]


def test_a_node_with_corosync_stopped_is_told_with_its_guests() -> None:
    vmlist = {"version": 3, "ids": {"503": {"node": "pve05", "type": "qemu"}, "504": {"node": "pve05", "type": "lxc"}}}
    rrd = "pve-vm-9.0/503:9:a:running:0:1700000000:2\npve-vm-9.0/504:0:b:stopped:0:1700000000:2\n"
    guests = f"==> /etc/pve/.vmlist <==\n{json.dumps(vmlist)}\n\n==> /etc/pve/.rrd <==\n{rrd}"
    facts = gather_facts({**UNREACHABLE, **stopped("pve05"), ("pve05", GUESTS): guests})
    assert finding_texts(2, facts) == []
    told = finding_texts(2, facts, blocks=False)
    assert "pve05 is up with corosync stopped; 1 of its 2 guests run there" in told


NO_STATES = '==> /etc/pve/.vmlist <==\n{"ids": {"503": {"node": "pve05", "type": "qemu"}}}\n\n==> /etc/pve/.rrd <==\n'


@pytest.mark.parametrize("guests", [verbatim("timed out"), NO_STATES], ids=["no answer", "no state"])
def test_the_guests_of_a_node_that_does_not_say_are_unknown_not_none(guests: str | Text) -> None:
    facts = gather_facts({**UNREACHABLE, **stopped("pve05"), ("pve05", GUESTS): guests})
    assert "pve05 is up with corosync stopped; how many of its guests run there is unknown" in finding_texts(
        2, facts, blocks=False
    )


# Warnings and notes


def test_every_silent_node_is_told_with_what_was_tried() -> None:
    assert finding_texts(2, gather_facts(), blocks=False)[:3] == [
        f"{node} does not answer. SSH: timed out. API: No API token is configured for this cluster" for node in GONE
    ]
    assert (
        finding_texts(2, gather_facts(api={}), blocks=False)[0]
        == "pve03 does not answer. SSH: timed out. API: no route"
    )


def test_the_danger_names_the_missing_and_says_that_the_number_climbs_again() -> None:
    told = finding_texts(2, gather_facts(), blocks=False)
    assert told[-2:] == [
        "If one of these still runs, guests start twice and destroy their disks: pve03, pve04, pve05",
        "The number is not kept: it climbs again as nodes come back, and a reload of corosync.conf recomputes it",
    ]


def test_the_watchdog_is_told_where_services_keep_it_armed() -> None:
    status_ = {"service_status": {"vm:1": {"node": "pve02", "state": "started"}}}
    said = {**UNREACHABLE, ("pve01", "cat /etc/pve/ha/manager_status"): json.dumps(status_)}
    assert any(
        "pve02 reset themselves 60 s after the quorum is lost" in one
        for one in finding_texts(2, gather_facts(said), blocks=False)
    )


def test_the_watchdog_is_told_where_it_is_held_without_services() -> None:
    held = finding_texts(
        2, gather_facts({**UNREACHABLE, ("pve01", " ".join(Lrms.ARGV)): lrm_holding("pve02")}), blocks=False
    )
    assert "HA is armed: pve02 reset themselves 60 s after the quorum is lost" in "\n".join(held)


def test_the_watchdog_warning_does_not_depend_on_the_bots_clock() -> None:
    facts = gather_facts({**UNREACHABLE, ("pve01", " ".join(Lrms.ARGV)): lrm_holding("pve02")})
    node = NodeName("pve01")
    lrm = PerNode({node: replace(facts.lrm.by_node[node], asked_at_s=300)}, {})
    facts = replace(facts, lrm=lrm, clocks=PerNode({node: Clock(-300_000_000, 0)}, {}))
    assert "expected.ha-armed" in [finding.code for finding in check(Args(Number("2")), facts)]


def test_a_qdevice_that_gives_no_vote_here_may_vote_there() -> None:
    device = "quorum {\n  device {\n    model: net\n    net {\n      host: 198.18.0.250\n    }\n    votes: 1\n  }"
    conf = CONF.replace("quorum {", device)
    facts = gather_facts({**UNREACHABLE, **{(node, "cat /etc/pve/corosync.conf"): conf for node in ("pve01", "pve02")}})
    assert finding_texts(2, facts) == []
    assert any("The QDevice on 198.18.0.250 gives no vote here" in one for one in finding_texts(2, facts, blocks=False))


@pytest.mark.parametrize("situation", ["no-quorum", "healthy-3", "standalone", "two-node-qdevice-node-and-qnetd-down"])
def test_every_finding_is_said_in_both_languages(situation: str) -> None:
    for one in check(Args(Number("2")), gather_facts(situation=situation)):
        assert one.text.render("en") != one.text.render("fr")


def test_of_a_number_that_corosync_refuses_no_consequence_is_told() -> None:
    texts = [one.text.render("en") for one in check(Args(Number("1")), gather_facts())]
    assert any("corosync refuses 1" in text for text in texts)
    assert not any("guests start twice" in text or "is not kept" in text for text in texts)
