"""`maintenance`: plans, preconditions, reports, status and reminders."""

import os
import subprocess
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

import pytest

from bot.actions.maintenance import enter, leave, status
from bot.approvals.next_steps import choose_next_steps
from bot.cluster.ha.config import HaRule, HaRules
from bot.cluster.ha.log import HaLog, NodeStateChange
from bot.cluster.operations.maintenance import impact, steps
from bot.cluster.operations.maintenance.facts import Args, Facts
from bot.core.action import Finding, NoArgs, PerNode, Report, Severity
from bot.core.i18n import Text, UserError, verbatim
from bot.core.names import Number
from tests.actions.maintenance.helpers import ARGS, GUESTS, HA, PVE01, PVE03, RESOURCES, facts, in_maintenance, lrms
from tests.support.healthy_cluster import everywhere, powered_off, without_corosync

STATUS = """quorum OK
fencing armed (CRM watchdog active)
lrm pve03 (active, watchdog active, Thu Nov 26 10:00:00 2026)
service ct:302 (pve03, started)
service vm:100 (pve01, started)
service vm:300 (pve03, started)
"""


def unasked(*in_it: str, **ha: Any) -> Facts:
    return facts(ha=replace(HA, **ha), lrm=lrms(*in_it))


# The plan


def test_request_runs_on_another_node_then_waits() -> None:
    tell, wait = enter.plan(ARGS, facts())
    assert (tell.on, tell.argv) == (
        PVE01,
        ("ha-manager", "crm-command", "node-maintenance", "enable", "pve03"),
    )
    assert (wait.on, wait.argv[4:], wait.wait) == (
        PVE01,
        ("pve03", "in", "ct:302", "vm:300"),
        True,
    )
    assert wait.timeout_s == 600
    assert enter.plan(Args(PVE03, minutes=Number("5")), facts())[1].timeout_s == 300


def test_pinned_service_is_not_awaited() -> None:
    strict = HaRule("node-affinity", "here", {PVE03: ""}, ("vm:300",), strict=True)
    assert enter.plan(ARGS, facts(rules=HaRules((strict,))))[1].argv[6:] == ("ct:302",)


def test_leave_waits_for_failback_unless_node_is_off_or_ha_disarmed() -> None:
    tell, wait = leave.plan(ARGS, in_maintenance("vm:300"))
    assert (tell.argv[3:], wait.argv[4:]) == (("disable", "pve03"), ("pve03", "out", "vm:300"))
    assert len(leave.plan(ARGS, in_maintenance("vm:300", nodes=powered_off("pve03")))) == 1
    seen = in_maintenance()
    assert seen.state is not None
    disarmed = replace(seen, ha=everywhere(replace(seen.state, disarm="disarmed")))
    assert len(leave.plan(ARGS, disarmed)) == 1


def test_preconditions_cover_services_and_other_nodes() -> None:
    now = steps.preconditions(ARGS, facts())
    assert (now["node"], now["services"]) == ("pve03", ["ct:302", "vm:300"])
    for other in (
        facts(ha=replace(HA, services={**HA.services, "vm:301": ("pve03", "started")})),
        facts(lrm=lrms("pve02")),
        facts(powered_off("pve02")),
    ):
        assert steps.preconditions(ARGS, other) != now


def run_guard(guard: str, status: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Run only the guard's HA conditions. Lab tests cover the rest."""
    own = "\n".join(
        line for line in guard.splitlines() if "corosync" not in line and "said" not in line and "hostname" not in line
    )
    tool = folder / "perl"
    tool.write_text(f"#!/bin/sh\ncat <<'.'\n{status}.\n")
    tool.chmod(0o755)
    env = {"PATH": f"{folder}:{os.environ['PATH']}"}
    return subprocess.run(["sh", "-c", own], env=env, check=False, text=True, capture_output=True)


@pytest.mark.parametrize(
    ("old", "new", "why"),
    [
        ("", "", ""),
        ("(active,", "(maintenance mode,", "nodes in maintenance of this name: 1; approved: 0"),
        ("service vm:300 (pve03, started)\n", "", "HA's services there: ct:302; approved: ct:302 vm:300"),
        ("fencing armed", "fencing disarming", "signs that HA is disarmed: 1; approved: 0"),
    ],
)
def test_guard_requires_unchanged_ha_state(tmp_path: Path, old: str, new: str, why: str) -> None:
    guard = enter.plan(ARGS, facts())[0].guard
    done = run_guard(guard, STATUS.replace(old, new) if old else STATUS, tmp_path)
    assert (done.returncode, done.stderr.strip()) == (int(bool(why)), why)


def test_the_quorum_does_not_change() -> None:
    before, after = steps.predict_votes(ARGS, facts())
    assert before == after is not None


# What is told


def headed(report: Report) -> tuple[Severity, str]:
    return report.level, report.headline.render("en")


def finding(report: Report, text: Text) -> Finding:
    return next(one for one in report.findings if one.code == text.code)


def test_enter_is_ok_only_when_node_is_drained_and_in_maintenance() -> None:
    done = enter.report(ARGS, facts(), in_maintenance("vm:300", "ct:302"))
    assert headed(done) == (Severity.GOOD, "pve03 is in maintenance, with no HA resources left to migrate")
    assert finding(done, enter.MOVED).text.render("en") == "Migrated: ct:302 → pve01, vm:300 → pve01"
    assert finding(done, impact.UNMANAGED_GUESTS).command == "evacuate pve03"
    assert done.next[0].render("en") == "/pve-cluster maintenance leave pve03"
    part = enter.report(ARGS, facts(), in_maintenance("vm:300"))
    assert part.level is Severity.WARNING
    assert finding(part, enter.MOVES_PENDING).text.render("en").endswith("ct:302 (started)")
    assert headed(enter.report(ARGS, facts(), facts()))[0] is Severity.BAD
    asked = unasked(asked=frozenset({"pve03"}))
    assert headed(enter.report(ARGS, facts(), asked)) == (
        Severity.WARNING,
        "Maintenance was requested, but pve03 is not in maintenance yet",
    )
    blind = facts(ha=PerNode({}, {PVE01: verbatim("no route")}))
    assert enter.report(ARGS, facts(), blind).level is Severity.UNKNOWN


def test_failure_report_gives_request_state_and_undo_command() -> None:
    nothing = enter.failure_report(ARGS, facts(), facts())
    assert (nothing.level, finding(nothing, enter.ENTER_NOT_REQUESTED).command) == (
        Severity.BAD,
        "maintenance enter pve03",
    )
    begun = enter.failure_report(ARGS, facts(), in_maintenance("vm:300"))
    assert (begun.level, finding(begun, enter.HA_CONTINUES).command) == (Severity.WARNING, "maintenance leave pve03")
    assert enter.failure_report(ARGS, facts(), in_maintenance("vm:300", "ct:302")).level is Severity.WARNING


def test_undo_advice_names_its_command() -> None:
    """A result lists all advice above its buttons, where a bare "To undo:" would introduce the next line."""
    report = enter.failure_report(ARGS, facts(), in_maintenance("vm:300"))
    undo = choose_next_steps(report, has_succeeded=False)[0]
    assert undo.advice.render("en") == "To undo: /pve-cluster maintenance leave pve03"


def test_leave_is_ok_only_when_all_services_are_back() -> None:
    before = in_maintenance("vm:300", "ct:302")
    assert headed(leave.report(ARGS, before, facts())) == (
        Severity.GOOD,
        "pve03 is out of maintenance, and its HA resources are back",
    )
    away = unasked(services={**HA.services, "vm:300": ("pve02", "started")})
    part = leave.report(ARGS, before, away)
    assert part.level is Severity.WARNING
    assert finding(part, leave.NOT_RETURNED).text.render("en") == "Not back on pve03: vm:300 (pve02, started)"
    assert finding(part, leave.RETURNED).text.render("en") == "Migrated back: ct:302"
    assert leave.report(ARGS, before, before).level is Severity.BAD
    on_its_way = unasked("pve03")
    assert leave.report(ARGS, before, on_its_way).headline.en == leave.LEAVE_PENDING.en
    is_off = facts(powered_off("pve03"), lrm=lrms("pve03"))
    assert leave.report(ARGS, before, is_off).headline.en == leave.LEAVES_AT_BOOT.en


def test_failed_leave_offers_retry_only_if_not_yet_requested() -> None:
    before = in_maintenance("vm:300")
    assert (
        finding(leave.failure_report(ARGS, before, before), leave.LEAVE_NOT_REQUESTED).command
        == "maintenance leave pve03"
    )
    assert leave.failure_report(ARGS, before, facts()).level is Severity.WARNING


def test_removed_ha_service_is_not_reported_missing() -> None:
    gone = {sid: place for sid, place in HA.services.items() if sid != "vm:300"}
    assert leave.report(ARGS, in_maintenance("vm:300"), unasked(services=gone)).level is Severity.GOOD


# The read


def reading(seen: Facts, *turns: NodeStateChange) -> Report:
    log = everywhere(HaLog(turns))
    known = status.Facts(**{item.name: getattr(seen, item.name) for item in fields(Facts)}, log=log)
    return status.report(NoArgs(), known, known)


SINCE_US = 1_767_268_800_000_000


def test_status_lists_nodes_start_time_and_returning_services() -> None:
    turns = (
        NodeStateChange(SINCE_US - 5, "pve03", "maintenance"),
        NodeStateChange(SINCE_US - 3, "pve03", "online"),
        NodeStateChange(SINCE_US, "pve03", "maintenance"),
    )
    report = reading(in_maintenance("vm:300"), *turns)
    assert headed(report) == (Severity.WARNING, "In maintenance: pve03")
    assert report.findings[0].text.render("en") == (
        "pve03 has been in maintenance since 2026-01-01 12:00:00 UTC. Due to return afterwards: vm:300"
    )
    assert report.findings[0].command == "maintenance leave pve03"
    assert report.data["since_us"] == {"pve03": SINCE_US}
    row = next(row for row in report.tables[0].rows if row[0] == "pve03")
    assert row[-2:] == ("ct:302", "vm:300")


def test_status_notes_unknown_start_time() -> None:
    text = reading(in_maintenance(), NodeStateChange(SINCE_US, "pve03", "online")).findings[0].text.render("en")
    assert "for an unknown time" in text


def test_status_for_no_maintenance_shutdown_and_unknown_state() -> None:
    assert headed(reading(facts())) == (Severity.GOOD, "No node is in maintenance")
    assert reading(facts(lrm=lrms("pve03"))).findings[0].code == status.SHUTDOWN_POLICY.code
    assert reading(facts(without_corosync("pve01", "pve02", "pve03"))).level is Severity.UNKNOWN
    assert reading(facts(ha=replace(HA, disarm="disarmed"))).findings[0].code == status.DISARMED.code


# The reminder


def test_reminders_continue_while_maintenance_is_requested() -> None:
    found = enter.remind(ARGS, in_maintenance("vm:300"))
    assert found is not None
    assert headed(found) == (Severity.WARNING, "pve03 (pve-lab) is still in maintenance: HA places no guests on it")
    assert "vm:300" in found.findings[0].text.render("en")
    assert found.findings[-1].command == "maintenance leave pve03"
    assert enter.remind(ARGS, facts()) is None
    assert enter.remind(ARGS, facts(lrm=lrms("pve03"))) is None, "it is on its way out"


@pytest.mark.parametrize(
    "seen",
    [
        facts(ha=PerNode({}, {PVE01: verbatim("no route")})),
        facts(powered_off("pve01", "pve02")),
        facts(without_corosync("pve01", "pve02", "pve03")),
    ],
)
def test_unknown_state_yields_no_conclusion(seen: Facts) -> None:
    with pytest.raises(UserError):
        enter.remind(ARGS, seen)


@pytest.mark.parametrize(
    ("state", "guest_status", "running", "is_good"),
    [
        ("started", "running", {"ct:302"}, True),
        ("started", "running", set(), False),
        ("started", "stopped", {"ct:302"}, False),
        ("error", "stopped", set(), False),
    ],
)
def test_a_result_is_good_only_if_the_moved_guests_run(state, guest_status, running, is_good) -> None:
    def ran(seen: Facts) -> Facts:
        return replace(seen, ha=everywhere(replace(seen.state, running=frozenset({"ct:302"}))))

    def now(seen: Facts) -> Facts:
        services = {**seen.state.services, "ct:302": (seen.node_of("ct:302"), state)}
        guests = {**GUESTS, 302: replace(GUESTS[302], status=guest_status)}
        ha = replace(seen.state, services=services, running=frozenset(running))
        return replace(seen, ha=everywhere(ha), resources=everywhere(replace(RESOURCES, guests=guests)))

    home, away = facts(), in_maintenance("vm:300", "ct:302")
    for report in (enter.report(ARGS, ran(home), now(away)), leave.report(ARGS, ran(away), now(home))):
        assert (report.level is Severity.GOOD) == is_good
        assert (impact.NOT_RUNNING.code in [finding.code for finding in report.findings]) != is_good
