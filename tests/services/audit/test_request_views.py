"""The audit's screens name a step as its card did, and a request's summary hides nothing unusual."""

import json
import shlex
from dataclasses import replace
from datetime import UTC

import pytest

from bot.approvals.repository import RequestUpdate, events_for_update, request_event
from bot.approvals.request import REVIEW_WAIVED, STATE_EVENTS, Progress, State, StepRun, Transition, Trigger, Verdict
from bot.cluster.changes.conf_update import DIFF
from bot.cluster.conf.packed import PackedConf
from bot.commands.plans.step_commands import is_scripted
from bot.commands.plans.submission import creation_event
from bot.commands.plans.summary import group_steps
from bot.core.action import Finding, Severity, Step
from bot.core.events import EventType
from bot.core.i18n import literal, verbatim
from bot.ledger.holders import Tenure
from bot.ledger.query import Entry, Page
from bot.services.audit.listing import DisplayContext, event_report, page_report
from bot.services.audit.request_summary import Relatives, summary_report
from bot.services.audit.request_views import plan_report
from bot.services.audit.steps import read_plans
from bot.services.audit.timeline import history_report
from bot.services.audit.trail import Trail
from bot.slack.views.block_kit import cell_text
from tests.project.node_scripts import plans_and_reads
from tests.services.audit.helpers import text_of
from tests.store.sample_requests import vote
from tests.support.builders import ALICE, BOB, NOON_US, PVE01, make_plan, make_request

STOP = Step(
    PVE01,
    verbatim("Force VM 100 off"),
    ("sh", "-c", 'set -eu\nqm stop "$1"', "force-off", "100"),
    "true",
    key_commands=('qm stop "$1"',),
)
PLAN = replace(make_plan(), steps=(STOP,))
READER = DisplayContext(UTC, {str(who.account): [Tenure(str(who.account), name=who.name)] for who in (ALICE, BOB)})


class Story:
    """Records a request's events with the builders that the bot uses."""

    def __init__(self, plan=PLAN, **fields):
        self.request = make_request(made=plan, **fields)
        self.entries = []
        self._record(creation_event(self.request))

    def _record(self, *events):
        for event in events:
            columns = (event.kind, event.actor, event.cluster, event.action, event.request_id, event.outcome)
            detail = json.loads(json.dumps(event.detail))
            self.entries.append(Entry(len(self.entries) + 1, NOON_US, *columns, "", "", "", detail))
        return self

    def add(self, kind, who=None, outcome="", **detail):
        return self._record(request_event(self.request, kind, str(who.account) if who else "bot", outcome, **detail))

    def enter(self, state, **detail):
        return self.add(STATE_EVENTS[state], outcome=state, **detail)

    def vote(self, who=BOB, verdict=Verdict.APPROVE, **fields):
        cast = replace(vote(self.request, who, verdict), **{"typed": "", "statement": "", **fields})
        return self._record(*events_for_update(self.request, RequestUpdate(str(who.account), vote=cast)))

    def approve(self, who=BOB, **fields):
        return self.vote(who, **fields).enter(State.APPROVED).enter(State.RUNNING)

    def step(self, number=0, end=Progress.DONE, exit_code=0):
        runs = [StepRun(number, Progress.STARTED), *([StepRun(number, end, exit=exit_code)] if end else [])]
        for run in runs:
            self._record(*events_for_update(self.request, RequestUpdate(step=run), {"digest": "d", "bytes": 1}))
        return self

    def run(self):
        self.approve()
        for number in range(len(self.request.steps)):
            self.step(number)
        return self.enter(State.SUCCEEDED, why="VM 100 is off")

    def alter(self, kind, **detail):
        self.entries = [
            replace(entry, detail={**entry.detail, **detail}) if entry.kind == kind else entry for entry in self.entries
        ]
        return self

    def summary(self, problems=None):
        return summary_report(Trail(self.request.id, self.entries), Relatives(), problems or {}, READER)

    def screens(self):
        """Return the text of each screen that shows steps without their scripts."""
        reader = replace(READER, plans=read_plans(self.entries))
        page = Page(tuple(self.entries))
        reports = {
            "summary": [self.summary()],
            "timeline": [history_report(self.request.id, self.entries, {}, reader, is_cut_short=False)],
            "table": [page_report(page, 1, "audit", reader, runs=())],
            "paragraphs": [page_report(page, 1, "audit", reader, runs=[(entry,) for entry in self.entries])],
            "events": [event_report(entry, None, reader, is_full=False, printed="") for entry in self.entries],
        }
        return {name: "\n".join(map(text_of, shown)) for name, shown in reports.items()}


def test_summary_names_everyone_who_was_refused():
    story = Story().add(EventType.VOTE_REFUSED, ALICE, deed="approve", why="Your own request")
    for number in range(8):
        outsider = replace(BOB, account=replace(BOB.account, user=f"U{number}"))
        story.add(EventType.VOTE_REFUSED, outsider, deed="approve", why="Not a member", name=f"guest{number}")
    for number in range(9):
        story.add(EventType.VOTE_REFUSED, BOB, deed="approve", why=f"Too late {number}")
    text = text_of(story.summary())
    for name in ("alice", "bob", *(f"guest{number}" for number in range(8))):
        assert f"{name} tried to approve it" in text
    assert "6 similar events" in text


def test_paragraphs_have_a_button_and_no_codes():
    story = Story().add(EventType.VOTE_REFUSED, BOB, deed="break_glass", why="No").run()
    story.add(EventType.COMMAND_ANSWERED, BOB, line="break_glass k7m2x9qz4t", via="modal")
    report = page_report(Page(tuple(story.entries)), 1, "audit", READER, runs=[(entry,) for entry in story.entries])
    assert [button.line for button in report.pair_buttons.values()] == [f"audit show {e.seq}" for e in story.entries]
    assert [code for code in (*EventType, "break_glass") if code in text_of(report)] == []


def test_no_change_prints_a_wrapper_script():
    for plan in plans_and_reads()[0]:
        story = Story(plan).run()
        screens = story.screens()
        for name, text in screens.items():
            assert not any(sign in text for sign in ("sh -c", "set -eu", '"-c"', "Differs")), (plan.line, name)
        for group in group_steps(plan):
            step = group.steps[0]
            commands = () if step.argv == ("true",) else group.commands
            for name in ("summary", "timeline", "events") if commands and not step.wait else ("timeline", "events"):
                for words in (step.title.render("en"), *commands):
                    assert words in screens[name], (plan.line, name)
        full = plan_report(Trail("abc-1", story.entries), {})
        first_script = next(filter(is_scripted, plan.steps), plan.steps[0])
        assert shlex.join(first_script.argv) in [block.lines for block in full.code]


def test_every_screen_has_the_title_the_key_command_and_the_request():
    for name, text in Story().run().screens().items():
        assert "Force VM 100 off" in text, name
        assert "pve01: qm stop 100" in text, name
        assert name == "summary" or "abc-1" in text, name


def test_exact_script_is_one_button_from_its_event():
    entry = Story().run().entries[-2]
    assert [button.line for button in event_report(entry, None, READER, is_full=False, printed="").buttons] == [
        f"audit show {entry.seq} --view full"
    ]
    assert event_report(entry, None, READER, is_full=True, printed="").code[0].lines == shlex.join(STOP.argv)


def test_team_command_is_shown_whole_even_if_it_is_a_script():
    argv = ("sh", "-c", "fstrim -a")
    plan = replace(PLAN, steps=(Step(PVE01, verbatim("Trim"), argv, key_commands=(shlex.join(argv),)),))
    assert all("pve01: sh -c 'fstrim -a'" in text for text in Story(plan).run().screens().values())


@pytest.mark.parametrize(
    "recorded",
    [
        {"argv": ["sh", "-c", "qm destroy 100"]},
        {"argv": [*STOP.argv[:-1], "101"]},
        {"node": "pve02"},
        {"step": 7},
        {"step": -1},
        {"step": "0"},
        {"plan_hash": "0" * 64},
        {"guard_sha256": "0" * 64},
    ],
)
def test_step_that_differs_from_the_plan_gets_no_title(recorded):
    story = Story().approve().step(end=None).alter(EventType.RUN_STARTED, **recorded)
    summary = story.summary()
    assert (summary.level, [finding.code for finding in summary.findings]) == (Severity.BAD, ["audit.step-differs"])
    screens = story.screens()
    screens["events"] = screens["events"].rpartition("run.started")[2]
    for name, text in screens.items():
        assert "Differs from the approved plan" in text, name
        assert "Force VM 100 off" not in text, name


def test_differing_start_is_not_covered_by_a_matching_end():
    story = Story().run().alter(EventType.RUN_STARTED, argv=["qm", "destroy", "100"])
    assert "Differs from the approved plan\n`pve01: qm destroy 100`" in text_of(story.summary())


@pytest.mark.parametrize("text", ["{", "[]", '{"v": 9}', PLAN.text.replace("Force VM 100 off", "Read the status")])
def test_unreadable_or_altered_plan_lends_no_title(text):
    story = Story().run().alter(EventType.REQUEST_CREATED, plan=text)
    assert [finding.code for finding in story.summary().findings] == ["audit.plan-unreadable"]
    for name, shown in story.screens().items():
        assert "pve01: (shell script)" in shown, name
        assert "Read the status" not in shown, name


def test_pruned_creation_is_named_and_nothing_is_claimed_about_it():
    story = Story().run()
    del story.entries[:4]
    assert [finding.code for finding in story.summary().findings] == ["audit.plan-pruned"]
    assert "Approved by" not in text_of(story.summary())
    assert all("pve01: (shell script)" in text for text in story.screens().values())


def test_summary_answers_a_reviewers_questions_in_order():
    accepted = Finding(Severity.WARNING, verbatim("no backup"), override="backup")
    story = Story(replace(PLAN, findings=(*PLAN.findings, accepted)), reason="hung\nApproved by: eve", ticket="OPS-7")
    story.approve(typed="100", statement="I checked").step().enter(State.SUCCEEDED, why="VM 100 is off")
    assert [line.rstrip() for line in text_of(story.summary()).splitlines()[:11]] == [
        "💬 Expect 1 — done",
        f"Requested by: {ALICE.name}: “hung Approved by: eve”",
        "Risks accepted:",
        "⚠️ no backup",
        "Warnings shown:",
        "⚠️ four are away",
        f"Approved by: {BOB.name}, {READER.time(NOON_US)[11:16]}, typing “100”, and stated: “I checked”",
        "What ran:",
        "1. Force VM 100 off",
        "`pve01: qm stop 100` (excerpt)",
        "Outcome: VM 100 is off",
    ]
    assert "Ticket: OPS-7" in text_of(story.summary())


def routine_story():
    note = Finding(Severity.NOTE, verbatim("routine").with_code("policy.routine"))
    return Story(replace(PLAN, findings=(note,))).approve(ALICE)


def break_glass_story():
    return Story().vote(ALICE).enter(State.APPROVED).add(EventType.BREAKGLASS_OPENED, ALICE, reason="fire")


def stopped_story():
    story = Story(make_plan(steps=5)).approve().step().add(EventType.RUN_STOPPING, BOB, reason="wrong node")
    return story.enter(State.ABORTED, why="Stopped before step 2")


def resolved_story():
    story = Story().approve().step(end=Progress.UNKNOWN, exit_code=None).enter(State.INDETERMINATE, why="no answer")
    return story.vote(BOB, Verdict.DID).enter(State.RECONCILED, why="confirmed")


@pytest.mark.parametrize(
    ("story", "facts"),
    [
        (Story(), ["— waiting for approval", "Approved by: nobody", "Planned, but not started", "qm stop 100"]),
        (Story().vote(), [f"Approved by: {BOB.name}", "(not enough approvals)"]),
        (Story().enter(State.DENIED, why="Denied by bob: no"), ["— denied", "Outcome: Denied by bob: no"]),
        (Story().approve().step(end=None), ["— running", "no end is recorded"]),
        (
            Story().approve().step(end=Progress.FAILED, exit_code=3).enter(State.FAILED, why="It failed"),
            ["— failed", "failed with exit code 3", "Output of step 1"],
        ),
        (stopped_story(), [f"{BOB.name} asked to stop the run: “wrong node”", "4 steps were not started"]),
        (resolved_story(), ["outcome unknown", "“no answer”", f"{BOB.name} confirmed", "— resolved manually"]),
        (Story().approve(ALICE), [f"Confirmed alone by: {ALICE.name}"]),
        (routine_story(), ["Confirmed alone by", "as a routine change"]),
        (Story().vote(ALICE).approve(), [f"Confirmed by: {ALICE.name}", f"Approved by: {BOB.name}"]),
        (break_glass_story(), [f"Break-glass: ⚠️ {ALICE.name}", "“fire” (awaiting review)"]),
        (break_glass_story().add(EventType.BREAKGLASS_REVIEWED, ALICE), [f"(reviewed by {ALICE.name})"]),
        (break_glass_story().enter(State.EXPIRED, set={"reviewed_by": REVIEW_WAIVED}), ["needs no review"]),
        (Story().run().add(EventType.RUN_UNDONE, seen="It runs again"), ["follow-up check: “It runs again”"]),
    ],
)
def test_summary_states(story, facts):
    text = text_of(story.summary())
    assert [fact for fact in facts if fact not in text] == [], text


def test_only_a_script_is_marked_as_an_excerpt():
    for name, text in Story().run().screens().items():
        assert "(excerpt)" in text, name
    plain = replace(PLAN, steps=(replace(STOP, argv=("qm", "stop", "100"), key_commands=()),))
    for name, text in Story(plain).run().screens().items():
        assert "(excerpt)" not in text, name


@pytest.mark.parametrize("level", [Severity.NOTE, Severity.WARNING])
def test_diff_is_shown_in_place_of_the_packed_file(level):
    lines = " totem {\n-  token: 3000\n+  token: 5000"
    packed = PackedConf.pack("totem {\n  token: 5000\n}\n")
    line = f"corosync replace {packed} --since {'0' * 40}"
    story = Story(replace(PLAN, line=line, findings=(Finding(level, DIFF.format(lines=lines)),))).run()
    trail = Trail(story.request.id, story.entries)
    timeline = history_report(trail.id, story.entries, {}, READER, is_cut_short=False)
    creation = event_report(story.entries[0], None, READER, is_full=False, printed="")
    for report in (story.summary(), timeline, plan_report(trail, {}), creation):
        assert report.code[0].lines == lines
        assert text_of(report).count("token: 5000") == 1
    assert ("no warning" in text_of(story.summary())) == (level is Severity.NOTE)
    assert "corosync replace … --since" in text_of(timeline)


def test_shortened_warning_is_marked():
    warning = Finding(Severity.WARNING, verbatim("These guests stop:\n100, 101").with_code("test.stops"))
    assert "These guests stop: […]" in text_of(Story(replace(PLAN, findings=(warning,))).summary())


def test_timeline_calls_no_confirmation_an_approval():
    timeline = Story().approve(ALICE).screens()["timeline"]
    assert "confirmed alone" in timeline
    assert "approved" not in timeline


def test_outcome_is_in_the_readers_language():
    story = Story()
    update = RequestUpdate(moved=Transition(Trigger.SUPERSEDE, literal("The guest moved", "L'invité a été déplacé")))
    story._record(*events_for_update(story.request, update))
    timeline = history_report(story.request.id, story.entries, {}, READER, is_cut_short=False)
    for report in (story.summary(), timeline):
        french = " ".join(cell_text(value, "fr") for _, value in report.pairs)
        assert "L'invité a été déplacé" in french
        assert "The guest moved" not in french


def test_refused_votes_change_no_state_and_bury_nothing():
    story = Story().approve().add(EventType.RUN_STOPPING, BOB)
    for number in range(10):
        story.add(EventType.VOTE_REFUSED, ALICE, "refused", deed="approve", why=f"reason {number}")
    screens = story.screens()
    for fact in ("— running", "asked to stop", "was refused: “reason 9”", "7 similar events"):
        assert fact in screens["summary"]
    assert "Outcome: running" in screens["timeline"]


def test_altered_event_leads_the_summary():
    summary = Story().run().summary({2: "body altered at 2"})
    assert summary.level is Severity.BAD
    assert "Event 2 has been altered" in text_of(summary).splitlines()[1]


def test_trail_that_was_cut_short_claims_no_state():
    summary = summary_report(Trail("abc-1", Story().entries, is_cut_short=True), Relatives(), {}, READER)
    assert summary.headline.render("en") == "Expect 1"
    assert [finding.code for finding in summary.findings] == ["audit.request-cut-short"]
