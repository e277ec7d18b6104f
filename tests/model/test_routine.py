"""A routine request on the real services, for every order of votes, a reload, a new risk and a run."""

from dataclasses import replace
from itertools import permutations

import pytest

from bot.approvals.request import State, Verdict
from bot.core.action import Finding, Severity
from bot.core.i18n import verbatim
from tests.model.flow import Step
from tests.model.replay import RULE, Replay
from tests.model.sample_action import TURN
from tests.model.stepping import IDLE

ROUTINE_RULE = replace(RULE, groups=frozenset({"g1"}), self_confirm_routine=True)
RISK = Finding(Severity.WARNING, verbatim("may run twice").with_code("guest.may-run-elsewhere"))


class RoutineReplay(Replay):
    """The sample action, under the name of a `guest` subcommand."""

    def _submit(self):
        self.risks = []
        (turn,) = TURN.subcommands
        change = replace(turn.change, check=lambda _args, _facts: self.risks)
        subcommands = tuple(replace(turn, name=name, change=change) for name in ("start", "shutdown"))
        self.reload(actions={"guest": replace(TURN, name="guest", subcommands=subcommands)}, rules=(ROUTINE_RULE,))
        super()._submit()

    def reload(self, **settings):
        self.workflow = replace(self.workflow, **settings)
        self.approvals = replace(self.approvals, rules=self.workflow)

    def happen(self, event):
        match event:
            case "switched off":
                self.reload(rules=(replace(ROUTINE_RULE, self_confirm_routine=False),))
            case "rule added":
                self.reload(rules=(ROUTINE_RULE, RULE))
            case "no operator":
                self.reload(rules=(replace(ROUTINE_RULE, groups=frozenset({"g2"})),))
            case "risk":
                self.risks.append(RISK)
            case "run":
                self.take(Step("works", "0"))
                while self.workers[0].at != IDLE and not self.node.runs:
                    self.take(Step("works", "0"))
            case _:
                self.take(Step("approves", event))


def play(clock, name, line, events):
    replay = RoutineReplay(clock.engine, clock.now_us, clock.set, name, line=line)
    try:
        for event in events:
            replay.happen(event)
        outcome = replay.request, len(replay.node.runs)
        replay.take(Step("cancels", "r"))  # a person may have only a few pending requests
        return outcome
    finally:
        replay.close()


@pytest.mark.parametrize("obstacle", ["switched off", "rule added", "no operator", "risk"])
def test_it_runs_only_if_confirmed_and_still_routine(clock, obstacle):
    for number, events in enumerate(permutations(("r", "run", obstacle))):
        request, runs = play(clock, f"walk{number}", "guest start", ("a", "x", *events))
        assert runs == (events == ("r", "run", obstacle)), events
        assert {vote.person for vote in request.votes_for(Verdict.APPROVE)} <= {"r"}
        if events == ("r", obstacle, "run"):
            assert not request.is_open


def test_a_shutdown_still_needs_its_approvers(clock):
    request, runs = play(clock, "alone", "guest shutdown", ("r", "r2", "run"))
    assert (request.state, request.votes, runs) == (State.PENDING, (), 0)
    request, runs = play(clock, "approved", "guest shutdown", ("a", "m", "run"))
    assert (request.state, runs) == (State.RUNNING, 1)
