"""The schedules and commands in vzdump.cron."""

import pytest

from bot.cluster.pve.vzdump_cron import longest_gap_s, parse_lines
from bot.core.action import Severity
from tests.support.backup_site import DAY, HOUR, Site, job
from tests.support.in_process import run


@pytest.mark.parametrize(
    ("schedule", "gap_s"),
    [
        ("30 1 15 * *", 31 * DAY),
        ("0 2 1,15 * *", 17 * DAY),
        ("0 2 31 * *", 61 * DAY),
        ("0 2 */10 * *", 10 * DAY),
        ("0 2 1 */3 *", 92 * DAY),
        ("0 2 1 Jan,JUL *", 184 * DAY),
        ("0 2 29 2 *", 1461 * DAY),
        ("*/15 * * * *", 900),
        ("0 8-18/2 * * *", 14 * HOUR),
        ("0 1,22 * * *", 21 * HOUR),
        ("0 2 * * mon-fri", 3 * DAY),
        ("0 2 * * 5-7", 5 * DAY),
        ("0 2 * * */2", 2 * DAY),
        ("0 2 1-7 * sun", 7 * DAY),
        ("0 2 */2 * sun", 21 * DAY),
        ("@hourly", HOUR),
        ("@midnight", DAY),
        ("@weekly", 7 * DAY),
        ("@monthly", 31 * DAY),
        ("@annually", 366 * DAY),
        *((invalid, None) for invalid in ("@reboot", "0 2 30 2 *", "60 2 * * *", "*/0 * * * *", "0 2 L * *", "")),
    ],
)
def test_longest_gap(schedule, gap_s):
    assert longest_gap_s(schedule) == gap_s


def test_lines_of_the_web_interface_are_shown_as_calendar_events():
    lines = parse_lines("0 2 * * 6  root vzdump 100\n5 21 * * 1-5 root vzdump 100\n30 1 15 * * root vzdump 100\n")
    assert [line.display_schedule for line in lines] == ["sat 2:00", "mon..fri 21:05", "30 1 15 * *"]


@pytest.mark.parametrize(
    ("line", "state"),
    [
        ("30 1 15 * * root vzdump 100 --storage pbs --quiet 1", "ok"),
        ("  @monthly\troot /usr/bin/vzdump 100 --storage pbs", "ok"),
        ("@weekly root vzdump 100 --storage pbs", "overdue"),
        ("@monthly root vzdump --all --storage pbs >/dev/null 2>&1", "ok"),
        ("@monthly root vzdump --all 1 --storage pbs && sleep 5 # since 2024", "ok"),
        ("@monthly root nice -n 19 ionice -c3 vzdump 100 --notes-template '$5; {{guestname}}'", "ok"),
        ("@monthly root vzdump 101 --storage pbs", "uncovered"),
        ("@monthly root #vzdump 100 --storage pbs", "uncovered"),
        ("#@monthly root vzdump 100 --storage pbs", "uncovered"),
        ('MAILTO = "root"', "uncovered"),
        ("0 2 L * * root vzdump 101 --storage pbs", "uncovered"),
        ("0 2 L * * root vzdump 100 --storage pbs", "unknown"),
        ("0 2 * * * vzdump 100 --storage pbs", "unknown"),
        ("@reboot root vzdump 100 --storage pbs", "unknown"),
        (r"0 2 * * sun root [ $(date +\%d) -le 7 ] && vzdump 100 --storage pbs", "unknown"),
        ("@daily root vzdump $(cat /root/guests2) --storage pbs", "unknown"),
        ("@daily root vzdump 100 --mailto 'root", "unknown"),
        ("@daily root /usr/local/bin/backup.sh", "unknown"),
    ],
)
def test_state_with_a_backup_of_11_days_ago(line, state):
    cron = f'PATH="/usr/sbin:/usr/bin:/sbin:/bin"\n\n{line}\n'
    report = run(Site(jobs="", cron=cron, backups={"pbs": [(100, "qemu", 11 * DAY)]}), "backups").report
    assert report.data["guests"][0]["state"] == state
    assert report.level is {"ok": Severity.GOOD, "unknown": Severity.UNKNOWN}.get(state, Severity.WARNING)


def test_script_casts_no_doubt_on_a_guest_with_a_job():
    site = Site(jobs=job(), cron="@daily root /usr/local/bin/backup.sh\n")
    assert run(site, "backups").report.level is Severity.GOOD
