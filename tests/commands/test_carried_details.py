"""The buttons under a result keep the request's reason and ticket if they continue its job."""

import json
from dataclasses import replace

import pytest

from bot.app.factories.base import all_actions
from bot.commands.replies.suggestions import carry_reason_and_ticket
from bot.commands.syntax.parser import parse
from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.slack.outbound.notices import RequestNotices
from tests.support.builders import NOON_US, make_plan, make_request


def offering(*commands):
    return Report(Severity.GOOD, verbatim("Done"), commands=commands)


@pytest.mark.parametrize("reason", ["patch day", "Bob's turn; $(id)", "skip --reboot", 'the "big" one', "mise à jour"])
def test_the_next_request_has_the_same_reason_and_ticket(reason):
    (line,) = carry_reason_and_ticket(offering("update pve02"), "update", reason, "OPS-1").commands
    command = parse(f"{line} --cluster pve-prod", all_actions())
    assert (command.reason, command.ticket, command.args) == (
        reason,
        "OPS-1",
        parse("update pve02", all_actions()).args,
    )


@pytest.mark.parametrize(
    ("action", "line", "is_carried"),
    [
        ("update", "return pve01", True),
        ("update", "updates repair pve01", True),
        ("remove", "remove pve04 --cleanup", True),
        ("update", "updates", False),
        ("update", "status", False),
        ("update", "remove pve04", False),
    ],
)
def test_only_changes_of_the_same_job_get_them(action, line, is_carried):
    (carried,) = carry_reason_and_ticket(offering(line), action, "", "OPS-1").commands
    assert carried == (f"{line} --ticket=OPS-1" if is_carried else line)


def test_a_reason_too_long_for_a_button_leaves_the_button():
    assert carry_reason_and_ticket(offering("update pve02"), "update", "x" * 2500, "").commands == ("update pve02",)


def test_the_posted_result_has_them():
    request = replace(make_request(made=replace(make_plan(), action="update")), reason="patching", ticket="OPS-1")
    messages = RequestNotices(lambda: NOON_US).tell(request, offering("update pve02"))
    assert "update pve02 --ticket=OPS-1 --reason=patching --cluster" in json.dumps([one.payload for one in messages])
