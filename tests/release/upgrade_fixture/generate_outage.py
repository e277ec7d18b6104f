"""Write the fixture with a powered-off cluster and recordings. Run this inside an export of 22e6e395; see README.md."""

from __future__ import annotations

import gzip
import json
import sqlite3
import sys
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

from bot import store
from tests.demo.request_cards import submit_request, until
from tests.release.upgrade_fixture.deployment import Deployment, deploy
from tests.release.upgrade_fixture.generate import OUTBOX_EMPTY, START_US, dump_postgres, wait_for
from tests.store.postgres import running_postgres

RECORDED = ("diagnose", "guests", "recover new03 --dry-run")


def run_request(site: Deployment, line: str, typed: str) -> str:
    card = submit_request(site, line)
    if "approve" in card.buttons:
        card.click("U0BOB", "approve")
    else:
        assert card.approve("U0BOB", typed=typed)["errors"] == {}
    ended = f"SELECT state FROM request WHERE id = '{card.request_id}' AND state IN ('succeeded', 'failed')"
    assert until(lambda: site.query(ended) or None, lambda: card.text, 300) == [("succeeded",)], card.text
    return card.request_id


def running_guests(site: Deployment) -> list[int]:
    guests = json.loads(site.cli("do", "--json", "guests"))["data"]["guests"]
    return sorted(guest["id"] for guest in guests if guest["state"] == "running")


def populate(site: Deployment) -> dict[str, object]:
    """Power off one node and return it, then power off the cluster. Meanwhile the watch reports the loss of new03."""
    site.nodes.power("pve04", "on")
    with site.serving():
        wait_for(site, "EXISTS (SELECT 1 FROM audit_event WHERE kind = 'incident.began' AND cluster = 'pve-new')")
        run_request(site, "poweroff pve02", "pve02")
        record = dict(site.nodes.clusters[0].situation.pve_of("pve01").files)["nodes/pve02/pve-cluster-bot.json"]
        site.nodes.power("pve02", "on")
        run_request(site, "return pve02", "pve02")
        guests = running_guests(site)
        request = run_request(site, "poweroff --all", "pve-prod")
        wait_for(site, OUTBOX_EMPTY)
    return {"poweroff": request, "running_guests": guests, "run_record": record}


def record_commands(site: Deployment, target: Path) -> None:
    """Save each recording together with what the command printed."""
    target.mkdir()
    for line in RECORDED:
        name = f"{line.split()[0]}.json"
        printed = site.shell("do", "--json", "--record", name, "--", *line.split(), "--cluster", "pve-new").stdout
        both = {"printed": json.loads(printed), "file": (site.folder / name).read_text()}
        (target / f"{name}.gz").write_bytes(gzip.compress(json.dumps(both).encode(), mtime=0))


def generate(url: str, target: Path) -> None:
    target.mkdir(parents=True)
    with TemporaryDirectory() as name, deploy(Path(name), url, cooldown=False, updating=True, recovering=True) as site:
        store.upgrade(url, lambda: START_US)
        expected = populate(site)
        expected["checkpoint"] = json.loads(site.cli("audit", "checkpoint", "--json"))
        site.cli("audit", "verify")
        expected["events"] = {event["event_id"]: event["kind"] for event in site.events()}
        (target / "expected.json").write_text(json.dumps(expected, indent=2) + "\n")
        nodes = json.loads((site.folder / "nodes.json").read_text())
        (target / "nodes.json").write_text(json.dumps(nodes | {"tickets": {}}))  # no step is running
        if url.startswith("sqlite"):
            record_commands(site, target.with_name("recordings"))


def main(target: Path) -> None:
    assert Path(store.__file__).is_relative_to(Path.cwd()), "bot must be imported from the exported release"
    with TemporaryDirectory() as name:
        generate(f"sqlite:///{name}/bot.db", target / "sqlite")
        with closing(sqlite3.connect(f"{name}/bot.db")) as database:
            (target / "sqlite/dump.sql").write_text("\n".join(database.iterdump()) + "\n")
    with running_postgres() as server:
        url = server.new("fixture")
        generate(url, target / "postgresql")
        (target / "postgresql/dump.sql").write_text(dump_postgres(server, url))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
