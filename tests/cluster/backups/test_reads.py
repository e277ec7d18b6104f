"""The parsers against recordings, and the listing script against a stand-in for pvesh."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from bot.cluster.backups.archive_config import BackupConfigs
from bot.cluster.backups.listing import LIMIT_S, MARKER, BackupListings, GuestListings, Newest
from bot.cluster.pve.schedule import daily_gaps_s, max_interval_s
from bot.cluster.pve.vzdump_jobs import PoolMembers, parse_jobs
from bot.core.action import CommandResult
from bot.core.masks import declared_masks

DATA = Path(__file__).parents[2] / "data" / "backups"
# As PBSPlugin.pm's list_volumes builds it.
SNAPSHOT = {"volid": "pbs:backup/vm/100/2027-01-10T02:00:00Z", "vmid": 100, "subtype": "qemu", "ctime": 1, "size": 4096}


def execute(tmp_path, fact, argv, program, script):
    """Run a read with a stand-in for one of Proxmox's programs."""
    stand_in = tmp_path / program
    stand_in.write_text(f"#!/bin/sh\n{script}\n")
    stand_in.chmod(0o755)
    env = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
    done = subprocess.run(argv, env=env, capture_output=True, text=True, timeout=20, check=False)
    assert "hunter" not in declared_masks(fact).apply(done.stdout)
    return fact.parse(CommandResult("pve01", done.returncode, done.stdout, done.stderr))


def listing(tmp_path, script, limit_s=LIMIT_S):
    argv = [str(limit_s) if word == str(LIMIT_S) else word for word in BackupListings.argv("pve01", "pbs")]
    return BackupListings.join({"pbs": execute(tmp_path, BackupListings, argv, "pvesh", script)}).by_storage["pbs"]


def archives(tmp_path, guest, rows):
    (tmp_path / "rows").write_text(json.dumps(rows, ensure_ascii=False))
    script = f'echo "$@" > {tmp_path}/args; cat {tmp_path}/rows'
    part = execute(tmp_path, GuestListings, GuestListings.argv("pve01", guest, "pbs"), "pvesh", script)
    return part.by_storage[""].archives


def config(tmp_path, script):
    return execute(tmp_path, BackupConfigs, BackupConfigs.argv(SNAPSHOT["volid"]), "pvesm", script).by_volume[""]


def test_recorded_backups_of_one_guest(tmp_path):
    first, *_ = archives(tmp_path, "200", json.loads((DATA / "content.json").read_text()))
    assert (first.kind, first.at_s, first.size, first.note) == ("lxc", 1798208472, 1101049, "ct-a")
    assert "--vmid 200" in (tmp_path / "args").read_text()


def test_snapshots_on_the_backup_server(tmp_path):
    rows = [
        {**SNAPSHOT, "verification": {"state": "ok"}, "protected": 1, "encrypted": "aa:bb"},
        {**SNAPSHOT, "verification": {"state": "failed"}},
        {**SNAPSHOT, "size": 1},
    ]
    found = archives(tmp_path, "100", rows)
    assert [(each.verification, each.is_protected, each.is_encrypted, each.is_complete) for each in found] == [
        ("ok", True, True, True),
        ("failed", False, False, True),
        ("none", False, False, False),
    ]


@pytest.mark.parametrize(
    ("notes", "shown"),
    [
        ("déjà vu\u2028voilà\r100 qemu 9 9 ok . a\npassword hunter2", "déjà vu voilà 100 qemu 9 9 ok . a"),
        ("web password=hunter2", "web password=***"),
        (f"web {'é' * 140} https://root:hunter2{'x' * 200}@nas", f"web {'é' * 140}"),
    ],
    ids=["line ends", "password", "cut in a password"],
)
def test_note_stays_one_masked_line(tmp_path, notes, shown):
    assert [each.note for each in archives(tmp_path, "100", [{**SNAPSHOT, "notes": notes}])] == [shown]


def test_name_matches_whole_words_of_notes(tmp_path):
    notes = {100: f"Web, {MARKER}", 101: "web2", 102: "old-web", 103: "web.example.com"}
    rows = [{**SNAPSHOT, "vmid": vmid, "notes": note} for vmid, note in notes.items()]
    assert [each.vmid for each in archives(tmp_path, "web", rows)] == [100]


def test_configuration_keeps_only_values_without_secrets(tmp_path):
    lines = [
        *(
            "#root%3A hunter1",
            "args: -object secret,data=hunter2",
            "cipassword: hunter3",
            "lxc.environment = A=hunter4",
        ),
        *("name: web", "tags: a;b", "hookscript: local:snippets/hook", "meta: ctime=5,uid=abc", "hostpci0: 01:00"),
        *("scsi0: lvm:vm-100-disk-0,size=2G", "scsi1: lvm:vm-100-disk-1,backup=0,size=8G", "ide2: none,media=cdrom"),
        *("#qmdump#map:scsi0:drive-scsi0:lvm:raw:", "[old]", "name: hunter5"),
    ]
    (tmp_path / "conf").write_text("\n".join(lines))
    found = config(tmp_path, f"cat {tmp_path}/conf")
    assert (found.name, found.tags, found.uid, found.values["args"]) == ("web", ("a", "b"), "abc", "")
    assert (found.size, found.excluded_disks) == (2 << 30, ("scsi1",))
    assert (found.needs.devices, found.needs.snippets) == (("hostpci0",), ("local:snippets/hook",))


def test_unreadable_configuration_gives_the_error(tmp_path):
    error = "ERROR: archive contains no configuration file"
    assert config(tmp_path, f"echo '{error}' >&2; exit 255").render("en") in error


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
