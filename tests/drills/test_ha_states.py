"""An HA state that an interrupted step did not restore stays visible, and its buttons lead back."""

from dataclasses import replace
from unittest.mock import patch

import pytest

from bot.approvals.messages import InteractionType
from bot.approvals.request import Progress, State, StepRun
from bot.cluster.measures import NO_MEASURES
from bot.demo.cluster import changes
from bot.demo.cluster.handlers import ha_manager
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.program import ProcessOutput, Program, single_stage
from bot.services.measures.ha_states_from_runs import apply_ha_steps
from tests.drills.doubt_helpers import edit_record
from tests.drills.drill import play
from tests.drills.normal_state import find_leftovers
from tests.drills.open_measures_helpers import RUN, blockers, go_on, record
from tests.support.builders import make_plan, make_request

CODE = "ha.service-not-restored"
CLUSTER = "3 ha replication snapshots routine; wait 900"
FORCE = "guest shutdown 202 --force"
ROLLBACK = "guest rollback 202 before"
START = "ha set vm:202 --state started"
BY_HAND = "console pve01 ha-manager set vm:202 --state"


def interrupt(line, cluster=CLUSTER, step=0):
    if line == ROLLBACK:  # it first waits for replication
        step = 1
    drill = play(f"{cluster}; type {line}; approve; run {step} half-step; reconnect")
    assert drill.request.state is State.INDETERMINATE
    return drill


def offers(drill, read="ha status"):
    drill.play(f"type {read}")
    return [finding.command for finding in drill.answer.report.findings if finding.code == CODE]


def set_lock(drill, lock):
    drill.site.cluster.change(lambda state: pmxcfs.write(state, "pve01", locks=((202, lock),) if lock else ()))


def fail_rollback():
    def fail(state, node, _clock):
        return ProcessOutput("", "lvcreate failed\n", 1), pmxcfs.write(state, node, locks=((202, "rollback"),))

    stop = ha_manager.ha_manager(("set", "vm:202", "--state", "stopped"))
    program = Program((*stop.stages, *single_stage(fail).stages))
    with patch.dict(changes.SCRIPTS, {"roll-back-guest": lambda _invocation: program}):
        return play(f"{CLUSTER}; type {ROLLBACK}; {RUN}")


@pytest.mark.parametrize(
    ("cluster", "line", "answer", "button"),
    [
        (CLUSTER, FORCE, InteractionType.DID_NOT, START),
        (CLUSTER, "guest shutdown 201", InteractionType.DID, "ha set ct:201 --state started"),
        (CLUSTER, ROLLBACK, InteractionType.DID, START),
        ("3 ha replication ram-snapshots; wait 900", ROLLBACK, InteractionType.DID_NOT, START),
    ],
)
def test_the_alerts_button_restores_the_state(cluster, line, answer, button):
    drill = interrupt(line, cluster)
    assert offers(drill) == [f"requests {drill.request_id}"]
    drill.play("watch")
    drill.deployment.act(answer, drill.request_id)
    drill.play("watch")
    assert button in drill.fresh
    go_on(drill, f"press {button}; {RUN}; watch; wait 900; watch")
    assert find_leftovers(drill) == []


def test_reports_show_the_interrupted_guest_of_a_list_only():
    drill = go_on(interrupt("guest shutdown 201,202 --force", step=1), "resolve; crash")
    [entry] = record(drill).measures.ha_states
    for read in ("status", "diagnose", "ha status", f"guests {entry.guest}"):
        assert offers(drill, read) == [f"ha set {entry.sid} --state started"]


def test_a_guest_that_was_shut_down_is_not_started():
    drill = go_on(interrupt(FORCE), "resolve; console pve02 sh -c - shut-down-guest qm 202 60")
    assert offers(drill) == ["ha set vm:202 --state stopped"]


def test_a_drain_is_covered():
    drill = play("3 ha; wait 900; type reboot pve02 --shutdown 202; approve")
    number = next(number for number, step in enumerate(drill.request.plan.steps) if "shut-down-ha-guest" in step.argv)
    assert offers(go_on(drill, f"run {number} half-step; reconnect; resolve")) == [START]


def test_clearing_an_error_is_covered():
    drill = play(f"3 ha; {BY_HAND} stopped; unstartable 202 pve01 pve02 pve03; {BY_HAND} started; wait 300")
    go_on(drill, f"unstartable 202; type {START}; approve; run 2 lose-step; reconnect; resolve")
    assert offers(drill) == [START]
    assert "ha.service-disabled" not in {finding.code for finding in drill.answer.report.findings}


@pytest.mark.parametrize(
    ("command", "states"),
    [
        ("reset-vm 202 1 none started", ["disabled", "ignored"]),
        ("reset-vm 202 1 none none", []),
        ("roll-back-guest qm 202 before running stopped - vm:202 started", []),
        ("roll-back-guest qm 202 before stopped running - vm:202 stopped ram", ["ignored"]),
    ],
)
def test_only_a_steps_temporary_states_count(command, states):
    plan = make_plan()
    step = replace(plan.steps[0], argv=("sh", "-c", ":", *command.split()))
    request = make_request(state=State.FAILED, made=replace(plan, steps=(step,)))
    killed = replace(request, steps=(StepRun(0, Progress.FAILED),))
    assert [state for entry in apply_ha_steps(NO_MEASURES, killed, {}).ha_states for state in entry.states] == states


@pytest.mark.parametrize(
    "script",
    [
        f"{BY_HAND} ignored; type {FORCE}; approve; run 0 half-step; reconnect; resolve",
        f"type {FORCE}; approve; run 0 lose-result; reconnect; resolve",
        f"hang 202; type guest shutdown 202; {RUN}; {BY_HAND} ignored",
        f"type {ROLLBACK}; {RUN}; {BY_HAND} stopped",
        f"type {FORCE}; approve; run 0 half-step; type ha; {BY_HAND} started; type ha; {BY_HAND} ignored; resolve",
    ],
)
def test_a_state_that_a_person_chose_raises_nothing(script):
    drill = play(f"{CLUSTER}; {script}")
    assert offers(drill) == []
    assert not record(drill).measures.ha_states


@pytest.mark.parametrize(
    "choice",
    [f"{BY_HAND} stopped", "console pve01 ha-manager remove vm:202", f"type ha set 202 --state ignored; {RUN}"],
)
def test_a_persons_choice_ends_the_measure(choice):
    assert offers(go_on(interrupt(FORCE), f"resolve; {choice}")) == []


def test_the_measure_outlasts_its_node_and_quorum_without_offering_a_change():
    drill = go_on(interrupt(FORCE), "resolve; unplug pve02; wait 240")
    assert offers(drill) == ["guests 202"]
    assert offers(go_on(drill, "unplug pve03")) == ["guests 202"]
    assert offers(go_on(drill, "boot pve03; wait 60; boot pve02; wait 300")) == [START]


def test_the_state_of_an_abandoned_guest_raises_nothing():
    drill = go_on(interrupt(FORCE), f"resolve; unplug pve02; wait 240; type recover pve02 --abandon 202; {RUN}")
    assert drill.request.state is State.SUCCEEDED
    assert offers(drill) == []
    assert "ha.guest-missing" in {finding.code for finding in drill.answer.report.findings}


def test_a_failed_rollback_leads_to_the_start_only_after_it_was_repeated():
    drill = fail_rollback()
    assert offers(drill) == ["guests 202"]
    go_on(drill, f"watch; type guests 202; type {START}")
    assert "ha.locked-by-rollback" in blockers(drill)
    assert {START, "guest start 202"}.isdisjoint(drill.buttons)

    set_lock(drill, "")
    assert ROLLBACK in go_on(drill, "watch").fresh
    for line in (START, "guest start 202"):
        drill.play(f"type {line}")
        assert blockers(drill).keys() == {"guest.half-rolled-back"}
        assert ROLLBACK in drill.fresh
        drill.play(f"type {line} --accept unchecked")
        assert "guest.half-rolled-back" in {finding.code for finding in drill.request.plan.findings}
        assert not drill.is_self_confirmed
        drill.play("cancel")

    go_on(drill, f"press {ROLLBACK}; {RUN}")
    assert drill.fresh[START] == f"the result of `{ROLLBACK}`"
    assert offers(go_on(drill, f"press {START}; {RUN}")) == []
    assert drill.site.hosts_of(202) == ["pve02"]


@pytest.mark.parametrize(("lock", "button"), [("rollback", ROLLBACK), ("backup", START)])
def test_only_a_rollback_lock_is_remembered(lock, button):
    drill = interrupt(ROLLBACK)
    set_lock(drill, lock)
    assert offers(go_on(drill, "resolve")) == ["guests 202"]
    set_lock(drill, "")
    assert offers(drill) == [button]


@pytest.mark.parametrize(("is_replicated", "button"), [(False, ROLLBACK), (True, START)])
def test_a_recovery_hides_the_lock_of_shared_disks(is_replicated, button):
    drill = go_on(interrupt(ROLLBACK), "unplug pve02; wait 300; move 202 pve01; resolve; wait 60")
    if not is_replicated:
        files = dict(drill.site.state.pve_of("pve01").files) | {"replication.cfg": ""}
        drill.site.cluster.change(lambda state: pmxcfs.write(state, "pve01", files=tuple(files.items())))
    assert offers(drill) == [button]


def test_a_record_of_an_earlier_release_opens():
    def downgrade(document):
        del document["measures"]["ha_states"], document["baseline"]["unmanaged"]

    assert record(edit_record(play("3 ha; type status"), downgrade)).measures == NO_MEASURES
