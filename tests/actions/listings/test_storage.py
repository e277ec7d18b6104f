"""`storage`, on recordings of Proxmox VE 9.2 and on reported faults."""

import pytest

from bot.cluster.pve.pools import ZfsPools
from bot.cluster.pve.storage.storages import Storages
from bot.core.action import Severity
from tests.actions.listings.recorded import RECORDED, ask
from tests.field.player import play
from tests.real_pve.replay import replay


def test_agrees_with_pvesm():
    rows = (line.split() for line in RECORDED["pvesm status on pve03"].splitlines()[1:])
    # pvesm also calls a storage disabled that is restricted to other nodes.
    expected = [(id_, type_, state, int(kib) * 1024 or None) for id_, type_, state, kib, *_ in rows if id_ != "nas"]
    listed = ask("storage --node pve03").report.data["storages"]
    assert [(one["id"], one["type"], one["state"], one["total_bytes"]) for one in listed] == expected


def test_problems_come_first_and_shared_storage_once():
    result = ask("storage")
    assert result.alarms == ["storage.inactive", "storage.nearly-full"]
    names = [row[0].split()[0] for row in result.report.tables[0].rows]
    assert (names[:2], names[-1], names.count("shared"), names.count("local")) == (["usb", "small"], "old", 1, 3)


@pytest.mark.parametrize(
    ("words", "alarms"), [("small", ["storage.nearly-full"]), ("shared", []), ("old", []), ("--node pve01", [])]
)
def test_narrowing_also_narrows_the_problems(words, alarms):
    assert ask(f"storage {words}").alarms == alarms


def test_unknown_storage_lists_the_known_ones():
    assert "Storages: local, nas, old, shared, small, usb" in ask("storage nsa").text


def test_degraded_pool_concerns_each_of_its_storages():
    config = "zfspool: local\n\tpool tank/a\n\nzfspool: shared\n\tpool tank/b\n"
    changes = {Storages: config, ZfsPools: "/proc/spl/kstat/zfs/tank/state:DEGRADED\n"}
    result = ask("storage shared --node pve01", changes)
    assert result.alarms == ["storage.zfs-degraded"]
    assert [one["zfs_health"] for one in result.report.data["storages"]] == ["DEGRADED"]


def test_dead_node_leaves_shared_storage_active():
    result = replay("node-off-30s", "storage")
    states = [(one["id"], one["state"]) for one in result.report.data["storages"]]
    assert (states.count(("local", "unknown")), states.count(("shared", "active"))) == (1, 1)
    assert result.alarms == ["listing.node-offline"]


@pytest.mark.parametrize("case", ["thin-pool-full", "shared-storage-inactive", "pool-not-imported"])
def test_reports_what_diagnose_reports(case):
    expected = [code for code in play(case).alarms if code.startswith("storage.")]
    assert play(case, "storage").alarms == expected != []


def test_healthy_control():
    assert play("0-control", "storage").report.level is Severity.GOOD
