"""Backups in the health watch and `diagnose`, and the cache that keeps slow listings out of their way."""

from concurrent.futures import Future
from dataclasses import replace

import pytest

from bot.cluster.backups.guest_files import BackupOptions
from bot.cluster.backups.status import BackupTasks
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pve.vzdump_jobs import VzdumpJobs
from bot.commands.cluster import Cluster
from bot.commands.syntax.parser import parse
from bot.connectors.ssh.cache import ReadCache
from bot.core.action import RemoteCommand
from bot.core.supplied_facts import BackupExemptions
from tests.cluster.backups.watch_helpers import REFUSED, issues, poll
from tests.support.backup_site import DAY, HOUR, Site, job, task
from tests.support.in_process import ACTIONS, run
from tests.support.processors import make_processor

OLD = {"pbs": [(100, "qemu", 3 * DAY)]}
NO_DISKS = {100: ("pve01", "qemu-server", ["name: web", "scsi0: a:x,backup=0"])}
LOCKED_BY_BACKUP = {"tasks": [task("pbs", 5 * HOUR, finished=[100])], "edited": {100: 5 * HOUR - 30}}


class Background:
    """Runs a site's reads for a `ReadCache`, or leaves them running while `hangs` is set."""

    def __init__(self, site, *, hangs=False):
        self.site, self.hangs, self.time_s, self.started = site, hangs, 0.0, 0
        self.cache = ReadCache(self._submit, lambda: self.time_s)

    def _submit(self, calls):
        self.started += len(calls)
        futures = [Future() for _ in calls]
        for future, answer in () if self.hangs else zip(futures, self.site.ask(calls), strict=True):
            future.set_result(answer)
        return futures


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, []),
        ({"backups": OLD}, ["backups pve01"]),
        ({"tasks": [("pve01", 100, HOUR, "job errors", [])]}, ["backups pve01"]),
        ({"tasks": [("pve01", "", HOUR, "interrupted by signal", [])]}, ["backups pve01"]),
        ({"guests": {100: ("pve01", "qemu-server", ["lock: backup"])}}, ["backup-lock pve01"]),
        ({"jobs": job(enabled=0)}, ["backup-coverage pve01"]),
        ({"jobs": job(vmid=101), "edited": {100: HOUR}}, []),
        ({"backups": {"pbs": "timeout"}}, []),
        ({"guests": NO_DISKS}, ["backup-data pve01"]),
        ({"guests": NO_DISKS, "edited": {100: HOUR}}, []),
        ({"guests": NO_DISKS, **LOCKED_BY_BACKUP}, ["backup-data pve01"]),
        ({"guests": NO_DISKS, "backups": {"pbs": "timeout"}}, ["backup-data pve01"]),
        ({"guests": NO_DISKS, "jobs": job(vmid=101)}, ["backup-coverage pve01"]),
        ({"guests": {100: ("pve01", "qemu-server", ["scsi0: a:x,backup=0", "scsi1: a:y"])}}, []),
        ({"guests": {100: ("pve04", "qemu-server", ["name: web"])}, "backups": OLD}, []),
    ],
)
def test_issues(changes, expected):
    assert issues(Site(**changes)) == expected


def test_cluster_without_a_job_alerts_unless_its_guests_are_exempt():
    site = Site(jobs="", backups=OLD)
    assert (issues(site), site.listed) == (["backup-coverage pve01"], [])
    assert issues(site, backup_exemptions=BackupExemptions(all=True)) == []
    assert issues(Site(backups=OLD), backup_exemptions=BackupExemptions(guests=frozenset({100}))) == []


@pytest.mark.parametrize(
    ("changes", "persists"),
    [
        ({}, False),
        ({"guests": {}}, False),
        ({"backups": {"pbs": "timeout"}}, True),
        ({"inactive": ("pbs",)}, True),
        ({"backups": {}, "edited": {100: HOUR}}, True),
        ({"backups": {"pbs": [(100, "qemu", 31 * HOUR)]}, "tasks": [("pve01", "", 90, "", [])]}, True),
        ({"errors": {BackupTasks.ARGV: REFUSED}}, True),
        ({"errors": {VzdumpJobs.ARGV: REFUSED}}, True),
    ],
)
def test_only_evidence_resolves_an_issue(changes, persists):
    assert poll(Site(**changes)).may_still_have("backups pve01") == persists


@pytest.mark.parametrize(
    ("changes", "persists"),
    [
        ({"guests": {100: ("pve01", "qemu-server", ["name: web", "scsi0: a:x"])}}, False),
        ({"guests": {}}, False),
        ({"edited": {100: HOUR}}, True),
        ({"guests": {100: ("pve04", *NO_DISKS[100][1:])}}, True),
        ({"errors": {BackupOptions.ARGV: REFUSED}}, True),
        ({"errors": {VzdumpJobs.ARGV: REFUSED}}, True),
    ],
)
def test_only_an_included_disk_resolves_backups_without_data(changes, persists):
    (issue,) = (each for each in poll(Site(guests=NO_DISKS)).troubles if each.kind == "backup-data")
    assert poll(Site(**{"guests": NO_DISKS, **changes})).may_still_have_fault(issue, issue.faults[0]) == persists


def test_exempt_vm_needs_no_data_in_its_backups():
    assert issues(Site(guests=NO_DISKS), backup_exemptions=BackupExemptions(guests=frozenset({100}))) == []


def test_change_never_uses_the_cache():
    cluster = Cluster("lab", Site(), cache=Background(Site()).cache)
    processor = make_processor({cluster.name: cluster}, ACTIONS)
    caches = [processor._collectors.build(cluster, parse(line, ACTIONS)).cache for line in ("backups", "reboot pve01")]
    assert caches == [cluster.cache, None]


def test_diagnose_checks_backups_and_status_does_not():
    site = Site(backups=OLD)
    assert ("backup.overdue" in run(site, "status").codes, site.listed) == (False, [])
    assert "backup.overdue" in run(site, "diagnose").codes


def test_watch_never_waits_for_a_listing_or_repeats_it():
    background = Background(Site(), hangs=True)
    for background.time_s in (0, 3600):
        seen = poll(background.site, cache=background.cache)
        assert "off pve04" in [one.about for one in seen.troubles]
        assert seen.may_still_have("backups pve01")
    assert background.started == 4
    assert run(background.site, "backups", cache=background.cache).report.data["guests"][0]["state"] == "unknown"


def test_commands_and_the_watch_share_listings():
    site = Site()
    background = Background(replace(site, now=site.now - 200))
    poll(site, cache=background.cache)
    background.time_s = 200
    assert "backup.cached-listing" in run(site, "backups", cache=background.cache).codes
    background.time_s = 400
    poll(site, cache=background.cache)
    assert background.started == 4
    run(site, "backups", cache=background.cache)
    assert background.started == 8


def test_old_listing_serves_during_a_refresh_and_makes_nothing_overdue():
    site = Site()
    background = Background(Site(now=site.now - HOUR, backups={"pbs": [(100, "qemu", 29 * HOUR + 1800)]}))
    poll(site, cache=background.cache)
    background.time_s, background.hangs = HOUR, True
    assert not poll(site, cache=background.cache).may_still_have("backups pve01")
    assert background.started == 8


def test_failed_listing_is_retried_sooner():
    background = Background(Site(backups={"pbs": "timeout"}))
    for background.time_s, started in ((0, 4), (30, 4), (61, 5)):
        run(background.site, "backups", cache=background.cache)
        assert background.started == started


@pytest.mark.parametrize("line", ["backups", "backups 100", "diagnose", "impact pve01"])
def test_command_lists_again_after_a_backup_and_the_watch_does_not(line):
    site = Site(backups=OLD)
    background = Background(site)
    poll(site, cache=background.cache)
    background.time_s = 120
    run(site, line, cache=background.cache)
    assert len(site.listed) == 4
    site.tasks = [task("pbs", 90, finished=[100])]
    (tasks,) = site.ask([RemoteCommand("pve01", BackupTasks.ARGV)])
    site.errors = {TaskHistory.ARGV: tasks}  # `impact` reads all tasks
    poll(site, cache=background.cache)
    assert len(site.listed) == 4
    run(site, line, cache=background.cache)
    assert len(site.listed) == 8


def test_guests_state_follows_its_fresh_restore_points():
    site = Site(backups=OLD)
    background = Background(site)
    poll(site, cache=background.cache)
    site.backups = {"pbs": [(100, "qemu", 60)]}
    data = run(site, "backups 100", cache=background.cache).report.data
    assert (data["guests"][0]["state"], data["restore_points"][0]["time"]) == ("ok", site.now - 60)
