"""The form for a snooze offers problems in their alert's words."""

import pytest

from bot.app.factories.base import all_actions
from bot.commands.policy import Rule
from bot.commands.syntax.parser import IncompleteCommandError, parse
from bot.core.i18n import verbatim
from bot.demo.slack.kit.lint import lint_blocks
from bot.slack.views.command_form import FormChoices, read_inputs, render_command_form
from tests.slack.fleet_harness import Fleet, watched
from tests.slack.harness import OPS

pytestmark = pytest.mark.integration
REASON = {"reason": "parts ordered"}


def watch(slack, rules=()):
    fleet = Fleet(slack, {"paris": watched(OPS)}, rules)
    fleet.poll("paris")
    slack.made = fleet.services
    return fleet


def problem_field(view):
    return next(block for block in view["blocks"] if block.get("block_id") == "problem")


def snoozed(fleet):
    return [snooze.about for snooze in fleet.overview.monitor.snoozes("paris")]


@pytest.mark.parametrize("ticked", [1, 2])
async def test_only_ticked_problems_are_snoozed(slack, ticked):
    fleet = watch(slack)
    async with slack.open():
        await slack.send_command("snooze node.offline pve04 cert.expiring pve02")
        element = problem_field(await slack.view("U0ALICE"))["element"]
        options = element["options"]
        assert (element["type"], element["initial_options"]) == ("checkboxes", options)
        assert options[0]["text"]["text"].startswith("pve04 is offline")
        assert "cert.expiring" not in options[1]["text"]["text"]
        await slack.submits("U0ALICE", {"problem": [option["value"] for option in options[:ticked]], **REASON})
        await slack.work()
    assert snoozed(fleet) == ["ends pve02 pveproxy-ssl.pem", "off pve04"][-ticked:]


@pytest.mark.parametrize(("target", "keys"), [("all", ["all"]), ("pve01,pve03", ["off pve01", "off pve03"])])
async def test_form_snoozes_in_advance(slack, target, keys):
    fleet = watch(slack)
    async with slack.open():
        await slack.send_command(f"snooze {target} --duration 4h")
        assert len(problem_field(await slack.view("U0ALICE"))["element"]["options"]) == len(keys)
        await slack.submits("U0ALICE", REASON)
        await slack.work()
    assert snoozed(fleet) == keys


async def test_name_that_matches_nothing_is_stated(slack):
    watch(slack)
    async with slack.open():
        await slack.send_command("snooze node.offline pve04 cert.expiring pve09")
        assert "pve09" in problem_field(await slack.view("U0ALICE"))["hint"]["text"]


async def test_text_field_of_an_earlier_form_still_works(slack):
    fleet = watch(slack)
    async with slack.open():
        await slack.send_command("snooze pve09")
        assert problem_field(await slack.view("U0ALICE"))["element"]["type"] == "plain_text_input"
        await slack.submits("U0ALICE", {"problem": "node.offline pve04\ncert.expiring pve02", **REASON})
        await slack.work()
    assert snoozed(fleet) == ["ends pve02 pveproxy-ssl.pem", "off pve04"]


async def test_form_reveals_no_health_that_the_user_may_not_read(slack):
    watch(slack, (Rule(actions=frozenset({"status"}), groups=frozenset({"nobody"})),))
    async with slack.open():
        await slack.send_command("snooze node.offline")
        await slack.settle()
        state = slack.server.on_loop(slack.server.sim.state)
    assert state["views"] == []
    assert "pve04" not in str(state)


@pytest.mark.parametrize("count", [10, 11])
def test_many_long_problems_fit_slacks_limits(count):
    with pytest.raises(IncompleteCommandError) as incomplete:
        parse("snooze node.offline", all_actions())
    problems = {f"node.offline pve{number}": verbatim("very long " * 40) for number in range(count)}
    view = render_command_form(incomplete.value.begun, FormChoices(problems=problems), OPS, "en")
    assert lint_blocks(view["blocks"], "modal") == []
    state = {"problem": {"problem": {"selected_options": problem_field(view)["element"]["options"]}}}
    assert read_inputs({"state": {"values": state}}) == {"problem": " ".join(problems)}
