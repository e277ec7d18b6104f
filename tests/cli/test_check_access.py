"""`check` says that a public channel gives no access."""

import pytest

from bot.demo.slack.server import LocalSlack
from tests.cli.shell import NODES, SLACK, Shell

PUBLIC, PRIVATE, CLOSED = "check.channel-public", "check.reads-private", "check.reads-closed"


@pytest.fixture
def slack():
    with LocalSlack() as slack:
        yield slack


@pytest.fixture
def check(slack, tmp_path, monkeypatch, capsys):
    """Return the messages about readers, by code."""
    for name, value in {"TEST_BOT_TOKEN": slack.bot_token, "TEST_APP_TOKEN": slack.app_token, "LC_ALL": "C"}.items():
        monkeypatch.setenv(name, value)

    def check(cluster):
        shell = Shell(tmp_path).configure(SLACK, f'base_url = "{slack.url}/api/"', NODES, cluster)
        findings = shell.here(capsys, "check", "--slack", "--json").json["findings"]
        messages = {finding["code"]: finding["message"] for finding in findings}
        return {code: message for code, message in messages.items() if code in {PUBLIC, PRIVATE, CLOSED}}

    return check


@pytest.mark.parametrize(
    ("cluster", "codes"),
    [
        ('channels = ["C0OPS"]', {PRIVATE}),
        ('channels = ["C0GENERAL"]', {PUBLIC, CLOSED}),
        ('channels = ["C0GENERAL"]\nworkspace_reads = true', set()),
        ('channels = ["C0OPS"]\n[clusters.pve-prod.watch]\nchannel = "C0GENERAL"', {PUBLIC, PRIVATE}),
    ],
)
def test_public_channel_is_reported(check, cluster, codes):
    assert check(cluster).keys() == codes


def test_members_of_a_public_channel_are_not_listed_as_readers(check):
    messages = check('channels = ["C0OPS", "C0GENERAL"]')
    assert messages[PRIVATE] == "pve-prod can be read by the members of channel C0OPS"
    assert messages[PUBLIC].startswith("#general is public")
    assert "cards, alerts and reports posted there are public" in messages[PUBLIC]


def test_channel_is_not_taken_for_private_if_slack_cannot_say(check, slack):
    slack.web_api.errors["conversations.info"] = "internal_error"
    assert check('channels = ["C0OPS"]')[PRIVATE].endswith("C0OPS if it is private")
