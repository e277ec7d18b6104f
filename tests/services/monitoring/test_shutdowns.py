"""A clean shutdown is one incident, which escalates only if the node stays away."""

import re
from dataclasses import replace

import pytest

from bot.cluster.ha.status import Lrms
from bot.demo.cluster.model.reboot import Reboot, RebootPhase
from bot.slack.outbound.incidents import render_incident
from tests.drills.deployment import find_buttons
from tests.drills.drill import Drill

pytestmark = pytest.mark.integration

NODE = "pve02"
SHUTTING_DOWN = "node.shutting-down"


class Cluster(Drill):
    """Counts the messages, and lets the node stop its services in the order of a real shutdown."""

    def __init__(self, description="3"):
        super().__init__(description)
        self.posts = []
        self.lrm_mode = "active"
        self.is_scheduler_stopped = False
        post, answer = self.deployment._post_alert, self.site.cluster._answer

        def count(channel, cluster, incident):
            if not incident.ts:
                self.posts.append(incident)
            return post(channel, cluster, incident)

        self.deployment._post_alert = count
        self.site.cluster._answer = lambda node, argv, *more: self._edit(node, argv, answer(node, argv, *more))
        self.deployment.restart()
        self.polls(1)

    def _edit(self, node, argv, output):
        text = output.stdout
        if argv[-len(Lrms.ARGV) :] == Lrms.ARGV:
            text = text.replace(
                f'{NODE}/lrm_status:{{"mode": "active"', f'{NODE}/lrm_status:{{"mode": "{self.lrm_mode}"'
            )
        elif node == NODE and self.is_scheduler_stopped:
            units = text.split("\n\n")
            stopped = (
                re.sub("ActiveState=active", "ActiveState=inactive", unit) if "Id=pvescheduler" in unit else unit
                for unit in units
            )
            text = "\n\n".join(stopped)
        return replace(output, stdout=text)

    def polls(self, count):
        monitor = self.deployment._monitor
        monitor.watched = {
            name: replace(watch, every_s=60, mentions=("S0ONCALL",)) for name, watch in monitor.watched.items()
        }
        for _ in range(count):
            self.site.clock.advance(60)
            self.deployment.poll()

    def begin_shutdown(self):
        self.is_scheduler_stopped = True
        reboot = Reboot(RebootPhase.STOPPING, self.site.clock() / 10**6)
        self.site.cluster.change(lambda state: state.with_reboot(NODE, reboot))

    def go_down(self, lrm_mode="active"):
        self.is_scheduler_stopped = False
        self.lrm_mode = lrm_mode
        self.site.cluster.change(lambda state: replace(state, reboots=()))
        self.site.inject(f"unplug {NODE}")

    def come_back(self):
        self.lrm_mode = "active"
        self.site.inject(f"boot {NODE}")

    def open_issues(self):
        lines = (line for incident in self.deployment.open_incidents for line in incident.lines)
        return [line.trouble.about for line in lines if line.over_us is None]

    def buttons_of_alert(self):
        (incident,) = (alert for alert in self.deployment.open_incidents if not alert.replaced_by)
        return {line.split()[0] for line in find_buttons(render_incident("pve-prod", incident, "en")["blocks"])}

    def codes(self, line):
        answer, _ = self.deployment.send(line)
        return {finding.code for finding in answer.report.findings}


def test_stopped_daemon_is_reported_unless_the_node_is_shutting_down():
    cluster = Cluster()
    cluster.is_scheduler_stopped = True
    assert "service.not-running" in cluster.codes("status")

    cluster.begin_shutdown()
    for line in ("status", "diagnose", "nodes", f"nodes {NODE}"):
        assert cluster.codes(line) & {SHUTTING_DOWN, "service.not-running"} == {SHUTTING_DOWN}
    assert "daemon.node-shuts-down" in cluster.codes(f"daemon restart pvescheduler --node {NODE} --dry-run")
    assert "placement.target-shuts-down" in cluster.codes(f"guest migrate 100 {NODE} --dry-run")


@pytest.mark.parametrize(
    ("stopping_polls", "lrm_mode"), [(3, "active"), (1, "active"), (0, "restart"), (0, "shutdown")]
)
def test_clean_reboot_is_one_message_that_pages_nobody(stopping_polls, lrm_mode):
    cluster = Cluster()
    cluster.begin_shutdown()
    cluster.polls(stopping_polls)
    cluster.go_down(lrm_mode)
    cluster.polls(4)
    assert cluster.open_issues() == [f"shutdown {NODE}"]
    assert cluster.buttons_of_alert() <= {"diagnose", "ack", "snooze"}

    cluster.come_back()
    cluster.polls(4)
    assert cluster.open_issues() == []
    assert [post.mentions for post in cluster.posts] == [()]


def test_node_that_stays_away_escalates_in_the_same_incident():
    cluster = Cluster()
    cluster.begin_shutdown()
    cluster.polls(2)
    cluster.go_down()
    cluster.polls(9)
    assert len(cluster.posts) == 1
    cluster.polls(3)
    assert [post.mentions for post in cluster.posts] == [(), ("S0ONCALL",)]
    assert f"off {NODE}" in cluster.open_issues()
    assert "recover" in cluster.buttons_of_alert()


def test_shutdown_that_hangs_escalates():
    cluster = Cluster()
    cluster.begin_shutdown()
    cluster.polls(23)
    assert [post.mentions for post in cluster.posts] == [(), ("S0ONCALL",)]


@pytest.mark.parametrize(
    ("description", "lrm_mode", "issue"),
    [("3", "active", f"off {NODE}"), ("2", "restart", "quorum")],
    ids=["crash", "quorum"],
)
def test_crash_or_lost_quorum_does_not_wait(description, lrm_mode, issue):
    cluster = Cluster(description)
    cluster.go_down(lrm_mode)
    cluster.polls(2)
    assert issue in cluster.open_issues()
    assert cluster.posts[-1].mentions


def test_another_node_that_fails_meanwhile_alerts():
    cluster = Cluster("5")
    cluster.begin_shutdown()
    cluster.polls(2)
    cluster.go_down()
    cluster.site.inject("unplug pve03")
    cluster.polls(2)
    assert "off pve03" in cluster.open_issues()
    assert cluster.posts[-1].mentions


def test_shutdown_does_not_resolve_an_open_fault():
    cluster = Cluster()
    cluster.is_scheduler_stopped = True
    cluster.polls(2)
    cluster.begin_shutdown()
    cluster.polls(3)
    assert f"daemons {NODE} pvescheduler" in cluster.open_issues()
