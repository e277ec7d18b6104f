"""`ceph`, on recordings of Ceph 18.2."""

import pytest

from bot.cluster.pve.ceph import Ceph
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pveceph.health import NO_RESPONSE, CephStatus
from bot.cluster.pveceph.osds import OsdStates
from bot.connectors.ssh import messages
from bot.core.action import CommandResult, Severity
from tests.actions.listings.recorded import ask
from tests.real_pve.replay import replay
from tests.support.in_process import ssh_failure
from tests.support.recorded_ceph import recorded

LINES = {CephStatus: "ceph status --format json", Ceph: "ceph node ls --format json", OsdStates: "ceph osd dump"}


def report(state):
    outputs = recorded("healthy") | recorded(state)
    return ask("ceph", {fact: outputs[line].stdout for fact, line in LINES.items()})


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        ("healthy", {"osds_in": 4, "pgs": {"active+clean": 16}, "total_bytes": 4 << 30, "osds_down_or_out": []}),
        ("osd-out", {"osds_in": 3, "osds_down_or_out": [{"name": "osd.1", "node": "pve01", "state": "down/out"}]}),
        ("node-down", {"osds_up": 2, "monitors_out_of_quorum": ["pve01"]}),
        ("other-flags", {"flags": ["noout", "norecover", "nodeep-scrub"]}),
        ("no-manager", {"manager_active": False}),
    ],
)
def test_figures(state, expected):
    data = report(state).report.data
    assert {key: data[key] for key in expected} == expected


def test_long_list_of_checks_is_cut_on_screen_only():
    result = report("node-down")
    warnings = [problem for problem in result.report.data["problems"] if problem["code"] == "ceph.warning"]
    assert (len(result.findings), len(warnings)) == (5, 6)
    assert result.findings[0].text.values["check"] == "PG_DEGRADED"
    assert [finding.fix is not None for finding in result.findings] == [False] * 4 + [True]
    assert "osd.0 down/in (pve01)" in result.text


def test_stale_placement_groups_are_marked():
    assert "16 active+clean (outdated" in report("no-manager").text


def test_error_and_no_response_are_problems():
    assert report("error").report.level is Severity.BAD
    hung = replay("healthy", "ceph", override=lambda call: CommandResult(call.node, NO_RESPONSE, ""))
    assert hung.codes == ["ceph.unresponsive"]


def test_without_ceph():
    result = ask("ceph", {CephStatus: "", Storages: "rbd: far\n\tmonhost 10.0.0.1\n"}).report
    assert (result.level, result.data["set_up"], result.data["external_storages"]) == (Severity.NOTE, False, ["far"])


@pytest.mark.parametrize(("storages", "set_up"), [("rbd: own\n\tpool own\n", None), ("", False)])
def test_unreachable_node_may_be_the_one_with_ceph(storages, set_up):
    def override(call):
        if call.node == "pve03":
            return ssh_failure(messages.REFUSED, call.node)
        return CommandResult(call.node, 0, storages if call.argv == Storages.ARGV else "")

    assert replay("healthy", "ceph", override=override).report.data["set_up"] is set_up
