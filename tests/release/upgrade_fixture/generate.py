"""Write the upgrade fixture. Run this inside an export of the released commit; see README.md."""

from __future__ import annotations

import json
import re
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path, PosixPath
from tempfile import TemporaryDirectory
from typing import Self

from bot import store
from bot.cli.audit_prune import prune
from bot.cli.do import do
from bot.services.clock import advance_to
from tests.demo.request_cards import submit_request, until
from tests.demo.test_wizard import HOSTS, NETWORKS, NEW, opened, page, sends
from tests.release.upgrade_fixture.deployment import Deployment, deploy
from tests.store.postgres import Server, running_postgres

START_US = 4_102_488_000_000_000  # 2100-01-01 12:00 UTC
OUTBOX_EMPTY = "NOT EXISTS (SELECT 1 FROM outbox WHERE done_us IS NULL)"


class RelativePath(PosixPath):
    """Keeps the archive's location relative: it is signed, so it cannot be rewritten afterwards."""

    def resolve(self, *_args: object) -> Self:
        return self


def wait_for(site: Deployment, condition: str) -> None:
    until(lambda: site.query(f"SELECT 1 WHERE {condition}") or None, lambda: condition, 30)


def run_request(site: Deployment, line: str) -> None:
    card = submit_request(site, line)
    card.click("U0BOB", "approve")
    card.becomes("done")
    until(lambda: card.thread or None)


def populate(site: Deployment) -> None:
    store.upgrade(site.url, lambda: START_US)
    with site.serving():
        run_request(site, "ha add 100")
        wait_for(site, "EXISTS (SELECT 1 FROM sight WHERE seen <> '')")
    site.cli("audit", "checkpoint")
    site.cli("do", "status")
    site.cli("audit", "checkpoint")
    with site.serving():
        # Events can be archived only after their receipts have been sent.
        wait_for(site, "(SELECT MAX(number) FROM audit_anchor) >= (SELECT MAX(size) FROM audit_checkpoint)")
        prune(site.folder / "config.toml", RelativePath(), keep=0)
        run_request(site, "ha remove 100")
        assert sends(site, opened(site, HOSTS), hosts=["new02", "new03"], first="new03") == {}
        page(site, NETWORKS)
        wait_for(site, OUTBOX_EMPTY)


def add_open_requests(site: Deployment) -> None:
    with site.serving():
        submit_request(site, "create pve-new --node new01", channel=NEW)
        card = submit_request(site, "ha add 100")
        card.click("U0BOB", "approve")
        until(lambda: "Approved by" in card.text or None)
        wait_for(site, OUTBOX_EMPTY)
    # The bot stopped during the cooldown. Record a command after its end, so that the request is due at the next start.
    advance_to(site.events()[-1]["at_us"] + 61_000_000)
    with suppress(SystemExit):
        do(site.folder / "config.toml", ["requests"])


def generate(url: str, target: Path) -> None:
    target.mkdir(parents=True)
    with TemporaryDirectory() as name:
        folder = Path(name)
        with deploy(folder, url, cooldown=False) as site:
            populate(site)
        # Plan the open requests on fresh clusters, so that the fixture needs no simulator state.
        with deploy(folder, url) as site:
            add_open_requests(site)
            checkpoint = json.loads(site.cli("audit", "checkpoint", "--json"))
            site.cli("audit", "export", "--to", "export.jsonl")
            site.cli("audit", "verify")
            events = site.events()
        ids = [event["request_id"] for event in events if event["kind"] == "request.created"]
        expected = {
            "checkpoint": checkpoint,
            "requests": dict(zip(("succeeded", "pending", "approved"), ids, strict=True)),
            "events": {event["event_id"]: event["kind"] for event in events},
        }
        (target / "expected.json").write_text(json.dumps(expected, indent=2) + "\n")
        for path in folder.glob("*.jsonl"):
            shutil.copyfile(path, target / path.name)


def dump_postgres(server: Server, url: str) -> str:
    dump = subprocess.check_output([server.bin / "pg_dump", "--inserts", "--no-owner", url], text=True)
    # Drop psql meta-commands and object headers, so that the driver can load the dump.
    dump = re.sub(r"^\\(un)?restrict .*\n|^\n*--\n-- .*\n--\n\n", "", dump, flags=re.MULTILINE)
    return dump.strip() + "\n"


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
