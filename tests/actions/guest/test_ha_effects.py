"""A change's card names what HA does to other guests, and a change that makes HA restart one is not routine."""

import json
from pathlib import Path

import pytest

from bot.approvals.routine import is_routine
from bot.approvals.staleness import stale_reason
from bot.cluster.ha.config import HaRules
from bot.cluster.pve.firewall import FirewalledGuests
from bot.core.action import CommandResult
from tests.actions.guest.ha_effects_helpers import (
    APART,
    BALANCED_CONTAINERS,
    BALANCED_VMS,
    BALANCER,
    CONFLICT,
    RESTARTS,
    answer,
    cluster,
    plan,
    rule,
    started,
    stopped,
    texts,
)

pytestmark = pytest.mark.integration

DROPS = "placement.drops-connections"


@pytest.mark.parametrize(
    ("case", "destination"),
    [(CONFLICT, "pve01 or pve03"), (APART | {"rules": rule("positive")}, "pve02")],
    ids=["negative", "positive"],
)
def test_start_that_restarts_a_container_names_it_and_is_not_routine(case, destination):
    start = plan("guest start 202", case)
    assert f"201 guest201 to {destination} (rule pair)" in texts(start)[RESTARTS]
    assert not is_routine(start)
    assert RESTARTS in texts(plan("ha set 202 --state started", case))


@pytest.mark.parametrize(
    "case",
    [
        APART,
        CONFLICT | {"rules": rule("positive")},
        CONFLICT | {"rules": rule("negative") + "\tdisable 1\n"},
        CONFLICT | {"guests": {"ct:201": stopped("pve02"), "vm:202": stopped("pve02")}},
    ],
    ids=["apart", "together", "rule disabled", "partner stopped"],
)
def test_start_that_breaks_no_rule_stays_routine(case):
    start = plan("guest start 202", case)
    assert not [code for code in texts(start) if code.startswith("placement.ha-")]
    assert is_routine(start)


def test_list_is_forecast_as_a_whole():
    case = CONFLICT | {"guests": {"ct:201": stopped("pve02"), "vm:202": stopped("pve02")}}
    start = plan("guest start 201,202", case)
    assert "201 guest201" in texts(start)[RESTARTS]
    assert not is_routine(start)


@pytest.mark.parametrize("line", ["reboot pve02", "return pve03 --guests 202", "evacuate pve02"])
def test_card_names_the_vms_that_ha_migrates_for_the_plan(line):
    assert "202 guest202" in " ".join(texts(plan(line, cluster({"vm:202": started("pve02")}))).values())


def test_protected_container_is_not_restarted():
    refusal = answer("guest start 202", CONFLICT, protected_guests=frozenset({201}))
    assert [finding.code for finding in refusal.report.findings if finding.blocks] == ["guests.protected-restart"]


def test_start_is_not_routine_if_the_rules_cannot_be_read():
    start = plan("guest start 202", APART, outputs={HaRules.ARGV: "garbage"})
    assert "placement.ha-not-checked" in texts(start)
    assert not is_routine(start)


def test_approved_plan_is_superseded_once_it_moves_a_guest_that_it_did_not_name():
    harmless, harmful = (plan("ha set 202 --state started", case) for case in (APART, CONFLICT))
    assert stale_reason(harmless, harmful).code == "request.moves-other-guests"
    assert stale_reason(harmful, harmless) is None
    assert stale_reason(harmful, harmful) is None


@pytest.mark.parametrize("line", ["guest start 110", "guest migrate 120 pve03"])
@pytest.mark.parametrize(
    ("container", "rules", "codes"),
    [
        (started("pve01"), "", {BALANCED_VMS, BALANCED_CONTAINERS}),
        (started("pve01", options="auto-rebalance 0"), "", {BALANCED_VMS}),
        (started("pve01", options="auto-rebalance 0"), rule("positive"), set()),
        (started("pve01"), "node-affinity: pin\n\tresources ct:201\n\tnodes pve01\n", {BALANCED_VMS}),
        (stopped("pve01"), "", {BALANCED_VMS}),
    ],
    ids=["movable", "exempt", "exempt with its partner", "pinned", "stopped"],
)
def test_load_balancer_needs_a_second_person_only_if_it_can_restart_a_container(line, container, rules, codes):
    outside_ha = {"vm:110": {"node": "pve02", "runs": False}, "vm:120": {"node": "pve02", "runs": True}}
    change = plan(line, cluster({"ct:201": container, "vm:202": started("pve01"), **outside_ha}, rules, crs=BALANCER))
    assert texts(change).keys() & {BALANCED_VMS, BALANCED_CONTAINERS} == codes
    assert is_routine(change) == (BALANCED_CONTAINERS not in codes)


@pytest.mark.parametrize(
    ("line", "enabled", "drops"),
    [
        ("guest migrate 202 pve03", "cluster 202", True),
        ("evacuate pve02", "cluster 202 120", True),
        ("maintenance enter pve02", "cluster 202", True),
        ("reboot pve02", "cluster 202", True),
        ("guest migrate 120 pve03", "cluster 120", False),
        ("guest migrate 202 pve03", "202", False),
        ("guest migrate 202 pve03", "cluster 120", False),
    ],
)
def test_card_says_when_a_firewalled_vm_loses_its_connections(line, enabled, drops):
    case = cluster({"vm:202": started("pve02"), "vm:120": {"node": "pve02", "runs": True}})
    files = "".join(f"/etc/pve/firewall/{name}.fw\n" for name in enabled.split())
    change = plan(line, case, outputs={FirewalledGuests.ARGV: files})
    assert texts(change).get(DROPS, "").endswith(": 202 guest202") == drops
    assert (DROPS in texts(change)) == drops
    assert is_routine(change) == line.startswith("guest")


def test_cluster_without_firewall_files_filters_nothing():
    missing = CommandResult("pve01", 2, "", "grep: /etc/pve/firewall: No such file or directory\n")
    assert FirewalledGuests.parse(missing).vmids == frozenset()


@pytest.mark.parametrize(("state", "vmids"), [("none", set()), ("guest-only", set()), ("healthy", {100})])
def test_recorded_firewall_filters_a_guest_only_if_the_datacenter_enables_it(state, vmids):
    recording = json.loads((Path(__file__).parents[2] / "data/host/FirewalledGuests.json").read_text())
    output = recording["states"][state]
    result = CommandResult("pve01", output["exit"], output["stdout"], output["stderr"])
    assert FirewalledGuests.parse(result).vmids == vmids
