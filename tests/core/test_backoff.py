"""Exponential backoff."""

from bot.core.backoff import backoff_s


def test_the_delay_doubles_up_to_the_cap():
    assert [backoff_s(retries, first_s=5, max_s=30) for retries in range(5)] == [5, 10, 20, 30, 30]


def test_a_long_outage_does_not_overflow():
    assert backoff_s(10**6, first_s=0.5, max_s=60) == 60
