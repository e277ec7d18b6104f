"""Write the fixture with declared commands and the batch reader. Run this in an export of 1cdcae78; see README.md."""

from __future__ import annotations

import sys
from pathlib import Path

from tests.demo.request_cards import submit_request
from tests.release.upgrade_fixture.deployment import Deployment
from tests.release.upgrade_fixture.generate import OUTBOX_EMPTY, wait_for
from tests.release.upgrade_fixture.generate_fencing import main
from tests.release.upgrade_fixture.generate_outage import run_request

COMMANDS = """
[commands.restart]
description = "Restart a unit"
argv = ["systemctl", "restart", "{unit}"]
check = ["systemctl", "is-active", "{unit}"]
timeout_s = 90
parameters.unit = { choices = ["chrony", "watchdog-mux"] }

[commands.set-cores]
description = "Set a VM's cores"
argv = ["qm", "set", "{vm}", "--cores", "{cores}"]
parameters.vm = { guest = "vm" }
parameters.cores = { min = 1, max = 8 }

[commands.list-folder]
description = "List a folder, whose name the script never gets"
argv = ["sh", "-c", 'ls /srv/scratch/"$1"', "{folder}"]
parameters.folder = { choices = ["build"] }

[commands.list-dumps]
description = "List backups, with syntax that no shell reads"
argv = ["ls", "/var/lib/vz/dump/vzdump*", "&&", "echo", "{{node}}"]
"""
PENDING = {
    "harmless": "run restart pve02 chrony",
    "fencing": "run restart pve02 watchdog-mux",
    "lost_argument": "run list-folder pve01 build",
}


def populate(site: Deployment) -> dict[str, object]:
    with (site.folder / "config.toml").open("a") as config:
        config.write(COMMANDS)
    with site.serving():
        requests = {"finished": run_request(site, "run restart pve01 chrony", "")}
        for name, line in PENDING.items():
            requests[name] = submit_request(site, line).request_id
        wait_for(site, OUTBOX_EMPTY)
    return {"commands": COMMANDS, "requests": requests}


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), populate)
