"""Write the fixture with BMC steps and the reader. Run this inside an export of 5efb9eb9; see README.md."""

from __future__ import annotations

import gzip
import json
import sqlite3
import sys
import tomllib
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from bot import store
from bot.app.factories.base import node_reader
from bot.connectors.ssh.reader import sudoers_rule
from tests.demo.request_cards import submit_request
from tests.release.upgrade_fixture.deployment import Deployment, deploy
from tests.release.upgrade_fixture.generate import OUTBOX_EMPTY, START_US, dump_postgres, wait_for
from tests.release.upgrade_fixture.generate_outage import run_request
from tests.store.postgres import running_postgres

Populate = Callable[[Deployment], dict[str, object]]


def populate(site: Deployment) -> dict[str, object]:
    """Bind the BMC of pve03. The node freezes, gets a power cycle, and freezes again."""
    site.cli("bmc", "add", "pve03", "--yes")
    config = tomllib.loads((site.folder / "config.toml").read_text())
    site.nodes.power("pve04", "on")
    site.nodes.power("pve03", "freeze")
    with site.serving():
        cycle = run_request(site, "power cycle pve03", "pve03")
        site.nodes.power("pve03", "freeze")
        recover = submit_request(site, "recover pve03 --fence").request_id
        wait_for(site, OUTBOX_EMPTY)
    return {"binding": config["clusters"]["pve-prod"]["bmc"]["pve03"], "cycle": cycle, "recover": recover}


def generate(url: str, target: Path, populate: Populate) -> None:
    target.mkdir(parents=True)
    with TemporaryDirectory() as name, deploy(Path(name), url, cooldown=False, updating=True, fencing=True) as site:
        store.upgrade(url, lambda: START_US)
        expected = populate(site)
        expected["checkpoint"] = json.loads(site.cli("audit", "checkpoint", "--json"))
        site.cli("audit", "verify")
        expected["events"] = {event["event_id"]: event["kind"] for event in site.events()}
        (target / "expected.json").write_text(json.dumps(expected, indent=2) + "\n")
        nodes = json.loads((site.folder / "nodes.json").read_text())
        (target / "nodes.json").write_text(json.dumps(nodes | {"tickets": {}}))  # no step is running


def main(target: Path, populate: Populate) -> None:
    write_release(target, partial(generate, populate=populate))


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
    main(Path(sys.argv[1]).resolve(), populate)
