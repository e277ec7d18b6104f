"""A forced stop or reset takes over from a clean one, and runs beside the update of another node."""

from dataclasses import replace

import pytest

from bot.approvals.messages import InteractionType
from bot.approvals.outcomes import describe_outcome
from bot.approvals.request import Progress, State
from bot.cluster.operations.guests import force
from bot.cluster.operations.reboot.boot import WAIT_NAME
from bot.core.action import NOT_YET, CommandResult, Severity
from bot.demo.cluster.model import pmxcfs
from tests.connectors.ssh.sshd import until
from tests.drills.deployment import Deployment
from tests.drills.held_runs import HeldRuns
from tests.drills.site import Site
from tests.support.builders import ALICE
from tests.support.runner_harness import die

pytestmark = pytest.mark.integration

HA = "3 ha replication"


class Scenario:
    """One event happens after each poll of a stalled step. When none is left, the guest obeys."""

    def __init__(self, cluster="3"):
        self.site = Site(cluster)
        self.events = []
        self.reports = {}
        self.held = HeldRuns(self)
        self.on_step = lambda _request, _number: None
        self.bot = Deployment(self.site, self)
        self.site.clock.advance(900)
        self.site.ssh.start = self._start

    def _start(self, ticket):
        self._ticket = ticket
        error = self.site.ssh._executor(ticket.node).start(ticket)
        self._wait_for_unit()
        return error

    def _is_stalled(self):
        return bool(self.site.state.shutdown_tasks & self.site.state.stalled_guests)

    def _wait_for_unit(self):
        units = self.site.cluster._units[self._ticket.node]
        until(lambda: self._is_stalled() or not units.is_active(self._ticket.id))

    def sleep(self, seconds):
        self.site.clock.advance(seconds)
        if seconds and self._is_stalled():
            (self.events.pop(0) if self.events else self.stall)()
        if self.site.state.stalled_guests or self.site.state.shutdown_tasks:
            self._wait_for_unit()

    def before_step(self, request, number):
        self.on_step(request, number)

    def check_overlaps(self, request, number):
        pass

    def within_step(self):
        pass

    def after_run(self):
        pass

    def on_result(self, request, report):
        self.reports[request.id] = report
        return ()

    def stall(self, *vmids):
        self.site.cluster.change(lambda state: replace(state, stalled_guests=frozenset(vmids)))

    def run(self, id_):
        self.bot.bot.runner.run(id_)
        return self.bot.get(id_)

    def overrule(self, clean_line, forced_line, vmid, then=lambda: None):
        def ask():
            self.forced = self.bot.approved(forced_line)
            self.run(self.forced)
            then()

        self.stall(vmid)
        self.events.insert(0, ask)
        self.clean = self.bot.approved(clean_line)
        return self.run(self.clean)

    def cancel(self):
        self.bot.act(InteractionType.CANCEL, self.forced, ALICE)

    def go_down(self, vmid):
        power = self.site.state.pve_of("pve01").power_with({vmid: False})
        self.site.cluster.change(lambda state: pmxcfs.write(state, "pve01", power=power))


def assert_state(request, state):
    assert request.state is state, request.why and describe_outcome(request).render("en")


@pytest.mark.parametrize(
    ("cluster", "vmid", "clean", "forced"),
    [
        ("3", 200, "shutdown", "shutdown"),
        ("3", 200, "reboot", "reboot"),
        ("1", 100, "reboot", "shutdown"),
        (HA, 202, "shutdown", "shutdown"),
        (HA, 202, "shutdown", "reboot"),
        (HA, 202, "reboot", "shutdown"),
    ],
)
def test_force_runs_after_the_clean_step_has_ended(cluster, vmid, clean, forced):
    scenario = Scenario(cluster)
    overruled = scenario.overrule(f"guest {clean} {vmid}", f"guest {forced} {vmid} --force", vmid)
    assert_state(overruled, State.ABORTED)
    assert scenario.forced in overruled.why.render("en")
    assert (describe_outcome(overruled), overruled.result, scenario.reports) == (overruled.why, None, {})
    assert_state(scenario.bot.get(scenario.forced), State.APPROVED)

    assert_state(scenario.run(scenario.forced), State.SUCCEEDED)
    assert not scenario.reports[scenario.forced].findings
    assert scenario.site.is_serving(vmid) == (forced == "reboot")


def test_the_handover_is_repeated_until_the_task_exists():
    scenario = Scenario()
    scenario.site.ssh.probe = lambda node, *_: CommandResult(node, NOT_YET, "")
    scenario.events = [lambda: delattr(scenario.site.ssh, "probe")]
    assert_state(scenario.overrule("guest shutdown 200", "guest shutdown 200 --force", 200), State.ABORTED)


@pytest.mark.parametrize("was_ended", [False, True])
def test_another_worker_completes_the_handover(was_ended):
    scenario = Scenario()
    with pytest.raises(KeyboardInterrupt):
        scenario.overrule("guest shutdown 200", "guest shutdown 200 --force", 200, then=die)
    if was_ended:
        scenario.bot.bot.runner.step_monitor.probe_task(scenario.bot.get(scenario.forced), 0, force.HAND_OVER)
    scenario.bot.restart()
    assert_state(scenario.run(scenario.clean), State.ABORTED)
    assert_state(scenario.run(scenario.forced), State.SUCCEEDED)


def test_a_cancelled_force_ends_no_task():
    scenario = Scenario()
    clean = scenario.overrule("guest reboot 200", "guest shutdown 200 --force", 200, then=scenario.cancel)
    assert clean.stop_by
    assert_state(clean, State.SUCCEEDED)


def test_a_stop_by_a_person_ends_no_task():
    scenario = Scenario()
    scenario.stall(200)
    clean = scenario.bot.approved("guest reboot 200")
    scenario.events = [lambda: scenario.bot.act(InteractionType.STOP, clean)]
    assert_state(scenario.run(clean), State.SUCCEEDED)


def test_the_reboot_of_another_guest_in_the_list_finishes():
    scenario = Scenario()
    scenario.site.ssh.probe = lambda *_: pytest.fail("no task may be ended")
    clean = scenario.overrule("guest reboot 100,200", "guest shutdown 200 --force", 100)
    assert_state(clean, State.ABORTED)
    assert [run.progress for run in clean.steps] == [Progress.DONE, Progress.TODO]
    report = scenario.reports[clean.id]
    assert {"guest.later-emergency", "guest.left-to-emergency"} & {finding.code for finding in report.findings}
    assert not report.commands
    assert not any(finding.command for finding in report.findings)


def test_a_reboot_whose_start_fails_is_a_failure():
    scenario = Scenario()
    scenario.site.inject("unstartable 200 pve02")
    scenario.site.ssh.probe = lambda node, *_: CommandResult(node, NOT_YET, "")
    assert_state(scenario.overrule("guest reboot 200", "guest reboot 200 --force", 200), State.FAILED)


@pytest.mark.parametrize(("cluster", "guests", "vmid"), [(HA, "202", 202), ("3", "200,100", 200)])
def test_force_still_runs_if_the_guest_goes_down_during_the_handover(cluster, guests, vmid):
    scenario = Scenario(cluster)
    scenario.overrule(f"guest shutdown {guests}", f"guest shutdown {guests} --force", vmid)
    scenario.go_down(vmid)
    assert not scenario.site.is_serving(vmid)
    assert_state(scenario.run(scenario.forced), State.SUCCEEDED)
    assert "forced off" not in scenario.reports[scenario.forced].headline.render("en")


def test_a_reset_that_comes_too_late_says_how_to_start_the_guest():
    scenario = Scenario()
    scenario.overrule("guest reboot 200", "guest reboot 200 --force", 200)
    scenario.go_down(200)
    reset = scenario.run(scenario.forced)
    assert_state(reset, State.SUPERSEDED)
    assert "guest start 200" in reset.why.render("en")
    rechecked = scenario.bot.bot.runner.workflow.replanner.replan(reset.plan, reset.requirements).plan
    assert [finding.code for finding in rechecked.findings if finding.blocks] == ["guest.reset-too-late"]


@pytest.mark.parametrize(
    ("cluster", "line", "forced_line"),
    [
        ("3", "update pve03", "guest reboot 200 --force"),
        (HA, "reboot pve03,pve01", "guest shutdown 202 --force"),
    ],
)
def test_force_runs_while_another_node_is_down_for_its_reboot(cluster, line, forced_line):
    scenario = Scenario(cluster)
    ended = []

    def force_guest(request, number):
        if WAIT_NAME in request.plan.steps[number].argv and not ended:
            node = request.plan.steps[number].on
            scenario.site.power_off(node)
            ended.append(scenario.run(scenario.bot.approved(forced_line)))
            ended.append(request.id)
            scenario.site.power_on(node)

    scenario.on_step = force_guest
    scenario.bot.run_to_end(scenario.bot.approved(line))
    forced, update_id = ended
    assert_state(forced, State.SUCCEEDED)
    assert_state(scenario.bot.get(update_id), State.SUCCEEDED)
    assert {scenario.reports[id_].level for id_ in (forced.id, update_id)} == {Severity.GOOD}
