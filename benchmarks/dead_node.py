"""Time from a node's death to its alert at the default settings, and the load on the other nodes."""

import json
import os
import select
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field
from itertools import product
from pathlib import Path
from statistics import mean
from unittest.mock import patch

from benchmarks.cluster import node_names
from benchmarks.figure import Figure
from bot.demo import sshd
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.nodes import KEY, KNOWN_HOSTS, SimulatedNodes

DURATION_S = 350
_SETTLED_S = 170  # the alerts are out by then
PHASES_S = (5, 30, 58)
_ROOT = Path(__file__).parents[1]
_NODES = node_names(3)
_STANDING_ISSUE = "ends pve02 pveproxy-ssl.pem"  # every simulated cluster has this expiring certificate
# Runs the watch as `serve` does. Prints a line for each alert instead of posting it.
_WORKER = """
import json, sys
from pathlib import Path
from unittest.mock import Mock
from bot import store
from bot.app.factories import base, database, monitoring
from bot.config.loader import database_url, parse
from bot.services.clock import now_us
def notify(_channel, cluster, incident):
    keys = [line.trouble.about for line in incident.lines]
    sys.stdout.write("alert " + json.dumps([cluster, keys]) + "\\n")
    return incident.ts or str(now_us())
slack = {"bot_token": "env:TOKEN", "app_token": "env:TOKEN"}
config = parse({"slack": slack, "clusters": json.loads(sys.argv[2])}, Path(sys.argv[1]))
database.upgrade(config)
engine = store.open_engine(database_url(config))
with base.open_clusters(config) as clusters:
    requests = store.SqlRequestRepository(engine, now_us)
    monitor = monitoring.build_health_monitor(config, engine, clusters, requests, Mock(), lambda report, _: report, screen=dict)
    monitor.notify = notify
    tasks = [*monitoring.build_tasks(monitor), *monitoring.build_heartbeat_tasks(monitor)]
    for task in tasks:
        task.start()
    sys.stdin.read()
    for task in tasks:
        task.end()
"""


@dataclass(frozen=True)
class _Case:
    """The first `count` nodes fail `phase_s` after the first poll began. With `every_s`, they do so repeatedly."""

    kind: str
    phase_s: int
    count: int = 1
    lasts_s: int = DURATION_S
    every_s: int = DURATION_S


_CASES = (
    *(_Case("silent", phase_s) for phase_s in PHASES_S),
    _Case("closed", 15),
    _Case("two silent", 45, count=2),
    _Case("interrupted", 57, lasts_s=10),
    _Case("flapping", 3, lasts_s=30, every_s=45),
    _Case("healthy", 3, count=0),
)


class _Cable(socketserver.ThreadingTCPServer):
    """A relay to a node's SSH port. While not `connected` it passes nothing on, and closes nothing."""

    daemon_threads = True

    def __init__(self, port: int) -> None:
        super().__init__((sshd.LOOPBACK, 0), socketserver.BaseRequestHandler)
        self._port = port
        self.connected = threading.Event()
        self.connected.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address) -> None:
        self.connected.wait()
        with suppress(OSError), socket.create_connection((sshd.LOOPBACK, self._port)) as node:
            peers = {request: node, node: request}
            while True:
                source = select.select([*peers], [], [])[0][0]
                data = source.recv(1 << 16)
                self.connected.wait()
                if not data:
                    return
                peers[source].sendall(data)

    def close(self) -> None:
        self.shutdown()
        self.server_close()
        self.connected.set()


@dataclass
class _Site:
    """One case on a cluster of its own. `execs` holds the time of each exec on the last node, which stays healthy."""

    case: _Case
    nodes: SimulatedNodes
    cables: dict[str, _Cable]
    table: dict[str, object]
    execs: list[float] = field(default_factory=list)
    alerts: list[tuple[float, list[str]]] = field(default_factory=list)
    polled: threading.Event = field(default_factory=threading.Event)

    def play(self) -> None:
        if not self.polled.wait(120):
            raise RuntimeError("the watch did not start")
        for start_s in range(self.case.phase_s, DURATION_S, self.case.every_s):
            self._sleep_until(start_s)
            self._switch(Power.OFF)
            self._sleep_until(min(start_s + self.case.lasts_s, DURATION_S))
            self._switch(Power.ON)
        self._sleep_until(DURATION_S)

    def _sleep_until(self, second: int) -> None:
        time.sleep(max(0, self.execs[0] + second - time.monotonic()))

    def _switch(self, power: Power) -> None:
        for node in _NODES[: self.case.count]:
            self.nodes.clusters[0].power(node, power)
            if self.case.kind == "closed":
                self.nodes.endpoints[node].power(power)
            elif power is Power.OFF:
                self.cables[node].connected.clear()
            else:
                self.cables[node].connected.set()

    @property
    def delay_s(self) -> float:
        expected = {f"off {node}" for node in _NODES[: self.case.count]}
        alerted_at = min((at for at, keys in self.alerts if expected.issubset(keys)), default=float("inf"))
        return alerted_at - self.execs[0] - self.case.phase_s

    def execs_per_minute(self, from_s: int) -> float:
        count = sum(from_s <= at - self.execs[0] < DURATION_S for at in self.execs)
        return count * 60 / (DURATION_S - from_s)


def run() -> Iterator[Figure]:
    with ExitStack() as stack:
        sites = [_start_site(stack, case) for case in _CASES]
        with _counting_execs(sites), _watching(sites), ThreadPoolExecutor(len(sites)) as pool:
            list(pool.map(_Site.play, sites))
    yield from _figures(sites)


def _figures(sites: list[_Site]) -> Iterator[Figure]:
    for site in sites:
        name = f"dead_node, {site.case.kind} {site.case.phase_s} s after a poll"
        if site.case.kind == "interrupted":
            yield Figure(f"{name}: messages", len(site.alerts), "", 0)
        elif site.case.kind not in {"flapping", "healthy"}:
            yield Figure(f"{name}: alert", site.delay_s, "s", 40)
    for kind, from_s in product(("healthy", "closed", "silent", "flapping"), (0, _SETTLED_S)):
        name = f"dead_node, {kind}: execs on a healthy node from {from_s} s"
        yield Figure(name, _exec_rate(sites, kind, from_s), "/min", None)


def _exec_rate(sites: list[_Site], kind: str, from_s: int) -> float:
    return mean(site.execs_per_minute(from_s) for site in sites if site.case.kind == kind)


def _start_site(stack: ExitStack, case: _Case) -> _Site:
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    cluster = SimulatedCluster(ClusterState(Layout(nodes=_NODES, has_qdevice=False)))
    nodes = stack.enter_context(closing(SimulatedNodes.start(folder, cluster)))
    known_hosts = (folder / KNOWN_HOSTS).read_text()
    cables, listed = {}, []
    for node, endpoint in nodes.endpoints.items():
        cables[node] = stack.enter_context(closing(_Cable(endpoint.port)))
        port = cables[node].server_address[1]
        known_hosts = known_hosts.replace(f"]:{endpoint.port} ", f"]:{port} ")
        listed.append({"name": node, "host": sshd.LOOPBACK, "port": port})
    (folder / KNOWN_HOSTS).write_text(known_hosts)
    ssh = {"key": str(folder / KEY), "known_hosts": str(folder / KNOWN_HOSTS)}
    return _Site(case, nodes, cables, {"nodes": listed, "ssh": ssh, "watch": {"channel": "C0OPS"}})


@contextmanager
def _counting_execs(sites: list[_Site]) -> Iterator[None]:
    by_port = {site.nodes.endpoints[_NODES[-1]].port: site for site in sites}
    execute = sshd._ExecServer.check_channel_exec_request

    def count(server, channel, command) -> bool:
        if site := by_port.get(channel.transport.sock.getsockname()[1]):
            site.execs.append(time.monotonic())
            site.polled.set()
        return execute(server, channel, command)

    with patch.object(sshd._ExecServer, "check_channel_exec_request", count):
        yield


@contextmanager
def _watching(sites: list[_Site]) -> Iterator[None]:
    by_name = {f"case-{number}": site for number, site in enumerate(sites)}
    tables = json.dumps({name: site.table for name, site in by_name.items()})
    env = {**os.environ, "PYTHONPATH": str(_ROOT), "TOKEN": "unused"}

    def record_alerts(lines) -> None:
        for line in lines:
            if line.startswith("alert "):
                name, keys = json.loads(line.removeprefix("alert "))
                if keys != [_STANDING_ISSUE]:
                    by_name[name].alerts.append((time.monotonic(), keys))

    with tempfile.TemporaryDirectory() as folder:
        argv = [sys.executable, "-u", "-c", _WORKER, folder, tables]
        with subprocess.Popen(
            argv, cwd=_ROOT, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        ) as bot:
            reader = threading.Thread(target=record_alerts, args=(bot.stdout,))
            reader.start()
            try:
                yield
            finally:
                bot.kill()
                reader.join()
