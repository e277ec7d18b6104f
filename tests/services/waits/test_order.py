"""The order per guest with real plans, and what an emergency says about the requests that it passes."""

import pytest

from bot.approvals.repository import ClusterBusyError
from bot.approvals.request import State, Trigger
from bot.store import SqlLedger

pytestmark = pytest.mark.integration
FORCE = "guest shutdown 200 --force"


@pytest.fixture
def unknown(site):
    id_ = site.hold("guest snapshot 300")
    site.move(id_, Trigger.LOSE)
    return id_


def queue(site, line):
    site.clock.advance(1)
    return site.approved(line)


@pytest.mark.parametrize(
    ("earlier", "vmid"),
    [
        ("guest backup 200,300", 200),
        ("reboot pve02", 200),
        ("evacuate pve02", 200),
        ("poweroff pve02", 200),
        ("poweroff --all", 200),
        ("ha add 200", 200),
        ("ha set 101 stopped", 101),
        ("ha remove 101", 101),
        ("maintenance enter pve01", 101),
    ],
)
def test_later_change_waits_for_one_behind_an_unknown_outcome(site, unknown, earlier, vmid):
    earlier_id = queue(site, earlier)
    later = site.submit(f"guest reboot {vmid}")
    assert earlier_id in site.text(later)
    site.approve(later)
    unrelated = queue(site, "guest start 103")
    site.tick()
    assert site.get(later).state is State.APPROVED
    assert site.get(unrelated).state is (State.APPROVED if "--all" in earlier else State.SUCCEEDED)
    with pytest.raises(ClusterBusyError):
        site.bot.runner.run_in_turn(later)

    site.move(earlier_id, Trigger.CANCEL)
    site.tick()
    assert site.get(later).state is State.SUCCEEDED


def test_plan_for_the_whole_cluster_holds_back_no_guest_that_it_leaves_alone(site, unknown):
    queue(site, "pmxcfs backup")
    later = queue(site, "guest reboot 200")
    site.tick()
    assert site.get(later).state is State.SUCCEEDED


def test_deadline_is_extended_behind_an_earlier_change(site, unknown):
    queue(site, "guest backup 200,300")
    later = queue(site, "guest reboot 200")
    for _ in range(12):
        site.tick(300)
    assert site.get(later).state is State.APPROVED


def test_forced_stop_names_what_it_passes_and_is_not_undone(site, unknown):
    backup, reboot = queue(site, "guest backup 200,300"), queue(site, "guest reboot 200")
    force = site.submit(FORCE)
    card = site.text(force)
    assert card.count("Will go ahead of") == 2
    assert backup in card
    assert f"({reboot}), which will be superseded" in card

    site.clock.advance(1)
    site.approve(force)
    site.tick()
    assert site.get(force).state is State.SUCCEEDED
    assert site.get(backup).state is State.APPROVED
    assert site.get(reboot).state is State.SUPERSEDED
    assert force in site.get(reboot).why.render("en")
    card = site.text(force)
    assert card.count("Went ahead of") == 2
    assert backup in card
    assert not SqlLedger(site.engine, site.clock).verify().problem


def test_reset_supersedes_nothing_that_it_passes(site, unknown):
    reboots = queue(site, "guest reboot 200,300")
    reset = queue(site, "guest reboot 200 --force")
    site.tick()
    assert (site.get(reset).state, site.get(reboots).state) == (State.SUCCEEDED, State.APPROVED)
    assert reboots in site.text(reset)


def test_card_lists_every_passed_request(site, unknown):
    passed = [queue(site, f"guest snapshot 200,300 s{number}") for number in range(4)]
    card = site.text(site.submit(FORCE))
    assert all(id_ in card for id_ in passed)
