"""Simulated `pvecm expected` follows corosync's observed rules."""

import pytest

from bot.demo.cluster.model.pmxcfs import write
from bot.demo.cluster.model.state import QNETD, ClusterState, Layout, Power
from bot.demo.cluster.model.votes import accepts, converge, force

THREE = Layout("pve-lab", ("pve01", "pve02", "pve03"), links=1, has_qdevice=False)
TWO_AND_QDEVICE = Layout("pve-lab", ("pve01", "pve02"), links=1)
FIVE = Layout("pve-lab", tuple(f"pve0{n}" for n in range(1, 6)), links=1, has_qdevice=False)


def without(layout: Layout, *off: str) -> ClusterState:
    now = ClusterState(layout)
    for host in off:
        now = now.with_power(host, Power.OFF)
    return now


@pytest.mark.parametrize(
    ("now", "accepted"),
    [
        (without(THREE), {3, 4, 5}),
        (without(THREE, "pve03"), {2, 3}),
        (without(THREE, "pve02", "pve03"), {1, 2, 3, 4, 5, 6, 7}),
        (without(TWO_AND_QDEVICE, "pve02"), {2, 3}),
        (without(FIVE, "pve03", "pve04", "pve05"), {2, 3, 4, 5, 6, 7}),
    ],
)
def test_accepted_values_match_real_corosync(now: ClusterState, accepted: set[int]) -> None:
    assert {n for n in range(8) if accepts(now, "pve01", n)} == accepted


def test_two_of_five_get_quorum_with_two_and_with_three_but_not_with_four() -> None:
    now = without(FIVE, "pve03", "pve04", "pve05")
    assert [force(now, "pve01", n).is_quorate("pve02") for n in (2, 3, 4)] == [True, True, False]


def test_expected_votes_rise_to_configured_value_as_nodes_return() -> None:
    now = force(without(THREE, "pve02", "pve03"), "pve01", 1)
    seen = [now.expected("pve01")]
    for node in ("pve02", "pve03"):
        now = converge(now.with_power(node, Power.ON))
        seen.append(now.expected(node))
    assert seen == [1, 2, 3]
    assert not now.forced


def test_offline_qdevice_vote_is_still_expected() -> None:
    now = force(without(TWO_AND_QDEVICE, "pve02", QNETD), "pve01", 1)
    assert (now.expected("pve01"), now.is_quorate("pve01")) == (2, False)
    assert converge(now.with_power(QNETD, Power.ON)).is_quorate("pve01")


def test_new_nodelist_recalculates_expected_votes() -> None:
    now = without(Layout("pve-lab", ("pve01", "pve02", "pve03", "pve04"), links=1), "pve03", "pve04")
    assert now.expected("pve01") == 5
    assert converge(write(now, "pve01", conf=now.member_conf("pve01").without("pve04"))).expected("pve01") == 3


def test_expected_votes_reset_when_corosync_stops() -> None:
    now = force(without(THREE, "pve02", "pve03"), "pve01", 1)
    for power in (Power.OFF, Power.ON):
        now = converge(now.with_power("pve01", power))
    assert not now.is_quorate("pve01")
