"""Simulated clusters that lost nodes together with the QDevice host."""

from __future__ import annotations

from dataclasses import replace

from bot.demo.cluster import expected, shared
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.situation import QNETD, Layout, Situation
from tests.simulated import SimulatedNodes


def outage(count: int = 2, survivors: int = 1) -> SimulatedNodes:
    """An odd *count* uses lms, as `pvecm qdevice setup` does."""
    names = tuple(f"pve0{number}" for number in range(1, count + 1))
    now = Situation(Layout("pve-lab", names))
    if count % 2:
        now = shared.write(now, "pve01", conf=replace(now.member_conf("pve01"), is_lms=True))
    cluster = SimulatedCluster(now)
    for host in (QNETD, *names[survivors:]):
        cluster.power(host, "off")
    return SimulatedNodes(cluster)


def recovered() -> SimulatedNodes:
    """A pair with every host back after `expected 1`."""
    nodes = outage()
    nodes.cluster.change(lambda now: expected.force(expected.suspend_qdevice(now, "pve01"), "pve01", 1))
    for host in (QNETD, "pve02"):
        nodes.cluster.power(host, "on")
    return nodes
