"""Steps are followed through outages until they end or time out as unknown."""

from dataclasses import dataclass, replace
from itertools import pairwise

import pytest

from bot.approvals.request import Progress, Request, StepRun
from bot.cluster.operations.evacuate.scripts import arrival_probe
from bot.core.action import NOT_YET, CommandResult, Step
from bot.core.i18n import UserError, verbatim
from bot.core.names import NodeName
from bot.core.step_ticket import START_WITHIN_S, StepStatus, StepTicket
from tests.services.execution.step_monitor_helpers import BOOT, DONE, PACE, WHOLE, FakeNode, make_monitor, started
from tests.support.builders import NOON_US, PVE01, make_plan, make_request

ACTIVE = StepStatus(BOOT, spent=True, is_active=True, result="")
GONE = StepStatus(BOOT, spent=True, is_active=False, result="")
LIMIT_S = make_plan().steps[0].timeout_s


def followed(node: FakeNode, asked: Request | None = None) -> tuple[StepRun, list[str]]:
    outputs: list[str] = []
    return make_monitor(node).follow(asked or started(), 0, outputs.append), outputs


def test_quick_command_end_is_detected_immediately() -> None:
    node = FakeNode({0: ACTIVE, 0.05: DONE})
    assert followed(node)[0].progress is Progress.DONE
    assert node.passed_us <= 300_000


@pytest.mark.parametrize(("argv", "first_s"), [(arrival_probe("pve02", ["vm:100"]), 0.5), (("true",), 2)])
def test_only_a_wait_for_ha_begins_with_short_pauses(argv: tuple[str, ...], first_s: float) -> None:
    node = FakeNode({})
    plan = replace(make_plan(), steps=(Step(PVE01, verbatim("wait"), argv, wait=True),))

    def probe(name: NodeName, *_: object) -> CommandResult:
        node.looks.append(node.passed_us / 1_000_000)
        return CommandResult(name, NOT_YET, "")

    node.probe = probe
    make_monitor(node).wait(make_request(made=plan), 0, len, lambda: None, 130)
    assert (node.looks[1], node.looks[-1] - node.looks[-2]) == pytest.approx((first_s, PACE.probe_s))


def test_long_run_is_polled_sparingly() -> None:
    node = FakeNode({0: ACTIVE, 600: DONE})
    followed(node)
    assert len(node.looks) < 600 / PACE.look_max_s + 15
    assert max(b - a for a, b in zip(node.looks, node.looks[1:], strict=False)) < PACE.look_max_s + 0.001


def test_refused_login_is_retried_with_backoff() -> None:
    """A joining node rejects logins for a while and blocks repeated attempts (observed after four)."""
    node = FakeNode({0: ACTIVE, 1: None, 60: ACTIVE, 70: DONE})
    followed(node)
    closed = [at for at in node.looks if 1 <= at < 60]
    assert len(closed) <= 6
    assert [round(b - a) for a, b in pairwise(closed)] == [2, 4, 8, 16, 20]


def test_polling_pace_recovers_after_login_succeeds() -> None:
    node = FakeNode({0: None, 5: ACTIVE, 20: DONE})
    followed(node)
    open_ = [at for at in node.looks if at >= 5]
    assert max(b - a for a, b in pairwise(open_)) <= PACE.look_max_s + 0.001


@pytest.mark.parametrize("end_s", [0.0, 0.3, 1.0, 2.2, 3.0, 3.5, 10.0, 100.0])
def test_end_is_detected_within_a_fifth_of_run_time(end_s: float) -> None:
    node = FakeNode({0: ACTIVE, end_s: DONE})
    followed(node)
    assert node.passed_us / 1e6 - end_s <= min(PACE.look_max_s, PACE.look_s + end_s / 5)


@pytest.mark.parametrize(
    ("result", "progress", "exit_"),
    [
        ("success exited 0", Progress.DONE, 0),
        ("exit-code exited 3", Progress.FAILED, 3),
        ("timeout killed TERM", Progress.FAILED, None),
        ("exit-code", Progress.REFUSED, None),
        ("garbage", Progress.UNKNOWN, None),
    ],
)
def test_result_matches_node_record(result: str, progress: Progress, exit_: int | None) -> None:
    run, _ = followed(FakeNode({0: replace(DONE, result=result)}))
    assert (run.progress, run.exit, run.output, run.boot_id) == (progress, exit_, "ok\n", BOOT)


@pytest.mark.parametrize(("out", "progress"), [("it is done\n", Progress.DONE), ("oops\n", Progress.FAILED)])
def test_ambiguous_exit_code_requires_marker(out: str, progress: Progress) -> None:
    asked = started()
    steps = (replace(make_plan().steps[0], marker="is done"),)
    asked = replace(asked, plan_text=replace(asked.plan, steps=steps).text)
    run, _ = followed(FakeNode({0: replace(DONE, out=out)}), asked)
    assert (run.progress, run.exit) == (progress, 0)


def test_a_silent_node_is_asked_until_it_answers() -> None:
    node = FakeNode({0: ACTIVE, 1: None, LIMIT_S + PACE.grace_s - 10: DONE})
    assert followed(node)[0].progress is Progress.DONE


def test_a_node_that_stays_silent_beyond_its_grace_leaves_the_outcome_unknown() -> None:
    node = FakeNode({0: ACTIVE, 1: None})
    assert followed(node)[0].progress is Progress.UNKNOWN
    assert LIMIT_S + PACE.grace_s <= node.passed_us / 1e6 <= LIMIT_S + PACE.grace_s + PACE.look_max_s
    assert node.burnt == []


def test_running_step_is_followed_without_time_limit() -> None:
    node = FakeNode({0: ACTIVE, 10 * (LIMIT_S + PACE.grace_s): DONE})
    assert followed(node)[0].progress is Progress.DONE


def test_brief_silence_late_in_long_run_is_tolerated() -> None:
    late_s = LIMIT_S + PACE.grace_s + 50
    node = FakeNode({0: ACTIVE, late_s: None, late_s + 10: DONE})
    assert followed(node)[0].progress is Progress.DONE


def test_unused_ticket_is_revoked_and_step_never_ran() -> None:
    node = FakeNode({0: WHOLE}, burns=[True])
    assert followed(node)[0].progress is Progress.NEVER
    assert [ticket.id for ticket in node.burnt] == ["abc-1-0"]


def test_ticket_claimed_by_unit_before_revocation_is_polled_again() -> None:
    node = FakeNode({0: WHOLE, 0.01: ACTIVE, 2: DONE}, burns=[False])
    assert followed(node)[0].progress is Progress.DONE
    assert len(node.burnt) == 1


def test_ticket_revocation_is_retried_until_confirmed() -> None:
    node = FakeNode({0: WHOLE}, burns=[None, None, True])
    assert followed(node)[0].progress is Progress.NEVER


def test_unrevocable_ticket_times_out_as_unknown() -> None:
    """A node with a read-only disk answers, but cannot void the ticket."""
    node = FakeNode({0: WHOLE}, burns=[None])
    assert followed(node)[0].progress is Progress.UNKNOWN
    assert node.passed_us / 1e6 <= LIMIT_S + PACE.grace_s + PACE.look_max_s


def test_unused_ticket_after_reboot_is_revoked_with_unknown_outcome() -> None:
    node = FakeNode({0: WHOLE}, burns=[True])
    assert followed(node, started(boot_id="another"))[0].progress is Progress.UNKNOWN
    assert len(node.burnt) == 1


def test_spent_ticket_without_result_is_immediately_unknown() -> None:
    node = FakeNode({0: GONE})
    assert followed(node)[0].progress is Progress.UNKNOWN
    assert (node.passed_us, node.burnt) == (0, [])


def test_a_lasting_poll_error_is_shown_until_a_poll_succeeds() -> None:
    one = replace(ACTIVE, out="one\n")
    run, outputs = followed(FakeNode({0: one, 1: None, 40: one, 60: DONE}))
    assert outputs == ["one\n", "one\nCannot read the status of this step: no route", "one\n"]
    assert run.output == DONE.out


def test_an_unknown_outcome_keeps_the_output_and_the_last_poll_error() -> None:
    run, _ = followed(FakeNode({0: replace(ACTIVE, out="one\n"), 1: None}))
    assert (run.progress, run.output) == (Progress.UNKNOWN, "one\nCannot read the status of this step: no route")


def test_new_output_is_reported_once() -> None:
    one, two = replace(ACTIVE, out="one\n"), replace(ACTIVE, out="one\ntwo\n", err="why\n")
    run, outputs = followed(
        FakeNode({0: ACTIVE, 1: one, 5: None, 10: one, 20: two, 30: replace(two, result="success exited 0")})
    )
    assert outputs == ["one\n", "one\ntwo\n\nwhy\n"]
    assert run.output == "one\ntwo\n\nwhy\n"


def test_output_is_storable_in_any_database() -> None:
    run, _ = followed(FakeNode({0: replace(DONE, out=b"a\0b\xff\xc3\xa9".decode(errors="surrogateescape"))}))
    assert run.output == "a\N{REPLACEMENT CHARACTER}b\N{REPLACEMENT CHARACTER}é"


def test_start_error_from_node_is_reported_and_kept() -> None:
    node = FakeNode({0: WHOLE}, burns=[True], objection="no such program")
    assert make_monitor(node).start(started(), 0) == "no such program"
    assert followed(node, started(output="no such program"))[0].output == "no such program"


def test_unacknowledged_start_is_not_an_error_or_resent() -> None:
    node = FakeNode({0: DONE}, objection=None)
    result = make_monitor(node).start(started(), 0)
    assert result == "pve01 did not acknowledge this step. The bot reads the outcome from the node."
    assert "again" not in result
    assert followed(node)[0].progress is Progress.DONE
    assert len(node.tickets) == 1


def test_unacknowledged_start_note_uses_channel_language() -> None:
    in_french = replace(make_monitor(FakeNode({0: DONE}, objection=None)), language="fr")
    assert in_french.start(started(), 0).startswith("pve01 n'a pas accusé réception")


def test_ticket_is_built_only_from_stored_plan() -> None:
    node = FakeNode({0: DONE})
    make_monitor(node).start(started(), 0)
    assert node.tickets == [
        StepTicket(
            "abc-1-0",
            PVE01,
            ("pvecm", "expected", "1"),
            "true\n",
            LIMIT_S,
            "SHA256:one",
            NOON_US // 10**6 + START_WITHIN_S,
            boot_id=BOOT,
        )
    ]


def test_a_ticket_expires_long_before_its_outcome_is_given_up() -> None:
    """Otherwise an abandoned step could still start."""
    assert PACE.grace_s > START_WITHIN_S


@dataclass
class FlakyWriter:
    """Simulate a database outage by failing a number of times."""

    failures: int
    tries: int = 0

    def __call__(self) -> str:
        self.tries += 1
        if self.tries <= self.failures:
            raise UserError(verbatim("the database is away"))
        return "written"


def test_result_is_stored_after_database_outage() -> None:
    node, write = FakeNode({}), FlakyWriter(failures=20)
    assert make_monitor(node).retry_write(write) == "written"
    assert write.tries == 21
    assert node.passed_us > 0


def test_lasting_database_outage_raises_error() -> None:
    node, write = FakeNode({}), FlakyWriter(failures=10**6)
    with pytest.raises(UserError, match="away"):
        make_monitor(node).retry_write(write)
    assert PACE.database_s <= node.passed_us / 1e6 <= PACE.database_s + PACE.look_max_s
