"""`run`: declared commands, through the real pipeline and runner on the simulated cluster."""

from dataclasses import replace

import pytest

from bot.actions.run import build_action
from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from bot.approvals.staleness import READ_ONLY_SETUP
from bot.commands.phrases.answer import answer_line
from bot.commands.phrases.rules import NO_SERVICE
from bot.commands.policy import Rule, requester_groups
from bot.commands.syntax.parser import IncompleteCommandError, parse
from bot.core.action import Risk, Severity
from bot.core.declared_command import DeclaredCommand, DeclaredParameter
from bot.core.i18n import UserError
from bot.slack.views.command_form import FormChoices, render_command_form
from tests.drills.drill import play
from tests.support.builders import ALICE
from tests.support.in_process import ACTIONS, Result
from tests.support.rollout_harness import CLUSTER, RolloutHarness

UNIT = DeclaredParameter("unit", choices=("chrony", "cron"))
CHECK = ("systemctl", "is-active", "chrony")
RESTART = DeclaredCommand("restart-unit", "Restart a unit", ("systemctl", "restart", "{unit}"), 90, CHECK, (UNIT,))
GUEST = DeclaredParameter("guest", guest="vm")
NUMBER = DeclaredParameter("reason", min=0, max=300)  # also the name of an option
OTHERS = (
    DeclaredCommand("rescan", "Rescan", ("rescan", "{node}/{guest}"), 60, parameters=(GUEST,)),
    DeclaredCommand("fsck", "Check", ("pct", "fsck", "{guest}"), 60, parameters=(replace(GUEST, guest="container"),)),
    DeclaredCommand("kill", "Stop", ("qm", "stop", "{reason}", "--timeout", "100"), 60, parameters=(NUMBER,)),
)
LINE = "run restart-unit pve01 chrony"


def declare(harness, *commands):
    harness.actions = ACTIONS | {"run": build_action([*commands, *OTHERS])}
    harness.restart()


@pytest.fixture
def harness(engine):
    harness = RolloutHarness(engine, rules=[Rule(actions=frozenset({"run"}))], protected=frozenset({100}))
    declare(harness, RESTART)
    harness.cluster.service("pve01", "chrony", runs=False)
    return harness


def ask(harness, line):
    return Result(answer_line(harness.bot.runner.workflow, line, ALICE))


def test_second_person_approves_a_repair_without_quorum(harness):
    for node in ("pve02", "pve03"):
        harness.cluster.power(node, "off")
    request_id = harness.submit(LINE)
    with pytest.raises(UserError):
        harness.act(InteractionType.APPROVE, request_id, ALICE)
    harness.act(InteractionType.APPROVE, request_id)
    request = harness.run_to_end(request_id)
    assert (request.state, request.plan.risk) == (State.SUCCEEDED, Risk.DESTRUCTIVE)
    assert [finding.code for finding in request.plan.findings] == ["run.team-defined"]
    assert [ticket.argv for ticket in harness.nodes.started] == [("systemctl", "restart", "chrony"), CHECK]
    assert not harness.cluster.situation.stopped


def test_guest_parameter_finds_the_node(harness):
    harness.cluster.power("pve01", "off")
    (step,) = ask(harness, "run rescan 200").plan.steps
    assert step.argv == ("rescan", "pve02/200")
    assert ask(harness, "run rescan 100").codes == ["run.node-unreachable"]


def test_failed_check_fails_the_request(harness):
    request = harness.run_to_end(harness.approved("run restart-unit pve01 cron"))
    assert (request.state, [step.exit for step in request.steps]) == (State.FAILED, [0, 3])


def test_result_without_a_check_is_not_ok(harness):
    declare(harness, replace(RESTART, check=()))
    request = harness.run_to_end(harness.approved(LINE))
    report = harness.bot.runner.workflow.reporter.final_report(request.plan, None)
    assert (request.state, report.level, report.data["checked"]) == (State.SUCCEEDED, Severity.NOTE, False)


def test_values_are_normalized(harness):
    assert ask(harness, "run Restart-Unit PVE01 Chrony").plan.steps[0].argv[2] == "chrony"
    assert ask(harness, "run rescan pve02 vm:200").plan.steps[0].argv == ("rescan", "pve02/200")
    assert ask(harness, "run kill pve02 0200 --reason hung").plan.steps[0].argv[2] == "200"


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("run rescan pve01 100", "run.guest-protected"),
        ("run kill pve01 100", "run.guest-protected"),
        ("run rescan pve01 200", "run.guest-elsewhere"),
        ("run rescan pve01 999", "run.guest-not-found"),
        ("run rescan 999", "run.guest-not-found"),
        ("run rescan 100", "run.guest-protected"),
        ("run rescan 200 --node pve01", "run.guest-elsewhere"),
        ("run fsck pve02 200", "run.guest-type"),
        ("run rescan pve09 200", "run.node-unknown"),
        ("run restart-unit pve03 cron", "run.node-unreachable"),
    ],
)
def test_refusals(harness, line, code):
    harness.cluster.power("pve03", "off")
    assert [finding.code for finding in ask(harness, line).findings if finding.blocks] == [code]


def test_protected_vmid_is_found_in_any_position(harness):
    for argv in [
        ("qm", "stop", "--skiplock", "1", "100"),
        ("vzdump", "101", "100", "--mode", "stop"),
        ("ha-manager", "set", "100", "--state", "stopped"),
        ("lxc-stop", "-n", "100"),
        ("sh", "-c", 'qm stop "$1"', "sh", "100"),
        ("sh", "-c", "qm stop 100; sync"),
    ]:
        declare(harness, DeclaredCommand("halt", "Stop", argv, 60))
        assert ask(harness, "run halt pve01").codes == ["run.guest-protected"], argv


def test_guest_that_was_recovered_from_the_node_is_refused():
    drill = play("3; unplug pve02; type recover pve02; approve; run; split-corosync pve02; boot pve02")
    declare(drill.deployment)
    assert ask(drill.deployment, "run rescan pve02 200").codes == ["run.guest-elsewhere"]


def test_bad_input_is_named_and_offers_nothing(harness):
    for line, word in [
        ("run restart-unit pve01 corosync", "corosync"),
        ("run restart-unit pve01 'cron; reboot'", ";"),
        ("run restart-unit pve01 cron tomorrow", "tomorrow"),
        ("run restart-units pve01 corosync", "restart-units"),
        ("run reboot-node pve01", "reboot-node"),
        ("run trim pve01", "trim"),
        ("run scrub pve01 rpool", "scrub"),
        ("run kill pve01 301", "301"),
    ]:
        result = ask(harness, line)
        assert result.refused
        assert f"“{word}”" in result.text
        assert not result.answer.offers


def test_run_before_a_built_in_read_is_still_a_phrase(harness):
    for phrase in ("run diagnose pve01", "run diagnostics on pve01"):
        assert not ask(harness, phrase).refused


def test_phrase_offers_the_list_but_no_command(harness):
    for phrase in ("restart chrony on pve01", "restart-unit pve01 chrony", "please run restart-unit on pve01"):
        answer = ask(harness, phrase).answer
        assert answer.proposal is None
        assert [line for line in answer.offers if line.startswith("run")] == ["run list"], phrase


def test_phrase_offers_no_list_that_cannot_help(harness):
    for phrase in ("restart pveproxy on pve01", "is chrony ok on pve01"):
        assert "run list" not in ask(harness, phrase).answer.offers
    harness.actions = ACTIONS | {"run": build_action([])}
    harness.restart()
    result = ask(harness, "restart chrony on pve01")
    assert (result.answer.refusal, result.answer.offers) == (NO_SERVICE, ())


def test_swapped_values_show_the_order(harness):
    assert "run restart-unit NODE chrony|cron" in ask(harness, "run restart-unit chrony pve01").text
    assert ask(harness, "run rescan 200 pve02").answer.line == "run rescan 200 --node pve02"


def test_script_that_loses_its_argument_is_refused(harness):
    declare(harness, replace(RESTART, argv=("sh", "-c", 'systemctl restart "$1"', "{unit}")))
    result = ask(harness, LINE)
    assert (result.answer.proposal, result.codes) == (None, ["run.argument-lost"])
    assert ask(harness, "run list").codes == ["run.commands-refused"]
    assert ask(harness, "run kill pve02 200").plan


def test_unread_shell_syntax_is_a_warning_on_the_card(harness):
    declare(harness, replace(RESTART, argv=(*RESTART.argv, "&&", "sync")))
    assert ask(harness, LINE).plan.findings[0].code == "run.shell-syntax"


def test_only_the_choice_that_can_fence_needs_the_node_typed(harness):
    declare(harness, replace(RESTART, parameters=(replace(UNIT, choices=("chrony", "watchdog-mux")),)))
    plan = ask(harness, "run restart-unit pve02 watchdog-mux").plan
    assert (plan.confirm, plan.findings[0].code) == ("pve02", "run.can-fence")
    assert not ask(harness, LINE).plan.confirm


def test_policy_must_name_the_command(harness):
    harness.restart([Rule(groups=ALICE.groups), Rule(actions=frozenset({"run kill"}), typed=True)])
    assert 'actions = ["run restart-unit"]' in ask(harness, LINE).text
    assert ask(harness, "run kill pve02 200").plan.confirm == CLUSTER


def test_rule_for_one_command_tightens_the_rule_for_all(harness):
    harness.restart([*harness.rules, Rule(actions=frozenset({"run kill"}), groups=frozenset({"storage"}))])
    assert not ask(harness, LINE).refused
    assert "members of: storage" in ask(harness, "run kill pve02 200").text
    assert requester_groups("run", "kill", CLUSTER, harness.rules) == {"storage"}


def test_read_only_setup_refuses(harness):
    assert replace(harness.bot.runner.workflow, is_read_only=True).process(LINE, ALICE).refusal == READ_ONLY_SETUP


@pytest.mark.parametrize("commands", [[], [replace(RESTART, parameters=(replace(UNIT, choices=("cron", "chrony")),))]])
def test_edit_supersedes_only_the_requests_of_that_command(harness, commands):
    ids = [harness.submit(LINE), harness.approved("run restart-unit pve02 cron"), harness.submit("run kill pve02 200")]
    declare(harness, *commands)
    assert [harness.get(request_id).state for request_id in ids] == [State.SUPERSEDED, State.SUPERSEDED, State.PENDING]


def test_run_ends_as_approved_although_its_command_is_removed(harness):
    request_id = harness.approved(LINE)
    harness.nodes.before_step = lambda _ticket: harness.actions.update(run=build_action([]))
    assert harness.run_to_end(request_id).state is State.SUCCEEDED


def test_output_is_masked_like_a_log(harness):
    request = harness.get(harness.submit(LINE))
    assert "hunter" not in harness.bot.runner.step_monitor.sanitize(
        request, "login --password hunter\npassword: hunter"
    )


def test_incomplete_line_gets_a_menu_of_the_choices():
    with pytest.raises(IncompleteCommandError) as raised:
        parse("run restart-unit pve01", {"run": build_action([RESTART])})
    field = render_command_form(raised.value.begun, FormChoices(["lab"], ["pve01"]), "C1", "en")["blocks"][2]
    assert field["label"]["text"] == "Unit"
    assert [option["value"] for option in field["element"]["options"]] == ["chrony", "cron"]
