"""Write the fixture with routine plans, read digests and snoozes. Run this in an export of ee224043; see README.md."""

from __future__ import annotations

import sys
from pathlib import Path

from tests.demo.request_cards import Card, messages, until
from tests.demo.test_wizard import NEW
from tests.release.upgrade_fixture.deployment import Deployment
from tests.release.upgrade_fixture.generate import OUTBOX_EMPTY, wait_for
from tests.release.upgrade_fixture.generate_fencing import main

POLICY = """
[groups.operators]
people = ["T0LOCAL/U0ALICE", "T0LOCAL/U0BOB"]

[[policy]]
risks = ["change", "destructive"]
groups = ["operators"]
approvals = [{ group = "operators" }]
self_confirm_routine = true
"""


def submit_routine(site: Deployment, line: str) -> Card:
    """Return the card that alice gets in her direct messages."""
    before = {message["ts"] for message in messages(site)}
    reply = site.send_command(line)

    def find_card() -> Card | None:
        for row in site.query("SELECT ts, channel FROM card WHERE drawn > 0"):
            card = Card(site, row.ts, row.channel)
            if row.ts not in before and "approve" in card.buttons:
                return card
        return None

    return until(find_card, lambda: reply)


def populate(site: Deployment) -> dict[str, object]:
    with (site.folder / "config.toml").open("a") as config:
        config.write(POLICY)
    site.nodes.power("pve04", "on")
    with site.serving():
        site.send_command("status")
        site.send_command("overview --cluster pve-new")
        site.send_command('snooze pve03 --duration 7d --reason "new disks"')
        site.send_command('snooze all --duration 7d --reason "rack move"', channel=NEW)
        site.send_command("nodes new01", channel=NEW)
        site.send_command("nodes new99 --cluster pve-new")
        finished = submit_routine(site, "guest migrate 100 pve02")
        requests = {"finished": finished.request_id}
        finished.click("U0ALICE", "approve")
        wait_for(site, "EXISTS (SELECT 1 FROM request WHERE state = 'succeeded')")
        requests["pending"] = submit_routine(site, "guest migrate 100 pve01").request_id
        wait_for(site, OUTBOX_EMPTY)
    return {"policy": POLICY, "requests": requests}


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), populate)
