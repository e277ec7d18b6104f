"""`links status` on recordings of real nodes."""

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from bot.actions.links.status import report
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.links.state import LinkFacts, LinkStat, LinkStats
from bot.cluster.parsing.journal import LogLine
from bot.core.action import CommandResult, NoArgs, PerNode, Report, Severity
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName
from bot.demo.cluster.model.state import ClusterState, Power
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.healthy_cluster import THREE, HealthyNodes, gather_facts

RUNNING = json.loads((Path(__file__).parents[2] / "data/corosync/running-3.1.7.json").read_text(encoding="utf-8"))
STATS, CONF = "corosync-cmapctl -m stats stats.knet", "cat /etc/pve/corosync.conf"
A, B, C = NodeName("pve01"), NodeName("pve02"), NodeName("pve03")


def recorded(situation: str) -> LinkFacts:
    outputs = {
        command: {
            NodeName(r["node"]): CommandResult(NodeName(r["node"]), r["exit"], r["stdout"], r["stderr"])
            for r in RUNNING[situation]
            if r["command"] == command
        }
        for command in (STATS, CONF)
    }
    return LinkFacts(
        PerNode({node: CorosyncConf.parse(output) for node, output in outputs[CONF].items() if not output.exit}, {}),
        PerNode({node: LinkStats.parse(output) for node, output in outputs[STATS].items()}, {}),
        PerNode({node: CorosyncLog(()) for node in outputs[STATS]}, {}),
    )


def seen(facts: LinkFacts) -> Report:
    found = report(NoArgs(), facts, facts)
    texts = [found.headline, *(f.text for f in found.findings), *(f.fix for f in found.findings if f.fix)]
    texts += [cell for table in found.tables for row in table.rows for cell in row if isinstance(cell, Text)]
    assert all(text.render("en") and text.render("fr") for text in texts)
    assert json.loads(json.dumps(found.data)) == found.data
    return found


def findings_text(found: Report) -> str:
    return "\n".join(finding.text.render("en") for finding in found.findings)


def with_link(facts: LinkFacts, on: NodeName, at: tuple[int, int], **changed: int | bool) -> LinkFacts:
    stats = facts.stats.by_node[on]
    assert stats.links is not None
    other: LinkStat = replace(stats.links[at], **changed)  # type: ignore[arg-type] # int and bool fields by name
    return replace(
        facts, stats=PerNode({**facts.stats.by_node, on: LinkStats({**stats.links, at: other})}, facts.stats.errors)
    )


@pytest.mark.parametrize("situation", RUNNING)
def test_every_recorded_situation_gets_an_answer(situation: str) -> None:
    found = seen(recorded(situation))
    assert found.headline.render("en") != found.headline.render("fr")


def test_two_healthy_links_are_ok() -> None:
    found = seen(recorded("dual-link-healthy"))
    assert (found.level, found.findings) == (Severity.GOOD, ())
    assert len(found.tables[0].rows) == 6
    assert all(str(pair["connected"]) == "True" for pair in json.loads(json.dumps(found.data))["pairs"])


def test_a_link_that_is_down_while_another_carries_the_traffic_is_a_warning() -> None:
    found = seen(recorded("dual-link-one-link-down"))
    assert found.level is Severity.WARNING
    assert "Link 0 between pve01 and pve02 is down; another link carries the traffic" in findings_text(found)


def test_two_nodes_without_any_link_are_a_problem() -> None:
    facts = recorded("dual-link-both-links-down")
    for link in (0, 1):
        facts = with_link(with_link(facts, B, (3, link), connected=True), C, (2, link), connected=True)
    found = seen(facts)
    assert found.level is Severity.BAD
    assert "no other link connects the two" in findings_text(found)


def test_a_node_without_any_link_is_one_finding() -> None:
    found = seen(recorded("dual-link-both-links-down"))
    assert (found.level, findings_text(found)) == (Severity.BAD, "No link connects pve02 to any other node")


def without(facts: LinkFacts, *nodes: NodeName) -> LinkFacts:
    """Make these nodes unreachable, with all their links down as seen from the others."""
    stats = dict(facts.stats.by_node)
    for node, stat in stats.items():
        assert stat.links is not None
        ids = {int(gone[-1]) for gone in nodes}
        down = {at: replace(one, connected=False) if at[0] in ids else one for at, one in stat.links.items()}
        stats[node] = LinkStats(down)
    silent = dict.fromkeys(nodes, verbatim("timed out"))
    return LinkFacts(*(_silenced(each, silent) for each in (facts.conf, PerNode(stats, {}), facts.log)))  # type: ignore[arg-type] # each in its place


def _silenced(each: PerNode[object], silent: dict[NodeName, Text]) -> PerNode[object]:
    return PerNode({node: per_node for node, per_node in each.by_node.items() if node not in silent}, silent)


def test_a_node_that_is_off_is_one_finding_with_the_reason() -> None:
    found = seen(without(recorded("dual-link-healthy"), C))
    assert (found.level, findings_text(found)) == (
        Severity.BAD,
        "No link reaches pve03, and it does not respond: timed out",
    )


def test_all_nodes_off_but_one_are_a_finding_each() -> None:
    found = findings_text(seen(without(recorded("dual-link-healthy"), B, C))).splitlines()
    assert [line.split(",")[0] for line in found] == ["No link reaches pve02", "No link reaches pve03"]


def test_a_silent_node_that_the_others_reach_is_not_called_off() -> None:
    facts = recorded("dual-link-healthy")
    silent = {C: verbatim("timed out")}
    found = seen(LinkFacts(*(_silenced(each, silent) for each in (facts.conf, facts.stats, facts.log))))  # type: ignore[arg-type] # each in its place
    assert (found.level, findings_text(found)) == (Severity.WARNING, "pve03: no response. timed out")


def test_total_link_loss_blames_no_single_node() -> None:
    facts = recorded("dual-link-both-links-down")
    for link in (0, 1):
        facts = with_link(with_link(facts, A, (3, link), connected=False), C, (1, link), connected=False)
    assert findings_text(seen(facts)).count("no other link connects the two") == 6


def test_a_single_link_is_remarked() -> None:
    found = seen(recorded("healthy-3"))
    assert (found.level, findings_text(found).split(":")[0]) == (Severity.NOTE, "Only one link is configured")


def test_one_sided_link_is_a_problem() -> None:
    found = seen(with_link(recorded("dual-link-healthy"), A, (2, 1), connected=False))
    assert (found.level, "is up for one side only" in findings_text(found)) == (Severity.BAD, True)


@pytest.mark.parametrize(
    ("latency_us", "level"),
    [(4999, Severity.GOOD), (5000, Severity.WARNING), (9999, Severity.WARNING), (10_000, Severity.BAD)],
)
def test_five_milliseconds_are_the_limit(latency_us: int, level: Severity) -> None:
    assert seen(with_link(recorded("dual-link-healthy"), A, (2, 1), latency_us=latency_us)).level is level


def test_a_small_mtu_stands_out_from_its_siblings() -> None:
    found = seen(with_link(recorded("dual-link-healthy"), A, (2, 1), mtu=1173))
    assert "Link 1 between pve01 and pve02 carries only 1173 bytes where the others carry 1397" in findings_text(found)


@pytest.mark.parametrize(("samples", "codes"), [(5, []), (200, ["link.mtu-discovery-stalled"])])
def test_the_initial_mtu_warns_only_once_discovery_is_overdue(samples, codes):
    found = seen(with_link(recorded("dual-link-healthy"), A, (2, 1), mtu=469, samples=samples))
    assert [one.code for one in found.findings] == codes


def test_a_dead_link_has_no_latency_any_more() -> None:
    found = seen(recorded("dual-link-one-link-down"))
    shown = {row[1].render("en"): row[3] for row in found.tables[0].rows if isinstance(row[1], Text)}
    assert shown["disconnected"] == "–"
    assert shown["connected"] != "–"
    pairs = json.loads(json.dumps(found.data))["pairs"]
    assert all((pair["latency_us"] is None) is not pair["connected"] for pair in pairs)


def test_counts_of_one_use_singular() -> None:
    facts = with_link(with_link(recorded("dual-link-healthy"), A, (2, 1), connected=False), B, (1, 1), connected=False)
    assert seen(facts).headline.render("en") == "1 of 6 connections is down"
    assert "went down 1 time since" in findings_text(
        seen(with_link(recorded("dual-link-healthy"), A, (2, 1), down_count=2))
    )
    assert seen(recorded("healthy-3")).headline.render("en") == "All connected: 3 connections over 1 link"


def test_only_repeated_link_downs_count_as_flapping() -> None:
    assert findings_text(seen(with_link(recorded("dual-link-healthy"), A, (2, 1), down_count=1))) == ""
    assert "went down 4 times" in findings_text(seen(with_link(recorded("dual-link-healthy"), A, (2, 1), down_count=5)))


def test_link_state_change_time_comes_from_the_log() -> None:
    lines = (LogLine(1_767_268_800_000_000, "[KNET  ] link: host: 2 link: 0 is down"),)
    facts = recorded("dual-link-one-link-down")
    found = seen(replace(facts, log=PerNode({**facts.log.by_node, A: CorosyncLog(lines)}, {})))
    assert found.tables[0].rows[0][2] == "2026-01-01 12:00:00 UTC"
    assert isinstance(found.tables[0].rows[1][2], Text)


def test_a_node_whose_corosync_is_stopped_is_named() -> None:
    facts = recorded("dual-link-healthy")
    stopped = replace(facts, stats=PerNode({**facts.stats.by_node, B: LinkStats(None)}, {}))
    assert "corosync is not running on pve02" in findings_text(seen(stopped))


def test_a_stopped_corosync_is_one_finding_and_not_one_for_each_of_its_links() -> None:
    facts = recorded("dual-link-healthy")
    for link in (0, 1):
        facts = with_link(with_link(facts, A, (2, link), connected=False), C, (2, link), connected=False)
    stopped = replace(facts, stats=PerNode({**facts.stats.by_node, B: LinkStats(None)}, {}))
    assert findings_text(seen(stopped)) == "corosync is not running on pve02"


def test_no_response_from_any_node_is_unknown() -> None:
    facts = recorded("dual-link-healthy")
    silent = dict.fromkeys(facts.stats.by_node, verbatim("timed out"))
    assert seen(replace(facts, stats=PerNode({}, silent))).level is Severity.UNKNOWN
    assert seen(LinkFacts(PerNode({}, silent), PerNode({}, silent), PerNode({}, silent))).level is Severity.UNKNOWN


TWELVE = {f"pve{number:02}" for number in range(1, 13)}


def twelve_node_report(change: Callable[[SimulatedCluster], object], *silent: str) -> tuple[Report, set[str]]:
    """Return the report for twelve nodes, and the pairs in its table."""
    names = tuple(sorted(TWELVE))
    cluster = SimulatedCluster(ClusterState(replace(THREE, nodes=names)))
    change(cluster)
    facts = gather_facts("links", HealthyNodes(cluster, frozenset(silent), tuple(map(NodeName, names))))
    found = seen(facts)
    return found, {row[0].render("en").partition(",")[0] for table in found.tables for row in table.rows}


def unlisted(found: Report) -> list[str]:
    return [value.render("en") for label, value in found.pairs if label.en == "Not listed" and isinstance(value, Text)]


def test_large_cluster_lists_only_unhealthy_links() -> None:
    found, listed = twelve_node_report(lambda cluster: cluster.link("pve07", 1, up=False))
    assert listed == {f"{min(name, 'pve07')} ↔ {max(name, 'pve07')}" for name in TWELVE - {"pve07"}}
    assert unlisted(found) == ["121 healthy connections"]


def test_offline_node_in_large_cluster_is_a_finding_without_rows() -> None:
    found, listed = twelve_node_report(lambda cluster: cluster.power("pve07", Power.OFF), "pve07")
    assert "No link reaches pve07" in findings_text(found)
    assert listed == set()
    assert unlisted(found) == ["110 healthy connections", "22 connections to unreachable nodes"]


def test_unhealthy_link_rows_are_limited_to_thirty() -> None:
    def cut(cluster: SimulatedCluster) -> None:
        for node in TWELVE:
            cluster.link(node, 1, up=False)

    found, listed = twelve_node_report(cut)
    assert findings_text(found) == "Link 1 is down between all nodes; another link carries the traffic"
    assert len(listed) == 30
    assert unlisted(found) == ["36 more connections with problems", "66 healthy connections"]
