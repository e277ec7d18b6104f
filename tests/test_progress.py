"""Progress notices, and the settling deadline when reads are slow."""

from bot import progress, settling
from bot.action import Level, Report
from bot.text import Refused, Text, same
from bot.units import SECOND_US


def test_notices_are_throttled_and_end_with_the_command() -> None:
    shown: list[Text] = []
    seconds = [0, 10, 29, 30, 45, 61]
    clock = iter(seconds)
    with progress.reporting_to(progress.throttled(shown.append, lambda: next(clock) * SECOND_US)):
        for second in seconds:
            progress.report(same(str(second)))
    progress.report(same("late"))
    assert [notice.to("en") for notice in shown] == ["0", "30", "61"]


def test_a_notice_that_cannot_be_stored_does_not_fail_the_command() -> None:
    tried: list[Text] = []

    def fail(notice: Text) -> None:
        tried.append(notice)
        raise Refused(same("database is locked"))

    with progress.reporting_to(fail):
        progress.report(same("1"))
        progress.report(same("2"))
    assert len(tried) == 2


def test_slow_reads_count_against_the_settling_time() -> None:
    spent_s: list[float] = []

    def look() -> Report:
        spent_s.append(70)
        return Report(Level.WARNING, same("not yet"))

    settling.good(look, 40, spent_s.append, lambda: int(sum(spent_s) * SECOND_US))
    assert spent_s == [70, settling.EVERY_S, 70]
