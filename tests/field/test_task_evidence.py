"""A task's whole error, its log, its origin and repeated interruptions, from files that the real grep and tail read."""

import json
from dataclasses import replace
from datetime import UTC

import pytest

from bot.actions.guest.reads import GuestState
from bot.approvals.staleness import stale_reason
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory
from bot.cluster.pve.tasks.log import TaskLogTail
from bot.cluster.pve.tasks.names import log_command
from bot.cluster.task_records.evidence import SCOPE_PREFIX, BackupStops, TaskUnits
from bot.commands.cluster import Cluster
from bot.core.action import CommandResult, RemoteCommand, Severity
from bot.ledger.history import HistoryQuery
from bot.ledger.query import AuditQuery
from bot.services.audit.listing import DisplayContext
from bot.services.history.filters import HistorySearch
from bot.services.history.task_rows import table_report
from bot.services.history.tasks import read_tasks
from bot.services.sharing import is_shareable
from tests.cluster.health.guests.down_helpers import stopped
from tests.field.failed_tasks_helpers import TaskSite
from tests.field.node import NOW
from tests.field.states import finding_text
from tests.field.tasks_and_locks_helpers import DATA, DAY_S, HOUR_S, Site
from tests.support import backup_site
from tests.support.in_process import run

pytestmark = pytest.mark.integration

ORIGINS = json.loads((DATA / "origins.json").read_text())
INTERRUPTED = "guest.interrupted"
WATCH = "guest-watch.service"
LOGIN = "root@pam, from an SSH or console login"
NO_ISO = "volume 'nas:iso/setup.iso' does not exist"
CONTAINER_LOG = (DATA / "start-container-hook.log").read_text()
PLUGIN_ERROR = "the controller refused the snapshot: pool 'fast' needs 32 GiB for it, and has 9 GiB"
PLUGIN_LOG = [
    "INFO: create storage snapshot 'vzdump'",
    "ERROR: Backup of VM 101 failed - the controller refused the snapshot:",
    "ERROR: pool 'fast' needs 32 GiB for it,",
    "ERROR: and has 9 GiB",
    "ERROR:  at /usr/share/perl5/PVE/Storage/Custom/ExamplePlugin.pm line 100.",
    "INFO: Backup job finished with errors",
    "TASK ERROR: job errors",
]
UNIT_COMMAND = TaskUnits.argv(())


class JournalSite(Site):
    """Its journal says that `unit` started every task that `units` lacks."""

    def __init__(self, folder):
        super().__init__(folder)
        self.unit = "pvedaemon.service"
        self.units = {}
        self.asked = []

    def _answer(self, call):
        self.asked.append(call.argv)
        if call.argv[: len(UNIT_COMMAND)] != UNIT_COMMAND or self.refused(call):
            return super()._answer(call)
        lines = []
        for match in call.argv[len(UNIT_COMMAND) :]:
            unit = self.units.get(match.split()[-1], self.unit)
            lines.append(json.dumps({"MESSAGE": match.removeprefix("MESSAGE="), "_SYSTEMD_UNIT": unit}))
        return CommandResult(call.node, 0, "\n".join(lines))

    def repeat(self, types, count, every_s=330, last_s=130):
        for number in range(count):
            for position, type_ in enumerate(types.split()):
                self.task(f"{type_}:101", last_s + number * every_s - 8 * position, "OK")

    def add_recording(self):
        (self.folder / "pve01/index").write_text("\n".join(ORIGINS["index"]))
        self.units = ORIGINS["units"]
        for upid, lines in ORIGINS["logs"].items():
            path = self.folder / "pve01" / upid.split(":")[4][-1] / upid
            path.parent.mkdir(exist_ok=True)
            path.write_text("\n".join(lines))

    def history(self, vmid):
        query = HistoryQuery(AuditQuery(), "", vmid)
        page = read_tasks([Cluster("lab", self)], query, 20)
        return table_report(page, HistorySearch(query, ""), DisplayContext(UTC, {}))

    def read_log(self, name, log):
        self.task(name, 600, "it broke", log=log)
        return run(
            self, log_command(TaskHistory.parse(self._answer(RemoteCommand("pve01", TaskHistory.ARGV))).tasks[0])
        )


@pytest.fixture
def site(tmp_path):
    return JournalSite(tmp_path)


def actors(report):
    return [(row[2].render("en"), row[3].render("en")) for row in reversed(report.tables[0].rows)]


def codes(report):
    return {finding.code for finding in report.findings}


def test_error_of_several_lines_is_quoted_whole_and_leads_to_its_log(site):
    site.task("vzdump:101", 600, "job errors", log="\n".join(PLUGIN_LOG))
    finding = run(site, "tasks --all").finding("tasks.resolved")
    assert f"“{PLUGIN_ERROR}”" in finding_text(finding)
    assert run(site, finding.command).report.data["lines"] == PLUGIN_LOG


def test_backups_quotes_the_whole_error_and_leads_to_its_log():
    site = backup_site.Site(
        tasks=[("pve01", 100, HOUR_S, "job errors", [line.replace("VM 101", "VM 100") for line in PLUGIN_LOG])]
    )
    finding = run(site, "backups").finding("backup.failed")
    assert f"“{PLUGIN_ERROR}”" in finding_text(finding)
    assert finding.command.startswith("tasks log pve01-")


def test_diagnose_keeps_the_stage_of_a_failed_start(site):
    for name in site.states:
        site.states[name] = stopped("lxc").states[name]
    site.task(
        "vzstart:102", 300, "startup for container '102' failed", "pve02", log=CONTAINER_LOG.replace("200", "102")
    )
    entry = (site.folder / "pve02/active").read_text()
    exits = f"task 102 start {NOW - 300:08X}\nstart 102 {entry}onboot 102\nend\n"
    site.states["pve02"]["commands"][" ".join(GuestExits.ARGV)] = [0, exits, ""]
    assert "lxc.hook.pre-start" in finding_text(run(site, "diagnose").finding("guest.start-failed"))


@pytest.mark.parametrize(
    ("tasks", "quotes"),
    [
        ([("qmstart", NO_ISO)], 1),
        ([("qmstart", NO_ISO), ("qmstop", "OK")], 1),
        ([("qmstart", NO_ISO), ("qmstart", NO_ISO)], 1),
        ([("qmstart", NO_ISO), ("qmstart", "OK"), ("qmshutdown", "OK")], 0),
        ([("qmstart", NO_ISO), ("qmrestore", "OK")], 0),
    ],
)
def test_card_quotes_the_last_start_once(tmp_path, tasks, quotes):
    site = TaskSite(tmp_path)
    for state in site.others.states.values():
        state["commands"][" ".join(GuestState.argv(GuestEntry(560, "qemu", "pve03")))] = [0, "status: stopped\n", ""]
    before = run(site, "guest start 560").plan
    for number, (type_, status) in enumerate(tasks):
        site.task(f"{type_}:560", 400 - 60 * number, status, "pve03")
    plan = run(site, "guest start 560").plan
    assert sum(NO_ISO in finding_text(finding) for finding in plan.findings) == quotes
    assert stale_reason(before, plan) is None


def test_log_is_found_by_its_upid_and_is_private(site):
    result = site.read_log("qmstart:101", "TASK ERROR: it broke\n")
    assert run(site, f"tasks log {result.report.data['upid']}").report.data == result.report.data
    assert not is_shareable(result.answer)


@pytest.mark.parametrize("word", ["101", "pve01-00000000", "pve09-00000000", "UPID:pve01:1:2:3:../../x:1:root@pam:"])
def test_only_a_listed_task_is_read(site, word):
    site.task("qmstart:101", 600, "it broke")
    run(site, f"tasks log {word}")
    assert not any(argv[:-1] == TaskLogTail.COMMAND for argv in site.asked)


@pytest.mark.parametrize(
    ("name", "log"),
    [
        ("qmstart:101", "+ mount -o password=hunter2 //nas/a\n\x1b[2J"),
        ("qmstart:101", "update VM 101: -description a\n\n" + "hunter2\n" * 100),
        ("qmconfig:101", "hunter2\n"),
        ("qmstart:101", "-----BEGIN RSA PRIVATE KEY-----\n" + "hunter2\n" * 100 + "-----END RSA PRIVATE KEY-----"),
        ("vzdump:101", "INFO: starting new backup job: vzdump 101 --notes-template 'a\nINFO: hunter2' --quiet 1"),
    ],
)
def test_log_is_masked(site, name, log):
    lines = site.read_log(name, f"{log}\nTASK ERROR: it broke\n").report.data["lines"]
    assert lines[-1] == "TASK ERROR: it broke"
    assert "hunter2" not in "".join(lines)
    assert "".join(lines).isprintable()


def test_long_log_keeps_its_last_error_and_its_end(site):
    progress = f"INFO: {'x' * 900}\n" * 300
    report = site.read_log("vzdump:", f"{progress}ERROR: the reason\n{progress}TASK ERROR: job errors\n").report
    assert {"ERROR: the reason", "TASK ERROR: job errors"} <= {*report.data["lines"]}
    assert len(report.code[0].lines) <= 2800
    assert not report.data["complete"]


def test_unread_log_is_unknown(site):
    site.refused = lambda call: call.argv[0] == "tail"
    report = site.read_log("qmstart:101", "TASK ERROR: it broke\n").report
    assert (report.level, codes(report)) == (Severity.UNKNOWN, {"tasks.log-unread"})


def test_units_and_backups_in_stop_mode_are_named(site):
    site.add_recording()
    assert actors(site.history("100")) == [
        ("Stop of VM 100", f"root@pam, from {WATCH}"),
        ("Start of VM 100", f"root@pam, from {WATCH}"),
        ("Reset of VM 100", "root@pam, from cron.service"),
        ("Backup of VMID 100", LOGIN),
        ("Stop and restart of VM 100 for a backup", LOGIN),
        ("Stop and restart of VM 100 for a backup", "a scheduled job"),
    ]
    assert actors(site.history("200"))[-1] == ("Stop and restart of CT 200 for a backup", "a scheduled job")


@pytest.mark.parametrize(("unit", "is_anonymous"), [(WATCH, False), ("pvedaemon.service", True)])
def test_root_is_anonymous_only_without_a_service(site, unit, is_anonymous):
    site.unit = unit
    site.repeat("qmstop", 1)
    report = site.history("101")
    assert ("history.tasks-root" in codes(report)) == is_anonymous
    assert report.data["proxmox_tasks"]["rows"][0]["unit"] == (None if is_anonymous else unit)


def test_unread_backup_logs_are_named(site):
    site.add_recording()
    site.refused = lambda call: call.argv[:4] == BackupStops.argv(())
    assert "history.stops-unchecked" in codes(site.history("200"))


@pytest.mark.parametrize(("offset_s", "waited_s"), [(0, 0), (19_800, 0), (-8 * HOUR_S, 4000)])
def test_time_of_a_stop_is_independent_of_the_nodes_zone(offset_s, waited_s):
    upid, log = [*ORIGINS["logs"].items()][-1]
    started_s = int(upid.split(":")[4], 16) - offset_s
    task = TaskEntry(upid, "pve01", "vzdump", "", "root@pam", started_s, started_s + 23, "OK")
    lines = [line.removeprefix("INFO: ") for line in log]
    stops = BackupStops({upid: lines}).of(replace(task, started_s=started_s - waited_s))
    assert [(stop.vmid, stop.started_s - started_s) for stop in stops] == [(100, 0), (200, 13)]


@pytest.mark.parametrize(
    ("types", "count", "every_s", "unit"),
    [
        ("qmstop qmstart", 12, 330, WATCH),
        ("qmstop qmstart", 200, 330, WATCH),
        ("qmreset", 6, HOUR_S, "cron.service"),
        ("vzreboot", 10, 600, "pvedaemon.service"),
        ("hastop qmshutdown hastart qmstart", 5, 600, WATCH),
    ],
)
def test_repeated_interruptions_are_reported(site, types, count, every_s, unit):
    site.unit = unit
    site.repeat(types, count, every_s)
    finding = run(site, "diagnose").finding(INTERRUPTED)
    assert (finding.level, finding.text.values["n"], finding.command) == (Severity.WARNING, count, "history 101")
    assert (unit in finding.text.render("en")) == (unit != "pvedaemon.service")
    site.asked.clear()
    assert INTERRUPTED not in [*run(site, "status").codes, *(issue.code for issue in site.watch().troubles)]
    assert not any(argv[: len(UNIT_COMMAND)] == UNIT_COMMAND for argv in site.asked)


@pytest.mark.parametrize(
    ("types", "count", "every_s", "last_s", "unit"),
    [
        pytest.param("qmreboot qmstart", 30, DAY_S, 130, "cron.service", id="nightly reboot"),
        pytest.param("vzdump qmshutdown", 24, HOUR_S, 130, "pvescheduler.service", id="backups in stop mode"),
        pytest.param("qmstop qmstart", 6, 300, 130, "session-c1.scope", id="a person"),
        pytest.param("qmstop", 30, 300, 130, WATCH, id="already off"),
        pytest.param("qmreboot", 12, 300, 130, f"{SCOPE_PREFIX}a.scope", id="the bot"),
        pytest.param("qmstop qmstart", 12, 330, 3 * HOUR_S, WATCH, id="over"),
        pytest.param("qmcreate qmstart qmstop qmdestroy", 12, 330, 130, WATCH, id="reused VMID"),
        pytest.param("vzshutdown vzmigrate vzstart", 12, 330, 130, WATCH, id="migrations"),
    ],
)
def test_ordinary_restarts_are_quiet(site, types, count, every_s, last_s, unit):
    site.unit = unit
    site.repeat(types, count, every_s, last_s)
    assert not [code for code in run(site, "diagnose").codes if code.startswith("guest.interrupt")]


def test_interruptions_with_an_unread_journal_are_not_checked(site):
    site.repeat("qmreset", 6)
    site.refused = lambda call: call.argv[: len(UNIT_COMMAND)] == UNIT_COMMAND
    assert run(site, "diagnose").finding("guest.interruptions-not-checked").level is Severity.NOTE


def test_tasks_of_a_guest_show_who_keeps_migrating_it(tmp_path):
    site = TaskSite(tmp_path)
    for hours in (1, 2, 3):
        site.task("qmigrate:560", hours * HOUR_S, "OK", "pve03")
    report = run(site, "tasks 560").report
    assert report.level is Severity.GOOD
    assert report.data["evidence"] == run(site, "guests 560").report.data["evidence"]
    assert report.data["evidence"]["events"]
    assert any(button.line.startswith("history 560") for button in report.buttons)
