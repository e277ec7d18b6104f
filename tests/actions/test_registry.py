"""Invariants that every registered action must satisfy."""

import inspect
from collections.abc import Iterator
from copy import deepcopy
from typing import get_type_hints

import pytest

from bot.approvals.requirements import REQUESTER
from bot.cluster.quorum.quorumtool import Quorum
from bot.commands.policy import ACTION_POLICIES, DEFAULTS, RISKS, risk_of
from bot.commands.reads.fact_fields import declared_fields
from bot.commands.replies.help import marked_summary
from bot.commands.syntax.parser import parse
from bot.core.action import Action, AnySubcommand, Change, PerNode, Risk
from bot.core.bmc import BmcCommand, Power
from bot.core.i18n import Text
from bot.core.plan import Plan, parse_plan
from bot.core.step_intents import FollowBackup, RestoreGuest
from bot.demo.cluster import changes
from tests.actions.qdevice import helpers as qdevice_helpers
from tests.actions.registry_helpers import (
    ACTIONS,
    EXAMPLES,
    Example,
)

SUBCOMMANDS = [(action, subcommand) for action in ACTIONS.values() for subcommand in action.subcommands]
CHANGES = [(action, subcommand) for action, subcommand in SUBCOMMANDS if subcommand.change is not None]
# These run no steps on nodes. tests/slack/outbound/test_uploads.py covers them.
WITHOUT_NODES = {("audit", "export"), ("history", "export")}
CONFIRMED = {"expected", "reset", "recover", "remove", "renew-ca"}  # the worst: their approver types a name


# A migration may take 15 min, plus 1 s for every 20 MiB of the guest's memory and disks.
LONGER = dict.fromkeys(
    ("evacuate", "guest", "poweroff", "reboot", "recover", "return", "update", "updates"), 2 * 3600
)  # installations are slow too
# The steps that have no guard, each with the reason why that is safe.
UNGUARDED: dict[tuple[str, ...], str] = {}

every_subcommand = pytest.mark.parametrize(
    ("action", "subcommand"), SUBCOMMANDS, ids=[f"{a.name} {v.name}" for a, v in SUBCOMMANDS]
)
every_change = pytest.mark.parametrize(
    ("action", "subcommand"), CHANGES, ids=[f"{a.name} {v.name}" for a, v in CHANGES]
)
every_example = pytest.mark.parametrize("example", EXAMPLES, ids=lambda one: one.line)


@every_subcommand
def test_every_subcommand_is_in_the_table_of_risks(action: Action, subcommand: AnySubcommand) -> None:
    assert (action.name, subcommand.name) in RISKS


def test_the_table_of_risks_names_nothing_that_is_not_there() -> None:
    assert RISKS.keys() == {(action.name, subcommand.name) for action, subcommand in SUBCOMMANDS}


@pytest.mark.parametrize("action", ACTION_POLICIES)
def test_policy_columns_name_only_fitting_subcommands(action: str) -> None:
    entry = ACTION_POLICIES[action]
    reads = {name for name, risk in entry.risks.items() if risk is Risk.READ}
    assert {*entry.routine, *entry.raised_by_accept} <= entry.risks.keys() - reads
    assert set(entry.private) <= reads


def test_a_subcommand_that_is_not_in_the_table_counts_as_destructive() -> None:
    command = parse(
        "status",
        {"status": Action(name="new", summary=ACTIONS["status"].summary, subcommands=ACTIONS["status"].subcommands)},
    )
    assert risk_of(command) is Risk.DESTRUCTIVE


@every_subcommand
def test_risk_class_matches_whether_subcommand_changes_cluster(action: Action, subcommand: AnySubcommand) -> None:
    # These need no request, but are authorized like one.
    is_dismissal = (action.name, subcommand.name) in {("tasks", "dismiss"), ("guests", "dismiss")}
    changes_alerts = is_dismissal or (action.name in {"ack", "snooze"} and subcommand.name != "list")
    assert (RISKS[action.name, subcommand.name] is Risk.READ) == (subcommand.change is None and not changes_alerts)


@every_subcommand
def test_a_subcommand_says_that_it_needs_approval_exactly_when_a_second_person_is_asked(
    action: Action, subcommand: AnySubcommand
) -> None:
    second = any(slot.group != REQUESTER for slot in DEFAULTS[RISKS[action.name, subcommand.name]].slots)
    assert ("needs approval" in marked_summary(action, subcommand).render("en")) == second
    assert ("approbation requise" in marked_summary(action, subcommand).render("fr")) == second


@pytest.mark.parametrize("risk", [Risk.CHANGE, Risk.DESTRUCTIVE])
def test_no_cluster_change_runs_unconfirmed(risk: Risk) -> None:
    assert sum(slot.count for slot in DEFAULTS[risk].slots) >= 1


@every_subcommand
def test_every_subcommand_says_what_it_does_in_both_languages(action: Action, subcommand: AnySubcommand) -> None:
    assert is_translated(action.summary)
    assert is_translated(subcommand.summary)


@every_change
def test_every_change_explains_itself_and_has_an_example_here(action: Action, subcommand: AnySubcommand) -> None:
    assert action.help is not None
    assert is_translated(action.help)
    assert (action.name, subcommand.name) in WITHOUT_NODES or any(
        example.command.subcommand is subcommand for example in EXAMPLES
    ), "add a line that works on the nodes pve01 to pve03 to `Action(examples=…)`"


@every_change
def test_every_part_of_a_change_takes_the_arguments_and_the_facts(action: Action, subcommand: AnySubcommand) -> None:
    change = subcommand.change
    assert change is not None
    for part in (
        change.summary,
        change.check,
        change.plan,
        change.preconditions,
        change.undo,
        change.votes,
        change.confirm,
    ):
        assert len(inspect.signature(part).parameters) == 2
    assert set(get_type_hints(subcommand.facts))


@every_example
def test_nothing_forbids_the_examples(example: Example) -> None:
    assert [found for found in example.change.check(example.command.args, example.facts) if found.blocks] == []


@every_example
def test_preconditions_cover_cluster_and_config_version(example: Example) -> None:
    preconditions = example.plan.preconditions
    assert {"cluster", "config_version"} <= preconditions.keys(), "start from `Identity.preconditions`"
    assert preconditions["cluster"] == ("" if example.plan.action in {"create", "build"} else "pve-lab"), (
        "there is none yet"
    )
    assert isinstance(preconditions["config_version"], int)
    assert len(preconditions) > 2


@every_example
def test_every_step_is_guarded_by_a_script_that_knows_its_host(example: Example) -> None:
    assert example.plan.steps
    for step in example.plan.steps:
        if step.wait or step.argv in UNGUARDED:  # a wait only reads
            continue
        if step.on_bmc and BmcCommand.of(step).power is Power.ON:  # the BMC's identity is its guard
            continue
        assert step.guard.startswith("set -eu\n"), step.argv
        if step.on == qdevice_helpers.QNETD:  # which is no node, and goes by any name
            assert f"| grep -qxF {qdevice_helpers.ADDRESS} || {{ echo 'not the host of' " in step.guard
        else:
            assert f"is 'host name' \"$(hostname | cut -d. -f1)\" {step.guard_on or step.on}\n" in step.guard
        assert step.guard.endswith("\n")


@every_example
def test_every_step_has_a_time_limit_and_a_program_that_is_no_option(example: Example) -> None:
    for step in example.plan.steps:
        copies_guest = isinstance(step.intent, FollowBackup | RestoreGuest)  # neither holds the cluster lock
        limit_s = 7 * 86_400 if copies_guest else LONGER.get(example.plan.action, 900)
        assert 0 < step.timeout_s <= limit_s
        assert step.argv[0].strip("-") == step.argv[0] != ""


@every_example
def test_every_step_is_simulated(example: Example, monkeypatch: pytest.MonkeyPatch) -> None:
    unknown = []
    monkeypatch.setattr(changes, "_unknown_program", unknown.append)
    for step in example.plan.steps:
        if not (step.wait or step.on_bmc):
            changes.resolve_program(step.argv)
    assert not unknown, "add these to the `SCRIPTS` of a module in bot/demo/cluster/handlers"


@every_example
def test_all_that_people_are_shown_exists_in_both_languages(example: Example) -> None:
    for text in shown(example.plan):
        assert is_translated(text), text


@every_example
def test_a_plan_says_how_to_undo_it_and_what_becomes_of_the_quorum(example: Example) -> None:
    made = example.plan
    assert made.undo.render("en")
    reads_quorum = any(kind == PerNode[Quorum] for _, kind, _ in declared_fields(example.command.subcommand.facts))
    if reads_quorum or example.change.votes is not Change.votes or any(step.disrupts for step in made.steps):
        assert None not in (made.before, made.after), "a change that reads the quorum or disrupts a node needs `votes`"
    assert any(word in made.confirm for word in ("pve-lab", "pve05", "new03")) or made.action not in CONFIRMED


@every_example
def test_a_stored_plan_is_the_plan(example: Example) -> None:
    assert parse_plan(example.plan.text).text == example.plan.text


@every_example
def test_the_same_facts_give_the_same_bytes(example: Example) -> None:
    copy = Example(example.line, deepcopy(example.facts))
    assert copy.plan.text == example.plan.text


@every_example
def test_report_of_unapplied_change_is_not_ok(example: Example) -> None:
    """Nothing was run here: before and after are the same."""
    report = example.command.subcommand.report(example.command.args, example.facts, example.facts)
    assert report.level.value in {"bad", "unknown", "warning"}, "judge by the facts read after the run"
    assert is_translated(report.headline)


def shown(made: Plan) -> Iterator[Text]:
    yield made.summary
    yield made.undo
    yield from (step.title for step in made.steps)
    yield from (found.text for found in made.findings)
    yield from (found.fix for found in made.findings if found.fix)
    if made.statement:
        yield made.statement


def is_translated(text: Text) -> bool:
    """Return whether the text has distinct, non-empty English and French versions."""
    return bool(text.render("en").strip() and text.render("fr").strip()) and text.render("en") != text.render("fr")
