"""For every finding that a health check declares: milder, unrelated findings never hide it in `status` or an alert."""

from itertools import product

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from bot.cluster.health import registry
from bot.cluster.health.causes import RULES, group_by_cause
from bot.cluster.health.evidence import is_not_broken_yet
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.pveceph.harm import DATA_AT_RISK, HOUSEKEEPING, SERVICE_AT_RISK
from bot.cluster.quorum.membership import membership_without_record
from bot.core.action import NOT_QUERIED, Brief, Finding, Report, Severity, Subject
from bot.core.i18n import verbatim
from bot.services.monitoring import snapshot
from bot.services.monitoring.incidents import MonitorState, update_incidents
from bot.services.monitoring.outage_alert import follow_outage
from bot.slack.outbound.incidents import render_incident
from bot.slack.views.brief import render_brief

CODES = sorted({code for check in registry.CHECKS for code in check.codes})
KEY_PARTS = {part for _, parts in snapshot.WATCHED.values() for part in parts}
NO_VIEWS = membership_without_record(NOT_QUERIED, NOT_QUERIED, NOT_QUERIED).build_views()
WORST = "the worst fact"


def finding(code, level, number, **values):
    """Findings with different numbers share no node, guest, link or other subject. Number 0 is the worst."""
    node = f"pve{number}"
    text = verbatim(f"milder fact {number}" if number else WORST).format(**dict.fromkeys(KEY_PARTS, node) | values)
    subject = Subject(nodes=(node, f"{node}b"), guests=(100 + number,), storage=f"store{number}", link=number)
    return Finding(level, text.with_code(code), subject=subject)


def is_related(first, second):
    """Some faults explain others on any node."""
    return any(rule.on_any_node and first in rule.symptoms and second in rule.causes for rule in RULES)


def status_lines(level, findings):
    report = lead_with_cause(Report(level, verbatim("quorum"), findings=group_by_cause(findings)))
    return [block.text for block in render_brief(report, Brief(full="status --all", findings_max=2), "en", "lab")]


def issues_of(findings):
    return snapshot._distinct_issues({snapshot.STATUS: tuple(findings)}, NO_VIEWS)


def alerts(*polls):
    memory = MonitorState()
    verdicts = {snapshot.STATUS: snapshot.Verdict(Severity.WARNING, verbatim("quorum"))}
    for findings, _ in product(polls, range(2)):
        current = snapshot.HealthSnapshot(memory.judged_us + 60_000_000, verdicts, issues_of(findings))
        memory = follow_outage(update_incidents(memory, current), current)
    return [render_incident("lab", incident, "en") for incident in memory.incidents]


def milder_findings(code, others):
    unrelated = [other for other in others if not is_related(code, other)]
    return [finding(other, Severity.WARNING, number) for number, other in enumerate(unrelated, 1)]


@pytest.mark.parametrize("code", CODES)
def test_problem_leads_status_beside_all_warnings(code):
    problem = finding(code, Severity.BAD, 0)
    assert WORST in status_lines(Severity.BAD, [*milder_findings(code, CODES), problem])[0]


@pytest.mark.parametrize("code", sorted(code for code in snapshot.WATCHED if not is_not_broken_yet(code)))
@settings(max_examples=5, deadline=None, derandomize=True)
@given(others=st.lists(st.sampled_from(sorted(snapshot.WATCHED)), min_size=1, max_size=12))
def test_problem_is_in_an_alert_whenever_the_warnings_begin(code, others):
    problem = finding(code, Severity.BAD, 0)
    explanations = {key for own in snapshot.issue_keys(problem) for key in snapshot._explanations(own)}
    warnings = milder_findings(code, [code, *others])
    warnings = [warning for warning in warnings if explanations.isdisjoint(snapshot.issue_keys(warning))]
    together = [*warnings, problem, *warnings]
    for polls in ([together], [warnings, together], [[problem], together]):
        assert WORST in str(alerts(*polls))


@pytest.mark.parametrize("check", [*DATA_AT_RISK, *SERVICE_AT_RISK, "UNKNOWN_TO_THE_BOT"])
def test_ceph_fault_leads_beside_all_housekeeping(check):
    names = enumerate([check, *sorted(HOUSEKEEPING)])
    findings = [finding("ceph.warning", Severity.WARNING, number, check=name) for number, name in names][::-1]
    assert WORST in status_lines(Severity.WARNING, findings)[0]
    assert WORST in alerts(findings)[0]["text"].splitlines()[0]


def test_drained_node_leads_beside_a_past_fencing():
    findings = [finding("ha.node-fenced", Severity.WARNING, 1), finding("node.left-drained", Severity.WARNING, 0)]
    assert WORST in status_lines(Severity.WARNING, findings)[0]


@pytest.mark.parametrize(
    "code",
    [
        "unit.failed",
        "unit.not-started",
        "unit.stopped",
        "tasks.stuck",
        "tasks.stuck-on-guest",
        "tasks.backup-stuck",
        "ha.migration-loop",
        "ha.left-in-maintenance",
    ],
)
def test_current_fault_leads_status_after_a_power_cut(code):
    restarts = [finding("node.unclean-restart", Severity.WARNING, number) for number in (1, 2, 3)]
    assert WORST in status_lines(Severity.WARNING, [*restarts, finding(code, Severity.WARNING, 0)])[0]


@pytest.mark.parametrize("code", ["service.not-running", "unit.stopped"])
def test_stopped_cluster_service_leads_status_beside_repeated_fences(code):
    fences = finding("ha.node-fenced", Severity.WARNING, 1, is_recurring=True)
    assert WORST in status_lines(Severity.WARNING, [fences, finding(code, Severity.WARNING, 0)])[0]
