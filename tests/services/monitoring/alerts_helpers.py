"""What test_alerts.py shares with other tests."""

from dataclasses import dataclass, field

import pytest

from bot.core.action import Severity, Subject
from bot.core.i18n import verbatim
from bot.core.units import SECOND_US
from bot.demo.slack.kit.lint import lint_blocks
from bot.services.monitoring import health_monitor
from bot.services.monitoring.health_monitor import HealthMonitor, WatchSettings
from bot.services.monitoring.snapshot import STATUS, HealthIssue, HealthSnapshot, Verdict
from bot.services.monitoring.snoozes import Snooze
from bot.slack.outbound.incidents import render_incident
from bot.store import SqlRequestRepository, SqlSnapshotRepository
from tests.conftest import NOON_US

BAD, WARNING = Severity.BAD, Severity.WARNING

MENTIONS = "<!subteam^S0ONCALL> <@U0ALICE>"


def issue(about, code, level=WARNING, *guests, command=""):
    return HealthIssue(about, level, verbatim(about).with_code(code), command=command, subject=Subject((), guests))


DEAD = issue("off pve04", "node.offline", BAD)

DISK = issue("disk pve01", "disk.root-low")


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

    def verdicts(self, _facts):
        return {}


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
