"""A rollout's next node continues through an ordinary night, waits for other work, and halts on anything unapproved."""

import json
import re
import time
from dataclasses import replace
from functools import cache

import pytest

from bot.approvals.staleness import stale_reason
from bot.cluster.host.clock import Clock
from bot.cluster.host.root_disk import RootDisk
from bot.cluster.operations.reboot import phases
from bot.cluster.packages.dpkg import DpkgState
from bot.cluster.packages.transaction import PackageChange, PinnedUpgrade
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.resources import Resources
from bot.cluster.pveceph.shutdown import CephNode
from bot.commands.verdicts import Halt, Ready, Skip, Wait
from bot.core.action import NOT_YET, NodeUnreachableError, Severity
from bot.core.i18n import verbatim
from bot.core.plan import Host
from bot.core.scope_check import plan_violations
from bot.demo.cluster.model.defects import DEMO
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.packages import NEW_KERNEL, PVE, published_updates
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.program import ProcessOutput
from bot.demo.cluster.simulated import pve_prod
from tests.actions.patch_day.guest_outcomes_helpers import guest, rewrite, set_running
from tests.actions.patch_day.harness import NODES, PLAIN, PatchDay, codes, rendered, stop_at, with_ha_and_ceph
from tests.actions.patch_day.rollout_children_helpers import Night, outcome

pytestmark = pytest.mark.integration
NEWER = (PackageChange("qemu-server", "9.1.3", "9.1.5"), PackageChange("tzdata", "2026a-1", "2026b-1"))
BACKUP = ("pve03", "vzdump", "")
DAY_S = 86_400


@cache
def _approved():
    return Night()


@cache
def _after_canary():
    night = _approved().copy()
    return night, night.run(0)


@pytest.fixture
def night():
    return _approved().copy()


@pytest.fixture
def soaking():
    night, child = _after_canary()
    night = night.copy()
    boot_id = night.boot_id("pve01")
    night.soak = lambda: outcome(night.day.processor.replanner.check_soak(child, boot_id))
    return night


def test_every_node_gets_the_approved_versions_although_newer_ones_appear():
    night = Night(with_ha_and_ceph())
    day, initial = night.day, night.day.service_state()
    for position, node in enumerate(NODES):
        plan = night.run(position)
        report = rendered(day.processor.reporter.final_report(plan, None))
        assert (report.level, report.commands, report.data["next"]) == (Severity.GOOD, (), None)
        assert ("rollout.newer-packages" in codes(plan) & codes(report)) == (position > 0)
        for each in NODES:
            day.change_packages(each, newer=NEWER)
        assert outcome(day.processor.replanner.check_soak(plan, night.boot_id(node))) is None
        packages = day.cluster.situation.packages_of(node)
        assert (packages.running, packages.installed_newer) == (NEW_KERNEL, frozenset())
    assert day.service_state() == initial


def test_a_child_is_replanned_and_reported_with_the_approved_versions(night):
    plan = night.ready()
    night.day.change_packages("pve01", newer=NEWER)
    assert stale_reason(plan, night.day.processor.replanner.replan(plan, night.requirements).plan) is None
    night.day.change_packages("pve01", withdrawn=frozenset({"qemu-server=9.1.4"}))
    assert stale_reason(plan, night.day.processor.replanner.replan(plan, night.requirements).plan)
    report = rendered(night.day.processor.reporter.failure_report(plan, None, 0))
    assert codes(report) == {"request.ended-at-step", "reboot.not-happened", "packages.none-applied"}


def resize(night):
    def edit(_node, text):
        return json.dumps([row | {"maxmem": 2**33} if row.get("vmid") == 100 else row for row in json.loads(text)])

    rewrite(night.day, Resources.ARGV, edit)


@pytest.mark.parametrize(
    "event",
    [
        pytest.param(lambda night: night.add_guest(GuestSpec(150, "qemu", "new", "pve01", storage=NFS)), id="new VM"),
        pytest.param(lambda night: night.add_guest(GuestSpec(150, "lxc", "new", "pve01", runs=False)), id="stopped CT"),
        pytest.param(resize, id="resized VM"),
        pytest.param(lambda night: night.write(homes=((200, "pve01"), (100, "pve03"))), id="moved VMs"),
        pytest.param(lambda night: night.write(homes=((202, "pve01"),)), id="moved approved container"),
        pytest.param(lambda night: night.schedule_backup(2700), id="backup soon"),
        pytest.param(lambda night: night.schedule_backup(60, "*/5"), id="frequent backup"),
        pytest.param(lambda night: night.day.change(tasks=(("pve01", "aptupdate", ""),)), id="harmless refresh"),
    ],
)
def test_an_ordinary_night_continues(night, event):
    event(night)
    assert night.ready().steps
    assert night.recheck() is None


def withdraw(night, node="pve03"):
    night.day.change_packages(node, newer=NEWER, withdrawn=frozenset({"qemu-server=9.1.4"}))


def change_dependencies(night):
    night.day.change_packages("pve01", newer=NEWER)
    text = "1 upgraded, 0 newly installed, 0 to remove\nInst libnew (1.0 stable [amd64])\n"
    night.answer(PinnedUpgrade.PREFIX, ProcessOutput(text))


def change_host_key(night):
    [cluster] = night.day.processor.clusters.values()
    cluster.executor.host = lambda node: Host(f"root@{node}:22", "SHA256:other")


def refuse(night, node, code=""):
    [cluster] = night.day.processor.clusters.values()
    answer, error = cluster.nodes._answer, NodeUnreachableError(verbatim("no connection").with_code(code))
    cluster.nodes._answer = lambda call: error if call.node == node else answer(call)


HALTS = {
    "scope.restarted": lambda night: night.add_guest(GuestSpec(150, "lxc", "new", "pve01")),
    "scope.copied": lambda night: night.add_guest(GuestSpec(150, "qemu", "new", "pve01", storage="local-lvm")),
    "guests.start-at-boot": lambda night: night.add_guest(GuestSpec(150, "qemu", "a", "pve01", False, onboot=True)),
    "rollout.versions-unavailable": withdraw,
    "scope.packages": change_dependencies,
    "packages.refresh-failed": lambda night: night.day.change_packages("pve01", refresh_failed_s=time.time() + 5),
    "packages.unfinished": lambda night: night.day.change_packages("pve02", unfinished=frozenset({"openssl"})),
    "scope.rebooted": lambda night: night.reboot("pve03"),
    "scope.host-changed": change_host_key,
    "ssh.host-key-changed": lambda night: refuse(night, "pve03", "ssh.host-key-changed"),
    "scope.cluster-changed": lambda night: night.day.change(power=(("pve03", Power.OFF),)),
    "scope.planner-changed": lambda night: setattr(
        night, "parent", replace(night.parent, scope=replace(night.parent.scope, planner_version=0))
    ),
}


@pytest.mark.parametrize("code", HALTS)
def test_a_change_outside_the_scope_halts_and_the_recheck_tells(night, code):
    HALTS[code](night)
    assert outcome(night.verdict()) == (Halt, code)
    assert night.recheck() == (Halt, code)


def test_a_partial_update_halts(night):
    night.day.change_packages("pve02", updated=frozenset({"openssl"}))
    assert outcome(night.verdict()) == (Halt, "scope.packages")


def test_an_accepted_warning_about_another_guest_halts():
    guests = (*PLAIN.layout.all_guests.values(), GuestSpec(150, "qemu", "a", "pve01", runs=False, onboot=True))
    night = Night(PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, guests=guests))))
    assert "guests.start-at-boot" in codes(night.ready())
    night.add_guest(GuestSpec(151, "qemu", "b", "pve01", runs=False, onboot=True))
    assert outcome(night.verdict()) == (Halt, "guests.start-at-boot")


def test_a_failing_mirror_fails_before_the_drain(night):
    night.day.change_packages("pve01", is_mirror_down=True)
    assert next(step for step in night.ready().steps if not night.day.run_step(step)).phase.en == phases.PREPARE.en


def test_the_recheck_looks_at_the_guests_of_later_nodes(night):
    night.add_guest(GuestSpec(350, "lxc", "new", "pve03"))
    night.day.change(tasks=(BACKUP,))
    assert night.recheck() == (Halt, "scope.restarted")


def refresh(night):
    withdraw(night)
    night.day.change(tasks=(("pve03", "aptupdate", ""),))


def hold_apt_lock(night):
    rewrite(night.day, DpkgState.ARGV, lambda _node, text: text.replace("@running\n", "@running\n/var/lib/dpkg/lock"))


WAITS = {
    "reboot.tasks-running": lambda night: night.day.change(tasks=(BACKUP,)),
    "rollout.backup-due": lambda night: night.schedule_backup(120),
    "rollout.lists-refreshing": refresh,
    "packages.dpkg-running": hold_apt_lock,
}


@pytest.mark.parametrize("code", WAITS)
def test_other_work_is_awaited_and_does_not_fail_the_recheck(night, code):
    WAITS[code](night)
    assert outcome(night.verdict()) == (Wait, code)
    assert night.recheck() is None


@pytest.mark.parametrize(
    ("schedule", "in_s", "waits"),
    [
        *(("02:00", DAY_S - 2, True), ("02:00", DAY_S - 180, False), ("sat 02:00", 7 * DAY_S - 2, True)),
        *(("2,14:00", DAY_S // 2 - 2, True), ("02:00", DAY_S // 2 - 2, False), ("2:0,30", 600, True)),
        *(("*:0,30", 600, False), ("*:00,15,30,45", 60, False), ("*/30", 600, False), ("hourly", 600, True)),
    ],
)
def test_a_backup_is_awaited_until_its_task_can_have_appeared_unless_it_is_always_due(night, schedule, in_s, waits):
    night.schedule_backup(in_s, schedule)
    assert outcome(night.verdict()) == ((Wait, "rollout.backup-due") if waits else Ready)


@pytest.mark.parametrize("node", ["pve01", "pve03"])
def test_a_member_that_does_not_answer_is_awaited(night, node):
    refuse(night, node)
    assert outcome(night.verdict()) == (Wait, "rollout.read-failed")
    assert night.recheck()[0] is Wait


def test_ceph_recovery_is_awaited():
    night = Night(with_ha_and_ceph())
    text = "inspected: yes\nwarning: PG_DEGRADED: Degraded data redundancy\nPGs not clean: 3 active+recovering\n"
    night.answer(CephNode.argv("pve01")[:4], ProcessOutput(text, "", NOT_YET))
    assert outcome(night.verdict())[0] is Wait
    assert night.recheck() is None


def test_a_drained_node_outlasts_a_backup(night):
    waits = [step for step in night.ready().steps if step.argv[-1] == "wait-gates"]
    first, *others = (step.timeout_s // 60 for step in waits)
    assert (first, {*others}) == (10, {240})


@pytest.mark.parametrize("phase", [phases.DRAIN, phases.RETURN], ids=["drain", "return"])
def test_a_backup_that_begins_between_two_migrations_is_awaited(night, phase):
    day, steps = night.day, iter(night.ready().steps)
    initial = day.service_state()
    for step in steps:
        assert day.run_step(step), day.output
        if step.phase.en == phase.en and (guest(day, 100)[0] == "pve01") != (guest(day, 102)[0] == "pve01"):
            break
    day.change(tasks=(BACKUP,))
    step = next(steps)
    assert (day.run_step(step), step.wait, "vzdump" in day.output) == (False, True, True)
    day.change(tasks=())
    assert all(map(day.run_step, (step, *steps)))
    assert day.service_state() == initial


def test_guests_return_only_after_a_backup_that_began_during_the_reboot(night):
    steps = iter(night.ready().steps)
    for step in steps:
        if step.phase.en == phases.RECOVER.en:
            night.day.change(tasks=(BACKUP,))
        if not night.day.run_step(step):
            break
    assert (step.wait, step.phase.en, "vzdump" in night.day.output) == (True, phases.RETURN.en, True)
    assert guest(night.day, 100)[0] != "pve01"
    night.day.change(tasks=())
    assert all(map(night.day.run_step, (step, *steps)))
    assert guest(night.day, 100) == ("pve01", True)


def test_a_node_that_is_updated_and_rebooted_is_skipped(soaking):
    verdict = soaking.verdict(0)
    assert isinstance(verdict, Skip)
    assert (verdict.plan.steps, plan_violations(soaking.parent.scope, verdict.plan)) == ((), [])
    assert soaking.recheck() is None


def test_a_node_that_is_updated_but_not_rebooted_is_not_skipped(night):
    assert night.day.run("update pve01 --no-reboot").level is Severity.GOOD
    assert outcome(night.verdict()) == (Halt, "scope.packages")


def test_an_unfinished_run_of_another_request_halts(night):
    night.day.run("update pve02", stop_at(phases.DRAIN))
    assert outcome(night.verdict()) == (Halt, "rollout.other-run-unfinished")


def test_a_scheduled_reboot_passes_its_recheck_with_ha_and_ceph():
    night = Night(with_ha_and_ceph(), "reboot --all --at 'in 3h'")
    assert night.recheck() is None
    assert outcome(night.verdict()) == (Wait, "rollout.host-clock")
    night.open_window()
    assert isinstance(night.verdict(), Ready)


def test_a_node_whose_clock_is_unknown_does_not_start(night):
    rewrite(night.day, Clock.ARGV, lambda node, text: "" if node == "pve01" else text)
    assert outcome(night.verdict()) == (Wait, "rollout.read-failed")


def test_a_guest_is_shut_down_on_the_node_that_holds_it():
    night = Night(line="reboot pve01,pve02 --shutdown 200")
    assert night.ready().line == "reboot pve01"
    night.write(homes=((200, "pve01"),))
    plan = night.ready()
    assert (plan.line, plan.parent.effects.guests.shutdown) == ("reboot pve01 --shutdown 200", (200,))


def test_a_healthy_canary_passes_its_soak(soaking):
    assert soaking.soak() is None


@pytest.mark.parametrize(
    ("event", "expected"),
    [
        (lambda night: night.reboot("pve01"), (Halt, "rollout.rebooted-in-soak")),
        (lambda night: night.day.change(power=(("pve01", Power.OFF),)), (Halt, "reboot.not-back")),
        (lambda night: set_running(night.day, 100, False), (Halt, "reboot.guests-stopped")),
        (lambda night: night.day.change(stopped=frozenset({("pve01", "pveproxy")})), (Halt, "service.not-running")),
        (lambda night: refuse(night, "pve01"), (Wait, "rollout.read-failed")),
    ],
)
def test_the_soak_notices(soaking, event, expected):
    event(soaking)
    assert soaking.soak() == expected


def test_a_guest_may_move_during_the_soak_but_must_run(soaking):
    soaking.write(homes=((100, "pve02"),))
    assert soaking.soak() is None
    set_running(soaking.day, 100, False)
    assert soaking.soak() == (Halt, "reboot.guests-stopped")


def test_a_link_that_stays_down_fails_the_soak(soaking):
    soaking.day.change(cut=frozenset({("pve01", 1)}))
    verdict, code = soaking.soak()
    assert verdict in {Halt, Wait}
    assert code.startswith("link")


@pytest.mark.parametrize(("content", "verdict"), [("backup", Wait), ("images", Halt), ("vm-vol", Halt)])
def test_an_inactive_storage_halts_only_if_it_holds_guests(soaking, content, verdict):
    files = dict(soaking.day.cluster.situation.pve_of("pve01").files)
    files["storage.cfg"] += f"\nnfs: slow\n\tserver 10.0.0.9\n\texport /slow\n\tcontent {content}\n"
    soaking.write(files=tuple(files.items()))
    restore = rewrite(
        soaking.day, NodeMetrics.ARGV, lambda _node, text: re.sub(r"(?m)^pve-storage-9.0/pve02/slow:.*\n", "", text)
    )
    assert soaking.soak() == (verdict, "storage.inactive")
    restore()
    assert soaking.soak() is None


def test_a_health_check_that_fails_to_run_is_no_pass(soaking):
    soaking.answer(RootDisk.ARGV, ProcessOutput("", "df: Input/output error", 1))
    assert soaking.soak() == (Wait, "node.check-failed")


def test_a_guest_that_a_backup_may_have_stopped_is_awaited(soaking):
    set_running(soaking.day, 100, False)
    soaking.day.change(tasks=(("pve01", "vzdump", "100"),))
    assert soaking.soak() == (Wait, "reboot.tasks-running")


def test_a_standing_warning_passes_the_soak_but_not_on_another_node(night):
    night.day.change(stopped=frozenset({("pve02", "pveproxy")}))
    night = Night(night.day)
    child = night.run()
    assert outcome(night.day.processor.replanner.check_soak(child, "")) is None
    night.day.change(stopped=frozenset({("pve03", "pveproxy")}))
    assert outcome(night.day.processor.replanner.check_soak(child, "")) == (Halt, "service.not-running")


def standalone():
    return PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, nodes=("pve01",), standalone=True)))


def with_a_node_off():
    return PatchDay(replace(pve_prod(), power=(("pve04", Power.OFF),)))


def with_an_older_release():
    day = PatchDay()
    day.cluster._defects = DEMO
    return day


@pytest.mark.parametrize(
    ("make", "line"),
    [
        (standalone, "reboot pve01 --at 'in 3h' --shutdown 100,101,102"),
        (with_a_node_off, "update --all"),
        (with_an_older_release, "update --all"),
    ],
)
def test_an_untidy_cluster_that_is_unchanged_continues(make, line):
    night = Night(make(), line)
    assert night.recheck() is None
    night.open_window()
    child = night.run()
    assert outcome(night.day.processor.replanner.check_soak(child, night.boot_id(child.parent.effects.node))) is None
    assert all(night.ready(position) for position in range(1, len(night.parent.scope.nodes)))


def test_an_update_in_place_ignores_backups_and_a_newer_kernel():
    day = PatchDay()
    rest = frozenset(change.name for change in published_updates(PVE)) - {"openssl"}
    for node in NODES:
        day.change_packages(node, updated=rest, running=NEW_KERNEL)
    night = Night(day)
    day.change(tasks=(BACKUP,))
    day.change_packages("pve01", newer=(PackageChange("proxmox-kernel-6.17.2-1-pve-signed", "", "6.17.2-1"),))
    child = night.run()
    assert not child.parent.effects.work.drains
    assert day.processor.reporter.final_report(child, None).level is Severity.GOOD
    assert outcome(day.processor.replanner.check_soak(child, "")) is None
    assert isinstance(night.verdict(0), Skip)
