"""The on-call group of a health watch must exist and have somebody in Slack."""

import pytest

from bot.config.cross_checks import cross_check


@pytest.mark.parametrize(
    ("name", "group", "error"),
    [
        ("on-call", {"usergroups": ["S0ONCALL"]}, ""),
        ("on-call", {"people": ["alice"]}, ""),
        ("on-call", {"people": ["bob"]}, "has nobody in Slack"),
        ("oncall", {"people": ["alice"]}, "is not defined"),
        ("S0ONCALL", {}, 'usergroups = ["S0ONCALL"]'),
    ],
)
def test_mention(name, group, error):
    document = {
        "clusters": {"lab": {"watch": {"channel": "C0OPS", "mention": name}}},
        "groups": {"on-call": group},
        "people": {"alice": {"accounts": ["T0OURS/U0ALICE"]}, "bob": {"logins": ["bob"]}},
    }
    errors = [line for text in cross_check(document) if ".mention" in (line := text.render("en"))]
    assert [error in line for line in errors] == ([True] if error else [])
