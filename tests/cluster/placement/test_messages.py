"""Sizes in messages."""

import pytest

from bot.cluster.placement.messages import format_gib


@pytest.mark.parametrize(
    ("size", "shown"), [(0, "0 MiB"), (512, "0.1 MiB"), (4 * 1024**2, "4 MiB"), (1.5 * 1024**3, "1.5 GiB")]
)
def test_only_zero_is_shown_as_zero(size, shown):
    assert format_gib(size).render("en") == shown
