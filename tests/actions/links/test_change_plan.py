"""`links add`, `remove` and `priority`: plans, guards, undo commands and reports."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from bot.actions.links import common
from bot.actions.links.facts import Facts
from bot.cluster.changes import conf_outcome
from bot.cluster.links.state import LinkStats
from bot.core.action import PerNode, Report, Severity
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.links.helpers import (
    ADD_FACTS,
    PRIORITY,
    PVE02,
    REMOVE,
    REMOVE_FACTS,
    command,
    findings_text,
    nodes_after,
    with_edited_conf,
)
from tests.support.healthy_cluster import ADD, THREE, HealthyNodes, gather_facts, with_answer


def plan_of(line: str, seen: Facts) -> Any:
    change = command(line).subcommand.change
    assert change is not None
    return change.plan(command(line).args, seen)


@pytest.mark.parametrize(("line", "links"), [(ADD, ("0", "1", "2")), (REMOVE, ("0",)), (PRIORITY, ("0", "1"))])
def test_step_requires_healthy_links_and_the_new_link(line: str, links: tuple[str, ...]) -> None:
    (step,) = plan_of(line, gather_facts(line))
    assert step.argv[11:] == links


def test_a_link_that_is_down_already_is_not_waited_for() -> None:
    cut = gather_facts(PRIORITY, nodes_after(lambda cluster: cluster.link("pve03", 1, up=False)))
    assert plan_of(PRIORITY, cut)[0].argv[11:] == ("0",)


def run_guard(line: str, live: HealthyNodes, change: Callable[[SimulatedCluster], object]) -> str:
    """Plan the step, apply `change` to the cluster, and return the guard's message."""
    (step,) = plan_of(line, gather_facts(line, live))
    change(live.cluster)
    return live.cluster._run_guard(step.on, step.guard, 20).stderr


def test_guard_rechecks_connectivity_of_remaining_links() -> None:
    def cut(link: int) -> Callable[[SimulatedCluster], object]:
        return lambda cluster: cluster.link("pve03", link, up=False)

    assert run_guard(REMOVE, HealthyNodes(), cut(0)) == "peers connected on link 0: 1; approved: 2\n"
    assert run_guard(REMOVE, HealthyNodes(), cut(1)) == "", "it goes"
    assert run_guard(ADD, HealthyNodes(), cut(1)) == "peers connected on link 1: 1; approved: 2\n"
    assert run_guard(PRIORITY, nodes_after(without_link_1), lambda _cluster: None) == "", "none was seen, none is there"


def without_link_1(cluster: SimulatedCluster) -> None:
    for node in THREE.nodes:
        cluster.link(node, 1, up=False)


@pytest.mark.parametrize(
    ("line", "back"),
    [
        (ADD, "links remove 2"),
        (REMOVE, "links add 1 pve01=10.0.2.11 pve02=10.0.2.12 pve03=10.0.2.13"),
        (PRIORITY, "links priority 1=1"),
    ],
)
def test_undo_is_a_command(line: str, back: str) -> None:
    change = command(line).subcommand.change
    assert change is not None
    assert change.undo(command(line).args, gather_facts(line)).render("en") == f"Run /pve-cluster {back}"
    assert command(back).subcommand.change is not None


def test_undo_of_link_removal_restores_priority() -> None:
    change, ranked = command(REMOVE).subcommand.change, gather_facts(REMOVE)
    assert change is not None
    text = command(PRIORITY).args.candidate(ranked.text)
    seen = with_edited_conf(lambda _old: text, REMOVE)
    undo = change.undo(command(REMOVE).args, seen).render("en")
    assert undo.endswith("pve03=10.0.2.13; /pve-cluster links priority 1=10")


def test_a_new_link_is_a_spare_unless_the_others_rank_below_it() -> None:
    assert "Link 2 will be a standby" in findings_text(ADD)
    text = command("links priority 0=0 1=0").args.candidate(gather_facts(ADD).text)
    assert "Link 2 will be a standby" not in findings_text(ADD, with_edited_conf(lambda _old: text, ADD))


def done(line: str, nodes: HealthyNodes | None = None, stages: int = 2) -> tuple[Facts, Facts]:
    """Return the facts before and after the step."""
    live = nodes or HealthyNodes()
    before = gather_facts(line, live)
    (step,) = plan_of(line, before)
    for stage in live.cluster._units[step.on].act(step.argv, "").stages[:stages]:
        live.cluster._run_stage(step.on, stage)
    return before, gather_facts(line, live)


def reported(line: str, before: Facts, after: Facts) -> Report:
    report: Report = command(line).subcommand.report(command(line).args, before, after)
    return report


@pytest.mark.parametrize(
    ("line", "rows"),
    [
        (ADD, [("0", "1", "3 / 3"), ("1", "1", "3 / 3"), ("2", "1", "3 / 3")]),
        (REMOVE, [("0", "1", "3 / 3")]),
        (PRIORITY, [("0", "1", "3 / 3"), ("1", "10", "3 / 3")]),
    ],
)
def test_the_report_says_which_links_connect_all_nodes_now(line: str, rows: list[tuple[str, ...]]) -> None:
    before, after = done(line)
    report = reported(line, before, after)
    assert report.level is Severity.GOOD
    assert [row[:3] for row in report.tables[0].rows] == rows
    assert [row[:2] for row in report.tables[1].rows] == [(node, "4") for node in THREE.nodes]
    assert [link["link"] for link in report.data["links"]] == [int(row[0]) for row in rows]  # type: ignore[index, union-attr, call-overload]  # it is such a list


def test_partially_connected_link_is_not_a_success() -> None:
    before, after = done(ADD)
    partly = LinkStats(
        {
            at: replace(stat, connected=stat.connected and at != (3, 2))
            for at, stat in (after.stats.by_node[PVE02].links or {}).items()
        }
    )
    report = reported(ADD, before, replace(after, stats=with_answer(PVE02, partly, after.stats)))
    assert report.level is Severity.BAD
    (found,) = [found for found in report.findings if found.code == common.NOT_CONNECTED.code]
    assert "pve02 ↔ pve03" in found.text.render("en")
    assert found.fix is not None
    assert "To revert: /pve-cluster links remove 2" in found.fix.render("en")


def test_link_failing_during_change_is_reported() -> None:
    before, after = done(PRIORITY)
    stats = PerNode(
        {
            node: LinkStats({at: replace(stat, connected=at[1] == 0) for at, stat in (own.links or {}).items()})
            for node, own in after.stats.by_node.items()
        },
        {},
    )
    assert reported(PRIORITY, before, replace(after, stats=stats)).level is Severity.BAD


def test_unapplied_change_is_not_ok() -> None:
    assert reported(ADD, ADD_FACTS, ADD_FACTS).level is Severity.BAD
    assert reported(REMOVE, REMOVE_FACTS, replace(REMOVE_FACTS, quorum=PerNode({}, {}))).level is Severity.UNKNOWN


def test_failure_report_says_which_config_is_installed() -> None:
    change = command(ADD).subcommand.change
    assert change is not None
    assert change.failure_report is not None
    before, after = done(ADD)
    args = command(ADD).args
    assert change.failure_report(args, before, replace(before), 0).headline.en == conf_outcome.UNCHANGED.en
    assert change.failure_report(args, before, after, 0).headline.en == conf_outcome.UNVERIFIED.en
    nobody = replace(before, shared=PerNode({}, {}))
    assert change.failure_report(args, before, nobody, 0).level is Severity.UNKNOWN


def test_a_simulated_link_that_does_not_connect_goes_back() -> None:
    live = HealthyNodes()
    before = gather_facts(ADD, live)
    (step,) = plan_of(ADD, before)
    first, second = live.cluster._units[step.on].act(step.argv, "").stages
    live.cluster._run_stage(step.on, first)
    live.cluster.change(lambda now: replace(now, cut=frozenset({("pve03", -1)})))
    live.cluster._run_stage(step.on, second)
    change = command(ADD).subcommand.change
    assert change is not None
    assert change.failure_report is not None
    report = change.failure_report(command(ADD).args, before, gather_facts(ADD, live), 0)
    assert report.headline.en == conf_outcome.ROLLED_BACK.en
