"""Every card and report gives the tolerated failures that a count by hand gives."""

import re
from functools import partial

import pytest

from bot.cluster.operations.join.checks import followup_facts
from bot.cluster.operations.join.facts import Facts
from bot.cluster.operations.join.impact import describe_impact
from bot.cluster.operations.join.state import JoinState
from bot.commands.plans.summary import describe_quorum
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.help import QUORUM
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.join import helpers as join
from tests.actions.qdevice.outage_helpers import recovered
from tests.slack.demo_plans import CREATE, JOIN, ON, demo_request
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes

# By nodes, and whether there is a QDevice.
TOLERATED = {(2, False): 0, (2, True): 1, (3, False): 1, (4, False): 1, (4, True): 2, (5, False): 2}
_FIGURE = re.compile(r"tolerates (no|\d+)|Failures tolerated\W+(\d+)", re.IGNORECASE)


def cluster(count, *, has_qdevice=False):
    names = tuple(f"pve0{number}" for number in range(1, count + 1))
    layout = Layout("pve-lab", names, has_qdevice=has_qdevice, empty=frozenset(names))
    return SimulatedNodes(SimulatedCluster(ClusterState(layout)))


def figures(text):
    return {int((words or cell).replace("no", "0")) for words, cell in _FIGURE.findall(text)}


def card(plan):
    """Return the quorum line and the findings of a request's card."""
    lines = [describe_quorum(plan.before, plan.after, plan.findings), *(finding.text for finding in plan.findings)]
    return "\n".join(line.render("en") for line in lines)


@pytest.mark.parametrize(("count", "has_qdevice"), TOLERATED)
def test_reports(count, has_qdevice):
    nodes = cluster(count, has_qdevice=has_qdevice)
    status = run(nodes, "status")
    assert status.report.data["survives"] == TOLERATED[count, has_qdevice]
    assert figures(status.text) == {TOLERATED[count, has_qdevice]}
    assert TOLERATED[count, has_qdevice] in figures(run(nodes, "expected").text)


# "prod" has four nodes and a QDevice, and pve04 is off until `ON`.
@pytest.mark.parametrize(
    ("scenario", "expected"),
    [
        (("new", CREATE), {0}),
        (("new", CREATE, JOIN), {0}),
        (("new", "build pve-new new01=10.20.1.11 new02=10.20.1.12"), {0}),
        (("new", "build pve-new new01=10.20.1.11 new02=10.20.1.12 new03=10.20.1.13"), {1}),
        (("prod", "remove pve04"), {1}),
        (("prod", "power pve03 off", "power qnetd off", "expected 2"), {0}),
        (("prod", "ha add 100"), {1}),
        (("prod", ON, "ha add 100", "ha disarm", "ha arm"), {2}),
        (("prod", ON, "corosync stop --node pve04"), {1}),
        (("prod", ON, "corosync stop --node pve04", "corosync start --node pve04"), {2}),
        (("prod", ON, "qdevice remove --server"), {1}),
        (("prod", ON, "qdevice remove --server", "qdevice setup 10.0.1.100 --prepare"), {2}),
        (("prod", ON, "maintenance enter pve03"), {1, 2}),  # without the node, and with it
        (("ceph", ON, "ha add 200", "reboot pve02"), {1}),
        (("ceph", ON, "ha add 200", "poweroff pve02"), {1}),
    ],
    ids=lambda value: value[-1] if isinstance(value, tuple) else "",
)
def test_cards(scenario, expected):
    assert figures(card(demo_request(scenario).plan)) == expected


def test_card_of_a_second_node_does_not_also_say_that_quorum_is_kept():
    text = card(demo_request(("new", CREATE, JOIN)).plan)
    assert "Quorum is lost while new02 joins" in text
    assert "Quorum returns afterwards: 1 of 1 vote → 2 of 2" in text


def test_refused_join_counts_without_the_qdevice_that_must_go_first():
    nodes = join.OpenNetwork("two-node-qdevice-healthy", join.default_answers(), (join.NEW,))
    joining = JoinState(join.args(), FactCollector(nodes).gather(Facts, partial(followup_facts, join.args())))
    texts = [finding.text.render("en") for finding in describe_impact(joining)]
    assert "3 votes afterwards, 2 needed: tolerates 1 failure" in texts


def test_help():
    rows = re.findall(r"(\d) nodes( \+ QDevice)? .* tolerates (\d)", QUORUM.render("en"))
    assert {(int(count), bool(device)): int(figure) for count, device, figure in rows} == TOLERATED


def test_qdevice_vote_that_one_node_lacks_is_not_shown_as_a_full_count():
    nodes = recovered()
    headline = run(nodes, "status").text
    assert "2 of 3 votes on pve01, 3 elsewhere. Tolerates no more failures" in headline
    assert "3 of 3" not in headline
    assert "2 of 3 votes → 3 of 3. Tolerates 1 more failure" in card(run(nodes, "qdevice restore").plan)
