"""Under another `slack.command`, nothing that the bot writes names /pve-cluster, and nothing else is rewritten."""

import ast
import json
import re
from dataclasses import replace
from pathlib import Path

import pytest
from babel.messages.pofile import read_po

import bot
from bot.app.factories import configuration
from bot.app.factories.base import all_actions
from bot.approvals.request import State
from bot.cli import main
from bot.commands.replies.suggestions import extract_command
from bot.config.loader import ConfigError
from bot.core.i18n import Text, literal
from bot.core.plan import parse_plan
from bot.core.wording.slash_command import DEFAULT_COMMAND, rename_command, set_slash_command, slash_command
from bot.slack.api.advice import advise_manifest_update
from bot.slack.api.manifest import manifest
from tests.slack.private_bot import OPERATOR, init_config, open_bot

NAME = "/pve-test"
DEFAULT = re.compile(r"(?<!/var/lib)/pve-cluster(?![\w/-])")
SOURCE = Path(bot.__file__).parent


def config_text(slack, name=NAME):
    return init_config(slack).replace("[slack]\n", f'[slack]\ncommand = "{name}"\n')


def test_every_template_is_renamed_but_no_path():
    set_slash_command(NAME)
    with (SOURCE / "core/locales/fr.po").open("rb") as file:
        templates = [text for message in read_po(file) for text in (message.id, message.string) if message.id]
    assert sum(bool(DEFAULT.search(template)) for template in templates) > 50
    for template in templates:
        assert rename_command(template) == DEFAULT.sub(NAME, template)


def test_source_names_the_command_only_in_templates():
    offenders = []
    for path in sorted(SOURCE.rglob("*.py")):
        source = path.read_text()
        if {"demo", "legacy"} & set(path.relative_to(SOURCE).parts) or f"{DEFAULT_COMMAND} " not in source:
            continue
        nodes = [*ast.walk(ast.parse(source))]
        docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
        templates = {
            node.args[0]
            for node in nodes
            if ast.unparse(node).startswith("Text(") and hasattr(node, "args") and node.args
        }
        for node in nodes:
            if isinstance(node, ast.Constant) and node not in docstrings | templates:
                offenders += [f"{path}:{node.lineno}"] if re.search(f"{DEFAULT.pattern} ", str(node.value)) else []
    assert offenders == []


def test_values_and_stored_texts_stay_as_they_are():
    set_slash_command(NAME)
    text = Text("{output}: {suggestion}", "{output}: {suggestion}").format(output="/pve-cluster x").suggest("status")
    assert text.render("en") == "/pve-cluster x: /pve-test status"
    stored = literal("See /pve-cluster status", "Voir /pve-cluster status")
    assert stored.render("fr") == "Voir /pve-cluster status"
    for advice in (stored, literal("Check /etc first, then /pve-test status", "")):
        assert extract_command(advice, all_actions()) == "status"


@pytest.mark.integration
@pytest.mark.parametrize("locale", ["en-US", "fr-FR"])
async def test_no_reply_card_form_or_home_names_the_default(local_slack, tmp_path, locale):
    people = local_slack.workspace.people
    people[OPERATOR] = replace(people[OPERATOR], locale=locale)
    lines = [
        "",
        "nonsense",
        "help all",
        "status --cluster",
        "guest nonsense",
        "nodes --graph",
        "status",
        "join",
        "wizard",
        "is pve02 up?",
    ]
    for name, action in all_actions().items():
        lines += [f"help {name}", *action.subcommands[0].examples[:1]]
    async with open_bot(local_slack, tmp_path, config_text(local_slack)) as renamed:
        sent = {line: await renamed.type(OPERATOR, line) for line in dict.fromkeys(lines)}
        for request in renamed.parts.services.requests.find({State.PENDING}):
            sent[request.id] = await renamed.send(renamed.press(OPERATOR, "form/plan", request.id))
        event = {"type": "app_home_opened", "user": OPERATOR, "tab": "home"}
        sent["home"] = await renamed.send({"type": "event_callback", "team_id": "T0LOCAL", "event": event})
    assert [line for line, answer in sent.items() if DEFAULT.search(answer)] == []
    assert all(f"{NAME} " in sent[key] for key in ("status", "help guest", "home", request.id))


@pytest.mark.integration
async def test_request_survives_a_change_of_name_with_its_reason(local_slack, tmp_path):
    async with open_bot(local_slack, tmp_path, init_config(local_slack)) as renamed:
        request = await renamed.request('reboot pve02 --reason "as /pve-cluster said"')
        assert DEFAULT.search(request.plan_text)
        set_slash_command(NAME)
        assert parse_plan(request.plan_text).text == request.plan_text
        form = await renamed.send(renamed.press(OPERATOR, "form/plan", request.id))
    assert "as /pve-cluster said" in form
    assert f"{NAME} reboot pve02" in form


@pytest.mark.parametrize("name", ["pve", "/", "/PVE", "/pve test", "/a/b", "/{x}", "/pve\\n", "/" + "a" * 32])
def test_invalid_name_is_refused(local_slack, tmp_path, name):
    (tmp_path / "config.toml").write_text(config_text(local_slack, name))
    with pytest.raises(ConfigError, match=r"slack\.command: must be"):
        configuration.load_config(tmp_path / "config.toml")
    assert slash_command() == DEFAULT_COMMAND


def test_manifest_of_the_longest_name_fits():
    set_slash_command("/" + "a" * 31)
    about = manifest(None)["display_information"]
    assert len(about["name"]) <= 35
    assert len(about["description"]) <= 140
    assert f"manifest --command {slash_command()}" in advise_manifest_update().render("en")


@pytest.mark.parametrize("options", [[], ["--config", "config.toml"], ["--command", "pve-test"]])
def test_manifest_takes_the_name_from_the_config_or_the_option(local_slack, tmp_path, monkeypatch, capsys, options):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "config.toml").write_text(config_text(local_slack, "/other" if "--command" in options else NAME))
    with pytest.raises(SystemExit):
        main(["manifest", *options])
    printed = capsys.readouterr().out
    features = json.loads(printed)["features"]
    assert (features["slash_commands"][0]["command"], features["bot_user"]["display_name"]) == (NAME, "pve-test-bot")
    assert "pve-cluster" not in printed
