"""Generated help covers every action in both languages."""

import re
from dataclasses import replace

import pytest

from bot.app.factories.base import all_actions
from bot.commands.replies.everyday_help import everyday_help
from bot.commands.replies.help import TOPICS, Args, help_report, with_help
from bot.commands.syntax.parser import parse
from bot.commands.syntax.usage import usage
from bot.core.action import Severity
from bot.core.i18n import Text, UserError
from bot.slack.outbound.replies import render_report
from tests.commands.helpers import shown

ACTIONS = with_help(all_actions())
VERBS = [(action, verb) for action in ACTIONS.values() for verb in action.subcommands]


@pytest.mark.parametrize(("action", "subcommand"), VERBS, ids=[f"{a.name}-{v.name}" for a, v in VERBS])
def test_every_verb_says_what_it_is_in_both_languages(action, subcommand) -> None:
    for text in (action.summary, action.help, subcommand.summary):
        assert text is not None
        assert text.render("en").strip()
        assert text.render("fr").strip()
        assert text.render("en") != text.render("fr")
    assert usage(action, subcommand).startswith(action.name)


@pytest.mark.parametrize("name", ACTIONS)
def test_help_of_an_action_shows_how_every_verb_is_typed(name: str) -> None:
    text = shown(help_report(ACTIONS, Args(name)), "en")
    for subcommand in ACTIONS[name].subcommands:
        assert f"`{usage(ACTIONS[name], subcommand, common=False)}`" in text
        assert subcommand.change is None or "--dry-run" in text


@pytest.mark.parametrize("name", ["maintenance", "ha", "evacuate"])
def test_help_explains_why_ha_resources_are_not_disabled(name: str) -> None:
    help_ = ACTIONS[name].help
    assert help_ is not None
    assert re.search(
        r"(not use [^.]*disabled`|`disabled` is refused)[^.]*\bstops (it|the guest)\b",
        help_.render("en"),
        re.IGNORECASE,
    )
    assert re.search(
        r"(utilisez pas [^.]*disabled`|`disabled` est refusé)[^.]*\barrête l'invité\b",
        help_.render("fr"),
        re.IGNORECASE,
    )


@pytest.mark.parametrize("language", ["en", "fr"])
@pytest.mark.parametrize("count", [0, 3, 20])
def test_overview_fits_one_screen_and_lists_third_party_actions(language, count) -> None:
    extra = {f"plugin{n}": replace(ACTIONS["nodes"], name=f"plugin{n}") for n in range(count)}
    text = "\n".join(block.text for block in render_report(help_report(ACTIONS | extra, Args()), language, ""))
    assert len(text) < 1750  # leaves room for the button and footer
    assert all(f"`{name}`" in text for name in extra)


@pytest.mark.parametrize("name", ACTIONS)
def test_action_help_leads_with_examples_that_parse(name: str) -> None:
    label, *examples = (
        render_report(help_report(ACTIONS, Args(name)), "en", "")[1].text.split("\nUsage")[0].splitlines()
    )
    assert label.strip() == "Examples:"
    assert {parse(line, ACTIONS).action.name for line in examples} == {name}


@pytest.mark.parametrize("declared", [(), ("kernel pve01",)])
def test_third_party_action_has_examples(declared) -> None:
    subcommands = tuple(replace(subcommand, examples=()) for subcommand in ACTIONS["nodes"].subcommands)
    action = replace(ACTIONS["nodes"], name="kernel", examples=declared, subcommands=subcommands)
    assert help_report({"kernel": action}, Args("kernel")).data["examples"] == [*(declared or ["kernel nodes"])]


def test_the_overview_names_every_action_and_topic() -> None:
    report = help_report(ACTIONS, Args())
    assert report.level is Severity.NOTE
    for name in (*ACTIONS, *TOPICS):
        assert f"`{name}" in shown(report, "en") or f"help {name}" in shown(report, "en")
    assert "wizard" in shown(report, "fr")


@pytest.mark.parametrize("topic", TOPICS)
def test_a_topic_fits_a_phone_in_both_languages(topic: str) -> None:
    report = help_report(ACTIONS, Args(topic))
    for language in ("en", "fr"):
        lines = report.code[0].lines
        assert isinstance(lines, Text)
        assert max(map(len, lines.render(language).splitlines())) <= 78


def test_help_avoids_known_incorrect_advice() -> None:
    text = "\n".join(shown(help_report(ACTIONS, Args(topic)), "en") for topic in TOPICS)
    assert "32 nodes" not in text
    assert "below 5 ms" in text
    assert "dedicated corosync" in text.split("Link 1")[0]


def test_an_unknown_topic_names_the_nearest() -> None:
    with pytest.raises(UserError, match="quorum"):
        help_report(ACTIONS, Args("quorom"))


def test_help_needs_no_node() -> None:
    command = parse("help pvecm status", ACTIONS)
    report = command.subcommand.report(command.args, command.subcommand.facts(), command.subcommand.facts())
    assert report.data["action"] == "status"


def test_numbered_options_are_named_by_their_first_and_last() -> None:
    action = ACTIONS["create"]
    assert usage(action, action.subcommands[0]) == (
        "create NAME --node NODE [--link0 LINK0] … [--link7 LINK7] [--votes VOTES] [--nodeid NODEID] "
        "[--reason REASON] [--ticket TICKET] [--dry-run]"
    )


@pytest.mark.parametrize("language", ["en", "fr"])
def test_overview_describes_every_action_and_mentions_rollouts_and_phrases(language) -> None:
    text = shown(help_report(ACTIONS, Args()), language)
    described = [line for line in text.splitlines() if " – " in line]
    assert {name for line in described for name in line.split(" – ")[0].split("`")} >= ACTIONS.keys() - {"help"}
    summaries = tuple(action.summary.render(language) for action in ACTIONS.values())
    assert (
        max(len(line.replace("`", "")) for line in described if not line.endswith(summaries)) <= 38
    )  # one line on a phone
    (rollout,) = (line.split("`")[1] for line in described if "--all --at" in line)
    assert parse(rollout, ACTIONS).args.at
    assert "pve02" in text.partition("phrases")[2]


@pytest.mark.parametrize(("group", "title"), [("maintenance", "Maintain"), (None, "Other actions")])
def test_overview_lists_an_action_under_its_group(group, title) -> None:
    action = replace(ACTIONS["nodes"], name="plugin", group=group)
    sections = help_report(ACTIONS | {"plugin": action}, Args()).pairs
    assert [label.render("en") for label, lines in sections if "`plugin`" in lines.render("en")] == [title]


def test_every_built_in_action_has_a_group() -> None:
    assert [name for name, action in all_actions().items() if action.group is None] == []


@pytest.mark.parametrize("language", ["en", "fr"])
def test_everyday_help_describes_twelve_actions_on_one_line_each(language) -> None:
    described = [line for line in shown(everyday_help(ACTIONS), language).splitlines() if " – " in line]
    assert len(described) == 12
    assert max(len(line.replace("`", "")) for line in described) <= 38


def test_everyday_help_has_a_button_for_all_actions() -> None:
    (button,) = everyday_help(ACTIONS).buttons
    assert help_report(ACTIONS, parse(button.line, ACTIONS).args).data["actions"] == [*ACTIONS]


def test_everyday_help_names_only_what_the_team_has_added() -> None:
    plugin = replace(ACTIONS["nodes"], name="plugin", group=None)
    text = shown(everyday_help(ACTIONS | {"plugin": plugin}), "en")
    assert "`plugin`" in text
    assert "`run`" not in text


def test_an_action_named_all_keeps_its_page() -> None:
    plugin = replace(ACTIONS["nodes"], name="all")
    assert help_report(ACTIONS | {"all": plugin}, Args("all")).headline.render("en").startswith("all: ")


@pytest.mark.parametrize("line", ["help guest reboot", "guest reboot 200 --help", "aide guest reboot", "help qm reset"])
def test_help_of_a_subcommand_explains_only_that_one(line) -> None:
    report = help_report(ACTIONS, parse(line, ACTIONS).args)
    assert [subcommand["name"] for subcommand in report.data["subcommands"]] == ["reboot"]
    assert report.data["examples"] == ["guest reboot web01"]
    assert "`--force` resets a VM at once" in shown(report, "en")


@pytest.mark.parametrize(("action", "subcommand"), VERBS, ids=[f"{a.name}-{v.name}" for a, v in VERBS])
def test_every_subcommand_has_a_help_page(action, subcommand) -> None:
    report = help_report(ACTIONS, parse(f"help {action.name} {subcommand.name}", ACTIONS).args)
    assert [listed["name"] for listed in report.data["subcommands"]] == [subcommand.name]


def test_help_of_an_unknown_subcommand_lists_them_all() -> None:
    report = help_report(ACTIONS, parse("help guest rebot", ACTIONS).args)
    assert len(report.data["subcommands"]) == len(ACTIONS["guest"].subcommands)
