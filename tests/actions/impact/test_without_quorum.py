"""The guests of nodes that answer but have no quorum, in every command that shows them."""

import pytest

from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.commands.reads.gather import FactCollector
from bot.core.action import Severity, Subject
from bot.services.monitoring import snapshot
from tests.actions.impact.site import CONTAINER, HA_VM, REPLICATED, VM, Site
from tests.field.states import advice, finding_text
from tests.support.in_process import run

WAITING, WITHOUT_QUORUM = "guest.waits-for-quorum", "guest.node-without-quorum"
NODES = ("new01", "new02", "new03")
REPORTS = ("status", "diagnose", "diagnose quorum", "impact", "impact new03")
START = f"guest start {VM} --dry-run"


def set_links(site, node, *, up):
    for link in (0, 1):
        site.cluster.link(node, link, up)


def crash(site, node):
    site.cluster.power(node, "off")
    site.cluster.kill_guests(node)


def booted_alone():
    """HA has recovered one guest of new03, which then boots without its links."""
    site = Site()
    site.started_s -= 20
    crash(site, "new03")
    set_links(site, "new03", up=False)
    run(site, "nodes")
    site.elapsed_s = 20
    run(site, "nodes")
    site.cluster.power("new03", "on")
    return site


def all_booted_alone():
    site = Site()
    for node in NODES:
        crash(site, node)
        set_links(site, node, up=False)
    for node in NODES:
        site.cluster.power(node, "on")
    return site


def poll(site):
    return snapshot.build_snapshot(FactCollector(site).gather(snapshot.Facts, snapshot.followup_reads), 0)


@pytest.mark.parametrize("line", [*REPORTS, START, "guests", f"guests {VM}"])
def test_guests_that_start_at_boot_wait_for_their_node(line):
    finding = run(booted_alone(), line).finding(WAITING)
    assert (finding.level, finding.subject) == (Severity.BAD, Subject(("new03",), (VM, CONTAINER, REPLICATED)))


@pytest.mark.parametrize("line", [*REPORTS, START])
def test_forcing_quorum_would_start_the_recovered_guest_twice(line):
    fixes = " ".join(map(advice, run(booted_alone(), line).findings))
    assert "Do not force quorum on new03" in fixes
    assert f"second copy of VM {HA_VM}" in fixes


def test_guest_list_has_the_states_that_the_node_reports():
    site = booted_alone()
    site.edit(GuestProcesses.ARGV, lambda _: f"qemu {VM}\n", "new03")
    result = run(site, "guests --node new03")
    states = {guest["id"]: guest["state"] for guest in result.report.data["guests"]}
    assert states == {VM: "running", CONTAINER: "stopped", REPLICATED: "stopped"}
    assert "listing.node-offline" not in result.codes
    assert not any(button.line.startswith("guest ") for button in run(site, f"guests {CONTAINER}").report.buttons)


def test_start_is_refused_because_the_guest_waits():
    result = run(booted_alone(), START)
    assert result.refused
    assert "starts it once it has rejoined" in finding_text(result.finding("guest.node-offline"))


def test_stopped_guests_do_not_make_a_running_node_recoverable():
    site = booted_alone()
    assert run(site, "recover new03 --dry-run").refused
    assert not site.outage()["can_recover"]


def test_guest_that_runs_there_is_named_and_does_not_wait():
    site = booted_alone()
    site.edit(GuestProcesses.ARGV, lambda _: f"qemu {VM}\n", "new03")
    guests = site.impact().report.data["without_quorum"]["new03"]
    assert (guests["running"], guests["waiting"]) == ([VM], [CONTAINER, REPLICATED])
    assert f"VM {VM} still runs on new03" in finding_text(run(site, "status").finding(WAITING))


@pytest.mark.parametrize("line", ["status", "diagnose", "impact new03", "guests"])
def test_node_that_was_only_cut_off_still_runs_its_guests(line):
    site = Site()
    set_links(site, "new03", up=False)
    result = run(site, line)
    assert WAITING not in result.codes
    assert f"VM {VM}, CT {CONTAINER}, VM {REPLICATED} still run" in finding_text(result.finding(WITHOUT_QUORUM))


def test_nothing_is_promised_once_the_start_at_boot_is_over():
    site = booted_alone()
    site.edit(GuestExits.ARGV, lambda _: "end\n", "new03")
    assert site.impact().report.data["without_quorum"]["new03"]["waiting"] == []


def test_unread_tasks_promise_no_start():
    site = booted_alone()
    site.refuse(GuestExits.ARGV)
    result = run(site, "status")
    assert WAITING not in result.codes
    assert result.finding(WITHOUT_QUORUM).subject.guests == (VM, CONTAINER, REPLICATED)


@pytest.mark.parametrize("fact", [GuestProcesses, GuestIndex])
def test_failed_read_is_not_checked_and_keeps_the_alert_open(fact):
    site = booted_alone()
    site.refuse(fact.ARGV)
    result = site.impact()
    assert WAITING not in result.codes
    assert finding_text(result.finding(WITHOUT_QUORUM)).startswith("Not checked")
    assert poll(site).may_still_have("waiting-guests new03")


def test_alert_names_the_guests_and_ends_with_quorum():
    site = booted_alone()
    (issue,) = [issue for issue in poll(site).troubles if issue.about == "waiting-guests new03"]
    assert issue.subject.guests == (VM, CONTAINER, REPLICATED)
    set_links(site, "new03", up=True)
    assert not poll(site).may_still_have("waiting-guests new03")
    assert {WAITING, WITHOUT_QUORUM}.isdisjoint(run(site, "diagnose").codes)


@pytest.mark.parametrize("line", ["status", "diagnose", "impact", "guests"])
def test_cluster_that_booted_without_quorum_also_waits_with_its_ha_guests(line):
    finding = run(all_booted_alone(), line).finding(WAITING)
    assert finding.subject == Subject(NODES, (110, 111, 120, HA_VM, VM, CONTAINER, REPLICATED))


def test_ha_guest_may_run_on_a_side_that_the_bot_cannot_see():
    site = booted_alone()
    for node in NODES[:2]:
        site.cluster.power(node, "off")
    assert run(site, "status").finding(WAITING).subject.guests == (VM, CONTAINER, REPLICATED)
