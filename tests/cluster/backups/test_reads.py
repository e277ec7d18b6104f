"""The parsers against recordings, and the listing script against a stand-in for pvesh."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from bot.cluster.backups.listing import LIMIT_S, MARKER, BackupListings, Newest
from bot.cluster.pve.schedule import daily_gaps_s, max_interval_s
from bot.cluster.pve.vzdump_jobs import PoolMembers, parse_jobs
from bot.core.action import CommandResult

DATA = Path(__file__).parents[2] / "data" / "backups"


def listing(tmp_path, script, limit_s=LIMIT_S):
    pvesh = tmp_path / "pvesh"
    pvesh.write_text(f"#!/bin/sh\n{script}\n")
    pvesh.chmod(0o755)
    argv = [str(limit_s) if word == str(LIMIT_S) else word for word in BackupListings.argv("pve01", "pbs")]
    env = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
    done = subprocess.run(argv, env=env, capture_output=True, text=True, timeout=20, check=False)
    part = BackupListings.parse(CommandResult("pve01", done.returncode, done.stdout, done.stderr))
    return BackupListings.join({"pbs": part}).by_storage["pbs"]


def test_recorded_jobs_and_pools():
    nightly, weekly = parse_jobs((DATA / "jobs.cfg").read_text())
    assert (nightly.is_enabled, nightly.vmids, nightly.max_interval_s) == (True, {100, 200, 201}, 86_400)
    assert (weekly.is_enabled, weekly.pool, weekly.max_interval_s) == (False, "team-a", 7 * 86_400)
    lines = subprocess.run([*PoolMembers.ARGV[:-1], DATA / "user.cfg"], capture_output=True, text=True, check=True)
    pools = PoolMembers.parse(CommandResult("pve01", 0, lines.stdout))
    assert pools.by_id == dict.fromkeys((110, 111, 112), "team-a")


def test_recorded_listing_is_reduced_to_the_newest_backup(tmp_path):
    assert listing(tmp_path, f"cat {DATA}/content.json").by_guest == {(200, "lxc"): Newest(1798208479)}


def test_unfinished_and_corrupt_snapshots_are_not_good(tmp_path):
    snapshot = {"vmid": 100, "subtype": "qemu", "size": 4096, "format": "pbs-vm", "notes": '"},{"vmid":7'}
    rows = [
        {**snapshot, "ctime": 40, "size": 1},
        {**snapshot, "ctime": 30, "verification": {"state": "failed"}},
        {**snapshot, "ctime": 20, "verification": {"state": "ok"}},
        {**snapshot, "ctime": 10},
        {**snapshot, "ctime": 50, "subtype": "lxc"},
        {"volid": "pbs:backup/renamed.tar", "size": 9, "ctime": 60},
    ]
    (tmp_path / "rows").write_text(json.dumps(rows))
    found = listing(tmp_path, f"echo '[warning] locale' >&2; cat {tmp_path}/rows")
    assert found.by_guest == {(100, "qemu"): Newest(20, 30), (100, "lxc"): Newest(50)}


def test_only_the_bots_own_protected_backups_are_listed(tmp_path):
    archive = {"vmid": 100, "subtype": "qemu", "size": 4096}
    rows = [
        {**archive, "ctime": 10, "protected": 1, "notes": f"web, {MARKER}"},
        {**archive, "ctime": 20, "protected": 1},
        {**archive, "ctime": 30, "notes": f"web, {MARKER}"},
    ]
    (tmp_path / "rows").write_text(json.dumps(rows))
    current = listing(tmp_path, f"cat {tmp_path}/rows")
    assert current.protected_s == {(100, "qemu"): [10]}
    assert current.by_guest == {(100, "qemu"): Newest(30)}


def test_empty_storage_differs_from_a_failure(tmp_path):
    assert listing(tmp_path, "echo '[]'").by_guest == {}
    assert (
        listing(tmp_path, "echo \"storage 'old' is disabled\" >&2; exit 255").render("en")
        == "storage 'old' is disabled"
    )
    assert listing(tmp_path, "true").render("en") == "no output"
    rejected = "echo 'Unknown option: x\n400 unable to parse option\npvesh get <api_path> [OPTIONS]' >&2; exit 255"
    assert listing(tmp_path, rejected).render("en") == "Unknown option: x"


@pytest.mark.integration
def test_hung_listing_ends(tmp_path):
    assert listing(tmp_path, "exec sleep 60", limit_s=1).render("en") == "no answer within 1 s"


@pytest.mark.parametrize(
    ("schedule", "days"),
    [
        *(("02:30", 1), ("sun 01:00", 7), ("mon..fri 00:00", 3), ("mon,thu 1:00", 4), ("sat..sun", 6)),
        *(("mon..fri 7..18:00/15", 3), ("*-*-* 02:00", 1), ("*-01 03:00", 31), ("sat *-1..7 15:00", 35)),
        *(("monthly", 31), ("yearly", 366), ("*-31", None), ("fri *-13", None), ("2027-01-01", None), ("", None)),
    ],
)
def test_longest_interval(schedule, days):
    assert max_interval_s(schedule) == (days and days * 86_400)


@pytest.mark.parametrize(
    ("schedule", "minutes"),
    [
        *(("sun 01:00", [1440]), ("*-01 03:00:30 UTC", [1440]), ("2,14:00", [720, 720]), ("2:0,30", [30, 1410])),
        *(("0/8:15", [480] * 3), ("mon..fri 7..8:0/30", [30, 30, 30, 1350]), ("*:0,45", [45, 15] * 24)),
        *(("*/20", [20] * 72), ("hourly", [60] * 24), ("daily", [1440]), ("sat", [1440]), ("*/0", [1440])),
    ],
)
def test_times_between_the_runs_of_a_day(schedule, minutes):
    assert daily_gaps_s(schedule) == [gap * 60 for gap in minutes]
