"""A dry run in the shell starts with the card's outline, and keeps every finding and script below it."""

from dataclasses import replace

import pytest

from bot.cli.dry_run import print_dry_run
from bot.commands.plans.planner import dry_run_report
from bot.commands.plans.summary import describe_preconditions, describe_quorum, group_steps
from bot.commands.plans.whole_commands import whole_commands
from bot.core.action import Finding, Severity
from bot.core.i18n import verbatim
from bot.core.rollout import GuestImpact
from bot.services.requests_command import request_report
from bot.slack.views.plan import plan_text
from tests.slack.demo_plans import ON, SCENARIOS, demo_request
from tests.slack.request_strategies import missing_scripts, normalize
from tests.slack.rollout_samples import rollout
from tests.support.builders import make_plan

pytestmark = pytest.mark.integration
every_scenario = pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda one: f"{one[0]} {one[-1][:28]}")
ROLLBACK = ("sample", "guest snapshot db first", "guest rollback db first")
OUTLINE_LINES_MAX = 70


def printed(capsys, plan, *added):
    """Return the outline and the full plan. `added` are findings of the report that its plan lacks."""
    report = dry_run_report(plan, verbatim("two of ops"))
    print_dry_run(replace(report, findings=(*report.findings, *added)), plan, "en")
    outline, _, full = capsys.readouterr().out.partition("\n• Full plan\n")
    return outline, full


@every_scenario
def test_outline_is_short_and_nothing_is_left_out_below_it(capsys, scenario):
    plan = demo_request(scenario).plan
    outline, full = printed(capsys, plan)
    assert outline.count("\n") <= OUTLINE_LINES_MAX
    assert "sh -c" not in outline
    assert "set -eu" not in outline
    expected = [plan.summary, describe_preconditions(plan.steps), verbatim("two of ops"), plan.undo]
    expected += [describe_quorum(plan.before, plan.after, plan.findings)] if plan.before and plan.after else []
    for group in group_steps(plan):
        expected += [group.steps[0].title, *(verbatim(command) for command in group.commands if command != "true")]
    assert [text for text in expected if text and normalize(text.render("en")) not in normalize(outline)] == []
    assert [finding for finding in plan.findings if finding.text.render("en") not in outline + full] == []
    assert missing_scripts(plan, normalize(full)) == []


@every_scenario
def test_plan_file_has_each_steps_main_commands_below_its_title(scenario):
    plan = demo_request(scenario).plan
    lines = plan_text(plan, "en").split("\n")
    for number, step in enumerate(plan.steps, 1):
        [at] = (at for at, line in enumerate(lines) if line.startswith(f"{number}. {step.title.render('en')}"))
        for command in whole_commands(step):
            assert command in lines[at + 1]


def test_rollback_leads_with_the_loss_and_names_its_command(capsys):
    outline, full = printed(capsys, demo_request(ROLLBACK).plan)
    assert outline.split("\n")[2].endswith("is lost")
    assert "2. Roll back VM 133 db to first\n   new03: qm rollback 133 first\n" in outline
    assert "\nMain command: `qm rollback 133 first`\nsh -c " in full


def test_requests_id_has_the_outline_before_the_scripts():
    steps, _conditions, *scripts = request_report(demo_request(ROLLBACK), verbatim("see the card")).code
    assert "new03: qm rollback 133 first" in steps.lines.render("en")
    assert scripts[1].lines.startswith("sh -c ")


def test_outline_has_only_the_changed_lines_of_a_diff(capsys):
    outline, full = printed(capsys, demo_request(("prod", ON, "corosync set totem.token=5000")).plan)
    assert "+  token: 5000" in outline
    assert ("cluster_name" in outline, "cluster_name" in full) == (False, True)


def test_rollout_merges_similar_risks_and_lists_them_below(capsys):
    nodes = [f"pve{number:02}" for number in range(1, 33)]
    risks = tuple(Finding(Severity.WARNING, verbatim(f"{node} is hot").with_code("test.hot")) for node in nodes)
    plan = rollout(32, guests=GuestImpact((101,)), findings=risks, packages=200).plan
    plan = replace(plan, preconditions={"guests": {"101": "101 (web)"}, "on": nodes})
    outline, full = printed(capsys, plan)
    assert outline.count("is hot") == 1
    assert "Shut down and started again: 101 (web)" in outline
    assert "libexample198" not in outline
    assert all(part in full for part in ("pve17 is hot", "libexample198"))


def test_warning_about_the_typed_phrase_is_in_the_outline(capsys):
    outline, _ = printed(capsys, make_plan(steps=1), Finding(Severity.WARNING, verbatim("Words not used")))
    assert "Words not used" in outline
