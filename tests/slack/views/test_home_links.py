"""The Home tab leads with the cause of a cluster's severity, and shows it once."""

from dataclasses import replace
from datetime import UTC

from bot.commands.reads.gather import FactCollector
from bot.core.action import Severity
from bot.core.i18n import verbatim
from bot.core.times.parsing import Calendar
from bot.demo.cluster import SimulatedCluster
from bot.services.monitoring.snapshot import (
    CERTS,
    LINKS,
    STATUS,
    Facts,
    HealthIssue,
    HealthSnapshot,
    Verdict,
    build_snapshot,
    decode_snapshot,
)
from bot.slack.views.home import render_home
from bot.slack.views.home_data import ClusterOverview, HomeData
from tests.support.builders import NOON_US
from tests.support.simulated_nodes import SimulatedNodes


def render(snapshot):
    data = HomeData(healths=(ClusterOverview("pve-prod", frozenset({LINKS, CERTS, "backups"}), snapshot, None),))
    return str(render_home(data, Calendar.at(NOON_US, UTC), "en"))


def test_links_are_a_problem_only_with_a_fault_of_their_own():
    snapshot = build_snapshot(FactCollector(SimulatedNodes(SimulatedCluster())).gather(Facts), NOON_US)
    assert snapshot.verdicts[LINKS].level is Severity.BAD
    assert "links" not in render(snapshot).lower()
    down = HealthIssue("link 1", Severity.BAD, verbatim("link 1 is down"), by=LINKS)
    assert "link 1 is down" in render(replace(snapshot, troubles=(*snapshot.troubles, down)))
    text = render(decode_snapshot(snapshot.text))
    assert text.index("Problem · pve-prod") < text.index("pve04 is offline") < text.index("expires in")
    assert (text.count("pve04 is offline"), text.count("expires in")) == (1, 1)


def test_cluster_is_not_ok_with_an_issue_that_status_does_not_show():
    failed = HealthIssue("backups pve01", Severity.WARNING, verbatim("backup failed"))
    text = render(HealthSnapshot(NOON_US, {STATUS: Verdict(Severity.GOOD, verbatim("has quorum"))}, (failed,)))
    assert "Warning · pve-prod needs attention" in text
    assert (text.count("backup failed"), text.count("has quorum")) == (1, 0)
