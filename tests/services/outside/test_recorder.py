"""The record of outside changes, from the node's Perl script to the audit log."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from bot.app.factories import base
from bot.cluster.task_records.follower import MAX_WAIT_S
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.units import HOUR_S, SECOND_US
from bot.ledger.outside import GapCause, OutsideEdit, OutsideFlood, OutsideGap, OutsideTask, read_outside
from bot.services.outside import records
from bot.services.outside.recorder import OutsideRecorder
from bot.store import SqlLedger, SqlOutsideProgress, SqlSnapshotRepository
from bot.store.db.engine import read_tx
from bot.store.ledger.outside_progress import recorded_until_s
from tests.services.outside.logging_nodes import LOGIN, OWN, START_S, LoggingNodes

pytestmark = pytest.mark.integration

RECORDINGS = Path(__file__).parents[2] / "data/tasks"
DANA, TOKEN = "dana@pve", "ci@pve!deploy"
OUTDATED = Text("the reader is outdated", code="test.reader-outdated", traits=FindingTrait.READER_UNUSABLE)


class Site:
    def __init__(self, engine, folder):
        self.engine = engine
        self.now_s = START_S
        self.nodes = LoggingNodes(folder, "pve01", "pve02")
        self.first, self.second = self.nodes.by_name.values()
        self._seen = 0

    def now_us(self):
        return self.now_s * SECOND_US

    def recorder(self):
        """Return a new one, as a restart or another replica has."""
        return OutsideRecorder("lab", self.nodes, SqlOutsideProgress(self.engine, self.now_us), self.now_us, 60_000_000)

    def poll(self, rounds=2, after_s=60):
        """Return what these rounds have recorded."""
        for _ in range(rounds):
            self.now_s += after_s
            self.recorder().record_if_due()
        rows = sorted(SqlLedger(self.engine, self.now_us).page(), key=lambda row: row.seq)
        new, self._seen = [row for row in rows if row.seq > self._seen], rows[-1].seq
        return [record for row in new if (record := read_outside(row.kind, json.loads(row.body)["detail"]))]


@pytest.fixture
def site(engine, tmp_path):
    site = Site(engine, tmp_path)
    site.first.run("qmstop", 99, DANA)
    site.first.log(f"<{DANA}> update VM 99: -memory 512")
    assert [(gap.node, gap.cause) for gap in site.poll(1)] == [
        (node, GapCause.FIRST_START) for node in site.nodes.names
    ]
    return site


def summarize(changes):
    return [(change.operation, change.guests, change.account, change.keys) for change in changes]


def test_records_are_passed_on(site):
    passed = []
    site.first.run("qmreset", 100, DANA)
    for _ in range(2):
        site.now_s += 60
        replace(site.recorder(), recorded=passed.extend).record_if_due()
    assert summarize(passed) == [("reset", (100,), DANA, ())]


def test_each_change_is_recorded_once_with_its_account(site):
    upid = site.first.run("qmstop", 100, DANA)
    site.first.log(f"<{TOKEN}> update VM 100: -delete net1,tags -memory 2048")
    site.second.run("qmsnapshot", 101, unit=LOGIN)

    stop, edit, snapshot = site.poll()

    assert (type(stop), stop.upid, stop.account, stop.outcome) == (OutsideTask, upid, DANA, "succeeded")
    assert (type(edit), edit.account, edit.keys) == (OutsideEdit, TOKEN, ("memory", "net1", "tags"))
    assert (snapshot.node, snapshot.operation, snapshot.guests) == ("pve02", "snapshot", (101,))
    assert site.poll() == []


def test_recording_of_a_real_node(site):
    journal = (RECORDINGS / "outside-journal.export").read_bytes()
    site.first.import_journal(journal)
    with (site.first.tasks / "index").open("a") as index:
        index.write((RECORDINGS / "outside-index").read_text())
    user = "acceptance-erin@pve"

    assert summarize(site.poll()) == [
        ("stop", (99962,), user, ()),
        ("edit", (99962,), f"{user}!script", ("description", "onboot")),
        ("edit", (99962,), f"{user}!script", ("ciuser",)),
        ("snapshot", (99962,), "root@pam", ()),
        ("edit", (99962,), "root@pam", ("tablet",)),
    ]
    assert b"-cpuunits" in journal  # the bot's own edit
    assert b"s3cr" in journal
    assert "s3cr" not in site.nodes.printed


@pytest.mark.parametrize(
    "unit", [OWN, "pve-ha-lrm.service", "pvescheduler.service", "pve-daily-update.service", "pve-guests.service"]
)
def test_own_and_automatic_work_is_left_out(site, unit):
    site.first.run("qmstart", 100, unit=unit)
    site.first.log("<root@pam> update VM 100: -onboot 0", unit)
    assert site.poll() == []


def test_own_work_is_left_out_although_its_node_goes_down(site):
    site.first.run("qmshutdown", 100, unit=OWN)
    site.first.run("qmshutdown", 101, unit=LOGIN)
    site.poll(1)
    site.first.switch_off()
    assert summarize(site.poll(after_s=MAX_WAIT_S)) == [("shutdown", (101,), "root@pam", ())]


@pytest.mark.parametrize(
    ("options", "keys"),
    [
        ("-description hunter2 -hunter2 x -net99 x -cores 1", ("description",)),
        ("-description a\nhunter2\n\n-hunter2 b\n<root@pam> update VM 7: -args hunter2", ("description",)),
        ("-args -object secret,data=hunter2 -memory 512", ("args", "memory")),
        ("-description x -delete hunter2 -name hunter2", ("description", "name")),
        ("-description " + "hunter2 " * 2000 + "-tags a", ("description", "tags")),
        ("-hunter2 of a later release", ()),
    ],
    ids=["option", "lines", "arguments", "deletion", "long", "unknown key"],
)
def test_no_value_leaves_the_node(site, options, keys):
    site.first.log(f"<{TOKEN}> update VM 100: {options}")
    site.first.end(site.first.start("qmconfig", 101, DANA), "unable to parse 'hunter2'")

    changes = site.poll()

    assert sorted(summarize(changes)) == [("edit", (100,), TOKEN, keys), ("edit", (101,), DANA, ())]
    assert "hunter2" not in site.nodes.printed


@pytest.mark.parametrize("rounds_between", [0, 1])
def test_edit_that_is_also_a_task_appears_once(site, rounds_between):
    upid = site.first.start("qmconfig", 100, DANA)
    site.poll(rounds_between)
    site.first.log(f"<{DANA}> update VM 100: -scsi1 local:4", pid=int(upid.split(":")[2], 16))
    site.first.end(upid, "no space")

    (change,) = site.poll()

    assert (change.upid, change.keys, change.outcome) == (upid, ("scsi1",), "failed")


def test_long_task_is_recorded_while_it_runs_and_not_again(site):
    shell = site.first.start("vncshell")
    site.first.start("vncproxy", 100, DANA)
    assert site.poll() == []
    assert [(task.upid, task.outcome) for task in site.poll(1, MAX_WAIT_S)] == [(shell, "running")]
    site.first.switch_off()
    site.poll(after_s=HOUR_S)
    site.first.error = None
    site.first.end(shell)
    assert site.poll() == []


@pytest.mark.parametrize(
    ("type_", "id_", "guests"),
    [("wipedisk", "sdb", ()), ("cephdestroyosd", "100", ()), ("qmmove", "100-scsi0>101-scsi1", (100, 101))],
)
def test_any_other_task_is_recorded(site, type_, id_, guests):
    site.first.run(type_, id_, DANA)
    assert [task.guests for task in site.poll()] == [guests]


@pytest.mark.parametrize(("unit", "count"), [(OWN, 0), (LOGIN, 1)])
@pytest.mark.parametrize("is_source_away", [False, True])
def test_container_start_on_the_target_is_part_of_its_migration(site, unit, count, is_source_away):
    site.first.run("vzmigrate", 200, unit=unit, log="starting migration of CT 200 to node 'pve02'\n")
    site.second.run("vzstart", 200, unit=LOGIN)
    if is_source_away:
        site.first.switch_off()
        assert site.poll(3) == []
        site.first.error = None
    assert [(task.operation, task.target) for task in site.poll(3)] == [("migrate", "pve02")] * count


def test_backup_hides_its_own_stop_and_start(site):
    log = "INFO: Starting Backup of VM 100 (qemu)\nINFO: stopping virtual guest\nINFO: resuming VM again\n"
    backup = site.first.start("vzdump", 100, DANA, log=log)
    site.first.run("qmshutdown", 100)
    site.poll(3)
    site.first.run("qmstart", 100)
    site.first.end(backup)
    assert summarize(site.poll(3)) == [("backup", (100,), DANA, ())]


def test_absent_node_is_caught_up_across_a_rotation(site):
    site.first.switch_off()
    site.first.run("qmstop", 100, DANA)
    site.first.rotate()
    site.first.run("qmstart", 100, DANA)
    assert site.poll(3, HOUR_S) == []
    with read_tx(site.engine) as connection:
        assert recorded_until_s(connection) == {"lab": {"pve01": START_S + 60, "pve02": site.now_s - HOUR_S}}
    site.first.error = None
    assert [task.operation for task in site.poll()] == ["stop", "start"]


def test_dropped_tasks_give_a_gap(site):
    site.first.rotate()
    site.first.run("qmstop", 100, DANA)
    site.first.rotate()
    gap, stop = site.poll()
    assert gap == OutsideGap(node="pve01", since_s=START_S + 60, until_s=START_S + 120, cause=GapCause.ROTATED)
    assert stop.guests == (100,)


def test_lost_journal_gives_one_gap(site):
    for entry in site.first.journal.iterdir():
        entry.unlink()
    site.first.log(f"<{DANA}> update VM 100: -cores 2")
    gap, edit = site.poll(3)
    assert (gap.cause, edit.keys) == (GapCause.ROTATED, ("cores",))


def test_journal_cut_by_a_crash_repeats_nothing(site):
    site.first.log("stopping server")
    site.poll(1)
    max(site.first.journal.iterdir()).unlink()
    assert [gap.cause for gap in site.poll(4)] == [GapCause.ROTATED]


def test_index_cut_by_a_crash_repeats_nothing(site):
    before = (site.first.tasks / "index").read_text()
    site.first.clock_s += 10
    site.first.run("qmstop", 100, DANA)
    site.poll()
    (site.first.tasks / "index").write_text(before + "\0" * 20)
    site.first.run("qmstart", 100, DANA)
    gap, start = site.poll()
    assert (gap.cause, start.operation) == (GapCause.ROTATED, "start")


@pytest.mark.parametrize("step_s", [-400 * HOUR_S, 400 * HOUR_S])
def test_wrong_clock_loses_nothing(site, step_s):
    for clock_s in (START_S + step_s, START_S):
        site.first.clock_s = clock_s
        site.first.run("qmstop", 100, DANA)
        site.first.log(f"<{DANA}> update VM 100: -cores 2")
        assert [change.at_s for change in site.poll()] == [clock_s, clock_s]


def test_outdated_reader_gives_one_gap_and_is_caught_up(site):
    site.first.error = OUTDATED
    site.first.run("qmstop", 100, DANA)
    assert [(gap.node, gap.cause) for gap in site.poll(4)] == [("pve01", GapCause.UNREADABLE)]
    site.first.error = None
    assert [task.operation for task in site.poll()] == ["stop"]


def test_flood_is_counted_and_hides_no_other_account(site, monkeypatch):
    monkeypatch.setattr(records, "MAX_PER_ACCOUNT", 2)
    for vmid in range(100, 105):
        site.first.log(f"<{TOKEN}> update VM {vmid}: -tags a")
    site.first.clock_s += 1
    site.first.run("qmstop", 100, DANA)

    *changes, flood = site.poll()

    assert [change.account for change in changes] == [TOKEN, TOKEN, DANA]
    assert (flood.count, flood.accounts, flood.guests) == (3, {TOKEN: 3}, (102, 103, 104))
    for after_s, kind in ((60, OutsideFlood), (HOUR_S, OutsideEdit)):
        site.first.log(f"<{TOKEN}> update VM 100: -tags b")
        assert [*map(type, site.poll(after_s=after_s))] == [kind]


def test_replica_that_lost_its_lease_records_nothing(site):
    site.first.run("qmstop", 100, DANA)
    site.poll(1)
    recorded = []

    class StalledNodes:
        names = site.nodes.names

        def ask(self, calls):
            assert site.poll(1) == []  # the lease is held
            recorded.extend(site.poll(1, HOUR_S))
            return site.nodes.ask(calls)

    site.now_s += 60
    replace(site.recorder(), nodes=StalledNodes()).record_if_due()

    assert (len(recorded), site.poll()) == (1, [])
    assert SqlSnapshotRepository(site.engine, site.now_us).states() == {}


def test_a_round_is_one_call_of_the_reader(site):
    for type_ in ("qmstart", "qmigrate", "vzdump"):
        site.first.run(type_, 100)
    site.poll()
    calls = [call for call in site.nodes.rounds[-1] if call.node == "pve01"]
    assert (len(site.nodes.rounds), len(calls)) == (3, 4)
    assert base.node_reader().batch_command(calls)
