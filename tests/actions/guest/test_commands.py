"""`guest` on the simulated cluster: refusals, cards, guards and results."""

from dataclasses import replace

import pytest

from bot.actions.guest import scripts
from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.ha.status import Ha
from bot.cluster.pve.tasks.history import DIRECTORY, TaskHistory
from bot.commands.syntax.aliases import expand_alias
from bot.core.action import CommandResult, Severity
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.simulated import pve_new
from bot.demo.cluster.workloads import sample_cluster
from tests.actions.guest.commands_helpers import (
    BACKUP,
    HA,
    ONE_OFF,
    PREFERS_HOME,
    STANDALONE,
    TEMPLATE,
    TOGETHER,
    ask,
    ha_state,
    ignored_by_ha,
    in_ha,
    locked,
    status,
    written,
)
from tests.actions.patch_day.harness import PLAIN, PatchDay
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(
    ("line", "state", "edits", "code", "offer"),
    [
        ("start 101", ONE_OFF.with_power("pve02", Power.OFF), (), "guest.no-quorum", "status"),
        ("start qemu301", ONE_OFF, (), "guest.node-offline", "impact pve03"),
        ("migrate 300", ONE_OFF, (), "guest.node-offline", "impact pve03"),
        ("migrate 100 pve03", ONE_OFF, (), "evacuate.target-offline", "status"),
        ("migrate 100 pve09", PLAIN, (), "evacuate.unknown-target", ""),
        ("migrate 100 pve01", PLAIN, (), "guest.already-on-node", ""),
        ("migrate 100", STANDALONE, (), "guest.standalone", ""),
        ("migrate 100", PREFERS_HOME, (), "evacuate.ha-failback", ""),
        ("start 100", PLAIN, (), "guest.already-running", ""),
        ("shutdown 101", PLAIN, (), "guest.already-stopped", ""),
        ("reboot 101", PLAIN, (), "guest.not-running", "guest start 101"),
        ("start 101", PLAIN, [TEMPLATE], "guest.template", ""),
        ("start 101", PLAIN, [(scripts.PROCESS_NAME, "absent", "running")], "guest.runs-elsewhere", "diagnose"),
        ("start 100", PLAIN, [status("paused")], "guest.paused", "guest resume 100"),
        ("shutdown 100", PLAIN, [status("paused")], "guest.paused", "guest resume 100"),
        ("reboot 100", PLAIN, [status("io-error")], "guest.halted", "diagnose"),
        ("reboot 100", PLAIN, [(scripts.STATE_NAME, "status", "garbage")], "evacuate.read-failed", ""),
        ("start 101", locked(101, "backup"), (), "guest.stale-lock", "guest unlock 101"),
        ("migrate 100", locked(100, "backup"), [BACKUP], "guest.backup-running", "tasks"),
        ("migrate 101", locked(101, "suspended"), (), "guest.hibernated", "guest start 101"),
        ("shutdown 100", locked(100, "snapshot"), (), "guest.locked", "tasks"),
        ("unlock 100", PLAIN, (), "guest.not-locked", ""),
        ("unlock 100", locked(100, "migrate"), (), "guest.other-lock", "tasks"),
        ("unlock 100", locked(100, "backup"), [BACKUP], "guest.backup-running", "tasks"),
        ("unlock 100", locked(100, "backup"), [(scripts.BACKUPS_NAME, "", "?")], "evacuate.read-failed", ""),
        (
            "reboot 100",
            written(HA, ha=replace(HA.pve_of("pve01").ha, disarm="freeze")),
            (),
            "guest.ha-disarmed",
            "ha arm",
        ),
        ("reboot 100", HA, [ha_state("error")], "guest.ha-error", "guests 100"),
        ("shutdown 100", HA, [ha_state("migrate")], "guest.ha-busy", "ha status"),
        ("reboot 100", HA, [("lrm_status", '"timestamp":', '"timestamp":1,"x":')], "guest.ha-lrm-stale", "ha status"),
    ],
)
def test_refusal(line, state, edits, code, offer):
    result = ask(f"guest {line}", state, *edits)
    assert [(one.code, one.command) for one in result.findings if one.blocks] == [(code, offer)], result.text
    assert not offer.startswith("guest") or not ask(offer, state, *edits).refused


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("shutdown qemu100", "guests.protected-shutdown"),
        ("reboot 100", "guests.protected-shutdown"),
        ("migrate 102", "guests.protected-restart"),
        ("migrate 100", None),
        ("start 101", None),
    ],
)
def test_protected_guests_are_never_interrupted(line, code):
    result = ask(f"guest {line}", protected_guests=frozenset({100, 101, 102}))
    assert [one.code for one in result.findings if one.blocks] == ([code] if code else [])


@pytest.mark.parametrize(
    ("line", "state", "edits", "code"),
    [
        ("start 101", ONE_OFF, (), "guest.copy-not-checked"),
        ("start 101", locked(101, "suspended"), (), "guest.hibernated"),
        ("start 101", PLAIN, [("cluster-resources", '"maxmem": 4294967296', '"maxmem": 99e9')], "guest.low-memory"),
        ("reboot 100", PLAIN, [(scripts.STATE_NAME, "pid", "pending: memory\npid")], "guest.pending-changes"),
        ("reboot 102", PLAIN, (), "guest.reboot-downtime"),
        ("shutdown 100", HA, (), "guest.ha-shutdown"),
        ("start 101", in_ha("vm:101", "stopped"), (), "guest.arms-watchdog"),
        ("migrate 102", PLAIN, (), "evacuate.container-restart"),
        ("migrate 100", TOGETHER, (), "guest.moves-along"),
        ("migrate build", sample_cluster(pve_new()), (), "evacuate.disks-copied"),
    ],
)
def test_the_card_states_the_consequence(line, state, edits, code):
    result = ask(f"guest {line}", state, *edits)
    assert not result.refused, result.text
    assert code in result.codes


def test_a_protected_container_does_not_migrate_along():
    assert (
        ask("guest migrate 100", TOGETHER, protected_guests=frozenset({102})).finding("guests.protected-restart").blocks
    )


def test_a_healthy_start_has_no_findings():
    assert ask("guest start 101").codes == []


def test_an_ambiguous_name_lists_the_candidates():
    text = ask("guest reboot qemu100", PLAIN, ("onboot", "qemu200", "qemu100")).text
    assert "100 qemu100 (VM, pve01)" in text
    assert "200 qemu100 (VM, pve02)" in text


def test_the_chosen_target_avoids_an_offline_node():
    assert ask("guest migrate 100", PLAIN.with_power("pve02", Power.OFF)).plan.preconditions["target"] == "pve03"


@pytest.mark.parametrize(
    ("line", "state"),
    [
        ("start 101", PLAIN),
        ("start 101", STANDALONE),
        ("start 101", in_ha("vm:101", "stopped")),
        ("shutdown 102", PLAIN),
        ("shutdown 100", HA),
        ("reboot qemu100", PLAIN),
        ("migrate 102", PLAIN),
        ("migrate 100 pve03", HA),
        ("migrate db", sample_cluster(pve_new())),
        ("unlock 100", locked(100, "backup")),
    ],
)
def test_the_result_is_observed_on_the_node(line, state):
    day = PatchDay(state)
    plan = day.plan(f"guest {line}")
    assert day.processor.reporter.final_report(plan, None).level is Severity.BAD
    assert all(map(day.run_step, plan.steps)), day.output
    assert day.processor.reporter.final_report(plan, None).level is Severity.GOOD


@pytest.mark.parametrize(
    ("line", "before", "after"),
    [
        ("start 101", PLAIN, written(homes=((101, "pve02"),))),
        ("start 101", PLAIN, in_ha("vm:101", "stopped")),
        ("reboot 100", PLAIN, locked(100, "backup")),
        ("unlock 100", locked(100, "backup"), locked(100, "migrate")),
    ],
)
def test_the_guard_notices_a_change_after_approval(line, before, after):
    assert not PatchDay(after).run_step(PatchDay(before).plan(f"guest {line}").steps[0])


def test_a_guest_left_stopped_is_offered_a_start():
    plan = PatchDay().plan("guest reboot 100")
    report = PatchDay(written(power=((100, False),))).processor.reporter.failure_report(plan, None, 0)
    assert [finding.command for finding in report.findings] == ["guest start 100"]


def test_a_failed_start_through_ha_quotes_the_task(monkeypatch):
    day, answer = PatchDay(in_ha("vm:101", "stopped")), SimulatedNodes._answer
    plan, upid = day.plan("guest start 101"), "UPID:pve01:00000001:00000001:6B300FD1:qmstart:101:root@pam:"
    status = "start failed: QEMU exited with code 1"
    log = "".join(f"{DIRECTORY}/1/{upid}{line}\n" for line in ("-kvm: no memory", f":TASK ERROR: {status}"))

    def with_failed_task(nodes, call):
        if not call.argv[-1].startswith(DIRECTORY):
            return answer(nodes, call)
        return replace(
            answer(nodes, call), stdout=f"{upid} 6B300FD1 {status}\n" if call.argv == TaskHistory.ARGV else log
        )

    monkeypatch.setattr(SimulatedNodes, "_answer", with_failed_task)
    cause = day.processor.reporter.failure_report(plan, None, 1).findings[0]
    assert (cause.code, cause.text.values["error"]) == ("guest.task-failed", f"{status}: kvm: no memory")


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("qm start 101", "guest start 101"),
        ("pct reboot 102 --timeout 30", "guest reboot 102 --timeout 30"),
        ("qm unlock 100", "guest unlock 100"),
        ("qm list", "guests"),
        ("qm migrate 100 pve02 --online 1 --with-local-disks", "guest migrate 100 pve02"),
        ("qm migrate 100 pve02 --online 0", "guest migrate 100 pve02 --online 0"),
        ("ha-manager migrate vm:100 pve02", "guest migrate vm:100 pve02"),
    ],
)
def test_proxmox_spellings(typed, meant):
    assert expand_alias(typed.split()) == meant.split()


@pytest.mark.parametrize("line", ["guest", "guest 101", "guest stop 100"])
def test_other_operations_are_out_of_scope(line):
    assert "or delete a guest, use Proxmox VE" in ask(line).text


@pytest.mark.parametrize(
    ("line", "sid", "state", "warnings"),
    [
        ("start 101", "vm:101", "started", []),
        ("start 101", "vm:101", "stopped", ["guest.ha-will-stop"]),
        ("shutdown 100", "vm:100", "started", ["guest.ha-will-start"]),
        ("reboot 100", "vm:100", "started", []),
    ],
)
def test_a_guest_that_disarmed_ha_ignores_is_an_ordinary_guest(line, sid, state, warnings):
    result = ask(f"guest {line}", ignored_by_ha(sid, state))
    assert [step.argv for step in result.plan.steps] == [step.argv for step in ask(f"guest {line}").plan.steps]
    assert [code for code in result.codes if code.startswith("guest.ha-")] == warnings
    assert PatchDay(ignored_by_ha(sid, state)).run(f"guest {line}").level is Severity.GOOD


def test_a_direct_shutdown_does_not_run_once_ha_is_armed_again():
    (step,) = ask("guest shutdown 100", ignored_by_ha("vm:100")).plan.steps
    day = PatchDay(HA)
    assert not day.run_step(step)
    assert "HA ignores its resources" in day.output


def test_ha_still_controls_the_guests_of_a_node_in_maintenance():
    assert ask("guest shutdown 100", ignored_by_ha("vm:100", asked=("pve01",))).finding("guest.ha-disarmed").blocks


def test_a_result_skips_the_reads_that_only_the_card_needs(monkeypatch):
    day = PatchDay()
    plan = day.plan("guest start 101")
    assert all(map(day.run_step, plan.steps))
    asked, ask_nodes = set(), SimulatedNodes.ask
    monkeypatch.setattr(SimulatedNodes, "ask", lambda nodes, calls: asked.update(calls) or ask_nodes(nodes, calls))
    assert day.processor.reporter.final_report(plan, None).level is Severity.GOOD
    assert CorosyncLog.ARGV not in {call.argv for call in asked}


def test_a_manager_status_that_is_being_replaced_is_read_again(monkeypatch):
    day = PatchDay()
    day.run("ha add 100")
    rounds, ask_nodes = [], SimulatedNodes.ask

    def ask_during_replacement(nodes, calls):
        rounds.append(calls)
        missing = CommandResult("pve01", 1, "", "cat: /etc/pve/ha/manager_status: No such file or directory\n")
        answers = zip(calls, ask_nodes(nodes, calls), strict=True)
        return [missing if call.argv == Ha.ARGV and len(rounds) == 1 else answer for call, answer in answers]

    monkeypatch.setattr(SimulatedNodes, "ask", ask_during_replacement)
    assert day.plan("guest shutdown 100").preconditions["by_ha"]
