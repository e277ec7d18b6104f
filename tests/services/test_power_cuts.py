"""`history` and the health reports name the request that cut a node's power."""

import pytest

from bot import store
from bot.approvals.request import Progress, Request, State, StepRun
from bot.approvals.requirements import ApprovalRequirements
from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.commands.syntax.parser import parse
from bot.core.action import Risk, Severity, Step
from bot.core.bmc import BmcCommand, Power
from bot.core.i18n import verbatim
from bot.core.plan import Plan
from bot.core.units import SECOND_US
from bot.ledger.history import HistoryQuery
from bot.ledger.query import AuditQuery
from bot.services.clock import now_us
from bot.services.monitoring.open_runs import mark_open_runs
from bot.store.db.engine import write_tx
from bot.store.repositories.requests import insert_request
from tests.cluster.health.host.helpers import ORDINARY, RESTART
from tests.field.journal import logging
from tests.field.node import NOW
from tests.field.past_events_helpers import SHUTDOWN, WAS_OFF, booted
from tests.field.player import play
from tests.support.builders import ALICE
from tests.support.fake_bmcs import bmc_of
from tests.support.in_process import ACTIONS

RECOVER = "recover pve02 --fence"
FENCED = (7210, "fencing: acknowledged - got agent lock for node 'pve02'")
ALREADY_OFF = "No request was needed. The BMC reports that it is off"


def store_cut(engine, line, *, age_s=7250, output="", progress=Progress.DONE, step=None, state=State.FAILED):
    title = verbatim(line)
    action = line.split()[0]
    steps = (
        step or Step("pve02", title, BmcCommand(Power.OFF, bmc_of("pve02")).argv(), on_bmc=True),
        Step("pve01", title, ("true",)),
    )
    plan = Plan("prod", line, action, action, Risk.DESTRUCTIVE, title, steps, title, {})
    cut = StepRun(0, progress, exit=0, output=output, started_us=(NOW - age_s) * SECOND_US)
    request = Request(
        "r1", state, 1, "prod", ALICE.account, "alice", "alice", "C1", plan.text, "0" * 64,
        ApprovalRequirements(()), 1, 2, steps=(cut, StepRun(1)),
    )  # fmt: skip
    with write_tx(engine) as connection:
        insert_request(connection, request, (), 1)


def count_switches(engine, node):
    return len(store.SqlRecords(engine).history(HistoryQuery(AuditQuery(node=node), "power")).rows)


@pytest.mark.parametrize("line", [RECOVER, "expected 1 --fence", "power off pve02"])
def test_history_lists_a_cut_only_for_its_node(engine, line):
    store_cut(engine, line)
    assert [count_switches(engine, node) for node in ("", "pve02", "pve01")] == [1, 1, 0]


@pytest.mark.parametrize("step", [{"output": ALREADY_OFF}, {"progress": Progress.REFUSED}])
def test_history_omits_a_fence_that_switched_nothing(engine, step):
    store_cut(engine, RECOVER, **step)
    assert count_switches(engine, "pve02") == 0


@pytest.mark.parametrize(
    ("line", "step", "is_named"),
    [
        ("status", {}, True),
        ("diagnose", {}, True),
        ("nodes pve02", {}, True),
        ("status", {"age_s": 9000}, False),
        ("status", {"output": ALREADY_OFF}, False),
    ],
)
@pytest.mark.parametrize("ha_log", [[], [FENCED]], ids=["without HA", "fenced"])
def test_unclean_restart_names_the_cut_that_ended_the_boot(engine, tmp_path, line, step, is_named, ha_log):
    store_cut(engine, RECOVER, **step)
    pve02 = logging(PreviousBoot, tmp_path, previous=ORDINARY, uptime_s=7200)
    report = play("0-control", line, {"pve01": {"journal": {"pve-ha-crm": ha_log}}, "pve02": pve02}).report
    report = mark_open_runs(store.SqlRequestRepository(engine, now_us), parse(line, ACTIONS), "prod", report)
    (finding,) = (finding for finding in report.findings if finding.code == RESTART)
    assert ("Request r1 had cut its power" in finding.text.render("en")) == is_named
    assert ("shows no cause" in report.headline.render("en")) != is_named
    if line != "nodes pve02":  # which does not read the journal of HA
        assert ("was fenced" in finding.text.render("en")) == bool(ha_log)
    assert finding.level is (Severity.NOTE if is_named else Severity.WARNING)
    assert ("power supply" in finding.fix.render("en")) != is_named


@pytest.mark.parametrize(("age_s", "level"), [(28_540, Severity.NOTE), (90_000, Severity.WARNING)])
def test_outage_that_a_request_began_is_only_a_note(engine, tmp_path, age_s, level):
    store_cut(engine, "poweroff pve02", age_s=age_s, step=Step("pve02", verbatim("off"), ("true",), until_silent=True))
    report = booted(tmp_path, SHUTDOWN, nodes=["pve02"]).run("status").report
    report = mark_open_runs(store.SqlRequestRepository(engine, now_us), parse("status", ACTIONS), "prod", report)
    assert [finding.level for finding in report.findings if finding.code == WAS_OFF] == [level]
    assert (report.level is Severity.GOOD) == (level is Severity.NOTE)


@pytest.mark.parametrize("state", [State.RUNNING, State.SUCCEEDED])
@pytest.mark.parametrize(("age_s", "is_named"), [(7250, True), (9000, False)])
def test_boot_by_a_request_is_not_called_a_restart(engine, tmp_path, state, age_s, is_named):
    step = Step("pve02", verbatim("on"), BmcCommand(Power.ON, bmc_of("pve02")).argv(), on_bmc=True)
    store_cut(engine, "return pve02", age_s=age_s, step=step, state=state)
    pve02 = logging(PreviousBoot, tmp_path, previous=ORDINARY, uptime_s=7200)
    report = play("0-control", "status", {"pve02": pve02}).report
    report = mark_open_runs(store.SqlRequestRepository(engine, now_us), parse("status", ACTIONS), "prod", report)
    (finding,) = (finding for finding in report.findings if finding.code == RESTART)
    assert finding.text.render("en").startswith("Request r1 powered on pve02" if is_named else "pve02 restarted")
    assert finding.level is (Severity.NOTE if is_named else Severity.WARNING)
