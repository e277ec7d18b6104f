"""`--force --timeout` through the real runner."""

import pytest

from bot.approvals.request import State
from bot.demo.cluster.handlers import ha
from tests.drills.drill import play

TIMED = "--force --timeout 60"
RUN = "approve; run"
CUT, SPARED = "its power was cut", "was not forced off"


@pytest.mark.parametrize(("subcommand", "hosts"), [("shutdown", []), ("reboot", ["pve02"])])
@pytest.mark.parametrize("is_hung", [True, False])
def test_one_approval_ends_with_the_goal_and_says_how(subcommand, hosts, is_hung):
    fault = "hang 202" if is_hung else "wait 5"
    drill = play(f"3 ha routine; {fault}; type guest {subcommand} 202 {TIMED}; {RUN}; wait 180")
    assert (drill.request.state, drill.is_self_confirmed) == (State.SUCCEEDED, False)
    assert drill.site.hosts_of(202) == hosts
    assert ha.services(drill.site.state, "pve01")["vm:202"][1] == ("started" if hosts else "stopped")
    assert (CUT in drill.shown, SPARED in drill.shown) == (is_hung, not is_hung)


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
def test_a_list_says_it_for_each_guest(subcommand):
    drill = play(f"3; hang 200; type guest {subcommand} 100,200 {TIMED}; {RUN}")
    assert drill.request.state is State.SUCCEEDED
    assert "200 guest200 had not shut down after 60 s" in drill.shown
    assert "100 guest100 shut down in time" in drill.shown


def test_a_plain_force_takes_over():
    drill = play(f"3 ha; hang 202; type guest reboot 202 {TIMED}; approve; hold")
    for event in ("type guest shutdown 202 --force", "approve", "run", "release", "run", "wait 180"):
        drill.play(event)
    assert drill.request.state is State.SUCCEEDED
    assert drill.site.hosts_of(202) == []


CONFIRMED, CANCELLED = "has cancelled the power cut", "was not forced off, because the request was stopped"


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
@pytest.mark.parametrize(("cluster", "guests"), [("3", "200"), ("3", "100"), ("3 ha", "202"), ("3", "200,100")])
def test_stop_cancels_the_cut(subcommand, cluster, guests):
    vmid = int(guests[:3])
    drill = play(f"{cluster}; hang {vmid}; type guest {subcommand} {guests} {TIMED}; approve; hold; stop; wait 5")
    assert drill.request.state is State.RUNNING
    assert CONFIRMED in drill.shown
    drill.play("wait 60")
    drill.play("wait 180")
    assert drill.request.was_stopped
    assert "before the power cut" in drill.request.why.render("en")
    assert CANCELLED in drill.shown
    assert CUT not in drill.shown
    assert vmid in drill.site.state.hung_guests  # a new process would not hang
    assert drill.site.hosts_of(vmid)
    assert drill.site.hosts_of(100)
    if cluster == "3 ha":
        assert ha.services(drill.site.state, "pve01")["vm:202"][1] == "started"


@pytest.mark.parametrize(("subcommand", "hosts"), [("shutdown", []), ("reboot", ["pve02"])])
def test_a_guest_that_shuts_down_after_the_stop_reaches_its_goal(subcommand, hosts):
    drill = play(f"3; type guest {subcommand} 200 {TIMED}; approve; hold; stop; wait 5; release")
    assert drill.request.state is State.SUCCEEDED
    assert drill.site.hosts_of(200) == hosts
    assert "shut down in time" in drill.shown


def test_a_request_after_a_stopped_one_still_cuts():
    line = f"type guest shutdown 200 {TIMED}"
    drill = play(f"3; hang 200; {line}; approve; hold; stop; wait 5; release; wait 60; {line}; approve; hold; release")
    assert drill.request.state is State.SUCCEEDED
    assert CUT in drill.shown


def test_another_worker_delivers_the_stop():
    drill = play(f"3; hang 200; type guest shutdown 200 {TIMED}; approve; hold; crash; stop; wait 5; release; wait 60")
    assert drill.request.was_stopped
    assert drill.site.hosts_of(200)
