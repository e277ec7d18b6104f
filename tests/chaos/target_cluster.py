"""The nodes under a bot that is killed: they outlive it, and tell what was sent to them and what ran there."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from bot.demo.cluster.model.state import ClusterState, Layout, Power, Service
from bot.demo.nodes import SimulatedNodes
from tests.chaos.recording_cluster import RecordingCluster

SURVIVOR, HELD = "pve01", "pve02"


@dataclass(frozen=True)
class TargetCluster:
    """LEFT has lost its quorum; HELD is on, its corosync is not: it must be held while the number is set.

    *cluster*: its own name. *ports*: of the nodes' SSH servers on the loopback. *sent*: the tickets of a request that
    were to be started, each time. *ran*: those that ran well, and where.
    """

    cluster: str
    ports: Mapping[str, int]
    sent: Callable[[str], list[str]]
    ran: Callable[[str], dict[str, str]]


@contextmanager
def simulated_target(folder: Path) -> Iterator[TargetCluster]:
    cluster = RecordingCluster(_minority(), folder / "nodes.json")
    with closing(SimulatedNodes.start(folder, cluster)) as nodes:
        ports = {node: one.port for node, one in nodes.endpoints.items()}
        yield TargetCluster(cluster.situation.layout.cluster, ports, cluster.sent, cluster.ran)


def _minority() -> ClusterState:
    now = ClusterState(Layout(has_qdevice=False)).with_service(HELD, Service.COROSYNC, runs=False)
    for host in {*now.layout.nodes} - {SURVIVOR, HELD}:
        now = now.with_power(host, Power.OFF)
    return now
