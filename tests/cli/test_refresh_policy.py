"""Under the policy that `init` writes, an operator confirms `updates refresh` alone."""

import pytest

from bot.app.factories.base import _rule, all_actions, config_snapshot
from bot.approvals.requirements import REQUESTER
from bot.cli.init import config_file, template
from bot.commands import policy
from bot.commands.syntax.parser import parse
from bot.config.loader import ConfigError

NEW = template.render("prod", '{ name = "pve01", host = "192.0.2.1" }')
OLD = "\n".join(line for line in NEW.splitlines() if not line.startswith("approvals_except"))
STRICTER = NEW + '\n[[policy]]\nactions = ["updates"]\napprovals = [{ group = "operators" }]\n'


@pytest.mark.parametrize(
    ("text", "line", "approver"),
    [
        (NEW, "updates refresh", REQUESTER),
        (NEW, "updates repair pve01", "operators"),
        (NEW, "certs update", "operators"),
        (OLD, "updates refresh", "operators"),
        (STRICTER, "updates refresh", "operators"),
    ],
    ids=["refresh", "repair", "other change", "older config", "second rule"],
)
def test_who_approves(tmp_path, text, line, approver):
    rules = [_rule(table) for table in config_file.validate(tmp_path / "config.toml", text).policy]
    command = parse(line, all_actions())
    assert [slot.group for slot in policy.requirements_for(command, "prod", rules).slots] == [approver]
    assert policy.requester_groups(command.action.name, command.subcommand.name, "prod", rules) == {"operators"}


def test_no_other_command_can_be_excepted(tmp_path):
    with pytest.raises(ConfigError, match=r"approvals_except.*updates refresh"):
        config_file.validate(tmp_path / "config.toml", NEW.replace("updates refresh", "remove"))


def test_the_key_is_audited_only_if_set(tmp_path):
    old, new = (config_snapshot(config_file.validate(tmp_path / "config.toml", text)) for text in (OLD, NEW))
    assert ["approvals_except" in one["policy"] for one in (old, new)] == [False, True]
