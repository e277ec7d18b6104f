"""The configuration, simulated clusters and local Slack shared by the fixture generator and the upgrade tests."""

import errno
import json
import signal
import socket
from collections.abc import Iterator
from contextlib import chdir, closing, contextmanager, nullcontext
from dataclasses import dataclass, replace
from hashlib import sha256
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from bot.app.factories.people import shell_account
from bot.demo.bmcs import SimulatedBmcs
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from bot.demo.cluster.workloads import sample_cluster
from bot.demo.nodes import SimulatedNodes
from bot.demo.run import DemoEnvironment, DemoOptions
from bot.demo.slack.server import LocalSlack
from bot.store import open_engine
from tests.demo.demo_process import ENGLISH, Site
from tests.demo.request_cards import until
from tests.support.deadlines import scaled
from tests.support.program import Program

# A plan records the port and host key of each node it runs on. These ports are below Linux's ephemeral range.
PORTS = {"pve01": 29411, "new01": 29412}
UPDATE_PORTS = PORTS | {"pve02": 29413, "pve03": 29414, "pve04": 29415}
RECOVERY_PORTS = {"new02": 29416, "new03": 29417}
BMC_PORTS = {"pve03": 29418}
BMC_PASSWORD = "public-upgrade-fixture"
# The audit log records these paths in absolute form. Going through /proc keeps temporary directory names out of it.
SETTINGS = """
[ssh]
key = "/proc/self/cwd/id_ed25519"
known_hosts = "/proc/self/cwd/known_hosts"

[clusters.pve-prod.watch]
"""


@dataclass(frozen=True)
class Deployment(Site):
    url: str
    nodes: SimulatedNodes

    def cli(self, *words: str) -> str:
        """Run a command that must succeed and return its standard output."""
        result = self.shell(*words)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    def query(self, sql: str) -> list[Any]:
        engine = open_engine(self.url)
        try:
            with engine.connect() as connection:
                return list(connection.exec_driver_sql(sql))
        finally:
            engine.dispose()

    def events(self) -> list[dict[str, Any]]:
        return json.loads(self.cli("audit", "list", "--json", "--limit", "1000"))["events"]

    @contextmanager
    def serving(self, module: str = "bot", **env: str) -> Iterator[None]:
        log = self.folder / "serve.log"
        log.write_text("")
        argv = (module, "serve", "--config", str(self.folder / "config.toml"))
        with Program(*argv, env=ENGLISH | env, out=log, err=log) as bot:
            try:
                until(lambda: "/readyz" in log.read_text() or bot.returncode, log.read_text)
                assert bot.returncode is None, log.read_text()
                yield
                bot.send_signal(signal.SIGTERM)
                assert bot.wait(scaled(15)) == 0, log.read_text()
            finally:
                bot.kill()


@contextmanager
def deploy(
    folder: Path,
    url: str,
    *,
    cooldown: bool = True,
    updating: bool = False,
    recovering: bool = False,
    fencing: bool = False,
    pooled: bool = False,
) -> Iterator[Deployment]:
    """Start the clusters and a Slack, and write a configuration for the database at *url*. The bot is not started.

    The clusters are fresh, except that with *updating*, pve-prod keeps its state in `nodes.json`. With
    *recovering*, pve-new runs the sample guests and has lost new03. With *fencing*, the nodes have BMCs.
    With *pooled*, the guests of pve-prod have pools, tags and shared disks.
    """
    ports = (UPDATE_PORTS if updating else PORTS) | (RECOVERY_PORTS if recovering else {})
    spare = _cluster_with_dead_node() if recovering else SimulatedCluster(pve_new())
    state = pve_prod(disks=pooled)
    production = SimulatedCluster(state, file=folder / "nodes.json", pace=0.05) if updating else SimulatedCluster(state)
    for name, secret in {"audit.key": _seed("audit").hex(), "database_url": url, "bmc_password": BMC_PASSWORD}.items():
        (folder / name).touch(mode=0o600)
        (folder / name).write_text(secret)
    (folder / "host_keys.json").write_text(json.dumps({node: _host_key(node) for node in ports}))
    (folder / "node_ports.json").write_text(json.dumps(ports))
    (folder / "bmc_ports.json").write_text(json.dumps(BMC_PORTS))
    people = f'[people.operator]\naccounts = ["T0LOCAL/U0CAROL"]\nlogins = ["{shell_account().user}"]\n'
    policy = '[[policy]]\nclusters = ["pve-prod"]\nactions = ["ha"]\ncooldown_min = 1\n' if cooldown else ""
    (folder / "policy.toml").write_text(SETTINGS + people + policy)
    with (
        chdir(folder),
        _port_lock(),
        closing(SimulatedNodes.start(folder, production, spare)) as nodes,
        closing(SimulatedBmcs(folder, nodes)) if fencing else nullcontext() as bmcs,
        LocalSlack(tiers=False) as slack,
    ):
        assert {node: nodes.endpoints[node].port for node in ports} == ports, "A port that the fixture needs is in use"
        around = DemoEnvironment(DemoOptions(), folder, slack, nodes, bmcs)
        around.write()
        around.connect(0)
        config = folder / "config.toml"
        config.write_text(config.read_text().replace("sqlite:///bot.db", "file:database_url"))
        yield Deployment(folder, url, nodes)


def _cluster_with_dead_node() -> SimulatedCluster:
    """HA never fences the node, so the cluster stays as it was when a request was planned."""
    hosts = pve_new()
    cluster = SimulatedCluster(sample_cluster(replace(hosts, layout=replace(hosts.layout, fence_s=None))), pace=0.05)
    cluster.power("new03", "off")
    return cluster


def _seed(name: str) -> bytes:
    return sha256(f"public upgrade fixture key: {name}".encode()).digest()


def _host_key(node: str) -> str:
    key = Ed25519PrivateKey.from_private_bytes(_seed(node))
    return key.private_bytes(Encoding.PEM, PrivateFormat.OpenSSH, NoEncryption()).decode()


@contextmanager
def _port_lock() -> Iterator[None]:
    """Serialize use of PORTS across workers and checkouts. Like a port, an abstract socket is freed on exit."""
    with socket.socket(socket.AF_UNIX) as lock:

        def acquire() -> bool | None:
            try:
                lock.bind("\0pve-cluster-bot-upgrade-fixture")
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                return None
            return True

        until(acquire, lambda: "Another upgrade test still holds the fixture's ports")
        yield
