"""The `[commands.NAME]` tables."""

import re
import tomllib
from pathlib import Path

import pytest

from bot.app.factories.base import all_actions, build_processor, config_snapshot
from bot.commands.policy import OPT_INS, RISKS
from bot.commands.request_history import EmptyHistory
from bot.config.loader import ConfigError, parse
from bot.config.open_changes import check_disabled_changes, check_open_changes
from bot.ledger.config_events import change_events
from tests.support.builders import ALICE

BASE = {
    "slack": {"bot_token": "env:BOT", "app_token": "env:APP"},
    "clusters": {"lab": {"nodes": [{"name": "pve01", "host": "127.0.0.1"}], "workspace_reads": True}},
    "groups": {"operators": {"people": ["T1/U1"]}},
    "audit": {"key": "file:audit.key"},
}
FIX = {"description": "Fix it", "argv": ["fix", "{unit}"], "parameters": {"unit": {"choices": ["chrony"]}}}


def load(name="fix", policy=(), **keys):
    return parse(BASE | {"commands": {name: FIX | keys}, "policy": list(policy)}, Path(), all_actions())


def error_of(**keys):
    with pytest.raises(ConfigError) as raised:
        load(**keys)
    (error,) = raised.value.mistakes
    return error.render("en")


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"name": "Fix it"}, "commands.Fix it: a name has"),
        ({"name": "list"}, "commands.list: this name is reserved"),
        ({"argv": "fix {unit}"}, "commands.fix.argv: must be a list"),
        ({"argv": []}, "commands.fix.argv: start with the program"),
        ({"argv": ["systemctl restart", "{unit}"]}, "commands.fix.argv: start with the program"),
        ({"argv": ["/usr/bin/{unit}"]}, "commands.fix.argv: a parameter cannot"),
        ({"argv": ["env", "A=1", "timeout", "5", "{unit}"]}, "commands.fix.argv: a parameter cannot"),
        ({"check": ["/bin/sh", "-ec", "A=1 fix {unit}"]}, "commands.fix.check: a parameter cannot"),
        ({"argv": ["bash", "-euo", "pipefail", "-c", "{unit}"]}, "commands.fix.argv: a parameter cannot"),
        ({"argv": ["pct", "exec", "200", "--", "sh", "-c", "{unit}"]}, "commands.fix.argv: a parameter cannot"),
        ({"argv": ["fix", "{unti}"]}, "commands.fix.argv: “unti” is not a parameter"),
        ({"argv": ["fix", "${unit}"]}, "commands.fix: parameters.unit is unused"),
        ({"argv": ["fix", "{unit}\0"]}, "commands.fix.argv[1]: contains a line break"),
        ({"argv": ["fix", "{unit}", "--password", "hunter2"]}, "commands.fix.argv: appears to contain a secret"),
        ({"timeout": 5}, "commands.fix.timeout: unknown key; did you mean “timeout_s”"),
        ({"timeout_s": 0}, "commands.fix.timeout_s: must be at least 1"),
        ({"parameters": {"node": {"guest": "vm"}}}, "commands.fix.parameters.node: this name is reserved"),
        (
            {"policy": [{"actions": ["run fxi"], "reason": True}]},
            "policy[0].actions: unknown action “run fxi”; did you",
        ),
    ],
)
def test_bad_declaration_names_its_key_and_cause(keys, message):
    assert error_of(**keys).startswith(message)


@pytest.mark.parametrize(
    ("parameter", "message"),
    [
        ({}, ": set either"),
        ({"min": 1}, ": set either"),
        ({"guest": "vm", "choices": ["a"]}, ": set either"),
        ({"min": 2, "max": 1}, ": min is greater"),
        ({"choices": []}, ": list at least one"),
        ({"choices": ["a", "A"]}, ": list at least one"),
        ({"choices": ["a; reboot"]}, ".choices[0]: a choice has"),
        ({"choices": ["--force"]}, ".choices[0]: a choice has"),
    ],
)
def test_bad_parameter(parameter, message):
    assert error_of(parameters={"unit": parameter}).startswith(f"commands.fix.parameters.unit{message}")


@pytest.mark.parametrize(
    "argv", [["sh", "-c", 'fix "$1" ${HOME}', "sh", "{unit}"], ["env", "UNIT={unit}", "fix", "/nodes/{node}", "{}"]]
)
def test_parameter_may_be_an_argument_of_a_script(argv):
    assert load(argv=argv).commands["fix"].argv == tuple(argv)


def test_curl_variable_is_not_a_parameter():
    assert load(check=["curl", "-w", "%{http_code}"]).commands["fix"].check[2] == "%{http_code}"


def test_rules_for_all_commands_and_for_one_must_agree():
    policy = [
        {"actions": ["run"], "hours": "Mon 08:00-09:00 UTC"},
        {"actions": ["run fix"], "hours": "Tue 08:00-09:00 UTC"},
    ]
    assert "could never run" in error_of(policy=policy)


def test_edit_is_audited_even_if_it_only_splits_an_argument():
    before = config_snapshot(load(argv=["fix", "a, {unit}"]))
    (event,) = change_events(before, config_snapshot(load(argv=["fix", "a", "{unit}"])), "bot")
    assert event.detail["changed"] == {"commands.fix.argv": {"before": "fix 'a, {unit}'", "now": "fix a '{unit}'"}}


def test_no_command_exists_by_default():
    config = parse(BASE, Path())
    assert build_processor(config, {}, EmptyHistory()).process("run", ALICE).report.data == {"commands": []}
    assert not any(key.startswith("commands") for key in config_snapshot(config))


def test_check_and_list_name_a_command_that_is_off():
    (finding,) = check_disabled_changes(load(), RISKS, OPT_INS)
    assert '"run fix"' in finding.fix.render("en")
    (entry,) = build_processor(load(), {}, EmptyHistory()).process("run", ALICE).report.data["commands"]
    assert (entry["usage"], entry["enabled"]) == ("run fix NODE chrony", False)


def test_check_warns_of_a_command_without_requesters():
    others = {"actions": sorted(all_actions().keys() - {"run"}), "groups": ["operators"]}
    findings = check_open_changes(load(policy=[others, {"actions": ["run"], "reason": True}]), RISKS, OPT_INS)
    assert next(findings).text.values["actions"] == "run fix"


def test_example_of_the_manual_loads():
    page = (Path(__file__).parents[2] / "docs/commands/run.md").read_text()
    example = tomllib.loads(re.search(r"```toml\n(.*?)```", page, re.DOTALL)[1])
    assert list(parse(BASE | example, Path(), all_actions()).commands) == ["restart-unit", "fsck"]


@pytest.mark.parametrize("option", ["--notes-template", "--mailto", "--comment", "--description"])
def test_option_that_only_logs_withhold_still_loads(option):
    assert option in load(argv=["vzdump", "{unit}", option, "nightly"]).commands["fix"].argv
