"""One verdict on room decides the buttons, the routine status, the refusals and the guards of snapshots."""

from dataclasses import replace
from functools import partial

import pytest

from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.storage.storages import Storages
from bot.core.action import Severity
from bot.demo.cluster.model import thin_pools
from bot.demo.cluster.model.guests import GuestSpec
from tests.actions.guest import rollback_cases as cases
from tests.actions.guest.helpers import FAILED, add_tasks
from tests.actions.guest.rollback_cases import DELETE, ROLLBACK
from tests.actions.guest.snapshots_helpers import cluster, edit_answers, edit_snapshots, findings, is_routine
from tests.actions.guest.storage_node import GIB, StorageNode
from tests.actions.patch_day.harness import rendered

NO_ROOM, TIGHT = "guest.snapshot-no-space", "guest.snapshot-crowds-storage"
CANNOT_DELETE = "guest.delsnapshot-cannot-write"


@pytest.fixture
def node(tmp_path, monkeypatch):
    return partial(StorageNode, tmp_path, monkeypatch)


def leave_free(day, gib):
    """Of the thin pool's 96 GiB, 2.9 are its reserve."""
    day.cluster.change(lambda state: thin_pools.with_free(state, "pve01", int(gib * GIB)))


def offers(day, vmid):
    buttons = day.ask(f"guests {vmid}").report.buttons
    return {button.line.split()[1] for button in buttons} & {"snapshot", "rollback", "delsnapshot"}


def listed_deletions(day):
    """Return the snapshots that have a button of their own. The form for several names none."""
    lines = [button.line.partition(" --cluster")[0].split() for button in day.ask("guests --snapshots").report.buttons]
    return [name for words in lines if words[:2] == ["guest", "delsnapshot"] for name in words[3:]]


@pytest.mark.parametrize(("free_gib", "has_room", "routine"), [(40, True, True), (8, True, False), (2, False, False)])
def test_button_routine_status_refusal_and_guard_agree(free_gib, has_room, routine):
    day = cluster("guest snapshot web first")
    lines = ("guest snapshot web second", ROLLBACK)
    steps = [day.plan(line).steps[0] for line in lines]
    leave_free(day, free_gib)
    assert offers(day, 100) == ({"snapshot", "rollback", "delsnapshot"} if has_room else {"delsnapshot"})
    assert is_routine(day.plan(f"{lines[0]} --accept space")) is routine
    assert [day.ask(line).blocked for line in (*lines, DELETE)] == [not has_room, not has_room, False]
    assert [day.run_step(step) for step in steps] == [has_room, has_room]


@pytest.mark.parametrize("line", ["guest snapshot web second", "guest snapshot web,cold second", ROLLBACK])
def test_accepted_shortage_passes_the_guard(line):
    day = cluster("guest snapshot web first")
    leave_free(day, 2)
    assert day.run(f"{line} --accept space").level is Severity.GOOD


def test_list_states_a_shortage_once():
    day = cluster()
    leave_free(day, 2)
    assert day.blockers("guest snapshot web,cold") == [NO_ROOM]


def test_saved_ram_counts():
    day = cluster()
    leave_free(day, 4)
    assert TIGHT in findings(day.plan("guest snapshot web"))
    assert day.blockers("guest snapshot web --ram") == [NO_ROOM]


def restrict_content(monkeypatch, **contents):
    parse = Storages.parse

    def parse_restricted(output):
        storages = dict(parse(output).by_id)
        for id_, content in contents.items():
            storages[id_] = replace(storages[id_], options={**storages[id_].options, "content": content})
        return Storages(storages)

    monkeypatch.setattr(Storages, "parse", parse_restricted)


@pytest.mark.parametrize(
    ("content", "goes_to_local"), [("vm-vol,ct-vol", True), ("vm-vol,vm-state", False), ("images,vm-vol", False)]
)
def test_ram_is_saved_on_local_if_the_disks_storage_takes_no_state(monkeypatch, content, goes_to_local):
    restrict_content(monkeypatch, **{"local-lvm": content})
    edit_answers(monkeypatch, StorageSpace.ARGV, "end\n", f"pool local /dev/root {96 * GIB} {3 * GIB}\nend\n")
    day = cluster()
    assert day.ask("guest snapshot web --ram").blocked is goes_to_local
    assert day.plan("guest snapshot web")


def test_ram_needs_a_storage_that_takes_it(monkeypatch):
    restrict_content(monkeypatch, **{"local-lvm": "vm-vol", "local": "iso,vm-vol"})
    assert cluster().blockers("guest snapshot web --ram") == ["guest.snapshot-no-state-storage"]


def test_list_adds_up_its_space(monkeypatch):
    edit_answers(monkeypatch, GuestSnapshots.argv(105), "tank:", "local-lvm:")
    day = cluster()
    leave_free(day, 16)
    assert TIGHT not in findings(day.plan("guest snapshot web --ram"))
    assert TIGHT in findings(day.plan("guest snapshot web,zvol --ram"))
    leave_free(day, 9)
    assert day.plan("guest snapshot web --ram")
    assert day.blockers("guest snapshot web,zvol --ram") == [NO_ROOM]


@pytest.mark.parametrize(("free_gib", "is_refused"), [(31, True), (32, False)])
def test_thick_lvm_needs_room_for_a_whole_disk(monkeypatch, free_gib, is_refused):
    edit_answers(monkeypatch, Storages.ARGV, "lvmthin: local-lvm", "lvm: local-lvm\n\tsnapshot-as-volume-chain 1")
    edit_answers(monkeypatch, GuestSnapshots.argv(101), "disk-0", "disk-0.qcow2")
    day = cluster()
    leave_free(day, free_gib)
    assert day.ask("guest snapshot cold").blocked is is_refused


def test_reservation_of_a_thick_zvol_is_only_an_upper_bound(monkeypatch):
    edit_answers(monkeypatch, Storages.ARGV, "\tsparse\n", "")
    edit_answers(monkeypatch, StorageSpace.ARGV, f"tank {2048 * GIB} {1536 * GIB}", f"tank {100 * GIB} {30 * GIB}")
    assert TIGHT in findings(cluster().plan("guest snapshot zvol"))
    assert is_routine(cluster().plan("guest snapshot dns"))


def test_full_zfs_pool_allows_what_frees_space(monkeypatch):
    day = cluster("guest snapshot zvol first")
    edit_answers(monkeypatch, StorageSpace.ARGV, f"tank {2048 * GIB} {1536 * GIB}", f"tank {100 * GIB} 0")
    assert offers(day, 105) == {"rollback", "delsnapshot"}
    assert day.blockers("guest snapshot zvol") == [NO_ROOM]
    assert day.plan("guest rollback zvol first")
    assert day.plan("guest delsnapshot zvol first")


@pytest.mark.parametrize("line", ["guest snapshot web second --ram", "guest snapshot web,dns second", ROLLBACK])
def test_pool_that_fills_meanwhile_fails_the_run_and_names_the_guest(line):
    day = cluster("guest snapshot web first")
    plan = day.plan(line)
    assert all(map(day.run_step, plan.steps))
    leave_free(day, 0)
    report = rendered(day.processor.reporter.final_report(plan, None))
    assert report.level is Severity.BAD
    assert "VM 100 web cannot write" in report.headline.render("en")


SECOND = "[second]\nscsi0: {}\nsnaptime: 1900000000"
TWO_IN_IMAGE = replace(cases.QCOW2, saved=SECOND.format(cases.QCOW2.volume))


@pytest.mark.parametrize(
    ("setup", "needs_room"),
    [
        (cases.QCOW2, False),
        (replace(cases.QCOW2, saved=SECOND.format("local:100/vm-100-disk-7.qcow2")), False),
        (TWO_IN_IMAGE, True),
        (cases.CHAIN, True),
        (cases.BTRFS, False),
    ],
)
def test_deletion_on_a_full_file_system(node, setup, needs_room):
    day = node(setup)
    step = day.plan(DELETE).steps[0]
    day.install(cases.NO_SPACE)
    assert (CANNOT_DELETE in day.findings(DELETE)) is needs_room
    accepted = day.plan(f"{DELETE} --accept space").steps[0]
    assert day.run_step(step) is not needs_room
    assert not needs_room or day.run_step(accepted)


@pytest.mark.parametrize(
    ("names", "free", "is_offered"),
    [(["first"], 0, True), (["first", "second"], 0, False), (["first", "second"], GIB, True)],
)
def test_qcow2_deletion_is_offered_where_it_is_accepted(monkeypatch, names, free, is_offered):
    volume = GuestSpec.volume.fget
    monkeypatch.setattr(GuestSpec, "volume", property(lambda guest: volume(guest).replace(".raw", ".qcow2")))
    day = cluster(*(f"guest snapshot raw {name}" for name in names))
    day.change(storage_free=(("nfs", free),))
    assert ("delsnapshot" in offers(day, 103)) is is_offered
    assert listed_deletions(day) == (names if is_offered else [])
    assert ("storage.deletion-needs-room" in findings(day.ask("storage nfs").report)) is not is_offered
    assert day.ask("guest delsnapshot raw first").blocked is not is_offered


def test_no_button_deletes_what_may_be_the_only_copy(monkeypatch):
    day = cluster("guest snapshot cold first")
    edit_snapshots(day, taken_s=1000)
    add_tasks(monkeypatch, 101, [FAILED])
    assert (offers(day, 101), listed_deletions(day)) == ({"snapshot", "rollback"}, [])


@pytest.mark.parametrize(("name", "vmid", "is_offered"), [("web", 100, False), ("cold", 101, True)])
def test_no_button_deletes_the_top_of_a_running_tpms_chain(monkeypatch, name, vmid, is_offered):
    day = cluster(f"guest snapshot {name} first")
    config = GuestSpec.config.fget
    tpm = "tpmstate0: nfs:100/vm-100-disk-1.qcow2,size=4M"
    monkeypatch.setattr(GuestSpec, "config", property(lambda guest: (*config(guest), tpm)))
    edit_answers(monkeypatch, Storages.ARGV, "nfs: nfs\n", "nfs: nfs\n\tsnapshot-as-volume-chain 1\n")
    assert ("delsnapshot" in offers(day, vmid), bool(listed_deletions(day))) == (is_offered, is_offered)
