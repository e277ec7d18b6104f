"""Warnings about changes that lack a key, requesters or approvers."""

import pytest

from bot.app.factories.configuration import load_config
from bot.commands.policy import OPT_INS, RISKS
from bot.config.open_changes import check_open_changes
from tests.cli.shell import NODES, SLACK, Shell

GROUP = '[groups.ops]\npeople = ["T0123ABCD/U0456EFGH", "T0123ABCD/U0789JKLM"]'
KEY = '[audit]\nkey = "file:audit.key"'
REQUESTERS = '[[policy]]\ngroups = ["ops"]\n'
BOTH = REQUESTERS + 'approvals = [{ group = "ops" }]\n'


@pytest.mark.parametrize(
    ("policy", "codes"),
    [
        ("", ["check.changes-open"]),
        (REQUESTERS, ["check.approvals-open"]),
        (BOTH + 'risks = ["destructive"]', ["check.changes-open"]),
        (BOTH + 'actions = ["remove"]', ["check.changes-open"]),
        (BOTH + 'risks = ["change", "destructive"]', []),
    ],
)
def test_warns_unless_every_change_is_restricted(tmp_path, policy, codes):
    config = load_config(Shell(tmp_path).configure(SLACK, NODES, KEY, GROUP, policy).config)
    assert [finding.code for finding in check_open_changes(config, RISKS, OPT_INS)] == codes
