"""The Home tab shows an offline node once."""

from dataclasses import replace
from datetime import UTC

from bot.commands.gather import FactCollector
from bot.core.action import Severity
from bot.core.i18n import verbatim
from bot.core.timeparse import Calendar
from bot.demo.cluster import SimulatedCluster
from bot.services.monitoring.snapshot import LINKS, Facts, HealthIssue, build_snapshot
from bot.slack.views.home import render_home
from bot.slack.views.home_data import ClusterOverview, HomeData
from tests.support.builders import NOON_US
from tests.support.simulated_nodes import SimulatedNodes


def shows_links(snapshot):
    data = HomeData(healths=(ClusterOverview("pve-prod", frozenset(), snapshot, None),))
    return "Links" in str(render_home(data, Calendar.at(NOON_US, UTC), "en"))


def test_links_are_a_problem_only_with_a_fault_of_their_own():
    snapshot = build_snapshot(FactCollector(SimulatedNodes(SimulatedCluster())).gather(Facts), NOON_US)
    assert snapshot.verdicts[LINKS].level is Severity.BAD
    assert not shows_links(snapshot)
    down = HealthIssue("link 1", Severity.BAD, verbatim("link 1 is down"), by=LINKS)
    assert shows_links(replace(snapshot, troubles=(*snapshot.troubles, down)))
