"""SSH endpoints for the simulated clusters, with controls for power, links, services and guests."""

import json
import threading
import time
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Self

import paramiko

from bot.demo.cluster.model.links import find_cables
from bot.demo.cluster.model.state import QNETD, ClusterState, Power, Service
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.workloads import sample_cluster, with_backup_only_guest
from bot.demo.guest_faults import list_guests, with_fault
from bot.demo.sshd import CommandRunner, Endpoint, known_hosts, new_private_key, parse_private_key, public_key_line
from bot.demo.storage_faults import list_storages, with_storage

KEY, KNOWN_HOSTS, HOST_KEYS, PORTS = "id_ed25519", "known_hosts", "host_keys.json", "node_ports.json"
SLOW, LAG_S = "slow", 3.0
_FREEZE = "freeze"
REBOOT_POLL_S = 0.1


@dataclass(frozen=True)
class SimulatedNodes:
    """The running simulated hosts. Node names and VMIDs are unique across `clusters`.

    `outside` holds the QDevice host. Each cluster simulates that host for itself, so it has an endpoint per cluster;
    they share a host key and a power switch.
    """

    clusters: tuple[SimulatedCluster, ...]
    endpoints: Mapping[str, Endpoint]
    outside: Mapping[str, Endpoint]
    _closed: threading.Event = field(default_factory=threading.Event, init=False)
    _power_lock: threading.Lock = field(default_factory=threading.Lock, init=False)

    @classmethod
    def start(cls, folder: Path, *clusters: SimulatedCluster) -> Self:
        """Start the endpoints. Nodes that are powered off refuse connections.

        `folder` stores the client key, known_hosts, host keys and ports, so that a later demo reuses them.
        """
        client_key = parse_private_key(_load_or_create_key(folder / KEY))
        owners = {host: cluster for cluster in clusters for host in cluster.hosts}
        keys = {node: parse_private_key(text) for node, text in _host_keys(folder / HOST_KEYS, owners).items()}
        served = {host: (cluster, host) for host, cluster in owners.items()}
        if QNETD in owners:
            served |= {_qnetd_name(cluster): (cluster, QNETD) for cluster in clusters if cluster is not owners[QNETD]}
        ports = _load_ports(folder / PORTS)
        endpoints = {
            name: _endpoint(partial(cluster.run, host), keys[host], client_key, ports.get(name, 0))
            for name, (cluster, host) in served.items()
        }
        (folder / PORTS).write_text(json.dumps({node: endpoint.port for node, endpoint in endpoints.items()}))
        (folder / KNOWN_HOSTS).write_text(known_hosts((endpoints[name], keys[served[name][1]]) for name in served))
        for cluster in clusters:
            cluster.bot_key, cluster.host_keys = (
                public_key_line(client_key),
                {node: public_key_line(keys[node]) for node in owners},
            )
        for name, (cluster, host) in served.items():
            power = owners[host].situation.power_of(host)
            if cluster is not owners[host]:
                cluster.power(host, power)
            endpoints[name].power(power)
        outside = {name: endpoints.pop(name) for name, (_, host) in served.items() if host == QNETD}
        nodes = cls(clusters, endpoints, outside)
        threading.Thread(target=nodes._follow_reboots, name="reboots", daemon=True).start()
        return nodes

    def _follow_reboots(self) -> None:
        """Close the endpoint of a rebooting node, and reopen it when the node is back."""
        while not self._closed.wait(REBOOT_POLL_S):
            with self._power_lock:
                if self._closed.is_set():
                    return
                for state in (cluster.situation for cluster in self.clusters):
                    for node, _ in state.reboots:
                        self.endpoints[node].power(state.power_of(node))

    def close(self) -> None:
        with self._power_lock:
            self._closed.set()
        for endpoint in (*self.endpoints.values(), *self.outside.values()):
            endpoint.close()
        for cluster in self.clusters:
            cluster.close()

    def power(self, host: str, power: str) -> None:
        """Set a host's power state. Raise `ValueError` for an unknown host or state.

        "slow" means on, with SSH lag. "freeze" looks like off, except to the host's BMC.
        """
        power_state = Power({SLOW: Power.ON, _FREEZE: Power.OFF}.get(power, power))
        with self._power_lock:
            owner = self._cluster_of(host)
            for cluster in self.clusters if host == QNETD else (owner,):
                if power_state is not Power.OFF and host != QNETD and cluster.situation.power_of(host) is Power.OFF:
                    cluster.power(host, Power.OFF)  # only a boot ends a freeze
                    cluster.kill_guests(host)
                if power == _FREEZE:
                    cluster.freeze(host)
                else:
                    cluster.power(host, power_state)
                endpoint = self.qnetd_endpoint(cluster) if host == QNETD else self.endpoints[host]
                endpoint.power(power_state)
                endpoint.lag_s = LAG_S if power == SLOW else 0.0

    def add_guests(self, name: str, *, has_backup_only: bool = False) -> None:
        """Rebuild the spare hosts as a running cluster with sample guests. Raise `ValueError` for other hosts."""
        cluster = next((cluster for cluster in self.clusters if cluster.situation.layout.cluster == name), None)
        if cluster is None or not cluster.situation.layout.standalone:
            raise ValueError(f"{name!r} has no spare hosts")
        for host in cluster.situation.layout.nodes:
            self.power(host, Power.ON)
        cluster.change(sample_cluster)
        if has_backup_only:
            cluster.change(with_backup_only_guest)

    def qnetd_endpoint(self, cluster: SimulatedCluster) -> Endpoint:
        """Return the endpoint at which the QDevice host answers for `cluster`."""
        return self.outside.get(_qnetd_name(cluster)) or self.outside[QNETD]

    def link(self, node: str, number: int, up: bool) -> None:  # noqa: FBT001 - as the local Slack calls it
        """Bring a node's link up or down. Raise `ValueError` if there is no such link."""
        cluster = self._cluster_of(node)
        cables = {} if node == QNETD else find_cables(cluster.situation, node)
        if number not in cables:
            raise ValueError(f"no link {number} of {node!r}")
        cluster.link(node, cables[number], up)

    def service(self, node: str, name: str, runs: bool) -> None:  # noqa: FBT001 - as the local Slack calls it
        """Start or stop a node's service. Raise `ValueError` if it is not simulated."""
        self._cluster_of(node).service(node, name, runs=runs)

    def storage(self, node: str, name: str, is_full: bool) -> None:  # noqa: FBT001 - as the local Slack calls it
        """Fill or free a node's storage. Raise `ValueError` for an unknown node or storage."""
        if node == QNETD:
            raise ValueError(f"no node {node!r}")
        self._cluster_of(node).change(lambda state: with_storage(state, node, name, is_full=is_full))

    def guest_fault(self, vmid: int, name: str, is_on: bool) -> None:  # noqa: FBT001 - as the local Slack calls it
        """Switch a guest's fault. Raise `ValueError` for an unknown guest or fault."""
        for cluster in self.clusters:
            if any(guest["vmid"] == vmid for guest in list_guests(cluster.situation)):
                cluster.change(lambda state: with_fault(state, vmid, name, time.time(), is_on=is_on))
                return
        raise ValueError(f"no guest {vmid}")

    def state(self) -> dict[str, object]:
        """Return each host's power state, links, services, storages, guest count and cluster, and the guests' faults."""
        return {
            "nodes": [host for cluster in self.clusters for host in self._host_states(cluster)],
            "guests": [guest for cluster in self.clusters for guest in list_guests(cluster.situation)],
        }

    def _host_states(self, cluster: SimulatedCluster) -> Iterator[dict[str, object]]:
        now = cluster.situation
        for host in cluster.hosts:
            cables = find_cables(now, host) if host in now.layout.nodes else {}
            links = {str(link): (host, cable) not in now.cut for link, cable in cables.items()}
            power = SLOW if self._sshd(host).lag_s else _FREEZE if host in now.frozen else now.power_of(host).value
            details = _node_details(now, host) if host in now.layout.nodes else {}
            yield {"name": host, "power": power, "links": links, "cluster": now.layout.cluster, **details}

    def _sshd(self, host: str) -> Endpoint:
        return self.endpoints.get(host) or self.outside[host]

    def _cluster_of(self, host: str) -> SimulatedCluster:
        owner = next((cluster for cluster in self.clusters if host in cluster.hosts), None)
        if owner is None:
            raise ValueError(f"no host {host!r}")
        return owner


def _node_details(state: ClusterState, node: str) -> dict[str, object]:
    services = {service.value: (node, service) not in state.stopped for service in Service}
    # A dead node's own /etc/pve still lists the guests that were recovered from it.
    witness = next(filter(state.has_corosync, (node, *state.layout.nodes)), node)
    homes = [home for _, home, _, _ in guests(state, witness)]
    return {"services": services, "storages": list_storages(state, node), "guests": homes.count(node)}


def _qnetd_name(cluster: SimulatedCluster) -> str:
    return f"{QNETD}@{cluster.situation.layout.cluster}"


def _endpoint(run: CommandRunner, host_key: paramiko.PKey, client_key: paramiko.PKey, port: int) -> Endpoint:
    """Start an endpoint, reusing `port` if it is free, because approved plans refer to it."""
    try:
        return Endpoint(run, host_key, client_key, port)
    except OSError:
        return Endpoint(run, host_key, client_key)


def _load_ports(path: Path) -> dict[str, int]:
    kept: dict[str, int] = json.loads(path.read_text()) if path.exists() else {}
    return kept


def _load_or_create_key(path: Path) -> str:
    if not path.exists():
        path.touch(mode=0o600)
        path.write_text(new_private_key())
    return path.read_text()


def _host_keys(path: Path, nodes: Iterable[str]) -> dict[str, str]:
    """Load the stored host keys, generating any that are missing."""
    kept: dict[str, str] = json.loads(path.read_text()) if path.exists() else {}
    missing = {node: new_private_key() for node in nodes if node not in kept}
    if missing:
        path.touch(mode=0o600)
        path.write_text(json.dumps(kept | missing))
    return kept | missing
