"""`pve-cluster-bot demo`: simulated nodes, a local Slack, and the real bot between them, all on the loopback."""

import json
import os
import secrets
import shlex
import sys
import tempfile
import webbrowser
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from threading import Event

from bot.app.factories import database
from bot.config.loader import load
from bot.core.i18n import Language, Text
from bot.demo.bmcs import SimulatedBmcs
from bot.demo.bot_process import BotProcess
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from bot.demo.cluster.workloads import has_sample_guests
from bot.demo.config_file import render_config
from bot.demo.nodes import SimulatedNodes
from bot.demo.slack.control_api import NodeControls
from bot.demo.slack.server import LocalSlack
from bot.demo.suggestions import command_suggestions

WATCH_S = 3
_RESTART_TIMEOUT_S = 30
_ROUTINE_FILE = "routine.toml"
_ROUTINE_POLICY = """\
# Written by the tour. To turn it off, delete routine.toml and restart the demo.
[groups.tour-operators]
people = ["T0LOCAL/U0ALICE", "T0LOCAL/U0BOB", "T0LOCAL/U0CAROL"]

[[policy]]
risks = ["change", "destructive"]
groups = ["tour-operators"]
approvals = [{ group = "tour-operators" }]
self_confirm_routine = true
"""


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
    bmcs: SimulatedBmcs | None = None

    def write(self) -> None:
        """Write the bot's configuration and secrets."""
        _write(self.folder / "config.toml", self._config())
        for name in ("bot_token", "app_token", "signing_secret"):
            _write(self.folder / name, getattr(self.slack, name))
        if not (self.folder / "audit.key").exists():
            _write(self.folder / "audit.key", secrets.token_hex(32))

    def _config(self) -> str:
        policy = _policy(self.folder / "policy.toml") + _policy(self.folder / _ROUTINE_FILE)
        wanted = self.wanted
        slack = {
            "base_url": f"{self.slack.url}/api/",
            "language": wanted.language,
            "transport": "http" if wanted.http else "socket",
            "signing_secret": "file:signing_secret",
        }
        return render_config(slack, self.nodes, wanted.login, policy, self.bmcs) + self._watches(policy)

    def _watches(self, policy: str) -> str:
        """Turn on the watch for a cluster with the sample guests, unless the user has configured it."""
        states = (cluster.situation for cluster in self.nodes.clusters)
        tables = (f"clusters.{state.layout.cluster}.watch" for state in states if has_sample_guests(state))
        return "".join(f"\n[{table}]\nevery_s = {WATCH_S}\n" for table in tables if table not in policy)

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
        bmcs = stack.enter_context(closing(SimulatedBmcs(folder, nodes))) if find_spec("pyghmi") else None

        def add_guests(cluster: str, *, has_backup_only: bool) -> None:
            nodes.add_guests(cluster, has_backup_only=has_backup_only)
            environment.write()
            bot.reload()

        is_ready = Event()

        def allow_routine() -> None:
            if (folder / _ROUTINE_FILE).exists():
                return
            _write(folder / _ROUTINE_FILE, _ROUTINE_POLICY)
            environment.write()
            is_ready.clear()
            bot.kill()  # unlike a reload, a restart reports when the new policy applies
            if not is_ready.wait(_RESTART_TIMEOUT_S):
                raise ValueError("the bot did not load the new policy")

        def on_ready(port: int) -> None:
            _on_ready(environment, port, say)
            is_ready.set()

        switches = NodeControls(
            lambda: nodes.state() | {"has_bmcs": bmcs is not None},
            nodes.power,
            nodes.link,
            add_guests,
            nodes.service,
            allow_routine,
            nodes.guest_fault,
            nodes.storage,
        )
        state_file = folder / "slack.json"
        slack = stack.enter_context(
            LocalSlack(port=wanted.port, nodes=switches, file=state_file, commands=command_suggestions())
        )
        environment = DemoEnvironment(wanted, folder, slack, nodes, bmcs)
        environment.write()
        database.upgrade(load(folder / "config.toml"))
        slack.faults.on_switch.append(lambda name, _on: bot.kill() if name == "bot_killed" else None)
        bot.run(folder / "config.toml", on_ready)
        (folder / "demo.json").unlink(missing_ok=True)


def _on_ready(environment: DemoEnvironment, port: int, say: Callable[[str], None]) -> None:
    """Connect the bot. Announce the page only on the first start, not after a restart."""
    page, is_first = environment.slack.page_url, not (environment.folder / "demo.json").exists()
    environment.connect(port)
    if not is_first:
        return
    if environment.wanted.browser:
        webbrowser.open(page)
    text = READY.format(page=page, folder=shlex.quote(str(environment.folder)), program=_program())
    language: Language = "fr" if environment.wanted.language == "fr" else "en"
    if environment.bmcs is None:
        say(_NO_BMCS.render(language))
    say(text.render(language))


def _program() -> str:
    """Return a command that starts this installation from any directory. A virtual environment may not be active."""
    script = Path(sys.executable).with_name("pve-cluster-bot")
    return shlex.join([str(script)] if os.access(script, os.X_OK) else [sys.executable, "-m", "bot"])


def _clusters(folder: Path) -> tuple[SimulatedCluster, ...]:
    """Create a running cluster, and standalone hosts for building another."""
    running, empty = (
        SimulatedCluster(pve_prod(ceph=True, disks=True), file=folder / "nodes.json"),
        folder / "nodes-new.json",
    )
    return running, SimulatedCluster(pve_new(), file=empty)


@contextmanager
def _folder(requested: Path | None) -> Iterator[Path]:
    if requested is None:
        with tempfile.TemporaryDirectory(prefix="pve-cluster-bot-") as name:
            yield Path(name)
    else:
        requested.mkdir(mode=0o700, parents=True, exist_ok=True)
        yield requested.absolute()


def _policy(path: Path) -> str:
    """Read the user's extra configuration, such as [[policy]], from a file that the demo never overwrites."""
    return f"\n{path.read_text()}" if path.exists() else ""


def _write(path: Path, text: str) -> None:
    """Write a file that only its owner can read from the moment it is created."""
    path.touch(mode=0o600)
    path.write_text(text)


_NO_BMCS = Text("The simulated nodes have no BMCs, because the extra `bmc` is not installed.")
READY = Text(
    "The local Slack: {page}\n"
    "To try the CLI, in another terminal:\n"
    "  export PVE_CLUSTER_BOT_CONFIG={folder}/config.toml\n"
    "  {program} do remove pve04 --dry-run\n"
    "Press Ctrl-C to stop."
)
