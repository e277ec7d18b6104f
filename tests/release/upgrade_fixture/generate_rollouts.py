"""Write the fixture with rollouts and a recovery. Run this inside an export of 07097cab; see README.md."""

from __future__ import annotations

import gzip
import json
import os
import sqlite3
import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from bot import store
from bot.cli.do import do
from bot.demo.cluster.output.files import guest_config
from bot.services.clock import advance_to
from tests.actions.recover.helpers import FIRST, SECOND, sample_site
from tests.demo.request_cards import submit_request
from tests.demo.test_wizard import NEW
from tests.release.upgrade_fixture.deployment import Deployment, deploy
from tests.release.upgrade_fixture.generate import OUTBOX_EMPTY, START_US, dump_postgres, wait_for
from tests.store.postgres import running_postgres

SCHEDULED_US = START_US + 10 * 60_000_000  # 12:10 UTC
FAILING_QM = (
    '#!/bin/sh\n[ "$1" = status ] && echo "status: stopped" || { echo "storage is not online" >&2; exit 255; }\n'
)


def populate(site: Deployment) -> dict[str, str]:
    """Finish one rollout, schedule another, snooze an incident and request a recovery."""
    with site.serving():
        finished = submit_request(site, "update pve03,pve01 --no-reboot --soak 1s")
        assert finished.approve("U0BOB")["errors"] == {}
        finished.becomes("done")
        wait_for(site, "EXISTS (SELECT 1 FROM audit_event WHERE kind = 'incident.began' AND cluster = 'pve-new')")
        site.send_command('snooze node.offline new03 --duration 7d --reason "parts ordered"', channel=NEW)
        scheduled = submit_request(site, "update pve02 --no-reboot --soak 1s --at 12:10 --zone UTC")
        assert scheduled.approve("U0BOB")["errors"] == {}
        wait_for(site, "EXISTS (SELECT 1 FROM request WHERE state = 'active')")
        recover = submit_request(site, "recover new03 --guests 131", channel=NEW)
        wait_for(site, OUTBOX_EMPTY)
        ids = {"finished": finished.request_id, "scheduled": scheduled.request_id, "recover": recover.request_id}
    # Record a command after the scheduled start, so that the rollout is due when the next bot starts.
    advance_to(SCHEDULED_US + 1_000_000)
    with suppress(SystemExit):
        do(site.folder / "config.toml", ["requests"])
    return ids


def generate(url: str, target: Path) -> None:
    target.mkdir(parents=True)
    with TemporaryDirectory() as name, deploy(Path(name), url, cooldown=False, updating=True, recovering=True) as site:
        store.upgrade(url, lambda: START_US)
        ids = populate(site)
        checkpoint = json.loads(site.cli("audit", "checkpoint", "--json"))
        site.cli("audit", "verify")
        expected = {
            "checkpoint": checkpoint,
            "requests": ids,
            "states": dict(site.query("SELECT id, state FROM request")),
            "history": json.loads(site.cli("history", "--json"))["rows"],
            "events": {event["event_id"]: event["kind"] for event in site.events()},
        }
        (target / "expected.json").write_text(json.dumps(expected, indent=2) + "\n")
        nodes = json.loads((site.folder / "nodes.json").read_text())
        (target / "nodes.json").write_text(json.dumps(nodes | {"tickets": {}}))  # no step is running
        if url.startswith("sqlite"):
            site.cli("db", "backup", "--to", "backup.db")
            (target / "backup.db.gz").write_bytes(gzip.compress((site.folder / "backup.db").read_bytes(), mtime=0))


def interrupt_recovery(folder: Path) -> dict[str, str]:
    """Run the scripts of `recover` on a directory that stands for /etc/pve, and return the files that they leave.

    The start of 131 fails, 132 is abandoned, and the start of 133 is never tried.
    """
    site, root = sample_site(), folder / "pve"
    for node in (SECOND, "new03"):
        for kind in ("qemu-server", "lxc"):
            (root / "nodes" / node / kind).mkdir(parents=True)
    for kind, id_ in (("qemu-server", 130), ("qemu-server", 131), ("lxc", 132), ("qemu-server", 133)):
        (root / f"nodes/new03/{kind}/{id_}.conf").write_text(guest_config(site.cluster.situation, FIRST, id_))
    (folder / "qm").write_text(FAILING_QM)
    (folder / "qm").chmod(0o755)
    for step in site.ask_bot(f"--to {SECOND} --abandon 132").plan.steps:
        if not step.wait and "133" not in step.argv:
            argv = [word.replace("/etc/pve", str(root)) for word in step.argv]
            subprocess.run(argv, env={"PATH": f"{folder}:{os.defpath}"}, check=True)
    return {str(path.relative_to(root)): path.read_text() for path in sorted(root.rglob("*")) if path.is_file()}


def main(target: Path) -> None:
    assert Path(store.__file__).is_relative_to(Path.cwd()), "bot must be imported from the exported release"
    target.mkdir(parents=True)
    with TemporaryDirectory() as name:
        (target / "etc_pve.json").write_text(json.dumps(interrupt_recovery(Path(name)), indent=2) + "\n")
        generate(f"sqlite:///{name}/bot.db", target / "sqlite")
        with closing(sqlite3.connect(f"{name}/bot.db")) as database:
            (target / "sqlite/dump.sql").write_text("\n".join(database.iterdump()) + "\n")
    with running_postgres() as server:
        url = server.new("fixture")
        generate(url, target / "postgresql")
        (target / "postgresql/dump.sql").write_text(dump_postgres(server, url))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
