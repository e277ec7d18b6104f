"""Who `history` names for Proxmox's tasks, on a recording of the real programs."""

import json
import re
from dataclasses import replace
from datetime import UTC
from pathlib import Path

import pytest

from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.task_records.evidence import SCOPE_PREFIX, TaskMarkers
from bot.commands.cluster import Cluster
from bot.core.action import CommandResult, NodeUnreachableError
from bot.core.bmc import Power
from bot.core.i18n import verbatim
from bot.core.step_ticket import unit_name
from bot.core.units import SECOND_US
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from bot.ledger.history import HistoryQuery
from bot.ledger.query import AuditQuery
from bot.services.audit.listing import DisplayContext
from bot.services.history.filters import HistorySearch
from bot.services.history.task_rows import slack_report
from bot.services.history.tasks import read_tasks
from tests.support.fake_bmcs import FakeBmcs
from tests.support.simulated_nodes import SimulatedNodes

RECORDING = Path(__file__).parents[2] / "data/tasks/who-stopped.json"
DANA = "acceptance-dana@pve"
ROOT = "root@pam"
SHELL = f"{ROOT}, from an SSH or console login"
VM_99920 = [
    ("create", SHELL),
    ("start", SHELL),
    ("stop", DANA),
    ("migrate", f"{DANA}!script (API token)"),
    ("stop", SHELL),
    ("start", "HA"),
    ("stop", f"{DANA}, through HA"),
    ("destroy", SHELL),
]


class RecordedNodes:
    """Answers only for the tasks that a read names. A read that is deleted from `lines` fails."""

    names = ("pve01", "pve02")

    def __init__(self):
        self.lines = json.loads(RECORDING.read_text())

    def ask(self, calls):
        return [self._answer(call.node, call.argv) for call in calls]

    def _answer(self, node, argv):
        reads = {TaskHistory.ARGV[:4]: "index", TaskMarkers.argv(()): "markers"}
        read = reads.get(argv[:4], "journal" if argv[0] == "journalctl" else "targets")
        if read not in self.lines[node]:
            return NodeUnreachableError(verbatim("no answer"))
        lines = self.lines[node][read]
        if read != "index":
            lines = [line for line in lines if re.search(r"UPID(:[^:]*){7}", line)[0] in " ".join(argv)]
        return CommandResult(node, 0, "\n".join(lines))


@pytest.fixture
def nodes():
    return RecordedNodes()


def history(nodes, guest="", limit=20, what="", **filters):
    query = HistoryQuery(AuditQuery(**filters), what, guest)
    page = read_tasks([Cluster("prod", nodes)], query, limit)
    return slack_report(page, HistorySearch(query, f" {guest}"), DisplayContext(UTC, {}))


def actors(report):
    rows = zip(report.data["proxmox_tasks"]["rows"], report.pairs, strict=True)
    return [(row["operation"], text.render("en").partition("\n")[0]) for row, (_, text) in rows][::-1]


def codes(report):
    return {finding.code for finding in report.findings}


def test_each_operation_is_attributed_once(nodes):
    report = history(nodes, "99920")
    assert actors(report) == VM_99920
    assert report.data["proxmox_tasks"]["own_count"] == 1
    assert codes(report) == {"history.tasks-root", "history.tasks-own", "history.tasks-rotated"}


def test_container_restart_is_related_to_its_migration(nodes):
    assert actors(history(nodes, "99921", node="pve02")) == [
        ("migrate", SHELL),
        ("start", f"{ROOT}, during the migration from pve01"),
        ("destroy", SHELL),
    ]


def test_bots_reboot_and_migration_are_left_out(nodes):
    assert actors(history(nodes, "99922"))[2:] == [
        ("start", "the guest's reboot"),
        ("start", SHELL),
        ("shutdown", SHELL),
        ("start", SHELL),
        ("migrate", f"{SHELL}, through HA"),
    ]


def test_roots_start_in_the_same_second_as_the_bots_stays(nodes):
    nodes.lines["pve01"]["index"].append("UPID:pve01:00000C03:00003D82:6B370A6C:qmstart:99920:root@pam: 6B370A6C OK")
    assert actors(history(nodes, "99920")) == [*VM_99920[:3], ("start", ROOT), *VM_99920[3:]]


def test_request_survives_has_shutdown_before_the_migration(nodes):
    upid = "UPID:pve02:00000F95:00008D00:6B370B36:qmshutdown:99922:root@pam:"
    nodes.lines["pve02"]["index"].append(f"{upid} 6B370B37 OK")
    nodes.lines["pve02"]["markers"].append(f"/var/log/pve/tasks/6/{upid}:task started by HA resource agent")
    assert actors(history(nodes, "99922"))[-2:] == [("migrate", f"{SHELL}, through HA"), ("shutdown", "HA")]


def test_older_reader_hides_and_labels_nothing(nodes):
    for reads in nodes.lines.values():
        del reads["journal"], reads["markers"]
    report = history(nodes, "99920")
    assert len(report.pairs) == 11
    assert {row["origin"] for row in report.data["proxmox_tasks"]["rows"]} == {"user"}
    assert "history.tasks-unchecked" in codes(report)


def test_silent_nodes_are_named(nodes):
    nodes.lines["pve01"].clear()
    report = history(nodes, "99920")
    assert actors(report) == [("start", "an incoming migration"), *VM_99920[4:]]
    assert report.data["proxmox_tasks"]["clusters"]["prod"]["unread_nodes"] == ["pve01"]
    nodes.lines["pve02"].clear()
    report = history(nodes, "99920")
    assert (report.level, codes(report)) == ("unknown", {"history.tasks-unread"})


def test_powered_off_node_is_not_blamed_on_ssh():
    cluster = SimulatedNodes(SimulatedCluster(pve_prod())).as_cluster("prod")
    query = HistoryQuery(AuditQuery(), "", "101")
    page = read_tasks([replace(cluster, bmcs=FakeBmcs({"pve04": Power.OFF}))], query, 20)
    report = slack_report(page, HistorySearch(query, " 101"), DisplayContext(UTC, {}))
    (gap,) = (finding for finding in report.findings if finding.code == "history.tasks-unread")
    assert "pve04 is powered off" in gap.text.render("en")


def test_filters(nodes):
    assert actors(history(nodes, "99920", text="DANA", what="power")) == [VM_99920[2], VM_99920[6]]
    assert actors(history(nodes, node="pve02", outcomes=frozenset({"failed"}))) == [("start", SHELL)]
    assert actors(history(nodes, node="pve01", text="bulk")) == [("bulk-start", "the node's boot or shutdown")]
    assert actors(history(nodes, "99920", since_us=0x6B370A8D * SECOND_US)) == VM_99920[6:]


@pytest.mark.parametrize("most_examined", [3, 150])
def test_pages_lose_and_repeat_nothing(nodes, monkeypatch, most_examined):
    whole = actors(history(nodes, node="pve02"))
    monkeypatch.setattr("bot.cluster.task_records.facts._MAX_EXAMINED", most_examined)
    report = history(nodes, node="pve02", limit=2)
    paged = actors(report)
    while older_s := report.data["proxmox_tasks"]["older_s"]:
        assert report.buttons
        report = history(nodes, node="pve02", limit=2, until_us=older_s * SECOND_US)
        paged = actors(report) + paged
    assert paged == whole


def _add_task(nodes, type_, *, vmid, user=ROOT, unit=""):
    """Add a task in the form of the recorded ones. The types are those of real snapshots and backups."""
    started = nodes.lines["pve01"]["index"][-1].split(":")[4]
    upid = f"UPID:pve01:00000001:00000001:{started}:{type_}:{vmid}:{user}:"
    nodes.lines["pve01"]["index"].append(f"{upid} {started} OK")
    if unit:
        entry = {"MESSAGE": f"<{ROOT}> starting task {upid}", "_SYSTEMD_UNIT": unit}
        nodes.lines["pve01"]["journal"].append(json.dumps(entry))


CARE_TASKS = {
    "qmsnapshot": "Snapshot of VM 77777",
    "vzsnapshot": "Snapshot of CT 77777",
    "qmdelsnapshot": "Deletion of a snapshot of VM 77777",
    "vzdelsnapshot": "Deletion of a snapshot of CT 77777",
    "qmrollback": "Rollback of VM 77777",
    "vzrollback": "Rollback of CT 77777",
    "vzdump": "Backup of VMID 77777",
    "qmstop": "Stop of VM 77777",
    "vzstop": "Stop of CT 77777",
    "qmreset": "Reset of VM 77777",
}


@pytest.mark.parametrize(("type_", "title"), CARE_TASKS.items())
def test_snapshots_backups_and_forced_stops_name_their_user(nodes, type_, title):
    _add_task(nodes, type_, vmid="77777", user=DANA)
    report = history(nodes, "77777")
    assert [heading.render("en") for heading, _ in report.pairs] == [title]
    assert actors(report)[0][1] == DANA


@pytest.mark.parametrize("type_", CARE_TASKS)
@pytest.mark.parametrize("unit", [f"{unit_name('abc')}.service", f"{SCOPE_PREFIX}abc.scope"])
def test_the_bots_snapshots_backups_and_forced_stops_are_not_repeated(nodes, type_, unit):
    _add_task(nodes, type_, vmid="77777", unit=unit)
    tasks = history(nodes, "77777").data["proxmox_tasks"]
    assert (tasks["rows"], tasks["own_count"]) == ([], 1)


def test_backup_jobs_are_left_out(nodes):
    _add_task(nodes, "vzdump", vmid="77777", unit="pvescheduler.service")
    _add_task(nodes, "vzdump", vmid="")
    rows = history(nodes, node="pve01", limit=100).data["proxmox_tasks"]["rows"]
    assert rows
    assert "backup" not in {row["operation"] for row in rows}
