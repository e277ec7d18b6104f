"""Write the fixture with unfinished updates. Run this inside an export of 5407db70; see README.md."""

from __future__ import annotations

import json
import shutil
import sqlite3
import sys
from contextlib import closing, suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from bot import store
from bot.cli.do import do
from bot.demo.cluster.model.reboot import RebootFault
from bot.services.clock import advance_to
from tests.demo.demo_process import ENGLISH
from tests.demo.request_cards import submit_request, until
from tests.release.upgrade_fixture.deployment import Deployment, deploy
from tests.release.upgrade_fixture.generate import START_US, dump_postgres
from tests.store.postgres import running_postgres
from tests.support.program import Program


def interrupt_update(site: Deployment) -> dict[str, str]:
    """Leave one update pending, and kill the bot while another waits for its node to boot."""
    site.nodes.power("pve04", "on")
    cluster = site.nodes.clusters[0]
    cluster.change(lambda state: replace(state, reboot_faults=(("pve02", RebootFault.NEVER_RETURNS),)))
    log = site.folder / "serve.log"
    log.touch()
    with Program("bot", "serve", "--config", str(site.folder / "config.toml"), env=ENGLISH, out=log, err=log) as bot:
        try:
            until(lambda: "/readyz" in log.read_text() or None, log.read_text)
            pending = submit_request(site, "update pve03")
            running = submit_request(site, "update pve02")
            ids = {"pending": pending.request_id, "running": running.request_id}
            running.approve("U0BOB", typed="pve02")
            until(lambda: cluster.situation.power_of("pve02") == "off" or None, lambda: running.text, 60)
            until(lambda: "for pve02 to boot" in running.text or None, lambda: running.text, 10)
        finally:
            bot.kill()
    cluster.change(lambda state: replace(state, reboot_faults=()))
    until(lambda: cluster.situation.power_of("pve02") == "on" or None)
    # Record a command after the dead bot's lease has ended, so that the next bot takes over at once.
    advance_to(site.events()[-1]["at_us"] + 120_000_000)
    with suppress(SystemExit):
        do(site.folder / "config.toml", ["requests"])
    return ids


def generate(url: str, target: Path) -> None:
    target.mkdir(parents=True)
    with TemporaryDirectory() as name, deploy(Path(name), url, cooldown=False, updating=True) as site:
        store.upgrade(url, lambda: START_US)
        ids = interrupt_update(site)
        assert dict(site.query("SELECT state, id FROM request")) == ids
        checkpoint = json.loads(site.cli("audit", "checkpoint", "--json"))
        site.cli("audit", "verify")
        events = {event["event_id"]: event["kind"] for event in site.events()}
        expected = {"checkpoint": checkpoint, "requests": ids, "events": events}
        (target / "expected.json").write_text(json.dumps(expected, indent=2) + "\n")
        shutil.copyfile(site.folder / "nodes.json", target / "nodes.json")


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
