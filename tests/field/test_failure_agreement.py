"""`tasks`, `backups`, `diagnose`, `overview` and the health watch agree on which failures are unresolved.

The errors are those that Proxmox VE 9.2 wrote.
"""

import re
from dataclasses import dataclass, replace

import pytest

from bot.cluster.host.repositories import LISTS, REFRESH_OK, Repositories
from bot.core.action import Severity
from tests.cluster.backups.watch_helpers import poll
from tests.field.failed_tasks_helpers import TaskSite, quotes, target_of
from tests.field.failure_agreement_helpers import EVERYWHERE, FULL, Site, backup, twice, warnings
from tests.support import backup_site
from tests.support.backup_site import DAY, HOUR, job
from tests.support.in_process import run

pytestmark = pytest.mark.integration

NO_STORAGE = (
    "could not activate storage '{0}': storage '{0}' does not exist "
    "could not get storage information for '{0}': storage '{0}' does not exist"
)
OFFLINE = "could not activate storage 'pbs': pbs: error fetching datastores - 500 Can't connect"
ABORTED = "command 'rsync --stats -h -X -A' failed: interrupted by signal"
NO_LOCK = "ERROR: can't acquire lock '/var/run/vzdump.lock' "
KILLED = "got unexpected control message:  "


SLIPS = [
    *twice(100, NO_STORAGE.format("shraed")),
    ("pve01", "", 3 * HOUR, NO_STORAGE.format("shraed"), []),
    backup(ABORTED, age=900),
    backup("interrupted by signal", id_="", age=910),
    backup("CT is locked (backup)", age=920),
    ("pve01", 100, 930, KILLED, [NO_LOCK + "(wait = 0)"]),
    ("pve01", "", 940, "unexpected status", [NO_LOCK + "(wait = 0)"]),
    ("pve01", 100, 950, KILLED, [NO_LOCK + "- got timeout"]),
    ("pve01", "", 960, "unexpected status", backup("", "--quiet 1")[4][:1]),
    ("pve01", 100, 970, "could not get storage information for 'local': can't use storage 'local' for backups", []),
    *twice("vzsnapshot:100", "snapshot feature is not available"),
    *twice("qmrollback:100", "snapshot 'nosuch' does not exist"),
    *twice("qmstop:100", "can't lock file '/var/lock/qemu-server/lock-100.conf' - got timeout"),
    *twice("qmstart:100", "VM 100 already running"),
    *twice("vzstart:100", "Configuration file 'nodes/pve02/lxc/100.conf' does not exist", node="pve02"),
    *twice("qmigrate:100", "unexpected status"),
]
JOB_OFFLINE = ("pve01", "", HOUR, OFFLINE, [])
LATER_RUN = backup("", "--quiet 1", id_="", age=300)
CASES = {
    "slips": (SLIPS, set()),
    "a job's failure among slips": ([*SLIPS, backup(FULL, "--quiet 1", age=4 * HOUR)], EVERYWHERE),
    "a job meets a locked guest": ([backup("VM is locked (snapshot)", "--quiet 1")], EVERYWHERE),
    "a job gets no lock": ([("pve01", "", HOUR, "unexpected status", [NO_LOCK + "- got timeout"])], EVERYWHERE),
    "a job's storage was removed": ([("pve01", 100, HOUR, NO_STORAGE.format("pbs"), [])], EVERYWHERE),
    "a manual backup fills the storage": ([backup(FULL)], EVERYWHERE),
    "a job fails as a whole": ([JOB_OFFLINE, backup(ABORTED, id_="", age=600)], EVERYWHERE),
    "its next run succeeds": ([JOB_OFFLINE, LATER_RUN], set()),
    "a guest's next backup succeeds": ([backup(FULL, "--quiet 1"), LATER_RUN], set()),
    "a disk's storage is gone": (
        twice("qmstart:100", "storage 'san' does not exist"),
        {"tasks", "diagnose", "overview"},
    ),
    "the guest is gone": (twice("qmstart:999", "timeout"), set()),
    "the service runs again": (twice("srvrestart:pveproxy", "timeout"), set()),
}


@pytest.mark.parametrize(("tasks", "places"), CASES.values(), ids=CASES)
def test_commands_and_alerts_agree(tasks, places):
    assert warnings(Site(tasks=tasks)) == places


def test_slips_stay_visible_in_tasks():
    report = run(Site(tasks=SLIPS), "tasks --all").report
    assert {finding.level for finding in report.findings if finding.code.startswith("tasks.")} == {Severity.NOTE}
    verdicts = {(failure["no_fault"], failure["lock_timeout"]) for failure in report.data["failed"]}
    assert verdicts == {("aborted", False), ("refused", False), ("died", False), (None, True)}


@pytest.mark.parametrize("line", ["tasks --node pve02", "tasks pve02"])
def test_success_on_another_node_counts_for_one_nodes_tasks(line):
    tasks = [*twice("qmstart:100", "timeout", node="pve02"), ("pve01", "qmstart:100", 300, "OK", [])]
    assert run(Site(tasks=tasks), line).alarms == []


@pytest.mark.parametrize("overdue_failed_too", [False, True])
def test_overdue_backup_leads(overdue_failed_too):
    guests = {100: ("pve01", "qemu-server", ["name: web"]), 101: ("pve02", "qemu-server", ["name: db"])}
    tasks = [backup(FULL, "--quiet 1")]
    if overdue_failed_too:
        tasks.append(backup_site.task("pbs", HOUR, failed=[101], node="pve02"))
    site = Site(
        guests=guests, jobs=job(), tasks=tasks, backups={"pbs": [(100, "qemu", 5 * HOUR), (101, "qemu", 3 * DAY)]}
    )
    report = run(site, "backups").report
    findings = [finding for finding in run(site, "diagnose").findings if finding.code.startswith("backup.")]
    issues = [issue for issue in poll(site).troubles if issue.kind == "backups"]
    for text in (report.headline, findings[0].text, issues[0].text):
        assert text.render("en").startswith("The backup to pbs is overdue for 101 db")
    assert report.tables[0].rows[0][0] == "101 db"


@pytest.mark.parametrize(
    ("name", "status", "node"),
    [
        ("qmstart:560", "Configuration file 'nodes/pve01/qemu-server/560.conf' does not exist", "pve01"),
        ("qmigrate:560", "unexpected status", "pve03"),
    ],
)
def test_slip_is_not_held_against_a_target(tmp_path, name, status, node):
    site = TaskSite(tmp_path)
    site.task(
        name, 600, status, node, log="2026-12-31 22:22:55 starting migration of VM 560 to node 'pve01' (192.0.2.1)\n"
    )
    assert (target_of(site, "guest migrate 560"), quotes(site, "guest migrate 560 pve01")) == ("pve01", [])


@dataclass
class AptSite(Site):
    refreshed_age: int = DAY

    def _text(self, node, argv, usual):
        if argv != Repositories.ARGV:
            return super()._text(node, argv, usual)
        at_s = self.now - self.refreshed_age
        text = re.sub(rf"(?m)^[\d.]+ \d+ (?={LISTS}|{REFRESH_OK})", f"{at_s}.000 {at_s} ", usual)
        assert text != usual
        return text


def test_refresh_without_a_task_resolves_the_nightly_one():
    site = AptSite(tasks=twice("aptupdate:", "command 'apt-get update' failed: exit code 100"))
    assert warnings(site) == {"tasks", "diagnose", "overview"}
    assert run(site, "diagnose").finding("tasks.unresolved").command == "updates"
    assert warnings(replace(site, refreshed_age=60)) == set()
