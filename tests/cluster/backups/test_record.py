"""Only a change of a job's own settings gives it more time for a guest."""

from dataclasses import replace

import pytest

from bot.cluster.pve.vzdump_jobs import JOBS_FILE, USERS_FILE, VzdumpJobs
from bot.services.monitoring.backup_record import decode_record
from bot.services.monitoring.snapshot import decode_snapshot
from tests.cluster.backups.watch_helpers import REFUSED, poll
from tests.support.backup_site import DAY, HOUR, Site, job
from tests.support.in_process import run

LOCAL = job("to-local", storage="local", schedule="04:00")
BACKUPS = {"local@pve01": [(100, "qemu", 8 * HOUR)], "pbs": [(100, "qemu", 9 * DAY), (101, "qemu", HOUR)]}
EDITED = {JOBS_FILE: HOUR}


def state_after(*sites):
    """Poll all sites in turn, and return the guest's state in the last."""
    stored = ""
    for site in sites:
        snapshot = poll(site, load_backup_record=lambda text=stored: decode_record(text))
        stored = decode_snapshot(snapshot.text).backup_record
    report = run(sites[-1], "backups 100", load_backup_record=lambda: decode_record(stored)).report
    state = report.data["guests"][0]["state"]
    assert ("backups pve01" in [issue.about for issue in snapshot.troubles]) == (state == "overdue")
    return state


@pytest.mark.parametrize(
    ("before", "after", "state"),
    [
        (job(), job() + job("new", vmid=555), "overdue"),
        (job(), job(comment="off-site", mailto="ops"), "overdue"),
        (job(vmid=100), job(vmid="100,101"), "overdue"),
        (job(vmid=100), job(), "overdue"),
        (job(), job("renamed"), "overdue"),
        (job(vmid=101), job(vmid="100,101"), "pending"),
        (job(exclude=100), job(), "pending"),
        (job(enabled=0), job(), "pending"),
        (job(schedule="monthly"), job(), "pending"),
        (job(storage="local"), job(), "pending"),
        (job(node="pve02"), job(), "pending"),
        ("", job(), "pending"),
    ],
)
def test_edit_of_the_jobs(before, after, state):
    site = Site(jobs=before + LOCAL, backups=BACKUPS)
    assert state_after(site, replace(site, jobs=after + LOCAL, edited=EDITED)) == state


def test_edit_does_not_excuse_a_guest_that_was_never_backed_up():
    site = Site(backups={})
    assert state_after(site, replace(site, edited=EDITED)) == "overdue"


@pytest.mark.parametrize(("members", "state"), [("100", "overdue"), ("101", "pending")])
def test_edit_of_the_users_excuses_only_a_guest_that_joined_the_pool(members, state):
    site = Site(jobs=job(pool="shop") + LOCAL, backups=BACKUPS, pools=f"pool:shop::{members}::\n")
    assert state_after(site, replace(site, pools="pool:shop::100::\n", edited={USERS_FILE: HOUR})) == state


def test_record_outlasts_a_poll_that_cannot_read_the_jobs():
    site = Site(jobs=job() + LOCAL, backups=BACKUPS)
    unread = replace(site, errors={VzdumpJobs.ARGV: REFUSED})
    assert state_after(site, unread, replace(site, edited=EDITED)) == "overdue"
