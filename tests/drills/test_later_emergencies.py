"""A guest change neither blames itself for a later emergency nor offers to undo it."""

import json

import pytest

from bot.approvals.request import State
from bot.core.action import Severity
from bot.demo.cluster.model import pmxcfs
from tests.drills.drill import play

ACTED, LEFT = "guest.later-emergency", "guest.left-to-emergency"


class Overtaken:
    """A change whose step for one guest is slow, and its report."""

    def __init__(self, cluster, line, slow_title):
        self.drill = play(f"{cluster}; wait 900; type {line}; approve; hold {slow_title}; wait 60")
        self.id = self.drill.request_id
        self.report = None
        own_plan = self.request.plan
        check_result = self.drill.oracle.check_result

        def keep(plan, report):
            if plan == own_plan:
                self.report = report
            check_result(plan, report)

        self.drill.oracle.check_result = keep

    @property
    def request(self):
        return self.drill.deployment.get(self.id)

    @property
    def offers(self):
        return {*self.report.commands, *(finding.command for finding in self.report.findings if finding.command)}

    @property
    def done(self):
        return [row["vmid"] for row in self.report.data["guests"] if row["done"]]

    def play(self, script):
        for event in script.split("; "):
            self.drill.play(event)

    def emergency(self, line):
        self.play(f"type {line}; approve; run")
        assert self.drill.request.plan.line.startswith(line)
        return self.drill.request_id

    def kill(self, vmid):
        def stop(state):
            return pmxcfs.write(state, "pve01", power=state.pve_of("pve01").power_with({vmid: False}))

        with self.drill.oracle.during_fault("kill"):
            self.drill.site.cluster.change(stop)

    def note(self, code):
        [finding] = [finding for finding in self.report.findings if finding.code == code]
        assert finding.level is Severity.NOTE
        return finding.text.render("en")


@pytest.mark.parametrize(
    ("cluster", "line", "first", "slow"),
    [
        ("3", "reboot 100,200", 100, 200),
        ("3", "migrate 100,200 pve03", 100, 200),
        ("3 ha replication", "snapshot 202,200", 202, 200),
        ("3 ha stopped", "start 301,300", 301, 300),
    ],
)
def test_list_counts_a_guest_that_was_forced_off_after_its_step(cluster, line, first, slow):
    change = Overtaken(cluster, f"guest {line}", slow)
    forced = change.emergency(f"guest shutdown {first} --force")
    change.play("release")
    assert (change.request.state, change.done, change.offers) == (State.SUCCEEDED, [first, slow], set())
    assert forced in change.note(ACTED)
    assert change.drill.site.hosts_of(first) == []


@pytest.mark.parametrize("emergency", ["", "guest reboot 200 --force", "guest shutdown 202 --force"])
def test_guest_that_went_down_by_itself_is_still_reported(emergency):
    change = Overtaken("3 ha", "guest reboot 200,100", "100")
    if emergency:
        change.emergency(emergency)
    change.kill(200)
    change.play("release; wait 600")
    assert (change.request.state, change.done) == (State.FAILED, [100])
    assert "guest start 200" in change.offers


def test_earlier_forced_stop_does_not_excuse_a_start():
    drill = play("3; wait 900; type guest shutdown 100 --force; approve; run; wait 5; unstartable 100 pve01")
    for event in ("type guest start 100", "approve", "run"):
        drill.play(event)
    assert drill.request.state is State.FAILED
    assert "--force" not in drill.shown.rpartition("guest start 100")[2]


@pytest.mark.parametrize("emergency", ["recover pve03", "power off pve03"])
def test_list_counts_a_migrated_guest_whose_new_node_has_failed(emergency):
    change = Overtaken("4 bmcs", "guest migrate 100,200 pve03", "200")
    change.play("unplug pve03" if "recover" in emergency else "freeze pve03")
    later = change.emergency(emergency)
    change.play("release; wait 600")
    assert 100 in change.done
    assert later in change.note(ACTED)
    assert not any("100" in offer for offer in change.offers)


@pytest.mark.parametrize(
    ("cluster", "line", "rest"),
    [
        ("3 ha", "migrate 200,202,100 pve03", ["100"]),
        ("3 ha", "reboot 200,202,100", ["100"]),
        ("3 ha", "shutdown 200,202,100", ["100"]),
        ("3 ha replication", "snapshot 200,202", []),
    ],
)
def test_stopped_list_continues_without_the_forced_guest(cluster, line, rest):
    change = Overtaken(cluster, f"guest {line}", "200")
    change.play("type guest shutdown 202 --force; approve; run; release")
    assert change.request.state is State.ABORTED
    assert change.done == ([200, 202] if line.startswith("shutdown") else [200])
    assert [offer.split()[2] for offer in change.offers] == rest
    assert {ACTED, LEFT} & {finding.code for finding in change.report.findings}
    assert '"again"' not in json.dumps(change.drill.deployment.render_card(change.request))


def test_single_change_counts_a_guest_whose_node_was_then_recovered():
    change = Overtaken("3 bmcs", "guest migrate 100 pve03", "")
    (run,) = change.drill.held.runs
    run.step.is_released = True
    run.step.advance()  # the bot has yet to see that
    change.play("unplug pve03")
    later = change.emergency("recover pve03")
    change.play("release; wait 600")
    assert change.report.level is Severity.GOOD
    assert later in change.note(ACTED)
