"""Interpreting a step's status on its node."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.core.names import NodeName
from bot.core.step_ticket import StepOutcome, StepResult, StepStatus, StepTicket, interpret_status, ticket_id

BOOT = "6e1f"
PVE01 = NodeName("pve01")


@pytest.mark.parametrize(
    ("result", "found"),
    [  # as systemd 252 wrote them
        ("success exited 0", StepResult(StepOutcome.SUCCEEDED, 0)),
        ("success exited 0\n", StepResult(StepOutcome.SUCCEEDED, 0)),
        ("exit-code exited 3", StepResult(StepOutcome.FAILED, 3)),
        ("exit-code", StepResult(StepOutcome.REFUSED)),
        ("exit-code  ", StepResult(StepOutcome.REFUSED)),
        ("timeout killed TERM", StepResult(StepOutcome.TIMED_OUT)),
        ("timeout killed KILL", StepResult(StepOutcome.TIMED_OUT)),
        ("signal killed KILL", StepResult(StepOutcome.FAILED)),
        ("core-dump dumped SEGV", StepResult(StepOutcome.FAILED)),
        ("oom-kill killed KILL", StepResult(StepOutcome.FAILED)),
        ("success", StepResult(StepOutcome.UNKNOWN)),
        ("timeout", StepResult(StepOutcome.UNKNOWN)),
        ("exit-code exited", StepResult(StepOutcome.UNKNOWN)),
        ("exit-code exited EXEC", StepResult(StepOutcome.UNKNOWN)),
        ("exit-code exited " + "9" * 5000, StepResult(StepOutcome.UNKNOWN)),
        ("resources", StepResult(StepOutcome.UNKNOWN)),
        ("exec-condition exited 1", StepResult(StepOutcome.UNKNOWN)),
        ("garbage here and there", StepResult(StepOutcome.UNKNOWN)),
    ],
)
@pytest.mark.parametrize("boot_id", [BOOT, "another"])
def test_written_result_takes_precedence(result: str, found: StepResult, boot_id: str) -> None:
    assert interpret_status(StepStatus(boot_id, spent=True, is_active=False, result=result), BOOT) == found


@pytest.mark.parametrize(
    ("boot_id", "spent", "is_active", "outcome"),
    [
        (BOOT, True, True, StepOutcome.ACTIVE),
        (BOOT, False, True, StepOutcome.ACTIVE),  # queued, not begun
        (BOOT, True, False, StepOutcome.UNKNOWN),  # burnt, nothing written
        (BOOT, False, False, StepOutcome.NEVER),
        ("another", False, False, StepOutcome.UNKNOWN),  # never "never ran" after a boot
        ("another", True, False, StepOutcome.UNKNOWN),
        ("another", False, True, StepOutcome.ACTIVE),
    ],
)
def test_missing_result_is_judged_by_ticket_and_boot_id(
    boot_id: str, outcome: StepOutcome, *, spent: bool, is_active: bool
) -> None:
    assert interpret_status(StepStatus(boot_id, spent, is_active, ""), BOOT) == StepResult(outcome)


def test_unknown_start_boot_id_gives_unknown_outcome() -> None:
    assert interpret_status(StepStatus(BOOT, spent=False, is_active=False, result=""), "").fate is StepOutcome.UNKNOWN


@given(st.text() | st.from_regex(r"[a-z-]{1,12}( (exited|killed|dumped) [A-Z0-9]{1,6})?", fullmatch=True))
def test_success_requires_systemd_success_result(result: str) -> None:
    found = interpret_status(StepStatus(BOOT, spent=True, is_active=False, result=result), BOOT)
    if found.fate is StepOutcome.SUCCEEDED:
        assert result.strip().startswith("success ")


@pytest.mark.parametrize("id_", ["", "a b", "A", "../x", "a/b", "a$b", "a\n", "é", "x" * 61, "a;b", "a.b"])
def test_a_ticket_is_a_name_that_needs_no_quoting(id_: str) -> None:
    with pytest.raises(ValueError, match="not a ticket"):
        StepTicket(id_, PVE01, ("true",), "", 60, "", 0)


def test_step_ticket_is_independent_of_runner() -> None:
    assert ticket_id("abc-1", 2) == "abc-1-2"
    assert StepTicket(ticket_id("abc-1", 2), PVE01, ("true",), "", 60, "", 0).id == "abc-1-2"


@pytest.mark.parametrize(("boot_id", "outcome"), [("same", StepOutcome.NEVER), ("next", StepOutcome.UNKNOWN)])
def test_unit_that_could_not_spend_its_ticket(boot_id, outcome):
    status = StepStatus(boot_id, spent=False, is_active=False, result="exec-condition exited 1")
    assert interpret_status(status, "same").fate is outcome
