"""`remove pve05 --ceph`, on recordings of Ceph 18.2 in which pve05 had two OSDs, a monitor and the only manager."""

import shlex
import subprocess
from dataclasses import replace

import pytest

from bot.actions.remove import ceph_plan, plan
from bot.actions.remove.checks import check
from bot.actions.remove.facts import Args, Facts
from bot.actions.remove.report import failure_report, report
from bot.cluster.pveceph.health import NO_RESPONSE, CephStatus
from bot.commands.reads.gather import FactCollector
from bot.core.action import NOT_YET, CommandResult, Severity
from bot.core.i18n import verbatim
from bot.demo.cluster.guard import run_guard
from bot.demo.cluster.program import ProcessOutput
from tests.actions.remove import helpers
from tests.actions.remove.cleanup_helpers import CONF_WITHOUT_NODE, FOUR
from tests.actions.remove.helpers import ALIVE, CONF_CMD, FOLDERS, KEYS, MEMBERS, PVE05, everywhere, head_output
from tests.lab.remove_cases import TESTED_ON_RECORDINGS
from tests.support.recorded_ceph import answer_read, dead_node, recorded
from tests.support.recorded_nodes import members

PLAIN, WITH_CEPH = Args(PVE05), Args(PVE05, ceph=True)
CLEANUP, CLEANUP_WITH_CEPH = Args(PVE05, cleanup=True), Args(PVE05, cleanup=True, ceph=True)
OSD_DUMP, CONF, NODES = "ceph osd dump", "cat /etc/pve/ceph.conf", "ceph node ls --format json"
CRUSH, MONITORS = "ceph osd crush dump --format json", "ceph mon dump --format json"
GROUPS, STATUS = "ceph pg dump pgs_brief --format json", "ceph status --format json"
REMOVED = {
    **everywhere(MEMBERS, members("pve01", FOUR, quorate=True, online=ALIVE)),
    **everywhere(CONF_CMD, CONF_WITHOUT_NODE),
    **everywhere(FOLDERS, "/etc/pve/nodes/pve01\n"),
    **everywhere(KEYS, head_output(KEYS, "", "")),
}


class CephNodes(helpers.ProbingNodes):
    """Only pve02 has Ceph, so it is not the member that runs `pvecm delnode`."""

    ceph = None
    is_slow = False

    def _answer(self, call):
        if call.node not in ALIVE or "ceph" not in " ".join(call.argv):
            return super()._answer(call)
        if call.node == "pve02" and self.is_slow and call.argv == CephStatus.ARGV:
            return CommandResult(call.node, NO_RESPONSE, "")
        if call.node == "pve02":
            return answer_read(self.ceph, call)
        return CommandResult(call.node, 0 if call.argv[0] == "sh" else 127, "")


def gather(ceph, args=WITH_CEPH, more=None, *, is_slow=False, **options):
    usual = {(name, command): output for name in ALIVE for command, output in helpers.DEFAULT_ANSWERS.items()}
    more = (REMOVED if args.cleanup else {}) if more is None else more
    nodes = CephNodes("one-node-down", {**usual, ("pve05", "*"): verbatim("timed out"), **more}, ("pve05",))
    nodes.ceph, nodes.is_slow = ceph, is_slow
    return FactCollector(nodes, **options).gather(Facts, lambda facts: plan.followup_facts(args, facts))


def edited(ceph, line, old, new):
    assert old in ceph[line].stdout
    return ceph | {line: ProcessOutput(ceph[line].stdout.replace(old, new))}


def findings(ceph, args=WITH_CEPH):
    return {found.code: found for found in check(args, gather(ceph, args))}


def blockers(ceph, args=WITH_CEPH):
    return [code for code, found in findings(ceph, args).items() if found.blocks]


def outline(ceph, args=WITH_CEPH):
    steps = plan.plan(args, gather(ceph, args))
    return [step.argv[3] if step.argv[0] == "sh" else " ".join(step.argv) for step in steps]


def step_with(word, ceph=None):
    steps = ceph_plan.plan(gather(ceph or dead_node("new-manager")).for_node(PVE05), ())
    return next(step for step in steps if word in step.argv)


def run(script, ceph):
    answers = {tuple(line.split()): output for line, output in ceph.items()}
    return run_guard(script, answers | {("hostname",): ProcessOutput("pve02\n")}, 30)


def with_leftover_address():
    return edited(dead_node("purged"), CONF, "mon_host = ", "mon_host = 10.0.1.15 ")


def test_plan_without_a_manager():
    assert blockers(dead_node()) == []
    assert outline(dead_node()) == [
        "ceph-start-manager",
        "ceph-data-survives",
        "ceph osd out osd.0 osd.1",
        "ceph-data-survives",
        "ceph-purge",
        "ceph osd crush remove pve05",
        "ceph mon remove pve05",
        "ceph auth rm mds.pve05",
        "ceph auth rm mgr.pve05",
        "ceph-edit-conf",
        "pvecm delnode pve05",
    ]


def test_every_ceph_step_runs_on_a_ceph_node_and_requires_the_node_to_be_off():
    *steps, delnode = plan.plan(WITH_CEPH, gather(dead_node()))
    assert ({step.on for step in steps}, delnode.on) == ({"pve02"}, "pve01")
    absence = delnode.guard[delnode.guard.index("corosync-quorumtool") :]
    assert all(absence in step.guard for step in steps if not step.wait)


@pytest.mark.parametrize(
    ("state", "code"), [("", "remove.ceph-copies-estimated"), ("new-manager", "remove.ceph-copies")]
)
def test_card_shows_the_copies_that_remain(state, code):
    found = findings(dead_node(state))
    assert "vm 2 of 3 copies, ec 3 of 4 shards" in found[code].text.render("en")
    assert {"remove.ceph-at-min-size", "ceph.few-monitors"} <= found.keys()


def test_single_remaining_copy_is_allowed_with_a_warning():
    ceph = edited(dead_node(), OSD_DUMP, "'vm' replicated size 3 min_size 2", "'vm' replicated size 2 min_size 1")
    assert (blockers(ceph), findings(ceph)["remove.ceph-single-copy"].text.values["pools"]) == ([], "vm")


def with_pool(size, min_size):
    new = f"'vm' replicated size {size} min_size {min_size}"
    return edited(dead_node(), OSD_DUMP, "'vm' replicated size 3 min_size 2", new)


def with_state(state):
    return edited(dead_node("new-manager"), GROUPS, '"state":"active+clean"', f'"state":"{state}"')


UNSAFE_STATES = ("unknown", "incomplete", "down", "stale+active+clean", "activating", "active+clean+inconsistent")
REFUSALS = [
    ("remove.ceph-daemons-running", dead_node("before")),
    ("remove.ceph-daemons-running", edited(dead_node(), OSD_DUMP, "osd.1 down", "osd.1 up  ")),
    ("remove.ceph-daemons-running", dead_node("purged", "mds-up")),
    ("remove.ceph-data-inactive", dead_node("second-osd-down")),
    (
        "remove.ceph-data-inactive",
        edited(dead_node("new-manager"), STATUS, '"pgmap":{', '"pgmap":{"unfound_objects":1,'),
    ),
    *(("remove.ceph-data-inactive", with_state(state)) for state in UNSAFE_STATES),
    ("remove.ceph-below-min-size", with_pool(1, 1)),
    ("remove.ceph-below-min-size", with_pool(2, 2)),
    ("remove.ceph-below-min-size", edited(dead_node(), OSD_DUMP, "osd.2 up  ", "osd.2 down")),
    ("remove.ceph-below-min-size", edited(dead_node(), CRUSH, '"type":"host"', '"type":"osd"')),
    ("remove.ceph-osd-moved", edited(dead_node(), CRUSH, '"name":"pve05"', '"name":"pve04"')),
    ("remove.ceph-unread", dead_node("new-manager") | {GROUPS: ProcessOutput(exit=124)}),
    ("remove.ceph-unread", dead_node("new-manager") | {GROUPS: dead_node("before")[GROUPS]}),
    ("remove.ceph-unread", dead_node() | {STATUS: ProcessOutput(exit=124)}),
    ("remove.ceph-unread", dead_node() | recorded("conf-error")),
    ("remove.ceph-unread", edited(dead_node(), CONF, "fsid = ", "fsid = 0")),
]


@pytest.mark.parametrize(("code", "ceph"), REFUSALS)
def test_refusal(code, ceph):
    assert blockers(ceph) == [code]


def test_refusals_that_the_lab_leaves_out_are_covered():
    assert {code for code, _ in REFUSALS} | {"remove.cleanup-only-ceph"} == TESTED_ON_RECORDINGS.keys()


def test_slow_status_is_read_again():
    assert check(WITH_CEPH, gather(dead_node(), is_slow=True)) == check(WITH_CEPH, gather(dead_node()))


def test_old_failed_osd_of_another_node_is_left_to_the_guards():
    ceph = edited(dead_node(), OSD_DUMP, "osd.2 up   in ", "osd.2 down out")
    ceph = edited(ceph, OSD_DUMP, "size 4 min_size 3", "size 4 min_size 2")
    assert blockers(ceph) == []
    assert "vm unknown" in findings(ceph)["remove.ceph-copies-estimated"].text.render("en")


def test_osd_that_last_ran_on_another_node_is_kept_with_the_crush_host():
    ceph = edited(dead_node("new-manager"), NODES, '"pve05":[0,1]', '"pve05":[0],"pve04":[1]')
    assert "remove.ceph-host-kept" in findings(ceph)
    assert [line for line in outline(ceph) if line.startswith("ceph osd")] == ["ceph osd out osd.0"]


def test_fully_qualified_host_name():
    ceph = edited(dead_node(), NODES, '"pve05":', '"pve05.example.com":')
    assert (outline(ceph), blockers(ceph, PLAIN)) == (outline(dead_node()), ["remove.has-ceph-daemons"])


def test_failed_metadata_server_without_a_standby_is_reported():
    ceph = dead_node("purged", "mds-laggy")
    assert (blockers(ceph), "remove.ceph-no-mds" in findings(ceph)) == ([], True)


def test_plan_survives_ceph_marking_the_osds_out_and_rebuilding():
    before = gather(dead_node("new-manager"))
    approved = plan.preconditions(WITH_CEPH, before)
    later = edited(dead_node("new-manager"), OSD_DUMP, "down in ", "down out")
    after = gather(later | {GROUPS: dead_node("purged")[GROUPS]}, rechecked=approved)
    assert (plan.plan(WITH_CEPH, after), plan.preconditions(WITH_CEPH, after)) == (
        plan.plan(WITH_CEPH, before),
        approved,
    )


def test_fewer_copies_than_approved_supersede_the_plan():
    approved = {"ceph_copies": {"1": 3}}
    assert plan.preconditions(WITH_CEPH, gather(dead_node(), rechecked=approved))["ceph_copies"]["1"] == 2


def test_interrupted_run_continues_with_what_is_left():
    ceph = dead_node("purged") | {line: dead_node()[line] for line in (CONF, MONITORS)}
    assert outline(ceph) == ["ceph mon remove pve05", "ceph-edit-conf", "pvecm delnode pve05"]
    assert outline(dead_node("purged")) == ["pvecm delnode pve05"]


# Without --ceph


def test_refusal_points_to_the_flag():
    found = findings(dead_node(), replace(PLAIN, delete_replication=True))["remove.has-ceph-daemons"]
    assert found.command == "remove pve05 --delete-replication --ceph"


@pytest.mark.parametrize("state", ["conf-error", "no-quorum"])
def test_unreadable_ceph_is_not_an_absent_one(state):
    assert blockers(dead_node() | {NODES: ProcessOutput(exit=1)} | recorded(state), PLAIN) == ["remove.read-failed"]


def test_leftovers_are_reported():
    found = findings(with_leftover_address(), PLAIN)["remove.ceph-leftovers"]
    assert (found.blocks, found.text.values["names"]) == (False, "mon_host=10.0.1.15")
    assert "remove.ceph-leftovers" not in findings(dead_node("purged"), PLAIN)


def test_external_cluster_is_never_changed():
    external = dead_node() | {CONF: ProcessOutput(exit=1)}
    assert findings(external)["remove.has-ceph-daemons"].command == ""
    unrelated = dead_node("purged") | {CONF: ProcessOutput(exit=1)}
    assert (blockers(unrelated), outline(unrelated)) == ([], ["pvecm delnode pve05"])


# After the node has left the cluster


def test_cleanup_needs_the_flag_for_ceph():
    found = findings(with_leftover_address(), CLEANUP)
    assert found["remove.cleanup-only-ceph"].blocks
    assert found["remove.ceph-leftovers"].command == "remove pve05 --cleanup --ceph"
    assert outline(with_leftover_address(), CLEANUP_WITH_CEPH) == ["ceph-edit-conf"]
    assert blockers(with_leftover_address(), CLEANUP_WITH_CEPH) == []
    assert blockers(dead_node("purged"), CLEANUP_WITH_CEPH) == ["remove.cleanup-nothing-to-do"]


def test_cleanup_purges_under_the_same_checks_and_asks_for_a_statement():
    assert outline(dead_node(), CLEANUP_WITH_CEPH) == outline(dead_node())[:-1]
    assert plan.attestation(CLEANUP_WITH_CEPH, gather(dead_node(), CLEANUP_WITH_CEPH))
    assert blockers(dead_node("second-osd-down"), CLEANUP_WITH_CEPH) == ["remove.ceph-data-inactive"]


def test_removed_node_is_pointed_to_cleanup():
    (found,) = check(WITH_CEPH, gather(dead_node(), more=REMOVED))
    assert found.command == "remove pve05 --cleanup --ceph"


@pytest.mark.parametrize(
    ("ceph", "level", "left"),
    [
        (dead_node("purged"), Severity.GOOD, []),
        (with_leftover_address(), Severity.WARNING, ["mon_host=10.0.1.15"]),
        (dead_node("purged") | {MONITORS: ProcessOutput(exit=124)}, Severity.WARNING, None),
    ],
)
@pytest.mark.parametrize("args", [CLEANUP, CLEANUP_WITH_CEPH])
def test_success_is_read_from_the_maps(args, ceph, level, left):
    facts = gather(ceph, args)
    result = report(args, facts, facts)
    assert (result.level, result.data["ceph_left"]) == (level, left)


def test_failure_names_what_is_left_and_the_same_command():
    facts = gather(dead_node("second-osd-down"))
    result = failure_report(WITH_CEPH, facts, facts, 2)
    assert [found.code for found in result.findings] == ["remove.ceph-data-inactive", "remove.ceph-leftovers"]
    assert [text.render("en") for text in result.next] == ["/pve-cluster remove pve05 --ceph"]


# The scripts, in a real shell


def test_guards_pass_in_the_approved_state():
    assert [run(step_with(word).guard, dead_node("new-manager")).exit for word in ("out", "ceph-purge", "mon")] == [
        0
    ] * 3


UUID = dead_node()[OSD_DUMP].stdout.partition("osd.1 ")[2].partition("\n")[0].split()[-1]
UNSAFE_DATA = {
    "no manager": dead_node(),
    "second OSD down": dead_node("second-osd-down"),
    "unfound": dead_node("new-manager")
    | {line: out for line, out in recorded("dead-node-unfound").items() if " pg " in line},
    "outdated": dead_node("new-manager") | {GROUPS: dead_node("before")[GROUPS]},
    "not ready": edited(dead_node("new-manager"), GROUPS, '"pg_ready":true', '"pg_ready":false'),
    "unparsed": edited(dead_node("new-manager"), GROUPS, '"pgid"', '"id"'),
    "fewer copies": edited(dead_node("new-manager"), GROUPS, '"acting":[', '"acting":[2],"was":['),
    **{state: with_state(state) for state in UNSAFE_STATES},
}
OTHER_OSDS = {
    "up": edited(dead_node("new-manager"), OSD_DUMP, "osd.1 down", "osd.1 up  "),
    "ID reused": edited(dead_node("new-manager"), OSD_DUMP, UUID, UUID[::-1]),
    "ran again": edited(dead_node("new-manager"), OSD_DUMP, "up_from ", "up_from 1"),
}


@pytest.mark.parametrize("name", UNSAFE_DATA)
def test_unsafe_data_stops_the_wait_and_the_purge(name):
    assert run(step_with("ceph-purge").guard, UNSAFE_DATA[name]).exit == 1
    assert run(shlex.join(step_with("ceph-data-survives").argv), UNSAFE_DATA[name]).exit == NOT_YET


@pytest.mark.parametrize("name", OTHER_OSDS)
def test_only_the_approved_osds_are_touched(name):
    results = [run(step_with(word).guard, OTHER_OSDS[name]) for word in ("out", "ceph-purge")]
    assert all(result.exit == 1 and "not the approved OSD" in result.stderr for result in results)


def test_purge_is_verified_in_the_map():
    ignored = dead_node("new-manager") | {"ceph osd purge osd.0 --yes-i-really-mean-it": ProcessOutput()}
    result = run(shlex.join(step_with("ceph-purge").argv), ignored)
    assert (result.exit, result.stderr) == (1, "osd.0 still exists\n")


def test_monitor_in_quorum_is_kept():
    assert run(step_with("mon").guard, dead_node("before")).stderr == "mon.pve05 is in quorum\n"


def test_ceph_conf_changes_only_once_the_monitor_is_gone():
    guard = step_with("ceph-edit-conf").guard
    assert (run(guard, dead_node("new-manager")).exit, run(guard, dead_node("purged")).exit) == (1, 0)


@pytest.mark.parametrize("fault", ["", "changed", "invalid", "locked"])
def test_ceph_conf_edit(tmp_path, fault):
    step, conf, lock = step_with("ceph-edit-conf"), tmp_path / "ceph.conf", tmp_path / "priv/lock/file-ceph_conf"
    old = dead_node()[CONF].stdout + "# new\n" * (fault == "changed")
    conf.write_text(old)
    (lock if fault == "locked" else tmp_path).mkdir(parents=True, exist_ok=True)
    for tool, body in {
        "ceph": "exit 1" if fault == "invalid" else f"[ -d {lock} ] && echo {step.argv[5]}",
        "sleep": "",
    }.items():
        (tmp_path / tool).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / tool).chmod(0o700)
    argv = [word.replace("/etc/pve", str(tmp_path)) for word in step.argv]
    result = subprocess.run(argv, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, capture_output=True, check=False)
    assert (result.returncode, conf.read_text()) == ((1, old) if fault else (0, dead_node("purged")[CONF].stdout))
    assert (lock.exists(), (tmp_path / "ceph.conf.new").exists()) == (fault == "locked", False)
