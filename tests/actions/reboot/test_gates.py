"""The gates of a reboot, when planning and as real shell text."""

import json
from dataclasses import replace

import pytest

from bot.cluster.changes.guards import build_guard
from bot.cluster.host.boot_state import BOOT_ID, SCHEDULED_SHUTDOWN
from bot.cluster.operations.reboot import boot, gates
from bot.cluster.pve.tasks.running import BackupJob, BackupJobs, Task, Tasks
from bot.core.action import NOT_YET, CommandResult, PerNode
from bot.core.i18n import verbatim
from bot.core.preconditions import UNDESCRIBED, describe
from bot.demo.cluster.program import ProcessOutput
from tests.actions.reboot.node_harness import HA_STATUS, NODE, Cluster, with_fields
from tests.real_pve.replay import records


@pytest.fixture(scope="module")
def facts():
    return Cluster().facts()


def verdict(facts, node=NODE, **options):
    """Return whether each finding blocks, by code."""
    return {finding.code: finding.blocks for finding in gates.check(node, facts, **options)}


def enter_maintenance(cluster, node):
    cluster.execute(("ha-manager", "crm-command", "node-maintenance", "enable", node))


def recorded(fact):
    return [record.answer for record in records("operations") if record.argv == fact.ARGV]


@pytest.mark.parametrize(
    "shape",
    [{}, {"ha": False}, {"count": 2, "qdevice": True}, {"count": 1, "ha": False}, {"standalone": True, "ha": False}],
    ids=str,
)
def test_a_healthy_node_passes_every_gate(shape):
    cluster = Cluster(**shape)
    facts = cluster.facts()
    arm, _ = boot.reboot_steps(NODE, facts)
    assert verdict(facts) == {}
    assert cluster.shell(arm.guard) == cluster.probe(boot.recovery_step(NODE, facts)) == (0, "")
    assert UNDESCRIBED not in [item.words for item in describe(arm.guard)]


def test_two_nodes_need_a_qdevice():
    assert verdict(Cluster(2).facts()) == {"maintenance.quorum-at-risk": True}


@pytest.mark.parametrize(
    ("shape", "fault", "code", "cause"),
    [
        ({"count": 4}, lambda c: c.power("pve04", "off"), "reboot.nodes-offline", "votes present: 3"),
        ({}, lambda c: enter_maintenance(c, "pve03"), "reboot.peer-in-maintenance", "pve03 is in HA maintenance"),
        ({}, lambda c: c.set(tasks=(("pve03", "vzdump", ""),)), "reboot.tasks-running", "vzdump (pve03)"),
        ({}, lambda c: c.set(tasks=((NODE, "qmcreate", "150"),)), "reboot.tasks-running", "qmcreate 150 (pve01)"),
        ({}, lambda c: c.set(tasks=((NODE, "download", "a.iso"),)), "reboot.tasks-running", "download a.iso (pve01)"),
        (
            {"count": 2, "qdevice": True},
            lambda c: c.service("pve02", "corosync-qdevice", runs=False),
            "maintenance.quorum-at-risk",
            "QDevice",
        ),
    ],
)
def test_a_fault_blocks_the_request_the_wait_and_the_guard(shape, fault, code, cause):
    """One node at a time: PegaProx/project-pegaprox#40 and #141, lae/ansible-role-proxmox#145."""
    cluster = Cluster(**shape)
    before = cluster.facts()
    fault(cluster)
    assert verdict(cluster.facts()) == {code: True}
    exit_, line = cluster.probe(gates.wait_step(NODE, before))
    assert (exit_, cause in line) == (NOT_YET, True), line
    assert cluster.shell(build_guard(*gates.guard_lines(NODE, before))) == (1, line)


@pytest.mark.parametrize(("age_s", "may_be_stuck"), [(600, False), (14 * 3600, True)])
def test_an_old_task_is_not_simply_awaited(facts, age_s, may_be_stuck):
    rows = json.dumps([{"node": NODE, "type": "vzdump", "id": "440", "starttime": 1000}])
    tasks = Tasks.parse(CommandResult(NODE, 0, rows, sent_at_us=(1000 + age_s) * 10**6))
    (finding,) = gates.check(NODE, replace(facts, tasks=PerNode({NODE: tasks}, {})))
    assert ("/pve-cluster tasks" in finding.fix.render("en")) == may_be_stuck


def test_consoles_and_the_nodes_own_maintenance_do_not_change_the_plan():
    cluster = Cluster()
    wait = gates.wait_step(NODE, cluster.facts())
    cluster.set(tasks=((NODE, "vncshell", ""), (NODE, "vncproxy", "100"), ("pve02", "qmdelsnapshot", "200")))
    enter_maintenance(cluster, NODE)
    after = cluster.facts()
    assert (verdict(after), gates.wait_step(NODE, after), cluster.probe(wait)) == ({}, wait, (0, ""))


def test_two_nodes_suffice_if_the_node_stays_a_member():
    assert verdict(Cluster(2).facts(), reboots=False, goes_down=False) == {}


@pytest.mark.parametrize("shape", [{"count": 7}, {"count": 5}, {"count": 4, "qdevice": True}], ids=str)
def test_an_offline_member_is_tolerated_and_may_return(shape):
    cluster = Cluster(**shape)
    enter_maintenance(cluster, "pve04")
    cluster.set(tasks=(("pve04", "vzdump", ""),))
    cluster.power("pve04", "off")
    facts = cluster.facts()
    wait, guard = gates.wait_step(NODE, facts), build_guard(*gates.guard_lines(NODE, facts))
    assert verdict(facts) == {"reboot.offline-tolerated": False}
    assert cluster.probe(wait) == cluster.shell(guard) == (0, "")
    assert UNDESCRIBED not in [item.words for item in describe(guard)]
    cluster.power("pve04", "on")
    assert cluster.probe(wait) == (0, "")
    cluster.power("pve03", "off")
    assert (cluster.probe(wait)[0], cluster.shell(guard)[0]) == (NOT_YET, 1)


def test_lowered_expected_votes_are_no_margin():
    cluster = Cluster(6)
    for node in ("pve04", "pve05", "pve06"):
        cluster.power(node, "off")
    cluster.execute(("pvecm", "expected", "3"))
    facts = cluster.facts()
    assert facts.views.best.quorate
    assert verdict(facts) == {"reboot.nodes-offline": True}


@pytest.mark.parametrize(
    ("state", "blocks"), [("started", True), ("fence", True), ("stopped", False), ("recovery", False)]
)
def test_fencing_of_an_offline_member_must_finish(state, blocks):
    cluster = Cluster(5)
    cluster.power("pve05", "off")
    facts = with_fields(cluster.facts(), "ha", services={"vm:500": ("pve05", state)})
    assert verdict(facts).get("reboot.fencing-pending", False) == blocks


def test_a_dead_link_holds_the_run_unless_the_approvers_were_warned():
    cluster = Cluster()
    before = cluster.facts()
    cluster.link("pve02", 1, up=False)
    after = cluster.facts()
    assert verdict(after) == {"reboot.link-down": False}
    assert cluster.probe(gates.wait_step(NODE, before))[0] == NOT_YET
    assert cluster.probe(gates.wait_step(NODE, after))[0] == 0


def test_an_unknown_or_unreachable_node_is_refused():
    cluster = Cluster()
    cluster.power(NODE, "off")
    facts = cluster.facts()
    assert verdict(facts) == {"corosync.service-node-unreachable": True}
    assert verdict(facts, "pve09") == {"corosync.service-unknown-node": True}
    assert gates.preconditions(NODE, facts)["boot_id"] == ""


@pytest.mark.parametrize(
    ("name", "node", "fields", "expected"),
    [
        ("boots", "pve02", {"is_rebooting": True}, {"reboot.already-pending": True}),
        ("boots", "pve02", {"has_scheduled_shutdown": True}, {"reboot.shutdown-scheduled": True}),
        ("boots", NODE, {"has_new_interfaces": True}, {"reboot.network-changes-pending": False}),
        ("boots", "pve02", {"has_new_interfaces": True}, {}),
        ("clients", "pve02", {"address": "10.0.1.11"}, {"reboot.jump-host": False}),
        ("clients", "pve02", {"address": "10.0.1.13"}, {}),
        ("clocks", NODE, {"offset_us": -40_000_000}, {"reboot.clock-skew": True}),
        ("tried", NODE, {"why": "bad"}, {"corosync.service-conf-rejected": True}),
        ("writable", NODE, {"writable": False}, {"corosync.restart-pmxcfs-read-only": True}),
        ("ha", NODE, {"timestamp_s": 1}, {"ha.master-stale": True}),
        ("backups", NODE, {"jobs": (BackupJob("daily", "21:00", 600),)}, {"reboot.backup-soon": False}),
        ("backups", NODE, {"jobs": (BackupJob("daily", "21:00", 7200),)}, {}),
    ],
)
def test_findings(facts, name, node, fields, expected):
    assert verdict(with_fields(facts, name, node, **fields)) == expected


def test_a_peer_that_is_shutting_down_blocks(facts):
    lrms = facts.lrm.any.by_node
    stopping = {**lrms, "pve02": replace(lrms["pve02"], mode="shutdown")}
    assert verdict(with_fields(facts, "lrm", by_node=stopping)) == {"reboot.peer-stopping": True}


def test_pending_network_changes_matter_only_for_a_reboot(facts):
    assert verdict(with_fields(facts, "boots", has_new_interfaces=True), reboots=False) == {}


@pytest.mark.parametrize("name", ["boots", "tasks", "daemons", "resources", "ha", "lrm", "services", "links"])
def test_an_unread_gate_blocks(facts, name):
    assert verdict(replace(facts, **{name: PerNode({}, {NODE: verbatim("timeout")})})) == {"reboot.read-failed": True}


def test_the_wait_against_recorded_and_broken_answers():
    cluster = Cluster()
    script = gates.wait_step(NODE, cluster.facts()).argv[2]
    migrating, ended = recorded(Tasks)
    for argv, answer, expected in [
        (Tasks.ARGV, migrating.stdout, (NOT_YET, "tasks are running: qmigrate 101 (pve01)")),
        (Tasks.ARGV, ended.stdout, (0, "")),
        (Tasks.ARGV, "", (NOT_YET, "cannot read the task list")),
        (Tasks.ARGV, ProcessOutput("", "ipcc failed", 255), (NOT_YET, "ipcc failed")),
        (HA_STATUS, "master pve02 (old timestamp - dead?, Fri)", (NOT_YET, "HA has no active master")),
        (HA_STATUS, "master pve02 (active, Fri)\nservice vm:1 (pve05, fence)", (NOT_YET, "HA is fencing pve05")),
        (("cat", SCHEDULED_SHUTDOWN), "MODE=reboot", (1, "a shutdown is scheduled")),
    ]:
        assert cluster.shell(script, {argv: answer}) == expected
    assert cluster.shell(script, {("cat", BOOT_ID): "other"})[0] == 1


def test_recorded_tasks_and_backup_jobs():
    assert [Tasks.parse(output).running for output in recorded(Tasks)] == [(Task("pve01", "qmigrate", "101"),), ()]
    [output] = recorded(BackupJobs)
    assert BackupJobs.parse(output).jobs == (BackupJob("backup-daily", "21:00", 69461),)
    disabled = json.dumps([job | {"enabled": 0} for job in json.loads(output.stdout)])
    assert BackupJobs.parse(replace(output, stdout=disabled)).jobs == ()
