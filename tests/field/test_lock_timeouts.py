"""Tasks that time out on a lock: who holds it, and the way on. The errors are Proxmox VE 9.3's."""

import pytest

from bot.core.action import Severity
from bot.core.delegate_findings import screen_findings
from tests.field.node import NOW
from tests.field.recent_evidence_helpers import JournalSite
from tests.field.tasks_and_locks_helpers import DAY_S
from tests.support.in_process import run

pytestmark = pytest.mark.integration

HELD, TIMEOUT = "tasks.lock-held", "tasks.lock-timeout"
LOCKS = {"qm": "/var/lock/qemu-server/lock-560.conf", "vz": "/run/lock/lxc/pve-config-560.lock"}
SHARED = "clone failed: cfs-lock 'storage-nas' error: got lock request timeout"
LOCAL = "clone failed: can't lock file '/var/lock/pve-manager/pve-storage-nas' - got timeout"


@pytest.fixture
def site(tmp_path):
    site = JournalSite(tmp_path)
    site.running_for(DAY_S * 9)
    return site


def time_out(site, prefix="qm", ages_s=(420, 300, 120)):
    error = f"can't lock file '{LOCKS[prefix]}' - got timeout"
    for age_s in ages_s:
        site.task(f"{prefix}stop:560", age_s, error, "pve03", log=f"trying to acquire lock...\nTASK ERROR: {error}\n")


def lasting(site, name, age_s, duration_s, status, node="pve03"):
    upid = f"UPID:{node}:0000F000:00000001:{NOW - age_s:08X}:{name}:root@pam:"
    with (site.folder / node / "active").open("a") as active:
        active.write(f"{upid} 1 {NOW - age_s + duration_s:08X} {status}\n")


@pytest.mark.parametrize("line", ["guests 560", "guests", "tasks", "tasks 560", "diagnose"])
def test_hanging_reboot_is_named_with_the_forced_stop(site, line):
    site.task("qmreboot:560", 540, node="pve03")
    time_out(site)
    result = run(site, line)
    finding = result.finding(HELD)
    assert (result.report.level, finding.command) == (Severity.WARNING, "guest shutdown 560 --force")
    assert (finding.text.values["what"].values["holder"], finding.text.values["what"].values["n"]) == (
        "qmreboot 560",
        3,
    )
    assert "tasks.no-fault" not in result.codes


def test_container_shutdown_counts_in_the_summaries_and_only_its_team_sees_it(site):
    site.task("vncproxy:560", 900, node="pve03")
    site.task("vzshutdown:560", 540, node="pve03")
    time_out(site, "vz", [120])
    finding = run(site, "tasks").finding(HELD)
    assert finding.command == "guest shutdown 560 --force"
    assert HELD in [fault.code for fault in site.watch().slow_faults]
    assert screen_findings([finding], {560}) == (finding,)
    assert HELD not in [shown.code for shown in screen_findings([finding], {561})]


def test_other_task_is_not_offered_to_be_forced(site):
    site.task("qmsnapshot:560", 540, node="pve03")
    time_out(site)
    assert run(site, "tasks").finding(HELD).command.startswith("tasks log ")


def test_holder_is_not_guessed(site):
    site.task("qmreboot:561", 540, node="pve03")
    site.task("qmshutdown:560", 5, node="pve03")
    time_out(site)
    finding = run(site, "tasks").finding(HELD)
    assert (finding.command, finding.fix.values["path"]) == ("", LOCKS["qm"])


@pytest.mark.parametrize("history", ["yesterday", "holder ended", "later success", "once"])
def test_released_lock_is_quiet(site, history):
    time_out(site, ages_s={"yesterday": (DAY_S + 60, DAY_S), "once": (60,)}.get(history, (420, 300)))
    if history == "holder ended":
        lasting(site, "qmreboot:560", 540, 400, "VM quit/powerdown failed - got timeout")
    if history == "later success":
        site.task("qmreboot:560", 60, "OK", "pve03")
    assert HELD not in (*run(site, "tasks").codes, *run(site, "guests 560").codes)
    if history == "yesterday":
        assert run(site, "tasks").report.level is Severity.GOOD


@pytest.mark.parametrize(("error", "rivals"), [(SHARED, 2), (LOCAL, 1)])
def test_parallel_clones_waited_for_each_other(site, error, rivals):
    lasting(site, "qmclone:560", 1200, 60, error)
    lasting(site, "qmclone:560", 1199, 70, "OK")
    lasting(site, "qmclone:9000", 1201, 70, "OK", "pve01")
    result = run(site, "tasks")
    parts = {name: value for part in result.finding(TIMEOUT).text.parts() for name, value in part.values.items()}
    assert (result.report.level, parts["storage"], parts["n"]) == (Severity.NOTE, "nas", rivals)


@pytest.mark.parametrize("change", ["reboot", "shutdown"])
def test_card_of_a_change_that_would_wait_for_the_lock_names_its_holder(site, change):
    site.task("qmreboot:560", 540, node="pve03")
    assert HELD not in run(site, f"guest {change} 560").codes
    time_out(site)
    result = run(site, f"guest {change} 560")
    assert not result.refused
    assert "guest shutdown 560 --force" in result.finding(HELD).fix.render("en")
    assert HELD not in run(site, "guest shutdown 560 --force").codes
