"""Collect the parts of the surface that only a running bot shows, using the demo on loopback.

The CLI is called in-process for speed. It changes global logging and clock state, so run this outside pytest.
"""

import asyncio
import io
import json
import re
import shlex
import signal
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, chdir, closing, redirect_stdout
from pathlib import Path
from unittest.mock import patch
from urllib.request import urlopen

from slack_bolt.async_app import AsyncApp

from bot import store
from bot.app.container import SharedResources, build_container
from bot.app.factories import configuration
from bot.app.factories.people import shell_account
from bot.app.web.reloadable import ReloadableApp
from bot.approvals.messages import InteractionType
from bot.cli import main
from bot.config.loader import database_url
from bot.demo.slack.server import LocalSlack
from bot.services.clock import now_us
from bot.slack.handlers import buttons as handlers_buttons
from bot.slack.handlers import conf_editor, selftest
from bot.slack.views import answer_modal, block_kit, checkpoints, command_form, dry_run, guest_search
from bot.slack.views import modals as views_modals
from bot.slack.views.wizard import inputs, pages
from bot.slack.views.wizard.draft import Page
from bot.store.admin.copy import CopyResult
from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import Card, cards, submit_request, until
from tests.release.surface import Entries, format_entries
from tests.support.deadlines import scaled

READS = (
    *("status", "nodes", "nodes pve01", "expected", "links status", "qdevice status", "ha status"),
    *("maintenance status", "certs status", "certs backup", "certs acme list"),
    *("corosync show", "corosync lint", "corosync log", "corosync edit"),
    *("diagnose", "diagnose join pve05", "diagnose quorum", "diagnose corosync pve01", "diagnose certs"),
    *("wizard --cluster pve-new", "help", "aide", "requests list mine", "requests list REQUEST"),
    *("audit list", "audit show REQUEST", "audit request REQUEST", "audit verify", "audit chart"),
    *("history", "ack", "snooze", "pmxcfs list", "status --all", "power on pve04 --dry-run"),
    *("power status", "logs pve01", "run list", "run restart-unit pve01 chrony --dry-run"),
    *("daemon start --node pve01 --dry-run", "daemon restart pve-cluster --node pve01 --dry-run"),
    "corosync restore --node pve01 --dry-run",
    *("overview", "overview --cluster pve-prod", "help all", "help guest reboot"),
)
WORKLOAD_READS = (
    "guests",
    "guests 131",
    "storage",
    "replication",
    "ceph",
    "backups",
    "tasks",
    "impact",
    "impact new03",
    "replication disable 133-0 --dry-run",
    "guests --sort cpu",
    "guest snapshot 133 before --dry-run",
    "guest backup 131 --dry-run",
    "guest shutdown 131 --force --dry-run",
    "guest reboot 131 --force --dry-run",
    "guest reboot 131 --force --timeout 60 --dry-run",
    "guest shutdown 131 --force --timeout 60 --dry-run",
)
# Keys that are data rather than field names: hosts, guests, link numbers and addresses.
DATA_KEY = re.compile(r"(pve|new)\d+|(vm|ct):\d+|[\d./]+")
WAIT_S = round(scaled(15))


class Cli:
    """Run commands, and record their exit codes and JSON keys."""

    def __init__(self) -> None:
        self.request = ""
        self.exit_codes: list = []
        self.json_keys: list = []

    def run(self, command: str, case: str = "", *, config: bool = True, opaque: tuple[str, ...] = ()) -> dict:
        words = shlex.split(command.replace("REQUEST", self.request))
        end = words.index("--") if "--" in words else len(words)
        words[end:end] = ["--json", *(["--config", "config.toml"] if config else [])]
        code = 0
        with redirect_stdout(io.StringIO()) as stdout:
            try:
                main(words)
            except SystemExit as stopped:
                code = stopped.code or 0
        result = json.loads(stdout.getvalue() or "{}")
        label = f"{command} ({case})" if case else command
        self.exit_codes.append((label, [str(code)]))
        if words[0] == "do":  # all actions share the keys around `data`
            self.json_keys += _keys("do $", result, ("data",))
            self.json_keys += _keys(f"{label} $.data", result.get("data"), opaque)
        else:
            self.json_keys += _keys(f"{label} $", result, opaque)
        return result


def _keys(path: str, value: object, opaque: tuple[str, ...] = ()) -> Entries:
    """Yield the keys of every object in *value*, without descending into the *opaque* keys."""
    if isinstance(value, list):
        for item in value:
            yield from _keys(f"{path}[]", item, opaque)
    elif isinstance(value, dict):
        for key, child in value.items():
            name = "*" if DATA_KEY.fullmatch(key) else key
            yield path, [name]
            if key not in opaque:
                yield from _keys(f"{path}.{name}", child, opaque)


def collect(folder: Path) -> dict[str, list[str]]:
    (folder / "policy.toml").write_text(
        f'[people.alice]\naccounts = ["T0LOCAL/U0ALICE"]\nlogins = ["{shell_account().user}"]\n'
    )
    cli = Cli()
    with running_demo(folder, "--http") as demo, chdir(folder):
        cli.json_keys += _keys("demo.json $", demo.about)
        with urlopen(f"http://127.0.0.1:{demo.about['ports']['http']}/readyz", timeout=WAIT_S) as response:
            readiness = [line.partition(":")[0] for line in response.read().decode().splitlines()]
        _run_cluster_commands(cli, demo)
    with chdir(folder):
        surface = asyncio.run(_inspect_application(folder / "config.toml"))
        _run_offline_commands(cli)
        _run_recovery(cli)
    recorded = {"readyz": [("/readyz", readiness)], "exit_codes": cli.exit_codes, "json_keys": cli.json_keys}
    return surface | {kind: format_entries(iter(entries)) for kind, entries in recorded.items()}


def _run_cluster_commands(cli: Cli, demo: Demo) -> None:
    cli.request = _run_change(cli, demo)
    _run_approved_change(demo)
    for read in READS:
        cli.run(f"do {read}", opaque=("detail",))
    cli.run("check --slack")
    cli.run("do no-such-action")
    cli.run("do --no-such-flag")
    demo.sim("node", node="pve04", power="on")  # 0.2.0 refuses to reboot while a member is off
    for read in ("updates", "update pve02 --dry-run", "reboot pve02 --dry-run", "return pve02 --dry-run"):
        cli.run(f"do {read}")
    for read in ("update --all", "poweroff pve02", "poweroff --all", "return --all"):
        cli.run(f"do {read} --dry-run")
    for flag in ("--keep-disks", "--no-migrate"):
        cli.run(f"do return pve02 {flag} --dry-run")
    cli.run("do --record recording.json status")
    demo.sim("guests", cluster="pve-new")
    for read in WORKLOAD_READS:
        cli.run(f"do {read} --cluster pve-new")
    demo.sim("node", node="new03", power="off")
    cli.run("history 131 cluster:pve-new --tasks")
    cli.run("do recover new03 --dry-run --cluster pve-new")
    demo.sim("node", node="pve03", power="freeze")
    for change in ("power off pve03", "power cycle pve03", "recover pve03 --fence"):
        cli.run(f"do {change} --dry-run")
    for node in demo.sim("state")["cluster"]["nodes"]:
        demo.sim("node", node=node["name"], power="off")
    cli.run("do status", "nodes off")


def _run_change(cli: Cli, demo: Demo) -> str:
    """Follow a request while it is confirmed in Slack, and return its id."""
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.alarm(WAIT_S)  # --follow has no timeout of its own
    with ThreadPoolExecutor(1) as pool:
        confirmation = pool.submit(_confirm, demo)
        result = cli.run("do --follow -- certs renew --node pve01")
        signal.alarm(0)
        assert result.get("request"), f"do --follow printed no request: {result}"
        confirmation.result()
    return result["request"]


def _run_approved_change(demo: Demo) -> None:
    """`history` names approvers only for a change that needed a second person."""
    card = submit_request(demo, "guest reboot 200")
    card.click("U0CAROL", "approve")
    card.becomes("done")


def _confirm(demo: Demo) -> None:
    message = until(lambda: next(iter(cards(demo)), None), within_s=WAIT_S)
    Card(demo, message["ts"]).click("U0ALICE", "approve")


def _run_offline_commands(cli: Cli) -> None:
    Path("invalid.conf").write_text("totem {\n  version: 3\n}\n")
    cli.run("conf lint invalid.conf", config=False)
    cli.run("audit list --config absent.toml", config=False)
    cli.run("check --config absent.toml", config=False)
    cli.run("audit list --limit 1000", opaque=("detail",))  # background events vary between runs
    for command in ("show 1", "show REQUEST", "show request:REQUEST", "show REQUEST --output"):
        cli.run(f"audit {command}", opaque=("detail",))
    for command in ("checkpoint", "verify", "chart --to chart.png", "export --to export.jsonl"):
        cli.run(f"audit {command}")
    for name in ("csv", "ocsf", "cef"):
        cli.run(f"audit export --format {name} --to export.{name}")
    cli.run("audit verify --jsonl export.jsonl", "no public key", config=False)
    cli.run("history")
    cli.run("db backup --to backup.db")
    for command in ("restore backup.db", "finish-restore", "reset-clock"):
        cli.run(f"db {command}")
    cli.run("audit checkpoint")  # pruning keeps the newest checkpoint, so it needs two
    cli.run("audit prune --keep 0 --to .")
    # Only the output matters here, and a real copy needs a PostgreSQL server.
    with patch("bot.cli.db.copy_database", return_value=CopyResult("target", 1, "00")):
        cli.run("db copy --to sqlite:///unused.db")


def _run_recovery(cli: Cli) -> None:
    """Restore a backup that is older than the last anchored checkpoint, then recover."""
    config = Path("config.toml")
    config.write_text(config.read_text().replace("[audit]\n", '[audit]\nfile = "anchors.jsonl"\n'))
    Path("anchors.jsonl").touch()
    with closing(sqlite3.connect("bot.db")) as database, closing(sqlite3.connect(":memory:")) as backup:
        database.backup(backup)
        cli.run("do help")
        cli.run("audit checkpoint")
        backup.backup(database)
    cli.run("audit verify", "restored backup")
    cli.run("audit recover")


async def _inspect_application(config_file: Path) -> dict[str, list[str]]:
    """Build the application as `serve` does, without starting it."""
    config = configuration.load_config(config_file)
    with ExitStack() as stack:
        engine = store.open_checked_engine(database_url(config))
        stack.callback(engine.dispose)
        spies = {
            kind: stack.enter_context(patch.object(AsyncApp, kind, autospec=True, side_effect=getattr(AsyncApp, kind)))
            for kind in ("action", "view", "view_closed", "event")
        }
        built = build_container(
            config, SharedResources(engine, store.SqlInbox(engine, now_us), ReloadableApp(), None), stack
        )
        listeners = {kind: [call.args[1] for call in spy.call_args_list] for kind, spy in spies.items()}
        routes = [*built.web.routes, *stack.enter_context(closing(LocalSlack())).sim.routes()]
        return {
            "http_routes": format_entries((route.path, route.methods) for route in routes),
            "metrics": format_entries(_metrics(built.metrics.registry)),
            "slack_ids": format_entries(_slack_ids(listeners)),
        }


def _metrics(registry) -> Entries:
    for collector in registry._collector_to_names:
        for family in collector.collect():
            subject = f"{family.type} {family.name}{'_total' if family.type == 'counter' else ''}"
            yield subject, getattr(collector, "_labelnames", ())  # a metric may have no samples yet
            yield subject, [label for sample in family.samples for label in sample.labels]


def _slack_ids(listeners: dict[str, list]) -> Entries:
    """Yield the ids that the views define and that a listener other than the catch-all accepts."""
    modals = [f"form/{kind}" for kind in views_modals.KINDS]
    wizard = [pages.ASK, pages.AGAIN, pages.DEVICE, f"wizard/{Page.HOSTS}", f"wizard/{Page.NETWORKS}"]
    buttons = [
        *InteractionType,
        *modals,
        handlers_buttons.AGAIN,
        block_kit.COMMAND_ACTION_ID,
        f"{block_kit.COMMAND_ACTION_ID}/1",
        block_kit.FORM_ACTION_ID,
        block_kit.SHARE_ACTION_ID,
        dry_run.DETAILS_ACTION_ID,
        guest_search.ACTION_ID,
        checkpoints.RECEIPT_ACTION_ID,
        views_modals.SEND_PLAN,
        views_modals.SEND_DIAGRAM,
        *(f"turn/{n}" for n in range(10)),
    ]
    buttons += [f"{pages.BACK}/{page}" for page in (Page.HOSTS, Page.NETWORKS)]
    buttons += [inputs.ACTION_PREFIX + name for name in (pages.HOSTS, pages.FIRST, pages.LINK0, pages.LINK1)]
    forms = [conf_editor.CALLBACK_ID, command_form.CALLBACK_ID, command_form.GUEST_CALLBACK_ID, selftest.CALLBACK_ID]
    candidates = {
        "action": buttons,
        "view": [*modals, *wizard, *forms],
        "view_closed": [*wizard, answer_modal.CALLBACK_ID],
        "event": ["app_home_opened", "app_mention", "message"],
    }
    for kind, ids in candidates.items():
        specific = [pattern for pattern in listeners[kind] if not _matches(pattern, "no-such-id")]
        yield kind, [id_ for id_ in ids if any(_matches(pattern, id_) for pattern in specific)]


def _matches(pattern: str | re.Pattern, id_: str) -> bool:
    return bool(pattern.search(id_)) if isinstance(pattern, re.Pattern) else pattern == id_
