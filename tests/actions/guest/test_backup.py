"""`guest backup` from the request to its result, on a simulated cluster with a fake clock."""

import json
from dataclasses import replace

import pytest

from bot.actions.guest.backup import scripts
from bot.actions.guest.backup.reads import VzdumpDefaults
from bot.approvals.messages import InteractionType
from bot.approvals.request import Progress, State
from bot.approvals.routine import is_routine
from bot.cluster.backups.running import TASKS_KEY
from bot.cluster.measures import Origin, RecoveredGuest
from bot.cluster.pve.tasks.running import BackupJobs
from bot.cluster.pve.vzdump_jobs import parse_arguments
from bot.commands.replies.run_reporter import RunReporter
from bot.core import bmc
from bot.core.action import CommandResult, NodeUnreachableError, ParseError
from bot.core.events import EventType
from bot.core.i18n import literal
from bot.core.units import SECOND_US
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import NFS
from bot.demo.cluster.model.state import Power
from bot.services.measures.record import load_record
from bot.services.waits.status import load_status
from bot.slack.views.request_card import render_card
from bot.store import SqlLedger
from bot.store.db.errors import StorageError
from bot.store.repositories.requests import SqlRequestRepository
from tests.actions.guest.backup_helpers import DAY_S, GUEST_S, Site, edit_log, job, warnings
from tests.actions.patch_day.harness import PatchDay, codes, rendered
from tests.demo.request_cards import blocks_text
from tests.support.builders import ALICE
from tests.support.fake_bmcs import FakeBmcs

pytestmark = pytest.mark.integration  # simulated guards run in a real shell


@pytest.fixture
def site(engine):
    harness = Site(engine, protected=frozenset({100, 102}))
    yield harness
    harness.cluster.close()


def test_backup_releases_the_cluster_locks_its_guests_and_survives_a_restart(site):
    id_ = site.start("guest backup web,db,old,mail")
    site.tick(GUEST_S / 2)
    card = blocks_text(render_card(site.get(id_), site.clock(), "en").blocks)
    assert "100: 50%" in card
    assert "200: 50%" in card
    assert "Stop now" in card
    assert dict(site.cluster.situation.pve_of("pve01").locks).keys() == {100, 200}
    for line in ("guest unlock 100", "guest unlock 101"):
        assert "guest.in-backup" in site.blockers(line), line

    other = site.confirm("guest migrate 300 pve02")
    site.tick()
    assert site.get(other).state is State.SUCCEEDED

    site.restart()
    site.tick(GUEST_S)
    assert site.get(id_).state is State.RUNNING
    assert site.plan("guest reboot 200")  # its node's task has ended
    ended = site.run_to_end(id_, GUEST_S)
    assert ended.state is State.SUCCEEDED
    assert ended.why.render("en").count(f"to {NFS} (3") == 4
    assert [ticket.node for ticket in site.nodes.started if ticket.id.startswith(id_)] == ["pve01", "pve02"]
    assert site.plan("guest reboot 101")
    assert SqlLedger(site.engine, site.clock).verify().is_intact


@pytest.mark.parametrize("is_earlier", [False, True])
@pytest.mark.parametrize(
    "line",
    [
        "guest reboot 200",
        "guest shutdown 200,300",
        "guest start 103",
        "guest backup 103",
        "guest migrate 101 pve03",
        "ha set 101 --state stopped",
        "ha add 103",
        "evacuate pve02",
        "reboot pve03",
        "maintenance enter pve01",
        "poweroff pve03",
    ],
)
def test_request_waits_out_a_backup(site, line, is_earlier):
    waiting = site.submit(line) if is_earlier else None
    backup = site.start("guest backup web,db,old,mail")
    site.tick(GUEST_S / 4)
    waiting = waiting or site.submit(line)
    site.act(
        InteractionType.APPROVE, waiting, *([ALICE] if site.get(waiting).requirements.needs_only_requester else [])
    )
    site.tick()
    assert site.get(waiting).state is State.APPROVED
    assert [other.entry.id for other in load_status(site.bot.requests, site.get(waiting)).ahead] == [backup]
    assert site.run_to_end(backup, GUEST_S).state is State.SUCCEEDED
    ended = site.run_to_end(waiting, GUEST_S)
    assert ended.state is State.SUCCEEDED, ended.why


def test_second_backup_on_a_node_waits_for_the_first(site):
    site.start("guest backup web")
    second = site.confirm("guest backup db")
    site.tick()
    assert site.get(second).state is State.APPROVED
    assert site.run_to_end(second, GUEST_S).state is State.SUCCEEDED


@pytest.mark.parametrize("line", ["evacuate pve03", "ha add 300", "ha set 101 --state ignored"])
def test_cluster_change_that_meets_no_lock_runs_beside_a_backup(site, line):
    backup = site.start("guest backup web,db,old")
    other = site.confirm(line)
    site.tick()
    assert (site.get(backup).state, site.get(other).state) == (State.RUNNING, State.SUCCEEDED)


def test_backup_of_a_list_outlasts_a_shutdown(site):
    backup = site.submit("guest backup 200,300")
    assert site.run_to_end(site.confirm("guest shutdown 200")).state is State.SUCCEEDED
    site.act(InteractionType.APPROVE, backup, *([ALICE] if is_routine(site.get(backup).plan) else []))
    assert site.run_to_end(backup, GUEST_S).state is State.SUCCEEDED


def test_forced_stop_waits_only_while_the_backup_is_at_its_guest(site):
    backup = site.start("guest backup web,db,mail")
    site.tick(GUEST_S / 4)
    locked, listed = site.confirm("guest shutdown 200 --force"), site.confirm("guest reboot 101 --force")
    site.tick()
    assert (site.get(locked).state, site.get(listed).state) == (State.APPROVED, State.SUCCEEDED)
    assert [other.entry.id for other in load_status(site.bot.requests, site.get(locked)).ahead] == [backup]
    assert site.run_to_end(locked, GUEST_S).state is State.SUCCEEDED


def test_a_guest_that_migrates_after_its_own_task_still_counts_as_backed_up(site):
    id_ = site.start("guest backup web,db,old,mail")
    site.tick(GUEST_S * 1.5)
    migration = site.confirm("guest migrate 200 pve03")
    site.tick()
    assert site.get(migration).state is State.SUCCEEDED
    assert site.run_to_end(id_, GUEST_S).state is State.SUCCEEDED


def test_stop_ends_the_task_and_reports_what_was_finished(site):
    id_ = site.start("guest backup 100,101,103")
    site.tick(GUEST_S * 1.5)
    site.act(InteractionType.STOP, id_, ALICE)
    site.tick()
    site.tick()
    request = site.get(id_)
    outcome = "Stopped by alice. Backed up VM 100 web to nfs (3 GiB). VM 101 db, VM 103 old are not backed up"
    assert (request.state, request.why.render("en")) == (State.ABORTED, outcome)
    assert (site.cluster.situation.tasks, site.cluster.situation.pve_of("pve01").locks) == ((), ())


def test_stop_gives_up_on_a_node_that_does_not_answer(site):
    id_ = site.start("guest backup 200")
    site.cluster.power("pve02", Power.OFF)
    site.tick(3600)
    site.act(InteractionType.STOP, id_, ALICE)
    site.tick()
    assert site.get(id_).state is State.RUNNING
    request = site.run_to_end(id_)
    assert (request.state, request.result.finding.code) == (State.ABORTED, "guest.backup-may-run")


def test_backup_ends_once_the_bmc_reports_its_node_off(site):
    id_ = site.start("guest backup 200")
    site.cluster.power("pve02", Power.OFF)
    site.bmcs = FakeBmcs({"pve02": bmc.Power.OFF})
    site.restart()
    request = site.run_to_end(id_, most=5)
    assert (request.result.is_unverified, request.result.finding.code) == (True, "guest.backup-node-lost")


def test_task_is_still_followed_if_another_node_cannot_start(site):
    def occupy(ticket):
        if ticket.node == "pve02":
            site.change(tasks=(*site.cluster.situation.tasks, ("pve02", "vzdump", "")))

    site.nodes.before_step = occupy
    id_ = site.start("guest backup 100,200")
    request = site.run_to_end(id_)
    assert [run.progress for run in request.steps] == [Progress.DONE, Progress.FAILED, Progress.DONE, Progress.TODO]
    assert (request.state, request.result.finding.code) == (State.FAILED, "guest.backup-not-started")


def test_failed_start_is_stored_once_if_the_database_does_not_confirm_it(site, engine, monkeypatch):
    change, unconfirmed = SqlRequestRepository.change, []

    def change_and_fail(self, id_, edit):
        request = change(self, id_, edit)
        if request.is_background and not unconfirmed:
            unconfirmed.append(id_)
            raise StorageError(literal("connection lost", "connexion perdue"))
        return request

    monkeypatch.setattr(SqlRequestRepository, "change", change_and_fail)
    test_task_is_still_followed_if_another_node_cannot_start(site)
    results = SqlLedger(engine, site.clock).page(kind=EventType.RUN_FINISHED, request=unconfirmed[0])
    assert sorted(row.parsed_body["detail"]["step"] for row in results) == [0, 1, 2]


def test_good_task_without_a_new_backup_is_no_success(site):
    id_ = site.start("guest backup 100")
    site.answers[scripts.ARCHIVES_NAME] = (0, "offset 0\n100 qemu 1000 99 m.\n")
    request = site.run_to_end(id_)
    assert (request.state, request.result.finding.code) == (State.FAILED, "guest.backup-missing")


def test_command_overrides_vzdump_conf_and_takes_the_jobs_settings(site):
    site.answers[VzdumpDefaults.ARGV[-1]] = (0, "script: /root/hook\nstorage: local\n")
    site.write("jobs.cfg", job("all 1", "mode stop", "compress gzip", "prune-backups keep-last=1", f"storage {NFS}"))
    plan = site.plan("guest backup 100")
    options = parse_arguments(plan.steps[0].argv[4:])
    expected = {"mode": "snapshot", "remove": "0", "prune-backups": "keep-all=1", "lockwait": "0", "script": ""}
    assert options.items() >= {**expected, "storage": NFS, "compress": "gzip"}.items()
    assert {"guest.backup-protected", "guest.backup-no-hook"} <= {finding.code for finding in plan.findings}
    assert (warnings(plan), is_routine(plan)) == (["guest.backup-stop-mode", "guest.backup-no-hook"], False)
    site.answers[VzdumpDefaults.ARGV[-1]] = (0, "storage: local\n")
    site.write("jobs.cfg", job("all 1", "mode snapshot", f"storage {NFS}"))
    assert is_routine(site.plan("guest backup 100"))  # also for a protected VM


def test_refusals(site):
    assert site.blockers("guest backup 102") == ["guest.backup-suspends-protected"]
    assert site.blockers("guest backup 100 --storage local-lvm") == ["guest.backup-storage-unusable"]
    site.write("jobs.cfg", job("vmid 100", f"storage {NFS}") + job("vmid 101", name="other"))
    assert site.blockers("guest backup 100,101") == ["guest.backup-several-storages"]
    assert site.blockers("guest backup 200") == ["guest.backup-no-job"]
    assert site.plan("guest backup 100,101,200 --storage local")
    site.change(tasks=(("pve01", "vzdump", "103"),))
    assert site.blockers("guest backup 100") == ["guest.backup-node-busy"]


def test_each_risk_needs_a_second_person(site):
    def objections(line="guest backup 100"):
        plan = site.plan(line)
        assert is_routine(plan) == (not warnings(plan))
        site.answers.clear()
        return warnings(plan)

    now_s = site.clock() // SECOND_US
    site.protected = frozenset()
    site.restart()
    site.write("jobs.cfg", job("all 1", "prune-backups keep-last=2", f"storage {NFS}"))
    assert objections("guest backup 102") == ["guest.backup-suspends"]
    for starts_in_s, expected in ((300, ["guest.backup-overlaps-job"]), (DAY_S, [])):
        due = [{"id": "nightly", "schedule": "02:00", "next-run": now_s + starts_in_s}]
        site.answers[BackupJobs.ARGV[2]] = (0, json.dumps(due))
        assert objections() == expected
    for size, flags, expected in (
        (99, "", []),
        (99, "pm", []),
        (99, "m", []),
        (62 << 30, "", ["guest.backup-crowds-storage"]),
    ):
        listing = f"offset 0\n100 qemu {now_s - DAY_S} 99 .\n100 qemu {now_s - 60} {size} {flags}.\n"
        site.answers[scripts.ARCHIVES_NAME] = (0, listing)
        assert objections() == expected
    site.answers[scripts.ARCHIVES_NAME] = (1, "timeout")
    assert objections() == ["guest.backup-not-listed"]


def test_rollout_makes_a_backup_not_routine_and_waits_for_it(site):
    site.protected = frozenset()
    site.restart()
    backup = site.start("guest backup 100,101")
    rollout = site.approved("reboot pve01,pve03")
    site.tick()
    site.tick()
    assert (site.get(rollout).state, site.children(rollout)) == (State.ACTIVE, [])
    plan = site.plan("guest backup 200")
    assert (warnings(plan), is_routine(plan)) == (["guest.backup-overlaps-rollout"], False)
    site.run_to_end(backup, 2 * GUEST_S)
    site.tick(120)
    assert site.children(rollout)


@pytest.mark.parametrize("guests", ["100", "100,101,200"])
def test_finished_backup_succeeds_with_a_warning_if_the_listing_times_out(site, guests):
    id_ = site.start(f"guest backup {guests}")
    site.answers[scripts.ARCHIVES_NAME] = (1, "timeout")
    request = site.run_to_end(id_)
    assert (request.state, request.result.level) == (State.SUCCEEDED, "warning")
    assert request.result.finding.code == "guest.backup-not-verified"
    assert "failed" not in blocks_text(render_card(request, site.clock(), "en").blocks)
    assert SqlLedger(site.engine, site.clock).verify().is_intact


def test_unfinished_guest_fails_the_list_even_if_the_listing_times_out(site):
    id_ = site.start("guest backup 100,101")
    edit_log(site, lambda log: log.replace("INFO: Finished Backup of VM 101", "ERROR: Backup of VM 101 failed - full"))
    site.answers[scripts.ARCHIVES_NAME] = (1, "timeout")
    request = site.run_to_end(id_)
    assert (request.state, request.result.finding.code) == (State.FAILED, "guest.backup-failed")


def test_finished_backup_succeeds_with_a_warning_if_no_node_answers_afterwards(site, monkeypatch):
    def fail(*_):
        raise NodeUnreachableError(literal("no answer", "pas de réponse"))

    id_ = site.start("guest backup 100")
    monkeypatch.setattr(RunReporter, "final_report", fail)
    request = site.run_to_end(id_)
    assert (request.state, request.result.finding.code) == (State.SUCCEEDED, "request.result-unread")


@pytest.mark.parametrize(
    ("removed", "later_s", "flags", "state"),
    [
        ("", 0, "", State.SUCCEEDED),  # its notes were edited
        ("", 5, "m", State.FAILED),
        ("Finished", 5, "m", State.FAILED),
        ("archive", 5, "m", State.SUCCEEDED),  # as 0.9.0 follows a task
        ("archive", -5, "m", State.FAILED),
    ],
)
def test_only_the_tasks_own_archive_counts(site, removed, later_s, flags, state):
    id_ = site.start("guest backup 100")
    edit_log(site, lambda log: log.replace(removed, ""))
    at_s = site.cluster.situation.backup_tasks[0].started_s + later_s
    site.answers[scripts.ARCHIVES_NAME] = (0, f"offset 0\n100 qemu {at_s} 99 {flags}.\n")
    assert site.run_to_end(id_).state is state


SKIPPED = "INFO: skipping guest filesystem freeze - agent configured but not running?"
NOT_THAWED = "ERROR: VM 100 qga command 'guest-fsfreeze-thaw' failed - got timeout"


@pytest.mark.parametrize(
    ("line", "is_listed", "level", "words"),
    [
        (SKIPPED, True, "warning", "VM 100 web was not frozen"),
        (SKIPPED, False, "warning", "VM 100 web was not frozen"),
        (NOT_THAWED, True, "bad", "VM 100 web was not thawed"),
        (NOT_THAWED, False, "bad", "VM 100 web was not thawed"),
    ],
)
def test_failed_freeze_or_thaw_is_in_the_result(site, line, is_listed, level, words):
    id_ = site.start("guest backup 101,100")
    others = "INFO: Starting Backup of VM 101 (qemu)\n" + "INFO: issuing guest-agent 'fs-freeze' command\n" * 200
    edit_log(site, lambda log: f"INFO: Starting Backup of VM 100 (qemu)\n{line}\n{others}{log}")
    if not is_listed:
        site.answers[scripts.ARCHIVES_NAME] = (1, "timeout")
    request = site.run_to_end(id_)
    assert (request.state, request.result.level) == (State.SUCCEEDED, level)
    card = blocks_text(render_card(request, site.clock(), "en").blocks)
    assert words in card
    assert ("⛔" in card.partition("\n")[0]) is (level == "bad"), card


def test_backup_ends_once_its_nodes_guests_are_recovered(site):
    id_ = site.start("guest backup 101")
    site.cluster.power("pve01", Power.OFF)
    site.tick(600)
    site.cluster.change(lambda state: pmxcfs.write(state, "pve02", homes=((101, "pve02"),)))
    record = load_record(site.bot.requests, site.cluster_name)
    for age_s in (DAY_S, 60):  # an earlier failure of the node says nothing about this task
        site.tick(600)
        site.tick(600)
        assert site.get(id_).state is State.RUNNING
        recovery = RecoveredGuest(Origin(site.clock() - age_s * SECOND_US), 101, "pve01", "pve02")
        record.store(replace(record.measures, recovered=(recovery,)))
    request = site.run_to_end(id_, most=5)
    assert (request.result.is_unverified, request.result.finding.code) == (True, "guest.backup-node-lost")


def report_on_task(day, plan, output):
    task = {"upid": "UPID:pve01:00000F11:00079072:6B2E7BEE:vzdump:100:root@pam:", "output": output, "has_ended": True}
    plan = replace(plan, preconditions={**plan.preconditions, TASKS_KEY: {"pve01": task}})
    return rendered(day.processor.reporter.final_report(plan, None))


@pytest.mark.parametrize(
    ("output", "words"),
    [("ERROR: Backup of VM 100 failed - broken pipe", "failed: broken pipe"), ("", "ended before it had backed up")],
)
def test_failed_task_gives_its_cause_and_the_lock_that_it_left(output, words):
    day = PatchDay()
    plan = day.plan("guest backup 100 --storage local")
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", locks=((100, "backup"),)))
    cause, lock = report_on_task(day, plan, output).findings
    assert words in cause.text.render("en")
    assert lock.command == "guest unlock 100"


def test_guest_that_was_destroyed_during_the_backup_is_reported():
    day = PatchDay()
    plan = day.plan("guest backup 100,101 --storage local")
    day.change(layout=replace(day.cluster.situation.layout, guests_per_node=1))
    finished = "INFO: Finished Backup of VM 100 (00:00:01)\n"
    assert "guest.backup-guest-gone" in codes(report_on_task(day, plan, finished))


@pytest.mark.parametrize(("finished", "level"), [((), "bad"), ((101,), "warning")])
def test_guest_that_was_destroyed_after_its_backup_is_no_failure(finished, level):
    day = PatchDay()
    plan = day.plan("guest backup 101 --storage local")
    day.change(layout=replace(day.cluster.situation.layout, guests_per_node=1))
    output = "".join(f"INFO: Finished Backup of VM {vmid} (00:00:01)\n" for vmid in finished)
    assert report_on_task(day, plan, output).level == level


def test_unreadable_vzdump_defaults_are_not_taken_for_none():
    with pytest.raises(ParseError):
        VzdumpDefaults.parse(CommandResult("pve01", 2, "", "grep: /etc/vzdump.conf: Input/output error\n"))
