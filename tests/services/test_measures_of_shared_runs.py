"""The record of open measures while several requests run."""

from dataclasses import replace

import pytest
from sqlalchemy import delete

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, State, StepRun, Transition, Trigger
from bot.cluster.measures import NewerDisk, Origin
from bot.cluster.operations.guests import force
from bot.core import overrides
from bot.core.action import Finding, Severity, Step, Subject
from bot.core.claims import Claims, ClaimType, GuestStep
from bot.core.i18n import verbatim
from bot.services.measures.record import load_record
from bot.services.monitoring.incidents import expected_issues
from bot.services.monitoring.open_runs import find_open_runs
from bot.services.own_work import load_work
from bot.store.db.engine import write_tx
from bot.store.db.tables import open_measures
from bot.store.repositories.requests import SqlRequestRepository, insert_request
from tests.drills.doubt_helpers import in_effect, lose, status
from tests.drills.drill import play
from tests.drills.open_measures_helpers import RUN, execute, go_on
from tests.support.builders import make_plan, make_request

TITLE = verbatim("step")
ACCEPTED_LOSS = Finding(Severity.WARNING, TITLE, override=overrides.REPLICATION)


class Runs:
    """Requests that a test takes through their steps by hand."""

    def __init__(self):
        drill = play("2")
        self.clock = drill.site.clock
        self.requests = SqlRequestRepository(drill.deployment.engine, self.clock)
        self.load()

    def load(self):
        return load_record(self.requests, make_plan().cluster)

    def edit(self, **fields):
        record = self.load()
        record.store(replace(record.measures, **fields))

    def claim(self, id_, claims, *commands, action="guest", **fields):
        steps = tuple(Step("pve01", TITLE, argv) for argv in commands)
        plan = replace(make_plan(), action=action, claims=claims, steps=steps, **fields)
        runs = tuple(map(StepRun, range(len(steps))))
        with write_tx(self.requests.engine) as connection:
            request = replace(make_request(state=State.APPROVED, made=plan), id=id_, steps=runs)
            insert_request(connection, request, (), self.clock())
        self.move(id_, Trigger.CLAIM)
        self.step(id_, 0, Progress.STARTED)

    def force(self, id_, vmid):
        claims = Claims(ClaimType.FORCE, frozenset({str(vmid)}))
        self.claim(id_, claims, ("sh", "-c", "", force.STOP_NAME, f"vm:{vmid}"))

    def move(self, id_, trigger, **fields):
        self.requests.change(id_, lambda *_: RequestUpdate(moved=Transition(trigger, fields=fields)))

    def step(self, id_, number, progress):
        run = self.requests.get(id_).steps[number]
        run = replace(run, progress=progress, started_us=run.started_us or self.clock(), finished_us=self.clock())
        self.requests.change(id_, lambda *_: RequestUpdate(step=run))
        self.clock.advance(1)

    def holders(self):
        return {entry.guest: entry.held_by for entry in self.load().measures.ha_states}

    def add_disk(self):
        self.edit(newer_disks=(NewerDisk(Origin(self.clock()), 200, "pve02", "pve01"),), last_recovery_us=self.clock())

    def migrate(self):
        line = "guest migrate 200 pve02 --accept replication"
        self.claim("move", Claims(ClaimType.GUEST), ("qm",), ("qm",), line=line, findings=(ACCEPTED_LOSS,))


@pytest.fixture
def runs():
    return Runs()


def test_fence_that_overtakes_a_guest_run_is_recorded_at_once():
    drill = play(f"5 bmcs; freeze pve05; type power off pve05; {RUN}")
    guest_run = lose(drill, "guest shutdown 200", "", "lose-step").request
    assert go_on(drill, f"freeze pve02; type recover pve02 --fence; {RUN}").request.state is State.SUCCEEDED
    stored = in_effect(drill)
    execute(drill, delete(open_measures))
    for measures in (stored, in_effect(drill)):
        assert [fence.node for fence in measures.fences] == ["pve05", "pve02"]
    work = load_work(drill.deployment.bot.requests, drill.deployment.cluster_name, None)
    assert [(run.request, run.step) for run, _ in work.guest_runs] == [(guest_run.id, guest_run.plan.steps[0])]


def test_each_run_holds_its_own_ha_state(runs):
    runs.force("first", 200)
    runs.force("second", 201)
    assert runs.holders() == {200: "first", 201: "second"}
    runs.step("second", 0, Progress.DONE)
    runs.move("second", Trigger.SUCCEED)
    assert runs.holders() == {200: "first"}
    assert runs.load().stored.version == runs.load().stored.version


def test_forced_stop_during_a_node_run_is_applied_once(runs):
    runs.claim("node", Claims(ClaimType.NODE), ("true",), action="reboot")
    runs.force("force", 200)
    assert runs.holders() == {200: "force"}
    runs.move("force", Trigger.FAIL)
    assert runs.holders() == {200: ""}
    runs.edit(ha_states=())  # as an observation does
    assert (runs.holders(), runs.load().running.id) == ({}, "node")


def test_takeover_is_no_second_run(runs):
    runs.force("force", 200)
    runs.load()
    runs.move("force", Trigger.CLAIM)
    assert [request.id for request in runs.load().shared] == ["force"]


def test_finished_step_of_a_list_does_not_end_a_later_ha_state(runs):
    claims = Claims(ClaimType.CLEAN_STOP, steps=(GuestStep(1, "pve01", "201"),))
    runs.claim("list", claims, ("ha-manager", "set", "vm:200", "--state", "stopped"), ("true",))
    runs.step("list", 0, Progress.DONE)
    runs.force("force", 200)
    runs.move("force", Trigger.FAIL)
    assert runs.holders() == runs.holders() == {200: ""}


def test_accepted_loss_is_applied_once(runs):
    runs.add_disk()
    runs.migrate()
    disks = runs.load().measures.newer_disks
    runs.step("move", 0, Progress.DONE)
    assert runs.load().measures.newer_disks[0].is_given_up
    runs.edit(newer_disks=disks)
    assert not runs.load().measures.newer_disks[0].is_given_up


@pytest.mark.parametrize(
    ("line", "subject", "is_given_up"),
    [
        ("evacuate pve01", Subject(guests=(200,)), True),
        ("corosync start --node=pve02", Subject(nodes=("pve02",)), True),
        ("guest migrate 201 pve02", Subject(guests=(201,)), False),
    ],
)
def test_accepted_loss_follows_the_finding_not_the_line(runs, line, subject, is_given_up):
    runs.add_disk()
    loss = replace(ACCEPTED_LOSS, subject=subject, question=TITLE)
    runs.claim("move", Claims(ClaimType.GUEST), ("qm",), ("qm",), line=line, findings=(loss,))
    runs.step("move", 0, Progress.DONE)
    assert runs.load().measures.newer_disks[0].is_given_up is is_given_up


def test_late_answer_accepts_no_loss_from_a_later_recovery(runs):
    runs.migrate()
    runs.move("move", Trigger.LOSE)
    runs.add_disk()
    runs.edit(overwritten=runs.load().measures.newer_disks)
    before = runs.load().measures
    runs.move("move", Trigger.RECONCILE, did=True)
    assert runs.load().measures == before


def test_rebuilt_record_has_an_old_unresolved_run(runs, monkeypatch):
    monkeypatch.setattr("bot.services.measures.record._RECENT_CLAIMS", 1)
    runs.force("old", 200)
    runs.move("old", Trigger.LOSE)
    runs.force("new", 201)
    runs.requests.store_measures(replace(runs.load().stored, text="{"))
    assert runs.holders() == {200: "old", 201: "new"}


def test_guest_run_explains_nothing_about_the_nodes():
    drill = lose(play("3; unplug pve03"), "guest shutdown 200", "", "lose-step")
    request = drill.request
    assert request.plan.after.survives == 0
    assert not expected_issues([request.plan])
    assert not find_open_runs(drill.deployment.bot.requests, request.cluster)


def test_record_does_not_follow_a_rename_during_a_guest_run():
    drill = lose(play("3"), "guest shutdown 200", "", "lose-step")
    drill.deployment.renamed_to = "renamed"
    drill.deployment.restart()
    assert "recovery.not-checked" in status(drill)
