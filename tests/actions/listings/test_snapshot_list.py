"""`guests --snapshots`, and the snapshots in the report of a storage that is short of space."""

import subprocess

import pytest

from bot.app.factories.base import node_reader
from bot.cluster.pve.guests.snapshot_index import SnapshotIndex, ZfsSnapshots
from bot.core.action import CommandResult, ParseError, Severity
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.pve import GuestSnapshot
from bot.demo.cluster.model.state import Power
from tests.actions.guest.commands_helpers import STANDALONE
from tests.actions.listings.guest_details_helpers import changed, printing
from tests.actions.listings.guest_space_helpers import GIB, SpaceNodes, outdated_reader
from tests.actions.listings.snapshot_list_helpers import (
    FULL_THIN_POOL,
    INDEX,
    NOW,
    REPLICATED,
    SNAPSHOTS,
    STATE,
    ZFS,
    on_zfs,
)
from tests.support.in_process import run


def listed(result, *keys):
    rows = [tuple(snapshot[key] for key in keys) for snapshot in result.report.data["snapshots"]]
    return rows if len(keys) > 1 else [value for (value,) in rows]


def deletions(result):
    return [button.line.removesuffix(" --cluster lab") for button in result.report.buttons]


def in_index(vmid, *lines):
    """Return an edit that adds a snapshot to a VM on new01."""
    prefix = f"/etc/pve/nodes/new01/qemu-server/{vmid}.conf:"
    return INDEX, f"{prefix}[upgrade]\n", "".join(f"{prefix}{line}\n" for line in (*lines, "[upgrade]"))


def test_oldest_comes_first_and_age_is_no_fault():
    result = run(SpaceNodes(STATE), "guests --snapshots")
    assert (result.report.level, result.codes) == (Severity.GOOD, [])
    assert listed(result, "name") == ["old", "fresh-install", "before-split", "upgrade"]
    several, *single = deletions(result)
    assert several == "guest delsnapshot 111,121,133,110"
    assert single == [f"guest delsnapshot {each.vmid} {each.name}" for each in SNAPSHOTS]
    for line in ("status", "diagnose", "storage tank"):
        assert run(SpaceNodes(STATE), line).alarms == []


def test_only_zfs_gives_sizes():
    result = run(SpaceNodes(STATE), "guests --snapshots")
    assert [vmid for vmid, size in listed(result, "guest", "size_bytes") if size is not None] == [111, 133]


@pytest.mark.parametrize(
    ("edits", "marks"),
    [
        ((), {121: "any"}),
        ((("replication.cfg", "133-0", "999-0"),), {121: "any", 133: "live"}),
        ((in_index(110, "[setup]", "ide2: local:iso/a.iso,media=cdrom"),), {110: "any", 121: "any"}),
    ],
)
def test_obstacles_to_migration_are_marked(edits, marks):
    result = run(SpaceNodes(STATE, *edits, **on_zfs("")), "guests --snapshots")
    assert {vmid: mark for vmid, mark in listed(result, "guest", "blocks_migration") if mark} == marks


@pytest.mark.parametrize("vmid", [each.vmid for each in SNAPSHOTS])
def test_mark_agrees_with_migrate(vmid):
    (mark,) = listed(run(SpaceNodes(STATE), f"guests {vmid} --snapshots"), "blocks_migration")
    target = "new02" if vmid == 133 else "new03"
    codes = run(SpaceNodes(STATE), f"guest migrate {vmid} {target}").codes
    assert ("evacuate.local-snapshots" in codes) == bool(mark)


def test_single_host_has_no_marks():
    state = pmxcfs.write(STANDALONE, "pve01", snapshots=(GuestSnapshot(100, "old", NOW),))
    result = run(SpaceNodes(state), "guests --snapshots")
    assert (listed(result, "blocks_migration"), deletions(result)) == ([None], ["guest delsnapshot 100 old"])


@pytest.mark.parametrize(
    ("words", "vmids"),
    [
        ("--node new01", [111, 110]),
        ("--tag web", [110]),
        ("--pool shop --node new03", [133]),
        ("--state stopped", [121]),
        ("db", [133]),
        ("wiki", []),
        ("--tag none", []),
    ],
)
def test_filters_apply(words, vmids):
    assert listed(run(SpaceNodes(STATE), f"guests {words} --snapshots"), "guest") == vmids


@pytest.mark.parametrize("words", ["--sort cpu", "110 --graph"])
def test_other_views_are_refused(words):
    assert run(SpaceNodes(STATE), f"guests {words} --snapshots").refused


def test_offline_node_keeps_its_snapshots_without_buttons():
    result = run(SpaceNodes(STATE.with_power("new03", Power.OFF)), "guests --snapshots")
    assert (133, None) in listed(result, "guest", "size_bytes")
    assert result.alarms == ["listing.node-offline"]
    assert [line.split()[2] for line in deletions(result)] == ["111,121,110", "111", "121", "110"]


@pytest.mark.parametrize(
    ("state", "refused"),
    [
        (FULL_THIN_POOL, []),
        (changed(snapshots=SNAPSHOTS, locks=((121, "backup"),)), [121]),
        (STATE.with_power("new03", Power.OFF).with_power("new02", Power.OFF), [111, 121, 133, 110]),
    ],
)
def test_deletion_is_offered_where_it_is_accepted(state, refused):
    offered = deletions(run(SpaceNodes(state), "guests --snapshots"))
    for snapshot in SNAPSHOTS:
        line = f"guest delsnapshot {snapshot.vmid} {snapshot.name}"
        is_refused = run(SpaceNodes(state), line).refused
        assert (line not in offered) == is_refused == (snapshot.vmid in refused)


@pytest.mark.parametrize(
    ("edits", "answers", "name"),
    [
        ((in_index(110, "[half]", "snapstate: prepare"),), {}, "half"),
        ((), {"lvs": printing("  pve:data:twi-aotzF-:50.00:1.00\n")}, "fresh-install"),
        ((), on_zfs("new01", ("subvol-111-disk-0", "old", 1, 400)), "old"),  # its job has not run since a rollback
    ],
)
def test_no_button_for_a_deletion_that_would_fail(edits, answers, name):
    result = run(SpaceNodes(STATE, *edits, **answers), "guests --snapshots")
    assert name in listed(result, "name")
    assert name not in [line.split()[-1] for line in deletions(result)]


def test_full_pool_leads_to_the_deletion_of_its_snapshots():
    nodes = SpaceNodes(FULL_THIN_POOL)
    (command,) = {run(nodes, line).finding("storage.full").command for line in ("status", "diagnose", "storage")}
    result = run(nodes, command)
    assert (command, result.finding("storage.full").command) == ("storage local-lvm --node new02", "")
    assert listed(result, "name", "size_bytes") == [("fresh-install", None)]
    assert deletions(result) == ["guest delsnapshot 121 fresh-install"]


def test_full_zfs_pool_lists_the_largest_first():
    zfs = on_zfs(
        "new01",
        REPLICATED,
        ("subvol-111-disk-0", "old", 5, 400),
        ("vm-200-disk-0", "__replicate_200-0_1780000000__", 250, 230),
        ("vm-133-disk-0", "before-split", 20, 2),
        ("vm-133-disk-0", "__replicate_133-0_1780000000__", 9, 30),
        ("subvol-111-disk-0", "autosnap_1", 1, 9),
        ("subvol-111-disk-0", "autosnap_2", 1, 8),
        ("base-900-disk-0", "__base__", 0, 500),
    )
    result = run(SpaceNodes(STATE, percents={"new01/tank": 100}, **zfs), "storage tank")
    assert listed(result, "guest", "origin", "size_bytes", "count", "replica") == [
        (200, "removed-job", 250 * GIB, 1, False),
        (133, "guest", 20 * GIB, 1, True),
        (133, "replication", 9 * GIB, 1, False),
        (111, "guest", 5 * GIB, 1, False),
        (111, "other", 2 * GIB, 2, False),
    ]
    advice = result.finding("storage.leftover-snapshot").fix
    assert advice.values["commands"] == "zfs destroy tank/vm-200-disk-0@__replicate_200-0_1780000000__"
    assert "guest delsnapshot 111 old" in deletions(result)


def test_unread_jobs_mark_no_snapshot_as_left_over():
    answers = {"/etc/pve/replication.cfg": printing("", 1, "Input/output error"), **on_zfs("new01", REPLICATED)}
    result = run(SpaceNodes(STATE, **answers), "guests --snapshots")
    assert (result.codes, set(listed(result, "origin"))) == (["storage.jobs-not-read"], {"guest"})


def test_shared_storage_lists_the_snapshots_of_every_node():
    state = changed(snapshots=(*SNAPSHOTS, GuestSnapshot(131, "weekly", NOW)))
    result = run(SpaceNodes(state, percents={r"new0\d/nfs": 95}), "storage nfs --node new01")
    assert listed(result, "guest") == [110, 131]


def test_storages_on_one_pool_share_their_snapshots():
    second = (
        "storage.cfg",
        "lvmthin: local-lvm",
        "lvmthin: first\n\tthinpool data\n\tvgname pve\n\nlvmthin: local-lvm",
    )
    published = (".rrd", "new02/local:", "new02/first:")
    nodes = SpaceNodes(FULL_THIN_POOL, second, published, percents={"new02/first": 100})
    assert listed(run(nodes, "storage first --node new02"), "guest") == [121]


@pytest.mark.parametrize(("line", "storage"), [("storage tank", "new01/local-lvm"), ("storage local", "new01/local")])
def test_storage_with_room_or_without_guests_reads_no_snapshots(line, storage):
    nodes = SpaceNodes(STATE, percents={storage: 100})
    result = run(nodes, line)
    assert (nodes.count(INDEX), nodes.count(ZFS), "snapshots" in result.report.data) == (0, 0, False)


@pytest.mark.parametrize("line", ["guests --snapshots", "storage tank"])
def test_reader_runs_all_reads_and_an_older_one_is_named(line):
    nodes = SpaceNodes(STATE, percents={"new01/tank": 100})
    assert listed(run(nodes, line), "name")
    assert [call.argv for call in nodes.asked if not node_reader().command(call.argv, call.timeout_s)] == []
    nodes.answers = dict.fromkeys((INDEX, ZFS), outdated_reader)
    result = run(nodes, line)
    assert (result.report.data["snapshots"], "node.reader-outdated" in result.codes) == (None, True)


def test_hung_zfs_leaves_the_list_without_sizes():
    result = run(SpaceNodes(STATE, **{ZFS: printing("", 124)}), "guests --snapshots --node new01")
    assert (result.codes, listed(result, "size_bytes")) == (["storage.sizes-not-read"], [None, None])


def test_thousand_guests_give_a_short_report_without_further_reads():
    lines = []
    for vmid in range(1000, 2000):
        disk = f"scsi0: local-lvm:vm-{vmid}-disk-0,size=8G"
        sections = [line for number in range(3) for line in (f"[s{number}]", disk, f"snaptime: {NOW - vmid - number}")]
        lines += [f"/etc/pve/nodes/new02/qemu-server/{vmid}.conf:{line}\n" for line in (disk, *sections)]
    few, many = SpaceNodes(STATE), SpaceNodes(STATE, **on_zfs(""), **{INDEX: printing("".join(lines))})
    run(few, "guests --snapshots")
    result = run(many, "guests --snapshots")
    assert (len(listed(result, "name")), len(result.report.tables[0].rows), len(deletions(result))) == (3000, 12, 4)
    assert len(many.asked) == len(few.asked)


def test_index_prints_no_secret_and_skips_special_sections(tmp_path):
    path = tmp_path / "new01" / "qemu-server" / "100.conf"
    path.parent.mkdir(parents=True)
    path.write_text(
        "cipassword: hunter2\nname: web\nscsi0: a:vm-100-disk-0\nscsi1: b:vm-100-disk-0\n\n[PENDING]\nscsi2: c:8\n\n"
        "[special:cloudinit]\nname: web\n\n[s1]\n#hunter2\nscsi0: a:vm-100-disk-0\nsnaptime: 7\nvmstate: d:vm-100-state-s1\n"
    )
    printed = subprocess.run([*SnapshotIndex.ARGV[:-1], tmp_path], capture_output=True, text=True, check=True).stdout
    assert "hunter2" not in printed
    index = SnapshotIndex.parse(CommandResult("new01", 0, printed.replace(str(tmp_path), SnapshotIndex.ARGV[-1])))
    (snapshot,) = index.snapshots
    assert (snapshot.guest.name, snapshot.name, snapshot.taken_s, snapshot.has_ram) == ("web", "s1", 7, True)
    assert [disk.storage for disk in snapshot.disks] == ["a", "d"]


def test_unknown_zfs_output_is_an_error():
    with pytest.raises(ParseError):
        ZfsSnapshots.parse(CommandResult("new01", 0, "tank/vm-100-disk-0@a\t1.5G\tSun Jan 3\n"))
