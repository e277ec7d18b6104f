"""Steps on a BMC through the real runner: sent once, after the audit event, and never to a node that came back."""

from dataclasses import dataclass, replace
from functools import partial
from types import SimpleNamespace

import pytest

from bot.approvals.request import Progress, State, StepRun
from bot.cluster.changes.power import confirm_off_step, power_off_step
from bot.commands.cluster import Cluster
from bot.core.action import CommandResult, NodeUnreachableError, Step
from bot.core.bmc import BmcError, BmcUnconfirmedError, Power
from bot.core.i18n import verbatim
from bot.core.names import ClusterName, Secret
from bot.core.plan import Host
from bot.core.units import SECOND_US
from bot.demo.cluster.model.state import Power as SimulatedPower
from bot.services.clock import now_us
from bot.services.execution.step_monitor import StepMonitor
from bot.store import SqlRequestRepository
from tests.actions.recover.helpers import DEAD, Site, sample_site
from tests.services.return_power_on_helpers import plain_site, wire
from tests.support import in_process
from tests.support.fake_bmcs import TIMEOUT, FakeBmcs, bmc_of
from tests.support.processors import make_processor
from tests.support.runner_harness import die, runner_env

pytestmark = pytest.mark.integration

__all__ = ["runner_env"]
OFF, CYCLE, FENCE = f"power off {DEAD}", f"power cycle {DEAD}", f"recover {DEAD} --fence"
SENT_OFF, SENT_ON = (DEAD, Power.OFF), (DEAD, Power.ON)
REJECTED = verbatim("HTTP 409").with_code("bmc.rejected")


@dataclass
class Executor:
    """Runs guards and waits on the simulated nodes. It cannot start a step, so no test here moves a guest."""

    site: Site

    def host(self, node):
        return Host(f"root@{node}:22", f"SHA256:{node}")

    trusted_host = host

    def boot_id(self, node):
        if self.site.cluster.situation.power_of(node) is not SimulatedPower.ON:
            raise NodeUnreachableError(verbatim("no route"))
        return "a new boot"

    def check_status(self, _ticket):
        pass

    def probe(self, node, argv, _fingerprint):
        self.boot_id(node)
        if "wait-ready" in argv:
            return CommandResult(node, 0, "")
        output = self.site.cluster._run_guard(node, argv[2], 20)
        return CommandResult(node, output.exit, output.stdout, output.stderr)


class Frozen:
    """A frozen node, an approved request and a clock that only sleeping advances much."""

    def __init__(self, harness, line):
        self.harness, self.site, self.skipped_s = harness, sample_site(), 0
        self.bmcs = FakeBmcs({DEAD: Power.ON}, on_switch=self.switch)
        cluster = Cluster(ClusterName("a"), self.site, frozenset({"C1"}), executor=Executor(self.site), bmcs=self.bmcs)
        self.processor = make_processor({cluster.name: cluster}, in_process.ACTIONS, in_process.OPT_IN_RULES)
        harness.requests = SqlRequestRepository(harness.engine, self.now_us)
        harness.workflow = lambda: self.processor
        harness.line = line
        harness.approved()

    def now_us(self):
        return now_us() + round(self.skipped_s * SECOND_US)

    def sleep(self, seconds):
        self.skipped_s += seconds

    def switch(self, node, power):
        self.bmcs.states[node] = power
        self.site.cluster.power(node, str(power))

    def before(self, method, action, times=1):
        """Run `action` at the start of the given call of a method of the BMC client."""
        original, calls = getattr(self.bmcs, method), []

        def wrapped(*arguments):
            calls.append(arguments)
            if len(calls) == times:
                action()
            return original(*arguments)

        setattr(self.bmcs, method, wrapped)

    def runner(self):
        executors = {"a": self.processor.clusters["a"].executor}
        monitor = StepMonitor(executors, self.now_us, self.sleep, Secret, bmcs={"a": self.bmcs})
        return replace(self.harness.runner_of(self.processor, executors), step_monitor=monitor, sleep=self.sleep)

    def run(self):
        assert self.runner().run("a1")
        return self.harness.request().state, self.harness.progress()

    def crash(self):
        with pytest.raises(KeyboardInterrupt):
            self.run()


@pytest.fixture
def frozen(runner_env):
    return partial(Frozen, runner_env)


def test_cycle_is_off_then_on_and_each_is_recorded_first(frozen):
    node, seen = frozen(CYCLE), []
    node.bmcs.on_switch = lambda *arguments: (seen.append(node.harness.progress()), node.switch(*arguments))
    assert node.run() == (State.SUCCEEDED, [Progress.DONE] * 3)
    assert node.bmcs.sent == [SENT_OFF, SENT_ON]
    assert [steps[:2] for steps in seen] == [[Progress.STARTED, Progress.TODO], [Progress.DONE, Progress.STARTED]]


@pytest.mark.parametrize(("state", "ended"), [(Power.ON, State.FAILED), (Power.CHANGING, State.INDETERMINATE)])
def test_accepted_request_without_effect_moves_nothing(frozen, state, ended):
    node = frozen(FENCE)
    node.bmcs.on_switch = lambda name, _power: node.bmcs.states.update({name: state})
    result, progress = node.run()
    assert (result, set(progress[1:]), node.bmcs.sent) == (ended, {Progress.TODO}, [SENT_OFF])


def test_node_that_is_powered_on_again_after_the_fence_moves_nothing(frozen):
    node = frozen(f"{FENCE} --accept replication")  # no step that disables a job, which `Executor` could not start
    node.before("power", lambda: node.bmcs.states.update({DEAD: Power.ON}), times=3)
    state, progress = node.run()
    assert (state, progress[:2], set(progress[2:])) == (State.FAILED, [Progress.DONE, Progress.FAILED], {Progress.TODO})


def test_node_that_rejoins_after_the_recheck_is_not_powered_off(frozen):
    node = frozen(OFF)
    node.before("switch", lambda: node.site.cluster.power(DEAD, "on"))
    assert node.run() == (State.ABORTED, [Progress.REFUSED])
    assert node.bmcs.sent == []


def test_node_that_only_a_member_saw_return_is_not_powered_off(frozen):
    node = frozen(OFF)
    node.before("switch", lambda: [node.site.cluster.power(DEAD, state) for state in ("on", "off")])
    assert node.run() == (State.ABORTED, [Progress.REFUSED])
    assert node.bmcs.sent == []


def test_stalled_worker_sends_nothing_late(frozen):
    node = frozen(OFF)
    node.before("switch", lambda: node.sleep(61))
    assert node.run() == (State.ABORTED, [Progress.REFUSED])
    assert node.bmcs.sent == []


def test_lasting_error_before_the_request_changes_nothing_and_is_shown(frozen):
    def refuse(*_arguments):
        raise BmcError(TIMEOUT)

    node = frozen(CYCLE)
    node.bmcs.switch = refuse
    assert node.run() == (State.ABORTED, [Progress.REFUSED, Progress.TODO, Progress.TODO])
    assert (node.harness.request().steps[0].output, node.bmcs.sent) == (TIMEOUT.render("en"), [])


@pytest.mark.parametrize(("afterwards", "ended"), [(Power.OFF, State.SUCCEEDED), (TIMEOUT, State.INDETERMINATE)])
def test_lost_answer_is_settled_by_reading_and_never_by_repeating(frozen, afterwards, ended):
    def lose_answer(name, _power):
        node.bmcs.states[name] = afterwards
        raise BmcUnconfirmedError(TIMEOUT)

    node = frozen(OFF)
    node.bmcs.on_switch = lose_answer
    assert (node.run()[0], node.bmcs.sent) == (ended, [SENT_OFF])


def test_cycle_outlasts_a_minute_of_rejected_power_ons(frozen):
    def switch(name, power):
        if power is Power.ON and node.skipped_s <= 60:
            raise BmcError(REJECTED)
        node.switch(name, power)

    node = frozen(CYCLE)
    node.bmcs.on_switch = switch
    assert node.run() == (State.SUCCEEDED, [Progress.DONE] * 3)
    assert node.bmcs.sent.count(SENT_OFF) == 1


def reject(_node, _power):
    raise BmcError(REJECTED)


def test_rejected_power_off_is_repeated_until_its_deadline(frozen):
    node = frozen(OFF)
    node.bmcs.on_switch = reject
    assert node.run() == (State.ABORTED, [Progress.REFUSED])
    assert 30 < node.skipped_s < 60
    assert node.harness.request().steps[0].output == "HTTP 409"


def test_rejected_power_off_is_not_repeated_once_the_node_is_back(frozen):
    node = frozen(OFF)
    node.bmcs.on_switch = reject
    node.before("switch", lambda: node.site.cluster.power(DEAD, "on"), times=2)
    assert (node.run()[0], node.bmcs.sent) == (State.ABORTED, [SENT_OFF])


def test_step_does_not_repeat_a_refused_login(frozen):
    node = frozen(OFF)
    node.before("switch", lambda: node.bmcs.states.update({DEAD: REJECTED.with_code("bmc.login-refused")}))
    node.before("switch", lambda: node.bmcs.states.update({DEAD: Power.ON}), times=2)
    assert (node.run()[0], node.bmcs.sent) == (State.ABORTED, [])


@pytest.mark.parametrize("last_fence", [1, 2], ids=["after the confirmations", "between them"])
@pytest.mark.parametrize("state", [Power.ON, Power.OFF])
def test_takeover_reads_every_fenced_node_again_despite_a_passing_error(frozen, last_fence, state):
    node = frozen(OFF)
    node.bmcs.states = {"first": TIMEOUT, "second": Power.OFF}
    node.before("power", lambda: node.bmcs.states.update(first=state), times=2)
    fencing = [build(name, bmc_of(name)) for build in (power_off_step, confirm_off_step) for name in node.bmcs.states]
    request = SimpleNamespace(
        cluster="a",
        fence=2,
        plan=SimpleNamespace(steps=[*fencing, Step("third", verbatim("Force quorum"), ("pvecm", "expected", "1"))]),
        steps=[StepRun(number, Progress.DONE, fence) for number, fence in enumerate((1, 1, 1, last_fence))],
    )
    error = node.runner()._build_step_runner(None)._find_fence_error(request, len(fencing))
    assert (error and error.values["node"]) == ("first" if state is Power.ON else None)


def test_takeover_does_not_power_off_a_node_that_came_back(frozen):
    node = frozen(CYCLE)
    node.before("power", die, times=2)
    node.crash()
    node.switch(DEAD, Power.ON)
    assert node.run() == (State.FAILED, [Progress.FAILED, Progress.TODO, Progress.TODO])
    assert node.bmcs.sent == [SENT_OFF]


def test_takeover_finishes_a_cycle_whose_node_is_off(frozen):
    node = frozen(CYCLE)
    node.before("power", die, times=2)
    node.crash()
    assert node.run() == (State.SUCCEEDED, [Progress.DONE] * 3)
    assert node.bmcs.sent == [SENT_OFF, SENT_ON]


def test_takeover_after_a_long_pause_leaves_the_node_off_and_says_how_to_go_on(frozen):
    node = frozen(CYCLE)
    node.before("power", die, times=2)
    node.crash()
    node.sleep(3600)
    assert node.run() == (State.ABORTED, [Progress.DONE, Progress.REFUSED, Progress.TODO])
    assert (node.bmcs.sent, node.harness.told[-1].commands) == ([SENT_OFF], (f"power on {DEAD}",))


@pytest.mark.parametrize("dies_in", ["boot_id", "start"])
@pytest.mark.parametrize(
    ("state", "ended", "host"), [(Power.ON, State.ABORTED, "pve03"), (None, State.SUCCEEDED, "pve01")]
)
def test_takeover_reads_the_bmc_again_before_it_moves_a_guest(engine, monkeypatch, dies_in, state, ended, host):
    site = wire(plain_site(engine))
    site.cluster.power("pve03", "off")
    site.tick(600)
    id_ = site.approved("recover pve03 --fence")
    original = getattr(site.nodes, dies_in)

    def die_once_confirmed(*arguments):
        return die() if site.get(id_).steps[1].progress is Progress.DONE else original(*arguments)

    monkeypatch.setattr(site.nodes, dies_in, die_once_confirmed)
    with pytest.raises(KeyboardInterrupt):
        site.dispatch()
    monkeypatch.setattr(site.nodes, dies_in, original)
    site.bmcs.states["pve03"] = state
    site.clock.advance(3 * 3600)
    site.new_bot().runner.run(id_)
    assert (site.get(id_).state, site.running()[300]) == (ended, host)
    assert ("recover.on-again" in site.last_report()[1]) is (state is Power.ON)
