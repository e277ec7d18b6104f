"""A run is green only if its guests run, and a resumed run survives the cluster's recovery."""

from dataclasses import replace

import pytest

from bot.approvals.staleness import stale_reason
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.status import Ha
from bot.cluster.operations.guests import scripts
from bot.cluster.operations.reboot import phases
from bot.cluster.operations.reboot.record import write_step
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.onboot import Startup
from bot.cluster.pve.run_record import RunRecord
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pveceph.health import CephStatus
from bot.core.action import Severity
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.packages import NEW_KERNEL, PVE, published_updates
from bot.demo.cluster.output import files
from tests.actions.patch_day.guest_outcomes_helpers import edit_rows, guest, rewrite, set_running
from tests.actions.patch_day.harness import PLAIN, PatchDay, codes, rendered, stop_at, with_ha_and_ceph

pytestmark = pytest.mark.integration
REBOOT, UNDO = "reboot pve01", "return pve01"


def with_startup(day, options):
    lines = "".join(f"/etc/pve/nodes/pve01/qemu-server/{vmid}.conf:startup: {text}\n" for vmid, text in options.items())
    rewrite(day, Startup.ARGV, lambda _node, _text: lines)
    return day


def fail_after_migration(day, vmid, phase, line=REBOOT):
    """Run until the guest has migrated in `phase` and failed to start, and return the failure report."""
    plan = day.plan(line)
    for number, step in enumerate(plan.steps):
        assert day.run_step(step), day.output
        if step.phase == phase and str(vmid) in step.argv and not step.wait:
            set_running(day, vmid, False)
            return rendered(day.processor.reporter.failure_report(plan, None, number))
    raise AssertionError("the guest did not migrate")


def text_of(report, code):
    return next(finding.text.render("en") for finding in report.findings if finding.code == code)


def power_steps(plan):
    names = {scripts.SHUTDOWN_NAME: "stop", scripts.HA_SHUTDOWN_NAME: "stop", scripts.START_NAME: "start"}
    return [
        f"{names[step.argv[3]]} {step.argv[5]}" if step.argv[0] == "sh" else f"start {step.argv[2][3:]}"
        for step in plan.steps
        if names.keys() & set(step.argv) or step.argv[:2] == ("ha-manager", "set")
    ]


def staleness(day, line):
    proposal = day.ask(line).proposal
    assert proposal, day.blockers(line)
    return lambda: stale_reason(
        proposal.plan, day.processor.replanner.replan(proposal.plan, proposal.requirements).plan
    )


@pytest.mark.parametrize(
    ("phase", "line", "offered"),
    [(phases.DRAIN, UNDO, (UNDO,)), (phases.RETURN, REBOOT, (REBOOT, UNDO)), (phases.RETURN, UNDO, (REBOOT, UNDO))],
)
def test_a_guest_that_stopped_in_a_migration_is_listed_and_started(phase, line, offered):
    day = PatchDay()
    report = fail_after_migration(day, 102, phase)
    assert "102 lxc102" in text_of(report, "reboot.guests-stopped")
    assert "102 lxc102" in text_of(report, "request.ended-at-step")
    assert (report.data["left"]["shut_down"], report.commands) == ([102], offered)
    assert day.blockers("update pve02") == ["reboot.other-unfinished"]
    assert "guests.restart" in codes(day.plan(line))
    assert day.run(line).level is Severity.GOOD, day.output
    assert (guest(day, 102), guest(day, 101)) == (("pve01", True), ("pve01", False))


def test_a_stopped_ha_guest_is_started():
    day = PatchDay()
    day.run("ha add 100")
    day.run(REBOOT, stop_at(phases.RETURN))
    day.run("ha set 100 stopped")
    assert "guests.restart" in codes(day.plan(UNDO))
    assert day.run(UNDO).level is Severity.GOOD, day.output
    assert guest(day, 100) == ("pve01", True)


@pytest.mark.parametrize("line", [REBOOT, f"{REBOOT} --shutdown 102"])
def test_a_guest_that_stops_before_the_end_fails_the_run_and_keeps_its_record(line):
    day = PatchDay()
    last_check = [step for step in day.plan(line).steps if scripts.RUNNING_NAME in step.argv][-1]
    report = day.run(line, lambda step: set_running(day, 102, False) if step == last_check else None)
    assert (report.level, report.commands, report.data["left"]["shut_down"]) == (Severity.WARNING, (line, UNDO), [102])
    assert "guests are not running: 102" in day.output
    assert day.blockers("update pve02") == ["reboot.other-unfinished"]


def needs_only_openssl():
    day = PatchDay()
    updated = frozenset(change.name for change in published_updates(PVE)) - {"openssl"}
    day.change_packages("pve01", updated=updated, running=NEW_KERNEL)
    return day


def test_an_update_without_a_drain_is_not_green_without_guest_status():
    day = needs_only_openssl()
    plan = day.plan("update pve01")
    assert all(map(day.run_step, plan.steps))
    edit_rows(day, lambda _node, row: row | {"status": "unknown"} if row.get("vmid") == 101 else row)
    assert codes(rendered(day.processor.reporter.final_report(plan, None))) == {"reboot.guest-status-unknown"}


def test_a_guest_that_stops_during_an_update_without_a_drain_is_started():
    day = needs_only_openssl()
    assert phases.DRAIN not in [step.phase for step in day.plan("update pve01").steps]
    assert day.copy().run("update pve01").level is Severity.GOOD
    report = day.run("update pve01", lambda step: set_running(day, 100, False) if step.phase == phases.INSTALL else 0)
    assert "100 qemu100" in text_of(report, "reboot.guests-stopped")
    assert day.run(report.commands[0]).level is Severity.GOOD
    assert guest(day, 100) == ("pve01", True)


@pytest.mark.parametrize(
    ("status", "level"),
    [
        ("running", Severity.GOOD),
        ("stopped", Severity.WARNING),
        ("io-error", Severity.WARNING),
        ("unknown", Severity.UNKNOWN),
    ],
)
def test_the_result_follows_the_observed_status_after_a_bot_restart(status, level):
    day = PatchDay()
    plan = day.plan(REBOOT)
    assert all(map(day.run_step, plan.steps))
    edit_rows(day, lambda _node, row: row | {"status": status} if row.get("vmid") == 100 else row)
    report = rendered(day.processor.reporter.final_report(plan, None))
    assert (report.level, bool(report.commands)) == (level, level is Severity.GOOD)


def test_a_guest_that_cannot_start_can_be_skipped_but_the_result_is_not_green():
    day = PatchDay()
    report = fail_after_migration(day, 102, phases.RETURN)
    assert "--skip 102" in report.next[-1].render("en")
    assert day.blockers(f"{UNDO} --skip 200") == ["return.skip-unknown"]
    assert "return.guests-omitted" in codes(day.plan(f"{UNDO} --skip 102"))
    result = day.run(f"{UNDO} --skip 102")
    assert (result.level, codes(result), result.commands) == (Severity.WARNING, {"reboot.guests-stopped"}, ())
    assert guest(day, 102) == ("pve01", False)
    assert day.plan("update pve02")


def test_a_return_after_evacuate_checks_only_the_guests_that_ran():
    day = PatchDay()
    day.run("evacuate pve01")
    plan = day.plan(f"{UNDO} --guests 100,101,102")
    assert all(map(day.run_step, plan.steps))
    assert (day.processor.reporter.final_report(plan, None).level, guest(day, 101)) == (Severity.GOOD, ("pve01", False))
    set_running(day, 102, False)
    assert "102" in text_of(day.processor.reporter.final_report(plan, None), "reboot.guests-stopped")


def test_a_released_record_is_finished():
    day = PatchDay()
    fail_after_migration(day, 102, phases.DRAIN)
    text = (
        f'{{"command":"reboot pve01","boot_id":"{day.boot_id("pve01").strip()}","reboots":true,"maintenance":false,'
        '"moved":[100,102],"stopped":[],"osds":[]}'
    )
    record = RunRecord.from_json("pve01", text)
    assert (record.moved, record.to_json()) == ((100, 102), text)
    assert day.run_step(write_step("pve01", record))
    assert day.run(UNDO).level is Severity.GOOD
    assert guest(day, 100) == guest(day, 102) == ("pve01", True)


@pytest.mark.parametrize("line", ["reboot pve02 --shutdown 202", "return pve02"])
def test_a_resumed_run_is_not_superseded_by_recovery(line):
    day = with_ha_and_ceph()
    day.run("reboot pve02 --shutdown 202", stop_at(phases.RECOVER))

    def just_booted(node, row):
        is_unheard = node == "pve02" or row["node"] == "pve02"
        return {key: row[key] for key in ("id", "type", "node", "vmid", "storage") if key in row} if is_unheard else row

    recover = edit_rows(day, just_booted)
    day.change(cut=frozenset({("pve02", 1)}))
    assert "guests.return-skipped" not in codes(day.plan(line))
    why = staleness(day, line)
    recover()
    day.change(cut=frozenset())
    set_running(day, 202, True)
    assert why() is None
    day.run("return pve02 --guests 203", lambda step: "stop" if "remove-run-record" in step.argv else None)
    assert guest(day, 203) == guest(day, 200) == ("pve02", True)
    assert why() is None
    for power in ("off", "on"):
        day.cluster.power("pve02", power)
    assert "the node has rebooted" in why().render("en")


@pytest.mark.parametrize("line", ["reboot pve02", "return pve02"])
def test_a_ceph_read_that_works_again_does_not_supersede_a_resumed_run(line):
    day = with_ha_and_ceph()
    day.run("reboot pve02", stop_at(phases.RECOVER))
    recover = rewrite(day, CephStatus.ARGV, lambda node, text: "{" if node == "pve02" else text)
    why = staleness(day, line)
    recover()
    assert why() is None


def test_an_update_in_place_never_starts_a_vm_that_only_a_backup_had_started():
    day = needs_only_openssl()
    end_backup = edit_rows(day, lambda _node, row: row | {"status": "prelaunch"} if row.get("vmid") == 101 else row)
    why, plan = staleness(day, "update pve01"), day.plan("update pve01")
    end_backup()
    assert RunRecord.from_json("pve01", plan.preconditions["run_record"]).kept == (100, 102)
    assert why() is None


@pytest.mark.parametrize("line", [REBOOT, UNDO])
def test_a_guest_in_ha_error_keeps_the_run_unfinished_unless_it_is_skipped(line):
    day = PatchDay()
    day.run("ha add 100")
    day.run(REBOOT, stop_at(phases.RETURN))
    day.run("ha set 100 stopped")
    clear_error = rewrite(day, Ha.ARGV, lambda _node, text: text.replace('"stopped"', '"error"'))
    plan, skipping = day.plan(line), day.plan(f"{UNDO} --skip 100")
    assert "guests.ha-error" in codes(plan) - codes(skipping)
    assert plan.steps[-2].argv[3:] == (scripts.STARTED_NAME, "vm:100")
    assert not any("vm:100" in step.argv for step in (*plan.steps[:-2], *skipping.steps))
    report = day.run(line, lambda step: "stop" if step == plan.steps[-2] else None)
    assert (guest(day, 102), report.data["left"]["shut_down"]) == (("pve01", True), [100])
    assert day.blockers("update pve02") == ["reboot.other-unfinished"]
    clear_error()
    assert day.run(line).level is Severity.GOOD, day.output
    assert guest(day, 100) == ("pve01", True)


def test_a_member_that_comes_back_does_not_supersede_a_return():
    day = PatchDay()
    day.run(f"{REBOOT} --to pve02", stop_at(phases.RECOVER))
    day.cluster.power("pve03", "off")
    why = staleness(day, UNDO)
    day.cluster.power("pve03", "on")
    assert why() is None


@pytest.mark.parametrize(
    ("options", "order"),
    [
        ({}, [100, 102]),
        ({102: "order=1,up=120"}, [102, 100]),
        ({100: "order=10", 102: "2"}, [102, 100]),
        ({100: "order=1", 102: "order=1"}, [100, 102]),
        ({102: "up=5"}, [100, 102]),
    ],
)
def test_guests_stop_and_start_in_their_configured_order(options, order):
    plan = with_startup(PatchDay(), options).plan(f"{REBOOT} --shutdown 102,100")
    assert power_steps(plan) == [*(f"stop {vmid}" for vmid in reversed(order)), *(f"start {vmid}" for vmid in order)]


def test_the_delays_reach_the_steps():
    plan = with_startup(PatchDay(), {100: "order=1,up=120,down=1800"}).plan(f"{REBOOT} --shutdown 100")
    stop, start = (step for step in plan.steps if {scripts.SHUTDOWN_NAME, scripts.START_NAME} & set(step.argv))
    assert (stop.argv[6], start.argv[6]) == ("1800", "120")
    assert stop.timeout_s > 1800


def test_a_guest_ordered_after_an_ha_guest_stops_first_and_starts_last():
    day = with_startup(PatchDay(), {100: "order=1,up=30"})
    day.run("ha add 100")
    plan = day.plan(f"{REBOOT} --shutdown 100,102")
    assert power_steps(plan) == ["stop 102", "stop 100", "start 100", "start 102"]
    assert ("sleep", "30") in [step.argv for step in plan.steps]


def test_guests_start_before_the_storages_are_awaited():
    steps = PatchDay().plan(f"{REBOOT} --shutdown 100").steps
    (start,), (storages,), (retry,) = (
        [number for number, step in enumerate(steps) if any(word in part for part in step.argv[2:4])]
        for word in (scripts.START_NAME, "is not active", scripts.START_ALL_NAME)
    )
    assert start < storages < retry


def test_an_ha_guest_on_its_preferred_node_leaves_and_returns():
    rule = "node-affinity: home\n\tnodes pve01:2,pve02:1,pve03:1\n\tresources vm:100\n"
    ha_files = (("ha/resources.cfg", "vm: 100\n\tstate started\n"), ("ha/rules.cfg", rule))
    day = PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, files=(*PLAIN.layout.files, *ha_files))))
    seen = set()
    assert day.run("update pve01", lambda _step: seen.add(guest(day, 100))).level is Severity.GOOD, day.output
    assert (len(seen), guest(day, 100)) == (2, ("pve01", True))


@pytest.mark.parametrize(
    ("crs", "level", "code"),
    [
        ("crs: ha=dynamic,ha-auto-rebalance=1\n", Severity.GOOD, "reboot.placed-by-ha"),
        ("crs: ha=static\n", Severity.WARNING, "reboot.left-guests"),
    ],
)
def test_the_placement_of_the_load_balancer_is_accepted(crs, level, code):
    day = PatchDay()
    day.run("ha add 100")
    rewrite(day, LoadBalancer.ARGV, lambda _node, _text: crs)
    plan = day.plan(REBOOT)
    assert all(map(day.run_step, plan.steps))
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", homes=((100, "pve03"),)))
    report = rendered(day.processor.reporter.final_report(plan, None))
    assert (report.level, codes(report)) == (level, {code})


def test_a_return_that_would_fill_a_storage_offers_both_ways_out():
    day = PatchDay()
    day.run(f"{REBOOT} --to pve02", stop_at(phases.RETURN))
    disk = "/etc/pve/nodes/pve02/qemu-server/100.conf:scsi0: nfs:100/vm-100-disk-0.raw,size=9000G\n"
    rewrite(day, GuestConfigs.argv("pve02"), lambda _node, _text: disk)
    rewrite(day, Storages.ARGV, lambda _node, _text: "lvmthin: nfs\n\tthinpool data\n")
    edit_rows(day, lambda _node, row: row | {"shared": 0})
    assert day.blockers(UNDO) == ["placement.return-no-space"]
    notes = (finding for finding in rendered(day.ask(UNDO).report).findings if finding.level is Severity.NOTE)
    offers = [note.fix.render("en").partition("/pve-cluster ")[2] for note in notes]
    assert offers == [f"{UNDO} --skip 100", f"{UNDO} --accept space"]
    assert "placement.return-no-space" in codes(day.plan(offers[1]))
    assert day.run(offers[0]).level is Severity.GOOD, day.output
    assert (guest(day, 100), guest(day, 102)) == (("pve02", True), ("pve01", True))


def standalone():
    return PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, standalone=True)))


@pytest.mark.parametrize("action", ["reboot", "update"])
def test_a_standalone_host_is_offered_the_exact_shutdown(action):
    day = standalone()
    initial = day.service_state()
    report = rendered(day.ask(f"{action} pve01").report)
    (ask,) = (finding.command for finding in report.findings if finding.command)
    assert ask == f"{action} pve01 --shutdown 100,102"
    assert day.blockers(f"{ask} --to pve02") == ["guests.no-other-node"]
    assert day.run(ask).level is Severity.GOOD, day.output
    assert day.service_state() == initial


@pytest.mark.parametrize("phase", [phases.RECHECK, phases.RECOVER])
def test_a_run_on_a_standalone_host_is_finished_or_undone(phase):
    day = standalone()
    initial = [*files.guests(day.cluster.situation, "pve02")]
    report = day.run("reboot pve02 --shutdown 200,202", stop_at(phase))
    assert (report.data["left"]["shut_down"], len(report.commands)) == ([200, 202], 2)
    for ask in report.commands:
        other = day.copy()
        assert other.run(ask).level is Severity.GOOD, other.output
        assert [*files.guests(other.cluster.situation, "pve02")] == initial
