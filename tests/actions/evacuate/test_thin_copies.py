"""An offline copy to a full thin pool succeeds and loses the disk, so the bot measures before it and checks after it."""

import re
import time
from dataclasses import replace

import pytest

from bot.cluster.operations.failed_moves import explain
from bot.cluster.operations.thin_copies import HEALTH_NAME, ROOM_NAME
from bot.cluster.pve.task_history import TaskHistory
from bot.core.action import NOT_YET, CommandResult, PerNode, Severity
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import GuestSpec
from tests.actions.evacuate.helpers import FakeGuest, args, build_plan, check, failure_report, gather_facts
from tests.actions.patch_day.harness import PLAIN, PatchDay, codes
from tests.actions.patch_day.test_guest_outcomes import guest
from tests.support.rollout_harness import three_nodes
from tests.support.script_sandbox import Sandbox
from tests.support.simulated_nodes import SimulatedNodes

FILES = {"storages": "lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n"}
DISK = "local-lvm:vm-100-disk-0,size=8G"
CONTAINER = FakeGuest(100, "lxc", config=f"rootfs: {DISK}")
ARRIVED = replace(CONTAINER, runs=False, node="pve02")
LIVE_VM = FakeGuest(100, config=f"scsi0: {DISK}")
MIB = 2**20
# As LVM 2.03.31 prints them. An inactive volume has no percentage.
POOL = "  data          671088640 22.81 \n"
ACTIVE = "  vm-100-disk-0  67108864 21.88 \n"
INACTIVE = "  vm-100-disk-0  67108864       \n"
STATUS = '{"active":1,"avail":%d,"content":"images,rootdir","enabled":1,"shared":0,"total":671088640,"type":"lvmthin"}'


def steps_of(guest):
    return build_plan(gather_facts(guest, files=FILES)).steps


def names(steps):
    return [step.argv[3] if step.argv[0] == "sh" else step.argv[0] for step in steps]


@pytest.mark.parametrize(
    ("guest", "expected"),
    [
        (CONTAINER, [ROOM_NAME, "pct", HEALTH_NAME]),
        (FakeGuest(100, runs=False, config=f"scsi0: {DISK}"), [ROOM_NAME, "qm", HEALTH_NAME]),
        (FakeGuest(100, config=f"unused0: {DISK}"), [ROOM_NAME, "qm", HEALTH_NAME]),
        (LIVE_VM, ["qm"]),
    ],
)
def test_offline_copies_are_checked(guest, expected):
    assert names(steps_of(guest)) == expected


@pytest.mark.integration
def test_a_drain_checks_both_ways():
    state = three_nodes()
    container = GuestSpec(201, "lxc", "proxy", "pve02", storage="local-lvm")
    day = PatchDay(replace(state, layout=replace(state.layout, guests=(container,))))
    steps = [step for step in day.plan("reboot pve02").steps if {ROOM_NAME, HEALTH_NAME} & {*step.argv}]
    assert names(steps) == [ROOM_NAME, HEALTH_NAME] * 2
    away = steps[1].on
    assert [step.on for step in steps] == ["pve02", away, away, "pve02"]


@pytest.mark.parametrize(
    ("volumes", "free_mib", "exit_code"),
    [
        (POOL + ACTIVE, 20, 0),
        (POOL + ACTIVE, 14, 1),
        (POOL + ACTIVE + ACTIVE, 20, 1),
        (POOL + ACTIVE.replace(".", ","), 14, 1),
        (POOL + INACTIVE, 60, 1),
        (POOL + INACTIVE, 70, 0),
        (POOL.replace("22.81", "2.00") + INACTIVE, 20, 0),
    ],
)
def test_the_allocated_data_must_fit(tmp_path, volumes, free_mib, exit_code):
    programs = {"lvs": "cat volumes", "pvesh": f"echo '{STATUS % (free_mib * MIB)}'"}
    result = Sandbox(tmp_path, {"/volumes": volumes}, programs).run(steps_of(CONTAINER)[0].argv)
    assert result.exit == exit_code
    assert ("lvchange -ay pve/vm-100-disk-0" in result.stdout) == (exit_code == 1 and INACTIVE in volumes)


@pytest.mark.parametrize("failing", ["lvs", "pvesh"])
def test_an_unmeasured_pool_does_not_pass(tmp_path, failing):
    programs = {"lvs": "cat volumes", "pvesh": f"echo '{STATUS % (500 * MIB)}'", failing: "exit 5"}
    assert Sandbox(tmp_path, {"/volumes": POOL + ACTIVE}, programs).run(steps_of(CONTAINER)[0].argv).exit == NOT_YET


@pytest.mark.parametrize(
    ("state", "exit_code"),
    [("22.81", 0), ("100.00", 1), ("100.00 out_of_data", 1), ("40.10 metadata_read_only", 1), ("failed", 1)],
)
def test_a_pool_that_has_filled_ends_the_run(tmp_path, state, exit_code):
    assert Sandbox(tmp_path, {}, {"lvs": f"echo '  {state} '"}).run(steps_of(CONTAINER)[-1].argv).exit == exit_code


def failed_migration(guest):
    """Return the tasks of pve01 after a migration that has just failed."""
    now = int(time.time())
    kind = "vzmigrate" if guest.kind == "lxc" else "qmigrate"
    task = f"UPID:pve01:00000001:00000002:{now - 90:08X}:{kind}:100:root@pam: {now - 1:08X} migration problems\n"
    return CommandResult("pve01", 0, task, sent_at_us=now * 10**6)


def failure_findings(guest, offline=(), **more):
    history = TaskHistory.parse(failed_migration(guest))
    model = gather_facts(guest, files=FILES, **more).of(args()).model
    online = {node: room for node, room in model.resources.nodes.items() if node not in offline}
    model = replace(model, resources=replace(model.resources, nodes=online))
    return {finding.code: finding for finding in explain(model, PerNode({"pve01": history}, {}), [100])}


@pytest.mark.parametrize(("free_gib", "is_damaged"), [(0, True), (1, False)])
def test_an_arrival_on_a_full_pool_is_reported_as_damage(free_gib, is_damaged):
    finding = failure_findings(ARRIVED, free_gib=free_gib, used_gib=10).get("guest.copied-to-full-pool")
    assert bool(finding and finding.level is Severity.BAD) == is_damaged


def advice_of(report):
    return " ".join(finding.fix.render("en") for finding in report.findings if finding.fix)


@pytest.mark.parametrize(("free_gib", "is_damaged"), [(0, True), (1, False)])
def test_evacuate_advises_no_start_on_damaged_disks(free_gib, is_damaged):
    """A container's start is part of its migration, which fails if the copied file system does not mount."""
    before = gather_facts(CONTAINER, files=FILES)
    after = gather_facts(ARRIVED, files=FILES, free_gib=free_gib, used_gib=10)
    histories = PerNode({"pve01": TaskHistory.parse(failed_migration(CONTAINER))}, {})
    after = replace(after, approved=build_plan(before).preconditions, task_history=histories)

    advice = advice_of(failure_report(before, after, 1))

    assert ("backups 100" in advice, "guest start 100" in advice) == (is_damaged, not is_damaged)


def list_failed_migration(monkeypatch):
    """The simulator records no task for a migration."""
    answer = SimulatedNodes._answer

    def with_failed_task(nodes, call):
        is_history = (call.node, call.argv) == ("pve01", TaskHistory.ARGV)
        return failed_migration(CONTAINER) if is_history else answer(nodes, call)

    monkeypatch.setattr(SimulatedNodes, "_answer", with_failed_task)


@pytest.mark.integration
@pytest.mark.parametrize("is_damaged", [True, False])
def test_guest_migrate_advises_no_start_on_damaged_disks(monkeypatch, is_damaged):
    container = GuestSpec(100, "lxc", "proxy", "pve01", storage="local-lvm")
    day = PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, guests=(container,))))
    plan = day.plan("guest migrate 100 pve02")
    assert all(map(day.run_step, plan.steps[:2]))
    day.cluster.change(lambda state: pmxcfs.write(state, "pve02", power=((100, False),)))
    day.change(full_pools=frozenset(["pve02"] if is_damaged else []))
    list_failed_migration(monkeypatch)

    advice = advice_of(day.processor.failure_report(plan, None, 1))

    assert ("backups 100" in advice, "guest start 100" in advice) == (is_damaged, not is_damaged)


@pytest.mark.integration
def test_reboot_advises_a_return_that_leaves_a_damaged_guest_stopped(monkeypatch):
    container = GuestSpec(100, "lxc", "proxy", "pve01", storage="local-lvm")
    day = PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, guests=(container,))))
    day.change(unstartable=frozenset({(100, "pve02"), (100, "pve03")}))
    plan = day.plan("reboot pve01")
    failed_step = next(number for number, step in enumerate(plan.steps) if not day.run_step(step))
    day.change(full_pools=frozenset({"pve02", "pve03"}), unstartable=frozenset())
    list_failed_migration(monkeypatch)

    failure = day.processor.failure_report(plan, None, failed_step)
    refusal = day.ask("reboot pve01").report

    next_steps = " ".join(text.render("en") for text in failure.next)
    for advice in (f"{advice_of(failure)} {next_steps}", advice_of(refusal)):
        assert "backups 100" in advice
        assert re.findall(r"/pve-cluster (return \w+(?: --skip \d+)?)", advice) == ["return pve01 --skip 100"]
    assert "guest.copied-to-full-pool" in codes(day.plan("return pve01"))
    day.run("return pve01 --skip 100")
    assert not guest(day, 100)[1]


def test_a_guest_that_stayed_on_a_full_pool_is_not_called_damaged():
    assert "guest.copied-to-full-pool" not in failure_findings(CONTAINER, free_gib=0, used_gib=10)


def test_a_dead_target_keeps_its_copies():
    assert "guest.copies-may-remain" not in failure_findings(LIVE_VM)
    assert "guest.copies-may-remain" in failure_findings(LIVE_VM, offline={"pve02"})


@pytest.mark.parametrize(
    ("guest", "inflates"),
    [(LIVE_VM, True), (FakeGuest(100, config=f"scsi0: {DISK},discard=on"), False), (CONTAINER, False)],
)
def test_the_card_names_disks_that_inflate(guest, inflates):
    codes = [finding.code for finding in check(gather_facts(guest, files=FILES))]
    assert ("evacuate.disks-inflate" in codes) == inflates
