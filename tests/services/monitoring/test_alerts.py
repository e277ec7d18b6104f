"""What an alert leads with and offers, when it is posted, and whom it mentions."""

import json
from dataclasses import dataclass, field, replace

import pytest

from bot.commands.policy import Rule
from bot.core.action import Severity, Subject
from bot.core.i18n import verbatim
from bot.core.units import SECOND_US
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.slack.kit.lint import lint_blocks
from bot.services.monitoring import health_monitor, snapshot
from bot.services.monitoring.health_monitor import HealthMonitor, WatchSettings
from bot.services.monitoring.incidents import Incident, IncidentEntry, MonitorState, decode_state, update_incidents
from bot.services.monitoring.snapshot import STATUS, HealthIssue, HealthSnapshot, Verdict
from bot.services.monitoring.snoozes import ACK, SNOOZE, Snooze
from bot.slack.outbound.incidents import render_incident
from bot.store import SqlRequestRepository, SqlSnapshotRepository
from tests.cluster.backups.test_watch import poll
from tests.conftest import NOON_US
from tests.support.backup_site import DAY, HOUR, Site
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes

pytestmark = pytest.mark.integration

BAD, WARNING = Severity.BAD, Severity.WARNING
NIGHT = "Mon-Sun 00:00-06:00 UTC"  # the clock begins at noon
MENTIONS = "<!subteam^S0ONCALL> <@U0ALICE>"


def issue(about, code, level=WARNING, *guests, command=""):
    return HealthIssue(about, level, verbatim(about).with_code(code), command=command, subject=Subject((), guests))


DEAD = issue("off pve04", "node.offline", BAD)
CERT = issue("ends pve02 pveproxy-ssl.pem", "cert.expiring", BAD)
DISK = issue("disk pve01", "disk.root-low")
BACKUP = issue("backups pve01", "backup.overdue", WARNING, 100)


def seen(*issues, at_us=0):
    return HealthSnapshot(at_us, {STATUS: Verdict(WARNING, verbatim("has quorum"))}, issues)


@dataclass
class NoReads:
    """A cluster whose snapshots come from the test."""

    name = "lab"
    reader_errors = ()
    load_measures: object = None

    def background_collector(self):
        return self

    def gather(self, *_):
        return None


@dataclass
class Channel:
    """A watch that is restarted for each poll. `messages` holds the current content of each message."""

    engine: object
    hours: str = ""
    rules: tuple = ()
    issues: tuple = ()
    at_us: int = NOON_US
    snoozes: list = field(default_factory=list)
    messages: list = field(default_factory=list)

    def sees(self, *issues, times=2):
        self.issues = issues
        watched = {"lab": WatchSettings("C0OPS", 60, self.hours, ("S0ONCALL", "U0ALICE"))}
        for _ in range(times):
            self.at_us += 61 * SECOND_US
            stores = (make(self.engine, self.now_us) for make in (SqlSnapshotRepository, SqlRequestRepository))
            options = {"rules": self.rules, "snoozes": lambda _cluster: self.snoozes}
            HealthMonitor({"lab": NoReads()}, watched, *stores, self.notify, self.now_us, **options).watch("lab")
        return [message["text"] for message in self.messages]

    def now_us(self):
        return self.at_us

    def notify(self, _channel, cluster, incident):
        message = render_incident(cluster, incident, "en")
        assert lint_blocks(message["blocks"], "message") == []
        number = int(incident.ts or len(self.messages))
        self.messages[number : number + 1] = [message]
        return str(number)

    def set(self, kind, one, reason="parts ordered"):
        until_us = self.at_us + 3600 * SECOND_US
        self.snoozes.append(Snooze("lab", kind, one.about, one.code, one.level, "Alice", reason, self.at_us, until_us))

    def commands(self):
        rows = [block["elements"] for block in self.messages[-1]["blocks"] if block["type"] == "actions"]
        return [button["value"].removesuffix(" --cluster lab") for row in rows for button in row]


@pytest.fixture
def channel(engine, monkeypatch):
    channel = Channel(engine)
    monkeypatch.setattr(
        health_monitor.snapshot, "build_snapshot", lambda _, at_us, _runs: seen(*channel.issues, at_us=at_us)
    )
    return channel


def test_dead_node_leads_everywhere_as_a_problem():
    nodes = SimulatedNodes(SimulatedCluster())
    facts = nodes.as_cluster().background_collector().gather(snapshot.Facts, snapshot.followup_reads)
    issues = snapshot.build_snapshot(facts, 0).troubles
    incident = Incident(1, tuple(IncidentEntry(one, 1) for one in reversed(issues)), verbatim("has quorum"))
    text = render_incident("pve-prod", incident, "en")["text"]
    assert text.startswith("⛔ Problem · pve-prod: pve04 is offline")
    assert "cert.expiring" in [one.code for one in issues]
    for line in ("status", "diagnose"):
        first = run(nodes, line).findings[0]
        assert (first.code, first.level) == ("node.offline", BAD)


def test_order_of_impact(channel):
    storage, quorum = issue("storage pve01 nfs", "storage.inactive", BAD), issue("quorum", "quorum.blocked", BAD)
    (text,) = channel.sees(CERT, storage, DEAD, quorum)
    places = [text.index(one.about) for one in (quorum, DEAD, storage, CERT)]
    assert places == sorted(places)


@pytest.mark.parametrize(
    ("one", "is_severe"),
    [
        (DEAD, True),
        (issue("ha-fence pve04", "ha.service-fence"), True),
        (issue("ceph-error OSD_FULL", "ceph.error", BAD), True),
        (issue("ceph PG_AVAILABILITY", "ceph.warning"), True),
        (issue("storage pve01 nfs", "storage.inactive"), True),
        (issue("unheard pve01", "node.unreachable"), True),
        (issue("ceph MON_DISK_LOW", "ceph.warning"), False),
        (CERT, False),
        (BACKUP, False),
    ],
)
def test_only_minor_findings_wait_and_mention_nobody(channel, one, is_severe):
    channel.hours = NIGHT
    assert len(channel.sees(one)) == is_severe
    channel.hours = ""
    (text,) = channel.sees(one, times=1)
    assert text.endswith(MENTIONS) is is_severe
    assert ("usergroup_id" in str(channel.messages[0]["blocks"])) is is_severe


def test_severe_issue_does_not_join_a_minor_message(channel):
    channel.sees(CERT, times=1)
    assert [MENTIONS in text for text in channel.sees(CERT, DEAD)] == [False, True]


def test_snoozed_problem_alerts_when_the_snooze_ends(channel):
    channel.set(SNOOZE, DEAD)
    assert channel.sees(DEAD) == []
    channel.snoozes.clear()
    assert [MENTIONS in text for text in channel.sees(DEAD)] == [True]
    channel.set(SNOOZE, DEAD)
    (text,) = channel.sees(DEAD, times=1)
    assert ("Snoozed by Alice until" in text, channel.commands()) == (True, ["diagnose"])
    channel.snoozes.clear()
    assert [MENTIONS in text for text in channel.sees(DEAD)] == [False, True]
    first, second = channel.sees()
    assert ("has replaced this alert" in first, "recovered" in second) == (True, True)


def test_snoozed_problem_neither_leads_nor_mentions(channel):
    channel.set(SNOOZE, DEAD)
    (text,) = channel.sees(DEAD, DISK)
    assert (DISK.about in text.splitlines()[0], DEAD.about in text, MENTIONS in text) == (True, True, False)


@pytest.mark.parametrize("is_snoozed", [False, True])
@pytest.mark.parametrize(
    "worse",
    [
        issue(BACKUP.about, BACKUP.code, WARNING, 100, 101),
        issue(BACKUP.about, "backup.failed", WARNING, 100),
        replace(BACKUP, level=BAD),
    ],
)
def test_worse_state_alerts_once(channel, worse, is_snoozed):
    channel.sees(BACKUP)
    if is_snoozed:
        channel.set(SNOOZE, BACKUP)
    assert len(channel.sees(worse)) == 2
    channel.sees(BACKUP)
    assert len(channel.sees(worse)) == 2
    assert ["recovered" in text for text in channel.sees()] == [True, True]


def test_acknowledgement_is_shown_as_text_and_posts_nothing(channel):
    channel.sees(DISK)
    assert channel.commands() == [
        "diagnose",
        "ack disk.root-low pve01 --duration 4h",
        "snooze disk.root-low pve01 --duration 1d",
    ]
    channel.set(ACK, DISK, "<!channel>")
    (text,) = channel.sees(DISK, times=1)
    assert ("Acknowledged by Alice" in text, "<!" in text) == (True, False)
    assert channel.commands() == ["diagnose", "snooze disk.root-low pve01 --duration 1d"]
    channel.snoozes.clear()
    assert len(channel.sees(DISK)) == 1


@pytest.mark.parametrize("is_enabled", [False, True])
@pytest.mark.parametrize("command", ["guest unlock 100", "logs pve01"])
def test_fix_is_a_button_if_the_policy_enables_it(channel, command, is_enabled):
    channel.rules = (Rule(actions=frozenset(command.split()[:1])),) if is_enabled else ()
    channel.sees(issue("backup-lock pve01", "guest.stale-backup-lock", command=command))
    assert (command in channel.commands()) is is_enabled


def test_issues_carry_their_fix_and_all_their_guests():
    guests = {100: ("pve01", "qemu-server", ["lock: backup"]), 101: ("pve01", "qemu-server", [])}
    backups = {"pbs": [(100, "qemu", 3 * DAY), (101, "qemu", 3 * DAY)]}
    site = Site(guests=guests, backups=backups, tasks=[("pve01", 100, HOUR, "job errors", [])])
    issues = {one.about: one for one in poll(site).troubles}
    assert issues["backup-lock pve01"].command == "guest unlock 100"
    assert issues["backups pve01"].subject.guests == (100, 101)


def test_state_of_an_earlier_release_posts_nothing_again():
    stored = json.loads(MonitorState(incidents=(Incident(1, (IncidentEntry(DEAD, 1),), verbatim("ok"), "1.0"),)).text)
    (incident,) = stored["incidents"]
    old = {"about": DEAD.about, "level": "warning", "text": {"en": "off"}, "fix": None, "by": STATUS}
    incident["lines"] = [{"trouble": old, "since_us": 1, "over_us": None}]
    del incident["mentions"], incident["earlier"]
    memory = decode_state(json.dumps(stored))
    for at_us in (2, 3):
        memory = update_incidents(memory, seen(DEAD, at_us=at_us))
    assert [(one.unannounced, one.level) for one in memory.incidents] == [([], BAD)]
