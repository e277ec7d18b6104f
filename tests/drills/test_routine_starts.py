"""Who confirms a start while another node cannot be asked for a second copy."""

from dataclasses import replace

import pytest

from bot.approvals.request import State
from tests.drills.drill import play

STOP_100 = "type guest shutdown 100; approve; run"
ISOLATE = "split pve02; wait 400"
DELNODE = "console pve01 pvecm delnode pve02"
TO_PVE03 = "console pve02 qm migrate 200 pve03 --online"


def codes(drill):
    return {finding.code for finding in drill.request.plan.findings}


@pytest.mark.parametrize("cluster", ["3 routine", "3 routine bmcs"])
@pytest.mark.parametrize(
    "events",
    [
        f"{ISOLATE}; take 200 pve01",
        f"watch; {ISOLATE}; watch; take 200 pve01; watch",
        f"type status; wait 3600; {TO_PVE03}; wait 3600; split pve03; wait 400; take 200 pve01",
        f"type status; wait 3600; {TO_PVE03}; split pve03; take 200 pve02",
        f"type status; {TO_PVE03}; split pve03; wait 60; take 200 pve01",
        f"watch; split pve03; watch; reconnect; wait 3600; {TO_PVE03}; split pve03; wait 400; take 200 pve01",
        f"watch; {ISOLATE}; watch; take 200 pve01; watch; {DELNODE}; watch; wait 3600; watch",
        f"watch; {ISOLATE}; take 200 pve01; {DELNODE}",
        f"{ISOLATE}; take 200 pve01; {DELNODE}",
    ],
)
def test_a_guest_that_still_runs_on_a_silent_node_needs_a_colleague(cluster, events):
    drill = play(f"{cluster}; {events}; type guest start 200 --accept unchecked")
    assert drill.site.hosts_of(200)
    assert "guest.may-run-elsewhere" in codes(drill)
    assert not drill.is_self_confirmed


@pytest.mark.parametrize("command", ["start 200", "start 100,200", "snapshot 200"])
def test_a_node_that_is_on_and_had_the_guest_refuses(command):
    drill = play("3 routine bmcs")
    layout = drill.site.state.layout
    guests = tuple(replace(guest, image_format="qcow2") for guest in layout.guests)
    drill.site.cluster.change(lambda state: replace(state, layout=replace(layout, guests=guests)))
    for event in f"{STOP_100}; watch; {ISOLATE}; watch; take 200 pve01; watch; type guest {command}".split("; "):
        drill.play(event)
    refusals = [(finding.code, finding.override) for finding in drill.answer.report.findings if finding.blocks]
    assert refusals == [("guest.may-run-elsewhere", "unchecked")]


@pytest.mark.parametrize(
    "script",
    [
        f"3 routine bmcs; {STOP_100}; watch; freeze pve02; watch",
        f"3 routine; {STOP_100}; watch; hide pve02",
        f"3 routine; {STOP_100}; wait 3600; unplug pve02; watch",
        f"3 routine bmcs; {STOP_100}; wait 3600; unplug pve02; bmc-fails pve02",
    ],
)
def test_a_node_that_is_on_or_was_not_observed_needs_a_colleague(script):
    assert not play(f"{script}; type guest start 100").is_self_confirmed


@pytest.mark.parametrize(
    ("script", "vmids"),
    [
        ("3 routine bmcs; unplug pve02; take 200 pve01", "200"),
        (f"3 routine bmcs; watch; unplug pve02; watch; take 200 pve01; {DELNODE}", "200"),
        (f"3 routine; {STOP_100}; watch; unplug pve02; watch; wait 3600", "100"),
        (f"3 routine; {STOP_100}; type status; unplug pve02; wait 3600", "100"),
        (f"3 routine; {STOP_100}; watch; {ISOLATE}; watch; take 200 pve01; watch", "100"),
        (f"3 routine; {STOP_100}; watch; unplug pve03; watch; console pve01 pvecm delnode pve03; watch", "100"),
        (f"3 routine; wait 3600; unplug pve03; watch; boot pve03; watch; {STOP_100}; unplug pve03; watch", "100"),
        (f"3 routine; unplug pve03; type remove pve03; approve; run; {STOP_100}", "100"),
        ("3 routine; type guest shutdown 100,200; approve; run; unplug pve03; watch", "100,200"),
    ],
)
def test_a_start_is_routine_beside_a_node_that_is_off_or_did_not_have_the_guest(script, vmids):
    drill = play(f"{script}; type guest start {vmids}; approve; run")
    assert drill.request.plan.subcommand == "start"
    assert drill.is_self_confirmed
    assert all(drill.site.is_serving(int(vmid)) for vmid in vmids.split(","))


def test_one_doubtful_guest_decides_for_its_list():
    drill = play(f"3 routine; {STOP_100}; watch; {ISOLATE}; take 200 pve01; type guest start 100,200")
    (doubt,) = (finding for finding in drill.request.plan.findings if finding.code == "guest.may-run-elsewhere")
    assert "guest200" in doubt.text.render("en")
    assert not drill.is_self_confirmed


def test_a_node_that_is_switched_on_before_the_run_ends_the_request():
    drill = play("3 routine bmcs; unplug pve02; take 200 pve01; type guest start 200; approve")
    for event in ("split pve02", "boot pve02", "run"):
        drill.play(event)
    assert drill.request.state is State.SUPERSEDED
    assert "pve01" not in drill.site.hosts_of(200)
