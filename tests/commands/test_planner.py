"""Building plans and detecting stale ones."""

from dataclasses import dataclass, replace

import pytest

from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.approvals.staleness import stale_reason
from bot.commands.plans.planner import blocked_report, build_plan, change_of, dry_run_report, run_checks
from bot.commands.syntax.parser import Command
from bot.core.action import Action, Change, Finding, Json, NoArgs, Report, Risk, Severity, Step, Subcommand, Votes
from bot.core.i18n import Text, verbatim
from bot.core.names import ClusterName
from bot.core.plan import Host, Plan, parse_plan
from tests.support.builders import PVE01, PVE02

CLUSTER = ClusterName("pve-prod")
DEMAND = ApprovalRequirements((ApproverQuota(ANYONE),))
HOST = Host("root@192.0.2.1:22", "SHA256:one")


@dataclass(frozen=True)
class Facts:
    number: int = 1
    blocking: bool = False


def _found(_args: NoArgs, facts: Facts) -> list[Finding]:
    return [
        Finding(Severity.NOTE, verbatim("a note")),
        Finding(Severity.BAD, verbatim("on fire"), blocks=facts.blocking),
    ]


def _preconditions(_args: NoArgs, facts: Facts) -> dict[str, Json]:
    return {"cluster": "pve-prod", "number": facts.number}


def _steps(_args: NoArgs, _facts: Facts) -> tuple[Step, ...]:
    return (Step(PVE01, Text(en="turn {what}", fr="tourner {what}").format(what="it"), ("turn", "it"), "true\n"),)


CHANGE = Change(
    summary=lambda _args, _facts: verbatim("turn it"),
    check=_found,
    plan=_steps,
    preconditions=_preconditions,
    undo=lambda _args, _facts: verbatim("turn it back"),
    votes=lambda _args, _facts: (Votes(3, 5, 3, quorate=True, survives=0), None),
)


def command(change: Change[NoArgs, Facts] | None = CHANGE) -> Command:
    def report(_args: NoArgs, _before: Facts, _after: Facts) -> Report:
        return Report(Severity.GOOD, verbatim("turned"))

    subcommand = Subcommand(
        name="turn", summary=verbatim("turn"), args=NoArgs, facts=Facts, report=report, change=change
    )
    return Command(Action(name="turn", summary=verbatim("turn"), subcommands=(subcommand,)), subcommand, NoArgs())


def planned(
    facts: Facts = Facts(), requirements: ApprovalRequirements = DEMAND, change: Change[NoArgs, Facts] = CHANGE
) -> Plan:
    return replace(build_plan(command(change), CLUSTER, "turn", facts, requirements), hosts={PVE01: HOST})


def test_plan_contains_all_approval_details() -> None:
    made = planned()
    assert (made.cluster, made.line, made.action, made.subcommand) == ("pve-prod", "turn", "turn", "turn")
    assert made.risk is Risk.DESTRUCTIVE  # what no table lists
    assert made.preconditions == {"cluster": "pve-prod", "number": 1}
    assert made.before is not None
    assert made.after is None


def test_blockers_come_first() -> None:
    assert [found.blocks for found in run_checks(command(), Facts(blocking=True))] == [True, False]


@pytest.mark.parametrize(
    ("own", "typed", "confirm"),
    [("", False, ""), ("", True, "pve-prod"), ("pve01", True, "pve01"), ("pve01", False, "pve01")],
)
def test_confirmation_word_comes_from_action_or_policy(own: str, confirm: str, *, typed: bool) -> None:
    change = replace(CHANGE, confirm=lambda _args, _facts: own)
    assert planned(requirements=replace(DEMAND, typed=typed), change=change).confirm == confirm


def test_a_verb_that_changes_nothing_has_no_plan() -> None:
    with pytest.raises(TypeError, match="changes nothing"):
        change_of(command(None))


def test_stored_plan_stays_valid_while_nothing_changes() -> None:
    """A stored plan's texts are rendered and a new plan's are not. That must not count as a change."""
    assert stale_reason(parse_plan(planned().text), planned()) is None
    assert stale_reason(planned(), planned()) is None


STEP = planned().steps[0]


@pytest.mark.parametrize(
    ("now", "why"),
    [
        (planned(Facts(blocking=True)), "on fire"),
        (planned(Facts(number=2)), "number"),
        (replace(planned(), preconditions={"cluster": "pve-prod"}), "number"),
        (replace(planned(), preconditions={**planned().preconditions, "more": None, "most": 1}), "most"),
        (replace(planned(), hosts={PVE01: replace(HOST, fingerprint="SHA256:two")}), "pve01"),
        (replace(planned(), hosts={PVE01: replace(HOST, login="bot@192.0.2.1:22")}), "pve01"),
        (replace(planned(), hosts={PVE01: HOST, PVE02: HOST}), "pve02"),
        (replace(planned(), steps=()), "commands"),
        (replace(planned(), steps=(STEP, STEP)), "commands"),
        (replace(planned(), steps=(replace(STEP, argv=("turn", "that")),)), "commands"),
        (replace(planned(), steps=(replace(STEP, guard="false\n"),)), "commands"),
        (replace(planned(), steps=(replace(STEP, timeout_s=1),)), "commands"),
        (replace(planned(), steps=(replace(STEP, secret="peer"),)), "commands"),
        (replace(planned(), steps=(replace(STEP, on=PVE02),)), "commands"),
    ],
)
def test_changed_precondition_or_step_supersedes_plan_with_reason(now: Plan, why: str) -> None:
    reason = stale_reason(parse_plan(planned().text), now)
    assert reason is not None
    assert why in reason.render("en")
    assert reason.render("en") != reason.render("fr")


def test_removed_empty_fact_counts_as_a_change() -> None:
    before = replace(planned(), preconditions={"cluster": "pve-prod", "qdevice": None})
    assert stale_reason(before, replace(planned(), preconditions={"cluster": "pve-prod"})) is not None


def test_refusal_shows_all_findings_and_says_no_request_was_created() -> None:
    found = run_checks(command(), Facts(blocking=True))
    report = blocked_report(command(), found)
    assert report.findings == found
    assert report.data == {"refused": ["on fire"]}
    assert "No request was created" in report.headline.render("en")


@dataclass(frozen=True)
class OneArg:
    node: str
    why: str | None = None


def test_a_refusal_names_what_was_typed() -> None:
    typed = command()
    subcommand = replace(typed.subcommand, args=OneArg)
    named = replace(typed, subcommand=subcommand, args=OneArg("pve03"))
    assert blocked_report(named, ()).headline.render("en") == "Cannot run turn pve03. No request was created."


@dataclass(frozen=True)
class SampleArgs:
    link: int
    pairs: tuple[str, ...]


def test_a_refusal_names_each_of_several_words_as_it_was_typed() -> None:
    typed = command()
    named = replace(
        typed,
        subcommand=replace(typed.subcommand, args=SampleArgs),
        args=SampleArgs(1, ("pve01=10.0.0.1", "pve02=10.0.0.2")),
    )
    assert (
        blocked_report(named, ()).headline.render("en")
        == "Cannot run turn 1 pve01=10.0.0.1 pve02=10.0.0.2. No request was created."
    )


def test_dry_run_shows_commands_and_preconditions() -> None:
    (step,) = planned().steps
    made = replace(planned(), steps=(replace(step, argv=("sh", "-c", "set -eu\nturn it"), guard="true\n"),))
    command_, guard = dry_run_report(made, verbatim("two of ops")).code
    assert command_.lines == "sh -c 'set -eu\nturn it'"
    assert command_.title.render("en").endswith(" · on pve01")
    assert guard.lines == "true"


def test_dry_run_shows_steps_and_approval_requirements() -> None:
    report = dry_run_report(planned(), verbatim("two of ops"))
    assert report.data == {"steps": [{"on": "pve01", "argv": ["turn", "it"]}]}
    assert "two of ops" in [cell.render("en") for _, cell in report.pairs if isinstance(cell, Text)]


def test_reinterpreted_input_is_reported() -> None:
    asked = replace(command(), taken_as=(("--ring0_addr", "--link0"),))
    assert [found.text.render("en") for found in run_checks(asked, Facts())][-1].startswith(
        "Using --link0 instead of --ring0_addr"
    )


@dataclass(frozen=True, kw_only=True)
class FlagArgs:
    cleanup: bool = True
    force: bool = False


def test_a_refusal_names_the_given_flags() -> None:
    typed = command()
    named = replace(typed, subcommand=replace(typed.subcommand, args=FlagArgs), args=FlagArgs())
    assert blocked_report(named, ()).headline.render("en") == "Cannot run turn --cleanup. No request was created."
