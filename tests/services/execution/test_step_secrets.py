"""A secret is sent only when its step starts, and is not needed to follow it."""

from dataclasses import replace

import pytest

from bot.approvals.request import Progress, Request
from bot.core.i18n import UserError, verbatim
from bot.core.names import Secret
from tests.services.execution.step_monitor_helpers import DONE, WHOLE, FakeNode, make_monitor, started


def with_secret() -> Request:
    asked = started()
    steps = tuple(replace(step, secret="file:pw") for step in asked.plan.steps)
    return replace(asked, plan_text=replace(asked.plan, steps=steps).text)


def missing(_reference: str) -> Secret:
    raise UserError(verbatim("file:pw holds no secret"))


def test_secret_is_sent_only_with_start_command() -> None:
    node = FakeNode({0: WHOLE}, burns=[True])
    make_monitor(node).start(with_secret(), 0)
    make_monitor(node).follow(with_secret(), 0, lambda _said: None)
    assert [ticket.secret and ticket.secret.reveal() for ticket in node.tickets] == ["file:pw"]
    assert [ticket.secret for ticket in node.burnt] == [None]


def test_missing_secret_blocks_start_but_not_monitoring() -> None:
    node = FakeNode({0: DONE})
    with pytest.raises(UserError, match="holds no secret"):
        make_monitor(node, missing).boot_id(with_secret(), 0)
    assert make_monitor(node, missing).follow(with_secret(), 0, lambda _said: None).progress is Progress.DONE


ECHOED = replace(DONE, out="file:pw is the password\n", err="for file:pw\n")


def test_printed_secret_is_redacted() -> None:
    outputs: list[str] = []
    node = FakeNode({0: replace(ECHOED, is_active=True, result=""), 5: ECHOED}, objection="file:pw: no such user")
    run = make_monitor(node).follow(with_secret(), 0, outputs.append)
    assert outputs == ["*** is the password\n\nfor ***\n"]
    assert run.output == outputs[0]
    assert make_monitor(node).start(with_secret(), 0) == "***: no such user"


def test_output_is_dropped_if_secret_is_unavailable() -> None:
    run = make_monitor(FakeNode({0: ECHOED}), missing).follow(with_secret(), 0, lambda _said: None)
    assert run.output.startswith("The output is hidden")
    assert run.output.endswith("file:pw holds no secret")
