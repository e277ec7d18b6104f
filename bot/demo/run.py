"""`pve-cluster-bot demo`: simulated nodes, a local Slack, and the real bot between them, all on the loopback."""

from __future__ import annotations

import json
import os
import secrets
import tempfile
import tomllib
import webbrowser
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from bot.app.factories import base
from bot.config.loader import load
from bot.core.i18n import Text
from bot.demo.bot_process import BotProcess
from bot.demo.cluster.handlers.join import ROOT_PASSWORD
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from bot.demo.nodes import SimulatedNodes
from bot.demo.slack.control_api import NodeControls
from bot.demo.slack.server import LocalSlack
from bot.demo.suggestions import command_suggestions


@dataclass(frozen=True)
class DemoOptions:
    """The demo's options. Without `folder`, a temporary directory is used. Port 0 picks a free port."""

    port: int = 0
    language: str = "en"
    folder: Path | None = None
    http: bool = False
    browser: bool = True
    login: str = ""  # the shell user, who acts as alice


@dataclass(frozen=True)
class DemoEnvironment:
    """The directory and simulators that the demo's bot runs against."""

    wanted: DemoOptions
    folder: Path
    slack: LocalSlack
    nodes: SimulatedNodes

    def write(self) -> None:
        """Write the bot's configuration and secrets."""
        _write(self.folder / "config.toml", self._config())
        for name in ("bot_token", "app_token", "signing_secret"):
            _write(self.folder / name, getattr(self.slack, name))
        _write(self.folder / "root_password", ROOT_PASSWORD)
        if not (self.folder / "audit.key").exists():
            _write(self.folder / "audit.key", secrets.token_hex(32))

    def _config(self) -> str:
        policy = _policy(self.folder / "policy.toml")
        return _config(self.wanted, self.slack, self.nodes) + _shell_person(self.wanted.login, policy) + policy

    def connect(self, port: int) -> None:
        """Point the local Slack at the bot's HTTP `port`, and write all addresses to demo.json."""
        if self.wanted.http:
            self.slack.connect_http(f"http://127.0.0.1:{port}/slack/events")
        slack = self.slack
        ports = {"slack": int(slack.url.rpartition(":")[2]), "http": port}
        ports |= {node: endpoint.port for node, endpoint in self.nodes.endpoints.items()}
        about = {"page": slack.page_url, "token": slack.sim_token, "url": slack.url, "ports": ports, "pid": os.getpid()}
        _write(self.folder / "demo.json", json.dumps(about, indent=2) + "\n")


def demo(wanted: DemoOptions, say: Callable[[str], None]) -> None:
    """Run the demo until SIGINT or SIGTERM."""
    with ExitStack() as stack:
        bot = BotProcess()
        stack.callback(bot.close)
        folder = stack.enter_context(_folder(wanted.folder))
        (folder / "demo.json").unlink(missing_ok=True)  # left behind by a killed demo
        nodes = SimulatedNodes.start(folder, *_clusters(folder))
        stack.callback(nodes.close)
        switches = NodeControls(nodes.state, nodes.power, nodes.link)
        state_file = folder / "slack.json"
        slack = stack.enter_context(
            LocalSlack(port=wanted.port, nodes=switches, file=state_file, commands=command_suggestions())
        )
        environment = DemoEnvironment(wanted, folder, slack, nodes)
        environment.write()
        base.upgrade(load(folder / "config.toml"))
        slack.faults.on_switch.append(lambda name, _on: bot.kill() if name == "bot_killed" else None)
        bot.run(folder / "config.toml", lambda port: _on_ready(environment, port, say))
        (folder / "demo.json").unlink(missing_ok=True)


def _on_ready(environment: DemoEnvironment, port: int, say: Callable[[str], None]) -> None:
    """Connect the bot. Announce the page only on the first start, not after a restart."""
    page, is_first = environment.slack.page_url, not (environment.folder / "demo.json").exists()
    environment.connect(port)
    if not is_first:
        return
    if environment.wanted.browser:
        webbrowser.open(page)
    say(
        READY.format(page=page, folder=environment.folder).render("fr" if environment.wanted.language == "fr" else "en")
    )


def _clusters(folder: Path) -> tuple[SimulatedCluster, ...]:
    """Create a running cluster, and standalone hosts for building another."""
    running, empty = SimulatedCluster(pve_prod(ceph=True), file=folder / "nodes.json"), folder / "nodes-new.json"
    return running, SimulatedCluster(pve_new(), file=empty)


@contextmanager
def _folder(requested: Path | None) -> Iterator[Path]:
    if requested is None:
        with tempfile.TemporaryDirectory(prefix="pve-cluster-bot-") as name:
            yield Path(name)
    else:
        requested.mkdir(mode=0o700, parents=True, exist_ok=True)
        yield requested.absolute()


def _config(requested: DemoOptions, slack: LocalSlack, nodes: SimulatedNodes) -> str:
    """Build config.toml. The tokens work only with the local Slack, but the configuration never holds secrets inline."""
    return f"""# Overwritten each time the demo starts. Put your own settings in policy.toml, which is appended.
[slack]
transport = "{"http" if requested.http else "socket"}"
bot_token = "file:bot_token"
app_token = "file:app_token"
signing_secret = "file:signing_secret"
language = "{requested.language}"
base_url = "{slack.url}/api/"

[http]
port = 0

[database]
url = "sqlite:///bot.db"

[audit]
key = "file:audit.key"

{_cluster_tables(nodes)}"""


def _cluster_tables(nodes: SimulatedNodes) -> str:
    """Build a TOML table per cluster. The first cluster is the default."""
    text = ""
    for cluster, more in zip(nodes.clusters, CLUSTER_SETTINGS, strict=True):
        layout = cluster.situation.layout
        listed = "".join(
            f'  {{ name = "{node}", host = "127.0.0.1", port = {nodes.endpoints[node].port} }},\n'
            for node in layout.nodes
        )
        text += f'[clusters.{layout.cluster}]\n{more}root_password = "file:root_password"\nnodes = [\n{listed}]\n\n'
        for host in cluster.hosts:
            if host in nodes.outside:
                place = f'host = "127.0.0.1"\nport = {nodes.outside[host].port}'
                text += f'[clusters.{layout.cluster}.qnetd]\nname = "{host}"\n{place}\n\n'
    return text


def _shell_person(login: str, policy: str) -> str:
    """Map the shell user to alice, so that `do` can request changes, unless policy.toml defines the people."""
    try:
        if not login or "people" in tomllib.loads(policy):
            return ""
    except tomllib.TOMLDecodeError:  # reported when the config is loaded
        return ""
    return f'[people.alice]\naccounts = ["T0LOCAL/U0ALICE"]\nlogins = [{json.dumps(login)}]\n'


def _policy(path: Path) -> str:
    """Read the user's extra configuration, such as [[policy]], from a file that the demo never overwrites."""
    return f"\n{path.read_text()}" if path.exists() else ""


def _write(path: Path, text: str) -> None:
    """Write a file that only its owner can read from the moment it is created."""
    path.touch(mode=0o600)
    path.write_text(text)


CLUSTER_SETTINGS = ('channels = ["C0OPS"]\ndefault = true\n', 'channels = ["C0NEW"]\n')
READY = Text(
    "The local Slack: {page}\n"
    "To try the CLI, in another terminal:\n"
    "  export PVE_CLUSTER_BOT_CONFIG={folder}/config.toml\n"
    "  pve-cluster-bot do remove pve04 --dry-run\n"
    "Press Ctrl-C to stop."
)
