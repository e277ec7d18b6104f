"""Reminders continue, across restarts, until the cluster leaves the temporary state."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, Request, State
from bot.core.action import Action, NoArgs, ReminderSpec, Report, Severity
from bot.core.events import EventType
from bot.core.i18n import verbatim
from bot.core.identity import Account
from bot.core.units import SECOND_US
from bot.services.clock import now_us
from bot.services.monitoring.post_run import Reminders, ReminderSchedule
from bot.services.periodic import InterruptibleSleep, ShutdownRequestedError
from bot.slack.outbound.notices import RequestNotices
from bot.store import SqlRequestRepository, open_engine
from tests.app.dispatch.nodes import NodeBehavior
from tests.app.dispatch.sample_action import NUMBER, WORK
from tests.support.counter_action import Facts
from tests.support.runner_harness import HOUR_US, RunnerHarness, ScriptedNodes

FIRST_H, THEN_H = 8, 24
PACE = ReminderSchedule(FIRST_H * 3600, THEN_H * 3600)
OVER = NUMBER + 1


def _remind(_args: NoArgs, facts: Facts) -> Report | None:
    return (
        Report(Severity.WARNING, verbatim("still there"), next=(verbatim("end it"),))
        if facts.number.value == NUMBER
        else None
    )


def lasting() -> Action:
    verb = WORK.subcommands[0]
    assert verb.change is not None
    change = replace(verb.change, reminder=ReminderSpec(of=lambda _args: "pve01", remind=_remind))
    return replace(WORK, subcommands=(replace(verb, change=change),))


@dataclass
class Later:
    """A bot restarted some hours after the run ended, with the reminders it sends."""

    world: RunnerHarness

    def told(self, hours: float, **nodes: object) -> list[str]:
        self.world.told.clear()
        requests = SqlRequestRepository(
            self.world.engine, now_us
        )  # as after a restart: nothing but the database is kept
        at_us = now_us() + round(hours * HOUR_US)
        Reminders(requests, self.world.workflow(**nodes), self.world.tell, lambda: at_us, PACE).check_all()
        return [report.headline.render("en") for report in self.world.told]

    def kinds(self, id_: str = "a1") -> list[str]:
        wanted = {EventType.RUN_REMINDED, EventType.RUN_OVER}
        return [told.kind for told in self.world.requests.events(id_) if told.kind in wanted]


@pytest.fixture
def world(sqlite_url: str, tmp_path: Path) -> Iterator[RunnerHarness]:
    engine = open_engine(sqlite_url)
    nodes = ScriptedNodes(tmp_path / "a")
    nodes.made(NodeBehavior(lasts_s=(0.0,)))
    yield RunnerHarness(engine, nodes, action=lasting())
    engine.dispose()


@pytest.fixture
def later(world: RunnerHarness) -> Later:
    world.approved()
    assert world.runner().run("a1")
    assert world.request().state is State.SUCCEEDED
    return Later(world)


def test_nobody_is_reminded_before_its_time(later: Later) -> None:
    assert later.told(FIRST_H - 0.1) == []


def test_people_are_reminded_once_when_it_is_due_and_again_each_time_over_restarts(later: Later) -> None:
    assert later.told(FIRST_H + 0.1) == ["still there"]
    assert later.told(FIRST_H + 0.2) == []
    assert later.told(FIRST_H + THEN_H - 0.1) == []
    assert later.told(FIRST_H + THEN_H + 0.1) == ["still there"]
    assert later.told(FIRST_H + 2 * THEN_H + 0.1) == ["still there"]
    assert later.kinds() == [EventType.RUN_REMINDED] * 3


def test_a_bot_that_was_off_for_days_reminds_once_and_not_for_each_day(later: Later) -> None:
    assert later.told(FIRST_H + 5 * THEN_H + 0.1) == ["still there"]
    assert later.told(FIRST_H + 5 * THEN_H + 0.2) == []


def test_what_the_cluster_says_is_over_is_recorded_and_never_told(later: Later) -> None:
    assert later.told(FIRST_H + 0.1, then=OVER) == []
    assert later.told(FIRST_H + THEN_H + 0.1) == []
    assert later.kinds() == [EventType.RUN_OVER]


def test_while_nobody_can_say_it_is_looked_at_again_and_again(later: Later) -> None:
    assert later.told(FIRST_H + 0.1, then=None) == []
    assert later.kinds() == []
    assert later.told(FIRST_H + 0.2) == ["still there"]


@dataclass(frozen=True)
class Overtaken:
    """A repository that another replica updates first, after the cluster was queried."""

    requests: SqlRequestRepository
    first: Callable[[], object]

    def __getattr__(self, name: str) -> object:
        return getattr(self.requests, name)

    def change(self, id_: str, edit: Callable[[Request, int], RequestUpdate | None]) -> Request:
        self.first()
        return self.requests.change(id_, edit)


def test_a_bot_that_ends_leaves_reminders_to_the_next(later: Later) -> None:
    pause, at_us = InterruptibleSleep(), now_us() + round((FIRST_H + 0.1) * HOUR_US)
    pause.end()
    with pytest.raises(ShutdownRequestedError):
        Reminders(
            later.world.requests, later.world.workflow(), later.world.tell, lambda: at_us, PACE, pause.sleep
        ).check_all()
    assert later.told(FIRST_H + 0.1) == ["still there"]


def test_two_bots_that_see_it_at_once_tell_it_once(later: Later) -> None:
    told: list[str] = []
    slow = Overtaken(later.world.requests, lambda: told.extend(later.told(FIRST_H + 0.1)))
    at_us = now_us() + round((FIRST_H + 0.1) * HOUR_US)
    Reminders(slow, later.world.workflow(), later.world.tell, lambda: at_us, PACE).check_all()  # type: ignore[arg-type]  # a repository except for `change`
    assert told == [report.headline.render("en") for report in later.world.told] == ["still there"]
    assert later.kinds() == [EventType.RUN_REMINDED]


def test_of_two_that_did_the_same_only_the_last_is_reminded_of(later: Later) -> None:
    later.world.approved("a2")
    assert later.world.runner().run("a2")
    assert later.told(FIRST_H + 0.1) == ["still there"]
    assert (later.kinds("a1"), later.kinds("a2")) == ([], [EventType.RUN_REMINDED])


@pytest.mark.parametrize(("progress", "told"), [(Progress.DONE, ["still there"]), (Progress.REFUSED, [])])
def test_what_was_stopped_after_its_first_step_counts_and_what_never_ran_does_not(
    world: RunnerHarness, progress: Progress, told: list[str]
) -> None:
    world.approved(number=NUMBER if progress is Progress.DONE else NUMBER + 1)
    meanwhile = (lambda: world.sets(stop_by="carol")) if progress is Progress.DONE else (lambda: None)
    number = NUMBER if progress is Progress.DONE else NUMBER + 1
    assert world.runner(meanwhile=meanwhile, number=number).run("a1")
    request = world.request()
    assert (request.state, request.steps[0].progress) == (State.ABORTED, progress)
    assert Later(world).told(FIRST_H + 0.1) == told


def test_what_is_configured_no_more_is_not_reminded_of(later: Later) -> None:
    elsewhere = replace(later.world.workflow(), clusters={})
    Reminders(later.world.requests, elsewhere, later.world.tell, lambda: now_us() + 99 * HOUR_US, PACE).check_all()
    assert later.kinds() == []


def test_what_lasts_nothing_is_looked_at_no_more(world: RunnerHarness) -> None:
    world.action = WORK
    world.approved()
    assert world.runner().run("a1")
    assert Later(world).told(FIRST_H + 0.1) == []


@pytest.mark.parametrize(
    ("passed_h", "number"), [(0, 0), (7.99, 0), (8, 1), (31.99, 1), (32, 2), (56, 3), (8 + 24 * 30, 31)]
)
def test_a_reminder_is_due_after_the_first_time_and_then_each_time(passed_h: float, number: int) -> None:
    assert PACE.due(round(passed_h * 3600 * SECOND_US)) == number


def test_a_reminder_goes_to_the_thread_and_to_who_asked(later: Later) -> None:
    request = replace(later.world.request(), requester=Account("T1", "U0ALICE"))
    report = Report(Severity.WARNING, verbatim("still there"), next=(verbatim("end it"),))
    messages = RequestNotices(now_us).still(request, report)
    assert [letter.to for letter in messages] == ["C1#a1/U0ALICE", "U0ALICE"]
    assert all("still there" in str(letter.payload["text"]) for letter in messages)
    assert "end it" in str(messages[-1].payload["text"])
