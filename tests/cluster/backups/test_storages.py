"""Each job is judged by its own storage."""

import pytest

from bot.core.action import Severity
from tests.cluster.backups.watch_helpers import issues
from tests.support.backup_site import DAY, HOUR, STORAGES, Site, job, task
from tests.support.in_process import run

JOBS_FILE = "/etc/pve/jobs.cfg"
LOCAL = job("to-local", storage="local", schedule="04:00")
USB = STORAGES + "\ndir: usb\n\tcontent backup\n\tnodes pve02\n"
LOCAL_OK = task("local", 8 * HOUR, finished=[100])
FAILED = task("pbs", 11 * HOUR, failed=[100])
OFFLINE = "could not activate storage 'pbs': pbs: error fetching datastores - 500 Can't connect"
JUST_LOCKED = {100: 8 * HOUR - 30}  # the local backup has changed the guest's file
MOVED = {"guests": {100: ("pve02", "qemu-server", ["name: web"])}, "edited": {100: HOUR}}


def site(*ages, **changes):
    """Return a guest with a good local backup, and a second job whose backups have these ages."""
    backups = {"local@pve01": [(100, "qemu", 8 * HOUR)], "pbs": [(100, "qemu", *ages)] if ages else []}
    usual = {"jobs": job() + LOCAL, "tasks": [LOCAL_OK], "edited": JUST_LOCKED}
    return Site(**{**usual, **changes, "backups": backups | changes.get("backups", {})})


def test_failing_job_is_not_hidden_by_one_that_succeeds():
    nights = [
        one
        for day in range(19)
        for one in (
            task("pbs", day * DAY + 11 * HOUR, failed=[100]),
            task("local", day * DAY + 8 * HOUR, finished=[100]),
        )
    ]
    cluster = site(19 * DAY + HOUR, tasks=nights)
    for command in ("backups", "diagnose"):
        (finding,) = (one for one in run(cluster, command).report.findings if one.code == "backup.failed")
        assert finding.subject.storage == "pbs"
        assert (
            "The last backup to pbs failed for 100 web. Guest 100: “backup owner check failed”. "
            "Its last good backup there: 19 days ago"
        ) in finding.text.render("en")
    result = run(cluster, "backups")
    assert (result.alarms, issues(cluster)) == (["backup.failed"], ["backups pve01"])
    assert result.report.tables[0].rows[0][2].render("en") == "19 days ago (pbs)"
    states = [(one["storage"], one["state"]) for one in result.report.data["guests"][0]["storages"]]
    assert states == [("pbs", "failed"), ("local", "ok")]
    assert [label.render("en") for label, _ in run(cluster, "backups 100").report.pairs][4:6] == ["pbs", "local"]


FAULTS = {
    "silently stopped": (lambda: site(3 * DAY), ["backup.overdue"]),
    "never ran": (site, ["backup.overdue"]),
    "never ran for a named guest": (lambda: site(jobs=job(vmid=100) + LOCAL), ["backup.overdue"]),
    "stopped on its node": (lambda: site(3 * DAY, jobs=job(node="pve01") + LOCAL), ["backup.overdue"]),
    "failed once": (lambda: site(20 * HOUR, tasks=[FAILED, LOCAL_OK]), ["backup.failed"]),
    "failed among others": (
        lambda: site(20 * HOUR, tasks=[task("pbs", 11 * HOUR, failed=[100], finished=[101]), LOCAL_OK]),
        ["backup.failed"],
    ),
    "failed in a new job": (lambda: site(tasks=[FAILED, LOCAL_OK], edited={JOBS_FILE: DAY}), ["backup.failed"]),
    "failed on an offline storage": (
        lambda: site(inactive=("pbs",), tasks=[("pve01", 100, 11 * HOUR, OFFLINE, []), LOCAL_OK]),
        ["backup.failed"],
    ),
    "whole task failed": (
        lambda: site(inactive=("pbs",), tasks=[("pve01", "", 11 * HOUR, OFFLINE, []), LOCAL_OK]),
        ["backup.task-failed"],
    ),
    "failed verification": (lambda: site(20 * HOUR, 11 * HOUR), ["backup.verification-failed"]),
    "one failed, one stopped": (
        lambda: site(3 * DAY, tasks=[task("local", HOUR, failed=[100])]),
        ["backup.overdue", "backup.failed"],
    ),
    "first backup hangs": (lambda: site(tasks=[LOCAL_OK, ("pve01", 100, 8 * DAY, "", [])]), ["backup.overdue"]),
}
HEALTHY = {
    "two jobs": lambda: site(11 * HOUR),
    "weekly second job": lambda: site(6 * DAY, jobs=job(schedule="sat 01:00") + LOCAL),
    "long first backup": lambda: site(tasks=[("pve01", 100, 3 * DAY, "", [])]),
    "job added yesterday": lambda: site(edited={JOBS_FILE: DAY}),
    "job enabled again yesterday": lambda: site(90 * DAY, edited={JOBS_FILE: DAY}),
    "new guest before the weekly job": lambda: site(
        jobs=job(schedule="sat 01:00") + LOCAL, backups={"pbs": [(101, "qemu", 5 * DAY)]}
    ),
    "guest being migrated": lambda: site(11 * HOUR, guests={100: ("pve01", "qemu-server", ["lock: migrate"])}),
    "guest just migrated": lambda: site(11 * HOUR, **MOVED),
    "guest migrated to a node with its own job": lambda: site(
        60 * DAY, jobs=job(node="pve02") + job("b", node="pve01", storage="local"), **MOVED
    ),
    "job of another node": lambda: site(storages=USB, jobs=job(storage="usb", node="pve02") + LOCAL),
    "storage of another node": lambda: site(storages=USB, jobs=job(storage="usb") + LOCAL),
    "retried since the listing": lambda: site(20 * HOUR, tasks=[FAILED, task("pbs", 90, finished=[100, 101])]),
    "retried after a migration": lambda: site(
        20 * HOUR, tasks=[FAILED, task("pbs", 90, finished=[100], node="pve02")], **MOVED
    ),
    "failed, then backed up": lambda: site(2 * HOUR, tasks=[FAILED, LOCAL_OK]),
    "whole task failed, then ran": lambda: site(2 * HOUR, tasks=[("pve01", "", 2 * DAY, OFFLINE, []), LOCAL_OK]),
    "manual backup failed elsewhere": lambda: site(9 * HOUR, tasks=[task("nas", DAY, failed=[100]), LOCAL_OK]),
}
UNKNOWN = {
    "listing fails": lambda: site(backups={"pbs": "timeout"}),
    "a hook enables the storage": lambda: site(storages=STORAGES + "\tdisable\n"),
    "backup left on a node that cannot be listed": lambda: site(
        11 * HOUR, backups={"local@pve01": "timeout", "local@pve02": [(100, "qemu", 9 * DAY)]}, **MOVED
    ),
}


@pytest.mark.parametrize(("build", "alarms"), FAULTS.values(), ids=FAULTS)
def test_fault(build, alarms):
    assert (run(build(), "backups").alarms, issues(build())) == (alarms, ["backups pve01"])


@pytest.mark.parametrize("build", HEALTHY.values(), ids=HEALTHY)
def test_healthy_cluster_raises_no_alert(build):
    assert (run(build(), "backups").report.level, issues(build())) == (Severity.GOOD, [])


@pytest.mark.parametrize("build", UNKNOWN.values(), ids=UNKNOWN)
def test_second_storage_that_cannot_be_checked_is_unknown(build):
    assert (run(build(), "backups").report.level, issues(build())) == (Severity.UNKNOWN, [])


@pytest.mark.parametrize(
    "options",
    [
        {"jobs": job(pool="prod") + LOCAL, "pools": "pool:prod::100::\n", "edited": {"/etc/pve/user.cfg": 20 * HOUR}},
        {"jobs": job(node="pve01") + LOCAL, "edited": {100: HOUR}},
    ],
    ids=["permission", "snapshot"],
)
def test_unrelated_edits_do_not_excuse_a_job_that_has_stopped(options):
    assert run(site(30 * DAY, **options), "backups").alarms == ["backup.overdue"]


@pytest.mark.parametrize(("off_site_s", "alarms"), [(20 * HOUR, ["backup.task-failed"]), (2 * HOUR, [])])
def test_local_backup_resolves_no_job_that_failed_before_it_named_its_storage(off_site_s, alarms):
    failed = ("pve01", "", 11 * HOUR, "can't acquire lock '/var/run/vzdump.lock' - got timeout", [])
    assert run(site(off_site_s, tasks=[LOCAL_OK, failed]), "backups").alarms == alarms
