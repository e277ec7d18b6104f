"""Releases past their end of support. Every test states the date."""

from datetime import UTC, datetime

import pytest

from bot.cluster.health.nodes.packages import check_support
from bot.cluster.host.clock import Clock
from bot.cluster.host.versions import PveVersion
from bot.core.action import CommandResult, PerNode, Severity
from tests.field.states import NODES, healthy


def unsupported(version, bot_time, node_time=None):
    bot_s, node_s = (
        int(datetime.fromisoformat(one).replace(tzinfo=UTC).timestamp()) for one in (bot_time, node_time or bot_time)
    )
    clock = Clock.parse(CommandResult("pve01", 0, f"{node_s}.000000000\n", sent_at_us=bot_s * 1_000_000))
    return [*check_support(PerNode({"pve01": PveVersion(version)}, {}), PerNode({"pve01": clock}, {}))]


@pytest.mark.parametrize(
    ("version", "time", "count"),
    [
        ("8.4.14", "2026-08-31 23:59", 0),
        ("8.4.14", "2026-09-01 00:00", 1),
        ("7.4-19", "2026-01-01", 1),
        ("9.2.11", "2040-01-01", 0),
        ("10.0.1", "2040-01-01", 0),
    ],
)
def test_support_lasts_to_the_end_of_the_announced_month(version, time, count):
    assert len(unsupported(version, time)) == count


def test_wrong_node_clock_does_not_change_the_verdict():
    assert not unsupported("8.4.14", "2026-01-01", node_time="2030-01-01")
    assert unsupported("8.4.14", "2027-01-01", node_time="2001-01-01")


@pytest.mark.parametrize("line", ["diagnose", "nodes"])
def test_one_warning_names_all_nodes(line):
    """The field cases play in January 2027."""
    assert "node.end-of-support" not in healthy().run(line).codes
    finding = healthy().with_package("pve-manager", "8.4.14").run(line).finding("node.end-of-support")
    assert (finding.level, finding.blocks, finding.subject.nodes) == (Severity.WARNING, False, NODES)


def test_status_and_therefore_a_rollout_are_unaffected():
    assert healthy().with_package("pve-manager", "8.4.14").run("status").codes == healthy().run("status").codes
