"""The `guest` plans that the releases stored keep their hashes, and read as typed values."""

import sqlite3
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from bot.cluster.changes.approved_guests import ApprovedGuest, ApprovedGuests
from bot.core.plan import hash_plan, parse_plan

FIXTURE = Path(__file__).with_name("upgrade_fixture")
VM = ApprovedGuest(vmid=100, kind="qemu", name="qemu100", node="pve01", status="running")
CT = replace(VM, vmid=102, kind="lxc", name="lxc102")
ORIGIN = "Requested by alice through pve-cluster-bot"


@pytest.mark.parametrize(
    ("release", "guests"),
    [
        ("ee224043", [replace(VM, target="pve02"), replace(VM, node="pve02", target="pve01")]),
        (
            "87566e28",
            [
                replace(VM, snapshot="before", snapshot_description=ORIGIN),
                replace(VM, snapshot="before", pid=10000),  # a rollback, which did not yet store its last backup
                replace(CT, backup_storage="local"),
            ],
        ),
    ],
)
def test_stored_plans_open(release, guests):
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript((FIXTURE / release / "sqlite/dump.sql").read_text("utf-8"))
        rows = database.execute("SELECT plan_text, plan_hash FROM request ORDER BY rowid").fetchall()
    opened = []
    for text, stored_hash in rows:
        plan = parse_plan(text)
        if plan.action == "guest":
            opened += ApprovedGuests.from_stored(plan.preconditions).guests
            assert hash_plan(plan.text) == stored_hash
    assert opened == guests
