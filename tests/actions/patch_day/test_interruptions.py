"""After a Stop or a failure in any phase, the report's buttons finish or undo the run."""

from functools import cache

import pytest

from bot.cluster.operations.reboot import phases
from bot.core.action import Severity
from bot.core.i18n import UserError
from bot.demo.cluster.model.packages import NEW_KERNEL, PVE, published_updates
from bot.demo.cluster.model.reboot import RebootFault
from tests.actions.patch_day.harness import NODES, PatchDay, codes, rendered, stop_at, with_ha_and_ceph

pytestmark = pytest.mark.integration

LINE, UNDO = "update pve02 --shutdown 202", "return pve02"
DRAINED = {"reboot.left-maintenance", "reboot.left-guests", "reboot.left-shut-down"}
FLAGGED = {*DRAINED, "reboot.left-noout"}
BACKUP = (("pve01", "vzdump", "100"),)


@cache
def recorded_run():
    """Return the plan, and a copy of the cluster before each step."""
    day, copies = with_ha_and_ceph(), []
    plan = day.plan(LINE)
    assert day.run(LINE, lambda _step: copies.append(day.copy())).level is Severity.GOOD, day.output
    return plan, copies


def reach(phase, offset=0):
    """Return the cluster before a step of the phase, and that step's number."""
    plan, copies = recorded_run()
    number = [number for number, step in enumerate(plan.steps) if step.phase == phase][offset]
    return copies[number].copy(), number


def stop(day, number):
    return rendered(day.processor.reporter.failure_report(recorded_run()[0], None, number))


def run_until_failure(day, number):
    steps = recorded_run()[0].steps
    failed = next(at for at in range(number, len(steps)) if not day.run_step(steps[at]))
    assert steps[failed].phase == steps[number].phase
    return stop(day, failed)


def leftovers(report):
    return {code for code in codes(report) if code.startswith("reboot.left-")}


def assert_buttons_work(interrupted, report):
    initial, boot = with_ha_and_ceph(), interrupted.boot_id("pve02")
    has_rebooted = boot != initial.boot_id("pve02")
    assert report.commands == (LINE, UNDO)
    for ask in report.commands:
        day = interrupted.copy()
        assert day.run(ask).level is Severity.GOOD, day.output
        assert day.service_state() == initial.service_state()
        assert (day.boot_id("pve02") != boot) == (ask == LINE and not has_rebooted)
        assert (day.cluster.situation.packages_of("pve02").running == NEW_KERNEL) == (ask == LINE or has_rebooted)


@pytest.mark.parametrize(
    ("phase", "offset", "left"),
    [
        (phases.DRAIN, 0, set()),
        (phases.INSTALL, 0, DRAINED),
        (phases.RECHECK, 0, DRAINED),
        (phases.REBOOT, 1, FLAGGED),
        (phases.RECOVER, 0, FLAGGED),
        (phases.RETURN, -4, {"reboot.left-guests"}),
        (phases.RETURN, -1, set()),
    ],
)
def test_stop(phase, offset, left):
    day, number = reach(phase, offset)
    report = stop(day, number)
    assert leftovers(report) == left
    assert_buttons_work(day, report)


def test_a_failed_download_or_an_early_stop_leaves_nothing():
    day, number = reach(phases.PREPARE)
    day.change_packages("pve02", is_mirror_down=True)
    for report in (run_until_failure(day, number), stop(*reach(phases.PREPARE, -1))):
        assert (leftovers(report), report.commands) == (set(), (LINE,))
    assert day.service_state() == with_ha_and_ceph().service_state()


@pytest.mark.parametrize(("phase", "offset"), [(phases.DRAIN, 2), (phases.RECOVER, 0), (phases.RETURN, 0)])
def test_quorum_is_lost(phase, offset):
    day, number = reach(phase, offset)
    day.change(cut=frozenset({("pve02", 0), ("pve02", 1)}))
    report = run_until_failure(day, number)
    day.change(cut=frozenset())
    assert_buttons_work(day, report)


def test_a_failed_installation_is_repaired_before_any_reboot():
    day, number = reach(phases.INSTALL)
    day.change_packages("pve02", install_fails=True)
    report = run_until_failure(day, number)
    assert day.blockers(LINE)
    assert day.blockers("reboot pve02")
    (repair,) = (finding.command for finding in report.findings if finding.command)
    day.run(repair)
    assert_buttons_work(day, report)


def test_a_backup_fails_the_second_check():
    day, number = reach(phases.RECHECK)
    day.change(tasks=BACKUP)
    report = run_until_failure(day, number)
    assert "reboot.not-happened" in codes(report)
    day.change(tasks=())
    assert_buttons_work(day, report)


def test_the_node_does_not_come_back():
    """PegaProx/project-pegaprox#40: the next node was started while one was down."""
    day, number = reach(phases.REBOOT)
    day.change(reboot_faults=(("pve02", RebootFault.NEVER_RETURNS),))
    report = run_until_failure(day, number)
    assert (report.level, report.data["rebooted"]) == (Severity.BAD, None)
    assert codes(report) >= {*FLAGGED, "reboot.not-back"}
    assert day.blockers(LINE) == day.blockers(UNDO) == ["reboot.not-back"]
    assert day.blockers("update pve03")
    day.cluster.power("pve02", "on")
    assert_buttons_work(day, report)


def test_a_stop_after_the_timer_was_armed_says_that_the_reboot_is_coming():
    day, number = reach(phases.REBOOT, 1)
    assert day.run_step(recorded_run()[0].steps[number])
    armed_s = day.cluster._clock()
    day.cluster._clock = lambda: armed_s
    assert "reboot.imminent" in codes(stop(day, number + 1))
    assert "reboot.already-pending" in day.blockers(LINE)
    assert "reboot.already-pending" in day.blockers(UNDO)


def test_a_repeat_remembers_a_reboot_that_no_kernel_calls_for():
    day = PatchDay()
    updated = frozenset(change.name for change in published_updates(PVE)) - {"openssl"}
    day.change_packages("pve02", updated=updated, running=NEW_KERNEL)
    day.run("update pve02 --reboot", stop_at(phases.RECHECK))
    assert phases.REBOOT in [step.phase for step in day.plan("update pve02").steps]


def test_a_reboot_by_hand_counts_as_the_planned_one():
    day, _ = reach(phases.INSTALL)
    for power in ("off", "on"):
        day.cluster.power("pve02", power)
    plan = day.plan(LINE)
    assert plan.steps[0].phase == phases.RECOVER
    assert "update.postponed" in codes(plan)


def test_a_repeat_does_not_take_unknown_for_nothing_to_install():
    day, _ = reach(phases.RECHECK)
    day.change_packages("pve02", is_mirror_down=True)
    day.run("updates refresh")
    assert day.blockers("update pve02 --no-reboot")
    assert day.plan(UNDO)


def test_a_failure_ends_the_series():
    """PegaProx/project-pegaprox#141 and #183, lae/ansible-role-proxmox#145: one node after another was drained."""
    day = PatchDay()
    report = day.run("update pve02", stop_at(phases.RETURN))
    assert report.data["nodes_done"] == []
    assert day.blockers("update pve03") == day.blockers("reboot pve01") == ["reboot.other-unfinished"]
    assert "reboot.unfinished" in codes(rendered(day.ask("updates").report))


def test_a_record_is_not_a_lock():
    """kubereboot/kured#955, #792 and #137: a blocked or vanished node held the lock for good."""
    day, _ = reach(phases.RETURN, -1)
    assert day.plan("update pve03")


def test_guests_can_be_left_where_they_are():
    day, _ = reach(phases.RETURN)
    assert "return.guests-omitted" in codes(day.plan(f"{UNDO} --guests 200,202"))
    assert day.run(f"{UNDO} --guests 200,202").level is Severity.GOOD
    assert day.plan("update pve03")


def test_reminders_last_until_the_node_is_back_in_service():
    (day, _), plan = reach(phases.RETURN), recorded_run()[0]
    assert rendered(day.processor.reporter.reminder_report(plan)).commands == (LINE, UNDO)
    day.run(UNDO)
    assert day.processor.reporter.reminder_report(plan) is None
    for node in NODES:
        day.cluster.power(node, "off")
    with pytest.raises(UserError):
        day.processor.reporter.reminder_report(plan)
    assert "reboot.left-guests-unknown" in codes(stop(day, 5))
    assert day.processor.reporter.final_report(plan, None).level is Severity.UNKNOWN
