"""The simulated HA manager follows pve-ha-manager 5.2.0 (Manager.pm), so that the drills can judge the bot by it."""

import pytest

from bot.demo.cluster.model import pmxcfs
from tests.drills.site import Site


def settle(site, *faults):
    for fault in ("", *faults):
        if fault:
            site.inject(fault)
        for _ in range(10):
            assert site.state
            site.clock.advance(20)
    return [(sid, target) for _, sid, target in site.state.pve_of("pve01").ha.own_moves]


def start(sid):
    return f"console pve01 ha-manager set {sid} --state started"


def test_a_stopped_guest_does_not_count_in_affinity():
    site = Site("3 ha stopped together=ct:201,vm:302 apart=vm:202,ct:301")
    assert settle(site, "unplug pve02") == []
    assert site.hosts_of(201) == ["pve01"]
    assert site.hosts_of(202) == ["pve03"]


@pytest.mark.parametrize(("running", "stopped"), [("ct:201", "vm:302"), ("vm:202", "ct:301")])
def test_a_running_guest_follows_the_partner_that_starts(running, stopped):
    site = Site(f"3 ha stopped together={running},{stopped}")
    assert settle(site, start(stopped)) == [(running, "pve03")]


def test_a_running_guest_gives_way_to_the_rival_that_starts():
    site = Site("2 qdevice ha stopped apart=ct:201,vm:302")
    assert settle(site, "unplug pve02", "boot pve02", start("vm:302")) == [("ct:201", "pve02")]


def test_partners_are_recovered_together():
    site = Site("3 ha together=ct:201,vm:202")
    assert settle(site, "unplug pve02") == []
    assert site.hosts_of(201) == site.hosts_of(202) == ["pve01"]


@pytest.mark.parametrize(
    ("rule", "option", "is_moved"),
    [("", "", True), ("together=ct:201,vm:202", "", True), ("together=ct:201,vm:202", "\tauto-rebalance 0\n", False)],
)
def test_the_balancer_skips_an_exempt_guest_and_its_partners(rule, option, is_moved):
    site = Site(f"3 ha balancer {rule}")
    files = dict(site.state.pve_of("pve01").files) | {"ha/resources.cfg": f"ct: 201\n{option}\nvm: 202\n"}
    site.cluster.change(lambda state: pmxcfs.write(state, "pve01", files=tuple(files.items())))
    assert bool(settle(site, "console pve01 qm migrate 110 pve02 --online")) is is_moved


def test_a_stopped_lrm_keeps_the_guests_of_a_frozen_node():
    """Its services are in the state `freeze`, which the master never fences."""
    site = Site("3 ha")
    settle(site, "lrm-exits pve02", "freeze pve02")
    assert site.hosts_of(201) == ["pve02"]
    settle(site, "boot pve02")
    assert site.state.has_lrm("pve02")
