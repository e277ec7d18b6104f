"""Write the fixture with open measures and a key copy. Run this in an export of f881f0bd; see README.md."""

from __future__ import annotations

import json
import sys
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory

from bot.approvals.request import State
from bot.cli.init.key_copy import plan_edit
from bot.connectors.ssh._key_copy import edit_argv
from bot.demo.cluster import persistence
from bot.services.measures.record import load_record
from tests.cli import test_key_copy as keys
from tests.drills.drill import Drill
from tests.release.upgrade_fixture.generate_fencing import write_release
from tests.release.upgrade_fixture.outage_drill import drill_on
from tests.support.builders import NOON_US
from tests.support.rollout_harness import CLUSTER


def run_request(drill: Drill, line: str) -> None:
    for event in (f"type {line}", "approve", "run", "watch"):
        drill.play(event)
    assert not drill.answer.blocked, line
    assert drill.request.state is State.SUCCEEDED, line


def generate(url: str, target: Path) -> None:
    """pve02 freezes while pve04 is off. It is fenced, and its guest is recovered under a forced quorum."""
    target.mkdir(parents=True)
    with drill_on(url, NOON_US) as drill:
        run_request(drill, "poweroff pve04")
        drill.play("freeze pve02")
        drill.site.bmcs.faults["pve02"] = ("DIMM A1 has failed",)
        drill.play("watch")
        for line in ("power off pve02 --reason 'bad memory'", "expected 2", "recover pve02 --disable-replication"):
            run_request(drill, line)
        record = load_record(drill.deployment.bot.requests, CLUSTER)
        expected = {"at_us": drill.site.clock(), "record": asdict(record.document)}
        (target / "expected.json").write_text(json.dumps(expected, indent=2) + "\n")
        persistence.write(target / "nodes.json", persistence.SavedState(drill.site.state))


def copy_key(target: Path) -> None:
    """Save root's key files as the scripts of `init --key-copy` leave them."""
    with TemporaryDirectory() as name:
        node = keys.node.__wrapped__(Path(name))
        edit = plan_edit(keys.read(node), is_wanted=True)
        assert node.run(edit_argv(str(node.path(keys.LOCAL)), [], edit.added)).exit == 0
        files = {path: node.read(path) for path in (keys.SHARED, keys.LOCAL)}
    (target / "key_files.json").write_text(json.dumps(files, indent=2) + "\n")


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    write_release(folder, generate)
    copy_key(folder)
