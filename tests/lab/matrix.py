"""The table of an action on real nodes: every blocking finding and every failing step has its case, and nothing else has.

    REFUSALS = {"GUESTS": Refusal("remove pve03", lambda lab: guests(lab, "pve03", "vm:100")), …}
    BREAKS = {"remove pve03": {0: Break(lambda lab: stopped(lab, "pve01", "sshd"), tells=left.NOT_SENT)}}

A finding is known by its constant in the action's module of refusals: by its code, not by its wording.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager, ExitStack, nullcontext
from dataclasses import dataclass

from bot.approvals.request import Progress, Request, State
from bot.commands.result import Response
from bot.core.action import Report
from bot.core.i18n import Text
from tests.lab.change_driver import ChangeDriver, StepHook, at_step, describe_run, no_hook
from tests.lab.lab import Lab

Scenario = Callable[[Lab], AbstractContextManager[object]]


def unchanged(_lab: Lab) -> AbstractContextManager[object]:
    """The nodes as they are found."""
    return nullcontext()


@dataclass(frozen=True)
class Refusal:
    """*line* is refused in *world*; *also*: other constants which that world brings with it."""

    line: str
    world: Scenario = unchanged
    also: frozenset[str] = frozenset()


@dataclass(frozen=True)
class StepFailure:
    """A step that does not succeed: *fault* comes right before it is sent and goes when its end is known, or with
    *stays* when the bot is done. *tells*: what the report of what is left says, each anywhere in it.
    """

    fault: Scenario
    state: State = State.FAILED
    tells: tuple[Text, ...] = ()
    stays: bool = False


def gaps(refusals: set[str], *cases: Mapping[str, Refusal]) -> list[str]:
    """Empty cells, cells of nothing, and cells that are there twice."""
    codes = [code for table in cases for code in table]
    return [
        *(f"{code} has no case" for code in sorted(refusals) if code not in codes),
        *(f"{code} is no refusal" for code in sorted({*codes} - refusals)),
        *(f"{code} has two cases" for code in sorted({code for code in codes if codes.count(code) > 1})),
    ]


def step_gaps(request: Request, breaks: Mapping[int, StepFailure]) -> list[str]:
    """Steps of the plan without a case, and cases without a step."""
    steps = range(len(request.plan.steps))
    missing = [
        f"step {number} has no case: {request.plan.steps[number].argv}" for number in steps if number not in breaks
    ]
    return [*missing, *(f"there is no step {number}" for number in breaks if number not in steps)]


def blocking_codes(answer: Response) -> set[str]:
    """Which constants forbid it; the words of a blocking finding that is none of them."""
    assert answer.report is not None, answer.refusal
    return {found.code or found.text.render("en") for found in answer.report.findings if found.blocks}


def assert_refused(lab: Lab, bot: ChangeDriver, code: str, case: Refusal) -> Response:
    """Assert that *case* is refused for *code* and for nothing that it does not announce."""
    wanted = {code, *case.also}
    with case.world(lab):
        answer = bot.ask(case.line)
        if blocking_codes(answer) - wanted:  # where much else runs, a node may be late once
            answer = bot.ask(case.line)
    found = blocking_codes(answer)
    assert found == wanted, found
    return answer


def assert_step_fails(lab: Lab, bot: ChangeDriver, line: str, number: int, case: StepFailure) -> tuple[Request, Report]:
    """Assert that step *number* does not succeed, that those before it did, and that none after it was sent."""
    request = bot.file(line)
    bot.approve(request)
    with ExitStack() as world:
        ended = bot.run(
            request, at_step(number, lambda: world.enter_context(case.fault(lab))), _undo(number, world, case)
        )
    progress = [step.progress for step in ended.steps]
    assert progress[:number] == [Progress.DONE] * number, describe_run(ended)
    assert progress[number] not in {Progress.DONE, Progress.TODO}, describe_run(ended)
    assert set(progress[number + 1 :]) <= {Progress.TODO}, describe_run(ended)
    assert ended.state is case.state, describe_run(ended)
    return ended, _assert_reported(bot.reports[-1], case.tells)


def _undo(number: int, world: ExitStack, case: StepFailure) -> StepHook:
    return no_hook if case.stays else at_step(number, world.close)


def _assert_reported(report: Report, wanted: Iterable[Text]) -> Report:
    told = {_key(text) for text in (report.headline, *report.next, *(found.text for found in report.findings))}
    fixes = {_key(found.fix) for found in report.findings if found.fix}
    missing = [_key(text) for text in wanted if _key(text) not in told | fixes]
    assert not missing, (missing, report)
    return report


def _key(text: Text) -> str:
    """Headlines, fixes and next steps need no code; their template identifies them."""
    return text.code or text.en
