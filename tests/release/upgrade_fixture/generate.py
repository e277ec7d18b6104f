"""Write the newest upgrade fixture. Run this in an export of the released commit; see README.md."""

import gzip
import json
import re
import sqlite3
import subprocess
import sys
from collections.abc import Callable
from contextlib import closing
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory

from bot import store
from bot.app.factories.base import node_reader
from bot.approvals.request import State
from bot.connectors.ssh.reader import sudoers_rule
from bot.demo.cluster import persistence
from bot.services.measures.record import load_record
from tests.demo.request_cards import Card, messages, submit_request, until
from tests.drills.drill import Drill
from tests.release.upgrade_fixture.deployment import Deployment, deploy
from tests.release.upgrade_fixture.outage_drill import drill_on
from tests.store.postgres import Server, running_postgres
from tests.support.builders import NOON_US
from tests.support.rollout_harness import CLUSTER

START_US = 4_102_488_000_000_000  # 2100-01-01 12:00 UTC
OUTBOX_EMPTY = "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM outbox WHERE done_us IS NULL)"
POLICY = """
[groups.operators]
people = ["T0LOCAL/U0ALICE", "T0LOCAL/U0BOB"]

[groups.devs]
people = ["T0LOCAL/U0CAROL"]

[[delegation]]
groups = ["devs"]
pools = ["production"]
tags = ["test"]
actions = ["guest start", "guest reboot", "guest shutdown"]
confirm_alone = ["guest start", "guest reboot"]

[[policy]]
risks = ["change", "destructive"]
groups = ["operators"]
approvals = [{ group = "operators" }]
self_confirm_routine = true
"""


def wait_for_success(site: Deployment, card: Card) -> None:
    succeeded = f"SELECT 1 FROM request WHERE id = '{card.request_id}' AND state = 'succeeded'"
    until(lambda: site.query(succeeded) or None, lambda: card.text)


def submit_delegated(site: Deployment, line: str) -> Card:
    """Return the card that carol gets in her direct messages."""
    before = {message["ts"] for message in messages(site)}
    reply = site.send_command(line, user="U0CAROL")

    def find_card() -> Card | None:
        for row in site.query("SELECT ts, channel FROM card WHERE drawn > 0"):
            card = Card(site, row.ts, row.channel)
            if row.ts not in before and "cancel" in card.buttons:
                return card
        return None

    return until(find_card, lambda: reply)


def populate(site: Deployment) -> dict[str, object]:
    with (site.folder / "config.toml").open("a") as config:
        config.write(POLICY)
    site.nodes.power("pve04", "on")
    with site.serving():
        start = submit_delegated(site, "guest start 101")
        start.click("U0CAROL", "approve")
        wait_for_success(site, start)
        forced = submit_request(site, "guest reboot 102 --force --timeout 60")
        forced.approve("U0BOB", "102")
        wait_for_success(site, forced)
        requests = {
            "delegated start": start.request_id,
            "delegated reboot": submit_delegated(site, "guest reboot 200").request_id,
            "delegated shutdown": submit_delegated(site, "guest shutdown 100").request_id,
            "timed reboot": forced.request_id,
            "timed shutdown": submit_request(site, "guest shutdown 300 --force --timeout 60").request_id,
        }
        until(lambda: site.query(OUTBOX_EMPTY) or None)
    return {"policy": POLICY, "requests": requests}


def generate(url: str, target: Path) -> None:
    target.mkdir(parents=True)
    with TemporaryDirectory() as name, deploy(Path(name), url, cooldown=False, updating=True, pooled=True) as site:
        store.upgrade(url, lambda: START_US)
        expected = populate(site)
        expected["checkpoint"] = json.loads(site.cli("audit", "checkpoint", "--json"))
        site.cli("audit", "verify")
        expected["events"] = {event["event_id"]: event["kind"] for event in site.events()}
        (target / "expected.json").write_text(json.dumps(expected, indent=2) + "\n")
        nodes = json.loads((site.folder / "nodes.json").read_text())
        (target / "nodes.json").write_text(json.dumps(nodes | {"tickets": {}}))  # no step is running


def run_request(drill: Drill, line: str) -> None:
    for event in (f"type {line}", "approve", "run", "watch"):
        drill.play(event)
    assert not drill.answer.blocked, line
    assert drill.request.state is State.SUCCEEDED, line


def generate_recovery(url: str, target: Path) -> None:
    """A guest of pve02 is recovered from its replica, and pve02 is still off with the newer disks."""
    target.mkdir(parents=True)
    with drill_on(url, NOON_US) as drill:
        drill.play("watch")
        drill.play("unplug pve02")
        drill.play("watch")
        run_request(drill, "recover pve02")
        record = load_record(drill.deployment.bot.requests, CLUSTER)
        assert record.measures.newer_disks
        expected = {"at_us": drill.site.clock(), "request": drill.request.id, "record": asdict(record.document)}
        (target / "expected.json").write_text(json.dumps(expected, indent=2) + "\n")
        saved = persistence.SavedState(drill.site.state, drill.site.cluster._boots)
        persistence.write(target / "nodes.json", saved)


def dump_postgres(server: Server, url: str) -> str:
    dump = subprocess.check_output([server.bin / "pg_dump", "--inserts", "--no-owner", url], text=True)
    # Drop psql meta-commands and object headers, so that the driver can load the dump.
    dump = re.sub(r"^\\(un)?restrict .*\n|^\n*--\n-- .*\n--\n\n", "", dump, flags=re.MULTILINE)
    return dump.strip() + "\n"


def save_guide_examples(target: Path) -> None:
    """The first code block of each guide is a whole module."""
    target.mkdir()
    for guide, module in {"reads": "swappiness", "changes": "scheduler", "subcommands": "setting"}.items():
        page = Path(f"docs/development/{guide}.md").read_text(encoding="utf-8")
        source = page.partition("```python\n")[2].partition("```")[0]
        (target / f"{module}.py.txt").write_text(source, encoding="utf-8")


def write_release(target: Path, generate: Callable[[str, Path], None]) -> None:
    """Fill and dump a database of each kind, and save the reader."""
    assert Path(store.__file__).is_relative_to(Path.cwd()), "bot must be imported from the exported release"
    with TemporaryDirectory() as name:
        generate(f"sqlite:///{name}/bot.db", target / "sqlite")
        with closing(sqlite3.connect(f"{name}/bot.db")) as database:
            (target / "sqlite/dump.sql").write_text("\n".join(database.iterdump()) + "\n")
    with running_postgres() as server:
        url = server.new("fixture")
        generate(url, target / "postgresql")
        (target / "postgresql/dump.sql").write_text(dump_postgres(server, url))
    installed = {"program": node_reader().program, "sudoers": sudoers_rule("pvebot")}
    (target / "reader.json.gz").write_bytes(gzip.compress(json.dumps(installed).encode(), mtime=0))


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    write_release(folder / "recovery", generate_recovery)
    (folder / "recovery/reader.json.gz").unlink()
    write_release(folder, generate)
    save_guide_examples(folder / "guides")
