"""What the replies about links, certificates and membership say, and advise."""

import pytest

from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from tests.slack.demo_plans import CREATE, ON, set_up
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes


def ask(*scenario):
    cluster, line, _ = set_up(scenario)
    return run(SimulatedNodes(cluster), line)


def test_links_say_which_one_carries_the_traffic():
    report = ask("prod", "links").report
    assert [value.render("en") for _, value in report.pairs] == [
        "carries the traffic, priority 1",
        "standby, priority 1",
    ]
    headings = [row[0].render("en") for row in report.tables[0].rows]
    assert len(set(headings)) == len(headings)


def test_traffic_follows_the_priority():
    report = ask("prod", ON, "links priority 1=20", "links").report
    assert report.pairs[1][1].render("en") == "carries the traffic, priority 20"


def test_served_certificate_is_marked_in_a_column_that_a_phone_shows():
    table = ask("prod", "certs").report.tables[0]
    served = [(node, file.render("en")) for node, file, *_ in table.rows if not isinstance(file, str)]
    assert ("pve02", "pveproxy-ssl.pem (served)") in served
    assert len(served) == 3


@pytest.mark.parametrize(
    ("setting", "advice"), [("token=5s", "1000 to 20000 milliseconds"), ("consensus=6s", "or a unit")]
)
def test_advice_for_a_number_names_no_range_that_is_refused(setting, advice):
    text = ask("prod", ON, f"corosync set {setting}").text
    assert advice in text
    assert "4294967295" not in text


def test_reset_of_a_member_that_is_off_does_not_blame_the_access():
    assert "use `remove`" in ask("prod", "reset pve04").finding("reset.node-unreachable").fix.render("en")


def test_removing_a_link_does_not_describe_the_future_as_the_present():
    for scenario in (("prod", "links remove 1"), ("prod", ON, "links remove 1")):
        assert "conf.single-link" not in [finding.code for finding in ask(*scenario).findings]


def test_wizard_suggests_build_only_while_a_host_is_left():
    assert " build " not in ask("prod", "wizard").text
    assert " build " in ask("new", CREATE, "wizard").text


def test_small_clusters_are_counted_in_plain_words():
    assert "With 1 node," in ask("new", CREATE, "qdevice").text
    pair = SimulatedCluster(ClusterState(Layout(nodes=("pve01", "pve02"), has_qdevice=False)), defects=NONE)
    assert "the same on both nodes" in run(SimulatedNodes(pair), "corosync show").text
