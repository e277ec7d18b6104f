"""The real blockers, guard and probes against recordings of Ceph."""

import json
from dataclasses import replace

import pytest

from bot.cluster.changes.guards import build_guard
from bot.cluster.pveceph import scripts, shutdown, steps
from bot.cluster.pveceph.health import CephStatus
from bot.cluster.pveceph.shutdown import CephNode, Facts
from bot.core.action import NOT_YET, CommandResult, ParseError, PerNode
from bot.core.i18n import verbatim
from bot.demo.cluster.program import ProcessOutput
from tests.support.recorded_ceph import NODE, recorded, run_recorded

DAEMONS = ("mon.pve01", "mgr.pve01", "mds.pve01", "osd.0", "osd.1")
SET_UP = PerNode({NODE: CephStatus(is_set_up=True)}, {})
PLANNED = Facts(SET_UP, PerNode({NODE: CephNode(DAEMONS, is_listed=True)}, {}))
STATUS = "ceph status --format json"


def inspect(state, node=NODE, changes=None):
    return Facts(SET_UP, PerNode({NODE: CephNode.parse(run_recorded(state, CephNode.argv(node), changes))}, {}))


def blockers(facts):
    return [finding.code.removeprefix("ceph.") for finding in shutdown.check(NODE, facts) if finding.blocks]


def edited(line, old, new):
    output = recorded("healthy")[line]
    assert old in output.stdout
    return {line: replace(output, stdout=output.stdout.replace(old, new))}


@pytest.mark.parametrize(
    ("state", "node", "expected"),
    [
        ("healthy", "pve01", []),
        ("healthy", "pve02", []),
        ("noout", "pve01", []),
        ("other-flags", "pve01", ["stop-warnings"]),
        ("min-size", "pve01", ["not-ok-to-stop"]),
        ("error", "pve01", ["stop-errors"]),
        ("osd-down", "pve02", ["not-ok-to-stop", "stop-warnings", "pgs-not-clean"]),
        ("no-quorum", "pve01", ["stop-unresponsive"]),
        ("manager-hung", "pve01", ["stop-unresponsive"]),
        ("no-manager", "pve01", ["stop-unresponsive", "stop-warnings"]),
    ],
)
def test_check_gate_and_guard_agree(state, node, expected):
    """PegaProx/project-pegaprox#403 went on while Ceph's state was unknown."""
    assert blockers(inspect(state, node)) == expected
    assert run_recorded(state, steps.gate(node, PLANNED)[0].argv).exit == (NOT_YET if expected else 0)
    guard = run_recorded(state, ("sh", "-c", build_guard(*steps.guard_lines(node, PLANNED), "echo next")))
    assert (guard.exit, guard.stdout, bool(guard.stderr)) == ((1, "", True) if expected else (0, "next\n", False))


def test_every_kind_of_daemon_is_judged():
    """PegaProx/project-pegaprox#40 began the next node while one was down."""
    reasons = dict(inspect("node-down", "pve02").node.any.obstacles)["not ok to stop"]
    assert {reason.split()[0] for reason in reasons.split("; ")} == {"osd", "mon", "mds", "mgr"}


def test_other_flags_block_both_on_an_osd_and_on_the_cluster():
    warnings = dict(inspect("other-flags").node.any.obstacles)["warning"]
    assert [warning.split(":")[0] for warning in warnings.split("; ")] == ["OSDMAP_FLAGS", "OSD_FLAGS"]


@pytest.mark.parametrize(
    ("line", "expected"),
    [("[WRN] RECENT_CRASH", []), ("[WRN] RECENT_CRASH_2", ["stop-warnings"]), ("[ERR] RECENT_CRASH", ["stop-errors"])],
)
def test_warnings_are_judged_by_code(line, expected):
    """PegaProx/project-pegaprox#747 was held up by a harmless warning."""
    assert blockers(inspect("healthy", changes={"ceph health detail": ProcessOutput(f"{line}: text\n")})) == expected


@pytest.mark.parametrize(("age_s", "expected"), [(4 * 3600 - 1, ["bulk-restart"]), (4 * 3600, [])])
def test_the_bulk_restart_lock_blocks_until_it_expires(age_s, expected):
    (lock,) = json.loads(recorded("bulk-restart")[f"ceph config-key dump {scripts.LOCK_PREFIX}"].stdout).values()
    clock = {"date +%s": ProcessOutput(f"{json.loads(lock)['timestamp'] + age_s}\n")}
    assert blockers(inspect("bulk-restart", changes=clock)) == expected


def test_only_unflagged_osds_get_noout():
    healthy, flagged = inspect("healthy"), inspect("noout")
    assert (healthy.daemons, healthy.flagged, flagged.flagged) == (DAEMONS, (), (0, 1))
    assert " ".join(steps.set_noout(NODE, healthy, healthy.unflagged)[0].argv) == "ceph osd set-group noout osd.0 osd.1"
    assert steps.set_noout(NODE, flagged, flagged.unflagged) == ()


def test_a_qualified_host_name_matches():
    changes = edited("ceph node ls --format json", '"pve01":', '"pve01.example.com":')
    assert inspect("healthy", changes=changes).daemons == DAEMONS


@pytest.mark.parametrize("node", ["pve04", "pve0", "ve01"])
def test_a_node_without_daemons_needs_nothing(node):
    facts = inspect("osd-down", node)
    assert blockers(facts) == []
    assert not facts.is_unknown
    for build in (steps.gate, steps.guard_lines, steps.wait_for_daemons, steps.wait_for_clean):
        assert build(node, facts) == ()


def test_failed_reads_block():
    failed = PerNode({}, {NODE: verbatim("timed out")})
    for facts in (Facts(failed), Facts(SET_UP, failed)):
        assert facts.is_unknown
        assert blockers(facts) == ["stop-not-checked"]
    assert inspect("no-quorum").is_unknown


@pytest.mark.parametrize(("code", "text"), [(0, ""), (2, "inspected: a"), (NOT_YET, "inspected: a"), (0, "noout: x")])
def test_incomplete_output_is_rejected(code, text):
    with pytest.raises(ParseError):
        CephNode.parse(CommandResult(NODE, code, text))


@pytest.mark.parametrize(
    ("state", "progress"),
    [
        ("healthy", ""),
        ("node-down", f"not up: {' '.join(DAEMONS)}\n"),
        ("osd-down", "not up: osd.1\n"),
        ("osd-out", ""),
        ("no-quorum", "no response: ceph osd dump\n"),
    ],
)
def test_waiting_for_daemons(state, progress):
    output = run_recorded(state, steps.wait_for_daemons(NODE, PLANNED)[0].argv)
    assert (output.exit, output.stdout) == (NOT_YET if progress else 0, progress)


def test_a_monitor_must_stay_in_quorum():
    age = json.loads(recorded("healthy")[STATUS].stdout)["quorum_age"]
    changes = edited(STATUS, f'"quorum_age":{age}', '"quorum_age":4')
    output = run_recorded("healthy", steps.wait_for_daemons(NODE, PLANNED)[0].argv, changes)
    assert output.stdout == "not up: mon.pve01\n"


@pytest.mark.parametrize(
    ("state", "code"), [("noout", 0), ("osd-down", NOT_YET), ("no-manager", NOT_YET), ("no-quorum", NOT_YET)]
)
def test_recovery_needs_clean_pgs_and_not_health_ok(state, code):
    """adminsyspro/proxcenter-ui#814 waited for HEALTH_OK, which its own flag prevented."""
    assert run_recorded(state, steps.wait_for_clean(NODE, PLANNED)[0].argv).exit == code


@pytest.mark.parametrize(
    ("pg_state", "code"),
    [("active+clean+scrubbing+deep", 0), ("stale+active+clean", NOT_YET), ("active+clean+inconsistent", NOT_YET)],
)
def test_scrubbing_counts_as_clean(pg_state, code):
    changes = edited(STATUS, "active+clean", pg_state)
    assert run_recorded("healthy", steps.wait_for_clean(NODE, PLANNED)[0].argv, changes).exit == code
