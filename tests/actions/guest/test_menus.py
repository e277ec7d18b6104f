"""The snapshots, targets and storages that the forms of `guest` offer."""

import pytest

from bot.actions.guest.snapshots.selection import SnapshotSelection
from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.commands.syntax.parser import Command
from bot.core.guest_selector import GuestList
from bot.core.i18n import UserError
from bot.core.overrides import AcceptedRisks
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from tests.actions.guest.snapshots_helpers import STORAGES, cluster, edit_answers, edit_snapshots
from tests.actions.patch_day.harness import NODES, PatchDay


def menu(day, name, guest, **more):
    processor = day.processor
    action = processor.actions["guest"]
    subcommand = next(subcommand for subcommand in action.subcommands if subcommand.name == name)
    begun = Command(action, subcommand, {"guest": GuestList(guest), **more})
    (menu,) = processor.load_menus(subcommand.menu, begun, next(iter(processor.clusters))).values()
    return menu


def hint(offered):
    return offered.hint.render("en") if offered.hint else ""


def test_snapshots_are_listed_newest_first_with_their_age():
    day = cluster("guest snapshot web first", "guest snapshot web second")
    labels = menu(day, "rollback", "web").labels
    assert [label.render("en") for label in labels.values()] == ["second · 0 min ago", "first · 0 min ago"]


def test_zfs_offers_only_its_newest_snapshot_for_a_rollback_but_all_for_deletion():
    day = cluster("guest snapshot dns first")
    edit_snapshots(day, taken_s=1_700_000_000)
    day.run("guest snapshot dns second")
    offered = menu(day, "rollback", "dns")
    assert [*offered.labels] == ["second"]
    assert "only to the newest" in hint(offered)
    assert {*menu(day, "delsnapshot", "dns").labels} == {"first", "second"}


def test_deletion_offers_the_snapshots_of_every_guest_and_selects_those_typed():
    day = cluster("guest snapshot web,dns first", "guest snapshot dns second")
    offered = menu(day, "delsnapshot", "web,cold,dns", snapshot=SnapshotSelection("first,web/second"))
    assert {*offered.labels} == {"100/first", "102/first", "102/second"}
    assert offered.labels["102/second"].render("en") == "102 dns · second · 0 min ago"
    assert offered.selected == ("100/first", "102/first")
    assert hint(offered) == "Not found: web/second\nVM 101 cold has no snapshots"


def test_an_incomplete_snapshot_is_named_instead_of_offered(monkeypatch):
    day = cluster("guest snapshot web first")
    edit_answers(monkeypatch, GuestSnapshots.argv(100), "snaptime:", "snapstate: prepare\nsnaptime:")
    offered = menu(day, "rollback", "web")
    assert (offered.labels, hint(offered)) == ({}, "Snapshot first is incomplete")


@pytest.mark.parametrize("name", ["rollback", "delsnapshot"])
def test_no_snapshots_differs_from_unknown_snapshots(name):
    day = cluster()
    assert hint(menu(day, name, "web")) == "VM 100 web has no snapshots"
    day.cluster.power("pve01", Power.OFF)
    with pytest.raises(UserError, match="pve01"):
        menu(day, name, "web")


@pytest.mark.parametrize("guests", ["raw", "raw,cold"])
def test_targets_leave_out_the_source_and_a_dead_node(guests):
    day = cluster()
    day.cluster.power("pve03", Power.OFF)
    offered = menu(day, "migrate", guests)
    assert [*offered.labels] == ["pve02"]
    assert "pve03" in hint(offered)
    assert day.plan(f"guest migrate {guests} pve02").steps


def test_a_guest_that_cannot_migrate_gives_its_reason_once():
    offered = menu(cluster("guest snapshot web first"), "migrate", "web")
    assert offered.labels == {}
    assert hint(offered).count("snapshot") >= 1
    assert len(hint(offered).splitlines()) == 1


def test_a_full_target_is_offered_only_with_its_risk():
    residents = tuple(GuestSpec(200 + number, "qemu", f"busy{number}", "pve02") for number in range(30))
    guests = (GuestSpec(100, "qemu", "web", "pve01", storage="nfs"), *residents)
    day = PatchDay(
        ClusterState(Layout(nodes=NODES, has_qdevice=False, guests=guests, files=(("storage.cfg", STORAGES),)))
    )
    assert [*menu(day, "migrate", "web").labels] == ["pve03"]
    assert [*menu(day, "migrate", "web", accept=AcceptedRisks("memory")).labels] == ["pve02", "pve03"]


def test_only_storages_that_hold_backups_are_offered():
    (label,) = menu(cluster(), "backup", "web,dns").labels.values()
    assert label.render("en").startswith("local · ")
    assert label.render("en").endswith(" free")


def test_a_dead_node_is_the_cause_of_missing_storages():
    day = cluster()
    day.cluster.power("pve01", Power.OFF)
    with pytest.raises(UserError, match="pve01"):
        menu(day, "backup", "web")


def test_a_storage_without_room_is_offered_only_with_its_risk():
    day = cluster()
    day.change(storage_free=(("local", 0),))
    offered = menu(day, "backup", "web")
    assert (offered.labels, "reserve" in hint(offered)) == ({}, True)
    assert [*menu(day, "backup", "web", accept=AcceptedRisks("space")).labels] == ["local"]
