"""A guest that stops by itself alerts once, and one that is meant to be off does not."""

import json
from dataclasses import dataclass, field, replace
from functools import partial

import pytest

from bot.app.factories.approvals import with_snoozes
from bot.cluster.health.declaration import Observed
from bot.cluster.pve.guests.sightings import GuestSightings
from bot.commands.policy import Rule
from bot.core.action import Risk, Severity
from bot.core.i18n import verbatim
from bot.core.units import MINUTE_US
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.guest_starts import start_guest, stop_guests
from bot.demo.cluster.simulated import SimulatedCluster, pve_new
from bot.demo.cluster.workloads import sample_cluster
from bot.services.monitoring.incidents import MonitorState
from bot.services.monitoring.snapshot import HealthIssue, HealthSnapshot
from bot.services.monitoring.stopped_guests import follow_guests
from bot.services.task_dismissals import end_guest_dismissals, with_dismissals
from bot.slack.outbound.incidents import render_incident
from bot.store import SqlLedger, SqlSnoozeRepository
from tests.actions.guest.test_commands import EditedNodes
from tests.services.monitoring.test_health_monitor import PROD, MonitorHarness
from tests.services.monitoring.test_snooze_handler import ACTIONS, ALICE, BOB
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration

MAIL = "guest-stopped new02 120"
STOPPED = "guest.stopped-without-task"
GUEST_CHANGES = (Rule(actions=frozenset({"guest"}), groups=frozenset({"ops"})),)


@dataclass
class Watch(MonitorHarness):
    cluster: SimulatedCluster = field(default_factory=lambda: SimulatedCluster(sample_cluster(pve_new()), defects=NONE))
    messages: dict = field(default_factory=dict)
    rules: tuple = GUEST_CHANGES

    def tell(self, channel, cluster, incident):
        ts = super().tell(channel, cluster, incident)
        self.messages[ts] = render_incident(cluster, incident, "en")
        return ts

    def bot(self):
        monitor = super().bot()
        rows = SqlSnoozeRepository(self.engine, self.now_us)
        clusters = with_dismissals(monitor.clusters, rows)
        return replace(monitor, clusters=clusters, rules=self.rules, end_dismissals=partial(end_guest_dismissals, rows))

    def run(self, line, user=ALICE):
        processor = make_processor({PROD: SimulatedNodes(self.cluster).as_cluster()}, ACTIONS, self.rules)
        return with_snoozes(processor, self.engine, self.now_us, config=None).process(line, user)

    def write(self, **fields):
        self.cluster.change(lambda state: pmxcfs.write(state, "new02", **fields))

    def kill(self, *vmids):
        self.write(power=self.cluster.situation.pve_of("new02").power_with(dict.fromkeys(vmids, False)))

    def start(self, vmid):
        self.cluster.change(lambda state: start_guest(state, vmid, "new02", 0)[1])

    def buttons(self, ts="1.0"):
        blocks = [block for block in self.messages[ts]["blocks"] if block["type"] == "actions"]
        return {button["text"]["text"]: button["value"] for block in blocks for button in block["elements"]}

    def levels(self, line):
        return {finding.code: finding.level for finding in self.run(line).report.findings}


@pytest.fixture
def watch(engine):
    watch = Watch(engine)
    watch.looks(1)
    return watch


def test_killed_guest_alerts_once_after_five_minutes(watch):
    watch.kill(120)
    watch.looks(5)
    assert watch.told == {}
    watch.looks(1)
    assert watch.told == {"1.0": [MAIL]}
    assert "shut down from inside" in watch.messages["1.0"]["text"]
    assert watch.buttons()["Start 120"] == "guest start 120 --cluster pve-prod"
    assert watch.buttons()["Meant to be off"] == "guests dismiss 120 --cluster pve-prod"

    watch.write(locks=((120, "backup"),))  # the nightly backup
    watch.looks(3)
    watch.write(locks=())
    watch.looks(7)
    assert watch.told["1.0"] == [MAIL]
    assert [keys for keys in watch.told.values() if MAIL in keys] == [[MAIL]]

    watch.start(120)
    watch.looks()
    assert "Guest 120 is running again on new02" in watch.messages["1.0"]["text"]


def test_guests_that_stop_together_share_one_alert_and_its_buttons(watch):
    watch.kill(120, 132)
    watch.looks(6)
    assert len(watch.told) == 1
    assert watch.buttons()["Start 2 guests"] == "guest start 120,132 --cluster pve-prod"
    assert watch.run(watch.buttons()["Meant to be off"]).report.data == {"dismissed": [120, 132]}


@pytest.mark.parametrize("nodes", [("new02",), ("new01", "new03")])
def test_start_is_withdrawn_without_the_node_or_quorum(watch, nodes):
    watch.kill(120)
    watch.looks(6)
    for node in nodes:
        watch.cluster.power(node, "off")
    watch.looks(1)
    assert "Start 120" not in watch.buttons()


def test_start_is_not_offered_where_the_policy_lacks_it(watch):
    watch.rules = ()
    watch.kill(120)
    watch.looks(6)
    assert [line.split()[0] for line in watch.buttons().values()] == ["guests", "diagnose", "ack", "snooze"]


def test_short_stop_and_stop_by_a_task_raise_nothing(watch):
    watch.kill(120)
    watch.looks(4)
    watch.start(120)
    watch.looks(1)
    watch.cluster.change(lambda state: stop_guests(state, [120], "new02"))
    watch.looks(7)
    assert (watch.told, STOPPED in watch.levels("diagnose")) == ({}, False)


def test_guest_that_was_off_before_the_watch_is_listed_and_alerts_only_after_it_has_run(engine):
    watch = Watch(engine)
    watch.kill(120)
    watch.looks(7)
    assert watch.told == {}
    assert [issue.about for issue in watch.bot().snapshots.last()[PROD].troubles] == [MAIL]

    watch.start(120)
    watch.looks(1)
    watch.kill(120)
    watch.looks(6)
    assert watch.told == {"1.0": [MAIL]}


@pytest.mark.parametrize(("judged_us", "ago_s", "expected"), [(1, 20, True), (1, 9000, False), (0, 20, False)])
def test_guest_that_ran_only_between_two_polls_is_followed(judged_us, ago_s, expected):
    observed = Observed({}, None, None, guests=GuestSightings(ended_ago_s={"new02 120": ago_s}))
    issue = HealthIssue(MAIL, Severity.WARNING, verbatim("down"))
    current = HealthSnapshot(MINUTE_US, {}, (issue,), observed=observed)
    assert bool(follow_guests(MonitorState(judged_us), current)) == expected


def test_dismissal_is_audited_and_holds_until_the_guest_runs(watch):
    watch.kill(120)
    watch.looks(6)
    assert watch.run('guests dismiss mail --reason "moved to the cloud"').report.data == {"dismissed": [120]}
    watch.looks(8)
    assert watch.told == {"1.0": []}
    assert "is meant to be off. Dismissed by alice" in watch.messages["1.0"]["text"]
    assert watch.run("status").report.level in {Severity.GOOD, Severity.NOTE}
    for line in ("diagnose", "guests 120"):
        assert (watch.levels(line)["guest.meant-to-be-off"], STOPPED in watch.levels(line)) == (Severity.NOTE, False)

    watch.at_us += 120 * MINUTE_US
    watch.start(120)
    watch.looks(1)
    watch.kill(120)
    watch.looks(6)
    assert watch.told["2.0"] == [MAIL]
    rows = [row for row in SqlLedger(watch.engine, watch.now_us).page() if row.kind.startswith("guest.")]
    dismissed, ended = (json.loads(row.body) for row in rows)
    assert (dismissed["detail"]["guests"], dismissed["detail"]["reason"]) == ([120], "moved to the cloud")
    assert (ended["kind"], ended["actor"], ended["detail"]["guests"]) == ("guest.undismissed", "bot", [120])


def test_status_that_lags_behind_a_backup_ends_no_dismissal(watch):
    watch.kill(120)
    watch.run("guests dismiss 120")
    nodes = EditedNodes(watch.cluster)
    nodes.edits = [(".rrd", "mail:stopped", "mail:running")]
    watch.at_us += MINUTE_US
    replace(watch.bot(), clusters={PROD: nodes.as_cluster()}).watch(PROD)
    watch.looks(7)
    assert (watch.told, STOPPED in watch.levels("diagnose")) == ({}, False)


def test_dismissal_names_what_it_skips_and_follows_the_rules_for_snoozes(watch):
    watch.kill(120)
    assert "nothing to dismiss. State: running" in watch.run("guests dismiss 131").refusal.render("en")
    assert [*watch.levels("guests dismiss 120,131")] == ["guest.nothing-to-dismiss"]
    watch.rules = (Rule(actions=frozenset({"snooze"}), risks=frozenset({Risk.CHANGE}), groups=frozenset({"ops"})),)
    assert watch.run("guests dismiss 120", BOB).refusal
    assert watch.run("guests dismiss 120", ALICE).report
