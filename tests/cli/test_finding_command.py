"""A finding's command is printed once."""

import pytest

from bot.cli.output import format_finding
from bot.core.action import Finding, Severity
from bot.core.i18n import verbatim


@pytest.mark.parametrize("fix", [None, "Check the console", "Find out why: /pve-cluster diagnose"])
def test_the_command_is_printed_once(fix):
    finding = Finding(Severity.BAD, verbatim("A node is down"), verbatim(fix) if fix else None, command="diagnose")
    assert format_finding(finding, "en").count("/pve-cluster diagnose") == 1
