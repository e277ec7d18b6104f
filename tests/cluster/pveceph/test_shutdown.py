"""The real blockers, guard and probes against recordings of Ceph."""

import json
from dataclasses import replace

import pytest

from bot.cluster.changes.guards import build_guard
from bot.cluster.pve.ceph import Ceph
from bot.cluster.pveceph import scripts, shutdown, steps
from bot.cluster.pveceph.down_daemons import DownDaemons, check_daemons_up
from bot.cluster.pveceph.health import CephStatus
from bot.cluster.pveceph.maps import CephOsdMap
from bot.cluster.pveceph.shutdown import CephNode, Facts
from bot.core.action import NOT_YET, CommandResult, ParseError, PerNode
from bot.core.i18n import verbatim
from bot.demo.cluster.program import ProcessOutput
from tests.support.recorded_ceph import NODE, recorded, run_recorded

pytestmark = pytest.mark.integration

DAEMONS = ("mon.pve01", "mgr.pve01", "mds.pve01", "osd.0", "osd.1")
SET_UP = PerNode({NODE: CephStatus(is_set_up=True)}, {})
PLANNED = Facts(SET_UP, PerNode({NODE: CephNode(DAEMONS, is_listed=True)}, {}))
STATUS, DETAIL, DUMP = "ceph status --format json", "ceph health detail", "ceph osd dump"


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
    [
        ("[WRN] RECENT_CRASH", []),
        ("[WRN] RECENT_CRASH_2", ["stop-warnings"]),
        ("[WRN] BLUESTORE_BLUEFS_OVERSIZED", []),
        ("[WRN] MON_CLOCK_SKEW", []),
        ("[ERR] AUTH_INSECURE_SERVICE_TICKETS", []),
        ("[ERR] AUTH_BAD_CAPS", ["stop-errors"]),
        ("[WRN] AUTH_EMERGENCY_CIPHERS_SET", ["stop-warnings"]),
    ],
)
def test_warnings_are_judged_by_code(line, expected):
    """PegaProx/project-pegaprox#747 was held up by a harmless warning."""
    assert blockers(inspect("healthy", changes={"ceph health detail": ProcessOutput(f"{line}: text\n")})) == expected


def read(kind, line, state, changes=None):
    output = (recorded("healthy") | recorded(state) | (changes or {}))[line]
    return PerNode({NODE: kind.parse(CommandResult(NODE, 0, output.stdout))}, {})


def down_daemons(state, changes=None):
    return DownDaemons(read(CephOsdMap, DUMP, state, changes), read(Ceph, "ceph node ls --format json", state))


def verdicts(state, changes=None, node=NODE, offline=()):
    """Return the findings, after checking that the wait and the guard come to the same verdict."""
    own = CephNode.parse(run_recorded(state, CephNode.argv(node, offline), changes))
    facts = Facts(SET_UP, PerNode({NODE: own}, {}), offline, down_daemons(state, changes))
    found = shutdown.check(node, facts)
    blocks = any(finding.blocks for finding in found)
    guard = ("sh", "-c", build_guard(*steps.guard_lines(node, facts)))
    assert run_recorded(state, steps.gate(node, facts)[0].argv, changes).exit == (NOT_YET if blocks else 0)
    assert run_recorded(state, guard, changes).exit == blocks
    return {finding.code.removeprefix("ceph."): finding for finding in found}


def test_unmigrated_keys_are_tolerated_and_shown():
    errors = ["AUTH_INSECURE_SERVICE_KEY_TYPE", "AUTH_INSECURE_SERVICE_TICKETS"]
    kinds = ("CLIENT_KEY_TYPE", "KEYS_ALLOWED", "KEYS_CREATABLE", "ROTATING_SERVICE_KEY_TYPE")
    warnings = [f"AUTH_INSECURE_{kind}" for kind in kinds]
    detail = "".join(f"[{'ERR' if code in errors else 'WRN'}] {code}: text\n" for code in errors + warnings)
    [(code, finding)] = verdicts("healthy", {DETAIL: ProcessOutput(detail)}).items()
    assert (code, finding.blocks) == ("stop-tolerated", False)
    assert finding.text.values["checks"].split(", ") == errors + warnings
    assert verdicts("healthy") == {}


@pytest.mark.parametrize("muted", ["", "(MUTED, ttl 4h) "])
@pytest.mark.parametrize(
    ("flags", "fix"),
    [
        ("nodown,noout,norebalance", "ceph osd unset nodown; ceph osd unset norebalance"),
        ("pauserd,pausewr", "ceph osd unset pause"),
        ("noout,nosnaptrim,noautoscale", None),
    ],
)
def test_flags_are_judged_whatever_is_muted(muted, flags, fix):
    changes = edited(DUMP, "\nflags ", f"\nflags {flags},")
    found = verdicts("healthy", changes | {DETAIL: ProcessOutput(f"{muted}[WRN] OSDMAP_FLAGS: {flags} flag(s) set\n")})
    assert [finding.fix.values["command"] for finding in found.values()] == ([fix] if fix else [])


@pytest.mark.parametrize(
    "changes",
    [
        edited(DUMP, "exists,up", "exists,nodown,up"),
        {DETAIL: ProcessOutput("(MUTED) [WRN] OSD_FLAGS: 1 OSDs or CRUSH nodes\n    host pve01 has flags nodown\n")},
    ],
    ids=["osd", "host"],
)
def test_muting_does_not_hide_the_flags_of_an_osd_or_host(changes):
    assert verdicts("healthy", changes)["stop-warnings"].blocks


@pytest.mark.parametrize(
    ("checks", "command"),
    [
        (["POOL_APP_NOT_ENABLED"], "ceph health mute POOL_APP_NOT_ENABLED 4h"),
        (["POOL_APP_NOT_ENABLED", "OSD_NEARFULL"], None),
        (["PG_DEGRADED"], None),
        (["MON_DOWN"], None),
    ],
)
def test_muting_is_suggested_only_for_advisory_warnings(checks, command):
    detail = ProcessOutput("".join(f"[WRN] {check}: text\n" for check in checks))
    assert verdicts("healthy", {DETAIL: detail})["stop-warnings"].fix.values.get("command") == command


def with_margin():
    """The recording of pve01's outage, as if there were enough replicas and daemons to stop pve02 too."""
    down = recorded("node-down")
    status = replace(down[STATUS], stdout=down[STATUS].stdout.replace('"num_standbys":0', '"num_standbys":1'))
    return {STATUS: status} | {line: ProcessOutput() for line in down if "ok-to-stop" in line}


@pytest.mark.parametrize(
    ("offline", "changes", "expected"),
    [
        (("pve01",), with_margin(), {"stop-degraded": False}),
        (("pve01",), {}, {"not-ok-to-stop": True}),
        (("pve03",), with_margin(), {"stop-warnings": True, "pgs-not-clean": True}),
        (("pve09",), with_margin(), {"stop-warnings": True, "pgs-not-clean": True}),
        ((), with_margin(), {"stop-warnings": True, "pgs-not-clean": True}),
    ],
)
def test_an_offline_node_excuses_only_its_own_daemons(offline, changes, expected):
    found = verdicts("node-down", changes, "pve02", offline)
    assert {code: finding.blocks for code, finding in found.items()} == expected


@pytest.mark.parametrize(
    ("line", "old", "new", "code"),
    [
        (STATUS, "+degraded", "+degraded", 0),
        (STATUS, "+degraded", "+degraded+remapped+backfilling", NOT_YET),
        (STATUS, "active+undersized+degraded", "undersized+degraded+peered", NOT_YET),
        (DUMP, "osd.3 up  ", "osd.3 down", NOT_YET),
    ],
)
def test_with_an_offline_node_recovery_must_still_finish(line, old, new, code):
    changes = with_margin()
    output = (recorded("node-down") | changes)[line]
    changes[line] = replace(output, stdout=output.stdout.replace(old, new))
    [wait] = steps.wait_for_clean("pve02", replace(PLANNED, offline=("pve01",)))
    assert run_recorded("node-down", wait.argv, changes).exit == code
    assert ("pgs-not-clean" in verdicts("node-down", changes, "pve02", ("pve01",))) == bool(code)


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


OK_TO_STOP = {line: output for line, output in recorded("healthy").items() if "ok-to-stop" in line}


@pytest.mark.parametrize(
    ("line", "old", "new", "expected"),
    [
        (DUMP, "osd.1 down in ", "osd.1 down in ", {"stop-own-osds-down"}),
        (DUMP, "osd.1 down in ", "osd.1 down out", {"stop-own-osds-down"}),
        (DETAIL, "\n[WRN]", "\n(MUTED) [WRN]", {"stop-own-osds-down"}),
        (DETAIL, "[WRN] OSD_DOWN", "[WRN] OSD_HOST_DOWN: 1 host\n[WRN] OSD_DOWN", {"stop-own-osds-down"}),
        (DETAIL, "[WRN] OSD_DOWN", "[WRN] OSD_NEARFULL: 1 osd\n[WRN] OSD_DOWN", {"stop-warnings"}),
        (DUMP, "osd.3 up  ", "osd.3 down", {"stop-warnings", "pgs-not-clean"}),
        (STATUS, "+degraded", "+degraded+remapped+backfilling", {"pgs-not-clean"}),
        (STATUS, "active+undersized+degraded", "undersized+degraded+peered", {"pgs-not-clean"}),
    ],
)
def test_own_down_osd_excuses_only_its_effects(line, old, new, expected):
    output = recorded("osd-down")[line]
    assert old in output.stdout
    changes = OK_TO_STOP | {line: replace(output, stdout=output.stdout.replace(old, new))}
    assert set(verdicts("osd-down", changes)) == expected


def test_ok_to_stop_decides_with_an_own_osd_down():
    refusal = {"ceph osd ok-to-stop 0 1": recorded("osd-down")["ceph osd ok-to-stop 2"]}
    assert set(verdicts("osd-down", OK_TO_STOP | refusal)) == {"not-ok-to-stop"}


def test_advice_names_the_osd_if_nothing_is_recovering():
    assert verdicts("osd-down", node="pve02")["pgs-not-clean"].fix.values == {"osds": "osd.1"}


@pytest.mark.parametrize(
    ("state", "expected"),
    [("healthy", []), ("osd-down", ["osd.1"]), ("osd-out", ["osd.1"]), ("node-down", ["osd.0, osd.1, mon.pve01"])],
)
def test_result_names_the_daemons_that_stay_down(state, expected):
    findings = check_daemons_up(["pve01", "pve02"], read(CephStatus, STATUS, state), down_daemons(state))
    assert [finding.text.values["daemons"] for finding in findings] == expected


def test_slow_status_is_a_warning_only_without_the_osd_map():
    assert not [*check_daemons_up([NODE], SET_UP, down_daemons("healthy"))]
    assert [finding.code for finding in check_daemons_up([NODE], SET_UP, DownDaemons())] == ["ceph.daemons-not-checked"]


def test_second_attempt_at_the_status_names_a_down_monitor():
    down = replace(down_daemons("node-down"), retry=read(CephStatus, STATUS, "node-down"))
    [finding] = check_daemons_up([NODE], SET_UP, down)
    assert "mon.pve01" in finding.text.values["daemons"]
