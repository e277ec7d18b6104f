"""Six processes compete for 200 requests. No step runs twice, and every outcome is reported correctly."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from pathlib import Path

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, Request, State, Transition, Trigger, Verdict, Vote
from tests.app.dispatch.harness import BOB, dispatch_harness
from tests.chaos.race import compete

CLUSTERS = tuple("abcdefghij")
PROCESSES, REQUESTS = 6, 200
HOUR_US = 3_600_000_000


def approved(now: Request, at_us: int) -> RequestUpdate:
    """By Bob, as the bot writes it down."""
    times = {"approved_us": at_us, "not_before_us": at_us, "execute_by_us": at_us + HOUR_US}
    vote = Vote(Verdict.APPROVE, BOB, "bob", "bob", now.plan_hash, at_us, "button")
    return RequestUpdate("T1/bob", Transition(Trigger.APPROVE, fields=times), vote=vote)


def tickets(requests: Iterable[Request], *progress: Progress) -> set[str]:
    """Of the steps that are said to have come so far."""
    return {f"{one.id}-{step.number}" for one in requests for step in one.steps if step.progress in progress}


def test_six_processes_that_want_the_same_requests_run_no_step_twice(tmp_path: Path, url: str) -> None:
    with dispatch_harness(tmp_path, url, CLUSTERS) as one:
        ids = [one.asked(CLUSTERS[number % len(CLUSTERS)]) for number in range(REQUESTS)]
        for id_ in ids:
            one.requests.change(id_, approved)
        for racer in [one.starts(compete) for _ in range(PROCESSES)]:
            assert racer.ends(600) == 0
        ended = [one.request(id_) for id_ in ids]
        nodes = [one.task.nodes(name) for name in CLUSTERS]
        ran = {ticket for node in nodes for ticket in node.runs()}
        assert set(Counter(ticket for node in nodes for ticket in node.sent()).values()) == {1}
        assert tickets(ended, Progress.DONE) <= ran
        assert not tickets(ended, Progress.TODO, Progress.NEVER, Progress.REFUSED) & ran
        # Taken over in the moment between a step's row and its start, a run ends there: its ticket is burnt.
        assert sum(each.state is State.SUCCEEDED for each in ended) > REQUESTS * 0.9
