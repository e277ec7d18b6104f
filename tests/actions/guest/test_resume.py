"""`guest resume`, and the reports and cards that offer it."""

from dataclasses import replace
from functools import partial

import pytest

from bot.actions.guest import resume, scripts
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import Severity
from bot.demo.cluster.model.pve import GuestSnapshot
from bot.demo.cluster.model.state import Power
from tests.actions.guest.commands_helpers import HA, STANDALONE, ask, written
from tests.actions.guest.extended_configs import ExtendedNodes
from tests.actions.guest.resume_helpers import FREED, FULL, THIN
from tests.actions.patch_day.harness import PatchDay
from tests.support.in_process import ACTIONS, run
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration

STORAGE = "storage local-lvm --node pve01"


def paused(word, state=THIN):
    return replace(state, paused_guests=((100, word),))


def text_of(finding):
    return f"{finding.text.render('en')} {finding.fix.render('en') if finding.fix else ''}"


@pytest.mark.parametrize(
    "state", [paused("paused"), paused("suspended"), FREED, paused("paused", HA), paused("paused", STANDALONE)]
)
def test_paused_vm_is_resumed(state):
    assert ask("guest resume 100", state).plan.steps[0].argv[3] == resume.SCRIPT_NAME


def test_list_runs_once_for_each_paused_vm():
    day = PatchDay(FREED)
    assert len(day.plan("guest resume 100,101,200").steps) == 2
    assert (day.run("guest resume 100,101,200").level, day.cluster.situation.paused_guests) == (Severity.GOOD, ())


@pytest.mark.parametrize("line", ["status", "diagnose", "guests 100"])
def test_report_names_the_storage_and_offers_resume_only_once_it_has_room(line):
    full = ask(line, FULL)
    assert "disk error on local-lvm" in full.text
    assert "guest resume 100,101" not in [finding.command for finding in full.findings]
    assert STORAGE in [finding.command for finding in full.findings]
    assert ask(line, FREED).finding("guest.io-error").command == "guest resume 100,101"


@pytest.mark.parametrize("line", ["start 100", "shutdown 100", "reboot 100", "snapshot 100"])
def test_other_changes_lead_to_resume(line):
    assert ask(f"guest {line}", FREED).finding("guest.halted").command == "guest resume 100"
    assert ask(f"guest {line}", FULL).finding("guest.halted").command == STORAGE


def test_details_offer_to_resume_a_vm_that_someone_paused():
    buttons = ask("guests 100", paused("paused")).report.buttons
    assert "guest resume 100 --cluster lab" in [button.line for button in buttons]


def test_full_storage_is_refused_only_after_a_disk_error():
    refusal = ask("guest resume 100", FULL).finding("guest.resume-storage")
    assert (refusal.blocks, refusal.command) == (True, STORAGE)
    assert "local-lvm is full on pve01" in text_of(refusal)
    assert ask("guest resume 100", paused("paused", FULL)).alarms == ["guest.resume-may-pause"]
    assert ask("guest resume 200", replace(FULL, paused_guests=((200, "io-error"),))).plan


def test_locked_vm_is_left_out_of_the_offer():
    finding = ask("status", written(FREED, locks=((100, "snapshot"),))).finding("guest.io-error")
    assert finding.command == "guest resume 101"
    assert "VM 100 cannot be resumed while it is locked" in text_of(finding)


def test_storage_is_not_blamed_if_the_vm_has_a_passed_through_disk():
    nodes = ExtendedNodes(paused("io-error"), {100: "scsi1: /dev/disk/by-id/ata-disk,size=4T"})
    finding = run(nodes, "status").finding("guest.io-error")
    assert ("local-lvm" in text_of(finding), finding.command) == (False, "guest resume 100")
    assert run(nodes, "guest resume 100").alarms == ["guest.resume-storage-not-checked"]


def test_offline_storage_is_refused():
    result = ask("guest resume 100", FREED, (".rrd", "pve01/local-lvm", "pve01/other"))
    assert "local-lvm is inactive on pve01" in text_of(result.finding("guest.resume-storage"))


@pytest.mark.parametrize("lock", ["migrate", "snapshot", "backup", "rollback"])
def test_vm_that_a_task_may_have_paused_is_refused(lock):
    assert ask("guest resume 100", written(paused("paused"), locks=((100, lock),))).refused


@pytest.mark.parametrize(("lock", "is_refused"), [("backup", False), ("snapshot", True), ("migrate", True)])
def test_disk_error_during_a_backup_is_not_the_backups_pause(lock, is_refused):
    assert ask("guest resume 100", written(FREED, locks=((100, lock),))).refused == is_refused


def test_node_that_was_not_read_is_a_warning_and_a_known_copy_has_no_override():
    unread = (scripts.PROCESS_NAME, "absent", "?")
    for result in (
        ask("guest resume 100", FREED, unread),
        ask("guest resume 100", FREED.with_power("pve03", Power.OFF)),
    ):
        assert (result.refused, set(result.alarms)) == (False, {"guest.copy-not-ruled-out"})
    running = (scripts.PROCESS_NAME, "absent", "running")
    assert ask("guest resume 100 --accept unchecked", FREED, running).finding("guest.runs-elsewhere").blocks


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
def test_forced_card_says_that_resuming_keeps_the_data(subcommand):
    line = f"guest {subcommand} 100 --force"
    warning = ask(line, FULL).finding("guest.only-paused")
    assert warning.level is Severity.WARNING
    for words in ("disk error on local-lvm", "keep its data", "guest resume 100"):
        assert words in text_of(warning)
    assert "guest.only-paused" in ask(line, paused("paused")).alarms
    assert "guest.only-paused" not in ask(line, paused("internal-error")).codes + ask(line, THIN).codes


@pytest.mark.parametrize(("state", "command"), [(FREED, "guest resume 100,101"), (FULL, STORAGE)])
def test_deleted_snapshot_leads_to_the_paused_vms(state, command):
    day = PatchDay(written(state, snapshots=(GuestSnapshot(100, "old", 1_798_813_269),)))
    line = "guest delsnapshot 100 old"
    plan = day.plan(line)
    deletion = parse(line, ACTIONS)
    collector = FactCollector(SimulatedNodes(day.cluster))
    before = collector.gather(deletion.subcommand.facts, partial(deletion.subcommand.followup_reads, deletion.args))
    assert day.run_step(plan.steps[0])
    day.change(full_pools=state.full_pools)  # a deletion may free too little
    result = day.processor.reporter.final_report(plan, before)
    assert (result.level, [finding.command.split(" --cluster")[0] for finding in result.findings]) == (
        Severity.GOOD,
        [command],
    )


def test_pool_that_fills_after_the_approval_stops_the_step():
    (step,) = ask("guest resume 100", FREED).plan.steps
    day = PatchDay(FULL)
    assert not day.run_step(step)
    assert "data-full" in day.output
