"""The health monitor posts one timely message per incident, across restarts."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import pytest
from sqlalchemy import Engine

from bot.approvals.request import Trigger
from bot.core.events import EventType
from bot.core.i18n import UserError, verbatim
from bot.core.names import ClusterName
from bot.core.units import SECOND_US
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.monitoring.health_monitor import HealthMonitor, WatchSettings
from bot.services.monitoring.incidents import Incident
from bot.store import SqlLedger, SqlRequestRepository, SqlSnapshotRepository
from tests.conftest import NOON_US
from tests.store.sample_requests import apply_triggers, store_request
from tests.support.simulated_nodes import SimulatedNodes

PROD = ClusterName("pve-prod")
NIGHT = "Mon-Sun 00:00-06:00 UTC"  # the clock begins at noon


@dataclass
class Tower:
    """A bot restarted for each poll, one minute apart. `told` holds each message's current content."""

    engine: Engine
    cluster: SimulatedCluster = field(default_factory=SimulatedCluster)
    at_us: int = NOON_US + SECOND_US
    watched: WatchSettings = field(default_factory=lambda: WatchSettings("C0OPS"))
    is_mute: bool = False
    told: dict[str, list[str]] = field(default_factory=dict)
    changes: int = 0

    def now_us(self) -> int:
        self.at_us += 1
        return self.at_us

    def tell(self, channel: str, cluster: str, incident: Incident) -> str:
        if self.is_mute:
            raise UserError(verbatim("Slack is down"))
        ts = incident.ts or f"{len(self.told) + 1}.0"
        self.told[ts] = [line.trouble.about for line in incident.lines if line.over_us is None]
        self.changes += 1
        return ts

    def bot(self) -> HealthMonitor:
        clusters = {PROD: SimulatedNodes(self.cluster).as_cluster()}
        snapshots, requests = (
            SqlSnapshotRepository(self.engine, self.now_us),
            SqlRequestRepository(self.engine, self.now_us),
        )
        return HealthMonitor(clusters, {PROD: self.watched}, snapshots, requests, self.tell, self.now_us)

    def looks(self, times: int = 2) -> None:
        for _ in range(times):
            self.at_us += 60 * SECOND_US
            self.bot().watch(PROD)

    def kinds(self) -> list[str]:
        return [row.kind for row in SqlLedger(self.engine, self.now_us).page() if row.kind.startswith("incident.")]


@pytest.fixture
def tower(engine: Engine) -> Tower:
    """The cluster is healthy except for an expiring certificate."""
    tower = Tower(engine)
    tower.cluster.power("pve04", "on")
    tower.looks()
    assert tower.told == {"1.0": ["ends pve02 pveproxy-ssl.pem"]}
    return tower


def test_a_node_that_goes_off_has_one_message_which_is_closed_when_it_is_back(tower: Tower) -> None:
    tower.cluster.power("pve03", "off")
    tower.looks(1)
    assert len(tower.told) == 1
    tower.looks(5)
    assert tower.told["2.0"] == ["off pve03"]
    tower.cluster.power("pve03", "on")
    tower.looks(5)
    assert tower.told["2.0"] == []
    assert (len(tower.told), tower.changes) == (2, 3)
    assert tower.kinds() == [EventType.INCIDENT_BEGAN, EventType.INCIDENT_BEGAN, EventType.INCIDENT_OVER]


def test_what_slack_did_not_take_is_told_when_it_does(tower: Tower) -> None:
    tower.cluster.power("pve03", "off")
    tower.is_mute = True
    tower.looks(3)
    tower.is_mute = False
    tower.looks(1)
    assert tower.told["2.0"] == ["off pve03"]


def test_why_it_cannot_tell_is_known_until_it_can(tower: Tower) -> None:
    tower.cluster.power("pve03", "off")
    tower.looks(1)
    tower.is_mute, bot = True, tower.bot()
    tower.at_us += 60 * SECOND_US
    bot.watch(PROD)
    assert bot.why[PROD].render("en") == "Slack is down"
    tower.is_mute = False
    tower.at_us += 60 * SECOND_US
    bot.watch(PROD)
    assert bot.why == {}


def test_in_quiet_hours_no_message_begins_but_what_lasts_is_told_afterwards(tower: Tower) -> None:
    tower.watched = replace(tower.watched, hours=NIGHT)
    tower.cluster.power("pve03", "off")
    tower.looks()
    tower.cluster.power("pve03", "on")
    tower.looks()
    tower.cluster.power("pve01", "off")
    tower.looks()
    assert len(tower.told) == 1
    tower.at_us += 13 * 3600 * SECOND_US
    tower.looks(1)
    assert tower.told["2.0"] == ["off pve01"]
    assert len(tower.told) == 2


def test_a_lost_quorum_is_told_at_once_also_in_quiet_hours(tower: Tower) -> None:
    tower.watched = replace(tower.watched, hours=NIGHT)
    tower.cluster.power("qnetd", "off")
    tower.looks()
    assert len(tower.told) == 1
    tower.cluster.power("pve03", "off")
    tower.cluster.power("pve04", "off")
    tower.looks()
    assert "quorum" in tower.told["2.0"]
    assert len(tower.told) == 2


def test_an_unrelated_failure_is_reported_during_a_run(tower: Tower) -> None:
    store_request(tower.engine, "r1")
    apply_triggers(SqlRequestRepository(tower.engine, tower.now_us), "r1", Trigger.APPROVE, Trigger.CLAIM)
    tower.cluster.power("pve03", "off")
    tower.looks()
    assert tower.told["2.0"] == ["off pve03"]


def test_a_change_that_runs_on_another_cluster_keeps_it_from_nothing(tower: Tower) -> None:
    store_request(tower.engine, "r1", cluster="other")
    apply_triggers(SqlRequestRepository(tower.engine, tower.now_us), "r1", Trigger.APPROVE, Trigger.CLAIM)
    tower.cluster.power("pve03", "off")
    tower.looks()
    assert tower.told["2.0"] == ["off pve03"]


def test_two_bots_look_once(tower: Tower) -> None:
    before = tower.bot().snapshots.last()[PROD].at_us
    tower.bot().watch(PROD)
    assert tower.bot().snapshots.last()[PROD].at_us == before


def test_a_look_for_somebody_who_wants_to_see_it_judges_nothing(tower: Tower) -> None:
    tower.cluster.power("pve03", "off")
    for _ in range(4):
        tower.at_us += 3 * 60 * SECOND_US
        tower.bot().refresh(PROD)
    assert tower.bot().snapshots.last()[PROD].may_still_have("off pve03")
    assert len(tower.told) == 1
