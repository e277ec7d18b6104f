"""The alert for a dead node leads with its impact, and is posted without it if need be."""

from dataclasses import dataclass, field

import pytest

from bot.cluster.pve.resources import Resources
from bot.commands.policy import Rule
from bot.core.units import SECOND_US
from bot.services.monitoring import node_impact
from bot.services.monitoring.health_monitor import HealthMonitor, WatchSettings
from bot.slack.outbound.incidents import render_incident
from bot.store import SqlRequestRepository, SqlSnapshotRepository
from tests.actions.impact.site import HA_VM, Site
from tests.actions.impact.test_forecast import recovered_by_ha
from tests.actions.impact.test_old_volumes import DISK, RUNNING, leave
from tests.conftest import NOON_US
from tests.demo.request_cards import blocks_text

pytestmark = pytest.mark.integration

OPERATORS = frozenset({"operators"})
RECOVER = Rule(actions=frozenset({"recover"}), groups=OPERATORS)
IMPACT = "new03 is down with 4 guests: 1 restarts by itself, 3 need manual recovery"


@dataclass
class Watch:
    engine: object
    site: Site = field(default_factory=Site)
    at_us: int = NOON_US
    messages: list = field(default_factory=list)

    def poll(self, *rules, times=2):
        """Poll with a new bot each time, and return the last alert's first line and the commands of its buttons."""
        for _ in range(times):
            self.at_us += 61 * SECOND_US
            stores = (make(self.engine, self.now_us) for make in (SqlSnapshotRepository, SqlRequestRepository))
            clusters, watched = {"pve-new": self.site.as_cluster("pve-new")}, {"pve-new": WatchSettings("C0OPS")}
            HealthMonitor(clusters, watched, *stores, self.notify, self.now_us, rules=rules).watch("pve-new")
        buttons = [
            one for block in self.messages[-1]["blocks"] if block["type"] == "actions" for one in block["elements"]
        ]
        commands = [one["value"].partition(" --")[0] for one in buttons if one["action_id"].startswith("turn/")]
        assert commands.pop().startswith("ack ")  # one tap, without a form
        return self.messages[-1]["text"].splitlines()[0], commands

    def now_us(self):
        return self.at_us

    def notify(self, _channel, cluster, incident):
        if incident.has_open_issue("off new03"):
            self.messages.append(render_incident(cluster, incident, "en"))
        return incident.ts or "1.0"


@pytest.fixture
def watch(engine):
    watch = Watch(engine)
    watch.site.cluster.power("new03", "off")
    return watch


def test_alert_leads_with_the_impact_and_follows_the_recovery(watch):
    headline, buttons = watch.poll(RECOVER)
    assert (IMPACT in headline, buttons) == (True, ["impact new03", "recover new03", "diagnose"])
    watch.poll(RECOVER, times=1)
    assert len(watch.messages) == 1
    watch.site.elapsed_s = 30
    assert "new03 is down with 3 guests: 3 need manual recovery" in watch.poll(RECOVER, times=1)[0]


def test_recover_is_not_offered_unless_the_policy_enables_it(watch):
    headline, buttons = watch.poll()
    assert ("3 need manual recovery" in headline, buttons) == (True, ["impact new03", "diagnose"])
    assert "/pve-cluster recover" not in headline


@pytest.mark.parametrize(("actions", "is_shown"), [({"impact"}, False), ({"impact", "status"}, True)])
def test_restricted_impact_stays_out_of_the_channel(watch, actions, is_shown):
    headline, _ = watch.poll(RECOVER, Rule(actions=frozenset(actions), groups=OPERATORS))
    assert (IMPACT in headline) is is_shown
    assert ("wiki" in str(watch.messages[-1])) is is_shown


@pytest.mark.parametrize("fault", ["read", "crash"])
def test_alert_is_posted_without_the_impact(watch, monkeypatch, fault):
    if fault == "read":
        watch.site.refuse(Resources.ARGV)
    else:
        monkeypatch.setattr(node_impact, "assess_outages", lambda *_: 1 / 0)
    headline, buttons = watch.poll(RECOVER)
    assert ("is down with" in headline, buttons) == (False, ["impact new03", "diagnose"])


def test_node_that_still_answers_is_not_called_down(engine):
    watch = Watch(engine)
    watch.site.cluster.service("new03", "corosync", runs=False)
    assert watch.poll(RECOVER)[1] == ["diagnose"]


@pytest.mark.parametrize("has_old_volume", [False, True])
def test_restart_on_an_old_volume_is_not_resolved_as_ok(watch, has_old_volume):
    watch.poll()
    if has_old_volume:
        watch.site.configure(HA_VM, f"scsi0: {DISK}")
        leave(watch.site, "new01", DISK)
    recovered_by_ha(watch.site, HA_VM, "new01", *RUNNING)
    headline, _ = watch.poll(times=4)
    (line,) = (
        line for line in blocks_text(watch.messages[-1]["blocks"]).splitlines() if "HA has restarted vm:130" in line
    )
    assert ("onto old volumes" in headline, "OK" not in line) == (has_old_volume, has_old_volume)
    assert line.count("may be outdated") == has_old_volume
