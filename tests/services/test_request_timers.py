"""Timers and policy changes on open requests, with a real database."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import cast

import pytest
from sqlalchemy import Engine

from bot.approvals.messages import OutboundMessage
from bot.approvals.reminders import GroupMembers, Reminder
from bot.approvals.request import Request, State, Trigger
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.approvals.timers import TimerType
from bot.commands.processor import CommandProcessor
from bot.core.events import EventType
from bot.core.identity import MembershipStatus, User
from bot.services.request_timers import RequestTimers
from bot.store import SqlLedger, SqlRequestRepository, open_engine
from tests.store.sample_requests import apply_triggers, corrupt_request, sample_message, store_request
from tests.support.approval_harness import FakePolicy
from tests.support.builders import MINUTE_US, NOON_US, make_user

DEMAND = ApprovalRequirements((ApproverQuota(ANYONE),))
OTHER = ApprovalRequirements((ApproverQuota(ANYONE, 2),))
CHIEF = make_user("chief", "storage")
ESCALATING = ApprovalRequirements((ApproverQuota(ANYONE),), escalate_to="chiefs")
KEPT = replace(ESCALATING, seen_by=(("storage",),))


@dataclass
class TimerHarness:
    engine: Engine
    at_us: int = NOON_US
    rules: FakePolicy = field(default_factory=lambda: FakePolicy(DEMAND))
    chiefs: GroupMembers = field(default_factory=lambda: GroupMembers((CHIEF,)))
    asked: list[str] = field(default_factory=list)
    reminded: list[tuple[str, TimerType]] = field(default_factory=list)
    reached: list[Reminder] = field(default_factory=list)
    bad: str = ""

    def __post_init__(self) -> None:
        self.requests = SqlRequestRepository(self.engine, lambda: self.at_us)
        rules = cast("CommandProcessor", self.rules)
        self.sweep = RequestTimers(
            self.requests,
            rules,
            self.remind,
            self.members,
            lambda id_: [f"C-{id_}"],
        )

    def members(self, group: str) -> GroupMembers:
        self.asked.append(group)
        return self.chiefs

    def remind(self, request: Request, reminder: Reminder) -> tuple[OutboundMessage, ...]:
        if request.id == self.bad:
            raise ValueError(request.id)
        self.reminded.append((request.id, reminder.due))
        self.reached.append(reminder)
        return (sample_message(),)

    def after(self, minutes: float) -> None:
        self.at_us = NOON_US + round(minutes * MINUTE_US)
        self.sweep.fire_due_timers()

    def state(self, id_: str) -> State:
        found = self.requests.get(id_)
        assert found is not None
        return found.state

    def kinds(self, id_: str) -> list[str]:
        page = SqlLedger(self.engine, lambda: self.at_us).page(limit=100)
        return [row.kind for row in page if row.request_id == id_]


@pytest.fixture
def harness(sqlite_url: str) -> Iterator[TimerHarness]:
    engine = open_engine(sqlite_url)
    yield TimerHarness(engine)
    engine.dispose()


def test_request_gets_two_reminders_then_expires(harness: TimerHarness) -> None:
    store_request(harness.engine, "r1")
    for minutes in (29, 30, 31, 48, 49, 59.9, 60, 61):
        harness.after(minutes)
    assert harness.reminded == [("r1", TimerType.REMIND), ("r1", TimerType.REMIND)]
    kinds = harness.kinds("r1")
    assert kinds == [
        EventType.REQUEST_CREATED,
        EventType.REQUEST_REMINDED,
        EventType.REQUEST_REMINDED,
        EventType.REQUEST_EXPIRED,
    ]
    assert harness.state("r1") is State.EXPIRED


def test_last_reminder_goes_to_escalation_group(harness: TimerHarness) -> None:
    store_request(harness.engine, "r1", requirements=ESCALATING)
    harness.after(48)
    assert harness.reminded == [("r1", TimerType.ESCALATE)]
    assert EventType.REQUEST_ESCALATED in harness.kinds("r1")
    assert harness.reached[-1] == Reminder(TimerType.ESCALATE, ("C-r1",), ("UCHIEF",))


def test_reminder_notes_when_no_group_member_was_reached(harness: TimerHarness) -> None:
    harness.chiefs = GroupMembers()
    store_request(harness.engine, "r1", requirements=ESCALATING)
    harness.after(48)
    assert harness.reached[-1] == Reminder(TimerType.ESCALATE, ("C-r1",), ())


@pytest.mark.parametrize(
    "other", [make_user("dan", "net"), make_user("gus", "storage", standing=MembershipStatus.GUEST)]
)
def test_escalation_skips_users_without_visibility(harness: TimerHarness, other: User) -> None:
    harness.chiefs = GroupMembers((CHIEF, other))
    store_request(harness.engine, "r1", requirements=KEPT)
    harness.after(48)
    assert harness.reached[-1] == Reminder(TimerType.ESCALATE, ("C-r1",), ("UCHIEF",), left_out=True)


UNSAID = replace(make_user("eve"), unknown_groups={"storage": "timeout"})


@pytest.mark.parametrize("silent", [GroupMembers((CHIEF,), is_all=False), GroupMembers((CHIEF, UNSAID))])
def test_escalation_retries_group_lookup_every_minute(harness: TimerHarness, silent: GroupMembers) -> None:
    was, harness.chiefs = harness.chiefs, silent
    store_request(harness.engine, "r1", requirements=KEPT)
    for minutes in (48, 48.1, 48.9, 49):
        harness.after(minutes)
    assert (harness.reached, harness.asked) == ([], ["chiefs"] * 2)
    harness.chiefs = was
    harness.after(50)
    assert harness.reached == [Reminder(TimerType.ESCALATE, ("C-r1",), ("UCHIEF",))]


def test_overdue_escalation_goes_to_known_members(harness: TimerHarness) -> None:
    harness.chiefs = GroupMembers((CHIEF,), is_all=False)
    store_request(harness.engine, "r1", requirements=KEPT)
    for minutes in (48, 53.9, 54):
        harness.after(minutes)
    assert harness.reached == [Reminder(TimerType.ESCALATE, ("C-r1",), ("UCHIEF",))]


def test_an_approved_request_that_is_not_run_in_time_expires(harness: TimerHarness) -> None:
    store_request(harness.engine, "r1")
    apply_triggers(harness.requests, "r1", Trigger.APPROVE)
    harness.at_us = 1 << 52
    harness.sweep.fire_due_timers()
    assert harness.state("r1") is State.EXPIRED


def test_concurrent_sweeps_act_once(harness: TimerHarness) -> None:
    store_request(harness.engine, "r1")
    harness.at_us = NOON_US + 30 * MINUTE_US
    (request,) = harness.requests.due(harness.at_us)
    for _ in range(2):
        harness.sweep._on_time(harness.at_us, request)
    assert harness.kinds("r1").count(EventType.REQUEST_REMINDED) == 1


def test_failing_request_does_not_block_sweep(harness: TimerHarness) -> None:
    for number in range(3):
        store_request(harness.engine, f"r{number}")
    harness.bad = "r1"
    harness.after(30)
    assert [id_ for id_, _ in harness.reminded] == ["r0", "r2"]


def test_corrupt_request_does_not_block_other_timers(harness: TimerHarness) -> None:
    for number in range(3):
        store_request(harness.engine, f"r{number}")
    corrupt_request(harness.engine, "r0", demand="[]")
    harness.after(30)
    harness.after(60)
    harness.sweep.supersede_on_policy_change()
    assert harness.reminded == [("r1", TimerType.REMIND), ("r2", TimerType.REMIND)]
    assert [harness.state(id_) for id_ in ("r1", "r2")] == [State.EXPIRED] * 2


@pytest.mark.parametrize("requirements", [OTHER, None])
def test_policy_change_supersedes_request(harness: TimerHarness, requirements: ApprovalRequirements | None) -> None:
    for id_, moves in {"r1": (), "r2": (Trigger.APPROVE,), "r3": (Trigger.APPROVE, Trigger.CLAIM)}.items():
        store_request(harness.engine, id_, cluster=id_)
        apply_triggers(harness.requests, id_, *moves)
    harness.sweep.supersede_on_policy_change()
    assert [harness.state(id_) for id_ in ("r1", "r2", "r3")] == [State.PENDING, State.APPROVED, State.RUNNING]
    harness.rules.requirements = requirements
    harness.sweep.supersede_on_policy_change()
    assert [harness.state(id_) for id_ in ("r1", "r2", "r3")] == [State.SUPERSEDED, State.SUPERSEDED, State.RUNNING]
