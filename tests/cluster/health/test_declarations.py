"""What every check in the registry gets from its declaration."""

from dataclasses import fields, is_dataclass, replace
from functools import cache

import pytest

from bot.actions import diagnose, status
from bot.cluster.health import registry
from bot.cluster.health.changes import CardFacts, SoakFacts
from bot.cluster.health.declaration import InRollout, InStatus
from bot.cluster.health.facts import field_of
from bot.cluster.operations.rollout import obstacles
from bot.cluster.operations.rollout.effects import TOLERATED
from bot.core.action import Finding, PerNode, Severity
from bot.core.i18n import verbatim
from bot.services.monitoring import snapshot
from bot.services.monitoring.incidents import MonitorState, decode_state, update_incidents
from tests.cluster.health.declarations_helpers import FINDINGS, example, gather, yielding


@cache
def snapshot_of(*silent):
    return snapshot.build_snapshot(gather(*silent), 0)


@cache
def snapshots_without_a_read(topic):
    """Return one snapshot for each of the topic's reads, in which it failed on every node."""
    healthy = gather()
    reads = [read for read in registry.TOPICS[topic].reads(healthy) if read.by_node]
    return [snapshot.build_snapshot(failing(healthy, read), 0) for read in reads]


def failing(facts, read):
    if facts is read:
        return PerNode({}, dict.fromkeys(read.by_node, verbatim("timed out")))
    if isinstance(facts, PerNode) or not is_dataclass(facts):
        return facts
    return replace(facts, **{one.name: failing(getattr(facts, one.name), read) for one in fields(facts) if one.init})


@pytest.mark.parametrize(("check", "alert", "parts", "text"), FINDINGS)
def test_finding_alerts_and_only_a_complete_read_resolves_it(check, alert, parts, text):
    finding = example(check, alert, parts, text)
    with yielding(check, finding):
        seen = snapshot.build_snapshot(gather(), 0)
    issue = next(issue for issue in seen.troubles if issue.about == snapshot.issue_keys(finding)[0])
    state = MonitorState()
    for _ in range(2):
        state = update_incidents(state, seen, (), lambda _issue: False)
    assert issue.about in [line.trouble.about for incident in state.incidents for line in incident.lines]

    key = issue.about, issue.subject.nodes
    assert not snapshot_of().may_still_have(*key)
    topics = check.topics[:1] if alert.unknown else check.topics
    blind = [one for topic in ([alert.topic] if alert.topic else topics) for one in snapshots_without_a_read(topic)]
    assert blind
    assert all(one.may_still_have(*key) for one in blind)
    if "pve02" in issue.subjects or not alert.is_cluster_wide:
        assert snapshot_of("pve02").may_still_have(*key) or alert.outlasts_node

    # The resolution is the check's own, in both languages, also for the entry of a release that stored none.
    for _ in range(2):
        state = update_incidents(decode_state(state.text), replace(snapshot_of(), at_us=1))
    line = next(line for one in decode_state(state.text).incidents for line in one.lines if line.trouble == issue)
    assert line.resolution
    for resolution in (line.resolution, replace(line, resolution=None).outcome):
        english, french = resolution.text.render("en"), resolution.text.render("fr")
        assert english != french
        assert issue.text.render("en") not in english
        assert f"“{issue.about}”" not in english


@pytest.mark.parametrize("check", registry.CHECKS, ids=lambda check: check.name)
def test_commands_that_run_a_check_also_read_its_facts(check):
    is_in_status = check.status is not InStatus.STORED
    readers = {
        diagnose.DIAGNOSE.facts: True,
        status.Facts: is_in_status,
        snapshot.Facts: is_in_status or bool(check.alerts),
        CardFacts: check.is_on_cards,
        SoakFacts: check.is_on_cards or (is_in_status and check.rollout is not InRollout.IGNORE),
    }
    wanted = {read.into or field_of(read.fact) for read in check.reads}
    assert [facts for facts, runs in readers.items() if runs and wanted - {one.name for one in fields(facts)}] == []


@pytest.mark.parametrize("check", registry.CHECKS, ids=lambda check: check.name)
def test_rollouts_follow_the_declaration(check):
    for behaviour in InRollout:
        for code in check.codes_with(behaviour):
            assert behaviour is InRollout.HALT or not code.endswith("*")
            waits = obstacles.is_transient(Finding(Severity.BAD, verbatim("x").with_code(code)))
            assert waits or behaviour is not InRollout.WAIT
            assert code in TOLERATED or not (behaviour is InRollout.IGNORE and check.is_on_cards)


def test_names_are_declared_once():
    kinds = [alert.kind for check in registry.CHECKS for alert in check.alerts]
    codes = [code for check in registry.CHECKS for alert in check.alerts for code in alert.codes]
    topics = {id(topic) for check in registry.CHECKS for topic in check.covers}
    assert (len({*kinds}), len({*codes}), len(topics)) == (len(kinds), len(codes), len(registry.TOPICS))
    assert {alert.worse for _, alert in registry.ALERTS.values()} <= {"", *kinds}
