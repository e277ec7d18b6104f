"""`guest thaw`: its checks, its result and its place in the queue."""

from dataclasses import replace

import pytest

from bot.actions.guest.thaw.scripts import STEP_NAME, THAWED_MARKER, FreezeState, GuestFreeze
from bot.approvals.backup_waits import BackupWaits
from bot.approvals.queue import MAX_ORDINARY_RUNS, Turns, check_claim
from bot.approvals.repository import QueueEntry
from bot.approvals.request import State
from bot.cluster.changes.approved_guests import STEP_OUTPUT_KEY
from bot.commands.plans.whole_commands import whole_commands
from bot.core.action import Severity
from bot.core.claims import Claims, ClaimType, GuestStep, conflicts
from bot.demo.cluster.model import pmxcfs
from tests.actions.guest.commands_helpers import HA, ONE_OFF, STANDALONE, ask, locked
from tests.actions.patch_day.harness import PLAIN, PatchDay

pytestmark = pytest.mark.integration

THAW = "guest thaw 100"


def frozen(state=PLAIN, vmids=(100,)):
    return replace(state, unthawed_guests=frozenset(vmids))


def answering(state):
    return GuestFreeze.COMMAND[2], "frozen", state


def blockers(result):
    return [finding.code for finding in result.findings if finding.blocks]


@pytest.mark.parametrize("state", [PLAIN, HA, STANDALONE, ONE_OFF, locked(100, "backup"), locked(100, "snapshot")])
def test_frozen_vm_is_thawed(state):
    (step,) = ask(THAW, frozen(state)).plan.steps
    assert step.argv[3:] == (STEP_NAME, "100")
    assert whole_commands(step) == ("fsfreeze_thaw 100",)


def test_french_alias():
    assert ask("guest dégeler 100", frozen()).plan.subcommand == "thaw"


REFUSALS = {
    **dict.fromkeys(("backup", "snapshot", "clone", "replication", "import"), "guest.freeze-running"),
    **dict.fromkeys(("no-answer", "too-long"), "guest.thaw-no-answer"),
    "thawed": "guest.not-frozen",
    "stopped": "guest.thaw-stopped",
    "no-agent": "guest.thaw-no-agent",
    "busy": "guest.thaw-agent-busy",
    "refused": "guest.thaw-refused",
}


@pytest.mark.parametrize("state", [state for state in FreezeState if state is not FreezeState.FROZEN])
def test_every_other_state_is_refused(state):
    assert blockers(ask(THAW, frozen(), answering(state))) == [REFUSALS[state]]


def test_unreadable_state_is_refused():
    result = ask(THAW, frozen(), answering("nonsense"))
    assert blockers(result)
    assert "whether the VM is frozen" in result.text


def test_container_is_refused():
    assert blockers(ask("guest thaw 102")) == ["guest.thaw-container"]


def test_paused_vm_is_led_to_resume():
    state = replace(frozen(), paused_guests=((100, "paused"),))
    assert ask(THAW, state).finding("guest.paused").command == "guest resume 100"


def test_list_skips_what_is_not_frozen():
    day = PatchDay(frozen(vmids=(100, 300)))
    assert len(day.plan("guest thaw 100,101,200,300").steps) == 2
    assert day.run("guest thaw 100,101,200,300").level is Severity.GOOD
    assert not day.cluster.situation.unthawed_guests


def test_result_offers_to_clear_the_stale_lock():
    report = PatchDay(frozen(locked(100, "backup"))).run(THAW)
    assert (report.level, [finding.command for finding in report.findings]) == (Severity.GOOD, ["guest unlock 100"])


def test_unlock_does_not_change_the_plan():
    with_lock, without = (ask(THAW, frozen(state)).plan for state in (locked(100, "backup"), PLAIN))
    assert (with_lock.preconditions, with_lock.steps) == (without.preconditions, without.steps)


@pytest.mark.parametrize(
    ("runs", "output", "level"),
    [(True, THAWED_MARKER, Severity.BAD), (False, THAWED_MARKER, Severity.GOOD), (False, "", Severity.BAD)],
    ids=["frozen again", "shut down after the thaw", "stopped without a thaw"],
)
def test_result_rests_on_the_agents_last_answer(runs, output, level):
    day = PatchDay(frozen())
    plan = day.plan(THAW)
    power = day.cluster.situation.pve_of("pve01").power_with({100: runs})
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", power=power))
    plan = replace(plan, preconditions={**plan.preconditions, STEP_OUTPUT_KEY: output})
    assert day.processor.reporter.final_report(plan, None).level is level


def entry(name, state, claims, **options):
    return QueueEntry(name, "lab", state, len(name), None, claims=claims, **options)


def claims_of(type_, guest="100"):
    return Claims(type_, frozenset({guest}), frozenset({"pve01"}), steps=(GuestStep(0, "pve01", guest),))


@pytest.mark.parametrize(
    "line",
    [
        [
            entry("a", State.RUNNING, claims_of(ClaimType.CLEAN_STOP)),
            entry("bb", State.APPROVED, claims_of(ClaimType.GUEST)),
        ],
        [entry("a", State.RUNNING, claims_of(ClaimType.GUEST), is_background=True)],
        [entry("a", State.INDETERMINATE, claims_of(ClaimType.GUEST))],
        [entry("a", State.RUNNING, claims_of(ClaimType.NODE))],
        [entry("a", State.RUNNING, None)],
        [entry(f"a{n}", State.RUNNING, claims_of(ClaimType.CLEAN_STOP, f"10{n}")) for n in range(MAX_ORDINARY_RUNS)],
    ],
    ids=["shutdown", "backup", "unknown outcome", "node's reboot", "drain", "every worker"],
)
def test_thaw_passes_the_queue_and_stops_nothing(line):
    plan = ask(THAW, frozen()).plan
    thaw = entry("thaw", State.APPROVED, plan.claims, backup_waits=BackupWaits.of(plan))
    for turn in (Turns([*line, thaw], 10).find(thaw), check_claim([*line, thaw], thaw)):
        assert (turn.ahead, turn.overruled) == ((), ())
    assert thaw.needs_urgent_worker


def test_later_changes_to_the_vm_wait_for_a_thaw():
    thaw = claims_of(ClaimType.THAW)
    assert all(conflicts(thaw, claims_of(type_)) for type_ in (ClaimType.GUEST, ClaimType.THAW))
    assert not conflicts(thaw, claims_of(ClaimType.THAW, "200"))
