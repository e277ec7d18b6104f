"""The footer of a reply repeats the command."""

from dataclasses import replace

import pytest

from bot.commands.result import Response
from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.slack.outbound.replies import build_replies
from tests.slack.report_strategies import asked, who


@pytest.mark.parametrize(("key", "footer"), [("command/1", "ack node.offline pve04"), ("turn/1", "ack")])
def test_acknowledge_button_does_not_show_its_finding_codes(key, footer):
    line = "ack node.offline pve04"
    answer = replace(Response(line, report=Report(Severity.NOTE, verbatim("Acknowledged"))), action="ack")
    (reply,) = build_replies(answer, replace(asked(line), key=key), who("en"))
    assert reply.payload["text"].splitlines()[-1] == f"/pve-cluster {footer}"
