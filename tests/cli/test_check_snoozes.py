"""`check` warns where every member may snooze a whole cluster."""

import pytest

from tests.cli.shell import NODES, SLACK, Shell

GROUP = '[groups.ops]\npeople = ["T0123ABCD/U0456EFGH", "T0123ABCD/U0789JKLM"]'
WATCH = '[clusters.pve-prod.watch]\nchannel = "C0OPS"'
RULE = '[[policy]]\ngroups = ["ops"]\n'


@pytest.mark.parametrize(
    ("watch", "policy", "is_open"),
    [
        (WATCH, "", True),
        (WATCH, RULE + 'risks = ["destructive"]', True),
        (WATCH, RULE + 'actions = ["ack"]', True),
        (WATCH, RULE + 'risks = ["change", "destructive"]', False),
        (WATCH, RULE + 'actions = ["snooze"]\nrisks = ["change"]', False),
        (WATCH, RULE + 'actions = ["status"]', False),
        ("", "", False),
    ],
)
def test_warns_unless_a_rule_restricts_snoozes(tmp_path, capsys, watch, policy, is_open):
    shell = Shell(tmp_path).configure(SLACK, NODES, watch, GROUP, policy)
    findings = shell.here(capsys, "check", "--slack", "--json").json["findings"]
    assert [finding["severity"] for finding in findings if finding["code"] == "check.snooze-open"] == [
        "warning"
    ] * is_open
    assert "check.config-invalid" not in {finding["code"] for finding in findings if "env:" not in finding["message"]}
