"""Write the fixture with a background run and a dismissal. Run this in an export of 87566e28; see README.md."""

from __future__ import annotations

import sys
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

from bot.cli.do import do
from bot.demo.cluster.handlers.guests import backup as guest_backup
from bot.services.clock import advance_to
from tests.demo.demo_process import ENGLISH
from tests.demo.request_cards import submit_request, until
from tests.release.upgrade_fixture.deployment import Deployment
from tests.release.upgrade_fixture.generate import OUTBOX_EMPTY, START_US, wait_for
from tests.release.upgrade_fixture.generate_fencing import main
from tests.release.upgrade_fixture.generate_routine import POLICY, submit_routine
from tests.support.program import Program


def dismiss_failed_start(site: Deployment) -> None:
    """The failure is dated like the audit log, so that it never gets too old for `tasks`."""
    failed_start = (200, "pve02", START_US // 1_000_000, "start failed: QEMU exited with code 1")
    site.nodes.clusters[0].change(lambda state: replace(state, start_tasks=(failed_start,)))
    reply = site.send_command('tasks dismiss qmstart --reason "test VM"')
    assert site.query("SELECT 1 FROM snooze"), reply


def submit_requests(site: Deployment) -> dict[str, str]:
    snapshot = submit_routine(site, "guest snapshot 100 before")
    requests = {"succeeded": snapshot.request_id}
    snapshot.click("U0ALICE", "approve")
    wait_for(site, "EXISTS (SELECT 1 FROM request WHERE state = 'succeeded')")
    requests["pending"] = submit_request(site, "guest rollback 100 before").request_id
    backup = submit_request(site, "guest backup 102 --storage local")
    requests["running"] = backup.request_id
    backup.approve("U0BOB", typed="102")
    wait_for(site, "EXISTS (SELECT 1 FROM request WHERE is_background)")
    wait_for(site, OUTBOX_EMPTY)
    return requests


def populate(site: Deployment) -> dict[str, object]:
    """Kill the bot while it follows a backup, which then finishes."""
    config = site.folder / "config.toml"
    config.write_text(config.read_text() + POLICY)
    site.nodes.power("pve04", "on")
    log = site.folder / "serve.log"
    log.touch()
    with (
        patch.object(guest_backup, "_GUEST_S", 86_400),
        Program("bot", "serve", "--config", str(config), env=ENGLISH, out=log, err=log) as bot,
    ):
        try:
            until(lambda: "/readyz" in log.read_text() or None, log.read_text)
            dismiss_failed_start(site)
            requests = submit_requests(site)
        finally:
            bot.kill()
    until(lambda: site.nodes.clusters[0].situation.backup_tasks[0].finished or None)
    # Record a command after the dead bot's lease has ended, so that the next bot takes over at once.
    advance_to(site.events()[-1]["at_us"] + 120_000_000)
    with suppress(SystemExit):
        do(config, ["requests"])
    assert dict(site.query("SELECT state, id FROM request")) == requests
    return {"policy": POLICY, "requests": requests}


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), populate)
