"""Progress notices, and the settling deadline when reads are slow."""

from bot.core import progress
from bot.core.action import Report, Severity
from bot.core.i18n import Text, UserError, verbatim
from bot.core.units import SECOND_US
from bot.services.execution import polling


def test_notices_are_throttled_and_end_with_the_command() -> None:
    shown: list[Text] = []
    seconds = [0, 10, 29, 30, 45, 61]
    clock = iter(seconds)
    with progress.reporting_to(progress.throttled(shown.append, lambda: next(clock) * SECOND_US)):
        for second in seconds:
            progress.report(verbatim(str(second)))
    progress.report(verbatim("late"))
    assert [notice.render("en") for notice in shown] == ["0", "30", "61"]


def test_a_notice_that_cannot_be_stored_does_not_fail_the_command() -> None:
    tried: list[Text] = []

    def fail(notice: Text) -> None:
        tried.append(notice)
        raise UserError(verbatim("database is locked"))

    with progress.reporting_to(fail):
        progress.report(verbatim("1"))
        progress.report(verbatim("2"))
    assert len(tried) == 2


def test_slow_reads_count_against_the_settling_time() -> None:
    spent_s: list[float] = []

    def look() -> Report:
        spent_s.append(70)
        return Report(Severity.WARNING, verbatim("not yet"))

    polling.poll_until_good(look, 40, spent_s.append, lambda: int(sum(spent_s) * SECOND_US))
    assert spent_s == [70, polling.SETTLE_POLL_S, 70]
