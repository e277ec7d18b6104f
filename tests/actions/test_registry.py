"""Invariants that every registered action must satisfy."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass
from functools import cached_property
from typing import Any, get_type_hints

import pytest

from bot.actions.expected.facts import Facts as ExpectedFacts
from bot.actions.reset.facts import Facts as ResetFacts
from bot.app.factories.base import all_actions
from bot.approvals.requirements import REQUESTER
from bot.cluster.backups.running import follows_task
from bot.cluster.quorum.quorumtool import Quorum
from bot.commands.plans.planner import build_plan
from bot.commands.policy import ACTION_POLICIES, DEFAULTS, RISKS, requirements_for, risk_of
from bot.commands.reads.fact_fields import declared_fields
from bot.commands.replies.help import marked_summary, with_help
from bot.commands.syntax.parser import Command, parse
from bot.core.action import Action, AnySubcommand, Change, PerNode, Risk
from bot.core.bmc import BmcCommand, Power
from bot.core.i18n import Text
from bot.core.names import ClusterName
from bot.core.plan import Plan, parse_plan
from bot.demo.cluster import changes
from tests.actions.build_cluster import helpers as build_cluster_helpers
from tests.actions.corosync import restore_helpers
from tests.actions.create import helpers as create_helpers
from tests.actions.evacuate import helpers as evacuate_helpers
from tests.actions.expected import helpers as expected_helpers
from tests.actions.guest import helpers as guest_helpers
from tests.actions.ha import helpers as ha_helpers
from tests.actions.join import helpers as join_helpers
from tests.actions.maintenance import helpers as maintenance_helpers
from tests.actions.patch_day.harness import example_facts
from tests.actions.qdevice import helpers as qdevice_helpers
from tests.actions.qdevice import outage_helpers, qnetd_helpers
from tests.actions.recover import helpers as recover_helpers
from tests.actions.remove import helpers
from tests.actions.reset import helpers as reset_helpers
from tests.support import healthy_cluster
from tests.support.fake_bmcs import FakeBmcs
from tests.support.help_examples import unlisted_changes
from tests.support.recorded_nodes import stopped

ACTIONS = with_help(all_actions())
SUBCOMMANDS = [(action, subcommand) for action in ACTIONS.values() for subcommand in action.subcommands]
CHANGES = [(action, subcommand) for action, subcommand in SUBCOMMANDS if subcommand.change is not None]
# These run no steps on nodes. tests/slack/outbound/test_uploads.py covers them.
WITHOUT_NODES = {("audit", "export"), ("history", "export")}
CONFIRMED = {"expected", "reset", "recover", "remove", "renew-ca"}  # the worst: their approver types a name


@dataclass(frozen=True)
class Example:
    """A change command, with facts on which no check blocks it."""

    line: str
    facts: Any

    @cached_property
    def command(self) -> Command:
        return parse(self.line, ACTIONS)

    @property
    def change(self) -> Change[Any, Any]:
        found = self.command.verb.change
        assert found is not None
        return found

    @property
    def plan(self) -> Plan:
        name = ClusterName("pve-lab")
        return build_plan(self.command, name, self.line, self.facts, requirements_for(self.command, name, ()))


def half_stopped() -> ExpectedFacts:
    """Return facts whose plan has every kind of step: hold a node, set the expected votes and release the node."""
    return expected_helpers.gather_facts({**expected_helpers.UNREACHABLE, **stopped("pve05")})


def stuck() -> ResetFacts:
    return reset_helpers.gather_facts()


# Include every option that reaches a command: tests/commands/test_plan_arguments.py fuzzes these lines.
IN_NETWORK = f"{qdevice_helpers.SETUP} --network 10.0.1.0/24"
FOR_20_S = "links test 1 --node pve02 --seconds 20"
PATCH_LINES = (
    "reboot pve02 --to pve01 --shutdown 202 --minutes 40",
    "poweroff pve02 --to pve01 --shutdown 202 --minutes 40",
    "update pve02 --to pve01 --shutdown 202 --minutes 40",
    "return pve02 --guests 100",
    "updates refresh",
    "pmxcfs backup",
)
POWER_LINES = {
    "power on new03 --minutes 15": Power.OFF,
    "power off new03": Power.ON,
    "power cycle new03 --minutes 15": Power.ON,
    "recover new03 --fence": Power.ON,
}
PAUSE_JOB, RESUME_JOB = "replication disable 133-0", "replication enable 133-0 --accept replication"
REPAIR, OPENSSL = "updates repair pve02", frozenset({"openssl"})
EXAMPLES = [
    Example("expected 2", expected_helpers.gather_facts()),
    Example("expected 2", half_stopped()),
    Example("reset pve05", stuck()),
    Example(create_helpers.LINE, create_helpers.gather_facts()),
    Example(join_helpers.OVER_API, join_helpers.gather_facts()),
    Example(join_helpers.OVER_SSH, join_helpers.gather_facts(line=join_helpers.OVER_SSH)),
    Example(build_cluster_helpers.LINE, build_cluster_helpers.gather_facts()),
    Example(build_cluster_helpers.OVER_SSH, build_cluster_helpers.gather_facts(line=build_cluster_helpers.OVER_SSH)),
    Example("remove pve05", helpers.gather_facts()),
    Example("remove pve05", helpers.gather_facts(helpers.lone_survivor(1))),
    Example(qdevice_helpers.SETUP, qdevice_helpers.gather_facts(qdevice_helpers.SETUP)),
    Example(IN_NETWORK, qdevice_helpers.gather_facts(IN_NETWORK)),
    Example(
        qdevice_helpers.REMOVE,
        qdevice_helpers.gather_facts(qdevice_helpers.REMOVE, qdevice_helpers.pair(qdevice_helpers.WITH_QDEVICE)),
    ),
    Example("expected 1", qdevice_helpers.gather_facts("expected 1", outage_helpers.outage())),
    Example("qdevice restore", qdevice_helpers.gather_facts("qdevice restore", outage_helpers.recovered())),
    Example(qnetd_helpers.PREPARE, qnetd_helpers.prepare_facts()),
    Example(qnetd_helpers.SERVER, qnetd_helpers.server_facts()),
    Example("certs update", healthy_cluster.gather_facts("certs update")),
    Example("certs update --node pve02", healthy_cluster.gather_facts("certs update --node pve02")),
    Example("certs renew --node pve02", healthy_cluster.gather_facts("certs renew --node pve02")),
    Example("certs renew-ca", healthy_cluster.gather_facts("certs renew-ca")),
    *(Example(line, healthy_cluster.with_acme(line)) for line in healthy_cluster.ACME_LINES),
    Example("corosync set totem.token=5000", healthy_cluster.gather_facts("corosync set totem.token=5000")),
    Example(healthy_cluster.ADD, healthy_cluster.gather_facts(healthy_cluster.ADD)),
    Example("links remove 1", healthy_cluster.gather_facts("links remove 1")),
    Example("links priority 1=10", healthy_cluster.gather_facts("links priority 1=10")),
    Example("corosync reload", healthy_cluster.gather_facts("corosync reload")),
    Example("corosync restart", healthy_cluster.gather_facts("corosync restart")),
    Example("corosync stop --node pve02", healthy_cluster.gather_facts("corosync stop --node pve02")),
    Example(
        "corosync start --node pve02",
        healthy_cluster.gather_facts("corosync start --node pve02", healthy_cluster.without_corosync("pve02")),
    ),
    Example(restore_helpers.LINE, restore_helpers.gather()),
    Example(evacuate_helpers.LINE, evacuate_helpers.default_facts()),
    Example("links test 1 --node pve02", healthy_cluster.gather_facts("links test 1 --node pve02")),
    Example(FOR_20_S, healthy_cluster.gather_facts(FOR_20_S)),
    Example(maintenance_helpers.ENTER, maintenance_helpers.facts()),
    Example(maintenance_helpers.LEAVE, maintenance_helpers.in_maintenance("vm:300")),
    *(Example(line, example_facts(line)) for line in PATCH_LINES),
    Example(line := "daemon start --node pve02", example_facts(line, stopped=["pve-cluster", "pve-ha-lrm"])),
    *(
        Example(line := f"daemon restart {unit} --node pve02", example_facts(line, stopped=[unit]))
        for unit in ("pvestatd", "pveproxy")
    ),
    Example(REPAIR, example_facts(REPAIR, updated=OPENSSL, unfinished=OPENSSL)),
    *(Example(line, guest_helpers.gather_facts(line)) for line in guest_helpers.LINES),
    Example(recover_helpers.LINE, recover_helpers.gather_facts(recover_helpers.LINE)),
    *(
        Example(line, recover_helpers.gather_facts(line, FakeBmcs({recover_helpers.DEAD: power})))
        for line, power in POWER_LINES.items()
    ),
    Example(PAUSE_JOB, recover_helpers.gather_facts(PAUSE_JOB)),
    Example(RESUME_JOB, recover_helpers.gather_facts(RESUME_JOB, after=PAUSE_JOB)),
    Example("ha add 101 --max_restart 2", ha_helpers.facts()),
    Example("ha remove vm:100", ha_helpers.facts(rules=ha_helpers.RULES)),
    Example("ha set 100 --state stopped", ha_helpers.facts()),
    Example("ha disarm", ha_helpers.facts()),
    Example("ha arm", ha_helpers.facts(**ha_helpers.disarmed())),
    Example(
        healthy_cluster.replace_command("token_coefficient: 125", "token_coefficient: 200"),
        healthy_cluster.gather_facts(
            healthy_cluster.replace_command("token_coefficient: 125", "token_coefficient: 200")
        ),
    ),
]
# A change needs an entry above only if the examples in its help do not work on a healthy cluster.
EXAMPLES += [
    Example(line, healthy_cluster.gather_facts(line)) for line in unlisted_changes(example.line for example in EXAMPLES)
]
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
        example.command.verb is subcommand for example in EXAMPLES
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
        limit_s = 7 * 86_400 if follows_task(step) else LONGER.get(example.plan.action, 900)  # it holds no lock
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
    reads_quorum = any(kind == PerNode[Quorum] for _, kind, _ in declared_fields(example.command.verb.facts))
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
    report = example.command.verb.report(example.command.args, example.facts, example.facts)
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
