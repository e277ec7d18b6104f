"""A failure has the same quote in every report, in the alert and on the card."""

from datetime import UTC

import pytest

from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.tasks.history import TaskLogs
from bot.commands.cluster import Cluster
from bot.ledger.history import HistoryQuery
from bot.ledger.query import AuditQuery
from bot.services.audit.listing import DisplayContext
from bot.services.history.filters import HistorySearch
from bot.services.history.task_rows import slack_report
from bot.services.history.tasks import read_tasks
from tests.field.journal import logging, write
from tests.field.recent_evidence_helpers import JournalSite, events
from tests.support.in_process import run

pytestmark = pytest.mark.integration

STATUS = "start failed: QEMU exited with code 1"
REASON = "no physical interface on bridge 'vmbr0'"  # pve-common 9.2.15, Network.pm: activate_bridge_vlan
MIGRATION_ERROR = "2027-01-15 07:48:20 ERROR: migration aborted (duration 00:00:01): "
IN_ERROR = "service 'vm:560' in error state, must be disabled and fixed first"
LOG = (
    f"generating cloud-init ISO\n{REASON}\n"
    "kvm: -netdev type=tap,id=net0,ifname=tap560i0: network script /usr/libexec/qemu-server/pve-bridge failed with "
    f"status 6400\nTASK ERROR: {STATUS}\n"
)


def failing_start(folder, config="onboot: 1\n"):
    site = JournalSite(folder)
    for age_s in (1500, 700):
        site.task("qmstart:560", age_s, STATUS, "pve03", log=LOG)
    root = folder / "root"
    index = (folder / "pve03/index").read_text()
    write(root, {"var/log/pve/tasks/index": index, "etc/pve/local/qemu-server/560.conf": config})
    site.others.states["pve03"]["commands"] |= logging(GuestExits, root)["commands"]
    return site


def test_failed_start(tmp_path):
    site = failing_start(tmp_path)
    quote = run(site, "tasks").report.data["failed"][0]["error"]
    assert STATUS in quote
    assert REASON in quote
    for line in ("guests 560", "guests", "status", "diagnose"):
        assert f"“{quote}”" in run(site, line).finding("guest.start-failed").text.render("en"), line
    (issue,) = [issue for issue in site.watch().troubles if issue.kind == "start-failed"]
    assert f"“{quote}”" in issue.text.render("en")
    assert events(run(site, "guests 560"), "failed-task") == [quote]
    assert f"“{quote}”" in run(site, "guest reboot 560").finding("tasks.unresolved").text.render("en")


def test_ha_error_quotes_the_start(tmp_path):
    site = failing_start(tmp_path)
    site.ha("error")
    for path in ("/etc/pve/ha/resources.cfg", "/etc/pve/ha/manager_status"):
        text = site.states["pve01"]["files"][path].replace("480", "560").replace('"node": "pve02"', '"node": "pve03"')
        for state in site.others.states.values():
            state["files"][path] = text
    assert REASON in run(site, "status").finding("ha.service-error").text.render("en")
    assert any(REASON in issue.text.render("en") for issue in site.watch().troubles)


def test_guest_that_may_stay_off_costs_no_read(tmp_path):
    site = failing_start(tmp_path, config="")
    run(site, "status")
    site.watch()
    assert not [call for call in site.calls if call.argv[:4] == TaskLogs.COMMAND]


def test_migration_is_quoted_by_the_start_on_its_target(tmp_path):
    site = JournalSite(tmp_path)
    site.fail_migration()
    quotes = {failure["error"] for failure in run(site, "tasks").report.data["failed"]}
    assert [*quotes] == events(run(site, "guests 560"), "failed-task")


@pytest.mark.parametrize(
    ("name", "status", "reason"),
    [
        ("qmstart:560", STATUS, REASON),
        (
            "vzstart:560",
            "startup for container '560' failed",
            "lxc_create_network_priv: 3466 Failed to create network device",
        ),
        ("qmigrate:560", "migration aborted", f"{MIGRATION_ERROR}no export formats for 'nas:560/vm-560-disk-0.raw'"),
        ("hastart:560", "command 'ha-manager set vm:560 --state started' failed: exit code 255", IN_ERROR),
    ],
)
def test_history_quotes_as_tasks_does(tmp_path, name, status, reason):
    site = JournalSite(tmp_path)
    site.task(name, 700, status, "pve03", log=f"{reason}\nTASK ERROR: {status}\n")
    quote = run(site, "tasks").report.data["failed"][0]["error"]
    assert reason.removeprefix(MIGRATION_ERROR) in quote
    query = HistoryQuery(AuditQuery(), "", "560")
    report = slack_report(
        read_tasks([Cluster("lab", site)], query, 20), HistorySearch(query, ""), DisplayContext(UTC, {})
    )
    assert any(quote in text.render("en") for _, text in report.pairs)
